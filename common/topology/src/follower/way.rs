//! Whether a client's follower reads directly or through a gateway (`docs/protocol/relay.md` §1).

use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_api_requests::client::{USER_AGENT, http_client_as};
use nym_net::{RelayState, Route};

use super::decision::Role;
use super::{Follower, Instant, Source};
use crate::chain::Chain;
use crate::mirrors::Mirrors;
use crate::{Entries, EntryGateway, Settings, Sources, Topology, TopologyError};

const DIRECT_READING_INTERVAL: Duration = Duration::from_secs(3600);

/// The way of a follower's requests. It builds its clients anew when that changes, so that no connection outlasts its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    Direct,
    /// Through the client's own entry or a gateway of the network's file.
    OtherGateway,
    /// The user's list has gateways that relay.
    Entries,
}

/// What a follower sends its requests with.
pub(super) struct Clients {
    pub(super) apis: Vec<NymApiClient>,
    pub(super) mirrors: Mirrors,
    pub(super) chain: Option<Chain>,
    pub(super) role: Role,
}

impl Way {
    pub(super) fn of(route: &Route) -> Self {
        match route.state().filter(|_| route.is_relayed()) {
            Some(RelayState { has_member: true, .. }) => Self::Entries,
            Some(state) if state.has_gateway || state.file_lists_gateways => Self::OtherGateway,
            _ => Self::Direct,
        }
    }

    pub(super) fn clients(
        self,
        sources: &Sources,
        settings: &Settings,
        route: &Route,
    ) -> Result<Clients, TopologyError> {
        let entries = Entries::of_route(route).filter(|_| route.is_relayed());
        let route = &if self == Self::Direct && route.is_relayed() { Route::direct() } else { route.clone() };
        let (timeout, role) = (settings.request_timeout, Role::new(settings.asks_nodes, route.is_relayed()));
        let http = http_client_as(timeout, settings.user_agent.as_deref().unwrap_or(USER_AGENT), route)?;
        let trust_file = settings.file.as_ref().map(|file| file.with_extension("trust.json"));
        Ok(Clients {
            apis: sources.nym_apis.iter().map(|url| NymApiClient::over(http.clone(), url.clone())).collect(),
            mirrors: Mirrors::new(&sources.nym_apis, settings, role.is_anonymous(), route, entries)?,
            chain: sources.chain.clone().map(|source| Chain::new(source, timeout, trust_file, route)).transpose()?,
            role,
        })
    }
}

impl Follower {
    /// Reads as much as the route needs: no list if the contracts' gateways do not relay.
    pub(crate) async fn prepare(mut self) -> Result<(), TopologyError> {
        if let Some(chain) = self.source.chain().filter(|_| self.way == Way::Direct)
            && chain.head(None).await?.value.stakes.is_none()
        {
            self.note_unsupported();
            return Ok(());
        }
        self.set_gateway(EntryGateway::of_relay(&self.route));
        self.read().await.map(drop)
    }

    /// Takes the way that the route has now.
    pub(super) fn follow_route(&mut self) -> Result<(), TopologyError> {
        self.take_way(Way::of(&self.route))?;
        self.follow_relay();
        Ok(())
    }

    /// A follower that reads from the relay's first gateway goes on to the next one with it.
    pub(super) fn follow_relay(&mut self) {
        let Some(current) = self.gateway.as_ref().filter(|gateway| gateway.is_of_relay) else { return };
        if self.route.gateway().as_ref() != current.addresses().first() {
            self.set_gateway(EntryGateway::of_relay(&self.route));
        }
    }

    /// A machine that is offline also finds that all gateways fail, and its line may return during the direct attempt.
    pub(super) fn may_read_directly(&self) -> bool {
        self.way != Way::Direct
            && self.read_directly_at.is_none_or(|at| at.elapsed() >= DIRECT_READING_INTERVAL)
            && !Entries::of_route(&self.route).is_some_and(|entries| entries.has_current_reading())
    }

    /// For a client whose gateways have all failed, and whose file lists no others. The list may name new ones.
    pub(super) async fn read_directly(&mut self) -> Result<Arc<Topology>, TopologyError> {
        tracing::warn!("no entry gateway answers: reading the node list from the servers, which see this IP address");
        self.read_directly_at = Some(Instant::now());
        self.take_way(Way::Direct)?;
        self.read_chain(true).await?;
        self.describe().await
    }

    /// Tells the user's list of a reading. The table of stakes tells our contracts from upstream's, whatever nodes there are.
    pub(super) fn inform_route(&self, topology: &Topology) {
        let Some((entries, state)) = Entries::of_route(&self.route).zip(self.route.state()) else { return };
        match &self.known {
            Some(known) if known.stakes.is_some() => {
                // A stored list may be older than the one that another client has read.
                if self.is_fresh() || !state.has_member {
                    entries.note_list(topology, &state, self.is_fresh());
                }
                self.route.allow_direct_if_unsupported();
            }
            Some(known) if !self.is_fresh() && !known.registry.is_upstream => {}
            // A nym-api's list says nothing of the contracts.
            None => {}
            Some(_) => self.note_unsupported(),
        }
    }

    fn note_unsupported(&self) {
        Entries::of_route(&self.route).iter().for_each(Entries::note_unsupported);
        self.route.allow_direct_if_unsupported();
    }

    pub(super) fn take_way(&mut self, way: Way) -> Result<(), TopologyError> {
        if way == self.way {
            return Ok(());
        }
        let Clients { apis, mirrors, chain, role } = way.clients(&self.sources, &self.settings, &self.route)?;
        (self.way, self.apis, self.mirrors, self.role) = (way, apis, mirrors, role);
        if let Some(chain) = chain {
            self.source = match std::mem::replace(&mut self.source, Source::NymApis(None)) {
                Source::Gateway(earlier, own) => Source::Gateway(Arc::new(chain.trusting(earlier)), own),
                Source::Chain(earlier) => Source::Chain(Arc::new(chain.trusting(earlier))),
                Source::NymApis(_) => Source::Chain(Arc::new(chain)),
            };
        }
        self.set_gateway(self.gateway.clone());
        Ok(())
    }
}
