//! Errors as gRPC and its gateway give them (`docs/protocol/faces.md`, 2.3).

use http::StatusCode;

/// Why a question has no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Status {
    /// For programs.
    pub code: Code,
    /// For people.
    pub message: String,
}

/// The codes of gRPC that a chain and its faces use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Code {
    /// An error of a module or contract.
    Unknown = 2,
    /// The request is wrong whatever the state.
    InvalidArgument = 3,
    /// The request did not arrive in time.
    DeadlineExceeded = 4,
    /// What is asked for is not there.
    NotFound = 5,
    /// Too large, or too much at once.
    ResourceExhausted = 8,
    /// The request does not fit the state.
    FailedPrecondition = 9,
    /// No such method or route.
    Unimplemented = 12,
    /// A failure of the node, or a broken frame.
    Internal = 13,
    /// Credentials are missing.
    Unauthenticated = 16,
}

impl Status {
    /// The status that stands behind the log of a refused `abci_query`.
    pub(crate) fn from_log(log: &str) -> Self {
        let endings = [": key not found", ": invalid request", ": unknown request", ": unauthorized"];
        let text = endings.iter().find_map(|ending| log.strip_suffix(ending)).unwrap_or(log);
        let named = text.strip_prefix("rpc error: code = ").and_then(|rest| rest.split_once(" desc = "));
        let Some((name, message)) = named else { return Code::Unknown.because(text) };
        let code = match name {
            "InvalidArgument" => Code::InvalidArgument,
            "NotFound" => Code::NotFound,
            "FailedPrecondition" => Code::FailedPrecondition,
            "Unimplemented" => Code::Unimplemented,
            "Internal" => Code::Internal,
            "Unauthenticated" => Code::Unauthenticated,
            _ => Code::Unknown,
        };
        code.because(message)
    }
}

impl Code {
    /// A status of this code. A long message loses its middle: it may repeat whatever a client has sent, and clients
    /// of gRPC take only a few kilobytes of headers.
    pub fn because(self, message: impl ToString) -> Status {
        const HEAD: usize = 3_500;
        const TAIL: usize = 500;
        let mut message = message.to_string();
        if message.len() > HEAD + TAIL {
            let middle = message.floor_char_boundary(HEAD)..message.ceil_char_boundary(message.len() - TAIL);
            message.replace_range(middle, "...");
        }
        Status { code: self, message }
    }

    pub(crate) fn http(self) -> StatusCode {
        match self {
            Self::Unknown | Self::Internal => StatusCode::INTERNAL_SERVER_ERROR,
            Self::InvalidArgument | Self::FailedPrecondition => StatusCode::BAD_REQUEST,
            Self::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
            Self::Unimplemented => StatusCode::NOT_IMPLEMENTED,
            Self::Unauthenticated => StatusCode::UNAUTHORIZED,
        }
    }
}
