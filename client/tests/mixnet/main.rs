//! Clients of the mixnet: their engines in virtual time, and whole clients on a network of real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

#[allow(dead_code, reason = "the tests of nodes use the rest")]
#[path = "../../../node/tests/network/directory.rs"]
mod directory;
mod engine;
mod network;
mod tls;
