//! Encryption keys: messages are encrypted for them.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use nym_packets::SecretKey;
use rand::{CryptoRng, RngCore};
use serde::{Deserialize, Serialize};
use x25519_dalek::StaticSecret;

use super::key_forms::key_forms;

/// Bytes of a private key.
pub const PRIVATE_KEY_SIZE: usize = 32;
/// Bytes of a public key.
pub const PUBLIC_KEY_SIZE: usize = 32;
/// Bytes of what two keys share.
pub const SHARED_SECRET_SIZE: usize = 32;

/// A public key. Both halves are held as `x25519-dalek` has them, since programs borrow them so; `nym-packets` computes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PublicKey(x25519_dalek::PublicKey);

/// A private key. Wiped when dropped; `Debug` hides it.
#[derive(Clone)]
pub struct PrivateKey(StaticSecret);

/// Both halves of a key.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "UncheckedPair")]
pub struct KeyPair {
    #[serde(rename = "private_key")]
    private: PrivateKey,
    #[serde(rename = "public_key")]
    public: PublicKey,
}

#[derive(Deserialize)]
#[serde(rename = "KeyPair")]
struct UncheckedPair {
    private_key: PrivateKey,
    public_key: PublicKey,
}

/// Text or bytes that are no key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum KeyRecoveryError {
    #[error("invalid public key: it has {received} bytes, not {expected}")]
    InvalidSizePublicKey { received: usize, expected: usize },
    #[error("invalid private key: it has {received} bytes, not {expected}")]
    InvalidSizePrivateKey { received: usize, expected: usize },
    #[error("invalid public key: give its 32 bytes in base58")]
    MalformedPublicKeyString { source: bs58::decode::Error },
    #[error("invalid private key: give its 32 bytes in base58")]
    MalformedPrivateKeyString { source: bs58::decode::Error },
    /// Never returned; programs may name it.
    #[error("this key is not valid for a handshake")]
    IncompatiblePSQPrivateKey,
}

key_forms!(Array, KeyRecoveryError);

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyRecoveryError> {
        let wrong = |_| KeyRecoveryError::InvalidSizePublicKey { received: bytes.len(), expected: PUBLIC_KEY_SIZE };
        bytes.try_into().map(Self::from_byte_array).map_err(wrong)
    }

    /// Takes a key's bytes.
    pub fn from_byte_array(bytes: &[u8; PUBLIC_KEY_SIZE]) -> Self {
        Self((*bytes).into())
    }

    /// The key of `x25519-dalek`.
    pub fn inner(&self) -> x25519_dalek::PublicKey {
        self.0
    }

    /// The key as WireGuard writes it.
    pub fn to_base64(&self) -> String {
        BASE64_STANDARD.encode(self.as_bytes())
    }

    /// Reads that; `None` for anything but 32 bytes in base64.
    pub fn from_base64(text: &str) -> Option<Self> {
        Self::from_bytes(&BASE64_STANDARD.decode(text).ok()?).ok()
    }
}

impl PrivateKey {
    /// The key's bytes.
    pub fn to_bytes(&self) -> [u8; 32] {
        *self.0.as_bytes()
    }

    /// The same, borrowed.
    pub fn as_bytes(&self) -> &[u8; PRIVATE_KEY_SIZE] {
        self.0.as_bytes()
    }

    /// Takes them.
    pub fn from_secret(bytes: [u8; PRIVATE_KEY_SIZE]) -> Self {
        Self(bytes.into())
    }

    /// The key of `x25519-dalek`.
    pub fn inner(&self) -> &StaticSecret {
        &self.0
    }

    /// Reads them.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyRecoveryError> {
        let wrong = |_| KeyRecoveryError::InvalidSizePrivateKey { received: bytes.len(), expected: PRIVATE_KEY_SIZE };
        bytes.try_into().map(Self::from_secret).map_err(wrong)
    }

    /// The public half.
    pub fn public_key(&self) -> PublicKey {
        self.for_packets().public_key().into()
    }

    /// What it shares with the owner of another key.
    pub fn diffie_hellman(&self, theirs: &PublicKey) -> [u8; 32] {
        self.for_packets().shared_with(&(*theirs).into())
    }

    pub(crate) fn for_packets(&self) -> SecretKey {
        SecretKey::from_bytes(self.to_bytes())
    }
}

impl KeyPair {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::from_private(SecretKey::generate(rng))
    }

    /// The pair of a key that was kept.
    pub fn from_private(key: SecretKey) -> Self {
        PrivateKey::from_secret(*key.as_bytes()).into()
    }
}

impl From<PrivateKey> for KeyPair {
    fn from(private: PrivateKey) -> Self {
        Self { public: private.public_key(), private }
    }
}

impl TryFrom<UncheckedPair> for KeyPair {
    type Error = &'static str;

    fn try_from(pair: UncheckedPair) -> Result<Self, Self::Error> {
        Self::from(pair.private_key).having(pair.public_key)
    }
}

impl From<[u8; PUBLIC_KEY_SIZE]> for PublicKey {
    fn from(bytes: [u8; PUBLIC_KEY_SIZE]) -> Self {
        Self::from_byte_array(&bytes)
    }
}

impl From<nym_packets::PublicKey> for PublicKey {
    fn from(key: nym_packets::PublicKey) -> Self {
        key.to_bytes().into()
    }
}

impl From<PublicKey> for nym_packets::PublicKey {
    fn from(key: PublicKey) -> Self {
        Self::from_bytes(key.to_bytes())
    }
}

impl From<x25519_dalek::PublicKey> for PublicKey {
    fn from(key: x25519_dalek::PublicKey) -> Self {
        Self(key)
    }
}

impl From<PublicKey> for x25519_dalek::PublicKey {
    fn from(key: PublicKey) -> Self {
        key.0
    }
}

impl From<StaticSecret> for PrivateKey {
    fn from(key: StaticSecret) -> Self {
        Self(key)
    }
}

impl std::ops::Deref for PublicKey {
    type Target = x25519_dalek::PublicKey;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl AsRef<StaticSecret> for PrivateKey {
    fn as_ref(&self) -> &StaticSecret {
        &self.0
    }
}

impl std::fmt::Debug for PrivateKey {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("PrivateKey(..)")
    }
}

impl AsRef<[u8]> for PublicKey {
    fn as_ref(&self) -> &[u8] {
        self.as_bytes()
    }
}

impl AsRef<[u8]> for PrivateKey {
    fn as_ref(&self) -> &[u8] {
        self.as_bytes()
    }
}

/// Keys as text, in types that derive serde's traits.
pub mod serde_helpers {

    crate::key_forms::text_helper!(bs58_x25519_pubkey, PublicKey);

    /// For `#[serde(with = "…")]`: as base58, if there is one.
    pub mod option_bs58_x25519_pubkey {
        use serde::de::Error;
        use serde::{Deserialize, Deserializer, Serialize, Serializer};

        use super::super::PublicKey;

        /// Writes it.
        pub fn serialize<S: Serializer>(key: &Option<PublicKey>, serializer: S) -> Result<S::Ok, S::Error> {
            key.map(PublicKey::to_base58_string).serialize(serializer)
        }

        /// Reads it. Empty text is no key.
        pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<PublicKey>, D::Error> {
            let text = Option::<String>::deserialize(deserializer)?.filter(|text| !text.is_empty());
            text.map(|text| text.parse().map_err(D::Error::custom)).transpose()
        }
    }
}
