//! What a restore checks in a signer's backup, and what it takes over from the signer that it replaces.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use nym_files::{FileError, read, settings};
use nym_server::{Restoration, SERVER_PARTS, copy_missing, repair_ownership};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};

use super::files::{check_data, database, server_folder, table};
use super::{CopyError, NOT_IMPORTED, Result, check_formats, config_file, in_folder};
use crate::config::{Config, ConfigError, Options};
use crate::dkg::ChainIdentity;
use crate::{format, identity, keys, service, storage};

/// What a restore may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Mode {
    /// It needs an empty folder.
    New,
    /// It replaces a stopped signer.
    Replace,
    /// It does all checks and changes nothing. The signer may be running.
    DryRun,
}

/// What a restore has done.
#[derive(Debug)]
#[non_exhaustive]
pub struct Restored {
    /// The configuration in the signer's folder.
    pub config: Config,
    /// The folders that hold the earlier files.
    pub earlier: Vec<PathBuf>,
    /// Whether the backup has a list of hashes.
    pub has_hashes: bool,
}

/// As [`restore`](super::restore), in any mode.
pub async fn restore_as(backup: &Path, folder: &Path, mode: Mode) -> Result<Restored> {
    let (saved, has_base) = Config::load_noting_base(&config_file(backup))?;
    if !is_signer(&in_folder(&saved, backup), has_base) {
        let reason = "is not a backup of a signer: it has no signer's identity key, key share or database";
        return Err(ConfigError::Invalid(format!("{} {reason}", backup.display())).into());
    }
    let restoration = Restoration::begin(folder, &SERVER_PARTS, mode == Mode::DryRun)?;
    let (mut config, stage) = (in_folder(&saved, folder), restoration.staged());
    keep_relative_paths(&mut config, settings::read(&config_file(backup)).map_err(ConfigError::from)?);
    if mode == Mode::New && !is_empty(folder, &config)? {
        return Err(CopyError::Taken(folder.to_owned()));
    }
    let current = Config::load(&config_file(folder)).unwrap_or_else(|_| Config::in_folder("", folder));
    let may_run = mode != Mode::DryRun && database(&current).with_extension("lock").exists();
    let _lock = may_run.then(|| service::lock(database(&current))).transpose()?;

    let (files, staged) = (table(Some(backup), &in_folder(&saved, backup)), in_folder(&saved, &stage));
    let has_hashes = restoration.copy_from(backup, &files)?;
    // Callers tell a newer format by the kind of this error.
    check_formats(&staged).await?;
    let refusal = |error: anyhow::Error| restoration.refusal(backup, error);
    if !has_hashes {
        check_without_hashes(&stage, &staged).await.map_err(refusal)?;
    }
    restoration.keep(&files, |_| true)?;
    // Hashes show that the key was lost before the backup was made, which then still has the only copy of other files.
    if !has_hashes {
        let key = &staged.base.storage_paths.private_identity_key_file;
        check_not_lost(&stage, &staged, key, true).map_err(|error| refusal(error.into()))?;
    }
    check(&stage, &staged).await.map_err(refusal)?;
    if mode == Mode::DryRun {
        warn_of_missing_keys(&staged);
        return Ok(Restored { config, earlier: Vec::new(), has_hashes });
    }

    if mode == Mode::Replace && is_same_signer(&current, &staged) {
        keep_newer_keys(&current, &staged)?;
    }
    warn_of_missing_keys(&staged);
    format::record(&staged)?;
    config.store(&config_file(&stage))?;
    table(Some(&stage), &staged).record(&server_folder(&stage, &staged));
    let earlier = restoration.commit(&files, || repair_ownership(folder, &SERVER_PARTS))?;
    Ok(Restored { config, earlier, has_hashes })
}

/// Loading has made these lead into the backup, but they start where the signer runs.
fn keep_relative_paths(config: &mut Config, written: Config) {
    let paths = [
        (&mut config.base.network_env_file, written.base.network_env_file),
        (&mut config.network_monitor.ticketbooks, written.network_monitor.ticketbooks),
    ];
    for (path, written) in paths.into_iter().filter(|(_, written)| written.is_relative()) {
        *path = written;
    }
}

pub(super) fn warn_of_missing_keys(copy: &Config) {
    if !copy.base.storage_paths.private_identity_key_file.exists() {
        tracing::warn!("the copy has no identity key: use an earlier backup, or `nym-api identity replace`");
    }
    if copy.ecash_signer.enabled && !copy.ecash_signer.storage_paths.ecash_key_path.exists() {
        tracing::warn!(
            "the copy has no key share: if this signer has completed a DKG, keep its share backup and the earlier backups"
        );
    }
}

/// The checks of a start, except those of settings that its arguments and credentials can supply.
pub(super) async fn check(folder: &Path, config: &Config) -> anyhow::Result<()> {
    ensure!(!storage::upstream::is_due(config).await, "{}: {NOT_IMPORTED}", database(config).display());
    let paths = &config.base.storage_paths;
    if paths.private_identity_key_file.exists() {
        identity::load(paths)?;
    }
    check_data(folder, config)?;
    Ok(Options::load(config).map(drop)?)
}

/// What hashes would have shown: that the configuration and the databases are there, and the databases whole.
async fn check_without_hashes(folder: &Path, config: &Config) -> anyhow::Result<()> {
    check_not_lost(folder, config, &config_file(folder), true)?;
    let traces =
        [config.ecash_signer.storage_paths.ecash_key_path.clone(), config.generations_file(), chain_file(config)];
    let own = storage::upstream::locate(database(config)).await;
    check_not_lost(folder, config, &own, traces.iter().any(|file| file.exists()))?;
    // Opening upstream's would change the stamp of its import.
    let is_ours = |file: &Path| own == database(config) || file != database(config);
    let files = table(Some(folder), config);
    let mut databases = files.databases();
    databases.dedup();
    databases.retain(|file| file.starts_with(folder) && file.exists() && is_ours(file));
    for file in databases {
        let verdict = integrity(file).await.unwrap_or_else(|error| error.to_string());
        ensure!(verdict == "ok", "{} is damaged: {verdict}", file.display());
    }
    Ok(())
}

async fn integrity(file: &Path) -> sqlx::Result<String> {
    let mut connection = SqliteConnectOptions::new().filename(file).connect().await?;
    let verdict = sqlx::query_scalar("PRAGMA integrity_check(1)").fetch_one(&mut connection).await;
    connection.close().await?;
    verdict
}

fn check_not_lost(folder: &Path, config: &Config, file: &Path, is_implied: bool) -> std::result::Result<(), FileError> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    server_folder(folder, config).check_not_lost(&name, file, || is_implied)
}

/// The key of a running ceremony, and the shares of later ceremonies than the backup's, exist nowhere else.
fn keep_newer_keys(current: &Config, staged: &Config) -> Result<()> {
    copy_missing(&current.dkg_folder(), &staged.dkg_folder())?;
    let [from, to] = [current, staged].map(|config| &config.ecash_signer.storage_paths.ecash_key_path);
    let kept = keys::copy_newer_secrets(from, to);
    Ok(kept.map_err(|error| ConfigError::Invalid(format!("cannot keep the newer key shares: {error}")))?)
}

/// By the chain and the account of their ceremonies, or else by the identity key. A signer that has lost both counts as the same.
fn is_same_signer(current: &Config, staged: &Config) -> bool {
    let chain = |config| serde_json::from_slice::<ChainIdentity>(&read(&chain_file(config)).ok()??).ok();
    let key = |config: &Config| identity::load(&config.base.storage_paths).ok();
    match (chain(current).zip(chain(staged)), key(current).zip(key(staged))) {
        (Some((own, saved)), _) => own == saved,
        (None, keys) => keys.is_none_or(|(own, saved)| own == saved),
    }
}

fn chain_file(config: &Config) -> PathBuf {
    config.dkg_folder().join("chain.json")
}

/// Another program's `config.toml` can pass for a signer's, and a client's identity key has the same file name.
fn is_signer(config: &Config, has_base: bool) -> bool {
    // A file that cannot be checked is left to the copy, which reports the cause.
    let exists = |file: &Path| file.try_exists().unwrap_or(true);
    exists(&config.ecash_signer.storage_paths.ecash_key_path)
        || exists(database(config))
        || (has_base && exists(&config.base.storage_paths.private_identity_key_file))
}

/// Empty volumes do not count.
fn is_empty(folder: &Path, config: &Config) -> Result<bool> {
    let files = table(Some(folder), config);
    let mut found = files.contents("config", folder)?;
    found.retain(|name| SERVER_PARTS.iter().all(|part| name != *part));
    for part in SERVER_PARTS {
        found.extend(files.contents(part, &folder.join(part))?);
    }
    Ok(found.is_empty())
}
