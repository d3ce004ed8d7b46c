//! Identity keys: they name clients and gateways, and sign.

#[cfg(feature = "jwt-simple")]
mod jwt;

use std::fmt;

pub use ed25519_dalek::{PUBLIC_KEY_LENGTH, SECRET_KEY_LENGTH, SIGNATURE_LENGTH, SignatureError, Verifier};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use nym_packets::Identity;
use rand::{CryptoRng, RngCore};
use serde::{Deserialize, Serialize};
pub use serde_helpers::*;
use zeroize::Zeroizing;

use super::key_forms::{key_forms, public_forms};
use super::keys::{bytes_of_text, seed};
use super::sphinx::DestinationAddressBytes;
use super::x25519;

/// A public key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PublicKey(pub Identity);

/// A private key. Wiped when dropped; `Debug` hides it.
#[derive(Clone)]
pub struct PrivateKey(SigningKey);

/// Both halves of a key.
#[derive(Clone, Serialize, Deserialize)]
#[serde(try_from = "UncheckedPair")]
pub struct KeyPair {
    #[serde(rename = "private_key")]
    private: PrivateKey,
    #[serde(rename = "public_key")]
    public: PublicKey,
    /// Only serde shows it.
    index: u32,
}

#[derive(Deserialize)]
#[serde(rename = "KeyPair")]
struct UncheckedPair {
    private_key: PrivateKey,
    public_key: PublicKey,
    index: u32,
}

/// A signature.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Signature(ed25519_dalek::Signature);

/// Text or bytes that are no key, or no signature.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Ed25519RecoveryError {
    #[error("invalid identity or signature: check it for typos")]
    MalformedBytes(#[from] SignatureError),
    #[error("invalid key: keys have 32 bytes")]
    BytesLengthError(#[from] std::array::TryFromSliceError),
    #[error("invalid identity: give its 32 bytes in base58")]
    MalformedPublicKeyString { source: bs58::decode::Error },
    #[error("invalid private key: give its 32 bytes in base58")]
    MalformedPrivateKeyString { source: bs58::decode::Error },
    #[error("invalid signature: give its 64 bytes in base58")]
    MalformedSignatureString { source: bs58::decode::Error },
}

key_forms!(Bytes, Ed25519RecoveryError);
public_forms!(Signature, Bytes, Ed25519RecoveryError);

impl PublicKey {
    /// Reads a key.
    ///
    /// # Errors
    /// Other lengths than 32, and bytes that are no point of the curve.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Ed25519RecoveryError> {
        Ok(Identity::from_bytes(bytes.try_into()?).map(Self).map_err(|_| SignatureError::new())?)
    }

    /// The same of an array.
    ///
    /// # Errors
    /// Bytes that are no point of the curve.
    pub fn from_byte_array(bytes: &[u8; PUBLIC_KEY_LENGTH]) -> Result<Self, Ed25519RecoveryError> {
        Self::from_bytes(bytes)
    }

    /// The same point on the other curve (RFC 7748 4.1); it does not fail.
    pub fn to_x25519(&self) -> Result<x25519::PublicKey, Ed25519RecoveryError> {
        Ok(self.verifying_key().to_montgomery().to_bytes().into())
    }

    /// What the last hop of a packet knows its owner by.
    pub fn derive_destination_address(&self) -> DestinationAddressBytes {
        DestinationAddressBytes::from_bytes(self.to_bytes())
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

    /// The same, borrowed.
    pub fn as_bytes(&self) -> &[u8; SECRET_KEY_LENGTH] {
        self.0.as_bytes()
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
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Ed25519RecoveryError> {
        Ok(Self(SigningKey::from_bytes(bytes.try_into()?)))
    }

    /// The public half.
    pub fn public_key(&self) -> PublicKey {
        PublicKey::from_bytes(self.0.verifying_key().as_bytes()).expect("a public key is a point of the curve")
    }

    /// The key that belongs to [`PublicKey::to_x25519`]: the scalar of RFC 8032 5.1.5, before it is pruned.
    pub fn to_x25519(&self) -> x25519::PrivateKey {
        x25519::PrivateKey::from_secret(*Zeroizing::new(self.0.to_scalar_bytes()))
    }

    /// A signature in base58.
    pub fn sign_text(&self, text: &str) -> String {
        self.sign(text).to_base58_string()
    }
}

impl KeyPair {
    /// A new key. The index is drawn first, as published: a program that seeds its generator keeps its address.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let index = rng.next_u32();
        Self { index, ..Self::from_private(&seed(rng)) }
    }

    /// The pair of a key that was kept.
    pub fn from_private(key: &[u8; 32]) -> Self {
        PrivateKey(SigningKey::from_bytes(key)).into()
    }

    /// The same. The index is no part of the key.
    pub fn from_secret(key: [u8; 32], index: u32) -> Self {
        Self { index, ..Self::from_private(&key) }
    }

    /// Both halves on the other curve.
    pub fn to_x25519(&self) -> x25519::KeyPair {
        self.private.to_x25519().into()
    }
}

/// Its index is the exclusive or of the public key's big-endian words, as published.
impl From<PrivateKey> for KeyPair {
    fn from(private: PrivateKey) -> Self {
        let public = private.public_key();
        let index = public.as_bytes().iter().fold(0u32, |index, byte| index.rotate_left(8) ^ u32::from(*byte));
        Self { private, public, index }
    }
}

impl TryFrom<UncheckedPair> for KeyPair {
    type Error = &'static str;

    fn try_from(UncheckedPair { private_key, public_key, index }: UncheckedPair) -> Result<Self, Self::Error> {
        Self { index, ..private_key.into() }.having(public_key)
    }
}

impl From<PublicKey> for DestinationAddressBytes {
    fn from(key: PublicKey) -> Self {
        key.derive_destination_address()
    }
}

impl Signature {
    /// The signature's bytes.
    pub fn to_bytes(&self) -> [u8; 64] {
        self.0.to_bytes()
    }

    /// The signature as text.
    pub fn to_base58_string(&self) -> String {
        bs58::encode(self.to_bytes()).into_string()
    }

    /// Reads a signature.
    ///
    /// # Errors
    /// Other lengths than 64.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Ed25519RecoveryError> {
        Ok(Self(ed25519_dalek::Signature::from_slice(bytes)?))
    }

    /// Reads its text.
    ///
    /// # Errors
    /// Anything but 64 bytes in base58.
    pub fn from_base58_string(text: impl AsRef<[u8]>) -> Result<Self, Ed25519RecoveryError> {
        let bytes = bytes_of_text(text.as_ref());
        Self::from_bytes(&bytes.map_err(|source| Ed25519RecoveryError::MalformedSignatureString { source })?)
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

/// Keys and signatures as text, in types that derive serde's traits.
pub mod serde_helpers {
    crate::key_forms::text_helper!(bs58_ed25519_pubkey, PublicKey);
    crate::key_forms::text_helper!(bs58_ed25519_signature, Signature);

    /// For `#[serde(with = "…")]`: each as base58.
    pub mod vec_bs58_ed25519_pubkey {
        use serde::de::Error;
        use serde::{Deserialize, Deserializer, Serializer};

        use super::super::PublicKey;

        /// Writes them.
        pub fn serialize<S: Serializer>(keys: &[PublicKey], serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_seq(keys.iter().map(PublicKey::to_string))
        }

        /// Reads them.
        pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<PublicKey>, D::Error> {
            Vec::<String>::deserialize(deserializer)?
                .iter()
                .map(|text| text.parse().map_err(D::Error::custom))
                .collect()
        }
    }
}
