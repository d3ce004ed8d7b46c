//! Why a request is refused. How that is said over HTTP stands in `http/refusals.rs`.

use nym_api_requests::{Consumed, ErrorCode, KeyGenerationError};
use nyxd_client::ClientError;

use crate::storage::StorageError;
use crate::workers::Busy;

/// A refusal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// The cause.
    pub code: ErrorCode,
    /// Whether the ticket or deposit is used up by the request, where it has one.
    pub consumed: Option<Consumed>,
    /// What happened and what to do.
    pub message: String,
}

/// What is said of answers that make no sense.
const UNUSABLE: &str = "invalid response from the chain";

/// Result of handling a request.
pub type ApiResult<T> = Result<T, ApiError>;

impl ApiError {
    /// A refusal that says nothing of a ticket or deposit.
    pub fn refused(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, consumed: None, message: message.into() }
    }

    fn without_chain(what: &str, error: &dyn std::error::Error) -> Self {
        Self::refused(ErrorCode::ChainUnavailable, format!("{what}: {error}; try again in a minute"))
    }

    /// For a request about a ticket or deposit.
    #[must_use]
    pub(crate) fn with_consumed(self, consumed: Consumed) -> Self {
        Self { consumed: Some(consumed), ..self }
    }
}

impl From<ClientError> for ApiError {
    fn from(error: ClientError) -> Self {
        let what = match &error {
            ClientError::Chain(_) => "the chain refused",
            ClientError::Answer { .. } | ClientError::Disagreement { .. } => UNUSABLE,
            _ => "the chain does not answer",
        };
        Self::without_chain(what, &error)
    }
}

impl From<KeyGenerationError> for ApiError {
    fn from(error: KeyGenerationError) -> Self {
        match error {
            KeyGenerationError::Chain(error) => error.into(),
            error => Self::without_chain(UNUSABLE, &error),
        }
    }
}

impl From<StorageError> for ApiError {
    fn from(error: StorageError) -> Self {
        Self::refused(ErrorCode::StorageFailed, format!("{error}; try again, or ask another signer"))
    }
}

impl From<Busy> for ApiError {
    fn from(busy: Busy) -> Self {
        Self::refused(ErrorCode::Busy, busy.to_string())
    }
}
