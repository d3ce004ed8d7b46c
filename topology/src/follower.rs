//! Keeps a topology up to date.

mod approved;
mod gateway;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::NymApiClient;
use nym_api_requests::client::{USER_AGENT, http_client_as};
use nym_api_requests::directory::{AnnouncedNode, KeyRotationInfo, KeyRotationProgress};
use nym_contracts_common::Percent;
use nyxd_client::internals::Changes;
use nyxd_client::machine_time;
use nyxd_client::mixnet::contract::directory::Hash;
use tokio::time::Instant;

use self::approved::HeldList;
use self::gateway::{OwnGateway, ProofSchedule};
use crate::asking::Asker;
use crate::body::List;
use crate::chain::{Agreed, Chain, Epoch, Head, Registry};
use crate::descriptions::Descriptions;
use crate::known::{Known, Stored};
use crate::mirrors::{Mirrors, Search};
use crate::topology::now;
use crate::{Cache, Confirmation, Node, Sources, Topology, TopologyError, lists};

/// Between two looks, however short epochs are.
const SHORTEST_LOOK: Duration = Duration::from_millis(200);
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
    apis: Vec<NymApiClient>,
    mirrors: Mirrors,
    /// With the address of its contract.
    chain: Option<(Arc<Chain>, String)>,
    asker: Asker,
    settings: Settings,
    known: Option<Known>,
    /// Whether the chain has said lately what is known.
    is_fresh: bool,
    /// Whether the contract kept a digest when it was last read.
    has_digest: bool,
    /// What one endpoint says now, while what two said earlier still counts.
    unconfirmed: Option<Epoch>,
    descriptions: Descriptions,
    /// On upstream's contract, the last list of a nym-api and its key rotation.
    upstream_list: Option<(u32, Vec<Node>)>,
    cache: Option<Arc<Cache>>,
    proof_schedule: ProofSchedule,
    list: HeldList,
    /// The chain names a list that could not be downloaded. Withholding it must not make the client take other descriptions.
    lacks_list: bool,
    gateway: Option<OwnGateway>,
    /// The epoch of the last list, where there is no chain.
    listed: Option<u32>,
    read: Option<Instant>,
    /// Until the next look.
    pause: Duration,
    /// When the contract may have changed. Only nodes have a watcher: a client's requests must not depend on the chain's events.
    pub(crate) changes: Changes,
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
    /// Remembers what was verified before the last stop, and asks nobody yet.
    ///
    /// # Errors
    /// [`TopologyError::NoSource`], endpoints that are no URLs of an RPC.
    pub fn new(sources: Sources, settings: Settings) -> Result<Self, TopologyError> {
        if sources.nym_apis.is_empty() && sources.chain.is_none() {
            return Err(TopologyError::NoSource);
        }
        let asker =
            Asker::new(concat!("nym-topology/", env!("CARGO_PKG_VERSION")), settings.local || sources.are_local());
        let http = http_client_as(settings.request_timeout, settings.user_agent.as_deref().unwrap_or(USER_AGENT))?;
        let chain = sources.chain.map(|source| {
            let (contract, trust_file) =
                (source.contract.to_string(), settings.file.as_ref().map(|file| file.with_extension("trust.json")));
            Chain::new(source, settings.request_timeout, trust_file).map(|chain| (Arc::new(chain), contract))
        });
        let mut follower = Self {
            mirrors: Mirrors::new(&sources.nym_apis, &settings)?,
            apis: sources.nym_apis.into_iter().map(|url| NymApiClient::over(http.clone(), url)).collect(),
            chain: chain.transpose()?,
            asker,
            pause: settings.look,
            settings,
            known: None,
            is_fresh: false,
            has_digest: false,
            unconfirmed: None,
            descriptions: Descriptions::default(),
            upstream_list: None,
            cache: None,
            proof_schedule: None,
            list: HeldList::default(),
            lacks_list: false,
            gateway: None,
            listed: None,
            read: None,
            changes: Changes::default(),
        };
        follower.remember();
        Ok(follower)
    }

    /// Passes everything that it verifies on to `cache`, as gateways do.
    #[must_use]
    pub fn serving(self, cache: Arc<Cache>) -> Self {
        Self { cache: Some(cache), ..self }
    }

    /// In words, how the last reading was verified.
    pub fn verification(&self) -> &'static str {
        let Some(((chain, _), known)) = self.chain.as_ref().zip(self.known.as_ref()) else {
            return "not verified: the nym-apis are trusted";
        };
        match known.confirmation {
            _ if !self.is_fresh => "not verified now: an earlier reading is used",
            _ if self.has_digest && chain.has_anchor() => "proved by a light client from the trust anchor",
            _ if known.registry.is_upstream => {
                "bonds and roles are the chain's, keys are the nym-api's word (upstream's contract)"
            }
            _ if chain.has_anchor() => {
                "not proved, because the mixnet contract keeps no digest: endpoints are trusted until it is migrated"
            }
            Confirmation::TwoEndpoints => "not proved: two endpoints agree, and NYXD_TRUST_ANCHOR is not set",
            _ => "not proved: one endpoint is trusted, and NYXD_TRUST_ANCHOR is not set",
        }
    }

    /// Which packet keys are in use: a short question, for those who need nothing else yet.
    ///
    /// # Errors
    /// Nobody says so, and nothing was verified before.
    pub async fn rotation(&self) -> Result<KeyRotationInfo, TopologyError> {
        let Some((chain, _)) = &self.chain else { return lists::rotation(&self.apis).await };
        match (self.head(chain).await, &self.known) {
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
        let is_large = self.known.as_ref().is_some_and(|known| known.registry.bonds.len() > SMALL_NETWORK);
        let waits_for_epoch = is_large && self.has_digest && self.is_fresh && !self.settings.asks_nodes;
        let is_due = self.read.is_none_or(|read| !waits_for_epoch && read.elapsed() >= self.settings.refresh);
        if self.gateway.is_some() {
            return if self.is_gateway_due(is_due) { self.read().await.map(Some) } else { Ok(None) };
        }
        let has_news = if self.chain.is_none() {
            lists::rotation(&self.apis).await.is_ok_and(|now| self.listed != Some(now.current_absolute_epoch_id))
        } else {
            self.is_chain_due().await
                && (self.changes.take() || is_due || !self.is_fresh)
                && self.read_chain(is_due && self.has_digest).await?
        };
        if is_due || has_news { self.describe().await.map(Some) } else { Ok(None) }
    }

    /// Goes on reading for ever, in each epoch and whenever somebody `wants` it, and hands out what is new.
    pub async fn follow(mut self, wants: impl Fn() -> bool + Send, mut tell: impl FnMut(Arc<Topology>) + Send) {
        let mut trusted = None;
        // Whoever has just read the network has nothing to ask yet.
        if self.read.is_some() {
            tokio::time::sleep(self.pause).await;
        }
        loop {
            match if wants() { self.read().await.map(Some) } else { self.look().await } {
                Ok(Some(topology)) => {
                    let verification = self.verification();
                    if trusted.replace(verification) != Some(verification) {
                        tracing::info!(nodes = topology.nodes.len(), status = %topology.status, verification, "loaded the topology");
                    }
                    tell(topology);
                }
                Ok(None) => {}
                Err(error) => tracing::warn!(%error, "cannot update the topology"),
            }
            Box::pin(self.serve_clients()).await;
            tokio::time::sleep(self.pause).await;
        }
    }

    /// A server's word can make a follower ask the chain earlier, but not later than the clock does.
    async fn is_chain_due(&self) -> bool {
        let Some(known) = self.known.as_ref().filter(|_| self.is_fresh && self.pause >= FREQUENT_LOOK) else {
            return true;
        };
        let interval = known.registry.epoch.interval;
        machine_time() >= interval.epoch_end_unix().saturating_add(TRANSITION)
            || now().saturating_sub(known.read_at) >= 2 * interval.epoch_length().as_secs()
            || self.mirrors.epoch().await.is_none_or(|epoch| epoch > interval.current_epoch_absolute_id())
    }

    /// The chain's head, unless it cannot follow the one before.
    async fn head(&self, chain: &Chain) -> Result<Agreed<Head>, TopologyError> {
        let head = chain.head().await?;
        // The clocks of local chains are moved.
        let is_unconfirmed = head.confirmation == Confirmation::OneEndpoint && !self.asker.is_local();
        let before = self
            .known
            .iter()
            .filter(|known| known.confirmation >= head.confirmation)
            .map(|known| known.registry.epoch)
            .chain(self.unconfirmed.filter(|_| head.confirmation == Confirmation::OneEndpoint));
        match before.filter_map(|before| before.objection(&head.value.epoch, machine_time(), is_unconfirmed)).next() {
            Some(objection) => Err(TopologyError::Disagreement(objection.to_owned())),
            None => Ok(head),
        }
    }

    /// Returns whether there is news. Within an epoch, bonds are only read again if `everything` is wanted.
    async fn read_chain(&mut self, everything: bool) -> Result<bool, TopologyError> {
        let Some((chain, _)) = self.chain.clone() else { return Ok(false) };
        let state =
            |this: &Self| (this.known.as_ref().map(|known| known.registry.epoch), this.unconfirmed, this.is_fresh);
        let before = state(self);
        let mut read = self.believe(&chain, everything).await;
        // The contract may have moved on between the digest and the registry.
        if matches!(read, Ok(false)) {
            read = self.believe(&chain, everything).await;
        }
        let moving = || TopologyError::Disagreement("nobody has the registry that their digest stands for".into());
        match read.and_then(|is_done| is_done.then_some(()).ok_or_else(moving)) {
            Err(error) if self.known.is_none() || self.lacks_list => {
                self.is_fresh = false;
                return Err(error);
            }
            Err(error) if std::mem::take(&mut self.is_fresh) || self.read.is_none() => {
                tracing::warn!(%error, "cannot read or verify the chain: using the last verified topology");
            }
            _ => {}
        }
        Ok(state(self) != before)
    }

    /// Takes what the chain says now, unless that is weaker than what it has said not long ago. False if the registry of its
    /// digest is not to be had.
    async fn believe(&mut self, chain: &Chain, everything: bool) -> Result<bool, TopologyError> {
        let head = self.head(chain).await?;
        let Agreed { value: Head { epoch, digest, descriptions }, mut confirmation, mut height } = head;
        self.has_digest = digest.is_some();
        let is_outweighed = self.known.as_ref().is_some_and(|known| known.outweighs(confirmation));
        let pins = !self.settings.asks_nodes && descriptions.is_some() && !is_outweighed;
        // After a restart a client downloads what all others do, whatever it has stored.
        let is_new_list = pins && self.list.of(&head.value).is_none();
        if pins {
            self.lacks_list = self.known.as_ref().is_none_or(|known| known.descriptions != descriptions);
            self.download_list(&head.value).await;
        }
        let kept = self.known.as_ref().filter(|known| {
            let is_same = known.registry.epoch == epoch && self.is_fresh && !everything;
            is_same || is_outweighed || Some(known.registry.digest()) == digest && !is_new_list
        });
        let registry = match (kept, digest) {
            (Some(known), _) => {
                if Some(known.registry.digest()) != digest {
                    (confirmation, height) = (confirmation.min(known.confirmation), known.height);
                }
                Registry {
                    epoch,
                    is_upstream: known.registry.is_upstream && digest.is_none(),
                    ..known.registry.clone()
                }
            }
            (None, Some(digest)) => match self.registry_of(chain, &head, digest).await? {
                Some(found) => {
                    height = found.1;
                    found.0
                }
                None => return Ok(false),
            },
            (None, None) => {
                let read = chain.registry().await?;
                (confirmation, height) = (read.confirmation, read.height);
                read.value
            }
        };
        if self.known.as_ref().is_some_and(|known| known.outweighs(confirmation)) {
            if self.unconfirmed.replace(epoch).is_none() {
                tracing::warn!("only one chain endpoint answers: using its epoch, and the nodes that two confirmed");
            }
            self.is_fresh = false;
        } else {
            let is_current =
                |known: &Known| (known.descriptions, &known.registry.bonds) == (descriptions, &registry.bonds);
            if pins && (is_new_list || !self.known.as_ref().is_some_and(is_current)) {
                let list = self.require_list(&head.value, &registry).await?;
                self.descriptions = Descriptions::of(&list.contents.list, &registry, &self.asker);
            }
            self.accept(Known { registry, confirmation, read_at: now(), height, descriptions });
        }
        Ok(true)
    }

    fn accept(&mut self, known: Known) {
        let is_first = self.read.is_none() && self.has_digest && !self.settings.asks_nodes;
        self.lacks_list = false;
        if (is_first || self.is_pinned()) && known.descriptions.is_none() {
            tracing::warn!("the quorum has approved no node descriptions for this epoch: using the newest signed ones");
        }
        (self.is_fresh, self.unconfirmed, self.known) = (true, None, Some(known));
    }

    /// The registry for the chain's digest and a height that it is of: from a server if possible, and otherwise from the chain.
    async fn registry_of(
        &mut self,
        chain: &Chain,
        head: &Agreed<Head>,
        digest: Hash,
    ) -> Result<Option<(Registry, u64)>, TopologyError> {
        let (epoch, mut is_checked) = (head.value.epoch, false);
        for search in 1..=SEARCHES {
            let others = match self.mirrors.search(&digest, self.list.of(&head.value)).await {
                Search::Found(body) => {
                    self.list.compare(&head.value, &body);
                    return Ok(Some((Registry::new(epoch, body.committed.clone()), head.height)));
                }
                // A local chain is cheap to read.
                Search::Others(others) if others.is_empty() || self.asker.is_local() => break,
                Search::Others(others) => others,
            };
            // Whoever changes a bond in every block must not keep all servers behind: an earlier digest of this epoch will do.
            let number = epoch.interval.current_epoch_absolute_id();
            let recent =
                others.into_iter().filter(|(latest, _)| latest.epoch == number).max_by_key(|(latest, _)| latest.height);
            if let Some((latest, body)) = recent.filter(|_| !std::mem::replace(&mut is_checked, true))
                && let Ok(earlier) = chain.head_at(latest.height).await
            {
                if earlier.value == (Head { digest: Some(body.digest), ..head.value })
                    && earlier.confirmation >= head.confirmation
                {
                    return Ok(Some((Registry::new(epoch, body.committed.clone()), latest.height)));
                }
                tracing::warn!("a server's topology does not have the chain's digest");
            }
            if search < SEARCHES {
                tokio::time::sleep(SEARCH_PAUSE).await;
            }
        }
        Ok(chain.registry_of(digest, head.height).await?.map(|registry| (Registry { epoch, ..registry }, head.height)))
    }

    /// Puts what the chain says together with what nodes say.
    async fn describe(&mut self) -> Result<Arc<Topology>, TopologyError> {
        // A failure is tried again at the next look.
        self.read = None;
        self.unpin_if_expired();
        let topology = match self.known.clone() {
            Some(known) if self.is_pinned() => self.topology_of(&known),
            Some(known) => self.describe_known(&known).await?,
            None if self.chain.is_none() => lists::topology(&self.apis, self.settings.with_vpn).await?,
            None => return Err(TopologyError::NoSource),
        };
        self.store().await;
        Ok(self.note_read(topology))
    }

    fn note_read(&mut self, topology: Topology) -> Arc<Topology> {
        (self.listed, self.read) = (Some(topology.status.epoch), Some(Instant::now()));
        // Local networks have short epochs.
        self.pause = self.settings.look.min(topology.rotation.epoch_duration / 4).max(SHORTEST_LOOK);
        Arc::new(topology)
    }

    async fn describe_known(&mut self, known: &Known) -> Result<Topology, TopologyError> {
        let (registry, asks_nodes) = (&known.registry, self.settings.asks_nodes);
        let current = self.assumed_rotation(known).progress.current_key_rotation_id;
        self.descriptions.current = self.is_fresh.then_some(current);
        // The gateways of a contract without a digest are too old to serve the topology.
        let asks_gateways = !asks_nodes && (self.has_digest || !registry.scores.is_empty());
        let are_served =
            self.mirrors.describe(&mut self.descriptions, (registry, current), &self.asker, asks_gateways).await?;
        let rotation = self.assumed_rotation(known);
        let current = rotation.progress.current_key_rotation_id;
        let listed = match registry.is_upstream {
            true => lists::of_rotation(&self.apis, current, self.settings.with_vpn, !asks_nodes).await,
            false => None,
        };
        let is_listed = listed.is_some();
        if !is_listed && (asks_nodes || self.apis.is_empty()) {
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
        if let Some(cache) = &self.cache {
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
        Ok(Topology { rotation, nodes, status: known.status() })
    }

    pub(crate) fn last_verified(&self) -> Option<Topology> {
        self.known.as_ref().map(|known| self.topology_of(known))
    }

    fn topology_of(&self, known: &Known) -> Topology {
        let rotation = self.assumed_rotation(known);
        let nodes = self.descriptions.nodes(&known.registry, rotation.progress.current_key_rotation_id);
        Topology { rotation, nodes, status: known.status() }
    }

    async fn store(&self) {
        let (Some(file), Some((_, contract)), Some(known)) = (&self.settings.file, &self.chain, &self.known) else {
            return;
        };
        let mut stored = Stored::new(contract, known.clone(), self.descriptions.signed());
        stored.unsigned.clone_from(&self.descriptions.unsigned);
        let announced = self.descriptions.announced().into_iter();
        stored.answered_from = announced.filter_map(|node| Some((node.node_id, node.answered_from?))).collect();
        // What a node stores are not the approved descriptions.
        stored.known.descriptions.take_if(|_| !self.is_pinned());
        stored.store(file.clone()).await;
    }

    /// While the chain is out of reach, nodes may have gone on: then one endpoint says so, or most nodes do.
    fn assumed_rotation(&self, known: &Known) -> KeyRotationInfo {
        let epoch = self.unconfirmed.unwrap_or(known.registry.epoch);
        let (rotation, key_rotation) = (rotation_of(epoch), epoch.key_rotation);
        match self.descriptions.rotation(&known.registry).filter(|_| !self.is_fresh) {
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
        let Some((_, contract)) = &self.chain else { return };
        let Some(stored) = self.settings.file.as_ref().and_then(|file| Stored::load(file, contract)) else { return };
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
