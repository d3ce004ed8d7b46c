//! The storage in a folder.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_credential_storage::ReadyStorage;
use nym_files::{FileLock, failed};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{CommonClientPaths, GatewaysDetails, MixnetClientStorage, OnDiskKeys, ReplyStorage, format};
use crate::mixnet::NodeIdentity;
use crate::{ClientCoreError, DebugConfig, Error, Result};

/// Files of a [`StoragePaths`]. One client at a time has them; the system gives them free when its process ends, however
/// it does.
#[derive(Clone, Debug)]
pub struct OnDiskPersistent {
    keys: OnDiskKeys,
    replies: ReplyStorage,
    credentials: ReadyStorage,
    gateways: GatewaysDetails,
    /// The file of `gateways`; if they have none, that of `replies`.
    registrations: PathBuf,
    /// Locked as long as a clone of this is there. Without it each [`Claim`] locks the file.
    lock: Option<Arc<FileLock>>,
    /// Clones share the lock, so it does not keep them apart.
    one_client: Arc<Semaphore>,
}

/// The files, in the hands of the one client that runs with them.
pub(in crate::mixnet) struct Claim {
    _lock: Arc<FileLock>,
    _permit: OwnedSemaphorePermit,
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
        Ok(CommonClientPaths::new_base(folder).into())
    }

    /// Checks that this release can read the folders of these files. Writes nothing.
    ///
    /// # Errors
    /// [`crate::ClientCoreError::File`], of the kind [`std::io::ErrorKind::Unsupported`] if a folder has a newer format.
    pub fn check_format(&self) -> Result<()> {
        self.on_disk_key_storage_spec().check_format()?;
        let files = [&self.credential_database_path, &self.reply_surb_database_path, &self.gateway_registrations];
        files.into_iter().try_for_each(|file| format::check(file))
    }

    /// Opens the files for a client.
    ///
    /// # Errors
    /// [`crate::ClientCoreError::StorageInUse`], folders that cannot be made, and as [`Self::check_format`].
    pub async fn initialise_default_persistent_storage(&self) -> Result<OnDiskPersistent> {
        self.check_format()?;
        let lock = Some(locked(&self.gateway_registrations)?);
        let storage = OnDiskPersistent::new(
            self.on_disk_key_storage_spec(),
            self.default_persistent_fs_reply_backend().await?,
            self.persistent_credential_storage().await?,
            self.on_disk_gateway_details_storage().await?,
        );
        Ok(OnDiskPersistent { lock, ..storage })
    }

    /// The same: no setting concerns the files.
    ///
    /// # Errors
    /// As [`Self::initialise_default_persistent_storage`].
    pub async fn initialise_persistent_storage(&self, _: &DebugConfig) -> Result<OnDiskPersistent> {
        self.initialise_default_persistent_storage().await
    }
}

/// The parts one by one, for a storage of one's own. No lock keeps two clients from using them. They fail if their folder cannot
/// be made, and as [`GatewaysDetails::init`].
impl StoragePaths {
    /// The keys.
    pub fn on_disk_key_storage_spec(&self) -> OnDiskKeys {
        OnDiskKeys::new(CommonClientPaths::from(self.clone()).keys)
    }

    /// The ticketbooks.
    pub async fn persistent_credential_storage(&self) -> Result<ReadyStorage> {
        Ok(ReadyStorage::in_file(in_its_folder(&self.credential_database_path)?))
    }

    /// The reply blocks.
    pub async fn default_persistent_fs_reply_backend(&self) -> Result<ReplyStorage> {
        in_its_folder(&self.reply_surb_database_path).map(ReplyStorage)
    }

    /// The same: no setting concerns the file.
    pub async fn persistent_fs_reply_backend(&self, _: &crate::config::ReplySurbs) -> Result<ReplyStorage> {
        self.default_persistent_fs_reply_backend().await
    }

    /// The registrations.
    pub async fn on_disk_gateway_details_storage(&self) -> Result<GatewaysDetails> {
        GatewaysDetails::init(&self.gateway_registrations).await
    }

    /// The database of ticketbooks with the files that may stand beside it.
    pub fn credential_database_paths(&self) -> Vec<PathBuf> {
        ["", "-shm", "-wal"].map(|ending| extended(&self.credential_database_path, ending)).into()
    }

    /// The file of reply blocks.
    pub fn reply_surb_database_paths(&self) -> Vec<PathBuf> {
        vec![self.reply_surb_database_path.clone()]
    }

    /// The file of registrations with those that may stand beside it.
    pub fn gateway_registrations_paths(&self) -> Vec<PathBuf> {
        ["", ".lock", ".json"].map(|ending| extended(&self.gateway_registrations, ending)).into()
    }
}

impl OnDiskPersistent {
    /// Of its parts. The files are locked only while a client uses them, so [`crate::ClientCoreError::StorageInUse`] comes when it connects.
    pub fn new(keys: OnDiskKeys, replies: ReplyStorage, credentials: ReadyStorage, gateways: GatewaysDetails) -> Self {
        let registrations = gateways.named.as_ref().unwrap_or(&replies.0).clone();
        Self {
            keys,
            replies,
            credentials,
            gateways,
            registrations,
            lock: None,
            one_client: Arc::new(Semaphore::new(1)),
        }
    }

    /// Opens the files.
    ///
    /// # Errors
    /// As [`StoragePaths::initialise_default_persistent_storage`].
    pub async fn from_paths(paths: CommonClientPaths, config: &DebugConfig) -> Result<Self> {
        StoragePaths::from(paths).initialise_persistent_storage(config).await
    }

    /// The gateways that the client is registered with, the latest first.
    /// [`request_gateway`](crate::mixnet::MixnetClientBuilder::request_gateway) chooses among them, or adds one.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn registered_gateways(&self) -> Result<Vec<NodeIdentity>> {
        self.gateways.identities()
    }

    /// The file of the registrations. For this project's programs alone.
    #[doc(hidden)]
    pub fn registrations_file(&self) -> &std::path::Path {
        &self.registrations
    }

    /// The client's address at one of these gateways. Writes nothing. For this project's programs alone.
    ///
    /// # Errors
    /// The files cannot be read.
    #[doc(hidden)]
    pub fn address_at(&self, gateway: NodeIdentity) -> Result<crate::mixnet::Recipient> {
        use nym_client_core::{encryption_at, identity_at};

        use super::scope::{Scope, ScopeStore};

        let (mut identity, mut encryption) = (self.keys.load_identity_keypair()?, self.keys.load_encryption_keypair()?);
        if Scope::of(self.keys.scope()?, self.registered_gateways()?, false).excludes(gateway) {
            (identity, encryption) = (identity_at(&identity, gateway), encryption_at(&encryption, gateway));
        }
        Ok(crate::mixnet::Recipient::new(*identity.public_key(), *encryption.public_key(), gateway))
    }

    /// Keeps other clients away from the clones of this storage for as long as the result lives.
    pub(in crate::mixnet) fn claim(&self) -> Result<Claim> {
        let in_use = |_| ClientCoreError::StorageInUse(self.registrations.clone());
        let _permit = self.one_client.clone().try_acquire_owned().map_err(in_use)?;
        Ok(Claim { _lock: self.lock.clone().map_or_else(|| locked(&self.registrations), Ok)?, _permit })
    }

    /// Where what is known of the network is kept.
    pub(in crate::mixnet) fn topology_file(&self) -> PathBuf {
        self.registrations.with_file_name("topology.json")
    }
}

impl MixnetClientStorage for OnDiskPersistent {
    type KeyStore = OnDiskKeys;
    type ReplyStore = ReplyStorage;
    type CredentialStore = ReadyStorage;
    type GatewaysDetailsStore = GatewaysDetails;

    fn into_runtime_stores(self) -> (ReplyStorage, ReadyStorage, GatewaysDetails) {
        (self.replies, self.credentials, self.gateways)
    }

    fn key_store(&self) -> &OnDiskKeys {
        &self.keys
    }

    fn reply_store(&self) -> &ReplyStorage {
        &self.replies
    }

    fn credential_store(&self) -> &ReadyStorage {
        &self.credentials
    }

    fn gateway_details_store(&self) -> &GatewaysDetails {
        &self.gateways
    }

    fn files(&self) -> Option<&Self> {
        Some(self)
    }
}

fn locked(registrations: &Path) -> Result<Arc<FileLock>> {
    let path = in_its_folder(&extended(registrations, ".lock"))?;
    let lock = FileLock::try_new(&path)?.ok_or_else(|| ClientCoreError::StorageInUse(path.with_extension("")))?;
    Ok(Arc::new(lock))
}

pub(super) fn in_its_folder(file: &Path) -> Result<PathBuf> {
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder).map_err(failed("create", folder))?;
    }
    format::check(file)?;
    Ok(file.to_owned())
}

pub(super) fn extended(file: &Path, ending: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(ending);
    name.into()
}
