//! What each gateway can be used for.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_api_requests::NymApiClient;
use nym_api_requests::client::http_client;
use nym_files::{read, write_private};
use nym_io::disk::blocking;
use nym_node_requests::{Bridge, Declaration, GatewayFeatures};
use nym_sdk::mixnet::Recipient;
use nym_topology::{EntryGateway, HopKind, HopStake, Node, Pool, Ports, Service, Site, Stakes, TlsPort, Topology};
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use reqwest::StatusCode;

use super::{Choice, Directory, Gateway, Wish};
use crate::access::{ENTRY_NAME, has_route};
use crate::options::Route;
use crate::{Error, Kind, Result};

/// For so long a stored list serves WireGuard, whose keys do not rotate, if the entry gives no newer one.
pub(crate) const MAX_LIST_AGE: Duration = Duration::from_secs(48 * 3600);
/// For a nym-api's list of features.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the stored features are used. They name bridges and regions, which rarely change.
const FEATURES_MAX_AGE: Duration = Duration::from_secs(7 * 24 * 3600);
/// Between two looks at the network while the mixnet is in use. Local networks have short epochs, and need the shorter one.
const LOOKS: [Duration; 2] = [Duration::from_millis(200), Duration::from_secs(30)];

type Features = BTreeMap<[u8; 32], GatewayFeatures>;

#[derive(Clone, Debug)]
pub(crate) struct Listed {
    pub(crate) gateway: Gateway,
    pub(crate) has_wireguard: bool,
    /// The port for clients of the mixnet.
    pub(crate) websocket: Option<u16>,
    /// The same with TLS.
    tls: Option<TlsPort>,
    /// The same if the gateway is reached nowhere else.
    pub(crate) required_tls: Option<TlsPort>,
    pub(crate) router: Option<Recipient>,
    pub(crate) declared: Declaration,
    pub(crate) bridge: Option<Bridge>,
    /// As an exit.
    pub(super) site: Site,
    /// The list that it is from.
    pub(super) network: Arc<Topology>,
}

impl Directory {
    /// All nodes that can be an entry or an exit. Current features take another request.
    pub(crate) async fn list(&mut self, with_features: bool) -> Result<Vec<Listed>> {
        self.follower.set_gateway(EntryGateway::of_relay(&self.route));
        let topology = self.follower.read().await?;
        let features = if with_features { self.features().await } else { self.stored_features() };
        Ok(self.listed(topology, features))
    }

    /// The list that this entry is from, with current features. They are asked for through the entry.
    pub(crate) async fn list_with_features(&mut self, entry: &Listed, route: &Route) -> Vec<Listed> {
        self.use_entry(entry, route);
        Listed::all(&entry.network, self.features().await)
    }

    /// The same as they were last read.
    pub(crate) fn last_list(&self) -> Vec<Listed> {
        let network = self.topology.borrow().clone();
        network.map(|network| Listed::all(&network, self.stored_features())).unwrap_or_default()
    }

    /// The same from the folder, with its age, if an entry could prove a newer list. Nothing is sent.
    pub(crate) fn stored(&self, with_features: bool) -> Option<(Vec<Listed>, Duration)> {
        let topology = self.follower.stored()?;
        if with_features && !self.has_recent_features() {
            return None;
        }
        let age = topology.status.age();
        Some((self.listed(topology, self.stored_features()), age))
    }

    /// The same if it is good enough to choose an entry from. The user keeps what is drawn, so an old list or one with too little
    /// stake must not decide that.
    pub(crate) fn stored_for_entry(&self, choice: &Choice, route: &Route) -> Option<(Vec<Listed>, Duration)> {
        let (stored, age) = self.stored(route.needs_features())?;
        let warns = |stake: &HopStake| stake.hop == HopKind::Entry && stake.warning().is_some();
        let is_sound = age < MAX_LIST_AGE && !route.stakes(choice, &stored).iter().any(warns);
        (is_sound || matches!(choice.entry, Wish::Id(_))).then_some((stored, age))
    }

    /// The same from this entry, and from nobody else.
    pub(crate) async fn list_through(&mut self, entry: &Listed, route: &Route) -> Option<Vec<Listed>> {
        self.use_entry(entry, route);
        let topology = self.follower.read_from_gateway().await?;
        Some(self.listed(topology, self.stored_features()))
    }

    /// Makes [`Self::follow`] and all other requests go through this entry.
    pub(crate) fn use_entry(&mut self, entry: &Listed, route: &Route) {
        *ENTRY_NAME.lock() =
            entry.required_tls.as_ref().map(|tls| (tls.first_host().to_string(), entry.gateway.addresses.clone()));
        let http = entry.http(route.uses_bridge);
        self.route.set_entry(http.as_ref().map(EntryGateway::addresses).unwrap_or_default());
        self.follower.set_gateway(http);
    }

    fn listed(&self, network: Arc<Topology>, features: Features) -> Vec<Listed> {
        let listed = Listed::all(&network, features);
        self.topology.send_replace(Some(network));
        listed
    }

    pub(crate) fn has_recent_features(&self) -> bool {
        let age = || self.features.metadata().ok()?.modified().ok()?.elapsed().ok();
        age().is_some_and(|age| age <= FEATURES_MAX_AGE)
    }

    fn stored_features(&self) -> Features {
        let stored = read(&self.features).ok().flatten().and_then(|text| serde_json::from_slice(&text).ok());
        by_identity(stored.unwrap_or_default())
    }

    /// Keeps [`Self::topology`] up to date.
    pub(crate) async fn follow(&mut self) -> Infallible {
        loop {
            let epoch = self.topology.borrow().as_ref().map(|network| network.rotation.epoch_duration);
            tokio::time::sleep((epoch.unwrap_or_default() / 4).clamp(LOOKS[0], LOOKS[1])).await;
            match self.follower.look().await {
                Ok(Some(topology)) => drop(self.topology.send_replace(Some(topology))),
                Ok(None) => {}
                Err(error) => tracing::warn!(%error, "cannot update the topology"),
            }
        }
    }

    /// What any nym-api lists, so that one alone hides nothing; if none answers, what they last did.
    async fn features(&self) -> Features {
        let asking = self.apis.iter().map(async |url| {
            let features =
                NymApiClient::over(http_client(PATIENCE, &self.route)?, url.clone()).gateway_features().await;
            match features {
                // Upstream's have no such list.
                Err(error) if error.status_code() == Some(StatusCode::NOT_FOUND) => Ok(Vec::new()),
                features => {
                    features.inspect_err(|error| tracing::debug!(%error, "cannot fetch the features of gateways"))
                }
            }
        });
        let lists: Vec<_> = join_all(asking).await.into_iter().flatten().collect();
        if lists.is_empty() {
            return self.stored_features();
        }
        let features = by_identity(lists.concat());
        let text = serde_json::to_vec(&Vec::from_iter(features.values())).expect("it is a plain structure");
        let file = self.features.clone();
        if let Err(error) = blocking(move || write_private(&file, &text)).await {
            tracing::warn!(%error, "cannot save the features of gateways");
        }
        features
    }
}

impl Listed {
    fn all(network: &Arc<Topology>, mut features: Features) -> Vec<Self> {
        let nodes = network.nodes.iter();
        nodes.filter_map(|node| Self::of(node, features.remove(&node.identity), network)).collect()
    }

    fn of(node: &Node, features: Option<GatewayFeatures>, network: &Arc<Topology>) -> Option<Self> {
        let (gateway, features) = (Gateway::of(node)?, features.unwrap_or_default());
        let router = node.exits.ip_packet_router.as_ref().and_then(|text| Recipient::try_from_base58_string(text).ok());
        // Neither may lead to another machine than the one that was chosen.
        let router = router.filter(|router| router.gateway().to_bytes() == node.identity);
        let declared = features.verified();
        let bridge = features.bridge.map(|mut bridge| {
            bridge.addresses.retain(|address| gateway.addresses.contains(&address.ip()));
            bridge
        });
        let bridge = bridge.filter(|bridge| !bridge.addresses.is_empty() && bridge.key().is_some());
        let (has_wireguard, websocket) = (node.vpn.is_some(), node.entry.as_ref().map(|entry| entry.ws_port));
        (has_wireguard || websocket.is_some()).then_some(Self {
            gateway,
            has_wireguard,
            websocket,
            tls: node.tls(),
            required_tls: network.required_tls(node),
            router,
            declared,
            bridge,
            site: node.site(),
            network: network.clone(),
        })
    }

    /// Whether a client that has only tickets of the common type can use it as a WireGuard entry.
    pub(crate) fn accepts_common_type(&self) -> bool {
        !self.gateway.vpn.demands_tickets || self.declared.takes_common_type()
    }

    /// In NYM, capped at saturation.
    pub(crate) fn stake(&self) -> Option<u64> {
        self.network.stakes.of(&self.gateway.key)
    }

    /// The ports that it has stated as an exit.
    pub(crate) fn ports(&self) -> Option<&Ports> {
        self.network.ports.of(&self.gateway.key)
    }

    /// Its HTTP routes for clients. Whoever needs a bridge must not send them in plain text.
    pub(crate) fn http(&self, needs_tls: bool) -> Option<EntryGateway> {
        match needs_tls || self.required_tls.is_some() {
            true => EntryGateway::tls(self.gateway.key, self.tls.as_ref()?),
            false => EntryGateway::plain(self.gateway.key, &[self.gateway.at(Kind::Entry, self.websocket?)]),
        }
    }

    /// Where its bridge is reached from this machine.
    pub(crate) fn bridge_address(&self) -> Option<SocketAddr> {
        let addresses = self.bridge.as_ref()?.addresses.iter();
        addresses.copied().min_by_key(|address| (!has_route(address.ip()), address.is_ipv6()))
    }

    /// With the one address that this machine connects to.
    pub(super) fn site_as_entry(&self, route: &Route) -> Site {
        let bridge = route.uses_bridge.then(|| self.bridge_address()).flatten();
        let address = bridge.unwrap_or_else(|| self.gateway.at(Kind::Entry, 0)).ip();
        Site { addresses: vec![address], ..self.site.clone() }
    }

    pub(crate) fn serves(&self, kind: Kind, route: &Route) -> bool {
        let is_able = match (kind, route.mixnet) {
            (Kind::Entry, None) => self.has_wireguard && (self.bridge.is_some() || !route.uses_bridge),
            (Kind::Exit, None) => self.has_wireguard && self.gateway.vpn.is_exit,
            (Kind::Entry, Some(_)) => self.websocket.is_some(),
            (Kind::Exit, Some(_)) => self.router.is_some(),
        };
        let is_there = route.region.is_empty()
            || self.declared.region().is_some_and(|region| region.to_lowercase() == route.region.to_lowercase());
        is_able && (kind == Kind::Entry || is_there && (self.declared.is_residential() || !route.is_residential))
    }
}

impl Route {
    pub(crate) fn needs_features(&self) -> bool {
        self.uses_bridge || self.is_residential || !self.region.is_empty()
    }

    /// The gateways that serve this route and meet the user's wish.
    pub(crate) fn wished<'a>(&self, kind: Kind, choice: &Choice, listed: &'a [Listed]) -> Pool<&'a Listed> {
        self.pool(kind, listed, |one| choice.wish(kind).is_met_by(&one.gateway))
    }

    /// Says that no gateway is as wished.
    pub(super) fn lack(&self, kind: Kind, wish: &Wish, listed: &[Listed]) -> Error {
        let mode = if self.mixnet.is_some() { "for the mixnet" } else { "for WireGuard" };
        let network = if self.is_residential { " in a residential network" } else { "" };
        let region = if self.region.is_empty() { String::new() } else { format!(" in the region {}", self.region) };
        let demand = match kind {
            Kind::Entry if self.uses_bridge => "with a QUIC bridge".to_owned(),
            Kind::Entry => mode.to_owned(),
            Kind::Exit => format!("{mode}{network}{region}"),
        };
        let able: Vec<&Listed> = listed.iter().filter(|one| one.serves(kind, self)).collect();
        Error::NoGateway(match wish {
            Wish::Id(identity) => format!("{identity} is not an {kind} {demand}: see `nym-vpnc gateway list`"),
            Wish::Country(country) if !able.is_empty() => {
                let others = Vec::from_iter(BTreeSet::from_iter(able.iter().filter_map(|one| one.gateway.country())));
                let others = if others.is_empty() { "no known country".to_owned() } else { others.join(", ") };
                format!("no {kind} is in {country}; they are in {others} (counting those {demand})")
            }
            _ => format!("no node of this network is an {kind} {demand}"),
        })
    }

    /// The stake behind each hop that the client chooses by itself. A gateway that the user has named has no figure.
    pub(crate) fn stakes(&self, choice: &Choice, listed: &[Listed]) -> Vec<HopStake> {
        let drawn = [Kind::Entry, Kind::Exit].into_iter().filter(|kind| !matches!(choice.wish(*kind), Wish::Id(_)));
        let gateways = drawn.map(|kind| self.wished(kind, choice, listed).report());
        let mixing = listed.first().filter(|_| self.mixnet.is_some()).into_iter();
        let layers =
            mixing.flat_map(|one| (1..=3).map(|layer| one.network.default_pool(Service::Layer(layer)).report()));
        gateways.chain(layers).collect()
    }

    /// Scores and the floor apply to all gateways of the network. Only then do `listed` and the settings narrow the choice.
    fn pool<'a>(&self, kind: Kind, listed: &'a [Listed], is_allowed: impl Fn(&Listed) -> bool) -> Pool<&'a Listed> {
        let service = match (kind, self.mixnet) {
            (Kind::Entry, None) => Service::VpnEntry,
            (Kind::Exit, None) => Service::VpnExit,
            (Kind::Entry, Some(_)) => Service::MixnetEntry,
            (Kind::Exit, Some(_)) => Service::PacketRouter,
        };
        let Some(first) = listed.first() else { return Stakes::even().pool(service.hop(), [], ()) };
        let able = listed.iter().filter(|one| one.serves(kind, self) && is_allowed(one));
        let able: BTreeMap<[u8; 32], &Listed> = able.map(|one| (one.gateway.key, one)).collect();
        let pool = first.network.default_pool(service).narrowed(|node| able.contains_key(&node.identity));
        pool.filter_map(|node| able.get(&node.identity).copied())
    }
}

/// Of records that differ, the fullest counts. Among equals the lot decides, so a false one spoils only some attempts.
fn by_identity(mut list: Vec<GatewayFeatures>) -> Features {
    list.shuffle(&mut OsRng);
    list.sort_by_cached_key(|one| (one.verified() != Declaration::default(), one.bridge.is_some()));
    list.into_iter().map(|one| (one.identity, one)).collect()
}
