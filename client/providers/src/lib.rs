//! What clients and service providers say to each other (`docs/protocol/clients-and-exit.md` 3): bytes in, bytes out.
//!
//! [`interface`] is the envelope of every provider, [`socks5`] what a network requester finds in it, and [`exit_policy`] says
//! where its connections may lead.

pub mod exit_policy;
pub mod interface;
pub mod socks5;

/// Why bytes are no message, or a text is no policy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Something is missing.
    #[error("the message ends too early")]
    Truncated,
    /// A tag or a version of another protocol.
    #[error("{value} is not a known {what}")]
    Unknown {
        /// What the byte stands for.
        what: &'static str,
        /// The byte.
        value: u8,
    },
    /// A part cannot be read.
    #[error("the message's {0} cannot be read")]
    Malformed(&'static str),
    /// A line of an exit policy.
    #[error("line {line} is not a valid rule: {reason}; write one like `ExitPolicy accept 192.0.2.0/24:80-443`")]
    Policy {
        /// Counted from 1.
        line: usize,
        /// What is wrong with it.
        reason: &'static str,
    },
}

/// Takes bytes off the front.
fn take<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N], Error> {
    let (first, rest) = bytes.split_first_chunk().ok_or(Error::Truncated)?;
    *bytes = rest;
    Ok(*first)
}
