//! Copies of a signer. They lack only the monitor's tickets and the validator rewarder's journal, with which a restored signer
//! would pay twice.
//!
//! A copy is laid out as `nym-api init` lays out a signer, so it could run where it stands, and `SHA256SUMS` lists its files.
//! It can be taken while the signer runs. A restore only reads it.

mod files;
mod restore;

use std::path::{Path, PathBuf};

use futures::future::BoxFuture;
use nym_files::FileError;
use nym_server::{NewBackup, Rule};

use self::files::{HISTORY_DATABASE, IMPORT_STAMP};
pub use self::files::{check_data, database, own_database, server_folder, table};
pub use self::restore::restore;
use crate::config::{Config, ConfigError, paths};
use crate::format;
pub use crate::format::{check_config_format, check_formats};
use crate::storage::{self, StorageError};

const NOT_IMPORTED: &str = "it is upstream's and not imported yet: copy the stopped signer's folder instead";

/// Why there is no copy.
#[derive(Debug, thiserror::Error)]
pub enum CopyError {
    /// The place is taken.
    #[error(
        "{0} is not empty: choose an empty folder; `restore --replace` replaces a stopped signer, and keeps its newer shares"
    )]
    Taken(PathBuf),
    /// The copy is written, but has the signer's damage.
    #[error("the files are copied, but a restore will refuse them, so keep the earlier backups: {0}")]
    Damaged(String),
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

type Result<T> = std::result::Result<T, CopyError>;

/// Where an instance has its configuration.
pub fn config_file(folder: &Path) -> PathBuf {
    folder.join("config").join("config.toml")
}

/// Copies the signer of a configuration to a folder that is empty or not there yet, and returns the copy's configuration,
/// which is written last: without one a copy is not complete. Only its owner may read it.
///
/// # Errors
/// [`CopyError`]; then the folder is as it was, except after [`CopyError::Damaged`].
pub async fn copy(config: &Config, folder: &Path) -> Result<Config> {
    let backup = NewBackup::begin(folder)?.ok_or_else(|| CopyError::Taken(folder.to_owned()))?;
    let copy = in_folder(config, folder);
    fill(&backup, config, &copy).await?;
    restore::warn_of_missing_keys(&copy);
    let checked = Box::pin(restore::check(folder, &copy)).await;
    backup.finish()?;
    checked.map_err(|error| CopyError::Damaged(error.to_string()))?;
    Ok(copy)
}

/// Corrects the paths in the configuration of a folder that was moved or copied.
pub fn save_move(folder: &Path) -> std::result::Result<(), ConfigError> {
    paths::save_move(&config_file(folder))
}

/// The same configuration with all files under a folder, by the names that they have.
fn in_folder(config: &Config, folder: &Path) -> Config {
    let mut config = config.clone();
    let data = folder.join("data");
    for path in paths::storage_paths(&mut config) {
        if let Some(name) = path.file_name() {
            *path = data.join(name);
        }
    }
    config
}

fn fill<'a>(backup: &'a NewBackup, config: &'a Config, to: &'a Config) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        check_formats(config).await?;
        let configured = database(config);
        if storage::upstream::is_due(config).await {
            return Err(StorageError::Open { path: configured.to_owned(), reason: NOT_IMPORTED.to_owned() }.into());
        }
        // SQLite copies the databases, because they may be in use. Ours takes the place of an imported one.
        let databases = [
            (storage::upstream::locate(configured).await, database(to).to_owned()),
            (configured.with_file_name(HISTORY_DATABASE), database(to).with_file_name(HISTORY_DATABASE)),
        ];
        for (file, copy) in &databases {
            if file.exists() {
                storage::copy(file, copy).await?;
            }
        }
        backup.copy(&table(None, config), |name, rules| rules.contains(&Rule::Database) || name == IMPORT_STAMP)?;
        format::record(to)?;
        Ok(to.store(&backup.config_file())?)
    })
}
