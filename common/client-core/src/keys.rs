//! A client's three keys (4.1).

use std::sync::Arc;

use nym_packets::AckKey;
use rand::{CryptoRng, RngCore};
use zeroize::Zeroizing;

use super::{ed25519, x25519};

/// Who a client is, what its messages are encrypted for, and what it knows its acks by.
#[derive(Clone, Debug)]
pub struct ClientKeys {
    identity: Arc<ed25519::KeyPair>,
    encryption: Arc<x25519::KeyPair>,
    ack: Arc<AckKey>,
}

impl ClientKeys {
    /// New keys.
    pub fn generate_new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self::new(ed25519::KeyPair::new(rng), x25519::KeyPair::new(rng), AckKey::generate(rng))
    }

    /// The identity.
    pub fn identity_keypair(&self) -> Arc<ed25519::KeyPair> {
        self.identity.clone()
    }

    /// The key for messages.
    pub fn encryption_keypair(&self) -> Arc<x25519::KeyPair> {
        self.encryption.clone()
    }

    /// The key for acks.
    pub fn ack_key(&self) -> Arc<AckKey> {
        self.ack.clone()
    }

    /// Keys that were kept.
    pub fn new(identity: ed25519::KeyPair, encryption: x25519::KeyPair, ack: AckKey) -> Self {
        Self { identity: Arc::new(identity), encryption: Arc::new(encryption), ack: Arc::new(ack) }
    }

    /// The same under its published name.
    pub fn from_keys(identity: ed25519::KeyPair, encryption: x25519::KeyPair, ack: AckKey) -> Self {
        Self::new(identity, encryption, ack)
    }
}

pub(super) fn seed(rng: &mut (impl RngCore + CryptoRng)) -> Zeroizing<[u8; 32]> {
    let mut seed = Zeroizing::new([0; 32]);
    rng.fill_bytes(&mut *seed);
    seed
}

/// Base58 takes quadratic time, so text for more than a signature is refused.
pub(super) fn bytes_of_text(text: &[u8]) -> Result<Zeroizing<Vec<u8>>, bs58::decode::Error> {
    let mut bytes = Zeroizing::new(vec![0; ed25519::SIGNATURE_LENGTH]);
    let len = bs58::decode(text).onto(bytes.as_mut_slice())?;
    bytes.truncate(len);
    Ok(bytes)
}
