//! Whom messages go to, and whom answers go to.

use std::fmt;
use std::str::FromStr;

use nym_packets::{PacketError, SenderTag};
use rand::{CryptoRng, RngCore};
use serde::de::{Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::sphinx::Destination;
use super::{ed25519, x25519};

/// Who a client is.
pub type ClientIdentity = ed25519::PublicKey;
/// Who a gateway is.
pub type NodeIdentity = ed25519::PublicKey;

/// Why something is no [`Recipient`].
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum RecipientFormattingError {
    #[error("{reason}")]
    MalformedRecipientError { reason: String },
    #[error("the part of the address before its `.` is wrong: {0}")]
    MalformedIdentityError(ed25519::Ed25519RecoveryError),
    #[error("the part of the address between its `.` and its `@` is wrong: {0}")]
    MalformedEncryptionKeyError(#[from] x25519::KeyRecoveryError),
    #[error("the part of the address after its `@` is wrong: {0}")]
    MalformedGatewayError(ed25519::Ed25519RecoveryError),
}

/// The address of a client: `IDENTITY.ENCRYPTION@GATEWAY`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Recipient {
    identity: ClientIdentity,
    encryption: x25519::PublicKey,
    gateway: NodeIdentity,
}

impl Recipient {
    /// Bytes of an address.
    pub const LEN: usize = nym_packets::Recipient::LEN;

    /// The address of a client at a gateway.
    pub fn new(identity: ClientIdentity, encryption: x25519::PublicKey, gateway: NodeIdentity) -> Self {
        Self { identity, encryption, gateway }
    }

    /// The client.
    pub fn identity(&self) -> &ClientIdentity {
        &self.identity
    }

    /// What messages for it are encrypted for.
    pub fn encryption_key(&self) -> &x25519::PublicKey {
        &self.encryption
    }

    /// Its gateway.
    pub fn gateway(&self) -> NodeIdentity {
        self.gateway
    }

    /// The client as the end of a route.
    pub fn as_sphinx_destination(&self) -> Destination {
        Destination::new(self.identity.into(), [0; 16])
    }

    /// The three keys, one after the other.
    pub fn to_bytes(self) -> [u8; Self::LEN] {
        nym_packets::Recipient::from(self).to_bytes()
    }

    /// Reads the three keys.
    ///
    /// # Errors
    /// Identities that are no keys.
    pub fn try_from_bytes(bytes: [u8; Self::LEN]) -> Result<Self, RecipientFormattingError> {
        Ok(Self {
            identity: ClientIdentity::from_bytes(&bytes[..32])
                .map_err(RecipientFormattingError::MalformedIdentityError)?,
            encryption: x25519::PublicKey::from_bytes(&bytes[32..64])?,
            gateway: NodeIdentity::from_bytes(&bytes[64..]).map_err(RecipientFormattingError::MalformedGatewayError)?,
        })
    }

    /// Reads an address.
    ///
    /// # Errors
    /// Text of another form.
    pub fn try_from_base58_string(text: impl Into<String>) -> Result<Self, RecipientFormattingError> {
        text.into().parse()
    }
}

impl From<nym_packets::Recipient> for Recipient {
    fn from(recipient: nym_packets::Recipient) -> Self {
        Self {
            identity: ed25519::PublicKey(recipient.identity),
            encryption: recipient.encryption.into(),
            gateway: ed25519::PublicKey(recipient.gateway),
        }
    }
}

impl From<Recipient> for nym_packets::Recipient {
    fn from(recipient: Recipient) -> Self {
        Self { identity: recipient.identity.0, encryption: recipient.encryption.into(), gateway: recipient.gateway.0 }
    }
}

impl FromStr for Recipient {
    type Err = RecipientFormattingError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once('@').and_then(|(client, gateway)| Some((client.split_once('.')?, gateway)));
        let ((identity, encryption), gateway) = parts
            .ok_or_else(|| Self::Err::MalformedRecipientError { reason: PacketError::RecipientText.to_string() })?;
        Ok(Self {
            identity: identity.parse().map_err(Self::Err::MalformedIdentityError)?,
            encryption: encryption.parse()?,
            gateway: gateway.parse().map_err(Self::Err::MalformedGatewayError)?,
        })
    }
}

impl fmt::Display for Recipient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        nym_packets::Recipient::from(*self).fmt(formatter)
    }
}

impl fmt::Debug for Recipient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// As 96 bytes.
impl Serialize for Recipient {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.to_bytes())
    }
}

impl<'de> Deserialize<'de> for Recipient {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Bytes;

        impl<'de> Visitor<'de> for Bytes {
            type Value = Recipient;

            fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.write_str("the 96 bytes of a recipient")
            }

            fn visit_bytes<E: serde::de::Error>(self, bytes: &[u8]) -> Result<Recipient, E> {
                nym_packets::Recipient::from_bytes(bytes).map(Recipient::from).map_err(E::custom)
            }

            /// Text formats have no bytes.
            fn visit_seq<A: SeqAccess<'de>>(self, mut numbers: A) -> Result<Recipient, A::Error> {
                let mut bytes = Vec::with_capacity(Recipient::LEN);
                while let Some(byte) = numbers.next_element::<u8>()? {
                    if bytes.len() == Recipient::LEN {
                        return Err(A::Error::invalid_length(bytes.len() + 1, &self));
                    }
                    bytes.push(byte);
                }
                self.visit_bytes(&bytes)
            }
        }

        deserializer.deserialize_bytes(Bytes)
    }
}

/// What an anonymous sender is known by. Answers are addressed to it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct AnonymousSenderTag(pub(super) SenderTag);

impl AnonymousSenderTag {
    /// The tag's bytes.
    pub fn to_bytes(&self) -> [u8; SenderTag::LEN] {
        self.0.0
    }

    /// Takes a tag's bytes.
    pub fn from_bytes(bytes: [u8; SenderTag::LEN]) -> Self {
        Self(SenderTag(bytes))
    }

    /// The tag as text.
    pub fn to_base58_string(self) -> String {
        self.0.to_string()
    }

    /// Reads a tag's text.
    ///
    /// # Errors
    /// Anything but 16 bytes in base58.
    pub fn try_from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, PacketError> {
        let text = std::str::from_utf8(text.as_ref()).map_err(|_| PacketError::SenderTagText)?;
        text.parse().map(Self)
    }

    /// A new tag.
    pub fn new_random(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self(SenderTag::random(rng))
    }
}

impl fmt::Display for AnonymousSenderTag {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl fmt::Debug for AnonymousSenderTag {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl From<[u8; SenderTag::LEN]> for AnonymousSenderTag {
    fn from(bytes: [u8; SenderTag::LEN]) -> Self {
        Self::from_bytes(bytes)
    }
}
