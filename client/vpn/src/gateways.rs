//! Which gateways there are, and which two are taken.

mod listing;
mod selection;

use std::fmt::{self, Display};
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

pub(crate) use listing::{Listed, MAX_LIST_AGE};
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_topology::{Follower, Node, Sources, Topology};
pub(crate) use selection::Selection;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use url::Url;

use crate::access::{self, has_route};
use crate::sessions::Sessions;
use crate::{Error, Home, Kind, Result};

/// Of what a gateway says when it refuses.
const LONGEST_REASON: usize = 300;

/// A node that offers tunnels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gateway {
    /// The key that it is bonded with, and that tickets are made out to.
    pub key: [u8; 32],
    /// One at least, IPv4 first. An entry is reached at the first to which this machine has a route, an exit at the first.
    pub addresses: Vec<IpAddr>,
    /// In percent, as nym-apis say.
    pub performance: u8,
    /// What it has signed.
    pub vpn: nym_node_requests::Vpn,
}

/// Which gateways a person wants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Choice {
    /// It knows who the client is.
    pub entry: Wish,
    /// It knows where the client goes.
    pub exit: Wish,
    /// They may be of one operator or subnet: for test networks.
    pub allow_related: bool,
}

/// What is asked of one gateway.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Wish {
    /// Nothing.
    #[default]
    Random,
    /// Two letters of ISO 3166. It is the operator's word, which nobody has checked.
    Country(String),
    /// Its identity key in base58.
    Id(String),
}

/// Reads the network's gateways.
#[derive(Debug)]
pub struct Directory {
    follower: Follower,
    apis: Vec<Url>,
    route: Route,
    /// Keeps the last list of features.
    features: PathBuf,
    /// As last read. A way into the mixnet takes it, instead of asking nodes for one of its own.
    pub(crate) topology: watch::Sender<Option<Arc<Topology>>>,
}

impl Directory {
    /// Asks nobody yet.
    ///
    /// # Errors
    /// The network names nobody to ask.
    pub fn new(home: &Home, network: &NymNetworkDetails) -> Result<Self> {
        Self::through(access::route(home, network)?, home, network)
    }

    pub(crate) fn through(route: Route, home: &Home, network: &NymNetworkDetails) -> Result<Self> {
        let (sources, file) = (Sources::of(network)?, Some(home.path("nodes.json")));
        let settings = nym_topology::Settings { with_vpn: true, file, ..nym_topology::Settings::for_client(&sources) };
        let (apis, features) = (sources.nym_apis.clone(), home.path("features.json"));
        let follower = Follower::new(sources, settings, &route)?.with_stakes();
        Ok(Self { follower, route, apis, features, topology: watch::Sender::default() })
    }

    /// Makes requests go through the entry that a tunnel would take. The first of the user's list may not meet a wish for the entry,
    /// and may be the exit that is wished for.
    pub(crate) async fn use_wished_entry(&mut self, home: &Home, network: &NymNetworkDetails) -> Result<()> {
        let choice = home.settings()?.gateways;
        if !self.route.is_relayed() || choice.entry == Wish::Random && choice.exit == Wish::Random {
            return Ok(());
        }
        let route = home.options()?.route();
        let listed = match self.stored_for_entry(&choice, &route) {
            Some((stored, _)) => stored,
            None => self.list(route.needs_features()).await?,
        };
        let sessions = Sessions::load(home).unwrap_or_default();
        if let Ok(order) = Selection::new(&choice, &route, &home.entries(network), &sessions).entries(&listed) {
            self.use_entry(order[0], &route);
        }
        Ok(())
    }

    /// Those that there are now, or that were last verified.
    ///
    /// # Errors
    /// Nobody answers, and none are known.
    pub async fn read(&mut self) -> Result<Vec<Gateway>> {
        let listed = self.list(false).await?.into_iter().filter(|listed| listed.has_wireguard);
        Ok(listed.map(|listed| listed.gateway).collect())
    }
}

impl Choice {
    pub(crate) fn wish(&self, kind: Kind) -> &Wish {
        match kind {
            Kind::Entry => &self.entry,
            Kind::Exit => &self.exit,
        }
    }
}

impl Wish {
    pub(crate) fn is_met_by(&self, gateway: &Gateway) -> bool {
        match self {
            Self::Random => true,
            Self::Country(country) => gateway.country().is_some_and(|own| nym_files::country(country) == Ok(&own)),
            Self::Id(identity) => gateway.identity() == *identity,
        }
    }
}

impl Display for Wish {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Random => write!(formatter, "any"),
            Self::Country(country) => write!(formatter, "any in {country}"),
            Self::Id(identity) => write!(formatter, "{identity}"),
        }
    }
}

impl Gateway {
    /// A node without WireGuard gets an empty record with its country.
    fn of(node: &Node) -> Option<Self> {
        let bare = || nym_node_requests::Vpn { location: node.exits.location.clone(), ..Default::default() };
        let vpn = (!node.ip_addresses.is_empty()).then(|| node.vpn.clone().unwrap_or_else(bare))?;
        let mut addresses: Vec<_> = node.ip_addresses.iter().map(IpAddr::to_canonical).collect();
        // Not every client and entry has IPv6.
        addresses.sort_by_key(IpAddr::is_ipv6);
        let performance = u8::try_from(node.performance.value().atomics().u128() / 10_u128.pow(16)).ok()?;
        Some(Self { key: node.identity, addresses, performance, vpn })
    }

    /// Its key in base58.
    pub fn identity(&self) -> String {
        bs58::encode(self.key).into_string()
    }

    /// Where it says that it stands.
    pub fn country(&self) -> Option<String> {
        self.vpn.location.as_deref().and_then(country)
    }

    pub(crate) fn at(&self, kind: Kind, port: u16) -> SocketAddr {
        let routed = self.addresses.iter().find(|address| kind == Kind::Exit || has_route(**address));
        SocketAddr::new(*routed.unwrap_or(&self.addresses[0]), port)
    }

    /// It has failed. The reason may quote it, and ends on a terminal.
    pub(crate) fn fault(&self, kind: Kind, reason: impl Display) -> Error {
        let reason = nym_files::escape(&nym_files::shorten(&reason.to_string(), LONGEST_REASON)).into_owned();
        Error::Gateway { kind, identity: self.identity(), reason }
    }
}

/// The two-letter code of a country that is given by any ISO 3166 code or its English name.
pub fn country(text: &str) -> Option<String> {
    nym_files::country(text).ok().map(str::to_owned)
}
