//! Keeps a topology up to date.

mod approved;
mod decision;
mod gateway;
mod ports;
mod reading;
mod stakes;
mod way;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_api_requests::client::USER_AGENT;
use nym_api_requests::directory::{AnnouncedNode, KeyRotationInfo, KeyRotationProgress};
use nym_contracts_common::Percent;
use nym_net::Route;
use nyxd_client::{Changes, Evidence, machine_time};
use tokio::time::Instant;

use self::approved::HeldList;
use self::decision::{Freshness, Role};
use self::gateway::{OwnGateway, ProofSchedule};
use self::ports::HeldPorts;
use self::stakes::HeldStakes;
use self::way::{Clients, Way};
use crate::asking::Asker;
use crate::body::List;
use crate::chain::{Chain, Epoch};
use crate::descriptions::Descriptions;
use crate::families::Families;
use crate::known::{Known, Stored};
use crate::mirrors::Mirrors;
use crate::topology::now;
use crate::{Cache, EntryGateway, Node, Sources, Topology, TopologyError, lists};

/// Between two looks, however short epochs are.
const MIN_LOOK: Duration = Duration::from_millis(200);
/// A follower that looks more often than this asks the chain each time. Others ask it only when an epoch is due.
const FREQUENT_LOOK: Duration = Duration::from_secs(60);
/// Seconds that a transition usually takes.
const TRANSITION: i64 = 60;
/// How often servers are asked for a new digest, and the pause in between. They learn of it within seconds, and clients that
/// did not wait would all read the registry from the chain.
const SEARCHES: u32 = 6;
const SEARCH_PAUSE: Duration = Duration::from_secs(4);
/// Without approved descriptions a client downloads whole bodies. With more nodes than this it does so once in an epoch.
const SMALL_NETWORK: usize = 100;

/// How a topology is followed.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Between two looks whether an epoch has begun: a short question.
    pub look: Duration,
    /// Between two questions for what nodes say of themselves, which may change within an epoch.
    pub refresh: Duration,
    /// For one answer.
    pub request_timeout: Duration,
    /// Where what was verified is kept for the next start.
    pub file: Option<PathBuf>,
    /// Nodes may be at addresses that are not of the public internet. They may as well if all sources are.
    pub local: bool,
    /// What nym-apis are told of the program, in the place of what all others tell.
    pub user_agent: Option<String>,
    /// [`Node::vpn`] is wanted. That takes a further question without the chain, or on upstream's contracts.
    pub with_vpn: bool,
    /// Nodes that the nym-apis leave out are asked themselves, and so see who asks, and when. That suits nodes. Without it, up to
    /// three entry gateways are asked for their lists instead, and other nodes only if there is no nym-api at all. On upstream's
    /// contracts no node is asked while a nym-api answers. With it, the newest descriptions are used instead of the approved ones.
    pub asks_nodes: bool,
}

/// Reads the network's nodes, and remembers them.
#[derive(Debug)]
pub struct Follower {
    sources: Sources,
    route: Route,
    way: Way,
    /// The client's gateway, as it was last set.
    gateway: Option<EntryGateway>,
    apis: Vec<NymApiClient>,
    mirrors: Mirrors,
    source: Source,
    role: Role,
    asker: Asker,
    settings: Settings,
    known: Option<Known>,
    freshness: Freshness,
    /// Whether the contract kept a digest when it was last read.
    has_digest: bool,
    descriptions: Descriptions,
    /// On upstream's contract, the last list of a nym-api and its key rotation.
    upstream_list: Option<(u32, Vec<Node>)>,
    /// Empty except in a VPN client on upstream's contract.
    families: Families,
    cache: Option<Arc<Cache>>,
    proof_schedule: ProofSchedule,
    list: HeldList,
    /// The chain names a list that could not be downloaded. Withholding it must not make the client take other descriptions.
    lacks_list: bool,
    /// `None` if nobody needs them.
    stakes: Option<HeldStakes>,
    ports: HeldPorts,
    read: Option<Instant>,
    /// The latest attempt to read without the relay, after an outage of all its gateways.
    read_directly_at: Option<Instant>,
    /// Until the next look.
    pause: Duration,
    /// When the contract may have changed. Only nodes have a watcher: a client's requests must not depend on the chain's events.
    pub(crate) changes: Changes,
}

/// Where a follower learns of a new epoch.
#[derive(Debug)]
enum Source {
    /// There is no chain. With the epoch of the last list.
    NymApis(Option<u32>),
    Chain(Arc<Chain>),
    /// A client's gateway passes on proofs of the chain, which is the fallback.
    Gateway(Arc<Chain>, OwnGateway),
}

impl Source {
    fn chain(&self) -> Option<&Arc<Chain>> {
        match self {
            Self::NymApis(_) => None,
            Self::Chain(chain) | Self::Gateway(chain, _) => Some(chain),
        }
    }
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            look: Duration::from_secs(30),
            refresh: Duration::from_secs(600),
            request_timeout: Duration::from_secs(10),
            file: None,
            local: false,
            user_agent: None,
            with_vpn: false,
            asks_nodes: false,
        }
    }
}

impl Settings {
    /// The defaults for a client of this network. On a local one without a trust anchor, which hides nobody and may have no nym-api, it asks nodes.
    pub fn for_client(sources: &Sources) -> Self {
        Self { asks_nodes: sources.is_development(), ..Self::default() }
    }
}

impl Follower {
    /// Remembers what was verified before the last stop, and asks nobody yet. Requests to the chain and the nym-apis take `route`.
    /// Those to nodes go direct, because gateways do not relay to them. So does a reading for a client's route that has no gateway,
    /// unless the network's file lists some. Each reading gives such a route its entries.
    ///
    /// # Errors
    /// [`TopologyError::NoSource`], endpoints that are no URLs of an RPC.
    pub fn new(sources: Sources, settings: Settings, route: &Route) -> Result<Self, TopologyError> {
        if sources.nym_apis.is_empty() && sources.chain.is_none() {
            return Err(TopologyError::NoSource);
        }
        let asker = Asker::new(USER_AGENT, settings.local || sources.are_local());
        let way = Way::of(route);
        let Clients { apis, mirrors, chain, role } = way.clients(&sources, &settings, route)?;
        let mut follower = Self {
            sources,
            route: route.clone(),
            way,
            gateway: None,
            mirrors,
            apis,
            source: chain.map(Arc::new).map_or(Source::NymApis(None), Source::Chain),
            role,
            asker,
            pause: settings.look,
            settings,
            known: None,
            freshness: Freshness::Stale,
            has_digest: false,
            descriptions: Descriptions::default(),
            upstream_list: None,
            families: Families::default(),
            cache: None,
            proof_schedule: None,
            list: HeldList::default(),
            lacks_list: false,
            // Entries are drawn by stake.
            stakes: route.entries().map(|_| HeldStakes::default()),
            ports: HeldPorts::default(),
            read: None,
            read_directly_at: None,
            changes: Changes::default(),
        };
        follower.remember();
        if let Some(known) = follower.known.as_ref().filter(|known| known.stakes.is_some() && route.is_relayed()) {
            follower.inform_route(&follower.complete(follower.topology_of(known)));
            follower.follow_route()?;
        }
        Ok(follower)
    }

    /// Passes everything that it verifies on to `cache`, as gateways do.
    #[must_use]
    pub fn serving(self, cache: Arc<Cache>) -> Self {
        Self { cache: Some(cache), ..self.with_stakes() }
    }

    /// In words, how the last reading was verified.
    pub fn verification(&self) -> &'static str {
        let Some((chain, known)) = self.source.chain().zip(self.known.as_ref()) else {
            return "not verified: the nym-apis are trusted";
        };
        match known.evidence {
            _ if !self.is_fresh() => "not verified now: an earlier reading is used",
            Evidence::Proof => "proved by a light client from the trust anchor",
            _ if known.registry.is_upstream => {
                "bonds and roles are the chain's, keys are the nym-api's word (upstream's contract)"
            }
            _ if chain.has_anchor() => {
                "not proved, because the mixnet contract keeps no digest: endpoints are trusted until it is migrated"
            }
            Evidence::TwoEndpoints => "not proved: two endpoints agree, and NYXD_TRUST_ANCHOR is not set",
            Evidence::OneEndpoint => "not proved: one endpoint is trusted, and NYXD_TRUST_ANCHOR is not set",
        }
    }

    /// Which packet keys are in use: a short question, for those who need nothing else yet.
    ///
    /// # Errors
    /// Nobody says so, and nothing was verified before.
    pub async fn rotation(&self) -> Result<KeyRotationInfo, TopologyError> {
        let Some(chain) = self.source.chain() else { return lists::rotation(&self.apis).await };
        let head = chain.head(None).await.and_then(|head| match self.state().objection(&head) {
            Some(objection) => Err(TopologyError::Disagreement(objection.to_owned())),
            None => Ok(head),
        });
        match (head, &self.known) {
            (Ok(head), _) => Ok(rotation_of(head.value.epoch)),
            (Err(_), Some(known)) => Ok(self.assumed_rotation(known)),
            (Err(error), None) => Err(error),
        }
    }

    /// The network's nodes. Where the chain is out of reach, this is what was last verified, which says its age.
    ///
    /// # Errors
    /// The chain is out of reach, its endpoints disagree or a proof fails, and nothing was verified before. The nym-apis leave out
    /// too many nodes. In networks without the chain: no nym-api knows the network.
    pub async fn read(&mut self) -> Result<Arc<Topology>, TopologyError> {
        self.follow_route()?;
        // Only an outage during this reading counts.
        self.route.take_outage();
        let mut read = Box::pin(self.read_as_usual()).await;
        if (read.is_err() || self.freshness == Freshness::Stale) && self.route.take_outage() && self.may_read_directly()
        {
            read = Box::pin(self.read_directly()).await;
        }
        self.take_way(Way::of(&self.route))?;
        read
    }

    async fn read_as_usual(&mut self) -> Result<Arc<Topology>, TopologyError> {
        Box::pin(self.start_light_client()).await?;
        self.follow_relay();
        if let Some(topology) = Box::pin(self.read_privately()).await {
            return Ok(topology);
        }
        self.read_chain(true).await?;
        self.describe().await
    }

    /// One step of [`Self::follow`]: the topology if an epoch has begun or descriptions are due, and otherwise `None`.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn look(&mut self) -> Result<Option<Arc<Topology>>, TopologyError> {
        self.take_way(Way::of(&self.route))?;
        let is_large = self.known.as_ref().is_some_and(|known| known.registry.bonds.len() > SMALL_NETWORK);
        let waits_for_epoch = is_large && self.has_digest && self.is_fresh() && self.role.is_anonymous();
        let is_due = self.read.is_none_or(|read| !waits_for_epoch && read.elapsed() >= self.settings.refresh);
        let has_news = match self.source {
            Source::Gateway(..) if self.is_gateway_due(is_due) => return self.read().await.map(Some),
            Source::Gateway(..) => return Ok(None),
            Source::Chain(_) if self.way != Way::Direct && self.freshness == Freshness::Stale => {
                return self.read().await.map(Some);
            }
            Source::NymApis(listed) => {
                lists::rotation(&self.apis).await.is_ok_and(|now| listed != Some(now.current_absolute_epoch_id))
            }
            Source::Chain(_) => {
                self.is_chain_due().await
                    && (self.changes.take() || is_due || !self.is_fresh())
                    && self.read_chain(is_due && self.has_digest).await?
            }
        };
        if is_due || has_news { self.describe().await.map(Some) } else { Ok(None) }
    }

    /// Makes it ask the chain only when `changes` has a read due, or descriptions are.
    #[must_use]
    pub fn woken_by(self, changes: Changes) -> Self {
        Self { changes, ..self }
    }

    /// Goes on reading for ever, in each epoch and whenever somebody `wants` it. It hands out what is new, and whether the mixnet
    /// contract is upstream's. That has the evidence of the topology.
    pub async fn follow(mut self, wants: impl Fn() -> bool + Send, mut tell: impl FnMut(Arc<Topology>, bool) + Send) {
        let mut trusted = None;
        // Whoever has just read the network has nothing to ask yet.
        if self.read.is_some() {
            tokio::time::sleep(self.pause).await;
        }
        loop {
            let mut news = None;
            match if wants() { self.read().await.map(Some) } else { self.look().await } {
                Ok(Some(topology)) => {
                    let verification = self.verification();
                    if trusted.replace(verification) != Some(verification) {
                        tracing::info!(nodes = topology.nodes.len(), status = %topology.status, verification, "loaded the topology");
                    }
                    let is_upstream = self.known.as_ref().is_some_and(|known| known.registry.is_upstream);
                    tell(topology.clone(), is_upstream);
                    news = Some(topology);
                }
                Ok(None) => {}
                Err(error) => tracing::warn!(%error, "cannot update the topology"),
            }
            Box::pin(self.serve_clients()).await;
            if let Some(topology) = news {
                Box::pin(self.serve_ports(&topology)).await;
            }
            tokio::time::sleep(self.pause).await;
        }
    }

    fn is_fresh(&self) -> bool {
        self.freshness == Freshness::Fresh
    }

    /// A server's word can make a follower ask the chain earlier, but not later than the clock does.
    async fn is_chain_due(&self) -> bool {
        let Some(known) = self.known.as_ref().filter(|_| self.is_fresh() && self.pause >= FREQUENT_LOOK) else {
            return true;
        };
        let interval = known.registry.epoch.interval;
        machine_time() >= interval.epoch_end_unix().saturating_add(TRANSITION)
            || now().saturating_sub(known.read_at) >= 2 * interval.epoch_length().as_secs()
            || self.mirrors.epoch().await.is_none_or(|epoch| epoch > interval.current_epoch_absolute_id())
    }

    /// Puts what the chain says together with what nodes say.
    async fn describe(&mut self) -> Result<Arc<Topology>, TopologyError> {
        // A failure is tried again at the next look.
        self.read = None;
        self.unpin_if_expired();
        let topology = match self.known.clone() {
            Some(known) if self.is_pinned() => self.topology_of(&known),
            Some(known) => self.describe_known(&known).await?,
            None if self.source.chain().is_some() => return Err(TopologyError::NoSource),
            None => {
                let topology = lists::topology(&self.apis, self.settings.with_vpn).await?;
                self.source = Source::NymApis(Some(topology.status.epoch));
                topology
            }
        };
        self.refresh_reported_stakes(topology.status.epoch).await;
        Box::pin(self.refresh_ports(&topology, false)).await;
        self.store().await;
        Ok(self.note_read(topology))
    }

    fn note_read(&mut self, topology: Topology) -> Arc<Topology> {
        self.read = Some(Instant::now());
        // Local networks have short epochs.
        self.pause = self.settings.look.min(topology.rotation.epoch_duration / 4).max(MIN_LOOK);
        let topology = self.complete(topology);
        self.inform_route(&topology);
        topology
    }

    async fn describe_known(&mut self, known: &Known) -> Result<Topology, TopologyError> {
        let (registry, role) = (&known.registry, self.role);
        let current = self.assumed_rotation(known).progress.current_key_rotation_id;
        self.descriptions.current = self.is_fresh().then_some(current);
        // The gateways of a contract without a digest are too old to serve the topology.
        let asks_gateways = role != Role::Node && (self.has_digest || !registry.scores.is_empty());
        self.mirrors.set_stakes(known.stakes.as_ref());
        let are_served =
            self.mirrors.describe(&mut self.descriptions, (registry, current), &self.asker, asks_gateways).await?;
        let rotation = self.assumed_rotation(known);
        let current = rotation.progress.current_key_rotation_id;
        let listed = match registry.is_upstream {
            true => lists::of_rotation(&self.apis, current, self.settings.with_vpn, role.is_anonymous()).await,
            false => None,
        };
        let is_listed = listed.is_some();
        if !is_listed && (role == Role::Node || role == Role::Client && self.apis.is_empty()) {
            self.descriptions.complete(registry, current, &self.asker).await;
        }
        // Signed descriptions that no server renews would hide the list's changes.
        let mut nodes = if is_listed && !are_served { Vec::new() } else { self.descriptions.nodes(registry, current) };
        let earlier = self.upstream_list.take().filter(|(rotation, _)| registry.is_upstream && *rotation == current);
        self.upstream_list = listed.map(|listed| (current, listed)).or(earlier);
        if let Some((_, listed)) = &self.upstream_list {
            lists::add_listed(&mut nodes, listed, registry, self.asker.is_local());
        }
        let epoch = registry.epoch.interval.current_epoch_absolute_id();
        // A gateway chooses no hops, and serves its clients only what nodes have said.
        if registry.is_upstream && self.settings.with_vpn && self.cache.is_none() {
            // While the chain is out of reach, asking it again would only delay the connection.
            if let Some(chain) = self.source.chain().filter(|_| self.is_fresh()) {
                self.families.refresh(chain, epoch).await;
            }
            self.families.name_operators(&mut nodes);
        }
        if let Some(cache) = &self.cache {
            known.stakes.iter().for_each(|table| cache.add_stakes(table));
            let (bonds, roles, scores) = (registry.bonds.clone(), registry.lists.clone(), registry.scores.clone());
            cache.publish(
                (epoch, known.height),
                bonds,
                roles,
                scores,
                &self.descriptions.announced(),
                &self.descriptions.unsigned,
            );
        }
        Ok(Topology::new(rotation, nodes, known.status()))
    }

    pub(crate) fn last_verified(&self) -> Option<Topology> {
        self.known.as_ref().map(|known| self.topology_of(known))
    }

    fn topology_of(&self, known: &Known) -> Topology {
        let rotation = self.assumed_rotation(known);
        let nodes = self.descriptions.nodes(&known.registry, rotation.progress.current_key_rotation_id);
        Topology::new(rotation, nodes, known.status())
    }

    async fn store(&self) {
        let (Some(file), Some(chain), Some(known)) = (&self.settings.file, self.source.chain(), &self.known) else {
            return;
        };
        let mut stored = Stored::new(chain.contract.as_ref(), known.clone(), self.descriptions.signed());
        stored.unsigned.clone_from(&self.descriptions.unsigned);
        let announced = self.descriptions.announced().into_iter();
        stored.answered_from = announced.filter_map(|node| Some((node.node_id, node.answered_from?))).collect();
        // What a node stores are not the approved descriptions.
        stored.known.descriptions.take_if(|_| !self.is_pinned());
        stored.store(file.clone()).await;
    }

    /// While the chain is out of reach, nodes may have gone on: then one endpoint says so, or most nodes do.
    fn assumed_rotation(&self, known: &Known) -> KeyRotationInfo {
        let epoch = self.freshness.unconfirmed().unwrap_or(known.registry.epoch);
        let (rotation, key_rotation) = (rotation_of(epoch), epoch.key_rotation);
        match self.descriptions.rotation(&known.registry).filter(|_| !self.is_fresh()) {
            Some(current) if current > rotation.progress.current_key_rotation_id => {
                let before = key_rotation.validity_epochs.saturating_mul(current);
                let start = key_rotation.initial_epoch_id.saturating_add(before);
                let progress = KeyRotationProgress {
                    current_key_rotation_id: current,
                    current_rotation_starting_epoch: start,
                    current_rotation_ending_epoch: start.saturating_add(key_rotation.validity_epochs).saturating_sub(1),
                };
                let passed =
                    rotation.epoch_duration.saturating_mul(start.saturating_sub(rotation.current_absolute_epoch_id));
                let current_epoch_start =
                    rotation.current_epoch_start.saturating_add(passed.try_into().unwrap_or(time::Duration::MAX));
                KeyRotationInfo { current_absolute_epoch_id: start, current_epoch_start, progress, ..rotation }
            }
            _ => rotation,
        }
    }

    /// Takes what was stored; signatures have to hold, as ever.
    fn remember(&mut self) {
        let Some((file, chain)) = self.settings.file.as_ref().zip(self.source.chain()) else { return };
        let Some(stored) = Stored::load(file, chain.contract.as_ref()) else { return };
        let announced = stored.said.into_iter().map(|(node_id, said)| {
            let answered_from = stored.answered_from.get(&node_id).copied();
            AnnouncedNode { node_id, said, answered_from, performance: Percent::hundred() }
        });
        let list = List { announced: announced.collect(), unsigned: stored.unsigned };
        self.descriptions = Descriptions::of(&list, &stored.known.registry, &self.asker);
        self.known = Some(stored.known);
    }
}

fn rotation_of(Epoch { interval, key_rotation }: Epoch) -> KeyRotationInfo {
    KeyRotationInfo::new(&interval, key_rotation)
}
