//! Identity keys: they name clients and gateways, and sign.

use super::keys::{KeyFormatError, key_of_text, seed};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use nym_packets::Identity;
use rand::{CryptoRng, RngCore};
use std::fmt;
use std::str::FromStr;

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

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32, and bytes that are no point of the curve.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, KeyFormatError> {
        let bytes = bytes.try_into().map_err(|_| KeyFormatError)?;
        Identity::from_bytes(bytes).map(Self).map_err(|_| KeyFormatError)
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
    /// As [`Self::from_bytes`].
    pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, KeyFormatError> {
        Self::from_bytes(&key_of_text(text.as_ref())?)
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
}

impl KeyPair {
    /// A new key.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::from_private(&seed(rng))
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
    pub fn from_private(key: &[u8; 32]) -> Self {
        let private = SigningKey::from_bytes(key);
        let public = Identity::from_bytes(private.verifying_key().to_bytes());
        Self { private: PrivateKey(private), public: PublicKey(public.expect("a public key is a point of the curve")) }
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
}

impl FromStr for Signature {
    type Err = ed25519_dalek::SignatureError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // Text that is no base58 has the length of no signature.
        ed25519_dalek::Signature::from_slice(&bs58::decode(text).into_vec().unwrap_or_default()).map(Self)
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

impl fmt::Display for Signature {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.to_base58_string())
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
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
