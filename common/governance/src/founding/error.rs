//! Why founding cannot go on.

use nym_files::FileError;
use nyxd_client::ClientError;

/// Why founding cannot go on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FoundingError {
    /// An input cannot be used. Nothing was sent.
    #[error("{what} {name:?} cannot be used: {reason}")]
    Invalid {
        /// Its kind, such as "the plan's field" or "the operator".
        what: &'static str,
        /// Which field, operator or file.
        name: String,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The chain or its endpoint.
    #[error(transparent)]
    Chain(#[from] ClientError),
}

pub(crate) type Result<T> = std::result::Result<T, FoundingError>;

pub(crate) fn invalid(what: &'static str, name: impl ToString, reason: impl ToString) -> FoundingError {
    let [name, reason] = [name.to_string(), reason.to_string()].map(|text| nym_files::shorten(&text, 400).into_owned());
    FoundingError::Invalid { what, name, reason }
}
