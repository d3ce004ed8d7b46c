//! The service: everything opened, started and stopped in order (`docs/protocol/nym-api.md` §1.5).

mod ceremonies;
mod roles;
mod start;
mod tasks;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_files::FileLock;
use nym_network::Network;
use nyxd_client::{ClientError, Ledger, QuorumContracts};
pub(crate) use roles::Roles;

use self::tasks::Tasks;
use crate::Clock;
use crate::config::{Config, ConfigError, Options};
use crate::dkg::CeremonyError;
use crate::identity::IdentityError;
use crate::keys::{Generations, KeyError, KeyFollower};
use crate::memory::Memory;
use crate::metrics::Metrics;
use crate::spending::SpentTickets;
use crate::storage::export::Export;
use crate::storage::{Storage, StorageError};
use crate::validator_rewarder::RewarderError;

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
    metrics_address: SocketAddr,
    tasks: Tasks,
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

    /// As [`Self::start`], with these options instead of the stored ones.
    ///
    /// # Errors
    /// [`ServiceError`]; nothing is left running.
    pub fn start_with(
        config: Config,
        options: Options,
        network: &Network,
    ) -> BoxFuture<'_, Result<Handle, ServiceError>> {
        // Boxed: so it is compiled here, and not once more in every program and test that calls it.
        Box::pin(start::on_network(config, options, network))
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
        start::on_contracts(config, contracts, clock).await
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

    /// Names the first task that has ended or panicked, which none should. The service is then incomplete, and should be stopped.
    pub fn failure(&self) -> Option<String> {
        self.tasks.supervisor.failure()
    }

    /// Waits for a [failure](Self::failure).
    pub async fn failed(&self) -> String {
        self.tasks.supervisor.failed().await
    }

    /// Stops: no new requests, those under way finish, everything queued is written, also to upstream's database if
    /// the folder has one.
    pub async fn stop(mut self) {
        self.tasks.stop().await;
        self.storage.close().await;
        self.export.at_stop().await;
        if let Some(history) = &self.roles.history {
            let _unreachable = tokio::time::timeout(Duration::from_secs(2), history.close()).await;
        }
    }
}

/// Keeps other processes from this database and the files beside it.
pub(crate) fn lock(database: &Path) -> Result<FileLock, ConfigError> {
    let file = database.with_extension("lock");
    let folder = file.parent().unwrap_or(Path::new(""));
    std::fs::create_dir_all(folder).map_err(nym_files::failed("create", folder))?;
    FileLock::try_new(&file)?.ok_or_else(|| {
        ConfigError::Invalid(format!("another nym-api is running in {}: stop it first", folder.display()))
    })
}
