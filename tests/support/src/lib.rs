//! What tests and benchmarks share: waiting for events, child processes, faulty relays, and a seeded network in virtual time.
#![deny(unreachable_pub)]

mod network;
pub mod process;
mod relay;
mod rpc_relay;
mod wait;

pub use network::{Fault, Network, simulate, simulate_with_sqlite};
pub use relay::{Interference, Relay};
pub use rpc_relay::{RpcRelay, Subscriptions};
pub use wait::{eventually, eventually_within, in_time, until, wait_for, wait_for_within, within};
