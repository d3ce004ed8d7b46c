//! `config/config.toml` of a node, with the names of the published one (5.6). An empty text and port 0 mean that nothing is set.

mod file;

use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::bail;
pub(super) use file::{edit, extra_file};
use nym_admission::AddressRange;
use nym_files::settings::{self, SettingsError};
use nym_files::{Secret, check_host, country, empty_is_none, quote};
use nym_node::{About, Config, Mode, NodeFiles, Shown};
use nym_node_requests::NodeDescription;
use nym_topology::ChainSource;
use serde::{Deserialize, Serialize};
use url::Url;

use super::exits::Providers;
use super::upstream::Review;
use super::vpn::{Bridge, Lp, Wireguard};

/// Where a node describes itself unless told otherwise. Who bonds it names no port then.
pub(super) const USUAL_HTTP_PORT: u16 = 8080;

/// Between two looks whether an epoch has begun.
const LOOK: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Settings {
    pub(super) modes: Modes,
    pub(super) host: Host,
    pub(super) mixnet: Mixnet,
    pub(super) http: Http,
    pub(super) gateway_tasks: GatewayTasks,
    pub(super) service_providers: Providers,
    pub(super) wireguard: Wireguard,
    pub(super) lp: Lp,
    pub(super) bridge: Bridge,
    pub(super) verloc: Verloc,
    pub(super) directory: Directory,
    pub(super) debug: Debugging,
    #[serde(skip)]
    pub(super) files: NodeFiles,
    #[serde(skip)]
    pub(super) review: Review,
}

/// Latency measurements between nodes, which are off without an address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Verloc {
    #[serde(with = "empty_is_none")]
    pub(super) bind_address: Option<SocketAddr>,
    pub(super) announce_port: u16,
}

/// Publishing to upstream's directory contract, on a network that has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Directory {
    pub(super) enabled: bool,
}

/// What it does with packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Modes {
    pub(super) mixnode: bool,
    pub(super) entry: bool,
    pub(super) exit: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Host {
    pub(super) public_ips: Vec<IpAddr>,
    #[serde(with = "empty_is_none")]
    pub(super) hostname: Option<String>,
    #[serde(with = "empty_is_none")]
    pub(super) location: Option<String>,
    pub(super) accepted_operator_terms_and_conditions: bool,
    #[serde(with = "empty_is_none")]
    pub(super) announced_version: Option<String>,
    pub(super) follow_network_version: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Mixnet {
    pub(super) bind_address: SocketAddr,
    pub(super) announce_port: u16,
    pub(super) nym_api_urls: Vec<Url>,
    pub(super) nyxd_urls: Vec<Url>,
    /// They come after `nyxd_urls`, or after the env file's endpoints.
    pub(super) nyxd_fallback_urls: Vec<Url>,
    /// The registry of nodes on the chain; published nodes have it in the program.
    #[serde(with = "empty_is_none")]
    pub(super) mixnet_contract_address: Option<String>,
    /// Lists the monitors that test packets are forwarded to.
    #[serde(with = "empty_is_none")]
    pub(super) network_monitors_contract_address: Option<String>,
    /// Packets that the node sends to itself; 0 for none.
    pub(super) loops_per_minute: u32,
    pub(super) debug: MixnetDebugging,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct MixnetDebugging {
    /// Links to other nodes are not encrypted.
    pub(super) unsafe_disable_noise: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Http {
    pub(super) bind_address: SocketAddr,
    #[serde(with = "empty_is_none")]
    pub(super) access_token: Option<Secret>,
    /// A folder that is served at `/`.
    pub(super) landing_page_assets_path: PathBuf,
    pub(super) expose_system_info: bool,
    pub(super) expose_system_hardware: bool,
    pub(super) expose_crypto_hardware: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct GatewayTasks {
    pub(super) enforce_zk_nyms: bool,
    pub(super) ws_bind_address: SocketAddr,
    pub(super) announce_ws_port: u16,
    pub(super) announce_wss_port: u16,
    /// Reverse proxies whose `X-Forwarded-For` is believed.
    pub(super) trusted_proxies: Vec<AddressRange>,
    /// The account that receives ticket payouts, if not the node's own.
    #[serde(with = "empty_is_none")]
    pub(super) payee: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Debugging {
    /// It belongs to a test network: packets may go to any address that is not of the public internet.
    pub(super) testnet: bool,
    /// Tickets go by the time of the chain's blocks, whose clock may be moved. Only with `testnet`.
    pub(super) chain_time: bool,
    /// Take tickets as clients up to 1.21 make them, which can be forged and are never paid. Only with `testnet`.
    pub(super) accept_payments_without_coin_index_proof: bool,
    /// Between two looks whether an epoch has begun; 0 for the usual 30 s.
    pub(super) epoch_check_interval_ms: u64,
    /// Bytes that the VPN gives for a ticket; 0 for what it is worth. Only with `testnet`.
    pub(super) vpn_ticket_bytes: u64,
}

impl Default for Directory {
    fn default() -> Self {
        Self { enabled: true }
    }
}

impl Default for Modes {
    fn default() -> Self {
        Self { mixnode: true, entry: true, exit: false }
    }
}

impl Default for Mixnet {
    fn default() -> Self {
        Self {
            bind_address: everywhere(1789),
            announce_port: 0,
            nym_api_urls: Vec::new(),
            nyxd_urls: Vec::new(),
            nyxd_fallback_urls: Vec::new(),
            mixnet_contract_address: None,
            network_monitors_contract_address: None,
            loops_per_minute: 60,
            debug: MixnetDebugging::default(),
        }
    }
}

impl Default for Http {
    fn default() -> Self {
        Self {
            bind_address: everywhere(USUAL_HTTP_PORT),
            access_token: None,
            landing_page_assets_path: PathBuf::new(),
            expose_system_info: true,
            expose_system_hardware: true,
            expose_crypto_hardware: true,
        }
    }
}

impl Default for GatewayTasks {
    fn default() -> Self {
        Self {
            enforce_zk_nyms: false,
            ws_bind_address: everywhere(9000),
            announce_ws_port: 0,
            announce_wss_port: 0,
            trusted_proxies: nym_admission::localhost().into(),
            payee: None,
        }
    }
}

/// A port, if one is set.
pub(super) fn port(port: u16) -> Option<u16> {
    (port != 0).then_some(port)
}

pub(super) fn everywhere(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv6Addr::UNSPECIFIED, port))
}

/// Reads `description.toml`, if there is one, and warns of unknown keys.
pub(super) fn description(files: &NodeFiles) -> Result<NodeDescription, SettingsError> {
    let file = files.path("description.toml");
    if !file.exists() {
        return Ok(NodeDescription::default());
    }
    let read = settings::load(&file, &[])?;
    for key in read.unknown {
        tracing::warn!("{}: {key}", file.display());
    }
    Ok(read.values)
}

impl Host {
    /// What is wrong with the location, the hostname and the announced version. A node can run with any of these mistakes.
    pub(super) fn mistakes(&self) -> impl Iterator<Item = String> {
        let location =
            |text: &str| country(text).err().map(|error| format!("invalid location {}: {error}", quote(text)));
        let hostname =
            |text: &str| check_host(text).err().map(|error| format!("invalid hostname {}: {error}", quote(text)));
        let version = self.announced_version.as_deref().filter(|text| semver::Version::parse(text).is_err());
        let version = version
            .map(|text| format!("invalid announced version {}: write it as 1.37.0, or the score is 0", quote(text)));
        self.location
            .as_deref()
            .and_then(location)
            .into_iter()
            .chain(self.hostname.as_deref().and_then(hostname))
            .chain(version)
    }
}

impl Settings {
    /// Replaces the two combinations that only upstream's program has. For one run: the file keeps them.
    pub(super) fn adapt_modes(&mut self) {
        let (modes, warnings) = (&mut self.modes, &mut self.review.warnings);
        if modes.exit && !modes.entry {
            modes.entry = true;
            warnings.push("exits run only in a gateway, so this node also takes clients".to_owned());
        }
        if self.wireguard.enabled && !modes.entry {
            self.wireguard.enabled = false;
            warnings.push("wireguard.enabled has no effect in a mixnode".to_owned());
        }
    }

    /// Takes the contracts and the exit policy from the network.
    pub(super) fn follow(&mut self, network: &nym_network::Network) {
        let contracts = &network.details.contracts;
        self.service_providers.complete(network);
        self.mixnet.mixnet_contract_address.clone_from(&contracts.mixnet_contract_address);
        self.mixnet.network_monitors_contract_address.clone_from(&contracts.network_monitors_contract_address);
    }

    /// Upstream's client database, if the node's folder has one.
    pub(super) fn upstream_database(&self) -> Option<PathBuf> {
        Some(self.files.path("clients.sqlite")).filter(|file| file.exists())
    }

    /// What its owner bonds it with: a name if it has one.
    pub(super) fn bonded_host(&self) -> Option<String> {
        self.host.hostname.clone().or_else(|| self.host.public_ips.first().map(ToString::to_string))
    }

    /// The exits that run in it, with their policy.
    pub(super) fn exits(&self) -> anyhow::Result<Vec<nym_exits::Exit>> {
        if !self.modes.entry && (self.modes.exit || !self.service_providers.exits.is_empty()) {
            bail!(nym_node::NodeError::ExitWithoutGateway);
        }
        self.service_providers.exits(self.modes.exit, &self.host.public_ips)
    }

    /// What the node is told, except for its exits, its VPN, its accounts and its network.
    pub(super) fn config(self) -> anyhow::Result<Config> {
        let upstream_database = self.upstream_database();
        let Self { modes, host, mixnet, http, gateway_tasks, verloc, debug, files, review, .. } = self;
        let data = files.folder();
        let mode = match modes {
            Modes { mixnode: true, entry: true, .. } => Mode::Auto,
            Modes { mixnode: true, .. } => Mode::Mixnode,
            Modes { entry: true, .. } => Mode::EntryGateway,
            _ => bail!("no mode is enabled: set modes.mixnode or modes.entry, or pass --mode"),
        };
        let contract = mixnet.mixnet_contract_address.filter(|_| !mixnet.nyxd_urls.is_empty());
        let monitors = mixnet.network_monitors_contract_address.as_deref();
        let chain = contract.map(|contract| ChainSource::new(mixnet.nyxd_urls, &contract, monitors)).transpose()?;
        Ok(Config {
            public_ips: host.public_ips,
            hostname: host.hostname,
            mixnet_address: mixnet.bind_address,
            http_address: http.bind_address,
            clients_address: gateway_tasks.ws_bind_address,
            clients_file: Some(data.join("clients.redb")),
            nym_apis: mixnet.nym_api_urls,
            chain,
            topology_file: Some(data.join("topology.json")),
            look: match debug.epoch_check_interval_ms {
                0 => LOOK,
                milliseconds => Duration::from_millis(milliseconds),
            },
            encrypts_links: !mixnet.debug.unsafe_disable_noise,
            loops_per_minute: mixnet.loops_per_minute,
            local: debug.testnet,
            about: About {
                words: description(&files)?,
                location: host.location.and_then(|text| country(&text).ok()).map(str::to_owned),
                accepted_terms: host.accepted_operator_terms_and_conditions,
                mix_port: port(mixnet.announce_port),
                ws_port: port(gateway_tasks.announce_ws_port),
                wss_port: port(gateway_tasks.announce_wss_port),
                shown: Shown {
                    system: http.expose_system_info,
                    hardware: http.expose_system_hardware,
                    crypto: http.expose_crypto_hardware,
                },
                access_token: http.access_token,
            },
            trusted_proxies: gateway_tasks.trusted_proxies,
            upstream_database,
            verloc_address: verloc.bind_address,
            verloc_port: port(verloc.announce_port),
            landing_page: Some(http.landing_page_assets_path).filter(|path| !path.as_os_str().is_empty()),
            upgrade_mode: review.upgrade_mode,
            announced_version: host.announced_version,
            follows_network_version: host.follow_network_version,
            ..Config::local(mode)
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn what_is_written_is_read_and_what_is_misspelt_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("config/config.toml");
        let mut settings = Settings::default();
        settings.host.public_ips = vec!["203.0.113.7".parse().unwrap()];
        settings.http.access_token = Some(Secret::new("zebra"));
        settings.store(&file).unwrap();
        assert_eq!(Settings::load(&file, "".as_ref()).unwrap(), settings);

        let text = std::fs::read_to_string(&file).unwrap().replace("announce_port", "anounce_port");
        std::fs::write(&file, text).unwrap();
        let error = Settings::load(&file, folder.path()).unwrap_err().to_string();
        assert!(error.contains("there is no key mixnet.anounce_port: write mixnet.announce_port"), "{error}");
    }

    #[test]
    fn files_of_the_published_node_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("config.toml");
        let published = "id = 'a'\n[modes]\nmixnode = false\nentry = true\nexit = false\n[host]\npublic_ips = ['203.0.113.7']\n\
                         hostname = ''\nlocation = 'PL'\n[mixnet]\nbind_address = '[::]:1789'\nannounce_port = 0\n\
                         nym_api_urls = ['https://api.example/']\nnyxd_urls = ['https://rpc.example/']\n[mixnet.debug]\n\
                         maximum_forward_packet_delay = '10s'\n[http]\nbind_address = '[::]:8080'\naccess_token = ''\n\
                         [verloc]\nbind_address = '[::]:1790'\n[gateway_tasks]\nenforce_zk_nyms = false\n";
        std::fs::write(&file, published).unwrap();
        let config = Settings::load(&file, folder.path()).unwrap().config().unwrap();
        assert_eq!((config.mode, config.about.location.as_deref()), (Mode::EntryGateway, Some("PL")));
    }
}
