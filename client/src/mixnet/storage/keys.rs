//! Where a client's keys are kept.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use nym_files::{ED25519, KeyFileError, X25519, failed, read, write_private, write_public};
use nym_packets::AckKey;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use rand::{CryptoRng, RngCore};
use zeroize::Zeroizing;

use super::files::extended;
use super::scope::{Record, Scope, ScopeStore, record_scope};
use super::{ClientKeysPaths, format};
use crate::mixnet::{ClientKeys, KeyStore, ed25519, x25519};
use crate::{Error, Result};

/// Keys in memory, which clones share. By default there are none yet.
#[derive(Clone, Debug, Default)]
pub struct InMemEphemeralKeys {
    keys: Arc<Mutex<Option<ClientKeys>>>,
    record: Arc<Mutex<Option<Record>>>,
}

/// Keys in PEM files, which are never overwritten. A file named like the private identity's, with `.scope` appended, records which
/// gateways know them.
#[derive(Clone, Debug)]
pub struct OnDiskKeys(ClientKeysPaths);

impl InMemEphemeralKeys {
    /// With new keys.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self { keys: Arc::new(Mutex::new(Some(ClientKeys::generate_new(rng)))), record: Arc::default() }
    }
}

#[async_trait]
impl KeyStore for InMemEphemeralKeys {
    type StorageError = Error;

    async fn load_keys(&self) -> Result<ClientKeys> {
        self.keys
            .lock()
            .clone()
            .ok_or_else(|| Error::KeyStorageError { source: "there are no keys yet: call `setup_client_keys`".into() })
    }

    async fn store_keys(&self, keys: &ClientKeys) -> Result<()> {
        *self.keys.lock() = Some(keys.clone());
        Ok(())
    }
}

impl ScopeStore for InMemEphemeralKeys {
    fn scope(&self) -> Result<Option<Scope>> {
        let Some(keys) = self.keys.lock().clone() else { return Ok(Some(Scope::Unused)) };
        let record = self.record.lock().clone();
        let recorded = record.and_then(|record| record.scope_of(keys.identity_keypair().public_key()));
        Ok(Some(recorded.unwrap_or(Scope::Everywhere)))
    }

    fn record(&self, record: Record) -> Result<()> {
        *self.record.lock() = Some(record);
        Ok(())
    }
}

#[async_trait]
impl KeyStore for OnDiskKeys {
    type StorageError = Error;

    async fn load_keys(&self) -> Result<ClientKeys> {
        ED25519.read_private(&self.0.private_identity_key_file)?;
        self.complete(&ClientKeys::generate_new(&mut OsRng))
    }

    async fn store_keys(&self, keys: &ClientKeys) -> Result<()> {
        if let Some(folder) = self.0.private_identity_key_file.parent() {
            std::fs::create_dir_all(folder).map_err(failed("create", folder))?;
        }
        let kept = self.complete(keys)?;
        if kept.identity_keypair().public_key() != keys.identity_keypair().public_key() {
            return Err(Error::DontOverwrite(self.0.private_identity_key_file.clone()));
        }
        if kept.encryption_keypair().public_key() != keys.encryption_keypair().public_key() {
            return Err(Error::DontOverwrite(self.0.private_encryption_key_file.clone()));
        }
        // The client records its own keys before it stores them, so these are the application's.
        if matches!(self.scope(), Ok(None)) {
            record_scope(self, keys, Scope::Everywhere);
        }
        Ok(())
    }
}

impl ScopeStore for OnDiskKeys {
    fn scope(&self) -> Result<Option<Scope>> {
        if !self.0.private_identity_key_file.exists() {
            return Ok(Some(Scope::Unused));
        }
        let (identity, file) = (self.load_identity_keypair()?, self.scope_file());
        let Some(json) = read(&file)? else { return Ok(None) };
        let record: Record = serde_json::from_slice(&json).map_err(|error| {
            let advice = "restore it, or remove it, which changes the addresses that have derived keys";
            Error::KeyStorageError { source: format!("{} cannot be read ({error}): {advice}", file.display()).into() }
        })?;
        Ok(record.scope_of(identity.public_key()))
    }

    fn record(&self, record: Record) -> Result<()> {
        self.check_format()?;
        Ok(write_private(&self.scope_file(), &serde_json::to_vec(&record).expect("keys are JSON"))?)
    }
}

impl OnDiskKeys {
    /// In these files.
    pub fn new(paths: ClientKeysPaths) -> Self {
        Self(paths)
    }

    /// The identity alone. No file is made.
    ///
    /// # Errors
    /// The file of its private half cannot be read.
    pub fn load_identity_keypair(&self) -> Result<ed25519::KeyPair> {
        Ok(ed25519::KeyPair::from_private(&*ED25519.read_private(&self.0.private_identity_key_file)?))
    }

    /// The same for the key for messages.
    ///
    /// # Errors
    /// The file of its private half cannot be read.
    pub fn load_encryption_keypair(&self) -> Result<x25519::KeyPair> {
        Ok(x25519::PrivateKey::from_secret(*X25519.read_private(&self.0.private_encryption_key_file)?).into())
    }

    pub(super) fn check_format(&self) -> Result<()> {
        let paths = &self.0;
        let files = [
            paths.private_identity_key(),
            paths.public_identity_key(),
            paths.private_encryption_key(),
            paths.public_encryption_key(),
            paths.ack_key(),
        ];
        files.into_iter().try_for_each(format::check)
    }

    fn scope_file(&self) -> PathBuf {
        extended(&self.0.private_identity_key_file, ".scope")
    }

    /// The keys that are there, with those of `fresh` for files that are missing.
    fn complete(&self, fresh: &ClientKeys) -> Result<ClientKeys> {
        self.check_format()?;
        let paths = &self.0;
        // Each file is written whole or not at all: half a key, left by a full disk, would block the folder for good.
        let path = &paths.private_identity_key_file;
        if !path.exists() {
            let key = Zeroizing::new(fresh.identity_keypair().private_key().to_bytes());
            write_private(path, ED25519.private_pem(&key).as_bytes())?;
        }
        let identity = self.load_identity_keypair()?;
        keep_public(&paths.public_identity_key_file, ED25519.public_pem(&identity.public_key().to_bytes()).as_bytes())?;

        let path = &paths.private_encryption_key_file;
        if !path.exists() {
            let key = Zeroizing::new(fresh.encryption_keypair().private_key().to_bytes());
            write_private(path, X25519.private_pem(&key).as_bytes())?;
        }
        let encryption = self.load_encryption_keypair()?;
        keep_public(
            &paths.public_encryption_key_file,
            X25519.public_pem(&encryption.public_key().to_bytes()).as_bytes(),
        )?;

        Ok(ClientKeys::new(identity, encryption, load_or_create_ack_key(&paths.ack_key_file, &fresh.ack_key())?))
    }
}

impl From<ClientKeysPaths> for OnDiskKeys {
    fn from(paths: ClientKeysPaths) -> Self {
        Self::new(paths)
    }
}

/// Leaves a file alone that is as it should be: a client that has its files starts on a full disk, too.
fn keep_public(path: &Path, content: &[u8]) -> Result<()> {
    if read(path)?.is_none_or(|known| *known != content) {
        write_public(path, content)?;
    }
    Ok(())
}

fn load_or_create_ack_key(path: &Path, fresh: &AckKey) -> Result<AckKey> {
    if !path.exists() {
        nym_pemstore::store_key(fresh, path).map_err(failed("write", path))?;
    }
    let unusable = |error: std::io::Error| KeyFileError::Content {
        path: path.to_owned(),
        kind: "ack".to_owned(),
        reason: error.to_string(),
    };
    Ok(nym_pemstore::load_key(path).map_err(unusable)?)
}
