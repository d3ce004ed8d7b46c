//! What a client keeps between two starts: its keys, what it has agreed on with gateways, and what answers need.

use super::engine::SavedReplies;
use super::registrations::Registrations;
use super::{ClientKeys, NodeIdentity, ed25519, x25519};
use crate::{Error, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use nym_keyfiles::{ED25519, KeyFileError, X25519, failed, owner_only, read, write_private, write_public};
use nym_packets::{AckKey, SecretKey};
use rand::rngs::OsRng;
use std::fmt::Debug;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use zeroize::Zeroizing;

const ACK_TAG: &str = "AES-128-CTR ACKNOWLEDGEMENTS KEY";

/// Where a client keeps what has to survive it: [`Ephemeral`] or [`OnDiskPersistent`].
pub trait MixnetClientStorage: Store + Clone {}

/// Nothing survives.
#[derive(Clone, Debug, Default)]
pub struct Ephemeral;

/// Files of a [`StoragePaths`]. One client at a time has them; the system gives them free when its process ends, however
/// it does.
#[derive(Clone, Debug)]
pub struct OnDiskPersistent {
    paths: StoragePaths,
    /// Locked as long as a clone of this is there.
    _lock: Arc<File>,
    /// Clones share the lock, so it does not keep them apart.
    one_client: Arc<Semaphore>,
}

/// The files of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoragePaths {
    /// The private identity key.
    pub private_identity: PathBuf,
    /// The public identity key.
    pub public_identity: PathBuf,
    /// The private key that messages are encrypted for.
    pub private_encryption: PathBuf,
    /// The public key that messages are encrypted for.
    pub public_encryption: PathBuf,
    /// The key that acks are known by.
    pub ack_key: PathBuf,
    /// The ticketbooks, in the form of `nym-cli ecash`.
    pub credential_database_path: PathBuf,
    /// Reply blocks and the keys of answers, from the end of one run to the start of the next.
    pub reply_surb_database_path: PathBuf,
    /// The gateways and the keys that were agreed on with them. A file of the same name with `.lock` behind it stands beside it.
    pub gateway_registrations: PathBuf,
}

impl StoragePaths {
    /// The usual files in a folder, which need not be there yet.
    ///
    /// # Errors
    /// [`Error::ExpectedDirectory`].
    pub fn new_from_dir(folder: impl AsRef<Path>) -> Result<Self> {
        let folder = folder.as_ref();
        if folder.is_file() {
            return Err(Error::ExpectedDirectory(folder.to_owned()));
        }
        Ok(Self {
            private_identity: folder.join("private_identity.pem"),
            public_identity: folder.join("public_identity.pem"),
            private_encryption: folder.join("private_encryption.pem"),
            public_encryption: folder.join("public_encryption.pem"),
            ack_key: folder.join("ack_key.pem"),
            credential_database_path: folder.join("credentials_database.db"),
            reply_surb_database_path: folder.join("replies.bin"),
            gateway_registrations: folder.join("gateway_registration.json"),
        })
    }

    /// Opens the files for a client.
    ///
    /// # Errors
    /// [`Error::StorageInUse`], folders that cannot be made.
    #[allow(clippy::unused_async, reason = "programs await it")]
    pub async fn initialise_default_persistent_storage(&self) -> Result<OnDiskPersistent> {
        let mut path = self.gateway_registrations.clone().into_os_string();
        path.push(".lock");
        let path = PathBuf::from(path);
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder).map_err(failed("create", folder))?;
        }
        let lock = owner_only().create(true).truncate(false).write(true).open(&path).map_err(failed("open", &path))?;
        match lock.try_lock() {
            Ok(()) => Ok(OnDiskPersistent {
                paths: self.clone(),
                _lock: Arc::new(lock),
                one_client: Arc::new(Semaphore::new(1)),
            }),
            Err(TryLockError::WouldBlock) => Err(Error::StorageInUse(path.with_extension(""))),
            Err(TryLockError::Error(error)) => Err(failed("lock", &path)(error).into()),
        }
    }
}

impl OnDiskPersistent {
    /// The gateways that the client is registered with, the latest first.
    /// [`request_gateway`](super::MixnetClientBuilder::request_gateway) chooses among them, or adds one.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn registered_gateways(&self) -> Result<Vec<NodeIdentity>> {
        Ok(self.registrations()?.gateways().collect())
    }
}

/// What the client needs of a storage.
#[doc(hidden)]
pub trait Store: Debug + Send + Sync + 'static {
    /// The keys that are there; what is missing is made.
    fn load_or_create_keys(&self) -> Result<ClientKeys>;

    /// What was stored last.
    fn registrations(&self) -> Result<Registrations>;

    /// Changes what is stored.
    fn change_registrations(&self, change: &dyn Fn(&mut Registrations)) -> Result<()>;

    /// Keeps other clients away from the clones of this storage for as long as the result lives.
    fn claim(&self) -> Result<Option<Claim>> {
        Ok(None)
    }

    /// Where what is known of the network is kept.
    fn topology_file(&self) -> Option<PathBuf> {
        None
    }

    /// The file of the ticketbooks, if they are to survive.
    fn credential_database(&self) -> Option<PathBuf>;
}

/// The files, in the hands of the one client that runs with them.
#[doc(hidden)]
pub struct Claim {
    storage: OnDiskPersistent,
    _permit: OwnedSemaphorePermit,
}

impl Claim {
    /// What the last run has saved, and how long ago. The file is removed first, so that no reply block is used again after a
    /// crash.
    pub(super) fn take_replies(&self) -> Result<Option<(SavedReplies, Duration)>> {
        let path = &self.storage.paths.reply_surb_database_path;
        let Some(bytes) = read(path)? else { return Ok(None) };
        fs::remove_file(path).map_err(failed("remove", path))?;
        match bincode::deserialize::<(SystemTime, SavedReplies)>(&bytes) {
            Ok((saved_at, replies)) => Ok(Some((replies, saved_at.elapsed().unwrap_or_default()))),
            Err(error) => {
                tracing::warn!(file = %path.display(), %error, "the reply blocks of the last run are lost");
                Ok(None)
            }
        }
    }

    pub(super) fn store_replies(&self, replies: &SavedReplies) -> Result<()> {
        let bytes = Zeroizing::new(bincode::serialize(&(SystemTime::now(), replies)).map_err(std::io::Error::other)?);
        Ok(write_private(&self.storage.paths.reply_surb_database_path, &bytes)?)
    }
}

impl MixnetClientStorage for Ephemeral {}

impl Store for Ephemeral {
    fn load_or_create_keys(&self) -> Result<ClientKeys> {
        Ok(ClientKeys::generate_new(&mut OsRng))
    }

    fn registrations(&self) -> Result<Registrations> {
        Ok(Registrations::default())
    }

    fn change_registrations(&self, _: &dyn Fn(&mut Registrations)) -> Result<()> {
        Ok(())
    }

    fn credential_database(&self) -> Option<PathBuf> {
        None
    }
}

impl MixnetClientStorage for OnDiskPersistent {}

impl Store for OnDiskPersistent {
    fn load_or_create_keys(&self) -> Result<ClientKeys> {
        let (paths, fresh) = (&self.paths, ClientKeys::generate_new(&mut OsRng));

        // Each file is written whole or not at all: half a key, left by a full disk, would block the folder for good.
        let path = &paths.private_identity;
        if !path.exists() {
            let key = Zeroizing::new(fresh.identity_keypair().private_key().to_bytes());
            write_private(path, ED25519.private_pem(&key).as_bytes())?;
        }
        let identity = ed25519::KeyPair::from_private(&*ED25519.read_private(path)?);
        keep_public(&paths.public_identity, ED25519.public_pem(&identity.public_key().to_bytes()).as_bytes())?;

        let path = &paths.private_encryption;
        if !path.exists() {
            let key = Zeroizing::new(fresh.encryption_keypair().private_key().to_bytes());
            write_private(path, X25519.private_pem(&key).as_bytes())?;
        }
        let encryption = x25519::KeyPair::from_private(SecretKey::from_bytes(*X25519.read_private(path)?));
        keep_public(&paths.public_encryption, X25519.public_pem(&encryption.public_key().to_bytes()).as_bytes())?;

        Ok(ClientKeys::new(identity, encryption, load_or_create_ack_key(&paths.ack_key, &fresh.ack_key())?))
    }

    fn registrations(&self) -> Result<Registrations> {
        let path = &self.paths.gateway_registrations;
        let Some(text) = read(path)? else { return Ok(Registrations::default()) };
        Registrations::read(&text)
            .map_err(|error| Error::Registration { path: path.clone(), reason: error.to_string() })
    }

    fn change_registrations(&self, change: &dyn Fn(&mut Registrations)) -> Result<()> {
        let mut registrations = self.registrations()?;
        change(&mut registrations);
        let text = Zeroizing::new(serde_json::to_vec(&registrations).expect("keys are JSON"));
        Ok(write_private(&self.paths.gateway_registrations, &text)?)
    }

    fn claim(&self) -> Result<Option<Claim>> {
        let in_use = |_| Error::StorageInUse(self.paths.gateway_registrations.clone());
        let _permit = self.one_client.clone().try_acquire_owned().map_err(in_use)?;
        Ok(Some(Claim { storage: self.clone(), _permit }))
    }

    fn topology_file(&self) -> Option<PathBuf> {
        Some(self.paths.gateway_registrations.with_file_name("topology.json"))
    }

    fn credential_database(&self) -> Option<PathBuf> {
        Some(self.paths.credential_database_path.clone())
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
