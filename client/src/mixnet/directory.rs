//! The network's nodes, as the client sees them (4.10).

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use nym_client_core::gateways::GatewayListeners;
use nym_net::{Proxy, Route};
use nym_network::NymNetworkDetails;
use nym_topology::{
    Confirmation, EntryGateway, Follower, HopKind, NymTopology, Pool, RoutingNode, Service, Settings, Sources, Status,
    TlsPort, TopologyProvider,
};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::NodeIdentity;
use super::gateway::Access;
use super::stakes::StakeReports;
use super::topology::{Topology, chosen_routes, routes};
use crate::{ClientCoreError, Result, ShutdownToken, config};

/// Between two looks whether an epoch has begun, at least.
const SHORTEST_LOOK: Duration = Duration::from_secs(1);
/// For a program's provider, which may ask several questions.
const PROVIDER_PATIENCE: Duration = Duration::from_secs(60);

/// How a program tells of the network. The clients of a pool share it.
#[derive(Clone)]
pub(super) enum Provider {
    Asked(Arc<tokio::sync::Mutex<Box<dyn TopologyProvider + Send + Sync>>>),
    Followed(watch::Receiver<Option<Arc<nym_topology::Topology>>>),
}

/// Whoever tells of the network.
pub(super) struct Directory {
    source: Source,
    settings: config::Topology,
}

enum Source {
    Network(Box<Follower>),
    Program(Provider),
}

/// The listing that a client uses.
#[derive(Debug)]
pub(super) struct Listings {
    used: watch::Sender<Arc<Listing>>,
    /// The directory's latest one, while the program has put another in its place.
    set_aside: Mutex<Option<Arc<Listing>>>,
    pub(super) stakes: Arc<StakeReports>,
    /// Ends the client.
    ended: ShutdownToken,
}

/// What they say.
#[derive(Debug)]
pub(super) struct Listing {
    pub(super) topology: Topology,
    pub(super) nodes: NymTopology,
    /// What it was made of, unless the program has chosen the nodes.
    pub(super) network: Option<Arc<nym_topology::Topology>>,
    gateways: Vec<Gateway>,
    /// Those of them that a new client chooses from.
    entries: Pool<Gateway>,
    pub(super) status: Status,
}

/// A gateway that takes clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Gateway {
    pub(super) identity: NodeIdentity,
    /// Of its websockets.
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) tls: Option<TlsPort>,
    /// It has signed that port, and is reached nowhere else.
    pub(super) requires_tls: bool,
}

impl Directory {
    /// Remembers in `file` what was verified.
    ///
    /// # Errors
    /// Networks without a nym-api or a chain.
    pub(super) fn new(
        network: &NymNetworkDetails,
        settings: config::Topology,
        file: Option<PathBuf>,
        user_agent: Option<String>,
        route: &Route,
    ) -> Result<Self> {
        let sources = Sources::of(network)?;
        let refresh = settings.topology_refresh_rate.max(SHORTEST_LOOK);
        let request_timeout = settings.topology_resolution_timeout;
        let settings_of_follower =
            Settings { look: refresh, refresh, request_timeout, file, user_agent, ..Settings::for_client(&sources) };
        let follower = Follower::new(sources, settings_of_follower, route)?.with_stakes();
        Ok(Self { source: Source::Network(Box::new(follower)), settings })
    }

    pub(super) fn of_program(provider: Provider, settings: config::Topology) -> Self {
        Self { source: Source::Program(provider), settings }
    }

    /// A gateway of the stored list, if it could prove a newer one.
    pub(super) fn stored_gateway(&self, identity: NodeIdentity) -> Option<Gateway> {
        let Source::Network(follower) = &self.source else { return None };
        let network = follower.stored()?;
        let nodes = NymTopology::from(&*network);
        Gateway::of(nodes.entry_capable_nodes().find(|node| node.identity_key == identity)?, &network)
    }

    /// Reads the network through this gateway from now on.
    pub(super) fn set_gateway(&mut self, gateway: Option<EntryGateway>) {
        if let Source::Network(follower) = &mut self.source {
            follower.set_gateway(gateway);
        }
    }

    /// Whether a nym-api may be asked for exits that the list lacks.
    pub(super) fn allows_hearsay(&self) -> bool {
        !matches!(&self.source, Source::Network(follower) if follower.is_exclusive())
    }

    /// What there is now.
    ///
    /// # Errors
    /// Nobody knows the network, or it cannot carry packets.
    pub(super) async fn read(&mut self) -> Result<Listing> {
        match &mut self.source {
            Source::Network(follower) => Listing::new(follower.read().await?, &self.settings),
            Source::Program(Provider::Followed(network)) => {
                let network = network.borrow_and_update().clone().ok_or(ClientCoreError::NoTopologyProvided)?;
                Listing::new(network, &self.settings)
            }
            Source::Program(Provider::Asked(provider)) => {
                let nodes = timeout(PROVIDER_PATIENCE, async { provider.lock().await.get_new_topology().await }).await;
                Listing::chosen(nodes.ok().flatten().ok_or(ClientCoreError::NoTopologyProvided)?, &self.settings)
            }
        }
    }

    /// Hands out what is new, for ever.
    pub(super) async fn follow(mut self, listings: Arc<Listings>) {
        let settings = self.settings;
        if let Source::Network(follower) = self.source {
            let take = |network, _| listings.take(Listing::new(network, &settings));
            return follower.follow(|| false, take).await;
        }
        loop {
            self.pause(settings.topology_refresh_rate.max(SHORTEST_LOOK)).await;
            listings.take(self.read().await);
        }
    }

    /// Waits so long, or until there is something new if the source tells that.
    pub(super) async fn pause(&mut self, longest: Duration) {
        let changed = async {
            match &mut self.source {
                Source::Program(Provider::Followed(network)) => network.changed().await.ok(),
                _ => None,
            }
        };
        tokio::select! {
            Some(()) = changed => {}
            () = sleep(longest) => {}
        }
    }
}

impl Listings {
    pub(super) fn new(first: Listing, stakes: Arc<StakeReports>, ended: ShutdownToken) -> Self {
        Self { used: watch::Sender::new(Arc::new(first)), set_aside: Mutex::new(None), stakes, ended }
    }

    pub(super) fn current(&self) -> Arc<Listing> {
        self.used.borrow().clone()
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Arc<Listing>> {
        self.used.subscribe()
    }

    pub(super) fn overwrite(&self, nodes: NymTopology, own: NodeIdentity, settings: &config::Topology) -> Result<()> {
        let listing = Listing::chosen(nodes, settings)?;
        listing.topology.check_gateway(own)?;
        self.set_aside.lock().get_or_insert(self.replace(Arc::new(listing)));
        Ok(())
    }

    pub(super) fn restore(&self) {
        if let Some(listing) = self.set_aside.lock().take() {
            self.replace(listing);
        }
    }

    fn take(&self, listing: Result<Listing>) {
        match (listing.map(Arc::new), &mut *self.set_aside.lock()) {
            (Ok(listing), Some(set_aside)) => *set_aside = listing,
            (Ok(listing), None) => drop(self.replace(listing)),
            (Err(error), _) => tracing::warn!(%error, "the network is not usable at the moment"),
        }
    }

    /// Returns the listing that was in use. The client ends instead if it may not use the new one's layers.
    fn replace(&self, listing: Arc<Listing>) -> Arc<Listing> {
        if let Err(error) = self.stakes.admit(listing.topology.layer_stakes()) {
            tracing::error!(%error, "stopping the client");
            self.ended.cancel();
            return self.current();
        }
        self.used.send_replace(listing)
    }
}

impl Listing {
    fn new(network: Arc<nym_topology::Topology>, settings: &config::Topology) -> Result<Self> {
        let topology = routes(&network, settings)?;
        let nodes = NymTopology::from(&*network);
        let gateways = nodes.nodes().filter_map(|node| Gateway::of(node, &network)).collect();
        let entries = network.pool(Service::MixnetEntry, settings.minimum_gateway_performance);
        let entries = entries.narrowed(|node| settings.ignore_ingress_epoch_role || !node.supported_roles.mixnode);
        let entries = entries.filter_map(|node| Gateway::of(nodes.find_node(node.node_id)?, &network));
        Ok(Self { topology, nodes, gateways, entries, status: network.status, network: Some(network) })
    }

    fn chosen(nodes: NymTopology, settings: &config::Topology) -> Result<Self> {
        let (topology, metadata) = (chosen_routes(&nodes, settings)?, nodes.metadata());
        let gateways: Vec<_> = nodes.entry_capable_nodes().filter_map(Gateway::new).collect();
        let candidates = gateways.iter().map(|gateway| (gateway.clone(), gateway.identity.to_bytes(), ()));
        let entries = nodes.stakes().pool(HopKind::Entry, candidates, ());
        let read_at = metadata.refreshed_at.unix_timestamp().try_into().unwrap_or(0);
        let status = Status { epoch: metadata.absolute_epoch_id, confirmation: Confirmation::Program, read_at };
        Ok(Self { topology, nodes, gateways, entries, status, network: None })
    }

    /// The gateways that a new client chooses from.
    pub(super) fn entries(&self, force_tls: bool) -> Pool<Gateway> {
        self.entries.clone().narrowed(|gateway| !force_tls || gateway.tls.is_some())
    }

    pub(super) fn gateway(&self, wanted: NodeIdentity) -> Option<&Gateway> {
        self.gateways.iter().find(|gateway| gateway.identity == wanted)
    }
}

impl Gateway {
    pub(super) fn new(node: &RoutingNode) -> Option<Self> {
        let entry = node.entry.as_ref()?;
        let tls = TlsPort::new(entry.hostname.as_deref(), &entry.ip_addresses, entry.clients_wss_port);
        let addresses: Vec<_> =
            entry.ip_addresses.iter().map(|ip| SocketAddr::new(*ip, entry.clients_ws_port)).collect();
        (!addresses.is_empty()).then_some(Self { identity: node.identity_key, addresses, tls, requires_tls: false })
    }

    /// One of which nothing else is known yet.
    pub(super) fn named(identity: NodeIdentity) -> Self {
        Self { identity, addresses: Vec::new(), tls: None, requires_tls: false }
    }

    fn of(node: &RoutingNode, network: &nym_topology::Topology) -> Option<Self> {
        let required = network.node(&node.identity_key.to_bytes()).and_then(|node| network.required_tls(node));
        Some(Self { requires_tls: required.is_some(), ..Self::new(node)? })
    }

    pub(super) fn uses_tls(&self, access: &Access) -> bool {
        self.requires_tls || access.force_tls
    }

    /// What its WebSocket tries, in order: a host and port to connect to and, for TLS, those that the certificate is for.
    pub(super) fn endpoints(&self, access: &Access) -> Vec<(String, Option<String>)> {
        let plain = self.addresses.iter().map(|address| (address.to_string(), None));
        let Some(tls) = &self.tls else { return plain.filter(|_| !self.uses_tls(access)).collect() };
        // For a port that is only offered, nothing but the gateway's own addresses is called. Its name may be any address, too.
        let avoids_names = access.no_hostname || !self.uses_tls(access);
        let at = |address: &SocketAddr| SocketAddr::new(address.ip().to_canonical(), tls.port).to_string();
        let own: Vec<String> = self.addresses.iter().map(at).collect();
        let secure = tls.authorities().flat_map(|called| {
            let addresses = if avoids_names && !own.contains(&called) { own.clone() } else { vec![called.clone()] };
            addresses.into_iter().map(move |address| (address, Some(called.clone())))
        });
        if self.uses_tls(access) {
            return secure.collect();
        }
        // Whoever has set a proxy for `ws://` alone would show their address.
        let has_proxy = |address: &str, uses_tls| Proxy::for_destination(address, uses_tls).is_some();
        secure
            .take(1)
            .filter(|(address, _)| has_proxy(address, true) || !has_proxy(address, false))
            .chain(plain)
            .collect()
    }

    /// Its HTTP routes, with TLS if the WebSocket must have that. A program that must be told of each socket to the gateway gets none: the
    /// requests would enter its tunnel, and show the exit who the gateway is.
    pub(super) fn http(&self, access: &Access) -> Option<EntryGateway> {
        match self.uses_tls(access) {
            _ if access.on_socket.is_some() => None,
            true => EntryGateway::tls(self.identity.to_bytes(), self.tls.as_ref()?),
            false => EntryGateway::plain(self.identity.to_bytes(), &self.addresses),
        }
    }

    /// As stores keep them.
    pub(super) fn listeners(&self) -> Option<GatewayListeners> {
        let urls: Vec<String> = match self.tls.as_ref().filter(|_| self.requires_tls) {
            Some(tls) => tls.authorities().map(|authority| format!("wss://{authority}")).collect(),
            None => self.addresses.iter().map(|address| format!("ws://{address}")).collect(),
        };
        let mut urls = urls.iter().filter_map(|url| url.parse().ok());
        Some(GatewayListeners { primary: urls.next()?, fallback: urls.next() })
    }
}
