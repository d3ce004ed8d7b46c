//! The vectors of `docs/protocol/vectors` that concern packets.
#![allow(clippy::unwrap_used, clippy::cast_possible_truncation, reason = "a failed unwrap is a failed test")]

mod framing;
mod messages;
mod recorded;
mod sphinx;
