//! The names under which programs for the published SDK store keys and carry packets (`docs/protocol/clients-and-exit.md` 2.8).

use std::net::SocketAddr;

use rand::{CryptoRng, RngCore};

use crate::error::exactly;
use crate::{AckKey, ForwardForm, ForwardRequest, KeyRotation, NodeAddress, PacketError};

impl AckKey {
    /// As [`Self::generate`].
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::generate(rng)
    }

    /// A copy of the bytes, which nothing wipes.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.as_bytes().to_vec()
    }

    /// Reads them.
    ///
    /// # Errors
    /// Another length.
    pub fn try_from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        exactly(bytes, "ack key").copied().map(Self::from_bytes)
    }
}

#[allow(non_upper_case_globals, reason = "they stand for variants")]
impl KeyRotation {
    /// As [`Self::Odd`].
    pub const OddRotation: Self = Self::Odd;
    /// As [`Self::Even`].
    pub const EvenRotation: Self = Self::Even;

    /// Whether it is that.
    pub fn is_even(&self) -> bool {
        *self == Self::Even
    }

    /// Whether it is the other.
    pub fn is_odd(&self) -> bool {
        *self == Self::Odd
    }

    /// Whether it is not told.
    pub fn is_unknown(&self) -> bool {
        *self == Self::Unknown
    }
}

impl TryFrom<u8> for KeyRotation {
    type Error = PacketError;

    fn try_from(byte: u8) -> Result<Self, PacketError> {
        Self::from_byte(byte)
    }
}

impl ForwardRequest {
    /// The first hop.
    pub fn next_hop(&self) -> NodeAddress {
        self.packet.next_hop
    }

    /// Which keys of the nodes it is made for.
    pub fn key_rotation(&self) -> KeyRotation {
        self.rotation
    }

    /// The first hop's socket.
    pub fn next_hop_address(&self) -> SocketAddr {
        self.next_hop().socket_addr()
    }

    /// As [`Self::to_bytes`]; it does not fail.
    pub fn into_v1_bytes(self) -> Result<Vec<u8>, PacketError> {
        Ok(self.to_bytes(ForwardForm::V1))
    }

    /// As [`Self::from_bytes`].
    pub fn try_from_v1_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        Self::from_bytes(bytes, ForwardForm::V1)
    }

    /// As [`Self::to_bytes`]; it does not fail.
    pub fn into_v2_bytes(self) -> Result<Vec<u8>, PacketError> {
        Ok(self.to_bytes(ForwardForm::V2))
    }

    /// As [`Self::from_bytes`].
    pub fn try_from_v2_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        Self::from_bytes(bytes, ForwardForm::V2)
    }
}
