//! Clients of the mixnet: their engines in virtual time, and whole clients on a network of real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod engine;
mod network;
mod tls;
