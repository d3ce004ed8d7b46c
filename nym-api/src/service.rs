//! The service: everything opened, started and stopped in order (`docs/protocol/nym-api.md` §1.5).

mod ceremonies;
mod roles;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, OptionFuture};
use futures::{FutureExt as _, TryFutureExt as _};
use nym_epochs::mixnet_of;
use nym_io::net::TcpListener;
use nym_keyfiles::FileLock;
use nym_network::Network;
use nyxd_client::network_monitors::NetworkMonitors;
use nyxd_client::{ClientError, Ledger, QuorumContracts, parse_address};
pub(crate) use roles::Roles;
use tokio::task::JoinHandle;

use crate::chain::QuorumChain;
use crate::config::{Config, ConfigError, HistorySettings, Options};
use crate::context::Context;
#[doc(hidden)]
#[allow(deprecated, reason = "its old path")]
pub use crate::deprecated::connect;
use crate::directory::Directory;
use crate::dkg::{CeremonyError, repair};
use crate::epochs::{ConfirmedHistory, Rewarder};
use crate::fence::{CopyCheck, Fence};
use crate::health::Health;
use crate::http::{self, Access};
use crate::identity::{self, IdentityError};
use crate::keys::{Generations, KeyError, KeyFollower};
use crate::memory::Memory;
use crate::metrics::Metrics;
use crate::monitor::Monitor;
use crate::shutdown::Shutdown;
use crate::spending::SpentTickets;
use crate::status::Status;
use crate::storage::export::Export;
use crate::storage::{Storage, StorageError, upstream};
use crate::validator_rewarder::{RewarderError, ValidatorRewarder};
use crate::vitals::Vitals;
use crate::{Clock, QuorumKind, availability, format, history, node, tasks};

/// Rounds of looking at the chain after which the signers' addresses are read again.
const ADDRESSES_EVERY: u32 = 6;
/// Rounds after which balance, disk and backlog are looked at.
const VITALS_EVERY: u32 = 3;

/// Why a service does not start.
#[derive(Debug, thiserror::Error)]
pub enum ServiceError {
    /// Settings.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// Identity files.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// Key files.
    #[error(transparent)]
    Keys(#[from] KeyError),
    /// Database.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The node belongs to another chain, at a first start.
    #[error("cannot use the chain: {0}")]
    Silence(ClientError),
    /// The chain's client or the account.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The client that other signers are asked with.
    #[error(transparent)]
    Signers(#[from] nym_api_requests::ClientError),
    /// Records of key generations.
    #[error(transparent)]
    Ceremony(#[from] CeremonyError),
    /// What is owed to validators and signers.
    #[error(transparent)]
    Rewarder(#[from] RewarderError),
    /// The address is taken or not this machine's.
    #[error("cannot serve HTTP at {address}: {source}; choose another {setting}")]
    Bind {
        /// Where it is set.
        setting: &'static str,
        /// The address.
        address: SocketAddr,
        /// The system's words.
        #[source]
        source: std::io::Error,
    },
}

/// Starts nym-apis. See the crate's documentation for an example.
#[derive(Debug)]
pub struct Service;

/// A running nym-api. Dropping it stops the service without waiting; [`Handle::stop`] waits.
#[derive(Debug)]
#[must_use = "the service stops when its handle is dropped"]
pub struct Handle {
    address: SocketAddr,
    roles: Roles,
    metrics: Metrics,
    storage: Storage,
    export: Export,
    shutdown: Shutdown,
    servers: Vec<JoinHandle<()>>,
    metrics_address: SocketAddr,
    tasks: Vec<JoinHandle<()>>,
    _lock: FileLock,
}

impl Service {
    /// Starts a nym-api of a network: HTTP, the signer with its background tasks, and its part in key generations, as the
    /// configuration says. It starts without the chain or its contracts, too, and serves what it can until they answer.
    ///
    /// # Errors
    /// [`ServiceError`]; nothing is left running.
    pub fn start(config: Config, network: &Network) -> BoxFuture<'_, Result<Handle, ServiceError>> {
        Box::pin(async move {
            let options = Options::load(&config)?;
            Self::start_with(config, options, network).await
        })
    }

    /// The same with other settings of the history than the stored ones.
    #[doc(hidden)]
    #[deprecated(note = "use `start_with`")]
    pub fn start_with_history(
        config: Config,
        history: HistorySettings,
        network: &Network,
    ) -> BoxFuture<'_, Result<Handle, ServiceError>> {
        Box::pin(async move {
            let options = Options { history, ..Options::load(&config)? };
            Self::start_with(config, options, network).await
        })
    }

    /// As [`Self::start`], with these options instead of the stored ones.
    ///
    /// # Errors
    /// [`ServiceError`]; nothing is left running.
    pub fn start_with(
        mut config: Config,
        options: Options,
        network: &Network,
    ) -> BoxFuture<'_, Result<Handle, ServiceError>> {
        // Boxed: so it is compiled here, and not once more in every program and test that calls it.
        async move {
            config.check()?;
            options.history.check()?;
            let metrics = Metrics::new();
            QuorumKind::of(&config).adjust(&mut config);
            let (ledger, watcher) = node::watched_ledger(&config, network, &metrics)?;
            let ledger = QuorumKind::ledger(&config, network, ledger)?;
            let contracts = QuorumContracts::of(network, ledger.clone())?;
            let clock = if config.base.chain_time { Clock::of_chain(ledger.clone()) } else { Clock::system() };
            let answer = if config.ecash_signer.enabled {
                ledger.latest_block().and_then(|_| ledger.chain_id()).await.map(Some)
            } else {
                Ok(None)
            };
            let chain_id = answer.as_ref().ok().cloned().flatten();
            require_own_contracts(&config, network, &contracts).await?;
            let ceremony_changes = watcher.changes([contracts.dkg.address(), contracts.group.address()]);
            let chain = quorum_chain(&config, contracts).watched_by(watcher.clone());
            let mut handle = Self::open(config.clone(), chain, clock, metrics, options, Some(network)).await?;
            if let Err(error) = answer {
                let has_keys = handle.generations().in_service().is_some();
                if !has_keys && matches!(error, ClientError::OtherChain { .. }) {
                    handle.stop().await;
                    return Err(ServiceError::Silence(error));
                }
                tracing::warn!(%error, has_keys, "waiting for the chain");
            }
            if let Some(address) = &network.details.contracts.network_monitors_contract_address {
                let contract = NetworkMonitors::new(ledger.clone(), parse_address(address, ledger.prefix())?);
                let (stress, pause) = (handle.roles.stress.clone(), config.network_monitor.debug.exchange_rate);
                let changes = watcher.changes([contract.address()]);
                handle.tasks.push(tasks::spawn(stress.run(contract, changes, pause, handle.shutdown.clone())));
            }
            if let Ok(mixnet) = mixnet_of(network, ledger.clone()) {
                let every = VITALS_EVERY * config.ecash_signer.debug.quorum_polling_rate;
                let (gauges, changes) = (handle.metrics.solvency.clone(), watcher.changes([mixnet.address()]));
                handle.tasks.push(tasks::spawn(gauges.watch(mixnet, changes, every, handle.shutdown.clone())));
            }
            if config.validator_rewarder.enabled {
                let rewarder =
                    ValidatorRewarder::open(&config, network, handle.roles.context.clone(), &handle.metrics)?;
                handle.tasks.push(tasks::spawn(rewarder.run(handle.shutdown.clone())));
            }
            if config.rewarding.enabled {
                let (first, second) = (node::connect(&config, network)?, node::connect_second(&config, network)?);
                let QuorumContracts { dkg, group, .. } = QuorumContracts::of(network, first.clone())?;
                let mixnet = mixnet_of(network, ledger.clone())?;
                let changes = [(); 2].map(|()| watcher.changes([mixnet.address(), group.address()]));
                let rewarder = Arc::new(Rewarder {
                    mixnet,
                    dkg,
                    history: ConfirmedHistory { first, second },
                    roles: handle.roles.clone(),
                    metrics: handle.metrics.epochs.clone(),
                    unpaid_epochs: handle.metrics.unpaid_epochs.clone(),
                    look: config.rewarding.debug.epoch_polling_rate,
                });
                handle.tasks.push(tasks::spawn(rewarder.run(changes, handle.shutdown.clone())));
            }
            if let Some(address) = signer_address(&config, ledger.as_ref()) {
                let (memory, every) =
                    (handle.roles.memory.clone(), VITALS_EVERY * config.ecash_signer.debug.quorum_polling_rate);
                let copy_check = Arc::new(CopyCheck::new(memory.clone(), address));
                handle.tasks.push(tasks::spawn(copy_check.clone().run(every, handle.shutdown.clone())));
                handle.tasks.push(tasks::spawn(repair::run(memory, every, handle.shutdown.clone())));
                let ceremonies =
                    ceremonies::start(&config, network, ledger, ceremony_changes, copy_check, &handle, chain_id)?;
                handle.tasks.push(ceremonies);
            }
            Ok(handle)
        }
        .boxed()
    }

    /// Starts a nym-api over the contracts on any ledger, without nodes and a part in key generations: for tests with keys of a
    /// trusted dealer.
    ///
    /// # Errors
    /// [`ServiceError`]; nothing is left running.
    pub async fn start_over(
        config: Config,
        contracts: QuorumContracts<Arc<dyn Ledger>>,
        clock: Clock,
    ) -> Result<Handle, ServiceError> {
        config.check()?;
        let chain = quorum_chain(&config, contracts);
        let options = Options::load(&config)?;
        Self::open(config, chain, clock, Metrics::new(), options, None).await
    }

    fn open(
        config: Config,
        chain: QuorumChain,
        clock: Clock,
        metrics: Metrics,
        options: Options,
        network: Option<&Network>,
    ) -> BoxFuture<'_, Result<Handle, ServiceError>> {
        Box::pin(async move {
            format::check_formats(&config).await?;
            let lock = lock(&config.node_status_api.storage_paths.database_path)?;
            let Options { history, monitor_tickets: purchases, share_backup, priority } = options;
            let history_store = history::store(&config, &history, network)?;
            let (ledger, ecash) = (chain.ledger().clone(), chain.contracts.ecash.clone());
            let generations =
                Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &config.generations_file())?;
            let configured = &config.node_status_api.storage_paths.database_path;
            let existing = if configured.exists() { configured.clone() } else { upstream::locate(configured).await };
            // Before the database is made.
            let identity = identity::open(&config.base.storage_paths, &existing)?;
            if let Some(folder) = share_backup.folder {
                generations.back_up_in(&folder, bs58::encode(identity.verifying_key()).into_string());
            }
            let node = network.map(|network| node::connect(&config, network)).transpose()?;
            let database =
                &upstream::prepare(&config, upstream::Deposits { ecash: &ecash, node: node.as_ref() }).await?;
            let storage = Storage::open(database).await?;
            format::record(&config).map_err(ConfigError::File)?;
            let shutdown = Shutdown::new();
            if let Err(error) = generations.end_outdated(clock.now().await) {
                tracing::warn!(%error, "expired keys are disabled, but could not be removed from the cache file");
            }
            let settings = &config.ecash_signer.debug;
            if settings.believe_fewer_former_signers {
                tracing::warn!(
                    "believe_fewer_former_signers is set: if one former signer lies about which deposits are used, a \
                 deposit can buy two ticketbooks"
                );
            }
            let fence = Fence::new(network.is_some() && signer_address(&config, ledger.as_ref()).is_some());
            let health = Health::new(metrics.impaired.clone());
            let context =
                Arc::new(Context::new(identity, generations, clock, config.ecash_signer.enabled, fence, health)?);
            let allow_illegal_ips = config.describe_cache.debug.allow_illegal_ips;
            let directory = Directory::new(
                context.clone(),
                metrics.clone(),
                network,
                ledger,
                allow_illegal_ips,
                config.directory_file(),
            )?;
            let roles = Roles::open(&context, &chain, &storage, &metrics, &config, directory, history_store).await?;
            let base = &config.base;
            let access = Access {
                proxies: base.reverse_proxies.clone(),
                priority: priority.peers(),
                metrics: metrics.clone(),
                shutdown: shutdown.clone(),
            };
            let (listener, address) = listen("base.bind_address", base.bind_address)?;
            let own = base.metrics_address.map(|address| listen("base.metrics_address", address)).transpose()?;
            let status = Status::new(context.clone(), roles.directory.clone(), network.cloned().zip(node));
            let router = http::router(roles.clone(), status, metrics.clone(), own.is_none(), base, priority.peers());
            // Routes are made together with their descriptions.
            nym_program::heap::trim();
            let mut servers = vec![tasks::spawn(http::serve(listener, router, access.clone()))];
            let mut metrics_address = address;
            if let Some((listener, address)) = own {
                servers.push(tasks::spawn(http::serve(listener, http::metrics_router(metrics.clone()), access)));
                metrics_address = address;
            }
            let mut tasks = roles.spawn(&chain.watcher, &storage, settings, &shutdown);
            if let Some(network) = network {
                let (look, monitor) = (settings.quorum_polling_rate, &config.network_monitor);
                tasks.push(tasks::spawn(roles.scores.clone().run(look, monitor.debug.exchange_rate, shutdown.clone())));
                if let Some(store) = roles.history.clone() {
                    tasks.push(tasks::spawn(roles.yields.clone().refresh(store.clone(), shutdown.clone())));
                    let follower =
                        nym_history::Follower::new(node::connect(&config, network)?, store, history.start_height);
                    tasks.push(tasks::spawn(history::follow(
                        follower,
                        chain.watcher.changes([]),
                        metrics.history.clone(),
                        look,
                        shutdown.clone(),
                    )));
                }
                if monitor.enabled {
                    let monitor = Monitor::new(&roles, &metrics, &config, purchases, network);
                    tasks.push(tasks::spawn(monitor.run(look, shutdown.clone())));
                }
            }
            let ledger = chain.ledger().clone();
            let vitals = Vitals {
                context: context.clone(),
                chain,
                storage: storage.clone(),
                database: database.clone(),
                metrics: metrics.clone(),
                minimum_balance: config.ecash_signer.enabled.then_some(settings.minimum_balance),
                chain_time: config.base.chain_time,
            };
            let rate = VITALS_EVERY * settings.quorum_polling_rate;
            tasks.push(tasks::spawn(vitals.watch(rate, shutdown.clone())));
            let nodes = network.map(|network| node::connect_each(&config, network)).unwrap_or_default();
            let watch =
                availability::watch(context, ledger, nodes, metrics.availability.clone(), rate, shutdown.clone());
            tasks.push(tasks::spawn(watch));
            tracing::info!(%address, "nym-api serves");
            let export = Export::of(&config);
            Ok(Handle {
                address,
                metrics_address,
                roles,
                metrics,
                storage,
                export,
                shutdown,
                servers,
                tasks,
                _lock: lock,
            })
        })
    }
}

impl Handle {
    /// Where HTTP is served.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The same as a base URL.
    pub fn url(&self) -> url::Url {
        format!("http://{}/", self.address).parse().expect("a socket address makes a URL")
    }

    /// Where `/metrics` is served.
    pub fn metrics_url(&self) -> url::Url {
        format!("http://{}/metrics", self.metrics_address).parse().expect("a socket address makes a URL")
    }

    /// What follows which key generations serve.
    pub fn keys(&self) -> &KeyFollower {
        &self.roles.keys
    }

    /// What it remembers, and takes over from others.
    pub fn memory(&self) -> &Memory {
        &self.roles.memory
    }

    /// Its lists of spent tickets.
    pub fn spent_tickets(&self) -> &SpentTickets {
        &self.roles.spent_tickets
    }

    /// Its key generations.
    pub fn generations(&self) -> &Generations {
        &self.roles.context.generations
    }

    /// Its counters.
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// Its database.
    pub fn storage(&self) -> &Storage {
        &self.storage
    }

    /// Base58 of its ed25519 identity.
    pub fn identity(&self) -> String {
        self.roles.context.identity_text()
    }

    /// Stops: no new requests, those under way finish, everything queued is written, also to upstream's database if
    /// the folder has one.
    pub async fn stop(mut self) {
        self.shutdown.trigger();
        for server in std::mem::take(&mut self.servers) {
            let _ = server.await;
        }
        for task in std::mem::take(&mut self.tasks) {
            // A task may hang in a question to a chain that is gone.
            if tokio::time::timeout(Duration::from_secs(2), task).await.is_err() {
                tracing::debug!("a task did not end in time");
            }
        }
        self.storage.close().await;
        self.export.at_stop().await;
        if let Some(history) = &self.roles.history {
            let _unreachable = tokio::time::timeout(Duration::from_secs(2), history.close()).await;
        }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.shutdown.trigger();
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

/// Where this process says that it is, if it takes part in key generations.
fn signer_address(config: &Config, ledger: &dyn Ledger) -> Option<url::Url> {
    config.ecash_signer.announce_address.clone().filter(|_| config.ecash_signer.enabled && ledger.sender().is_some())
}

/// Keeps other processes from this database and the files beside it.
pub(crate) fn lock(database: &Path) -> Result<FileLock, ConfigError> {
    let file = database.with_extension("lock");
    let folder = file.parent().unwrap_or(Path::new(""));
    std::fs::create_dir_all(folder).map_err(nym_keyfiles::failed("create", folder))?;
    FileLock::try_new(&file)?.ok_or_else(|| {
        ConfigError::Invalid(format!("another nym-api is running in {}: stop it first", folder.display()))
    })
}

fn quorum_chain(config: &Config, contracts: QuorumContracts<Arc<dyn Ledger>>) -> QuorumChain {
    QuorumChain::new(contracts, ADDRESSES_EVERY * config.ecash_signer.debug.quorum_polling_rate)
}

/// Refuses the roles that upstream's contracts cannot carry. If the chain is silent, their first query says the same later.
async fn require_own_contracts(
    config: &Config,
    network: &Network,
    contracts: &QuorumContracts<Arc<dyn Ledger>>,
) -> Result<(), ConfigError> {
    let signs = config.ecash_signer.enabled && QuorumKind::of(config) == QuorumKind::Own;
    let mixnet = mixnet_of(network, contracts.dkg.ledger().clone()).ok().filter(|_| config.rewarding.enabled);
    let (dkg, ecash, mixnet) = tokio::join!(
        async { signs && contracts.dkg.is_upstream().await.unwrap_or(false) },
        async { signs && contracts.ecash.is_upstream().await.unwrap_or(false) },
        OptionFuture::from(mixnet.as_ref().map(|mixnet| mixnet.is_upstream())),
    );
    let found = [("DKG", dkg), ("ecash", ecash), ("mixnet", matches!(mixnet, Some(Ok(true))))];
    let names: Vec<_> = found.into_iter().filter_map(|(name, is_upstream)| is_upstream.then_some(name)).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(ConfigError::Invalid(format!(
        "the network has upstream's contracts ({}): to sign there, run `nym-api upstream enable` first; to advance epochs, have \
         their admin migrate them (docs/upgrade.md, \"From upstream's contracts\"); or run with --enable-zk-nym false \
         --enable-rewarding false",
        names.join(", ")
    )))
}

/// Takes an address; port 0 becomes a free one.
fn listen(setting: &'static str, address: SocketAddr) -> Result<(TcpListener, SocketAddr), ServiceError> {
    let listening = http::listen(address).and_then(|listener| {
        let address = listener.local_addr()?;
        Ok((listener, address))
    });
    listening.map_err(|source| ServiceError::Bind { setting, address, source })
}
