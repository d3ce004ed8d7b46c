//! What clients of the VPN and its gateways say to each other (`docs/protocol/clients-and-exit.md` 5; section numbers in
//! this crate's comments are of that document).
//!
//! A client becomes a gateway's WireGuard peer by [`lp`] over TCP, or by the [`authenticator`] over the mixnet. Inside the
//! tunnel it asks [`metadata`] for its balance and adds to it. This crate opens no connection and judges no ticket.

pub mod authenticator;
mod encoding;
mod error;
pub mod lp;
pub mod metadata;

use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

pub use error::{Error, Refusal, Result};
pub use nym_ecash::CredentialSpendingData as Ticket;
use nym_ecash::TicketType;
use serde::{Deserialize, Serialize};
pub use x25519_dalek::{PublicKey, StaticSecret};

/// How long any call of this crate waits for the other side.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// What a client needs of a gateway to set up its tunnel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Registered {
    /// The gateway's WireGuard key.
    pub gateway: PublicKey,
    /// Its UDP port.
    pub port: u16,
    /// The client's addresses.
    pub addresses: Addresses,
}

/// A client's addresses inside its tunnel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// Out of 10.1.0.0/16.
    pub ipv4: Ipv4Addr,
    /// Out of `fc01::/112`.
    pub ipv6: Ipv6Addr,
}

/// A ticket that is offered at registration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The ticket.
    pub ticket: Box<Ticket>,
    /// The own type of the hop that it pays for. The signed type inside the ticket may be another.
    pub kind: TicketType,
}

async fn in_time<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::time::timeout(PATIENCE, work).await.map_err(|_| Error::Timeout)?
}
