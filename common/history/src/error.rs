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
    /// The RPC node should have a block, and does not give it.
    #[error(
        "{cause}; use an RPC node that keeps all blocks and their results, or set start_height under [history] above {height}, \
         which leaves a gap up to the oldest state that the node has"
    )]
    Stalled {
        /// The block.
        height: i64,
        /// With the node's text.
        cause: String,
    },
    /// The RPC nodes seem to have pruned a block.
    #[error(
        "{cause}; unless an RPC node gives it in {attempts} more attempts, the history goes on without the blocks before {oldest}"
    )]
    Pruned {
        /// The first block that they have.
        oldest: i64,
        /// Those that are left.
        attempts: u32,
        /// With the node's text.
        cause: String,
    },
    /// A fill could run into a full disk.
    #[error("a fill needs {} MB of free space, and {} MB are free: make room", .needed.div_ceil(1_000_000), .free / 1_000_000)]
    NoSpace {
        /// In bytes.
        needed: u64,
        /// In bytes.
        free: u64,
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
