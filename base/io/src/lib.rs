//! Clocks, sockets, HTTP and retries, as all of this project's programs use them. A test can replace the clock and the network with
//! a [`runtime::Simulator`].
//!
//! **This crate is for this project's crates alone. It may change in any release.**
#![deny(unreachable_pub)]

pub mod accept;
pub mod backoff;
pub mod clock;
pub mod database;
pub mod disk;
pub mod environment;
pub mod http;
pub mod net;
pub mod runtime;
pub mod supervisor;
