//! What goes wrong, and why a gateway says no.

use std::fmt;

/// With this crate's error.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Only [`Self::Refused`] is an answer: after any other, a ticket that was sent may have been taken.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Also how a gateway declines a handshake, and an entry an exit.
    #[error("the connection has ended: {0}")]
    Io(#[from] std::io::Error),
    /// After [`crate::PATIENCE`].
    #[error("the peer did not answer in time")]
    Timeout,
    /// No session came about.
    #[error("the handshake has failed: {0}")]
    Handshake(&'static str),
    /// Bytes that are not what belongs here.
    #[error("the peer's message is malformed: {0}")]
    Malformed(String),
    /// Part of the protocol that is not spoken here.
    #[error("{0}")]
    Unsupported(String),
    /// The gateway says no.
    #[error("the gateway refuses: {0}")]
    Refused(Refusal),
}

impl Error {
    pub(crate) fn malformed(reason: impl fmt::Display) -> Self {
        Self::Malformed(printable(&reason.to_string()))
    }
}

/// Why a gateway says no. The protocol has only a text for it, so the kind is how the text begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The ticket has paid for something else.
    Spent,
    /// The ticket will never do here.
    Ticket(String),
    /// Nothing was taken; the same request may succeed later.
    Later(String),
    /// The WireGuard key is a peer's, and the client has not proven to be that peer.
    KeyTaken,
    /// Anything else, and all that other gateways than ours say.
    Other(String),
}

const SPENT: &str = "the ticket was spent before: send another";
const TICKET: &str = "the ticket is not accepted: ";
const LATER: &str = "try again later: ";
const KEY_TAKEN: &str = "this WireGuard key is registered: come with the same PSK, or with a new key";

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Spent => f.write_str(SPENT),
            Self::Ticket(reason) => write!(f, "{TICKET}{reason}"),
            Self::Later(reason) => write!(f, "{LATER}{reason}"),
            Self::KeyTaken => f.write_str(KEY_TAKEN),
            Self::Other(reason) => f.write_str(reason),
        }
    }
}

impl From<&str> for Refusal {
    fn from(text: &str) -> Self {
        match (text, text.strip_prefix(TICKET), text.strip_prefix(LATER)) {
            (SPENT, ..) => Self::Spent,
            (KEY_TAKEN, ..) => Self::KeyTaken,
            (_, Some(reason), _) => Self::Ticket(printable(reason)),
            (_, _, Some(reason)) => Self::Later(printable(reason)),
            _ => Self::Other(printable(text)),
        }
    }
}

/// A stranger's text ends up in terminals and logs.
fn printable(text: &str) -> String {
    nym_files::escape(&nym_files::shorten(text, 300)).into_owned()
}
