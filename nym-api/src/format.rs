//! Format versions of what a signer stores (`docs/upgrade.md`).
//!
//! | Recorded in | Covers |
//! |---|---|
//! | `nym-api-config.version`, beside `config.toml` | the configuration |
//! | `nym-api.version`, beside the database | keys, DKG records, scores, epoch files, caches, the validator rewarder's journal |
//! | the table `_sqlx_migrations` | the database |
//!
//! A backup has the same layout, so it carries all three.

use std::path::Path;

use futures::future::BoxFuture;
use nym_files::{FileError, FolderFormat, folder_of};

use crate::config::{Config, ConfigError};
use crate::storage;

pub(crate) const CONFIG: FolderFormat = FolderFormat::new("nym-api-config", 1);
const DATA: FolderFormat = FolderFormat::new("nym-api", 1);

/// Checks that this release can read or replace a configuration file, which need not exist.
///
/// # Errors
/// As [`check_formats`].
pub fn check_config_format(file: &Path) -> Result<(), ConfigError> {
    Ok(CONFIG.check(folder_of(file)).map(drop)?)
}

/// Checks that this release can read a signer's data, without changing it. Starting a service, a backup and a restore do this
/// themselves; call it before writing to a signer's files in any other way.
///
/// # Errors
/// [`ConfigError::File`], of the kind [`Unsupported`](std::io::ErrorKind::Unsupported) if a newer release wrote the data.
pub fn check_formats(config: &Config) -> BoxFuture<'_, Result<(), ConfigError>> {
    Box::pin(async move {
        let (base, signer) = (&config.base.storage_paths, &config.ecash_signer.storage_paths);
        let database = &config.node_status_api.storage_paths.database_path;
        // Each path can be configured to be in a folder of its own.
        for folder in [
            folder_of(database),
            folder_of(&base.private_identity_key_file),
            folder_of(&signer.ecash_key_path),
            folder_of(&signer.dkg_persistent_state_path),
            base.persistent_cache_directory.as_path(),
        ] {
            DATA.check(folder)?;
        }
        Ok(storage::check_version(&storage::upstream::locate(database).await).await?)
    })
}

/// Records the version beside the database only: keys may be on a read-only file system.
pub(crate) fn record(config: &Config) -> Result<(), FileError> {
    DATA.record(folder_of(&config.node_status_api.storage_paths.database_path))
}
