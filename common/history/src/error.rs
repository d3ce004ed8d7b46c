//! Why the history cannot be written or read.

/// Why the history cannot be written or read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryError {
    /// The database failed.
    #[error("the history's database failed: {0}")]
    Database(#[from] sqlx::Error),
    /// The database belongs to something else, or is damaged.
    #[error("the history's database cannot be used: {0}")]
    Unusable(String),
    /// A query of the chain failed.
    #[error(transparent)]
    Chain(#[from] nyxd_client::ClientError),
    /// The RPC node does not give a block or a state.
    #[error("the RPC node does not give {what}: {reason}")]
    Node {
        /// What was requested.
        what: String,
        /// Why it failed.
        reason: String,
    },
    /// The first backfill has not ended.
    #[error("the history is still being read from the chain, and has reached block {0}: try again later")]
    Backfilling(i64),
    /// A parameter of the request is wrong.
    #[error("{0}")]
    Request(String),
    /// Nothing is recorded of that.
    #[error("{0}")]
    NotRecorded(String),
}
