//! Copies of a signer: its configuration, identity, shares, records of key generations and database.
//!
//! A copy is laid out as `nym-api init` lays out a signer, so it could run where it stands, and is restored by copying it
//! once more to where it shall run. It can be taken while the signer runs.

use std::ffi::OsString;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use futures::future::BoxFuture;
use nym_keyfiles::{FileError, failed, read, write_private, write_public};

use crate::config::{Config, ConfigError, HistorySettings, MonitorPurchases, ShareBackup};
pub use crate::format::{check_config_format, check_formats};
use crate::storage::{self, StorageError};
use crate::{QuorumKind, format};

/// Why there is no copy.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    /// The place is taken.
    #[error("{0} is not empty: choose another folder, or move away what is there")]
    Taken(PathBuf),
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The configuration.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The database.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Folders of an instance.
const PARTS: [&str; 2] = ["data", "config"];

type Result<T> = std::result::Result<T, CopyError>;

/// Where an instance has its configuration.
pub fn config_file(folder: &Path) -> PathBuf {
    folder.join("config").join("config.toml")
}

/// Copies the signer of a configuration to a folder that is empty or not there yet, and returns the copy's configuration,
/// which is written last: without one a copy is not complete. Only its owner may read it.
///
/// # Errors
/// [`CopyError`]; then the folder is as it was.
pub async fn copy(config: &Config, folder: &Path) -> Result<Config> {
    if !entries(folder)?.is_empty() {
        return Err(CopyError::Taken(folder.to_owned()));
    }
    check_formats(config).await?;
    let copied = fill(config, in_folder(config, folder), folder).await;
    if copied.is_err() {
        // It holds secrets.
        for part in PARTS {
            let _ = fs::remove_dir_all(folder.join(part));
        }
    }
    copied
}

/// Copies a copy to where it shall run, wherever it was taken.
///
/// # Errors
/// As [`copy`], and [`CopyError::Config`] if the folder holds no signer.
pub async fn restore(backup: &Path, folder: &Path) -> Result<Config> {
    let (config, has_base) = Config::load_noting_base(&config_file(backup))?;
    let config = in_folder(&config, backup);
    if !is_signer(&config, has_base) {
        let reason = "is not a backup of a signer: it has no signer's identity key, key share or database";
        return Err(ConfigError::Invalid(format!("{} {reason}", backup.display())).into());
    }
    copy(&config, folder).await
}

/// Another program's `config.toml` can pass for a signer's, and a client's identity key has the same file name.
fn is_signer(config: &Config, has_base: bool) -> bool {
    // A file that cannot be checked is left to the copy, which reports the cause.
    let exists = |file: &Path| file.try_exists().unwrap_or(true);
    exists(&config.ecash_signer.storage_paths.ecash_key_path)
        || exists(&config.node_status_api.storage_paths.database_path)
        || (has_base && exists(&config.base.storage_paths.private_identity_key_file))
}

/// The same configuration with all files under a folder, by the names that they have.
fn in_folder(config: &Config, folder: &Path) -> Config {
    let mut config = config.clone();
    let data = folder.join("data");
    for path in paths(&mut config) {
        if let Some(name) = path.file_name() {
            *path = data.join(name);
        }
    }
    config
}

fn paths(config: &mut Config) -> [&mut PathBuf; 8] {
    let (base, signer) = (&mut config.base.storage_paths, &mut config.ecash_signer.storage_paths);
    [
        &mut base.persistent_cache_directory,
        &mut base.private_identity_key_file,
        &mut base.public_identity_key_file,
        &mut config.node_status_api.storage_paths.database_path,
        &mut signer.dkg_persistent_state_path,
        &mut signer.ecash_key_path,
        &mut signer.decryption_key_path,
        &mut signer.public_key_with_proof_path,
    ]
}

fn fill<'a>(config: &'a Config, to: Config, folder: &'a Path) -> BoxFuture<'a, Result<Config>> {
    Box::pin(async move {
        for part in PARTS {
            make_folder(&folder.join(part))?;
        }
        let configured = &config.node_status_api.storage_paths.database_path;
        if storage::upstream::is_due(config).await {
            let reason = "it is upstream's and not imported yet: copy the stopped signer's folder instead".to_owned();
            return Err(storage::StorageError::Open { path: configured.clone(), reason }.into());
        }
        let database = &storage::upstream::locate(configured).await;
        if database.exists() {
            storage::copy(database, &to.node_status_api.storage_paths.database_path).await?;
        }
        let (from_base, to_base) = (&config.base.storage_paths, &to.base.storage_paths);
        copy_secret(&from_base.private_identity_key_file, &to_base.private_identity_key_file)?;
        if let Some(text) = read(&from_base.public_identity_key_file)? {
            let path = &to_base.public_identity_key_file;
            write_public(path, &text)?;
        }
        let (from_signer, to_signer) = (&config.ecash_signer.storage_paths, &to.ecash_signer.storage_paths);
        copy_shares(&from_signer.ecash_key_path, &to_signer.ecash_key_path)?;
        copy_folder(&config.dkg_folder(), &to.dkg_folder())?;
        copy_folder(&from_base.persistent_cache_directory, &to_base.persistent_cache_directory)?;
        // Not the tickets themselves: a restored copy would spend them again.
        copy_secret(&MonitorPurchases::file(config), &MonitorPurchases::file(&to))?;
        copy_secret(&HistorySettings::file(config), &HistorySettings::file(&to))?;
        copy_secret(&ShareBackup::file(config), &ShareBackup::file(&to))?;
        QuorumKind::of(config).store(&to)?;
        format::record(&to)?;
        to.store(&config_file(folder))?;
        Ok(to)
    })
}

/// The share in service and the archived ones beside it, whose names hold its name.
fn copy_shares(from: &Path, to: &Path) -> Result<()> {
    let (Some(folder), Some(name)) = (from.parent(), from.file_name().and_then(|name| name.to_str())) else {
        return Ok(());
    };
    for entry in entries(folder)? {
        if entry.to_str().is_some_and(|entry| entry.contains(name)) {
            copy_secret(&folder.join(&entry), &to.with_file_name(&entry))?;
        }
    }
    Ok(())
}

fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    for entry in entries(from)? {
        make_folder(to)?;
        let (from, to) = (from.join(&entry), to.join(&entry));
        if from.is_dir() { copy_folder(&from, &to)? } else { copy_secret(&from, &to)? }
    }
    Ok(())
}

/// Names in a folder; none if there is no such folder.
fn entries(folder: &Path) -> Result<Vec<OsString>> {
    let found = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    match found {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        found => Ok(found.map_err(failed("list", folder))?),
    }
}

/// What is not there, or no more, needs no copy: records of key generations come and go.
fn copy_secret(from: &Path, to: &Path) -> Result<()> {
    Ok(read(from)?.map_or(Ok(()), |content| write_private(to, &content))?)
}

fn make_folder(path: &Path) -> Result<()> {
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    Ok(builder.recursive(true).create(path).map_err(failed("create", path))?)
}
