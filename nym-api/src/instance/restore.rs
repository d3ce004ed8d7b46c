//! What a restore checks in a signer's backup, and what it takes over from the signer that it replaces.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{anyhow, ensure};
use nym_files::{FileError, FileLock, read, settings};
use nym_server::{Damage, Mode, Restorable, Restoration, Restored, SERVER_PARTS, Table, copy_missing};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};

use super::files::{check_data, database, server_folder, table};
use super::{CopyError, NOT_IMPORTED, Result, check_formats, config_file, in_folder};
use crate::config::{Config, ConfigError, Options};
use crate::dkg::ChainIdentity;
use crate::{format, identity, keys, service, storage};

/// A signer's part in a restore.
struct Signer<'a> {
    backup: &'a Path,
    folder: &'a Path,
    mode: Mode,
    /// The backup's configuration.
    saved: Config,
    /// The same with the paths that it gets in `folder`.
    config: Config,
    /// That of the signer that is replaced. It is read once an interrupted restore has been undone.
    current: OnceLock<Config>,
}

/// Restores a backup, wherever it was taken, and returns the configuration in `folder`.
///
/// # Errors
/// [`CopyError`]; then the folder is as it was.
pub async fn restore(backup: &Path, folder: &Path, mode: Mode) -> Result<(Config, Restored)> {
    let (saved, has_base) = Config::load_noting_base(&config_file(backup))?;
    if !is_signer(&in_folder(&saved, backup), has_base) {
        let reason = "is not a backup of a signer: it has no signer's identity key, key share or database";
        return Err(ConfigError::Invalid(format!("{} {reason}", backup.display())).into());
    }
    let mut config = in_folder(&saved, folder);
    keep_relative_paths(&mut config, settings::read(&config_file(backup)).map_err(ConfigError::from)?);
    let signer = Signer { backup, folder, mode, saved, config, current: OnceLock::new() };
    let restored = nym_server::restore(&signer, backup, folder, mode).await?;
    Ok((signer.config, restored))
}

impl Signer<'_> {
    fn current(&self) -> &Config {
        let load = || Config::load(&config_file(self.folder)).unwrap_or_else(|_| Config::in_folder("", self.folder));
        self.current.get_or_init(load)
    }
}

impl Restorable for Signer<'_> {
    type Error = CopyError;

    fn table(&self) -> Table {
        table(Some(self.backup), &in_folder(&self.saved, self.backup))
    }

    /// Empty volumes do not count.
    fn check_vacant(&self) -> Result<()> {
        let files = table(Some(self.folder), &self.config);
        let mut found = files.contents("config", self.folder)?;
        found.retain(|name| SERVER_PARTS.iter().all(|part| name != *part));
        for part in SERVER_PARTS {
            found.extend(files.contents(part, &self.folder.join(part))?);
        }
        if found.is_empty() { Ok(()) } else { Err(CopyError::Taken(self.folder.to_owned())) }
    }

    fn lock(&self) -> Result<Option<FileLock>> {
        let database = database(self.current());
        Ok(database.with_extension("lock").exists().then(|| service::lock(database)).transpose()?)
    }

    async fn fill(&self, restoration: &Restoration) -> Result<bool> {
        let staged = restoration.staged();
        let config = in_folder(&self.saved, &staged);
        let has_hashes = restoration.copy(&self.table())?;
        // Callers tell a newer format by the kind of this error.
        check_formats(&config).await?;
        if !has_hashes {
            check_without_hashes(&staged, &config).await.map_err(|error| restoration.refusal(error))?;
        }
        Ok(has_hashes)
    }

    async fn check(&self, staged: &Path, has_hashes: bool) -> std::result::Result<(), Damage> {
        let config = in_folder(&self.saved, staged);
        // Hashes show that the key was lost before the backup was made, which then still has the only copy of other files.
        if !has_hashes {
            check_not_lost(staged, &config, &config.base.storage_paths.private_identity_key_file, true)?;
        }
        check(staged, &config).await.map_err(|error| Damage { file: None, reason: error.to_string() })
    }

    fn finish(&self, staged: &Path) -> Result<()> {
        let config = in_folder(&self.saved, staged);
        if self.mode == Mode::Replace && is_same_signer(self.current(), &config) {
            keep_newer_keys(self.current(), &config)?;
        }
        warn_of_missing_keys(&config);
        format::record(&config)?;
        self.config.store(&config_file(staged))?;
        table(Some(staged), &config).record(&server_folder(staged, &config));
        Ok(())
    }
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
        let verdict = integrity(file).await.map_err(|error| anyhow!("{} is damaged: {error}", file.display()))?;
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
