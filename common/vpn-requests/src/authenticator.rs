//! Registration over the mixnet (5.5), versions 6 and 5. It agrees on no PSK, and has no message for a refusal.

mod wire;

use hmac::{Hmac, Mac};
use nym_ecash::TicketType;
use sha2::Sha256;
use x25519_dalek::SharedSecret;

use crate::{Addresses, PublicKey, Registered, StaticSecret, Ticket};

/// The one that our clients speak.
pub const VERSION: u8 = 6;

/// From a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// 6 or 5.
    pub version: u8,
    /// Comes back in the response.
    pub id: u64,
    /// What it asks.
    pub question: Question,
}

/// What a client asks. Only [`Self::Finish`] shows that the key is its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// To be a peer with this WireGuard key.
    Begin(PublicKey),
    /// To complete that.
    Finish {
        /// For the addresses and the nonce of [`Answer::Pending`].
        proof: Proof,
        /// Its payment.
        ticket: Option<Box<Ticket>>,
        /// The own type of the hop that it pays for; not in version 5. A ticket without it is sent as an entry's.
        kind: Option<TicketType>,
    },
    /// For a peer's balance.
    Available(PublicKey),
    /// To add to it.
    TopUp(PublicKey, Box<Ticket>),
    /// Whether the network is in upgrade mode.
    UpgradeMode,
}

/// From a gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The request's.
    pub version: u8,
    /// The request's.
    pub id: u64,
    /// What it answers.
    pub answer: Answer,
}

/// What a gateway answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The client has to prove its key, and to pay.
    Pending {
        /// Of both proofs.
        nonce: u64,
        /// The gateway's own.
        proof: Proof,
        /// Its WireGuard port.
        port: u16,
    },
    /// The client is a peer.
    Registered(Registered),
    /// The balance in bytes, if the key is a peer's.
    Available(Option<i64>),
    /// The balance with the ticket.
    ToppedUp(i64),
    /// It is not.
    UpgradeMode,
}

/// Shows to the owner of one WireGuard key that the sender owns another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The sender's key.
    pub key: PublicKey,
    /// The client's addresses.
    pub addresses: Addresses,
    mac: [u8; 32],
}

impl Proof {
    /// Of `own`, for the owner of `other`.
    pub fn new(own: &StaticSecret, other: &PublicKey, addresses: Addresses, nonce: u64) -> Self {
        let key = own.into();
        Self {
            key,
            addresses,
            mac: mac(&own.diffie_hellman(other), &key, addresses, nonce).finalize().into_bytes().into(),
        }
    }

    /// Whether the owner of [`Self::key`] has made it, for `own` and this nonce. One's own proof sent back is none.
    pub fn holds(&self, own: &StaticSecret, nonce: u64) -> bool {
        let shared = own.diffie_hellman(&self.key);
        shared.was_contributory()
            && self.key != PublicKey::from(own)
            && mac(&shared, &self.key, self.addresses, nonce).verify_slice(&self.mac).is_ok()
    }
}

fn mac(shared: &SharedSecret, sender: &PublicKey, Addresses { ipv4, ipv6 }: Addresses, nonce: u64) -> Hmac<Sha256> {
    Hmac::<Sha256>::new_from_slice(shared.as_bytes())
        .expect("HMAC takes keys of any length")
        .chain_update(sender)
        .chain_update(format!("({ipv4}, {ipv6})"))
        .chain_update(nonce.to_le_bytes())
}
