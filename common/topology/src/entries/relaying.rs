//! The user's entries as the relays of its requests (`docs/protocol/relay.md` §1).

use std::collections::BTreeSet;

use nym_files::is_private_host;
use nym_net::{EntryStore, GatewayEvent, RelayOptions, RelayState, Relays, Route};
use nym_network::{ListedGateway, NymNetworkDetails};
use serde::{Deserialize, Serialize};
use url::Url;

use super::Entries;
use crate::topology::now;
use crate::{Follower, Node, Service, Settings, Sources, Topology, TopologyError, Verdict};

/// Any value but an empty one, `0` or `false` makes a client's requests go direct.
const DIRECT_REQUESTS: &str = "NYM_DIRECT_REQUESTS";
const HOUR: u64 = 3600;
/// Seconds for which a reading of the node list serves the commands that need no list themselves.
const READING_LIFETIME: u64 = 24 * HOUR;
/// Gateways off the list whose addresses are kept: those of the network's file, and named ones.
const MAX_SIGNED: usize = 64;

/// What the node lists have said of the relay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Relaying {
    /// The network's gateways relay. No later answer takes that back.
    is_supported: bool,
    /// The full hour before the latest reading, in Unix seconds.
    read_at: Option<u64>,
    /// The addresses of gateways that routes know apart from the list.
    signed: Vec<String>,
}

impl Relaying {
    fn is_current(&self, now: u64) -> bool {
        self.read_at.is_some_and(|at| now.abs_diff(at) < READING_LIFETIME)
    }

    fn note_reading(&mut self, now: u64) {
        self.read_at = Some(now - now % HOUR);
    }

    fn signed(&self) -> impl Iterator<Item = ListedGateway> {
        self.signed.iter().filter_map(|text| text.parse().ok())
    }
}

impl Entries {
    /// The way of a client's requests: through these entries, unless the user has set `NYM_DIRECT_REQUESTS`. Nothing is sent yet.
    ///
    /// A file without gateways does not make it direct. For a user who has chosen direct requests, take [`Route::direct`].
    pub fn route(&self, network: &NymNetworkDetails, options: RelayOptions) -> Route {
        let is_on = |value: &String| !matches!(value.to_lowercase().as_str(), "" | "0" | "false");
        if nym_io::environment::variables().get(DIRECT_REQUESTS).is_some_and(is_on) || hides_nobody(network) {
            return Route::direct();
        }
        let route = Route::through(std::sync::Arc::new(self.clone()), network, options);
        let has_chain = Sources::of(network).is_ok_and(|sources| sources.chain.is_some());
        if !has_chain || self.has_current_reading() {
            route.allow_direct_if_unsupported();
        }
        route
    }

    /// Reads the node list and draws entries, if the route has none yet or the last reading is a day old. Call it before the first
    /// request, unless a [`Follower`] with this route has read the list.
    ///
    /// # Errors
    /// The node list cannot be read, and the route has no way without it.
    pub async fn prepare(&self, network: &NymNetworkDetails, route: &Route) -> Result<(), TopologyError> {
        let Some(state) = route.state().filter(|_| route.is_relayed()) else { return Ok(()) };
        let relaying = self.relaying();
        // The gateways of the file may be of a release that relays and signs no port.
        if relaying.is_current(now()) && (state.has_member || !relaying.is_supported) {
            route.allow_direct_if_unsupported();
            return Ok(());
        }
        let reading = async {
            let sources = Sources::of(network)?;
            let settings = Settings { with_vpn: true, ..Settings::for_client(&sources) };
            Follower::new(sources, settings, route)?.prepare().await
        };
        let Err(error) = Box::pin(reading).await else { return Ok(()) };
        if relaying.read_at.is_some() {
            route.allow_direct_if_unsupported();
        }
        if route.is_relayed() && route.gateway().is_none() {
            return Err(error);
        }
        tracing::debug!(%error, "cannot read the node list: requests take the earlier way");
        Ok(())
    }

    /// The list that a route relays through.
    pub(crate) fn of_route(route: &Route) -> Option<Self> {
        let store: std::sync::Arc<dyn std::any::Any> = route.entries()?;
        store.downcast_ref().cloned()
    }

    /// Takes note of a node list whose gateways relay, and draws the spares that are missing.
    pub(crate) fn note_list(&self, network: &Topology, state: &RelayState, is_fresh: bool) {
        let relays =
            |node: &&Node| network.relay_addresses(node).iter().any(|address| address.uses_tls || !state.needs_tls);
        self.order(network, network.default_pool(Service::MixnetEntry).narrowed(relays));
        self.change_all(|kept, now| {
            let relaying = &mut kept.relaying;
            let known = state.others.iter().copied().chain(relaying.signed().map(|gateway| gateway.identity));
            let mut seen = BTreeSet::new();
            let mut known = Vec::from_iter(known.filter(|identity| seen.insert(*identity)).take(MAX_SIGNED));
            known.sort_unstable();
            let nodes = known.iter().filter_map(|identity| network.node(identity));
            relaying.signed = nodes.flat_map(|node| network.relay_addresses(node)).map(|at| at.to_string()).collect();
            relaying.is_supported = true;
            if is_fresh {
                relaying.note_reading(now);
            }
        });
    }

    /// Takes note of a reading of contracts whose gateways are not known to relay.
    pub(crate) fn note_unsupported(&self) {
        self.change_all(|kept, now| kept.relaying.note_reading(now));
    }

    /// Whether a client of the user has read the node list within a day.
    pub(crate) fn has_current_reading(&self) -> bool {
        self.relaying().is_current(now())
    }

    fn relaying(&self) -> Relaying {
        self.read_all().relaying
    }
}

impl EntryStore for Entries {
    fn relays(&self, others: &[[u8; 32]]) -> Relays {
        let (kept, now) = (self.read_all(), now());
        let mut members = Vec::new();
        for (addresses, failed_at) in kept.list.relays(now) {
            let addresses = addresses.iter().filter_map(|text| text.parse().ok());
            members.extend(addresses.map(|address| (address, failed_at.map(u64::cast_signed))));
        }
        Relays {
            is_supported: kept.relaying.is_supported || !members.is_empty(),
            members,
            signed: kept.relaying.signed().collect(),
            exits: others.iter().copied().filter(|identity| kept.list.was_exit(identity, now)).collect(),
        }
    }

    fn note(&self, identity: &[u8; 32], event: GatewayEvent) -> bool {
        self.change(|list, now| {
            match event {
                GatewayEvent::Answer => return list.note_answer(identity, now) == Verdict::Retry,
                GatewayEvent::Contact => list.note_contact(identity, now),
                GatewayEvent::Silence => list.note_silence(identity, now),
                GatewayEvent::Fault => list.note_fault(identity, now),
            }
            false
        })
    }
}

/// Whether the network runs on the user's own machines, and has not asked for the relay. A user's own node of a public network, which
/// has a trust anchor and public nym-apis, is not such a network.
fn hides_nobody(network: &NymNetworkDetails) -> bool {
    let is_private = |url: &Url| url.host().is_some_and(|host| is_private_host(&host));
    network.gateways().is_empty()
        && network.endpoints.iter().all(|endpoint| is_private(&endpoint.nyxd_url))
        && (network.trust_anchor().is_none() || network.nym_apis().all(is_private))
}
