//! Identity keys: they name clients and gateways, and sign.

use super::key_forms::{key_forms, shown_as_text};
use super::keys::{KeyFormatError, seed};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use nym_packets::Identity;
use rand::{CryptoRng, RngCore};
use std::fmt;

pub use super::keys::KeyFormatError as Ed25519RecoveryError;
pub use ed25519_dalek::{PUBLIC_KEY_LENGTH, SECRET_KEY_LENGTH, SIGNATURE_LENGTH, SignatureError};

/// A public key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PublicKey(pub Identity);

/// A private key. Wiped when dropped, never printed.
#[derive(Clone)]
pub struct PrivateKey(SigningKey);

/// Both halves of a key.
#[derive(Clone)]
pub struct KeyPair {
    private: PrivateKey,
    public: PublicKey,
}

/// A signature.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Signature(ed25519_dalek::Signature);

key_forms!();
shown_as_text!(Signature);

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32, and bytes that are no point of the curve.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        let bytes = bytes.try_into().map_err(|_| KeyFormatError)?;
        Identity::from_bytes(bytes).map(Self).map_err(|_| KeyFormatError)
    }

    /// Whether the owner of the key has signed the message.
    ///
    /// # Errors
    /// Nobody with this key has.
    pub fn verify(
        &self,
        message: impl AsRef<[u8]>,
        signature: &Signature,
    ) -> Result<(), ed25519_dalek::SignatureError> {
        self.verifying_key().verify_strict(message.as_ref(), &signature.0)
    }

    /// As the handshake with a gateway takes it.
    pub fn verifying_key(&self) -> VerifyingKey {
        VerifyingKey::from_bytes(&self.to_bytes()).expect("an identity is a point of the curve")
    }
}

impl PrivateKey {
    /// The key's bytes.
    pub fn to_bytes(&self) -> [u8; 32] {
        self.0.to_bytes()
    }

    /// Signs a message.
    pub fn sign(&self, message: impl AsRef<[u8]>) -> Signature {
        Signature(self.0.sign(message.as_ref()))
    }

    /// As the handshake with a gateway takes it.
    pub fn signing_key(&self) -> &SigningKey {
        &self.0
    }

    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        SigningKey::try_from(bytes).map(Self).map_err(|_| KeyFormatError)
    }

    /// The public half.
    pub fn public_key(&self) -> PublicKey {
        PublicKey::from_bytes(self.0.verifying_key().as_bytes()).expect("a public key is a point of the curve")
    }

    /// A signature in base58.
    pub fn sign_text(&self, text: &str) -> String {
        self.sign(text).to_base58_string()
    }
}

impl KeyPair {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::from_private(&seed(rng))
    }

    /// The pair of a key that was kept.
    pub fn from_private(key: &[u8; 32]) -> Self {
        PrivateKey(SigningKey::from_bytes(key)).into()
    }

    /// The same. The index is no part of the key.
    pub fn from_secret(key: [u8; 32], _index: u32) -> Self {
        Self::from_private(&key)
    }
}

impl Signature {
    /// The signature's bytes.
    pub fn to_bytes(self) -> [u8; 64] {
        self.0.to_bytes()
    }

    /// The signature as text.
    pub fn to_base58_string(self) -> String {
        bs58::encode(self.to_bytes()).into_string()
    }

    /// Reads a signature.
    ///
    /// # Errors
    /// Other lengths than 64.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        ed25519_dalek::Signature::from_slice(bytes).map(Self).map_err(|_| KeyFormatError)
    }

    /// Reads its text.
    ///
    /// # Errors
    /// Anything but 64 bytes in base58.
    pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, KeyFormatError> {
        Self::from_bytes(&bs58::decode(text).into_vec().map_err(|_| KeyFormatError)?)
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PrivateKey(..)")
    }
}

impl fmt::Debug for KeyPair {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "KeyPair({}, ..)", self.public)
    }
}
