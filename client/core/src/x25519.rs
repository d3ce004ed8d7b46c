//! Encryption keys: messages are encrypted for them.

use super::key_forms::key_forms;
use super::keys::KeyFormatError;
use nym_packets::SecretKey;
use rand::{CryptoRng, RngCore};

pub use super::keys::KeyFormatError as KeyRecoveryError;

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

key_forms!();

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        let bytes = bytes.try_into().map_err(|_| KeyFormatError)?;
        Ok(Self(nym_packets::PublicKey::from_bytes(bytes)))
    }
}

impl PrivateKey {
    /// The key's bytes.
    pub fn to_bytes(&self) -> [u8; 32] {
        *self.0.as_bytes()
    }

    /// Reads them.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        bytes.try_into().map(SecretKey::from_bytes).map(Self).map_err(|_| KeyFormatError)
    }

    /// The public half.
    pub fn public_key(&self) -> PublicKey {
        PublicKey(self.0.public_key())
    }

    /// What it shares with the owner of another key.
    pub fn diffie_hellman(&self, theirs: &PublicKey) -> [u8; 32] {
        self.0.shared_with(&theirs.0)
    }
}

impl KeyPair {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::from_private(SecretKey::generate(rng))
    }

    /// The pair of a key that was kept.
    pub fn from_private(key: SecretKey) -> Self {
        PrivateKey(key).into()
    }
}
