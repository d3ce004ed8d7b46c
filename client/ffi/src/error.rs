//! Why a call fails.

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    BadArgument(String),
    #[error("the handle is closed, or has the wrong type")]
    Closed,
    #[error("the client has stopped: its gateway was unreachable for too long; close it and connect again")]
    Ended,
    #[error("timed out")]
    Timeout,
    #[error("{0}")]
    Failed(String),
}

impl Error {
    pub fn argument(name: &str, reason: impl std::fmt::Display) -> Self {
        Self::BadArgument(format!("{name}: {reason}"))
    }

    /// As `nym.h` defines it.
    pub fn status(&self) -> i32 {
        match self {
            Self::BadArgument(_) => 1,
            Self::Closed | Self::Ended => 2,
            Self::Timeout => 3,
            Self::Failed(_) => 4,
        }
    }
}

impl From<nym_sdk::Error> for Error {
    fn from(error: nym_sdk::Error) -> Self {
        use nym_sdk::ClientCoreError::{MessageTooLong, Packet, UnknownRecipient};
        use nym_sdk::Error::{ClientCoreError, MessageSendingFailure};
        match error {
            MessageSendingFailure => Self::Ended,
            ClientCoreError(MessageTooLong { .. } | Packet(_) | UnknownRecipient { .. }) => {
                Self::BadArgument(error.to_string())
            }
            _ => Self::Failed(error.to_string()),
        }
    }
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}
