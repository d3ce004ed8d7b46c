//! Sphinx packets: what is the same for those who build and those who unwrap them.

mod forgery;
mod header;
mod hop;
mod keys;
mod lioness;
mod payload;
mod reply_block;
mod schedule;
#[cfg(test)]
pub(crate) mod unusual;
mod unwrap;

pub(crate) use forgery::packet_with_instructions;
pub use header::HeaderPlan;
pub use hop::{Destination, Hop, SphinxKey};
use keys::MAC_LEN;
pub(crate) use keys::stream;
pub use reply_block::{OutgoingPacket, ReplyBlock};
pub use unwrap::{BACKEND, PacketSecrets, Processed, ReplayTag};

/// Most hops of a route.
pub const MAX_HOPS: usize = 5;
/// Bytes that a hop's instructions take: flag, version, address and delay, and the next authentication code.
const HOP_LEN: usize = 1 + 3 + 32 + 8 + MAC_LEN;
/// Bytes of the encrypted routing information.
const ROUTING_LEN: usize = MAX_HOPS * HOP_LEN;
/// Bytes of the element that the shared secrets grow from.
const ELEMENT_LEN: usize = crate::X25519_LEN;
/// Bytes of a header: element, authentication code, routing information.
pub(crate) const HEADER_LEN: usize = ELEMENT_LEN + MAC_LEN + ROUTING_LEN;
/// Bytes that a payload has more than its plaintext: 16 zeros in front, the end marker behind.
pub(crate) const PAYLOAD_OVERHEAD: usize = 17;

/// First byte of a hop's instructions.
const FORWARD: u8 = 1;
const FINAL: u8 = 2;

/// The rules that a packet follows (1.2). They show only to its hops, each of which sees the same value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Version(u16);

impl Version {
    /// Blinding by scalars modulo the group's order; no live program sends it.
    pub const LEGACY: Self = Self(257);
    /// Blinding by X25519, payload keys in full; the cover traffic of published clients up to 1.21.
    pub const FULL_KEYS: Self = Self(258);
    /// Blinding by X25519, payload keys from seeds. The one to send.
    pub const SEEDED_KEYS: Self = Self(259);

    /// The number in the packet.
    pub const fn number(self) -> u16 {
        self.0
    }

    const fn from_bytes(bytes: [u8; 3]) -> Self {
        Self(u16::from_be_bytes([bytes[1], bytes[2]]))
    }

    const fn to_bytes(self) -> [u8; 3] {
        let [high, low] = self.0.to_be_bytes();
        [0, high, low]
    }

    /// Whether blinding multiplies by scalars modulo the group's order instead of by clamped integers.
    const fn blinds_modulo_order(self) -> bool {
        matches!(self.0, 1 | 257)
    }

    /// Whether payload keys are expanded from seeds. Unknown versions are taken for new ones, as by all other nodes.
    const fn has_seeds(self) -> bool {
        !matches!(self.0, 1 | 257 | 258)
    }
}

impl Default for Version {
    fn default() -> Self {
        Self::SEEDED_KEYS
    }
}
