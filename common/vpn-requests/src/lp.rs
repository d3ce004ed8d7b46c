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

/// The client chooses it, and its first message says which. Both use the same cryptography.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// Every gateway accepts it.
    V1 = 1,
    /// Upstream's clients use it with every gateway that announces 1.44 or later.
    V2 = 2,
}

/// What a client wants a gateway to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The first hop.
    Entry,
    /// The second.
    Exit,
}
