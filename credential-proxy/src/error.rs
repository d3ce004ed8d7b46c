//! Failures, as the operator's exit codes and as callers' statuses.

use std::fmt::Display;

use axum::http::StatusCode;
use nym_program::Exit;
use nym_ticketbooks::TicketbookError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// Why the proxy cannot start, or has not done something.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An option, the folder or the address cannot be used.
    #[error("{1}")]
    Setup(Exit, String),
    /// A request is answered with this status.
    #[error("{1}")]
    Refused(StatusCode, String),
    /// The proxy's own file.
    #[error("the database failed: {0}")]
    Database(#[from] sqlx::Error),
    /// The chain, the signers or the store of deposits under way.
    #[error(transparent)]
    Quorum(Box<TicketbookError>),
}

impl Error {
    pub(crate) fn setup(exit: Exit, reason: impl ToString) -> Self {
        Self::Setup(exit, reason.to_string())
    }

    /// The folder belongs to another network, as `evidence` shows.
    pub(crate) fn other_network(evidence: impl Display) -> Self {
        let advice = "unless the RPC endpoints lag, select the folder's network or another --folder, or see \"Change the network\" in the proxy's manual";
        Self::setup(Exit::Network, format_args!("{evidence}: {advice}"))
    }

    pub(crate) fn refused(status: u16, reason: impl ToString) -> Self {
        Self::Refused(StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR), reason.to_string())
    }

    pub(crate) fn exit(&self) -> Exit {
        match self {
            Self::Setup(exit, _) => *exit,
            Self::Quorum(_) => Exit::Node,
            Self::Refused(..) | Self::Database(_) => Exit::Other,
        }
    }

    /// What a caller is told. The causes of the proxy's own failures may name its endpoints, and only go to the log.
    pub(crate) fn public(self) -> (StatusCode, String) {
        let (status, words) = match self {
            Self::Refused(status, words) => return (status, words),
            Self::Quorum(_) | Self::Setup(Exit::Network, _) => {
                (StatusCode::SERVICE_UNAVAILABLE, "the chain or the quorum is unavailable")
            }
            Self::Setup(..) | Self::Database(_) => (StatusCode::INTERNAL_SERVER_ERROR, "the proxy's storage failed"),
        };
        tracing::warn!(error = %self, "a request failed");
        (status, words.to_owned())
    }
}

impl From<TicketbookError> for Error {
    fn from(error: TicketbookError) -> Self {
        match error {
            TicketbookError::OtherNetwork { .. } => Self::other_network("the folder has another quorum's master key"),
            error => Self::Quorum(Box::new(error)),
        }
    }
}

impl From<nyxd_client::ClientError> for Error {
    fn from(error: nyxd_client::ClientError) -> Self {
        TicketbookError::from(error).into()
    }
}

impl From<nym_ecash::EcashError> for Error {
    fn from(error: nym_ecash::EcashError) -> Self {
        TicketbookError::from(error).into()
    }
}

impl From<nym_files::FileError> for Error {
    fn from(error: nym_files::FileError) -> Self {
        Self::setup(Exit::Input, error)
    }
}
