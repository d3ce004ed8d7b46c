//! What programs ask and are told, whatever its form.

use nym_sdk::mixnet::{AnonymousSenderTag, Recipient, ReconstructedMessage};

/// A request with a number gets exactly one response with that number.
pub type Numbered<T> = (Option<u64>, T);

pub enum Request {
    Send { to: Destination, data: Vec<u8>, connection: Option<u64> },
    SelfAddress,
    ClosedConnection(u64),
    GetLaneQueueLength(u64),
}

pub enum Destination {
    /// An address or a name.
    Recipient {
        text: String,
        reply_blocks: Option<u32>,
    },
    Sender(AnonymousSenderTag),
}

pub enum Response<'a> {
    Received(&'a ReconstructedMessage),
    SelfAddress(&'a Recipient),
    LaneQueueLength {
        lane: u64,
        length: usize,
    },
    /// For a numbered request that has no other response.
    Accepted,
    Error(Refusal),
}

/// Why a request has no effect.
pub struct Refusal {
    pub kind: Kind,
    pub text: String,
}

#[derive(Clone, Copy)]
pub enum Kind {
    Empty = 1,
    TooShort = 2,
    Unknown = 3,
    Malformed = 4,
    Other = 0xff,
}

impl Kind {
    pub fn because(self, reason: impl std::fmt::Display) -> Refusal {
        Refusal { kind: self, text: reason.to_string() }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "empty request",
            Self::TooShort => "request too short",
            Self::Unknown => "unknown request",
            Self::Malformed => "malformed request",
            Self::Other => "other",
        }
    }
}
