//! The directory: which nodes the network has, what they do in this epoch, and how packets are made for them
//! (`docs/protocol/nym-api.md` §2.1, §2.6, §2.7, §4).
//!
//! Everything that is served comes from one [`Snapshot`], which is replaced as a whole. So the lists that a client fetches
//! one after another agree with each other unless the epoch has changed in between, and then they say so.

mod approved;
mod asking;
mod document;
pub(crate) mod hops;
mod lists;
pub(crate) mod node_status;
mod ports;
mod records;
mod registry;
mod saved;
mod scored;
mod snapshot;
mod wss;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use asking::Asker;
pub(crate) use asking::Description;
pub(crate) use document::{Derived, Document};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
pub(crate) use lists::{Ability, Form, Selection};
use nym_api_requests::ErrorCode;
use nym_api_requests::directory::{CheckedPort, PortCheckRequest, RefreshRequest};
use nym_epochs::scores::Scores;
use nym_network::{Network, variable};
use nym_node_requests::{Announcement, USUAL_MIX_PORT};
use nym_topology::Cache;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::types::{NodeId, NymNode, NymNodeBond};
use nyxd_client::{Changes, ClientError, Ledger, Watcher, parse_address};
use parking_lot::{Mutex, RwLock};
use ports::PortChecks;
use records::Records;
pub(crate) use registry::Registry;
use saved::Saved;
use snapshot::Facts;
pub(crate) use snapshot::Snapshot;
use tokio::sync::Notify;
pub(crate) use wss::check_wss;

use crate::Clock;
use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::metrics::Metrics;
use crate::shutdown::Shutdown;

/// Nodes that are asked at the same time.
const AT_ONCE: usize = 50;
/// Between two looks whose turn it is.
const TURN: Duration = Duration::from_millis(500);
/// The shortest time between two complete readings of the contract, unless an epoch begins or a bond changes. The digest does
/// not cover stake.
const REREAD: Duration = Duration::from_secs(600);
/// A node's own request counts for so many seconds.
const REQUEST_VALIDITY: i64 = 30;
/// Between two requests of one node.
const REQUEST_REST: Duration = Duration::from_secs(60);

/// Knows the network's nodes.
#[derive(Debug)]
pub(crate) struct Directory {
    context: Arc<Context>,
    metrics: Metrics,
    /// `None` in a network without nodes.
    mixnet: Option<Mixnet<Arc<dyn Ledger>>>,
    details: Option<snapshot::NetworkDetails>,
    asker: Asker,
    port_checks: PortChecks,
    file: PathBuf,
    /// What the contract says, and from when a look reads everything again.
    registry: Mutex<Option<(Arc<Registry>, Instant)>>,
    /// The operator wants the contract read.
    requested: Notify,
    /// When the chain last confirmed it, in Unix seconds.
    confirmed_at: AtomicI64,
    /// The block after which it was read.
    height: AtomicU64,
    /// What clients download.
    pub(crate) topology: Arc<Cache>,
    lists: approved::HeldLists,
    hops: hops::HopsCache,
    nym_apis: Vec<url::Url>,
    records: Mutex<Records>,
    scores: RwLock<Arc<Scores>>,
    snapshot: RwLock<Option<Arc<Snapshot>>>,
    publishing: Mutex<()>,
}

/// What keeps a [`Directory`] current.
pub(crate) struct Loops {
    pub(crate) contract: BoxFuture<'static, ()>,
    pub(crate) approved: BoxFuture<'static, ()>,
    pub(crate) hops: BoxFuture<'static, ()>,
    pub(crate) descriptions: BoxFuture<'static, ()>,
    pub(crate) saving: BoxFuture<'static, ()>,
}

impl Directory {
    /// A directory that knows what was saved in `file`. Without a network or a mixnet contract it never knows anything.
    ///
    /// # Errors
    /// [`ClientError::Address`] when the contract's address is none.
    pub(crate) fn new(
        context: Arc<Context>,
        metrics: Metrics,
        network: Option<&Network>,
        ledger: Arc<dyn Ledger>,
        allow_illegal_ips: bool,
        file: PathBuf,
    ) -> Result<Self, ClientError> {
        if allow_illegal_ips {
            tracing::warn!("nodes with non-public IP addresses are allowed: use this on test networks only");
        }
        let address = network.and_then(|network| network.details.contracts.mixnet_contract_address.as_deref());
        let address = address.map(|address| parse_address(address, ledger.prefix())).transpose()?;
        let saved = address.as_ref().and_then(|address| Saved::restore(&file, address.as_ref()));
        let directory = Self {
            file,
            confirmed_at: AtomicI64::default(),
            height: AtomicU64::default(),
            topology: Arc::default(),
            lists: approved::HeldLists::default(),
            hops: hops::HopsCache::default(),
            nym_apis: network.iter().flat_map(|network| network.details.nym_apis()).cloned().collect(),
            context,
            metrics,
            mixnet: address.map(|address| Mixnet::new(ledger, address)),
            details: network.map(snapshot::network_details),
            asker: Asker::new(allow_illegal_ips, network),
            port_checks: PortChecks::default(),
            registry: Mutex::default(),
            requested: Notify::new(),
            records: Mutex::default(),
            scores: RwLock::default(),
            snapshot: RwLock::default(),
            publishing: Mutex::default(),
        };
        if let Some((registry, records, refreshed_at)) = saved {
            *directory.registry.lock() = Some((Arc::new(registry), Instant::now()));
            *directory.records.lock() = records;
            directory.confirmed_at.store(refreshed_at, Ordering::Relaxed);
            directory.publish();
        }
        Ok(directory)
    }

    /// What there is to serve.
    ///
    /// # Errors
    /// Before every node was asked once, and in networks without nodes.
    pub(crate) fn snapshot(&self) -> ApiResult<Arc<Snapshot>> {
        self.snapshot.read().clone().ok_or_else(|| match self.mixnet {
            Some(_) => ApiError::refused(
                ErrorCode::DirectoryIncomplete,
                "this API has just started and does not know the nodes yet: try again in a few seconds",
            ),
            None => self.no_mixnet(),
        })
    }

    /// The mixnet contract.
    ///
    /// # Errors
    /// In networks without one.
    pub(crate) fn mixnet(&self) -> ApiResult<&Mixnet<Arc<dyn Ledger>>> {
        self.mixnet.as_ref().ok_or_else(|| self.no_mixnet())
    }

    /// What the contract said at the last read.
    pub(crate) fn registry(&self) -> Option<Arc<Registry>> {
        self.registry.lock().as_ref().map(|(registry, _)| registry.clone())
    }

    /// Chain, endpoints and contracts of the network.
    ///
    /// # Errors
    /// Where the service was started without one.
    pub(crate) fn details(&self) -> ApiResult<&snapshot::NetworkDetails> {
        self.details.as_ref().ok_or_else(|| self.no_mixnet())
    }

    /// The loops that run until the end, and read the chain at most every `interval`. A network without nodes has none.
    pub(crate) fn loops(self: &Arc<Self>, watcher: &Watcher, interval: Duration, shutdown: &Shutdown) -> Option<Loops> {
        let mixnet = self.mixnet.clone()?;
        let changes = watcher.changes([mixnet.address()]);
        let address = mixnet.address().to_string();
        let end = shutdown.clone();
        let [contract, approved, hops, descriptions, saving] = [(); 5].map(|()| self.clone());
        Some(Loops {
            contract: shutdown.until(async move { contract.follow_contract(&mixnet, changes, interval).await }).boxed(),
            approved: shutdown.until(async move { approved.follow_approved(interval).await }).boxed(),
            hops: shutdown.until(async move { hops.follow_hops(interval).await }).boxed(),
            descriptions: shutdown.until(async move { descriptions.ask_nodes().await }).boxed(),
            saving: async move { saving.keep_saved(&address, interval, &end).await }.boxed(),
        })
    }

    /// Asks a node at once, as it wishes (§2.7).
    ///
    /// # Errors
    /// For nodes that are not bonded, requests that others have signed or that come too often, and nodes that do not answer.
    pub(crate) async fn refresh(&self, request: &RefreshRequest) -> ApiResult<()> {
        let refused = |code, message: &str| Err(ApiError::refused(code, message));
        let registry = self.registry.lock().clone();
        let Some((registry, _)) = registry else { return self.snapshot().map(|_| ()) };
        let bond = requester(&registry, request, request.is_signed()).await?;
        if !self.records.lock().may_request(bond.node_id, Instant::now(), REQUEST_REST) {
            return refused(ErrorCode::TooSoon, "this node made the same request less than 60 s ago");
        }
        let answer = self.asker.describe(&bond.node).await;
        let failure = answer.as_ref().err().map(ToString::to_string);
        self.records.lock().note(bond.node_id, &bond.node, answer, Instant::now(), registry.describe_every());
        if let Some(reason) = failure {
            return refused(ErrorCode::NodeSilent, &reason);
        }
        self.publish();
        Ok(())
    }

    /// Has the whole contract read at the next look.
    pub(crate) fn read_soon(&self) {
        self.registry.lock().iter_mut().for_each(|(_, due)| *due = Instant::now());
        self.requested.notify_one();
    }

    /// When the chain last confirmed the bonds and roles, in Unix seconds.
    pub(crate) fn confirmed_at(&self) -> i64 {
        self.confirmed_at.load(Ordering::Relaxed)
    }

    /// Tries a node's ports from here, as it wishes.
    ///
    /// # Errors
    /// For nodes that are not bonded or have announced nothing, and requests that others have signed.
    pub(crate) async fn check_ports(&self, request: &PortCheckRequest) -> ApiResult<Vec<CheckedPort>> {
        let snapshot = self.snapshot()?;
        let node_id = requester(&snapshot.facts.registry, &request.0, request.is_signed()).await?.node_id;
        let description = snapshot.facts.described.get(&node_id);
        let announced = description.and_then(|description| {
            let mix_port = description.details.announce_ports.mix_port.unwrap_or(USUAL_MIX_PORT);
            let (said, websockets, roles) = (&description.said, description.websockets, description.roles);
            // `nym-node doctor` also asks for an upstream node, which signs no ports.
            Some(Announcement { mix_port, websockets, roles, ..said.verified(&request.0.node_identity)? })
        });
        let Some(announced) = announced else {
            return Err(ApiError::refused(
                ErrorCode::NodeSilent,
                "this node has not announced its ports yet: is its HTTP port open?",
            ));
        };
        Ok(self.port_checks.check(node_id, announced, Instant::now()).await)
    }

    async fn follow_contract(&self, mixnet: &Mixnet<Arc<dyn Ledger>>, mut changes: Changes, look: Duration) {
        let (mut was_silent, mut answered) = (false, Instant::now());
        loop {
            let read = self.read_contract(mixnet).await;
            match &read {
                Err(error) if !was_silent => tracing::warn!(%error, "cannot read the nodes from the mixnet contract"),
                _ => {}
            }
            was_silent = read.is_err();
            if read.is_ok() {
                answered = Instant::now();
            } else {
                changes.retry();
            }
            self.metrics.topology_age.set(i64::try_from(answered.elapsed().as_secs()).unwrap_or(i64::MAX));
            self.publish();
            nym_io::supervisor::sleep(look).await;
            tokio::select! {
                () = changes.wait(Duration::ZERO) => {}
                () = self.requested.notified() => {}
            }
        }
    }

    /// Reads the contract if there is something new.
    async fn read_contract(&self, mixnet: &Mixnet<Arc<dyn Ledger>>) -> Result<(), ClientError> {
        let known = self.registry.lock().clone();
        if let Some((registry, due)) = known
            && Instant::now() < due
            && !registry.is_outdated(mixnet).await?
        {
            self.confirmed_at.store(self.context.now().await, Ordering::Relaxed);
            return Ok(());
        }
        // When an epoch begins meanwhile, the next look finds that out.
        if let (Some(registry), height) = Registry::read(mixnet).await? {
            self.height.store(height, Ordering::Relaxed);
            self.confirmed_at.store(self.context.now().await, Ordering::Relaxed);
            self.records.lock().follow(registry.bonds(), Instant::now());
            *self.registry.lock() = Some((Arc::new(registry), Instant::now() + REREAD));
        }
        Ok(())
    }

    /// Asks the nodes whose turn it is. Those that do not answer keep nobody waiting but for a place. Finding those nodes and
    /// publishing both pass all nodes, so neither is done for each answer.
    async fn ask_nodes(&self) {
        let (mut asked, mut has_news) = (FuturesUnordered::new(), false);
        loop {
            let due = self.records.lock().begin(Instant::now(), AT_ONCE - asked.len());
            asked.extend(due.into_iter().map(|(node_id, node)| self.ask(node_id, node)));
            if asked.is_empty() {
                if std::mem::take(&mut has_news) {
                    self.publish();
                }
                tokio::time::sleep(TURN).await;
            }
            let answers = async {
                while let Some(is_news) = asked.next().await {
                    has_news |= is_news;
                }
            };
            let _some_may_be_slow = tokio::time::timeout(TURN, answers).await;
        }
    }

    /// Returns false if there is nothing new to publish.
    async fn ask(&self, node_id: NodeId, node: NymNode) -> bool {
        let answer = self.asker.poll(&node).await;
        if let Err(error) = &answer {
            tracing::debug!(node_id, %error, "cannot fetch a node's self-description");
        }
        let Some((registry, _)) = self.registry.lock().clone() else { return false };
        self.records.lock().note(node_id, &node, answer, Instant::now(), registry.describe_every())
    }

    /// Publishes new descriptions every `look`, and saves each new snapshot, also the last one at the end.
    async fn keep_saved(&self, contract: &str, look: Duration, shutdown: &Shutdown) {
        let mut saved = self.snapshot().ok();
        let mut goes_on = true;
        while goes_on {
            goes_on = shutdown.sleep(look).await;
            self.asker.forget_old();
            self.publish();
            let Ok(served) = self.snapshot() else { continue };
            if saved.replace(served.clone()).is_none_or(|before| !Arc::ptr_eq(&before, &served)) {
                let content = Saved::new(contract, &served, &self.records.lock());
                content.write(self.file.clone()).await;
            }
        }
    }

    /// Replaces the snapshot if there is something new: so its tags stay good for those who ask again.
    fn publish(&self) {
        // One after another: nothing that is older may come later.
        let _turn = self.publishing.lock();
        let Some(facts) = self.news() else { return };
        let count = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        self.metrics.bonded_nodes.set(count(facts.registry.nodes.len()));
        self.metrics.described_nodes.set(count(facts.described.len()));
        let registry = &facts.registry;
        let at = (registry.interval.current_epoch_absolute_id(), self.height.load(Ordering::Relaxed));
        let bonds = registry.bonds().map(|bond| (bond.node_id, bond.node.clone())).collect();
        registry.stakes.iter().for_each(|table| self.topology.add_stakes(table));
        let statements = facts.described.values().filter_map(|said| said.exit_ports.as_ref());
        self.topology.set_ports(statements);
        self.topology.publish(
            at,
            bonds,
            registry.roles(),
            registry.scores.clone(),
            &facts.announced(),
            &facts.unsigned(),
        );
        let snapshot = Arc::new(Snapshot::new(facts, self.confirmed_at.load(Ordering::Relaxed)));
        *self.snapshot.write() = Some(snapshot);
    }

    /// What is known and not served. Until every node was asked once, most of them are missing.
    fn news(&self) -> Option<Facts> {
        let (registry, _) = self.registry.lock().clone()?;
        let served = self.snapshot.read().clone();
        let records = self.records.lock();
        if served.is_none() && !records.are_complete() {
            return None;
        }
        let approved = self.approved_list(&registry);
        let facts = Facts { registry, approved, described: records.described(Instant::now()), scores: self.scores() };
        served.is_none_or(|served| served.facts != facts).then_some(facts)
    }

    pub(crate) fn no_mixnet(&self) -> ApiError {
        let name = variable::MIXNET_CONTRACT_ADDRESS;
        ApiError::refused(
            ErrorCode::NoMixnet,
            format!("this network has no mixnet contract, so it has no nodes: set {name}"),
        )
    }
}

/// The bond of the node that has signed a request a moment ago.
async fn requester<'r>(
    registry: &'r Registry,
    request: &RefreshRequest,
    is_signed: bool,
) -> ApiResult<&'r NymNodeBond> {
    let refused = |code, message: &str| Err(ApiError::refused(code, message));
    let identity = bs58::encode(request.node_identity).into_string();
    let Some(bond) = registry.bond_of(&identity) else {
        return refused(ErrorCode::UnknownNode, "no node is bonded with this identity");
    };
    if !is_signed {
        return refused(ErrorCode::NodeSignature, "the request is not signed by the node");
    }
    // Nodes go by their machines' clocks, whatever the chain's says.
    let age = Clock::system().now().await.saturating_sub(request.request_timestamp);
    if !(0..=REQUEST_VALIDITY).contains(&age) {
        return refused(
            ErrorCode::DateOutOfRange,
            "the request is older than 30 s or dated in the future: check the clock",
        );
    }
    Ok(bond)
}
