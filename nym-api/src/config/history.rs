//! `history.toml`, beside the database. It is a file of its own for the same reason as `monitor_tickets.toml`.

use std::path::PathBuf;

use nym_keyfiles::{empty_is_none, settings, write_private};
use serde::{Deserialize, Serialize};
use url::Url;

use super::{Config, ConfigError, Secret};

/// Settings of the history role. This type is for this project's programs alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct HistorySettings {
    /// Whether this process has the role.
    pub enabled: bool,
    /// A PostgreSQL database, instead of `history.sqlite`.
    #[serde(with = "empty_is_none")]
    pub database_url: Option<Secret>,
    /// No block before this one is read.
    pub start_height: u32,
}

impl HistorySettings {
    /// Without the file, the role is off.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        let file = Self::file(config);
        let settings = if file.exists() { settings::read(&file)? } else { Self::default() };
        settings.check().map(|()| settings)
    }

    /// Writes them for the next start.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn store(&self, config: &Config) -> Result<(), ConfigError> {
        let text = toml::to_string(self).map_err(|error| ConfigError::Invalid(error.to_string()))?;
        Ok(write_private(&Self::file(config), text.as_bytes())?)
    }

    /// Checks the form of the URL.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`], which does not repeat the URL: it may hold a password.
    pub fn check(&self) -> Result<(), ConfigError> {
        let is_postgres =
            |url: &Secret| Url::parse(url.expose()).is_ok_and(|url| matches!(url.scheme(), "postgres" | "postgresql"));
        let advice = "the history's database_url must look like postgres://USER:PASSWORD@HOST/DATABASE; leave it empty for SQLite";
        if self.database_url.as_ref().is_none_or(is_postgres) {
            Ok(())
        } else {
            Err(ConfigError::Invalid(advice.into()))
        }
    }

    pub(crate) fn file(config: &Config) -> PathBuf {
        config.node_status_api.storage_paths.database_path.with_file_name("history.toml")
    }
}
