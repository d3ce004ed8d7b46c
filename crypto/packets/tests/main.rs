//! The integration tests of the packet formats.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod common;
mod conversation;
mod decoders;
mod fragments;
mod round_trips;
mod vectors;
mod witness;
