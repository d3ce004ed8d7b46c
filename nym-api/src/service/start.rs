//! Opens the parts of a nym-api, for which [`super::tasks`] then starts the tasks.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use futures::TryFutureExt as _;
use futures::future::{BoxFuture, OptionFuture};
use nym_epochs::mixnet_of;
use nym_files::FileLock;
use nym_io::net::TcpListener;
use nym_network::Network;
use nyxd_client::{ClientError, Ledger, QueryClient, QuorumContracts};

use super::tasks::Tasks;
use super::{Handle, Roles, ServiceError, lock};
use crate::chain::QuorumChain;
use crate::config::{Config, ConfigError, Options};
use crate::context::Context;
use crate::directory::Directory;
use crate::fence::Fence;
use crate::health::Health;
use crate::keys::Generations;
use crate::metrics::Metrics;
use crate::shutdown::Shutdown;
use crate::status::Status;
use crate::storage::export::Export;
use crate::storage::{Storage, upstream};
use crate::{Clock, QuorumKind, format, history, http, identity, node};

/// Polls of the chain after which the signers' addresses are read again.
const ADDRESSES_EVERY: u32 = 6;

/// What the roles and tasks of a nym-api share.
pub(super) struct Parts {
    pub(super) config: Config,
    pub(super) options: Options,
    pub(super) context: Arc<Context>,
    pub(super) chain: QuorumChain,
    pub(super) storage: Storage,
    pub(super) database: PathBuf,
    pub(super) metrics: Metrics,
    pub(super) shutdown: Shutdown,
}

/// The files of a nym-api, opened.
struct Files {
    identity: ed25519_dalek::SigningKey,
    generations: Generations,
    storage: Storage,
    database: PathBuf,
}

pub(super) async fn on_network(
    mut config: Config,
    options: Options,
    network: &Network,
) -> Result<Handle, ServiceError> {
    config.check()?;
    options.history.check()?;
    node::require_trusted(&config, network)?;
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
    let chain = quorum_chain(&config, contracts).watched_by(watcher);
    let (parts, mut handle) = open(config, options, chain, clock, metrics, Some(network)).await?;
    if let Err(error) = answer {
        let has_keys = handle.generations().in_service().is_some();
        if !has_keys && matches!(error, ClientError::OtherChain { .. }) {
            handle.stop().await;
            return Err(ServiceError::Silence(error));
        }
        tracing::warn!(%error, has_keys, "waiting for the chain");
    }
    let Handle { tasks, roles, .. } = &mut handle;
    tasks.score_nodes(&parts, roles, network)?;
    tasks.follow_governance(&parts, roles, network)?;
    tasks.record_history(&parts, roles, network)?;
    tasks.pay_rewards(&parts, roles, network)?;
    if let Some(address) = signer_address(&parts.config, ledger.as_ref()) {
        tasks.generate_keys(&parts, roles, network, address, ceremony_changes, chain_id)?;
    }
    Ok(handle)
}

pub(super) async fn on_contracts(
    config: Config,
    contracts: QuorumContracts<Arc<dyn Ledger>>,
    clock: Clock,
) -> Result<Handle, ServiceError> {
    let chain = quorum_chain(&config, contracts);
    let options = Options::load(&config)?;
    Ok(open(config, options, chain, clock, Metrics::new(), None).await?.1)
}

/// Opens the files and the ports, and starts the tasks that every nym-api has.
fn open(
    config: Config,
    options: Options,
    chain: QuorumChain,
    clock: Clock,
    metrics: Metrics,
    network: Option<&Network>,
) -> BoxFuture<'_, Result<(Parts, Handle), ServiceError>> {
    Box::pin(async move {
        format::check_formats(&config).await?;
        let lock = lock(&config.node_status_api.storage_paths.database_path)?;
        let history = history::store(&config, &options.history, network)?;
        let node = network.map(|network| node::connect(&config, network)).transpose()?;
        let Files { identity, generations, storage, database } =
            Files::open(&config, &options, &chain, node.as_ref()).await?;
        if let Err(error) = generations.end_outdated(clock.now().await) {
            tracing::warn!(%error, "expired keys are disabled, but could not be removed from the cache file");
        }
        if config.ecash_signer.debug.believe_fewer_former_signers {
            tracing::warn!(
                "believe_fewer_former_signers is set: if one former signer lies about which deposits are used, a \
                 deposit can buy two ticketbooks"
            );
        }
        let ledger = chain.ledger().clone();
        let fence = Fence::new(network.is_some() && signer_address(&config, ledger.as_ref()).is_some());
        let health = Health::new(metrics.impaired.clone());
        let context = Arc::new(Context::new(identity, generations, clock, config.ecash_signer.enabled, fence, health)?);
        let allow_illegal_ips = config.describe_cache.debug.allow_illegal_ips;
        let directory = Directory::new(
            context.clone(),
            metrics.clone(),
            network,
            ledger,
            allow_illegal_ips,
            config.directory_file(),
        )?;
        let parts = Parts { config, options, context, chain, storage, database, metrics, shutdown: Shutdown::new() };
        let (roles, batching) = Roles::open(&parts, directory, history, node.clone()).await?;
        let status = Status::new(parts.context.clone(), roles.directory.clone(), network.cloned().zip(node));
        let mut handle = serve(&parts, roles, status, lock)?;
        handle.tasks.sign(&parts, &handle.roles, batching);
        handle.tasks.follow_nodes(&parts, &handle.roles);
        handle.tasks.watch_health(&parts, network);
        tracing::info!(address = %handle.address, "nym-api serves");
        Ok((parts, handle))
    })
}

/// Opens the ports, and answers requests from now on.
fn serve(parts: &Parts, roles: Roles, status: Status, lock: FileLock) -> Result<Handle, ServiceError> {
    let Parts { config, options, metrics, storage, .. } = parts;
    let base = &config.base;
    let (listener, address) = listen("base.bind_address", base.bind_address)?;
    let own = base.metrics_address.map(|address| listen("base.metrics_address", address)).transpose()?;
    let metrics_address = own.as_ref().map_or(address, |(_, address)| *address);
    let router = http::router(roles.clone(), status, metrics.clone(), own.is_none(), base, options.priority.peers());
    // Routes are made together with their descriptions.
    nym_program::heap::trim();
    Ok(Handle {
        address,
        metrics_address,
        roles,
        metrics: metrics.clone(),
        storage: storage.clone(),
        export: Export::of(config),
        tasks: Tasks::serve(parts, listener, router, own.map(|(listener, _)| listener)),
        _lock: lock,
    })
}

impl Files {
    async fn open(
        config: &Config,
        options: &Options,
        chain: &QuorumChain,
        node: Option<&QueryClient>,
    ) -> Result<Self, ServiceError> {
        let generations =
            Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &config.generations_file())?;
        let configured = &config.node_status_api.storage_paths.database_path;
        let existing = if configured.exists() { configured.clone() } else { upstream::locate(configured).await };
        // Before the database is made.
        let identity = identity::open(&config.base.storage_paths, &existing)?;
        if let Some(folder) = options.share_backup.folder.as_ref().filter(|folder| !folder.as_os_str().is_empty()) {
            generations.back_up_in(folder, bs58::encode(identity.verifying_key()).into_string());
        }
        let database = upstream::prepare(config, upstream::Deposits { ecash: &chain.contracts.ecash, node }).await?;
        let storage = Storage::open(&database).await?;
        format::record(config).map_err(ConfigError::File)?;
        Ok(Self { identity, generations, storage, database })
    }
}

/// Where this process says that it is, if it takes part in key generations.
fn signer_address(config: &Config, ledger: &dyn Ledger) -> Option<url::Url> {
    config.ecash_signer.announce_address.clone().filter(|_| config.ecash_signer.enabled && ledger.sender().is_some())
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
