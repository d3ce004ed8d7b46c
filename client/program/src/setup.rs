//! From options and a configuration to a client of the mixnet: what all commands share.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf, absolute};
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use clap::builder::BoolishValueParser;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_net::{RelayOptions, Route};
use nym_network::{ApiUrl, NetworkChoice, NetworkError, NymNetworkDetails, ValidatorDetails};
use nym_sdk::mixnet::{
    AddressBook, ExitWish, MixnetClient, MixnetClientBuilder, NodeIdentity, OnDiskPersistent, Recipient,
};
use nym_topology::{
    Entries, ExitStanding, Follower, HardcodedTopologyProvider, Node, Pool, Service, Settings, Sources, TlsPort,
    Topology,
};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use url::Url;

use crate::Global;
use crate::config::Config;
use crate::error::{Error, Result};

/// Gateways among which a near one is taken. Each of them sees the client's IP address.
const MEASURED: usize = 3;
const MEASURING: Duration = Duration::from_secs(10);
/// The near ones are the first to answer, until they have one in so many parts of the measured stake.
const NEAR: u64 = 4;

#[derive(Args, Default)]
#[command(next_help_heading = "Connection")]
pub struct Connection {
    /// Identity key of the gateway [default: the client's active gateway, or your entry; a new stored client draws one by stake]
    #[arg(short, long, alias = "gateway-id", value_name = "BASE58")]
    pub gateway: Option<NodeIdentity>,
    /// Choose a near one of your entries, or for a new stored client of three draws. Its address then hints at its location
    #[arg(long, conflicts_with = "gateway")]
    pub latency_based_selection: bool,
    /// Use only gateways that offer TLS (wss://). One that has signed such a port is always reached over TLS
    #[arg(long)]
    force_tls_gateway: bool,
    /// Allow entry and exit to share an operator or subnet, which lets one party link you to your traffic; for test networks
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true", value_parser = BoolishValueParser::new())]
    allow_related: Option<bool>,
    /// Stop instead of warning if a hop has less stake than the network's floor, or the stakes are unknown. Layers are checked
    /// in every epoch, and gateways when they are drawn
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    require_stake_floors: Option<bool>,
    /// Pay the gateway with the client's own ticketbooks (see the ecash command)
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    enabled_credentials_mode: Option<bool>,
    /// Pay the gateway from this ticketbook store (see nym-cli ecash)
    #[arg(long, value_name = "FILE")]
    credentials_store: Option<PathBuf>,
    /// Disable cover traffic: faster, but an observer of the connection can see when you send
    #[arg(long)]
    no_cover: bool,
    /// Override the network's nym-api URLs
    #[arg(long, value_delimiter = ',', value_name = "URL,…")]
    nym_apis: Vec<Url>,
    /// Override the network's chain RPC endpoints
    #[arg(long, value_delimiter = ',', value_name = "URL,…")]
    nyxd_urls: Vec<Url>,
    /// Topology file, for this run only; it becomes outdated when the nodes rotate their keys
    #[arg(long, hide = true)]
    custom_mixnet: Option<PathBuf>,
}

/// All that a client needs to connect.
pub struct Setup {
    pub config: Config,
    pub network: NymNetworkDetails,
    pub entries: Entries,
    pub storage: Option<OnDiskPersistent>,
    pub file_of_nodes: Option<PathBuf>,
}

impl Connection {
    /// What is given wins over the configuration.
    pub async fn setup(self, global: &Global, mut config: Config, storage: Option<OnDiskPersistent>) -> Result<Setup> {
        if let Some(store) = self.credentials_store.as_ref().filter(|store| matches!(store.try_exists(), Ok(false))) {
            let reason = format!("there is no store at {}; check the path, or see `nym-cli ecash`", store.display());
            return Err(Error::value("--credentials-store", reason));
        }
        let client = &mut config.client;
        if global.config_env_file.is_some() || global.network.is_some() {
            client.env_file = global.config_env_file.as_ref().map(absolute).transpose()?;
            client.network.clone_from(&global.network);
        }
        for (given, urls) in [(self.nym_apis, &mut client.nym_api_urls), (self.nyxd_urls, &mut client.nyxd_urls)] {
            if !given.is_empty() {
                *urls = given;
            }
        }
        client.gateway = self.gateway.map(|gateway| gateway.to_string()).or(client.gateway.take());
        client.force_tls |= self.force_tls_gateway;
        client.require_stake_floors = self.require_stake_floors.unwrap_or(client.require_stake_floors);
        client.allow_related = self.allow_related.unwrap_or(client.allow_related);
        client.no_cover |= self.no_cover;
        client.credentials_store =
            self.credentials_store.map(absolute).transpose()?.or(client.credentials_store.take());
        if let Some(pays) = self.enabled_credentials_mode {
            if pays && storage.is_none() && client.credentials_store.is_none() {
                return Err(Error::Usage(
                    "a client without --id has no ticketbooks of its own: give --credentials-store",
                ));
            }
            client.disabled_credentials_mode = !pays;
        }
        let network = match network(&config) {
            Err(Error::Network(NetworkError::NotChosen)) if self.custom_mixnet.is_some() => {
                NymNetworkDetails::new("custom")
            }
            Err(Error::Network(NetworkError::NotChosen)) => return Err(Error::NoNetwork),
            network => network?,
        };
        let entries = if self.custom_mixnet.is_some() { Entries::default() } else { Entries::of_user(&network) };
        let registered = storage.as_ref().map(OnDiskPersistent::registered_gateways).transpose()?.unwrap_or_default();
        let mut setup = Setup { network, entries, config, storage, file_of_nodes: self.custom_mixnet };
        if self.latency_based_selection && setup.config.client.gateway.is_none() && registered.is_empty() {
            setup.config.client.gateway = setup.choose_gateway(&[], true).await?;
        }
        Ok(setup)
    }
}

impl Setup {
    /// Without the storage.
    pub fn builder(&self) -> Result<MixnetClientBuilder> {
        let client = &self.config.client;
        let mut builder = MixnetClientBuilder::new_ephemeral()
            .network_details(self.network.clone().into())
            .debug_config(self.config.traffic()?)
            .with_entries(self.entries.clone())
            .force_tls(client.force_tls)
            .allow_related(client.allow_related)
            .require_stake_floors(client.require_stake_floors)
            .credentials_mode(!client.disabled_credentials_mode);
        if let Some(gateway) = &client.gateway {
            builder = builder.request_gateway(gateway.clone());
        }
        if let Some(store) = &client.credentials_store {
            builder = builder.with_ticket_store(store.clone());
        }
        if let Some(file) = &self.file_of_nodes {
            let nodes = HardcodedTopologyProvider::new_from_file(file).map_err(nym_files::failed("read", file))?;
            builder = builder.custom_topology_provider(Box::new(nodes));
        }
        Ok(builder)
    }

    pub async fn connect(&self) -> Result<MixnetClient> {
        Ok(match self.storage.clone() {
            Some(storage) => self.builder()?.set_storage(storage).build()?.connect_to_mixnet().await?,
            None => self.builder()?.build()?.connect_to_mixnet().await?,
        })
    }

    pub async fn resolve(&self, address_or_name: &str) -> Result<Recipient> {
        Ok(self.address_book().resolve(address_or_name).await?)
    }

    pub fn address_book(&self) -> AddressBook {
        AddressBook::via(self.network.clone(), self.entries.clone(), &self.route())
    }

    /// The way of this program's own requests.
    pub fn route(&self) -> Route {
        self.route_in(self.storage.as_ref().map(OnDiskPersistent::registrations_file))
    }

    /// The same through the entry of the client that has this file of `registrations`.
    pub(crate) fn route_in(&self, registrations: Option<&Path>) -> Route {
        let (folder, client) = (registrations.and_then(Path::parent).map(Path::to_owned), &self.config.client);
        let route = self.entries.route(
            &self.network,
            RelayOptions { folder, preferred: client.gateway.clone(), ..RelayOptions::default() },
        );
        route.restrict(client.force_tls);
        route
    }

    pub async fn topology(&self) -> Result<Arc<Topology>> {
        let sources = Sources::of(&self.network)?;
        let settings = Settings::for_client(&sources);
        Ok(Follower::new(sources, settings, &self.route())?.with_stakes().read().await?)
    }

    /// The exits that a SOCKS client is restricted to.
    pub async fn exit_wish(&self) -> Result<Option<ExitWish>> {
        let socks5 = &self.config.socks5;
        if socks5.provider_mix_address.is_none() && socks5.countries.is_empty() {
            return Ok(None);
        }
        Ok(Some(crate::socks5::selector(self).await?.into()))
    }

    /// The gateways that this client may use.
    pub fn gateways<'t>(&self, network: &'t Topology, except: &[NodeIdentity]) -> Result<Pool<&'t Node>> {
        let is_allowed = |node: &&Node| {
            (!self.config.client.force_tls || self.tls(network, node).is_some())
                && except.iter().all(|known| known.to_bytes() != node.identity)
        };
        let pool = network.pool(Service::MixnetEntry, self.config.traffic()?.topology.minimum_gateway_performance);
        Ok(pool.narrowed(is_allowed))
    }

    /// The `wss://` port of a gateway, if this client reaches it nowhere else.
    pub fn tls(&self, network: &Topology, gateway: &Node) -> Option<TlsPort> {
        if self.config.client.force_tls { gateway.tls() } else { network.required_tls(gateway) }
    }

    /// The identity of a gateway: of a stored client's own draws or else of the user's entries, the first, or the first that `is_near`.
    pub(crate) async fn choose_gateway(&self, except: &[NodeIdentity], is_near: bool) -> Result<Option<String>> {
        let network = self.topology().await?;
        let mut pool = self.gateways(&network, except)?;
        match pool.report().warning() {
            Some(warning) if self.config.client.require_stake_floors => {
                return Err(Error::Failed(format!(
                    "{warning}: wait, or accept that with --require-stake-floors false"
                )));
            }
            warning => warning.inspect(|warning| tracing::warn!("{warning}")),
        };
        if let Some(wish) = self.exit_wish().await? {
            pool = wish.entries(pool, &network, &self.entries, self.config.client.allow_related)?;
        }
        let mut order = if self.storage.is_some() {
            self.entries.own_order(&network, pool)
        } else {
            let mut order = self.entries.order(&network, pool);
            let (list, now) = self.entries.read();
            order.retain(|node| list.standing(&node.identity, now) == ExitStanding::Entry);
            order
        };
        order.truncate(MEASURED);
        if !is_near {
            return Ok(order.first().map(|node| base58(&node.identity)));
        }
        // Without a choice, the client takes its entry as it always does.
        if order.len() < 2 && self.storage.is_none() || order.is_empty() {
            return Ok(None);
        }
        self.entries.change(|list, now| order.iter().for_each(|node| list.note_contact(&node.identity, now)));
        let measured = order.iter().filter_map(|node| {
            let mut address = websocket(node)?;
            address.set_port(self.tls(&network, node).map_or(address.port(), |tls| tls.port));
            Some((node.node_id, network.stakes.of(&node.identity).unwrap_or(0), address))
        });
        let near = nearest(&Vec::from_iter(measured)).await?;
        Ok(order.iter().find(|node| near.contains(&node.node_id)).map(|node| base58(&node.identity)))
    }
}

/// Of gateways with their ID, stake and address. Counting stake keeps a cheap one from winning by being close.
async fn nearest(measured: &[(u32, u64, SocketAddr)]) -> Result<BTreeSet<u32>> {
    let calls = measured
        .iter()
        .map(async |&(node_id, stake, at)| (node_id, stake, timeout(MEASURING, TcpStream::connect(at)).await));
    let (mut calls, mut near) = (FuturesUnordered::from_iter(calls), BTreeSet::new());
    let mut missing = measured.iter().map(|(_, stake, _)| *stake).fold(0, u64::saturating_add).div_ceil(NEAR).max(1);
    while missing > 0
        && let Some((node_id, stake, call)) = calls.next().await
    {
        if matches!(call, Ok(Ok(_))) {
            near.insert(node_id);
            missing = missing.saturating_sub(stake.max(1));
        }
    }
    let silent = || Error::Connection(nym_sdk::Error::new_unsupported("no gateway accepts a connection"));
    Some(near).filter(|near| !near.is_empty()).ok_or_else(silent)
}

pub async fn listen(host: &str, port: u16) -> Result<TcpListener> {
    TcpListener::bind((host, port)).await.map_err(|reason| Error::Listen { address: format!("{host}:{port}"), reason })
}

/// Where a gateway takes `ws://`.
pub fn websocket(gateway: &Node) -> Option<SocketAddr> {
    Some(SocketAddr::new(*gateway.ip_addresses.first()?, gateway.entry.as_ref()?.ws_port))
}

pub fn base58(key: &[u8; 32]) -> String {
    bs58::encode(key).into_string()
}

fn network(Config { client, .. }: &Config) -> Result<NymNetworkDetails> {
    let choice = NetworkChoice {
        env_file: client.env_file.clone(),
        network: client.network.clone(),
        ..NetworkChoice::default()
    };
    let mut network = match choice.resolve(&nym_io::environment::variables()) {
        Err(NetworkError::NotChosen) if !client.nym_api_urls.is_empty() => {
            tracing::warn!(
                "only nym-apis are configured, so their list of nodes is not checked against a chain: pass an env file with -c"
            );
            NymNetworkDetails::new("custom")
        }
        network => network?.details,
    };
    let mut apis = client.nym_api_urls.clone();
    if apis.is_empty() {
        apis.extend(network.nym_apis().cloned());
    }
    if !client.nyxd_urls.is_empty() {
        let endpoints = client.nyxd_urls.iter().map(|url| ValidatorDetails::parse(url.as_str(), None, None));
        let (anchor, gateways) = (network.trust_anchor(), network.gateways());
        network.endpoints = endpoints.collect::<Result<_, _>>()?;
        if let Some(anchor) = anchor {
            network = network.with_trust_anchor(anchor);
        }
        network = network.with_gateways(&gateways);
    }
    network.endpoints.iter_mut().for_each(|endpoint| endpoint.api_url = None);
    Ok(network.with_nym_api_urls(apis.into_iter().map(ApiUrl::plain).collect()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use nym_network::{Network, TrustAnchor};

    use super::*;

    #[test]
    fn other_endpoints_keep_the_trust_anchor() {
        let (folder, anchor) = (tempfile::tempdir().unwrap(), TrustAnchor::new(12, [1; 32]));
        let mut described = Network::local("http://127.0.0.1:1", "http://127.0.0.1:2").unwrap();
        described.details = described.details.with_trust_anchor(anchor);
        let (file, mut config) = (folder.path().join("network.env"), Config::default());
        described.write_env_file(&file).unwrap();
        (config.client.env_file, config.client.nyxd_urls) = (Some(file), vec!["http://127.0.0.1:3".parse().unwrap()]);
        let used = network(&config).unwrap();
        assert_eq!((used.endpoints[0].nyxd_url.port(), used.trust_anchor()), (Some(3), Some(anchor)));
    }

    #[tokio::test]
    async fn the_near_gateways_have_a_quarter_of_the_stake_whoever_answers_first() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let up = listener.local_addr().unwrap();
        let cheap = (1..=10).map(|node_id| (node_id, 100, up));
        assert!(nearest(&Vec::from_iter(cheap.clone().chain([(11, 100_000, up)]))).await.unwrap().contains(&11));
        assert_eq!(nearest(&Vec::from_iter(cheap)).await.unwrap().len(), 3);
    }
}
