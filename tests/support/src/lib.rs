//! What the tests of all crates share: waiting for events, and a seeded network in virtual time.
#![deny(unreachable_pub)]

mod network;
mod wait;

pub use network::{Fault, Network, simulate};
pub use wait::{eventually, in_time, until, wait_for};
