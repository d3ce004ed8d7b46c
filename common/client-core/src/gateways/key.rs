//! The secret of a client and its gateway, as programs for the published SDK store and use it.

use generic_array::GenericArray;
use generic_array::typenum::U12;
use nym_packets::{PacketError, SessionKey};
use rand::RngCore;
use rand::rngs::OsRng;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use subtle::ConstantTimeEq;
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use crate::keys::bytes_of_text;

/// What travels beside a ciphertext.
pub type Nonce = GenericArray<u8, U12>;

/// A key of AES-256-GCM-SIV (3.5). `Debug` hides it; its bytes, its text and serde are **the secret itself**.
#[derive(Clone, Debug, Zeroize, ZeroizeOnDrop)]
pub struct SharedSymmetricKey(SessionKey);

impl SharedSymmetricKey {
    /// Its bytes.
    pub fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    /// A copy of them, which nothing wipes.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.as_bytes().to_vec()
    }

    /// Reads them.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn try_from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let wrong = |_| PacketError::WrongLength { what: "session key", expected: 32, got: bytes.len() };
        bytes.try_into().map(SessionKey::from_bytes).map(Self).map_err(wrong)
    }

    /// As text, which nothing wipes.
    pub fn to_base58_string(&self) -> String {
        bs58::encode(self.as_bytes()).into_string()
    }

    /// Reads that.
    ///
    /// # Errors
    /// Anything but 32 bytes in base58.
    pub fn try_from_base58_string(text: impl Into<String>) -> Result<Self, PacketError> {
        Self::try_from_bytes(&bytes_of_text(Zeroizing::new(text.into()).as_bytes()).unwrap_or_default())
    }

    /// A clone; each is wiped anyway.
    pub fn zeroizing_clone(&self) -> Zeroizing<Self> {
        Zeroizing::new(self.clone())
    }

    /// Its BLAKE3 hash.
    pub fn digest(&self) -> Vec<u8> {
        blake3::hash(self.as_bytes()).as_bytes().to_vec()
    }

    /// Bytes of a [`Nonce`].
    pub fn nonce_size(&self) -> usize {
        SessionKey::NONCE_LEN
    }

    /// A new one. Each is for one message.
    pub fn random_nonce(&self) -> Nonce {
        let mut nonce = Nonce::default();
        OsRng.fill_bytes(&mut nonce);
        nonce
    }

    /// The ciphertext with its tag; it does not fail.
    pub fn encrypt(&self, plaintext: &[u8], nonce: &Nonce) -> Result<Vec<u8>, PacketError> {
        Ok(self.0.encrypt_with(nonce.as_ref(), plaintext))
    }

    /// The plaintext.
    ///
    /// # Errors
    /// [`PacketError::WrongSessionKey`].
    pub fn decrypt(&self, ciphertext: &[u8], nonce: &Nonce) -> Result<Vec<u8>, PacketError> {
        self.0.decrypt(nonce, ciphertext)
    }
}

impl From<SessionKey> for SharedSymmetricKey {
    fn from(key: SessionKey) -> Self {
        Self(key)
    }
}

impl From<&SharedSymmetricKey> for SessionKey {
    fn from(key: &SharedSymmetricKey) -> Self {
        key.0.clone()
    }
}

/// In constant time.
impl PartialEq for SharedSymmetricKey {
    fn eq(&self, other: &Self) -> bool {
        self.as_bytes().ct_eq(other.as_bytes()).into()
    }
}

impl Serialize for SharedSymmetricKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.as_bytes().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for SharedSymmetricKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <[u8; 32]>::deserialize(deserializer).map(SessionKey::from_bytes).map(Self)
    }
}
