//! `[history]` of `options.toml`.

use std::path::PathBuf;

use nym_files::empty_is_none;
use serde::{Deserialize, Serialize};
use url::Url;

use super::options::{self, HISTORY};
use super::{Config, ConfigError, Options, Secret};

/// Settings of the history role.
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
    /// By default the role is off.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn load(config: &Config) -> Result<Self, ConfigError> {
        let settings = Options::read(config)?.history;
        settings.check().map(|()| settings)
    }

    /// Writes them for the next start.
    ///
    /// # Errors
    /// [`ConfigError`].
    pub fn store(&self, config: &Config) -> Result<(), ConfigError> {
        options::store(config, HISTORY, self)
    }

    /// Checks the form of the URL.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`], which does not repeat the URL: it may hold a password.
    pub fn check(&self) -> Result<(), ConfigError> {
        // A password with `/` or `#` can leave a valid URL, in which the user's name is the host.
        let is_postgres = |url: Url| {
            let has_late_host = url.path().contains('@') || url.fragment().is_some_and(|rest| rest.contains('@'));
            matches!(url.scheme(), "postgres" | "postgresql") && !has_late_host
        };
        let advice = "the history's database_url must look like postgres://USER:PASSWORD@HOST/DATABASE, with special characters \
                      percent-encoded (# as %23, / as %2F, ? as %3F, @ as %40); leave it empty for SQLite";
        if self.database_url.as_ref().is_none_or(|url| Url::parse(url.expose()).is_ok_and(is_postgres)) {
            Ok(())
        } else {
            Err(ConfigError::Invalid(advice.into()))
        }
    }

    /// The settings' file in earlier releases, after which the SQLite file is named.
    pub(crate) fn file(config: &Config) -> PathBuf {
        options::own_file(config, HISTORY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_with_special_characters_is_told_to_be_percent_encoded() {
        let check = |password: &str| {
            let database_url = Some(Secret::new(format!("postgres://nym:{password}@db.example/history")));
            HistorySettings { database_url, ..HistorySettings::default() }.check().map_err(|error| error.to_string())
        };
        for password in ["zq#x", "zq/x", "zq?x", "12#zq", "12/zq", "/zq", "a@b/zq"] {
            let found = check(password);
            assert!(found.is_err_and(|error| error.contains("percent-encoded") && !error.contains("zq")), "{password}");
        }
        assert_eq!((check("zq%23%2Fx"), check("zq@x")), (Ok(()), Ok(())));
    }
}
