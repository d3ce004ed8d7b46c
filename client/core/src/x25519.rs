//! Encryption keys: messages are encrypted for them.

use super::keys::{KeyFormatError, key_of_text};
use nym_packets::SecretKey;
use rand::{CryptoRng, RngCore};
use std::fmt;
use std::str::FromStr;

/// A public key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PublicKey(pub nym_packets::PublicKey);

/// A private key. Wiped when dropped, never printed.
#[derive(Clone, Debug)]
pub struct PrivateKey(pub SecretKey);

/// Both halves of a key.
#[derive(Clone, Debug)]
pub struct KeyPair {
    private: PrivateKey,
    public: PublicKey,
}

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        let bytes = bytes.try_into().map_err(|_| KeyFormatError)?;
        Ok(Self(nym_packets::PublicKey::from_bytes(bytes)))
    }

    /// The key's bytes.
    pub fn to_bytes(self) -> [u8; 32] {
        self.0.to_bytes()
    }

    /// The key as text.
    pub fn to_base58_string(self) -> String {
        bs58::encode(self.to_bytes()).into_string()
    }

    /// Reads a key's text.
    ///
    /// # Errors
    /// Anything but 32 bytes in base58.
    pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, KeyFormatError> {
        Self::from_bytes(&key_of_text(text.as_ref())?)
    }
}

impl PrivateKey {
    /// The key's bytes.
    pub fn to_bytes(&self) -> [u8; 32] {
        *self.0.as_bytes()
    }
}

impl KeyPair {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::from_private(SecretKey::generate(rng))
    }

    /// The public half.
    pub fn public_key(&self) -> &PublicKey {
        &self.public
    }

    /// The private half.
    pub fn private_key(&self) -> &PrivateKey {
        &self.private
    }

    /// The pair of a key that was kept.
    pub fn from_private(key: SecretKey) -> Self {
        Self { public: PublicKey(key.public_key()), private: PrivateKey(key) }
    }
}

/// As its text in base58.
impl serde::Serialize for PublicKey {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for PublicKey {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

impl FromStr for PublicKey {
    type Err = KeyFormatError;

    fn from_str(text: &str) -> Result<Self, KeyFormatError> {
        Self::from_base58_string(text)
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.to_base58_string())
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}
