//! Where a client's keys are kept.

use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use nym_keyfiles::{ED25519, KeyFileError, X25519, failed, read, write_private, write_public};
use nym_packets::AckKey;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use rand::{CryptoRng, RngCore};
use zeroize::Zeroizing;

use super::ClientKeysPaths;
use crate::mixnet::{ClientKeys, KeyStore, ed25519, x25519};
use crate::{Error, Result};

const ACK_TAG: &str = "AES-128-CTR ACKNOWLEDGEMENTS KEY";

/// Keys in memory, which clones share. By default there are none yet.
#[derive(Clone, Debug, Default)]
pub struct InMemEphemeralKeys(Arc<Mutex<Option<ClientKeys>>>);

/// Keys in PEM files, which are never overwritten.
#[derive(Clone, Debug)]
pub struct OnDiskKeys(ClientKeysPaths);

impl InMemEphemeralKeys {
    /// With new keys.
    pub fn new(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        Self(Arc::new(Mutex::new(Some(ClientKeys::generate_new(rng)))))
    }
}

#[async_trait]
impl KeyStore for InMemEphemeralKeys {
    type StorageError = Error;

    async fn load_keys(&self) -> Result<ClientKeys> {
        self.0
            .lock()
            .clone()
            .ok_or_else(|| Error::KeyStorageError { source: "there are no keys yet: call `setup_client_keys`".into() })
    }

    async fn store_keys(&self, keys: &ClientKeys) -> Result<()> {
        *self.0.lock() = Some(keys.clone());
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
        Ok(())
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

    /// The keys that are there, with those of `fresh` for files that are missing.
    fn complete(&self, fresh: &ClientKeys) -> Result<ClientKeys> {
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
    let Some(text) = read(path)? else {
        write_private(path, ack_key_text(fresh).as_bytes())?;
        return Ok(fresh.clone());
    };
    let kind = "ack".to_owned();
    let content = |reason| KeyFileError::Content { path: path.to_owned(), kind, reason };
    Ok(ack_key_of_text(&text).ok_or_else(|| content("it is no PEM file of 16 bytes with the usual tag".to_owned()))?)
}

/// The published tag has hyphens, which the PEM library does not write or read.
fn ack_key_text(key: &AckKey) -> Zeroizing<String> {
    let body = Zeroizing::new(BASE64_STANDARD.encode(key.as_bytes()));
    Zeroizing::new(format!("-----BEGIN {ACK_TAG}-----\n{}\n-----END {ACK_TAG}-----\n", *body))
}

fn ack_key_of_text(text: &[u8]) -> Option<AckKey> {
    let mut lines = std::str::from_utf8(text).ok()?.lines().map(str::trim_end);
    let is_begun = lines.next()?.strip_prefix("-----BEGIN ")?.strip_suffix("-----")? == ACK_TAG;
    let key = Zeroizing::new(BASE64_STANDARD.decode(lines.next()?).ok()?);
    let is_ended = lines.next()?.strip_prefix("-----END ")?.strip_suffix("-----")? == ACK_TAG;
    let key = <[u8; 16]>::try_from(key.as_slice()).ok()?;
    (is_begun && is_ended).then(|| AckKey::from_bytes(key))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn ack_keys_have_the_published_form() {
        let text = ack_key_text(&AckKey::from_bytes([0; 16]));
        let begin = "-----BEGIN AES-128-CTR ACKNOWLEDGEMENTS KEY-----\n";
        assert_eq!(*text, format!("{begin}AAAAAAAAAAAAAAAAAAAAAA==\n{}", begin.replace("BEGIN", "END")));
        assert_eq!(ack_key_of_text(text.replace('\n', "\r\n").as_bytes()).unwrap().as_bytes(), &[0; 16]);
        for broken in ["", "hello", &text[1..], &text.replace("AA==", "=="), &text.replace("ACKN", "KN")] {
            assert!(ack_key_of_text(broken.as_bytes()).is_none(), "{broken}");
        }
    }
}
