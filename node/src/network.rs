//! Following the network (7): which nodes there are, and which packet keys are in use.

use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use nym_api_requests::NymApiClient;
use nym_api_requests::directory::KeyRotationInfo;
use nym_io::clock;
use nym_io::disk::blocking;
use nym_io::supervisor::idle;
use nym_net::Route;
use nym_topology::{Agents, Cache, ChainSource, Follower, Settings, Sources, Topology};
use nyxd_client::{Changes, QueryClient, Watcher, machine_time};
use rand::rngs::OsRng;
use tokio::sync::watch;

use crate::NodeError;
use crate::config::Config;
use crate::key_schedule::KeySchedule;
use crate::mixing::next_hops::NextHops;
use crate::packet_keys::PacketKeys;
use crate::standing::be_asked;

/// Looks at the chain after which the agents of monitors are read again.
const AGENTS_EVERY: u32 = 4;
/// Looks at the chain after which the nodes' descriptions are read again within an epoch.
const DESCRIPTIONS_EVERY: u32 = 20;
/// Looks at the chain that must agree before the previous packet key is erased.
const LOOKS_BEFORE_ERASING: u32 = 10;

/// A node watches the chain only through an RPC node on its own machine or private network. A public one has places for 100
/// subscribers, and a cacheable poll costs it less than every block does.
pub(crate) fn watcher(chain: &QueryClient, poll_interval: Duration) -> Watcher {
    let is_own = Sources { nym_apis: vec![chain.config().rpc_url.clone()], chain: None }.are_local();
    if is_own { Watcher::of(chain, poll_interval) } else { Watcher::default() }
}

/// The same for the first endpoint of a source.
pub(crate) fn watcher_of(source: &ChainSource, poll_interval: Duration) -> Option<Watcher> {
    let config = nyxd_client::Config::new(source.endpoints.first()?.clone());
    Some(watcher(&QueryClient::connect_with_fallbacks(config, source.endpoints.clone()).ok()?, poll_interval))
}

/// The watcher of the chain, the changes of the mixnet contract, and those of the monitors' contract.
fn changes(source: &ChainSource, poll_interval: Duration) -> Option<(Watcher, Changes, Changes)> {
    let watcher = watcher_of(source, poll_interval)?;
    Some((watcher.clone(), watcher.changes([&source.contract]), watcher.changes(&source.monitors)))
}

/// The loops that follow the network.
pub(crate) struct Following {
    pub(crate) watcher: Watcher,
    /// Reads the list of nodes.
    pub(crate) topology: BoxFuture<'static, ()>,
    /// Applies each list, and makes and erases the packet keys.
    pub(crate) key_rotation: BoxFuture<'static, ()>,
    /// Reads the monitors' agents, if the network has any.
    pub(crate) agents: Option<BoxFuture<'static, ()>>,
}

/// What a node does with what it hears of the network.
#[derive(Clone)]
pub(crate) struct NetworkListener {
    pub(crate) next_hops: Arc<NextHops>,
    pub(crate) packet_keys: Arc<PacketKeys>,
    /// Signs requests to be asked for new keys.
    pub(crate) identity: SigningKey,
    /// For whoever wants to know it.
    pub(crate) topology: watch::Sender<Option<Arc<Topology>>>,
    /// What a gateway serves to clients.
    pub(crate) cache: Arc<Cache>,
}

impl NetworkListener {
    /// Makes the keys of the current rotation, and returns what keeps them and the list of nodes up to date. A node that has keys
    /// already starts without an answer.
    pub(crate) async fn begin(self, config: &Config) -> Result<Following, NodeError> {
        let sources = Sources { nym_apis: config.nym_apis.clone(), chain: config.chain.clone() };
        let apis = sources.nym_apis.iter().map(|url| NymApiClient::new(url.clone(), &Route::direct()));
        let apis: Vec<_> = apis.collect::<Result<_, _>>()?;
        let (look, file, local) = (config.look, config.topology_file.clone(), config.local);
        let (refresh, with_vpn) = (Settings::default().refresh.min(DESCRIPTIONS_EVERY * look), config.vpn.is_some());
        let settings = Settings { look, refresh, file, local, with_vpn, asks_nodes: true, ..Settings::default() };
        let agents = config.chain.as_ref().map_or(Ok(None), |chain| Agents::new(chain, &settings))?;
        let (watcher, nodes, monitors) =
            config.chain.as_ref().and_then(|chain| changes(chain, look)).unwrap_or_default();
        let mut follower = Follower::new(sources, settings, &Route::direct())?.woken_by(nodes);
        if config.mode.has_clients() {
            follower = follower.serving(self.cache.clone());
        }
        let (mut schedule, mut rotation) = (KeySchedule::new(LOOKS_BEFORE_ERASING * look), None);
        let mut are_stored = true;
        match follower.rotation().await {
            Ok(first) => _ = self.keep_keys(&mut schedule, rotation.insert(first), &mut are_stored).await,
            Err(error) if self.packet_keys.all().is_empty() => return Err(error.into()),
            Err(error) => tracing::warn!(%error, "continuing with the stored Sphinx keys"),
        }
        let (heard, mut latest) = watch::channel(None);
        let next_hops = self.next_hops.clone();
        let topology = async move {
            let tell = |network, is_upstream: bool| {
                next_hops.upstream.set_upstream(is_upstream);
                heard.send_replace(Some(network));
            };
            follower.follow(|| next_hops.take_missed(), tell).await;
        };
        let this = Arc::new(self);
        let agents = agents
            .map(|agents| this.clone().follow_agents(agents, watcher.clone(), monitors, AGENTS_EVERY * look).boxed());
        let key_rotation = async move {
            loop {
                // Keys are also made and erased by the clock.
                let has_news = match idle(tokio::time::timeout(look, latest.changed())).await {
                    Ok(Err(_follower_has_ended)) => return,
                    changed => changed.is_ok(),
                };
                let news: Option<Arc<Topology>> = has_news.then(|| latest.borrow_and_update().clone()).flatten();
                rotation = news.as_ref().map(|network| network.rotation).or(rotation);
                let is_new = match &rotation {
                    Some(rotation) => this.keep_keys(&mut schedule, rotation, &mut are_stored).await,
                    None => false,
                };
                news.into_iter().for_each(|network| this.apply(network));
                if is_new {
                    this.announce(&apis).await;
                }
            }
        };
        Ok(Following { watcher, topology: topology.boxed(), key_rotation: key_rotation.boxed(), agents })
    }

    async fn follow_agents(self: Arc<Self>, agents: Agents, watcher: Watcher, changes: Changes, pause: Duration) {
        let read = || async {
            match agents.read_all().await {
                Ok(agents) => {
                    let links: Vec<_> = agents.iter().map(|agent| (agent.address, agent.noise_key)).collect();
                    self.next_hops.replace_agents(&links);
                    self.next_hops.upstream.replace_agents(&agents);
                    true
                }
                Err(error) => {
                    tracing::debug!(%error, "cannot refresh the network monitor agents; keeping the previous list");
                    false
                }
            }
        };
        self.next_hops.upstream.agent_reads.serve(watcher, changes, pause, read).await;
    }

    fn apply(&self, topology: Arc<Topology>) {
        if !topology.nodes.is_empty() {
            let rotation = topology.rotation.progress.current_key_rotation_id;
            self.next_hops.replace_list(rotation, &topology.nodes);
        }
        self.topology.send_replace(Some(topology));
    }

    /// Returns whether it has a key to announce that it did not announce before. Changes of `are_stored` are logged.
    async fn keep_keys(&self, schedule: &mut KeySchedule, rotation: &KeyRotationInfo, are_stored: &mut bool) -> bool {
        let held: Vec<u32> = self.packet_keys.all().iter().map(|key| key.rotation).collect();
        let (current, kept) =
            (rotation.progress.current_key_rotation_id, schedule.keep(rotation, &held, machine_time(), clock::now()));
        let announced = |first: u32, key: u32| key == first || Some(key) == first.checked_add(1);
        let was_announced = |key: u32| held.contains(&key) && announced(held[0], key);
        let is_new = kept.iter().any(|key| announced(current, *key) && !was_announced(*key));
        let keys = self.packet_keys.clone();
        let stored = blocking(move || keys.keep_only(current, &mut kept.into_iter(), &mut OsRng)).await;
        match (&stored, std::mem::replace(are_stored, stored.is_ok())) {
            (Err(error), true) => tracing::error!(
                %error,
                "cannot store the Sphinx keys: is the disk full? Mixing continues, but after a restart the node \
                 would fail this epoch's tests"
            ),
            (Ok(()), false) => tracing::info!("the Sphinx keys are stored again"),
            _ => {}
        }
        is_new
    }

    /// Has all nym-apis ask for the new keys now: an epoch is not long.
    async fn announce(&self, apis: &[NymApiClient]) {
        let answers = join_all(apis.iter().map(|api| be_asked(api, &self.identity))).await;
        for reason in answers.into_iter().flatten().filter_map(Result::err) {
            tracing::debug!(reason, "cannot ask a nym-api to fetch the new Sphinx keys");
        }
    }
}
