//! Tunnels from end to end: messages, network stack, packet router, `IpMixStream` and `smolmix`.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod direct;
mod flows;
mod hostile;
mod kernel;
mod mixnet;
mod names;
mod requests;
mod routing;
mod servers;
mod stack;
mod wire;

use std::time::Duration;

use test_support::{in_time as soon, until};

/// Only a test that fails waits so long.
const LONG: Duration = Duration::from_secs(120);

/// Bytes in which a shift or a swap shows.
fn counting(len: usize) -> Vec<u8> {
    (0u32..).flat_map(u32::to_le_bytes).take(len).collect()
}
