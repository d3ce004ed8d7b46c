//! Headers with their payload keys: what a packet is made with, at once or by somebody else.

use std::fmt;

use rand::{CryptoRng, RngCore};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use super::header::{HeaderPlan, build};
use super::keys::{PAYLOAD_KEY_LEN, PayloadKey, SEED_LEN, payload_key};
use super::lioness::{self, Keyed};
use super::{HEADER_LEN, MAX_HOPS, payload};
use crate::error::take;
use crate::node_address::ADDRESS_IN_HEADER_LEN;
use crate::{NodeAddress, PacketError, PacketSize};

/// A single-use reply block (SURB, 1.8): whoever holds it can send one packet to its maker without learning the way.
///
/// Ordinary packets are made of one as well, by their sender, who uses it at once.
#[derive(Clone, PartialEq, Eq)]
pub struct ReplyBlock {
    header: [u8; HEADER_LEN],
    first_hop: NodeAddress,
    keys: PayloadKeys,
}

/// A packet and where to send it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutgoingPacket {
    /// The first hop.
    pub next_hop: NodeAddress,
    /// The packet for it.
    pub packet: Vec<u8>,
}

/// Payload keys in the order of the hops.
#[derive(Clone, PartialEq, Eq, Zeroize, ZeroizeOnDrop)]
enum PayloadKeys {
    Seeds(Vec<[u8; SEED_LEN]>),
    Full(Vec<PayloadKey>),
}

impl ReplyBlock {
    /// Makes the header of a plan.
    ///
    /// # Errors
    /// Routes without hops or with more than five.
    pub fn new(plan: &HeaderPlan<'_>, rng: &mut (impl RngCore + CryptoRng)) -> Result<Self, PacketError> {
        Ok(Self::new_all(&[*plan], rng)?.remove(0))
    }

    /// Makes the headers of many plans, which takes less time than one after the other.
    ///
    /// # Errors
    /// As for [`Self::new`].
    pub fn new_all(plans: &[HeaderPlan<'_>], rng: &mut (impl RngCore + CryptoRng)) -> Result<Vec<Self>, PacketError> {
        let headers = build(plans, rng)?.into_iter().zip(plans);
        let blocks = headers.map(|((header, secrets), plan)| {
            let keys = if plan.version.has_seeds() {
                PayloadKeys::Seeds(secrets.iter().map(|hop| *hop.payload_seed()).collect())
            } else {
                PayloadKeys::Full(secrets.iter().map(|hop| *hop.full_payload_key()).collect())
            };
            Self { header, first_hop: plan.route[0].address, keys }
        });
        Ok(blocks.collect())
    }

    /// Makes the packet. A second packet with the same block would be dropped as a replay, so the block is used up.
    ///
    /// # Errors
    /// Plaintexts longer than the size allows.
    pub fn into_packet(self, plaintext: &[u8], size: PacketSize) -> Result<OutgoingPacket, PacketError> {
        Ok(Self::into_packets(vec![(self, plaintext)], size)?.remove(0))
    }

    /// Makes a packet of each block and plaintext, which takes less time than one after the other.
    ///
    /// # Errors
    /// As for [`Self::into_packet`].
    pub fn into_packets(blocks: Vec<(Self, &[u8])>, size: PacketSize) -> Result<Vec<OutgoingPacket>, PacketError> {
        let framed = blocks.iter().map(|(block, plaintext)| {
            let mut packet = Vec::with_capacity(size.packet_len());
            packet.extend_from_slice(&block.header);
            payload::append(&mut packet, plaintext, size)?;
            Ok(OutgoingPacket { next_hop: block.first_hop, packet })
        });
        let mut packets = framed.collect::<Result<Vec<_>, _>>()?;
        // The last hop's layer is the innermost.
        for hop in (0..MAX_HOPS).rev() {
            let layers = packets.iter_mut().zip(&blocks).filter_map(|(outgoing, (block, _))| {
                Some(Keyed { key: block.keys.of_hop(hop)?, block: &mut outgoing.packet[HEADER_LEN..] })
            });
            lioness::encrypt(&mut layers.collect::<Vec<_>>());
        }
        Ok(packets)
    }

    /// How many hops the way has.
    pub fn hops(&self) -> usize {
        match &self.keys {
            PayloadKeys::Seeds(seeds) => seeds.len(),
            PayloadKeys::Full(keys) => keys.len(),
        }
    }

    /// Whether the payload keys are written as seeds, as from version 259 on.
    pub fn has_seeds(&self) -> bool {
        matches!(self.keys, PayloadKeys::Seeds(_))
    }

    /// Header, address of the first hop, payload keys.
    pub fn to_bytes(&self) -> Vec<u8> {
        let keys = match &self.keys {
            PayloadKeys::Seeds(seeds) => seeds.as_flattened(),
            PayloadKeys::Full(keys) => keys.as_flattened(),
        };
        [&self.header, self.first_hop.padded::<ADDRESS_IN_HEADER_LEN>().as_slice(), keys].concat()
    }

    /// Bytes of a block with keys for so many hops.
    pub(crate) const fn encoded_len(hops: usize, seeds: bool) -> usize {
        HEADER_LEN + ADDRESS_IN_HEADER_LEN + hops * if seeds { SEED_LEN } else { PAYLOAD_KEY_LEN }
    }

    /// Reads a block. The length tells which kind of keys it has.
    ///
    /// # Errors
    /// Lengths that no number of keys gives, and malformed addresses.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        const WHAT: &str = "reply block";
        let (header, rest) = take(bytes, WHAT)?;
        let (first_hop, keys) = take::<ADDRESS_IN_HEADER_LEN>(rest, WHAT)?;
        let keys = PayloadKeys::read(keys).ok_or(PacketError::ReplyBlockLength(bytes.len()))?;
        Ok(Self { header: *header, first_hop: NodeAddress::from_padded(first_hop)?, keys })
    }
}

impl PayloadKeys {
    fn of_hop(&self, hop: usize) -> Option<Zeroizing<PayloadKey>> {
        match self {
            Self::Seeds(seeds) => seeds.get(hop).map(payload_key),
            Self::Full(keys) => keys.get(hop).map(|key| Zeroizing::new(*key)),
        }
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let (seeds, rest) = bytes.as_chunks();
        if rest.is_empty() && (1..=MAX_HOPS).contains(&seeds.len()) {
            return Some(Self::Seeds(seeds.to_vec()));
        }
        let (keys, rest) = bytes.as_chunks();
        (rest.is_empty() && (1..=MAX_HOPS).contains(&keys.len())).then(|| Self::Full(keys.to_vec()))
    }
}

impl fmt::Debug for ReplyBlock {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ReplyBlock {{ first_hop: {}, hops: {}, .. }}", self.first_hop, self.hops())
    }
}
