//! The network requester and its SOCKS client: bytes, policy, faults without Sphinx, and both on a mixnet of real nodes.
//! Also the VPN's tunnels.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod ends;
mod faults;
mod limits;
mod mixnet;
mod policy;
mod ports;
mod rig;
mod tunnels;
mod vectors;
