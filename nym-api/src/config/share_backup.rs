//! `[share_backup]` of `options.toml`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::options::{self, SHARE_BACKUP};
use super::{Config, ConfigError, Options};

/// Where each key share is copied as soon as it is made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct ShareBackup {
    /// A folder for this signer alone, best on another disk. Without one, or with an empty path, no copies are made.
    pub folder: Option<PathBuf>,
}

impl ShareBackup {
    /// Names the folder for all later starts. An empty path turns the copies off.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn store(config: &Config, folder: &std::path::Path) -> Result<(), ConfigError> {
        let wanted = Self { folder: std::path::absolute(folder).ok() };
        if Options::read(config).is_ok_and(|stored| stored.share_backup == wanted) {
            return Ok(());
        }
        options::store(config, SHARE_BACKUP, &wanted)
    }
}
