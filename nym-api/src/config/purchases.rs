//! `monitor_tickets.toml`, beside the database: how much the monitor may spend on tickets.
//!
//! It is a file of its own because programs build [`Config`] with struct literals, so that cannot get another field.

use std::path::PathBuf;

use nym_keyfiles::{settings, write_private};
use serde::{Deserialize, Serialize};

use super::{Config, ConfigError};

/// What the monitor may buy with the signer's account. By default nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct MonitorPurchases {
    /// Most deposits in one UTC day, in base units. 0 turns purchases off.
    pub daily_limit: u64,
}

impl MonitorPurchases {
    /// What `nym-api init` writes: two ticketbooks at 75 NYM.
    pub const USUAL_DAILY_LIMIT: u64 = 150_000_000;

    /// With this limit, in base units.
    pub fn with_daily_limit(daily_limit: u64) -> Self {
        Self { daily_limit }
    }

    /// Reads the settings of a signer. One without the file buys nothing.
    ///
    /// # Errors
    /// [`ConfigError::File`], [`ConfigError::Syntax`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        let file = Self::file(config);
        if file.exists() { Ok(settings::read(&file)?) } else { Ok(Self::default()) }
    }

    /// Writes them. A running signer keeps the settings that it started with.
    ///
    /// # Errors
    /// [`ConfigError::File`].
    pub fn store(&self, config: &Config) -> Result<(), ConfigError> {
        let comment = "# Most that the monitor spends on ticketbooks in a UTC day, in base units. 0 buys none.";
        let text = format!("{comment}\ndaily_limit = {}\n", self.daily_limit.min(i64::MAX.cast_unsigned()));
        Ok(write_private(&Self::file(config), text.as_bytes())?)
    }

    pub(crate) fn file(config: &Config) -> PathBuf {
        config.node_status_api.storage_paths.database_path.with_file_name("monitor_tickets.toml")
    }

    /// The store that the monitor pays gateways from, if it has one.
    pub(crate) fn ticketbooks(self, config: &Config) -> Option<PathBuf> {
        let named = Some(config.network_monitor.ticketbooks.clone()).filter(|file| !file.as_os_str().is_empty());
        named.or_else(|| (self.daily_limit > 0).then(|| Self::file(config).with_file_name("monitor_tickets.sqlite")))
    }
}
