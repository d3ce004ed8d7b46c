//! `config.toml` of a nym-api (`docs/protocol/nym-api.md` §1.3, §1.4).
//!
//! An empty string means "none" for URLs, secrets and `metrics_address`; durations are human-readable. Unknown keys are
//! warned of, so that a file of another release still starts; a misspelt one is an error.

mod directory;
mod ecash;
mod history;
mod monitor;
mod options;
pub(crate) mod paths;
mod priority;
mod purchases;
mod rewarding;
mod share_backup;
mod validator_rewarder;
mod validators;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub use directory::{DescribeCache, DescribeCacheDebug};
pub use ecash::{EcashDebug, EcashPaths, EcashSigner};
pub use history::HistorySettings;
pub use monitor::{MonitorDebug, NetworkMonitor};
pub use nym_admission::AddressRange;
pub use nym_files::Secret;
use nym_files::settings::{self, SettingsError, wipe};
use nym_files::{FileError, Reach, empty_is_none, folder_of, write_private};
pub use options::Options;
pub use priority::Priority;
pub use purchases::MonitorPurchases;
pub use rewarding::{Rewarding, RewardingDebug};
use serde::{Deserialize, Serialize};
pub use share_backup::ShareBackup;
use url::Url;
pub use validator_rewarder::ValidatorRewarding;
use zeroize::Zeroizing;

use crate::format;

/// Names in upstream's older files, with those that replaced them.
const EARLIER: [(&str, &str); 3] =
    [("coconut_signer", "ecash_signer"), ("coconut_key_path", "ecash_key_path"), ("topology_cacher", "describe_cache")];
/// What earlier releases wrote as `local_validator` where none was named.
const PRESUMED_NODE: &str = "http://localhost:26657/";
/// A longer pause is a slip, such as `1M`, which is a month.
const SLOWEST_POLLING: Duration = Duration::from_secs(86_400);

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// `init` was already run.
    #[error("{path} exists already: run with it, or choose another --id")]
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// The file does not parse.
    #[error("{path}: {reason}")]
    Syntax {
        /// The file.
        path: PathBuf,
        /// What is wrong and where.
        reason: String,
    },
    /// Settings that exclude each other or lack something.
    #[error("{0}")]
    Invalid(String),
}

impl From<SettingsError> for ConfigError {
    fn from(error: SettingsError) -> Self {
        match error {
            SettingsError::File(error) => Self::File(error),
            SettingsError::Syntax { path, reason } => Self::Syntax { path, reason },
        }
    }
}

/// Everything a nym-api is told at its start, besides the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Config {
    /// Identity and addresses.
    pub base: Base,
    /// In-process network monitor.
    pub network_monitor: NetworkMonitor,
    /// Where nodes' performance and the ecash state are stored.
    pub node_status_api: NodeStatusApi,
    /// What nodes say of themselves.
    #[serde(alias = "topology_cacher")]
    pub describe_cache: DescribeCache,
    /// Epoch operations.
    pub rewarding: Rewarding,
    /// Payments to validators and signers.
    pub validator_rewarder: ValidatorRewarding,
    /// The ecash signer and dealer.
    #[serde(alias = "coconut_signer")]
    pub ecash_signer: EcashSigner,
}

/// Identity and addresses.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Base {
    /// Name of this instance; its folder is named after it.
    pub id: String,
    /// The network's env file, where neither arguments nor the environment name one; empty for none.
    pub network_env_file: PathBuf,
    /// CometBFT RPC of the signer's own node; without one the network's is asked, and believed.
    #[serde(with = "empty_is_none")]
    pub local_validator: Option<Url>,
    /// Whether `local_validator` may be no choice: earlier releases wrote it into every file, and asked another node.
    #[serde(skip)]
    pub local_validator_is_presumed: bool,
    /// CometBFT RPC of a node that somebody else runs. Deposits, keys in service and proposals count only where both nodes
    /// say the same. Further URLs are its fallbacks, in the order in which they are tried.
    #[serde(with = "validators")]
    pub second_validator: Vec<Url>,
    /// Where HTTP is served.
    pub bind_address: SocketAddr,
    /// Where `/metrics` is served; without an address of its own, beside everything else and only with the token.
    #[serde(with = "empty_is_none")]
    pub metrics_address: Option<SocketAddr>,
    /// Reverse proxies in front of this signer: they speak for many, so that they have no share of connections and requests as
    /// other addresses do. Who is behind them is read from `X-Forwarded-For`.
    pub reverse_proxies: Vec<AddressRange>,
    /// Whether the explorer is served at `/explorer/`. Browsers then ask the network's node, which `/v1/network/details` names.
    pub explorer: bool,
    /// Token that opens the utility routes, `/metrics` at `bind_address`, and the issuance of ticketbooks that have not expired.
    #[serde(with = "empty_is_none")]
    pub utility_routes_bearer: Option<Secret>,
    /// Account that signs transactions.
    #[serde(with = "empty_is_none")]
    pub mnemonic: Option<Secret>,
    /// Whether time is the chain's block time instead of the system's: for chains under time control.
    pub chain_time: bool,
    /// Files.
    pub storage_paths: BasePaths,
}

/// Files of [`Base`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Default)]
#[serde(default)]
pub struct BasePaths {
    /// Snapshots that a restart serves from.
    pub persistent_cache_directory: PathBuf,
    /// ed25519 identity, secret.
    pub private_identity_key_file: PathBuf,
    /// ed25519 identity, public.
    pub public_identity_key_file: PathBuf,
}

/// The database.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeStatusApi {
    /// Files.
    pub storage_paths: DatabasePath,
}

/// Files of [`NodeStatusApi`].
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DatabasePath {
    /// SQLite file.
    pub database_path: PathBuf,
}

impl Default for Base {
    fn default() -> Self {
        Self {
            id: "default".into(),
            network_env_file: PathBuf::new(),
            local_validator: None,
            local_validator_is_presumed: false,
            second_validator: Vec::new(),
            bind_address: SocketAddr::from(([0, 0, 0, 0], 8000)),
            metrics_address: None,
            reverse_proxies: nym_admission::localhost().into(),
            explorer: false,
            utility_routes_bearer: None,
            mnemonic: None,
            chain_time: false,
            storage_paths: BasePaths::default(),
        }
    }
}

impl std::fmt::Debug for Base {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Base")
            .field("id", &self.id)
            .field("local_validator", &self.local_validator.as_ref().map(Url::as_str))
            .field("bind_address", &self.bind_address)
            .field("chain_time", &self.chain_time)
            .finish_non_exhaustive()
    }
}

impl Default for Config {
    fn default() -> Self {
        Self::in_folder("default", &default_folder("default"))
    }
}

impl Config {
    /// A configuration whose files all lie under `folder`: `config/config.toml` and `data/…`.
    pub fn in_folder(id: &str, folder: &Path) -> Self {
        let data = folder.join("data");
        Self {
            base: Base {
                id: id.into(),
                storage_paths: BasePaths {
                    persistent_cache_directory: data.join(".cache"),
                    private_identity_key_file: data.join("private_identity.pem"),
                    public_identity_key_file: data.join("public_identity.pem"),
                },
                ..Base::default()
            },
            network_monitor: NetworkMonitor::default(),
            node_status_api: NodeStatusApi { storage_paths: DatabasePath { database_path: data.join("db.sqlite") } },
            describe_cache: DescribeCache::default(),
            rewarding: Rewarding::default(),
            validator_rewarder: ValidatorRewarding::default(),
            ecash_signer: EcashSigner {
                enabled: false,
                announce_address: None,
                storage_paths: EcashPaths {
                    dkg_persistent_state_path: data.join("dkg_persistent_state.json"),
                    ecash_key_path: data.join("coconut.pem"),
                    decryption_key_path: data.join("dkg_decryption_key.pem"),
                    public_key_with_proof_path: data.join("dkg_public_key_with_proof.pem"),
                },
                debug: EcashDebug::default(),
            },
        }
    }

    /// Reads a file. If it is `config/config.toml` in a folder that was moved or copied, the paths follow the folder.
    ///
    /// # Errors
    /// [`ConfigError::File`], also if it has a newer format; [`ConfigError::Syntax`].
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        Ok(Self::load_noting_base(path)?.0)
    }

    /// Also returns whether the file has a `[base]` section.
    pub(crate) fn load_noting_base(path: &Path) -> Result<(Self, bool), ConfigError> {
        format::check_config_format(path)?;
        let settings::Settings { values: mut config, written, unknown } = settings::load::<Self>(path, &EARLIER)?;
        // Files of other releases have more keys than this one reads. A misspelt one is a mistake.
        if let Some(misspelt) = unknown.iter().find(|unknown| unknown.meant.is_some()) {
            return Err(ConfigError::Syntax { path: path.to_owned(), reason: misspelt.to_string() });
        }
        match &unknown[..] {
            [] => {}
            [one] => tracing::warn!("{}: {one}", path.display()),
            many => {
                let names: Vec<_> = many.iter().map(|unknown| nym_files::shorten(&unknown.name, 80)).collect();
                tracing::warn!("{}: these settings have no effect: {}", path.display(), names.join(", "));
            }
        }
        let has = |key: &str| written.get("base").is_some_and(|base| base.get(key).is_some());
        // Upstream's files have the same default and mean it. They lack `chain_time`.
        let is_of_first_release = has("chain_time") && !has("second_validator");
        paths::resolve(&mut config, path, &written);
        let presumed = config.base.local_validator.as_ref().is_some_and(|url| url.as_str() == PRESUMED_NODE);
        config.base.local_validator_is_presumed = presumed && is_of_first_release;
        Ok((config, written.get("base").is_some()))
    }

    /// Records where the relative paths in `file`, from which this was loaded, and in the options lead.
    pub fn record_relative_paths(&self, file: &Path) {
        paths::record_relative(file, self);
    }

    /// Writes a file that only its owner may read, since it holds the mnemonic.
    ///
    /// # Errors
    /// [`ConfigError::File`].
    pub fn store(&self, path: &Path) -> Result<(), ConfigError> {
        format::check_config_format(path)?;
        let invalid = |error: toml::ser::Error| ConfigError::Invalid(error.to_string());
        let mut written = toml::Table::try_from(self).map_err(invalid)?;
        if self.base.local_validator_is_presumed {
            // That it is missing says that the other is no choice of anybody's.
            written
                .get_mut("base")
                .and_then(toml::Value::as_table_mut)
                .and_then(|base| base.remove("second_validator"));
        }
        let text = toml::to_string(&written).map_err(invalid)?;
        written.iter_mut().for_each(|(_, value)| wipe(value));
        write_private(path, Zeroizing::new(text).as_bytes())?;
        Ok(format::CONFIG.record(folder_of(path))?)
    }

    /// Where sheets and audits of epochs are kept: beside the database.
    pub fn epochs_folder(&self) -> PathBuf {
        self.node_status_api.storage_paths.database_path.with_file_name("epochs")
    }

    /// Whether a service can run with it.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] saying what to set.
    pub fn check(&self) -> Result<(), ConfigError> {
        if (self.ecash_signer.enabled || self.rewarding.enabled || self.validator_rewarder.enabled)
            && self.base.mnemonic.is_none()
        {
            let advice = "set base.mnemonic, NYMAPI_MNEMONIC_ARG or the systemd credential `mnemonic`";
            return Err(ConfigError::Invalid(format!("a signer needs an account: {advice}")));
        }
        self.check_settings()
    }

    /// Whether the settings fit each other. The account's words may be kept elsewhere.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] saying what to set.
    pub fn check_settings(&self) -> Result<(), ConfigError> {
        let invalid = |reason: &str| Err(ConfigError::Invalid(reason.into()));
        let signer = &self.ecash_signer;
        if signer.enabled && signer.announce_address.is_none() {
            return invalid("a signer must be reachable: set ecash_signer.announce_address to its public URL");
        }
        if self.base.metrics_address == Some(self.base.bind_address) && self.base.bind_address.port() != 0 {
            return invalid(
                "base.metrics_address equals base.bind_address: choose another port, or \"\" to serve both on one",
            );
        }
        if signer.debug.maximum_size_of_data_request < 50 {
            return invalid("ecash_signer.debug.maximum_size_of_data_request must be at least 50");
        }
        if signer.debug.verification_batch == 0 {
            return invalid("ecash_signer.debug.verification_batch must be at least 1");
        }
        self.check_urls()?;
        self.check_polling_rates()?;
        self.validator_rewarder.fault().map_or(Ok(()), invalid)
    }

    /// No error repeats a URL, which may hold a password.
    fn check_urls(&self) -> Result<(), ConfigError> {
        const ANNOUNCED: &str = "ecash_signer.announce_address";
        let invalid = |key: &str, advice: &str| ConfigError::Invalid(format!("{key} cannot be used: {advice}"));
        let announced = self.ecash_signer.announce_address.as_ref();
        let own = self.base.local_validator.iter().map(|url| ("base.local_validator", url));
        let nodes = own.chain(self.base.second_validator.iter().map(|url| ("base.second_validator", url)));
        for (key, url) in nodes.chain(announced.map(|url| (ANNOUNCED, url))) {
            http_url(url.as_str()).map_err(|advice| invalid(key, advice))?;
        }
        match announced {
            Some(url) if !url.username().is_empty() || url.password().is_some() => {
                Err(invalid(ANNOUNCED, "it is published on the chain, so leave out the user name and password"))
            }
            Some(url) if Reach::of_url(url) == Reach::Nobody => {
                Err(invalid(ANNOUNCED, "nobody can reach it; give one public URL, such as https://signer.example/"))
            }
            _ => Ok(()),
        }
    }

    fn check_polling_rates(&self) -> Result<(), ConfigError> {
        let signer = &self.ecash_signer.debug;
        for (key, rate) in [
            ("ecash_signer.debug.dkg_contract_polling_rate", signer.dkg_contract_polling_rate),
            ("ecash_signer.debug.quorum_polling_rate", signer.quorum_polling_rate),
            ("ecash_signer.debug.spent_tickets_polling_rate", signer.spent_tickets_polling_rate),
            ("network_monitor.debug.exchange_rate", self.network_monitor.debug.exchange_rate),
            ("rewarding.debug.epoch_polling_rate", self.rewarding.debug.epoch_polling_rate),
            ("validator_rewarder.polling_rate", self.validator_rewarder.polling_rate),
        ] {
            if rate.is_zero() || rate > SLOWEST_POLLING {
                let advice = "write it like \"30s\" or \"1m\"; \"1M\" is a month";
                return Err(ConfigError::Invalid(format!("{key} must be above zero and at most a day: {advice}")));
            }
        }
        Ok(())
    }

    /// The validator rewarder's journal, beside the database. It is in no backup: an old one would pay again what was paid since.
    pub(crate) fn validator_rewards_file(&self) -> PathBuf {
        self.node_status_api.storage_paths.database_path.with_file_name("validator_rewards.json")
    }

    /// Folder of the monitors' reports and of the history of scores, beside the database.
    pub fn scores_folder(&self) -> PathBuf {
        self.node_status_api.storage_paths.database_path.with_file_name("scores")
    }

    /// Folder of the records of key generations: the configured file's name without its ending.
    pub fn dkg_folder(&self) -> PathBuf {
        self.ecash_signer.storage_paths.dkg_persistent_state_path.with_extension("")
    }

    /// File of the public parts of key generations.
    pub(crate) fn generations_file(&self) -> PathBuf {
        self.base.storage_paths.persistent_cache_directory.join("key_generations.json")
    }

    /// Where the directory of nodes is kept between runs.
    pub(crate) fn directory_file(&self) -> PathBuf {
        self.base.storage_paths.persistent_cache_directory.join("directory.json")
    }
}

/// Where an instance lives unless told otherwise: `$HOME/.nym/nym-api/<id>`.
pub fn default_folder(id: &str) -> PathBuf {
    std::env::var_os("HOME").map_or_else(|| PathBuf::from("."), PathBuf::from).join(".nym/nym-api").join(id)
}

/// Reads the URL of a server. `localhost:26657` is a URL, too: of the scheme `localhost`.
pub fn http_url(text: &str) -> Result<Url, &'static str> {
    // A URL of these schemes does not parse without a host.
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    url.ok_or("give a URL that begins with http:// or https://")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn a_written_file_reads_back_and_old_names_are_known() {
        let folder = tempfile::tempdir().unwrap();
        let mut config = Config::in_folder("one", folder.path());
        config.base.mnemonic = Some(Secret::new("abandon abandon art"));
        config.ecash_signer.announce_address = Some("https://signer.example/".parse().unwrap());
        config.ecash_signer.enabled = true;
        let path = folder.path().join("config/config.toml");
        config.store(&path).unwrap();
        assert_eq!(Config::load(&path).unwrap(), config);
        config.check().unwrap();

        let old = "[coconut_signer]\nenabled = true\nannounce_address = \"\"\n[coconut_signer.debug]\n\
                   dkg_contract_polling_rate = \"1m 30s\"\n[coconut_signer.storage_paths]\ncoconut_key_path = \"k.pem\"\n";
        std::fs::write(&path, old).unwrap();
        let read = Config::load(&path).unwrap();
        assert_eq!(read.ecash_signer.debug.dkg_contract_polling_rate, Duration::from_secs(90));
        assert_eq!(read.ecash_signer.storage_paths.ecash_key_path, folder.path().join("k.pem"));
        assert!(read.check().unwrap_err().to_string().contains("base.mnemonic"));

        std::fs::write(&path, "[base]\nsecond_validater = \"https://rpc.example/\"\n").unwrap();
        let error = Config::load(&path).unwrap_err().to_string();
        assert!(error.contains("write base.second_validator"), "{error}");
    }

    #[test]
    fn a_misspelt_key_is_named_with_the_right_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.toml");
        for (text, meant) in [
            ("[base]\nmetric_address = \"127.0.0.1:8001\"", "base.metrics_address"),
            ("[base]\nreverse-proxies = []", "base.reverse_proxies"),
            ("[base]\nsecondValidator = \"\"", "base.second_validator"),
            ("[coconut_signer.debug]\nminimum_balanse = 3", "coconut_signer.debug.minimum_balance"),
            ("[ecash_singer]\nenabled = true", "ecash_signer"),
        ] {
            std::fs::write(&path, text).unwrap();
            let words = Config::load(&path).unwrap_err().to_string();
            assert!(words.contains(&format!("write {meant},")), "{text}: {words}");
        }
    }

    #[test]
    fn urls_and_polling_rates_that_cannot_work_are_refused_by_name() {
        let check = |key: &str, value: &str| {
            let config: Config = toml::from_str(&format!("{key} = {value}")).unwrap();
            config.check_settings().map_err(|error| error.to_string())
        };
        let (announced, rate) = ("ecash_signer.announce_address", "ecash_signer.debug.quorum_polling_rate");
        for (key, value, advice) in [
            ("base.local_validator", "'localhost:26657'", "begins with http://"),
            ("base.second_validator", "['https://a.example', 'b.example:443']", "begins with http://"),
            (announced, "'ftp://signer.example/'", "begins with http://"),
            (announced, "'https://user:zebra@signer.example/'", "password"),
            (announced, "'http://0.0.0.0:8000'", "nobody can reach"),
            (announced, "'http://[::]:8000'", "nobody can reach"),
            (rate, "'0s'", "above zero"),
            ("rewarding.debug.epoch_polling_rate", "'1M'", "is a month"),
        ] {
            let error = check(key, value).unwrap_err();
            assert!(error.starts_with(key) && error.contains(advice) && !error.contains("zebra"), "{error}");
        }
        for (key, value) in [
            ("base.local_validator", "'https://user:zebra@rpc.example/'"),
            (announced, "'http://127.0.0.1:8000'"),
            (announced, "'http://10.0.0.7:8000'"),
            (rate, "'1h'"),
        ] {
            assert_eq!(check(key, value), Ok(()), "{value}");
        }
    }

    /// Keys of nym-api 1.1.79 and of its predecessors (`docs/protocol/nym-api.md` §1.4).
    #[test]
    fn files_of_other_releases_are_read() {
        let published = "
            [base]\nid = 'a'\nlocal_validator = 'http://localhost:26657'\nbind_address = '0.0.0.0:8000'\nmnemonic = ''
            [base.storage_paths]\nprivate_identity_key_file = 'a'\npublic_identity_key_file = 'b'
            [performance_provider]\nuse_performance_contract_data = false\n[performance_provider.debug]\nmax_epoch_entries_to_retain = 1
            [network_monitors_cache]\ntime_to_live = '30m'\n[node_families_cache.debug]\ncaching_interval = '10m'
            [network_monitor]\nenabled = false\n[network_monitor.storage_paths]\ncredentials_database_path = 'a'
            [network_monitor.debug]\nmin_mixnode_reliability = 50\nrun_interval = '15m'\ntest_routes = 3
            [mixnet_contract_cache.debug]\ncaching_interval = '3m'\n[node_status_api]\ndatabase_path = 'a'
            [node_status_api.storage_paths]\ndatabase_path = 'a'\n[node_status_api.debug]\ncaching_interval = '5m'
            [topology_cacher.debug]\ncaching_interval = '5m'
            [contracts_info_cache]\ntime_to_live = '1h'\n[circulating_supply_cacher]\nenabled = true
            [rewarding]\nenabled = false\n[rewarding.debug]\nminimum_interval_monitor_threshold = 60
            [signers_cache]\nenabled = true\n[signers_cache.debug]\nrefresh_interval = '10m'
            [ecash_signer]\nenabled = false\nannounce_address = ''\n[ecash_signer.storage_paths]\ncoconut_key_path = 'k'
            dkg_persistent_state_path = 'a'\ndecryption_key_path = 'b'\npublic_key_with_proof_path = 'c'
            [ecash_signer.debug]\ndkg_contract_polling_rate = '30s'\nmaximum_size_of_data_request = 100";
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.toml");
        std::fs::write(&path, published).unwrap();
        Config::load(&path).unwrap();
    }

    /// Earlier releases wrote it where nothing was chosen, so such a file does not say whether there is a node.
    #[test]
    fn a_node_that_is_named_is_a_choice_unless_an_earlier_release_wrote_it() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.toml");
        let read = |text: &str| {
            std::fs::write(&path, text).unwrap();
            let base = Config::load(&path).unwrap().base;
            (base.local_validator.map(|url| url.to_string()), base.local_validator_is_presumed)
        };
        let local = Some("http://localhost:26657/".to_owned());
        let upstream = "[base]\nlocal_validator = \"http://localhost:26657\"\n";
        assert_eq!(read(upstream), (local.clone(), false));
        assert_eq!(read(&format!("{upstream}chain_time = false\n")), (local.clone(), true));
        // A copy for another machine says no more than the original.
        let copied = Config::load(&path).unwrap();
        copied.store(&path).unwrap();
        assert!(Config::load(&path).unwrap().base.local_validator_is_presumed);
        let chosen =
            "[base]\nlocal_validator = \"http://localhost:26657\"\nsecond_validator = \"\"\nchain_time = false\n";
        assert_eq!(read(chosen), (local, false));
        let other = Some("http://10.0.0.7:26657/".to_owned());
        assert_eq!(read("[base]\nlocal_validator = \"http://10.0.0.7:26657\"\n"), (other, false));
        assert_eq!(read("[base]\nlocal_validator = \"\"\n"), (None, false));
    }

    #[test]
    fn secrets_show_neither_in_debug_output_nor_in_errors() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("config.toml");
        std::fs::write(&path, "[base]\nmnemonic = \"abandon zebra\" x\n").unwrap();
        let error = Config::load(&path).unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("zebra"), "{error}");
        let mut config = Config::in_folder("one", folder.path());
        config.base.mnemonic = Some(Secret::new("abandon zebra"));
        config.base.utility_routes_bearer = Some(Secret::new("token"));
        let shown = format!("{config:?}");
        assert!(!shown.contains("zebra") && !shown.contains("token"), "{shown}");
    }
}
