//! Encryption keys: messages are encrypted for them.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use nym_packets::SecretKey;
use rand::{CryptoRng, RngCore};
use serde::{Deserialize, Serialize};

use super::key_forms::key_forms;
use super::keys::KeyFormatError;
pub use super::keys::KeyFormatError as KeyRecoveryError;

/// Bytes of a private key.
pub const PRIVATE_KEY_SIZE: usize = 32;
/// Bytes of a public key.
pub const PUBLIC_KEY_SIZE: usize = 32;
/// Bytes of what two keys share.
pub const SHARED_SECRET_SIZE: usize = 32;

/// A public key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PublicKey(pub nym_packets::PublicKey);

/// A private key. Wiped when dropped; `Debug` hides it.
#[derive(Clone, Debug)]
pub struct PrivateKey(pub SecretKey);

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

key_forms!(Array);

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        let bytes = bytes.try_into().map_err(|_| KeyFormatError)?;
        Ok(Self(nym_packets::PublicKey::from_bytes(bytes)))
    }

    /// Takes a key's bytes.
    pub fn from_byte_array(bytes: &[u8; PUBLIC_KEY_SIZE]) -> Self {
        Self(nym_packets::PublicKey::from_bytes(*bytes))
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
        Self(SecretKey::from_bytes(bytes))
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

impl From<PrivateKey> for KeyPair {
    fn from(private: PrivateKey) -> Self {
        Self { public: private.public_key(), private }
    }
}

impl TryFrom<UncheckedPair> for KeyPair {
    type Error = KeyFormatError;

    fn try_from(pair: UncheckedPair) -> Result<Self, KeyFormatError> {
        Self::from_bytes(pair.private_key.as_bytes(), pair.public_key.as_bytes())
    }
}

impl From<[u8; PUBLIC_KEY_SIZE]> for PublicKey {
    fn from(bytes: [u8; PUBLIC_KEY_SIZE]) -> Self {
        Self::from_byte_array(&bytes)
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
