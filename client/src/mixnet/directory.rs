//! The network's nodes, as the client sees them (4.10).

use super::NodeIdentity;
use super::topology::{Topology, percent, routes};
use crate::{Error, Result, config};
use nym_client_core::topology::working;
use nym_network::NymNetworkDetails;
use nym_topology::{Follower, Node, Settings, Sources, Status, TopologyError};
use rand::seq::SliceRandom;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Between two looks whether an epoch has begun, at least.
const SHORTEST_LOOK: Duration = Duration::from_secs(1);

/// Whoever tells of the network.
#[derive(Debug)]
pub(super) struct Directory {
    follower: Follower,
    settings: config::Topology,
}

/// What they say.
#[derive(Debug)]
pub(super) struct Listing {
    pub(super) topology: Topology,
    /// Those first that are said to work.
    gateways: Vec<Gateway>,
    working: usize,
    pub(super) status: Status,
}

/// A gateway that takes clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Gateway {
    pub(super) identity: NodeIdentity,
    /// Of its websockets.
    pub(super) addresses: Vec<SocketAddr>,
    /// Host name and port for `wss://`.
    pub(super) tls: Option<(String, u16)>,
}

impl Directory {
    /// Remembers in `file` what was verified.
    ///
    /// # Errors
    /// Networks without a nym-api or a chain.
    pub(super) fn new(network: &NymNetworkDetails, settings: config::Topology, file: Option<PathBuf>) -> Result<Self> {
        let sources = Sources::of(network).map_err(|error| match error {
            TopologyError::NoSource => Error::NoNymAPIUrl,
            error => error.into(),
        })?;
        let refresh = settings.topology_refresh_rate.max(SHORTEST_LOOK);
        let request_timeout = settings.topology_resolution_timeout;
        let settings_of_follower = Settings { look: refresh, refresh, request_timeout, file, ..Settings::default() };
        Ok(Self { follower: Follower::new(sources, settings_of_follower)?, settings })
    }

    /// What there is now.
    ///
    /// # Errors
    /// Nobody knows the network, or it cannot carry packets.
    pub(super) async fn read(&mut self) -> Result<Listing> {
        Listing::new(&*self.follower.read().await?, &self.settings)
    }

    /// Hands out what is new, for ever.
    pub(super) async fn follow(self, listings: watch::Sender<Arc<Listing>>) {
        let Self { follower, settings } = self;
        let tell = |topology: Arc<nym_topology::Topology>| match Listing::new(&topology, &settings) {
            Ok(listing) => drop(listings.send_replace(Arc::new(listing))),
            Err(error) => tracing::warn!(%error, "the network is not usable at the moment"),
        };
        follower.follow(|| false, tell).await;
    }
}

impl Listing {
    fn new(network: &nym_topology::Topology, settings: &config::Topology) -> Result<Self> {
        let topology = routes(network, settings)?;
        let mut gateways: Vec<_> =
            network.nodes.iter().filter(|node| node.packet_key.is_some() && Gateway::new(node).is_some()).collect();
        let working = working(&mut gateways, |node| node.performance, percent(settings.minimum_gateway_performance));
        let gateways = gateways.into_iter().filter_map(Gateway::new).collect();
        Ok(Self { topology, gateways, working, status: network.status })
    }

    /// The gateways that are said to work, in random order.
    pub(super) fn random_gateways(&self) -> impl Iterator<Item = &Gateway> {
        self.gateways[..self.working].choose_multiple(&mut rand::thread_rng(), self.working)
    }

    pub(super) fn gateway(&self, wanted: NodeIdentity) -> Option<&Gateway> {
        self.gateways.iter().find(|gateway| gateway.identity == wanted)
    }
}

impl Gateway {
    fn new(node: &Node) -> Option<Self> {
        let entry = node.entry.as_ref()?;
        let (port, tls) = (entry.ws_port, entry.hostname.clone().zip(entry.wss_port));
        let addresses: Vec<_> = node.ip_addresses.iter().map(|ip| SocketAddr::new(*ip, port)).collect();
        let identity = NodeIdentity::from_bytes(&node.identity).ok()?;
        (!addresses.is_empty()).then_some(Self { identity, addresses, tls })
    }
}
