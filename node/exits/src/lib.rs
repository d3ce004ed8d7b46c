//! Exits: clients of the mixnet that reach the internet for others (`docs/protocol/clients-and-exit.md` 3 and 4).
//!
//! An exit takes requests from a [`Link`] and gives its answers to it, asks its [`Policy`] about every destination, and tells
//! [`Counters`] what it has done. Nothing here logs a destination.

mod counters;
mod exit;
pub mod flows;
mod kernel;
mod link;
pub mod packet_router;
pub mod policy;
pub mod requester;
pub mod tunnels;

pub use counters::{Counted, Counters};
pub use exit::{Exit, Service};
pub use kernel::{Device, ROUTER_DEVICE, ThroughKernel, VPN_DEVICE};
pub use link::{Answers, Client, Direct, DirectClient, Lane, Link};
pub use policy::summary::open_ports;
pub use policy::{Policy, Refusal};
