//! What may be set by arguments and variables.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser as _};
use cosmwasm_std::Decimal;
use nym_api::Config;
use nym_api::config::{ConfigError, Options, Secret, http_url};
use nym_files::{AmountError, Notation, base_units, split_amount};
use nym_network::ChainDetails;
use url::Url;

/// What may be set at `init` and overridden at `run`.
#[derive(Debug, Args)]
pub(super) struct Settings {
    /// CometBFT RPC URL of your own chain node [default: the network's; a signer then needs a trust anchor or --second-validator]
    #[arg(long, env = "NYMAPI_NYXD_VALIDATOR_ARG", value_name = "URL", value_parser = http_url)]
    nyxd_validator: Option<Url>,
    /// CometBFT RPC URL of another operator's node, used to cross-check responses; repeat it or use commas to add fallbacks
    #[arg(long, env = "NYMAPI_SECOND_VALIDATOR_ARG", value_name = "URL", value_parser = http_url, value_delimiter = ',')]
    second_validator: Vec<Url>,
    /// BIP-39 mnemonic. Prefer the environment variable or config.toml: other users can see arguments
    #[arg(long, env = super::MNEMONIC, hide_env_values = true, value_name = "MNEMONIC")]
    mnemonic: Option<Secret>,
    /// Measure the network's nodes and sign reports
    #[arg(short = 'm', long, env = "NYMAPI_ENABLE_MONITOR_ARG", num_args = 0..=1, default_missing_value = "true")]
    enable_monitor: Option<bool>,
    /// Advance epochs in rotation with the other rewarders, and verify their results
    #[arg(short = 'r', long, env = "NYMAPI_ENABLE_REWARDING_ARG", num_args = 0..=1, default_missing_value = "true")]
    enable_rewarding: Option<bool>,
    /// Record the history of accounts and nodes, and serve statements
    #[arg(long, env = "NYMAPI_ENABLE_HISTORY_ARG", num_args = 0..=1, default_missing_value = "true")]
    enable_history: Option<bool>,
    /// PostgreSQL URL for the history. With a password, prefer the environment variable [default: an SQLite file]
    #[arg(long, env = "NYMAPI_HISTORY_DATABASE_URL", hide_env_values = true, value_name = "URL")]
    history_database_url: Option<Secret>,
    /// Public URL of this signer, such as https://signer.example/
    #[arg(long, env = announce_variable(), value_name = "URL", value_parser = http_url)]
    announce_address: Option<Url>,
    /// Directory, best on another disk, that gets each key share as soon as it is made; saved for later starts, and
    /// an empty value turns the copies off
    #[arg(long, env = "NYMAPI_SHARE_BACKUP", value_name = "DIR", value_parser = OsStringValueParser::new().map(absolute))]
    pub(super) share_backup: Option<PathBuf>,
    /// HTTP listen address [default: 0.0.0.0:8000]
    #[arg(long, value_name = "ADDRESS")]
    bind_address: Option<SocketAddr>,
    /// Listen address for `/metrics` [default for init: 127.0.0.1:8001]
    #[arg(long, value_name = "ADDRESS")]
    metrics_address: Option<SocketAddr>,
    /// Bearer token for `/v1/utility`, live issuance figures, and `/metrics` on the API's port
    #[arg(long, env = "NYMAPI_UTILITY_ROUTES_BEARER_ARG", hide_env_values = true, value_name = "TOKEN")]
    utility_routes_bearer: Option<Secret>,
    /// Use block time instead of the system clock, for test chains whose time can be changed
    #[arg(long)]
    chain_time: bool,
    /// Accept nodes at private addresses; for test networks only
    #[arg(long, hide = true)]
    allow_illegal_ips: bool,
    /// Upstream's; the monitor uses tickets wherever a gateway asks for them
    #[arg(long, env = "NYMAPI_MONITOR_CREDENTIALS_MODE_ARG", hide = true, num_args = 0..=1, default_missing_value = "true")]
    monitor_credentials_mode: Option<bool>,
    /// Upstream's; this nym-api has no such cache
    #[arg(long, env = "ADDRESS_CACHE_REFRESH_INTERVAL_S", hide = true)]
    address_cache_ttl_seconds: Option<u64>,
    /// Upstream's, as the previous one
    #[arg(long, env = "ADDRESS_CACHE_CAPACITY", hide = true)]
    address_cache_capacity: Option<u64>,
}

/// The variable of `--announce-address`. Upstream's `init` and `run` have one each, and either serves both commands here.
fn announce_variable() -> &'static str {
    let names = ["NYMAPI_ANNOUNCE_ADDRESS_ARG", "NYMAPI_ANNOUNCE_ADDRESS_NYM_ARG"];
    names.into_iter().find(|name| std::env::var_os(name).is_some()).unwrap_or(names[0])
}

impl Settings {
    /// Overrides the stored options.
    pub(super) fn apply_options(&self, options: &mut Options) -> Result<(), ConfigError> {
        if let Some(folder) = &self.share_backup {
            options.share_backup.folder = Some(folder.clone());
        }
        let history = &mut options.history;
        history.enabled = self.enable_history.unwrap_or(history.enabled);
        history.database_url =
            self.history_database_url.clone().or(history.database_url.take()).filter(|url| !url.expose().is_empty());
        if !history.enabled && history.database_url.is_some() {
            tracing::warn!("the history's database is not used without --enable-history");
        }
        history.check()
    }

    pub(super) fn apply(self, config: &mut Config) {
        for (name, is_given) in [
            ("--monitor-credentials-mode", self.monitor_credentials_mode.is_some()),
            ("--address-cache-ttl-seconds", self.address_cache_ttl_seconds.is_some()),
            ("--address-cache-capacity", self.address_cache_capacity.is_some()),
        ] {
            if is_given {
                tracing::warn!("{name} has no effect: this nym-api has no such setting");
            }
        }
        config.describe_cache.debug.allow_illegal_ips |= self.allow_illegal_ips;
        config.rewarding.enabled = self.enable_rewarding.unwrap_or(config.rewarding.enabled);
        let base = &mut config.base;
        if let Some(url) = self.nyxd_validator {
            (base.local_validator, base.local_validator_is_presumed) = (Some(url), false);
        }
        if !self.second_validator.is_empty() {
            base.second_validator = self.second_validator;
        }
        base.metrics_address = self.metrics_address.or(base.metrics_address);
        if let Some(address) = self.bind_address {
            base.bind_address = address;
        }
        base.mnemonic = self.mnemonic.or(base.mnemonic.take());
        base.utility_routes_bearer = self.utility_routes_bearer.or(base.utility_routes_bearer.take());
        base.chain_time |= self.chain_time;
        config.network_monitor.enabled = self.enable_monitor.unwrap_or(config.network_monitor.enabled);
        let signer = &mut config.ecash_signer;
        signer.announce_address = self.announce_address.or(signer.announce_address.take());
    }
}

/// An empty path stays empty.
fn absolute(path: OsString) -> PathBuf {
    std::path::absolute(&path).unwrap_or_else(|_| path.into())
}

/// An amount such as `150nym` or `150000000unym`. A bare number counts base units.
#[derive(Clone, Copy, Debug)]
pub(super) struct Amount {
    units: u64,
    has_unit: bool,
}

impl Amount {
    /// In base units. People are told what a bare number is, since they often mean whole tokens.
    pub(super) fn units(self) -> u64 {
        let Self { units, has_unit } = self;
        if !has_unit && units > 0 {
            let whole = Decimal::from_ratio(units, 1_000_000_u64);
            tracing::warn!("a number without a unit is in unym, so {units} is {whole}nym");
        }
        units
    }
}

impl FromStr for Amount {
    type Err = AmountError;

    fn from_str(text: &str) -> Result<Self, AmountError> {
        // `init` need not know the network.
        let chain = ChainDetails::nyx();
        let (number, unit) = split_amount(text)?;
        let (denom, exponent) = chain.unit(unit.unwrap_or(&chain.mix_denom.base));
        if denom != chain.mix_denom.base {
            return Err(AmountError::Unit);
        }
        let units = u64::try_from(base_units(number, exponent, Notation::Plain)?).map_err(|_| AmountError::TooLarge)?;
        Ok(Self { units, has_unit: unit.is_some() })
    }
}

#[cfg(test)]
mod tests {
    use super::{Amount, AmountError};

    #[test]
    fn an_amount_without_a_unit_counts_base_units() {
        let read = |text: &str| text.parse::<Amount>().map(Amount::units);
        for (text, units) in [("150nym", 150_000_000), ("1.5 NYM", 1_500_000), ("150unym", 150), ("150", 150), ("0", 0)]
        {
            assert_eq!(read(text), Ok(units), "{text}");
        }
        assert_eq!(read("150nyx"), Err(AmountError::Unit));
        assert_eq!(read("20000000000000nym"), Err(AmountError::TooLarge));
    }
}
