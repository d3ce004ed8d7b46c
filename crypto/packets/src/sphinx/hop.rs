//! What a route is made of.

use std::time::Duration;

use curve25519_dalek::MontgomeryPoint;

use crate::x25519::Point;
use crate::{Identity, NodeAddress, PublicKey};

/// A node's Sphinx public key, made ready for building packets.
///
/// Making it ready costs as much as a hop; do it once, when the node's key becomes known.
#[derive(Clone, Debug)]
pub struct SphinxKey {
    key: PublicKey,
    pub(super) point: Point,
    /// The point times 8, unless it is on the curve's twist, where no honest node's key is.
    pub(super) times_eight: Option<Point>,
}

impl SphinxKey {
    /// The key as nodes announce it.
    pub const fn public_key(&self) -> PublicKey {
        self.key
    }
}

impl From<PublicKey> for SphinxKey {
    fn from(key: PublicKey) -> Self {
        let on_curve = MontgomeryPoint(key.to_bytes()).to_edwards(0);
        let times_eight = on_curve.map(|point| Point::of_edwards(point.mul_by_cofactor()));
        Self { key, point: Point::new(key.to_bytes()), times_eight }
    }
}

/// A node that a packet passes.
#[derive(Clone, Debug)]
pub struct Hop {
    /// Where it listens.
    pub address: NodeAddress,
    /// Its key of the current rotation.
    pub key: SphinxKey,
    /// How long it keeps the packet. The last hop is not told.
    pub delay: Duration,
}

/// Whom the last hop gives the plaintext to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Destination {
    /// The client's identity. Any bytes may stand here; the gateway looks for a client of that name.
    pub address: [u8; 32],
    /// Always zero today (1.9).
    pub identifier: [u8; 16],
}

impl From<Identity> for Destination {
    fn from(client: Identity) -> Self {
        Self { address: client.to_bytes(), identifier: [0; 16] }
    }
}
