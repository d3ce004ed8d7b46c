//! Keeps a topology up to date.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{join, join_all};
use nym_api_requests::directory::{AnnouncedNode, KeyRotationInfo, KeyRotationProgress};
use nym_api_requests::{ClientError, NymApiClient};

use crate::asking::Asker;
use crate::chain::{Chain, Epoch};
use crate::descriptions::Descriptions;
use crate::known::{Known, Stored};
use crate::topology::now;
use crate::{Confirmation, Node, Sources, Status, Topology, TopologyError};

/// Between two looks, however short epochs are.
const SHORTEST_LOOK: Duration = Duration::from_millis(200);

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
    /// [`Node::vpn`] is wanted. Only in networks without the chain does that take a further question.
    pub with_vpn: bool,
    /// Nodes that the nym-apis leave out are asked themselves, and so see who asks, and when. Without it, nym-apis that agree can
    /// hide a node that was never known.
    pub asks_nodes: bool,
}

/// Reads the network's nodes, and remembers them.
#[derive(Debug)]
pub struct Follower {
    apis: Vec<NymApiClient>,
    /// With the address of its contract.
    chain: Option<(Chain, String)>,
    asker: Asker,
    settings: Settings,
    known: Option<Known>,
    /// Whether the chain has said lately what is known.
    is_fresh: bool,
    descriptions: Descriptions,
    /// The epoch of the last list, where there is no chain.
    listed: Option<u32>,
    read: Option<Instant>,
    /// Until the next look.
    pause: Duration,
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
            asks_nodes: true,
        }
    }
}

impl Settings {
    fn client(&self, nym_api: url::Url) -> Result<NymApiClient, ClientError> {
        let Some(agent) = &self.user_agent else { return NymApiClient::with_timeout(nym_api, self.request_timeout) };
        let http = reqwest::Client::builder().timeout(self.request_timeout).redirect(reqwest::redirect::Policy::none());
        let http = http.user_agent(agent).build().map_err(|error| ClientError::Build(error.to_string()))?;
        Ok(NymApiClient::over(http, nym_api))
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
        let apis = sources.nym_apis.into_iter().map(|url| settings.client(url));
        let apis = apis.collect::<Result<_, _>>()?;
        let chain = sources.chain.map(|source| {
            let contract = source.contract.to_string();
            Chain::new(source, settings.request_timeout).map(|chain| (chain, contract))
        });
        let (chain, descriptions) = (chain.transpose()?, Descriptions::default());
        let pause = settings.look;
        let mut follower = Self {
            apis,
            chain,
            asker,
            settings,
            known: None,
            is_fresh: false,
            descriptions,
            listed: None,
            read: None,
            pause,
        };
        follower.remember();
        Ok(follower)
    }

    /// Which packet keys are in use: a short question, for those who need nothing else yet.
    ///
    /// # Errors
    /// Nobody says so, and nothing was verified before.
    pub async fn rotation(&self) -> Result<KeyRotationInfo, TopologyError> {
        let Some((chain, _)) = &self.chain else { return self.listed_rotation().await };
        match (chain.epoch().await, &self.known) {
            (Ok((_, confirmation)), Some(known)) if known.outweighs(confirmation) => Ok(self.assumed_rotation(known)),
            (Ok((Epoch { interval, key_rotation }, _)), _) => Ok(KeyRotationInfo::new(&interval, key_rotation)),
            (Err(_), Some(known)) => Ok(self.assumed_rotation(known)),
            (Err(error), None) => Err(error),
        }
    }

    /// The network's nodes. Where the chain is out of reach, this is what was last verified, which says its age.
    ///
    /// # Errors
    /// The chain is out of reach or its endpoints disagree, and nothing was verified before. In networks without the chain: no
    /// nym-api knows the network.
    pub async fn read(&mut self) -> Result<Arc<Topology>, TopologyError> {
        self.update(true).await
    }

    /// Goes on reading for ever, in each epoch and whenever somebody `wants` it, and hands out what is new.
    pub async fn follow(mut self, wants: impl Fn() -> bool + Send, mut tell: impl FnMut(Arc<Topology>) + Send) {
        let mut trusted = None;
        // Whoever has just read the network has nothing to ask yet.
        if self.read.is_some() {
            tokio::time::sleep(self.pause).await;
        }
        loop {
            let has_news = wants() || self.has_news().await;
            if has_news || self.read.is_none_or(|read| read.elapsed() > self.settings.refresh) {
                match self.update(has_news).await {
                    Ok(topology) => {
                        let confirmation = topology.status.confirmation;
                        if trusted.replace(confirmation) != Some(confirmation) {
                            tracing::info!(nodes = topology.nodes.len(), status = %topology.status, "loaded the topology");
                        }
                        tell(topology);
                    }
                    Err(error) => tracing::warn!(%error, "cannot update the topology"),
                }
            }
            tokio::time::sleep(self.pause).await;
        }
    }

    async fn has_news(&mut self) -> bool {
        let Some((chain, _)) = &self.chain else {
            let now = self.listed_rotation().await.map(|rotation| rotation.current_absolute_epoch_id);
            return now.is_ok_and(|now| self.listed != Some(now));
        };
        match (chain.epoch().await, &self.known) {
            (_, None) => true,
            (Ok((epoch, confirmation)), Some(known)) if !known.outweighs(confirmation) => {
                epoch != known.registry.epoch || !self.is_fresh
            }
            (answer, Some(_)) => {
                if std::mem::take(&mut self.is_fresh) {
                    let reason =
                        answer.map_or_else(|error| error.to_string(), |_| "only one endpoint answers".to_owned());
                    tracing::warn!(reason, "the chain is unreachable: using the last verified topology");
                }
                false
            }
        }
    }

    async fn update(&mut self, everything: bool) -> Result<Arc<Topology>, TopologyError> {
        let topology = match &self.chain {
            None => self.read_lists().await?,
            Some((chain, _)) if everything || self.known.is_none() => {
                let (answer, lists) = join(chain.registry(), announced(&self.apis)).await;
                match answer {
                    Ok((registry, confirmation)) => self.believe(Known { registry, confirmation, read_at: now() }),
                    Err(error) if self.known.is_none() => return Err(error),
                    Err(error) => {
                        self.is_fresh = false;
                        tracing::warn!(%error, "the chain is unreachable: using the last verified topology");
                    }
                }
                let topology = self.describe(&lists).await?;
                self.store().await;
                topology
            }
            Some(_) => {
                let lists = announced(&self.apis).await;
                self.describe(&lists).await?
            }
        };
        self.read = Some(Instant::now());
        // Local networks have short epochs.
        self.pause = self.settings.look.min(topology.rotation.epoch_duration / 4).max(SHORTEST_LOOK);
        Ok(Arc::new(topology))
    }

    /// Takes what the chain says now, unless that is weaker than what it has said not long ago.
    fn believe(&mut self, new: Known) {
        self.is_fresh = !self.known.as_ref().is_some_and(|known| known.outweighs(new.confirmation));
        if self.is_fresh {
            self.known = Some(new);
        } else {
            tracing::warn!("only one chain endpoint answers: using the last topology that two confirmed");
        }
    }

    /// Puts what the chain says together with what nodes say.
    async fn describe(&mut self, lists: &[Vec<AnnouncedNode>]) -> Result<Topology, TopologyError> {
        let known = self.known.clone().ok_or(TopologyError::NoSource)?;
        let registry = &known.registry;
        self.descriptions.take(lists, registry, &self.asker);
        let rotation = if self.is_fresh {
            KeyRotationInfo::new(&registry.epoch.interval, registry.epoch.key_rotation)
        } else {
            self.assumed_rotation(&known)
        };
        let current = rotation.progress.current_key_rotation_id;
        if self.settings.asks_nodes {
            self.descriptions.complete(registry, current, &self.asker).await;
        }
        let nodes = self.descriptions.nodes(registry, current);
        let epoch = registry.epoch.interval.current_epoch_absolute_id();
        let status = Status { epoch, confirmation: known.confirmation, read_at: known.read_at };
        Ok(Topology { rotation, nodes, status })
    }

    /// While the chain is out of reach, nodes may have gone on: then most of them say so.
    fn assumed_rotation(&self, known: &Known) -> KeyRotationInfo {
        let Epoch { interval, key_rotation } = known.registry.epoch;
        let rotation = KeyRotationInfo::new(&interval, key_rotation);
        match self.descriptions.rotation(&known.registry) {
            Some(current) if current > rotation.progress.current_key_rotation_id => {
                let before = key_rotation.validity_epochs.saturating_mul(current);
                let start = key_rotation.initial_epoch_id.saturating_add(before);
                let progress = KeyRotationProgress {
                    current_key_rotation_id: current,
                    current_rotation_starting_epoch: start,
                    current_rotation_ending_epoch: start.saturating_add(key_rotation.validity_epochs).saturating_sub(1),
                };
                KeyRotationInfo { current_absolute_epoch_id: start, progress, ..rotation }
            }
            _ => rotation,
        }
    }

    /// The middle answer of all nym-apis, not that of one who lies or lags behind.
    async fn listed_rotation(&self) -> Result<KeyRotationInfo, TopologyError> {
        let (mut known, mut failure) = (Vec::new(), TopologyError::NoSource);
        for answer in join_all(self.apis.iter().map(NymApiClient::key_rotation_info)).await {
            match answer {
                Ok(rotation) => known.push(rotation),
                Err(error) => failure = error.into(),
            }
        }
        known.sort_by_key(|rotation| (rotation.progress.current_key_rotation_id, rotation.current_absolute_epoch_id));
        known.get(known.len().saturating_sub(1) / 2).copied().ok_or(failure)
    }

    /// The list of the first nym-api that is in the epoch of most.
    async fn read_lists(&mut self) -> Result<Topology, TopologyError> {
        let mut failure = TopologyError::NoSource;
        // An epoch may end between two answers, but not twice.
        for _ in 0..2 {
            let rotation = self.listed_rotation().await?;
            let epoch = rotation.current_absolute_epoch_id;
            for api in &self.apis {
                match api.nodes().await {
                    Ok(list) if list.nodes.data.is_empty() => failure = TopologyError::Empty(api.base().to_string()),
                    Ok(list) if list.metadata.absolute_epoch_id != epoch => {
                        failure = TopologyError::OtherEpoch(api.base().to_string());
                    }
                    Ok(list) => {
                        self.listed = Some(epoch);
                        let status = Status { epoch, confirmation: Confirmation::NymApi, read_at: now() };
                        let mut nodes: Vec<Node> = list.nodes.data.into_iter().map(Into::into).collect();
                        if self.settings.with_vpn {
                            add_vpn(&mut nodes, &announced_by(api).await);
                        }
                        return Ok(Topology { rotation, nodes, status });
                    }
                    Err(error) => failure = error.into(),
                }
            }
            if !matches!(failure, TopologyError::OtherEpoch(_)) {
                break;
            }
        }
        Err(failure)
    }

    async fn store(&self) {
        if let (Some(file), Some((_, contract)), Some(known)) = (&self.settings.file, &self.chain, &self.known) {
            Stored::new(contract, known.clone(), self.descriptions.signed()).store(file.clone()).await;
        }
    }

    /// Takes what was stored; signatures have to hold, as ever.
    fn remember(&mut self) {
        let Some((_, contract)) = &self.chain else { return };
        let Some(stored) = self.settings.file.as_ref().and_then(|file| Stored::load(file, contract)) else { return };
        for (node_id, said) in &stored.said {
            if let Some(bond) = stored.known.registry.bonds.get(node_id) {
                self.descriptions.learn(*node_id, bond, said, &self.asker);
            }
        }
        self.known = Some(stored.known);
    }
}

/// Takes what the listed identities have signed.
fn add_vpn(nodes: &mut [Node], announced: &[AnnouncedNode]) {
    let said: HashMap<_, _> = announced.iter().map(|node| (node.node_id, &node.said)).collect();
    for node in nodes {
        node.vpn = said.get(&node.node_id).and_then(|said| said.verified(&node.identity)?.vpn);
    }
}

/// What all nym-apis have of what nodes say of themselves.
async fn announced(apis: &[NymApiClient]) -> Vec<Vec<AnnouncedNode>> {
    join_all(apis.iter().map(announced_by)).await
}

/// One that is silent, or does not have it, has nothing.
async fn announced_by(api: &NymApiClient) -> Vec<AnnouncedNode> {
    let nodes = api.announced_nodes().await;
    nodes.unwrap_or_else(|error| {
        tracing::debug!(%error, "cannot fetch node descriptions from a nym-api");
        Vec::new()
    })
}
