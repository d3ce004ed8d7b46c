//! Who a message goes to, and whom a reply goes to.

use std::fmt;
use std::str::FromStr;

use curve25519_dalek::edwards::CompressedEdwardsY;
use rand::{CryptoRng, RngCore};

use crate::error::exactly;
use crate::{PacketError, PublicKey};

/// The ed25519 public key that names a client or a gateway.
///
/// Only values that are points of the curve exist, as in the published programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Identity([u8; Self::LEN]);

impl Identity {
    /// Bytes of an identity.
    pub const LEN: usize = 32;

    /// Takes the bytes of an ed25519 public key.
    ///
    /// # Errors
    /// Bytes that are no point of the curve.
    pub fn from_bytes(bytes: [u8; Self::LEN]) -> Result<Self, PacketError> {
        CompressedEdwardsY(bytes).decompress().map(|_| Self(bytes)).ok_or(PacketError::NoPublicKey("identity"))
    }

    /// The key's bytes.
    pub const fn to_bytes(self) -> [u8; Self::LEN] {
        self.0
    }

    /// The key's bytes, borrowed.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

/// The address of a client: who it is, the key that messages to it are encrypted for, and the gateway that keeps them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Recipient {
    /// The client.
    pub identity: Identity,
    /// Its encryption key.
    pub encryption: PublicKey,
    /// Its gateway.
    pub gateway: Identity,
}

impl Recipient {
    /// Bytes of an address.
    pub const LEN: usize = 96;

    /// Reads the three keys.
    ///
    /// # Errors
    /// Other lengths than 96, identities that are no keys.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let bytes: &[u8; Self::LEN] = exactly(bytes, "recipient")?;
        let key = |at: usize| std::array::from_fn(|index| bytes[at + index]);
        Ok(Self {
            identity: Identity::from_bytes(key(0))?,
            encryption: PublicKey::from_bytes(key(32)),
            gateway: Identity::from_bytes(key(64))?,
        })
    }

    /// The three keys, one after the other.
    pub fn to_bytes(&self) -> [u8; Self::LEN] {
        let keys = [self.identity.0, self.encryption.to_bytes(), self.gateway.0];
        std::array::from_fn(|index| keys[index / 32][index % 32])
    }
}

impl fmt::Display for Recipient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [identity, encryption, gateway] =
            [self.identity.0, self.encryption.to_bytes(), self.gateway.0].map(|key| bs58::encode(key).into_string());
        write!(formatter, "{identity}.{encryption}@{gateway}")
    }
}

impl FromStr for Recipient {
    type Err = PacketError;

    fn from_str(text: &str) -> Result<Self, PacketError> {
        let keys: Option<[[u8; 32]; 3]> = text.split_once('@').and_then(|(client, gateway)| {
            let (identity, encryption) = client.split_once('.')?;
            Some([bytes_of_text(identity)?, bytes_of_text(encryption)?, bytes_of_text(gateway)?])
        });
        Self::from_bytes(keys.ok_or(PacketError::RecipientText)?.as_flattened())
    }
}

/// `N` bytes of base58. A separator too many is no base58.
fn bytes_of_text<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    let len = bs58::decode(text).onto(&mut bytes).ok()?;
    (len == N).then_some(bytes)
}

/// What an anonymous sender is known by to one recipient, who addresses replies to it (4.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SenderTag(pub [u8; Self::LEN]);

impl SenderTag {
    /// Bytes of a tag.
    pub const LEN: usize = 16;

    /// A new tag; use one per recipient, so that recipients cannot find out that they know the same sender.
    pub fn random(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let mut tag = [0; Self::LEN];
        rng.fill_bytes(&mut tag);
        Self(tag)
    }
}

impl fmt::Display for SenderTag {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&bs58::encode(self.0).into_string())
    }
}

impl FromStr for SenderTag {
    type Err = PacketError;

    fn from_str(text: &str) -> Result<Self, PacketError> {
        bytes_of_text(text).map(Self).ok_or(PacketError::SenderTagText)
    }
}
