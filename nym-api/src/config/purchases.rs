//! `[monitor_tickets]` of `options.toml`: how much the monitor may spend on tickets.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::options::{self, MONITOR_TICKETS};
use super::{Config, ConfigError, Options};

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

    /// Reads the settings of a signer. One without any buys nothing.
    ///
    /// # Errors
    /// [`ConfigError::File`], [`ConfigError::Syntax`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        Ok(Options::read(config)?.monitor_tickets)
    }

    /// Writes them. A running signer keeps the settings that it started with.
    ///
    /// # Errors
    /// [`ConfigError::File`].
    pub fn store(&self, config: &Config) -> Result<(), ConfigError> {
        options::store(config, MONITOR_TICKETS, &Self { daily_limit: self.daily_limit.min(i64::MAX.cast_unsigned()) })
    }

    pub(crate) fn file(config: &Config) -> PathBuf {
        options::file_of(config, MONITOR_TICKETS)
    }

    /// The store that the monitor pays gateways from, if it has one.
    pub(crate) fn ticketbooks(self, config: &Config) -> Option<PathBuf> {
        let named = Some(config.network_monitor.ticketbooks.clone()).filter(|file| !file.as_os_str().is_empty());
        named.or_else(|| (self.daily_limit > 0).then(|| Self::file(config).with_file_name("monitor_tickets.sqlite")))
    }
}
