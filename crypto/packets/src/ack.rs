//! Acknowledgements that travel in front of each message and come back to its sender (4.4, 2.8).

use std::fmt;

use rand::{CryptoRng, RngCore};
use zeroize::{Zeroize, ZeroizeOnDrop};

use crate::error::exactly;
use crate::node_address::ADDRESS_LEN;
use crate::sphinx::stream;
use crate::{FragmentId, HeaderPlan, NodeAddress, OutgoingPacket, PacketError, PacketSize, ReplyBlock};

/// Bytes of an ack in front of a message: the address of its first hop and the packet.
pub(crate) const ACK_PREFIX_LEN: usize = ADDRESS_LEN + PacketSize::Ack.packet_len();
/// Bytes of the initialisation vector in an ack.
const IV_LEN: usize = 16;

/// The key with which a client recognises its acks.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct AckKey([u8; 16]);

/// The subject of an acknowledgement that came back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acknowledged {
    /// A fragment has reached its recipient's gateway.
    Fragment(FragmentId),
    /// A cover packet has made its round.
    Cover,
}

impl AckKey {
    /// A new key.
    pub fn generate(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let mut key = [0; 16];
        rng.fill_bytes(&mut key);
        Self(key)
    }

    /// Takes the bytes of a key file.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// The bytes for the key file.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }

    /// The ack for what it acknowledges, as the first part of a plaintext. `plan` leads to the client itself.
    ///
    /// # Errors
    /// Routes without hops or with more than five.
    pub fn seal(
        &self,
        acknowledged: Acknowledged,
        plan: &HeaderPlan<'_>,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<Vec<u8>, PacketError> {
        let mut content = [0; PacketSize::Ack.plaintext_len()];
        let block = ReplyBlock::new(plan, rng)?;
        let (iv, id) = content.split_at_mut(IV_LEN);
        rng.fill_bytes(iv);
        id.copy_from_slice(&acknowledged.to_bytes());
        self.apply(&mut content);
        let OutgoingPacket { next_hop, packet } = block.into_packet(&content, PacketSize::Ack)?;
        Ok([next_hop.padded::<ADDRESS_LEN>().as_slice(), &packet].concat())
    }

    /// Reads an ack that the gateway has delivered: 21 bytes.
    ///
    /// # Errors
    /// Other lengths, ids that no fragment has: the ack belongs to another client or was sent before a new key was made.
    pub fn open(&self, delivered: &[u8]) -> Result<Acknowledged, PacketError> {
        let mut content = *exactly::<{ PacketSize::Ack.plaintext_len() }>(delivered, "ack")?;
        self.apply(&mut content);
        let id = *content.last_chunk().expect("an ack ends with an id");
        if id == Acknowledged::Cover.to_bytes() {
            Ok(Acknowledged::Cover)
        } else {
            FragmentId::from_bytes(id).map(Acknowledged::Fragment)
        }
    }

    /// Encrypts or decrypts the id behind the initialisation vector.
    fn apply(&self, content: &mut [u8; PacketSize::Ack.plaintext_len()]) {
        let (iv, id) = content.split_first_chunk_mut::<IV_LEN>().expect("an ack begins with a vector");
        stream(&self.0, iv, id);
    }
}

impl Acknowledged {
    fn to_bytes(self) -> [u8; FragmentId::LEN] {
        match self {
            Self::Fragment(id) => id.to_bytes(),
            Self::Cover => [0; FragmentId::LEN],
        }
    }
}

impl fmt::Debug for AckKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("AckKey(..)")
    }
}

/// Takes a delivered plaintext apart: the ack, which the gateway sends on at once, and the message for its client.
///
/// Only packets of kind ack carry none; their plaintext goes to the client whole.
///
/// # Errors
/// Plaintexts without an ack and malformed addresses: the packet is dropped.
pub fn split_ack(plaintext: &[u8]) -> Result<(OutgoingPacket, &[u8]), PacketError> {
    let too_short = PacketError::TooShort { what: "plaintext with ack", needed: ACK_PREFIX_LEN, got: plaintext.len() };
    let (ack, message) = plaintext.split_at_checked(ACK_PREFIX_LEN).ok_or(too_short)?;
    let (address, packet) = ack.split_at(ADDRESS_LEN);
    Ok((OutgoingPacket { next_hop: NodeAddress::from_padded(address)?, packet: packet.to_vec() }, message))
}
