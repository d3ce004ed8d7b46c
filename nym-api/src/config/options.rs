//! `options.toml`, beside the database: all settings that `config.toml` lacks. Programs build [`Config`] with struct literals, so
//! that cannot get another field, and upstream's program must still read its file.
//!
//! Earlier releases had a file for each section, such as `history.toml`. Where one exists, it takes the section's place.

use std::path::PathBuf;

use nym_files::{folder_of, settings, write_private};
use nym_server::relative_paths::RelativePaths;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use toml::Table;
use zeroize::Zeroizing;

use super::{Config, ConfigError, HistorySettings, MonitorPurchases, Priority, ShareBackup};

pub(super) const HISTORY: &str = "history";
pub(super) const MONITOR_TICKETS: &str = "monitor_tickets";
pub(super) const SHARE_BACKUP: &str = "share_backup";

/// The settings of a nym-api beyond [`Config`], for [`Service::start_with`](crate::Service::start_with).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Options {
    /// The history role.
    pub history: HistorySettings,
    /// What the monitor may buy.
    pub monitor_tickets: MonitorPurchases,
    /// Where key shares are copied.
    pub share_backup: ShareBackup,
    /// Which callers have limits of their own.
    pub priority: Priority,
}

impl Options {
    /// Reads the stored ones. Without any file, they are the defaults.
    ///
    /// # Errors
    /// [`ConfigError::File`], [`ConfigError::Syntax`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        let mut options = Self::read(config)?;
        options.resolve_paths(config).warn(&file_of(config, SHARE_BACKUP));
        Ok(options)
    }

    /// Makes a relative path absolute, and turns off what has an empty one.
    pub(super) fn resolve_paths(&mut self, config: &Config) -> RelativePaths {
        self.share_backup.folder.take_if(|folder| folder.as_os_str().is_empty());
        RelativePaths::resolve(folder_of(&Self::file(config)), &mut self.share_backup.folder)
    }

    /// With the paths as they are written.
    pub(super) fn read(config: &Config) -> Result<Self, ConfigError> {
        let stored: Self = read_or(Self::file(config), Self::default())?;
        Ok(Self {
            history: read_or(own_file(config, HISTORY), stored.history)?,
            monitor_tickets: read_or(own_file(config, MONITOR_TICKETS), stored.monitor_tickets)?,
            share_backup: read_or(own_file(config, SHARE_BACKUP), stored.share_backup)?,
            priority: stored.priority,
        })
    }

    /// Where they are stored.
    pub fn file(config: &Config) -> PathBuf {
        own_file(config, "options")
    }

    /// That file, and those of earlier releases.
    pub(crate) fn files(config: &Config) -> [PathBuf; 4] {
        ["options", HISTORY, MONITOR_TICKETS, SHARE_BACKUP].map(|name| own_file(config, name))
    }
}

pub(super) fn own_file(config: &Config, name: &str) -> PathBuf {
    config.node_status_api.storage_paths.database_path.with_file_name(format!("{name}.toml"))
}

/// The file in which a section takes effect.
pub(super) fn file_of(config: &Config, section: &str) -> PathBuf {
    Some(own_file(config, section)).filter(|file| file.exists()).unwrap_or_else(|| Options::file(config))
}

/// Writes one section where it takes effect.
pub(super) fn store(config: &Config, section: &str, value: &impl Serialize) -> Result<(), ConfigError> {
    let invalid = |error: toml::ser::Error| ConfigError::Invalid(error.to_string());
    let (file, mut table) = (file_of(config, section), Table::try_from(value).map_err(invalid)?);
    if file == Options::file(config) {
        let mut all = read_or(file.clone(), Table::new())?;
        all.insert(section.to_owned(), toml::Value::Table(table));
        table = all;
    }
    Ok(write_private(&file, Zeroizing::new(toml::to_string(&table).map_err(invalid)?).as_bytes())?)
}

fn read_or<T: DeserializeOwned>(file: PathBuf, default: T) -> Result<T, ConfigError> {
    if file.exists() { Ok(settings::read(&file)?) } else { Ok(default) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn all_options_share_one_file_unless_an_earlier_release_has_left_its_own() {
        let folder = tempfile::tempdir().unwrap();
        let (config, data) = (Config::in_folder("one", folder.path()), folder.path().join("data"));
        HistorySettings { enabled: true, ..HistorySettings::default() }.store(&config).unwrap();
        MonitorPurchases::with_daily_limit(7).store(&config).unwrap();
        ShareBackup::store(&config, folder.path()).unwrap();
        assert_eq!(std::fs::read_dir(&data).unwrap().count(), 1);
        let options = Options::load(&config).unwrap();
        assert!(options.history.enabled && options.share_backup.folder.is_some());
        assert_eq!(options.monitor_tickets.daily_limit, 7);

        let earlier = data.join("monitor_tickets.toml");
        std::fs::write(&earlier, "daily_limit = 8\n").unwrap();
        assert_eq!(MonitorPurchases::load(&config).unwrap().daily_limit, 8);
        MonitorPurchases::with_daily_limit(9).store(&config).unwrap();
        assert_eq!(std::fs::read_to_string(earlier).unwrap(), "daily_limit = 9\n");
    }
}
