//! Which gateways there are, and which two are taken.

mod listing;

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use listing::Listed;
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_topology::{Follower, HopKind, Node, Pool, Sources, Stakes, Topology};
use rand::Rng;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use url::Url;

use crate::access::{self, has_route};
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

/// What the client knows of a gateway, the best first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It has a session there. Each further gateway costs a ticket, and is one more that sees the client.
    Known,
    /// Nothing.
    New,
    /// It has failed at this time, and is taken only for want of others.
    Failed(Duration),
    /// It is not taken, for this reason.
    Barred(String),
}

impl Standing {
    pub(crate) fn until_pardoned(reason: &str) -> Self {
        Self::Barred(format!(
            "{reason}: choose another with `nym-vpnc gateway set`, or accept the risk with `nym-vpnc gateway pardon`"
        ))
    }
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
    /// An entry and an exit: by their standing, and among equals by lot. A [`Gateway`] has no stake, so this lot is weighted by
    /// performance, and cheap bonds can win it. [`crate::Vpn`] chooses by stake.
    ///
    /// # Errors
    /// None is as wished, or all pairs are related.
    pub fn pair<'a>(
        &self,
        gateways: &'a [Gateway],
        standing: &dyn Fn(Kind, &Gateway) -> Standing,
        rng: &mut impl Rng,
    ) -> Result<[&'a Gateway; 2]> {
        let weights = Stakes::reported(gateways.iter().map(|gateway| (gateway.key, gateway.performance.into())));
        let able = [HopKind::Entry, HopKind::Exit].map(|hop| {
            let able = gateways.iter().filter(|gateway| hop == HopKind::Entry || gateway.vpn.is_exit);
            weights.pool(hop, able.map(|gateway| (gateway, gateway.key, ())), ())
        });
        self.pair_among(able, ["for WireGuard"; 2], standing, rng)
    }

    /// Of the gateways that are `able` to be entry and exit. `demands` tell errors what that takes.
    fn pair_among<'a>(
        &self,
        able: [Pool<&'a Gateway>; 2],
        demands: [&str; 2],
        standing: &dyn Fn(Kind, &Gateway) -> Standing,
        rng: &mut impl Rng,
    ) -> Result<[&'a Gateway; 2]> {
        let mut entries = self.entry.candidates((Kind::Entry, demands[0]), &able[0], standing, rng)?;
        // On a line with one version of IP, the others would each have to fail first.
        entries.sort_by_cached_key(|entry| !entry.addresses.iter().any(|address| has_route(*address)));
        let exits = self.exit.candidates((Kind::Exit, demands[1]), &able[1], standing, rng)?;
        let mut relation = "are the same node";
        for entry in entries {
            for exit in exits.iter().filter(|exit| exit.key != entry.key) {
                match entry.relation(exit).filter(|_| !self.allow_related) {
                    Some(found) => relation = found,
                    None => return Ok([entry, exit]),
                }
            }
        }
        Err(Error::Related(relation))
    }
}

impl Wish {
    fn candidates<'a>(
        &self,
        (kind, demand): (Kind, &str),
        able: &Pool<&'a Gateway>,
        standing: &dyn Fn(Kind, &Gateway) -> Standing,
        rng: &mut impl Rng,
    ) -> Result<Vec<&'a Gateway>> {
        let able = able.order(rng).into_iter().copied();
        let wished = able.clone().filter(|gateway| self.is_met_by(gateway));
        let mut ranked: Vec<_> = wished.map(|gateway| (standing(kind, gateway), gateway)).collect();
        // Among equals, the order of the draw stays.
        ranked.sort_by(|one, other| one.0.cmp(&other.0));
        Err(Error::NoGateway(match (ranked.first(), self) {
            (Some((Standing::Barred(reason), gateway)), _) => format!("the {kind} {} {reason}", gateway.identity()),
            (Some(_), _) => {
                ranked.retain(|(standing, ..)| !matches!(standing, Standing::Barred(_)));
                return Ok(ranked.into_iter().map(|(.., gateway)| gateway).collect());
            }
            (None, Self::Id(identity)) => format!("{identity} is not an {kind} {demand}: see `nym-vpnc gateway list`"),
            (None, Self::Country(country)) if able.len() > 0 => {
                let others = Vec::from_iter(able.filter_map(Gateway::country).collect::<BTreeSet<_>>());
                let others = if others.is_empty() { "no known country".to_owned() } else { others.join(", ") };
                format!("no {kind} is in {country}; they are in {others} (counting those {demand})")
            }
            (None, _) => format!("no node of this network is an {kind} {demand}"),
        }))
    }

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

    fn relation(&self, other: &Self) -> Option<&'static str> {
        let operators = self.vpn.operator.as_ref().zip(other.vpn.operator.as_ref());
        if operators.is_some_and(|(own, other)| own.eq_ignore_ascii_case(other)) {
            return Some("have the same operator");
        }
        let is_near = |own: &IpAddr| other.addresses.iter().any(|other| share_subnet(*own, *other));
        self.addresses.iter().any(is_near).then_some("are in the same subnet")
    }
}

/// The two-letter code of a country that is given by any ISO 3166 code or its English name.
pub fn country(text: &str) -> Option<String> {
    nym_files::country(text).ok().map(str::to_owned)
}

/// A /16 or a /32. Loopback is none: all nodes of a local network are there.
fn share_subnet(one: IpAddr, other: IpAddr) -> bool {
    match (one, other) {
        _ if one.is_loopback() => false,
        (IpAddr::V4(one), IpAddr::V4(other)) => one.octets()[..2] == other.octets()[..2],
        (IpAddr::V6(one), IpAddr::V6(other)) => one.octets()[..4] == other.octets()[..4],
        _ => false,
    }
}
