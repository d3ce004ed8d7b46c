//! Where a program's client gets its keys: from a store, or from a secret. Browsers have neither.

use async_trait::async_trait;
use hkdf::Hkdf;
use nym_packets::AckKey;
use rand::{CryptoRng, RngCore};
use sha2::{Digest, Sha256, Sha512};
use zeroize::Zeroizing;

use crate::{ClientKeys, ed25519, x25519};

/// Keeps a client's keys.
#[async_trait]
pub trait KeyStore {
    /// Why it does not.
    type StorageError: std::error::Error + Send + Sync + 'static;

    /// The keys. **After any error new ones are made and stored**: a store that may fail for a while must refuse to overwrite.
    async fn load_keys(&self) -> Result<ClientKeys, Self::StorageError>;

    /// Keeps new keys.
    async fn store_keys(&self, keys: &ClientKeys) -> Result<(), Self::StorageError>;
}

/// A secret from which identities are derived (`docs/protocol/clients-and-exit.md` 2.2). The key for messages stays random, so
/// the address is not the same twice; what a gateway keeps for the identity, its bandwidth, is.
#[derive(Clone)]
pub struct DerivationMaterial {
    master_key: Zeroizing<[u8; 32]>,
    index: u32,
    salt: Vec<u8>,
}

impl ClientKeys {
    /// As [`KeyStore::load_keys`].
    pub async fn load_keys<S: KeyStore>(store: &S) -> Result<Self, S::StorageError> {
        store.load_keys().await
    }

    /// As [`KeyStore::store_keys`].
    pub async fn persist_keys<S: KeyStore>(&self, store: &S) -> Result<(), S::StorageError> {
        store.store_keys(self).await
    }

    /// The identity of `material`, and new keys for the rest; it does not fail.
    pub fn from_master_key<R: RngCore + CryptoRng>(
        rng: &mut R,
        material: &DerivationMaterial,
    ) -> Result<Self, hkdf::InvalidLength> {
        let identity = ed25519::KeyPair::from_secret(*Zeroizing::new(material.derive_secret()?), material.index);
        Ok(Self::new(identity, x25519::KeyPair::new(rng), AckKey::generate(rng)))
    }
}

impl DerivationMaterial {
    /// For the identity with this index. The secret must be random: nothing here makes guessing slow.
    pub fn new(master_key: impl AsRef<[u8]>, index: u32, salt: &[u8]) -> Self {
        Self { master_key: Zeroizing::new(Sha256::digest(master_key).into()), index, salt: salt.to_vec() }
    }

    /// Which identity it is for.
    pub fn index(&self) -> u32 {
        self.index
    }

    /// For the next one.
    #[must_use]
    pub fn next(&self) -> Self {
        Self { index: self.index.wrapping_add(1), ..self.clone() }
    }

    /// What it was made with.
    pub fn salt(&self) -> &[u8] {
        &self.salt
    }

    /// The private key of the identity; it does not fail.
    pub fn derive_secret(&self) -> Result<[u8; 32], hkdf::InvalidLength> {
        let mut secret = [0; 32];
        Hkdf::<Sha512>::new(Some(&self.salt), &*self.master_key).expand(&self.index.to_be_bytes(), &mut secret)?;
        Ok(secret)
    }
}
