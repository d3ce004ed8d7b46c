//! `share_backup.toml`, beside the database. It is a file of its own for the same reason as `monitor_tickets.toml`.

use std::path::PathBuf;

use nym_keyfiles::{settings, write_private};
use serde::{Deserialize, Serialize};

use super::{Config, ConfigError};

/// Where each key share is copied as soon as it is made. This type is for this project's programs alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct ShareBackup {
    /// A folder for this signer alone, best on another disk.
    pub folder: Option<PathBuf>,
}

impl ShareBackup {
    /// Without the file, no copies are made.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        let file = Self::file(config);
        if file.exists() { Ok(settings::read(&file)?) } else { Ok(Self::default()) }
    }

    /// Names the folder for all later starts. An empty path turns the copies off.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn store(config: &Config, folder: &std::path::Path) -> Result<(), ConfigError> {
        let wanted = Self { folder: std::path::absolute(folder).ok() };
        if Self::load(config).is_ok_and(|stored| stored == wanted) {
            return Ok(());
        }
        let text = toml::to_string(&wanted).map_err(|error| ConfigError::Invalid(error.to_string()))?;
        Ok(write_private(&Self::file(config), text.as_bytes())?)
    }

    pub(crate) fn file(config: &Config) -> PathBuf {
        config.node_status_api.storage_paths.database_path.with_file_name("share_backup.toml")
    }
}
