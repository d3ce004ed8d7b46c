//! The Lewes protocol (5.3, 5.4): a session that a quantum computer cannot read later, in which a client agrees on a
//! WireGuard PSK with a gateway and pays it. The session with the exit runs inside that with the entry.
//!
//! After any error but [`crate::Error::Refused`], and after a call that was cancelled, a session is of no more use.

mod carrier;
mod client;
mod keys;
mod kkt;
mod psq;
mod registration;
mod server;
mod session;

pub use carrier::{Carrier, Forward};
pub use client::{Client, Through};
pub use keys::{Digests, Keys, PublicKeys};
pub use registration::{Answer, Request};
pub use server::Server;

const VERSION: u8 = 1;

/// What a client wants a gateway to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The first hop.
    Entry,
    /// The second.
    Exit,
}
