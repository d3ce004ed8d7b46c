//! Starting and stopping, and what all parts share.

mod plan;

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures::FutureExt as _;
use nym_admission::RateLimit;
use nym_api_requests::KeyGeneration;
use nym_api_requests::client::http_client;
use nym_files::{FileLock, failed};
use nym_io::net::TcpListener;
use nym_io::supervisor::{Supervisor, idle};
use nym_net::Route;
use nym_network::Network;
use nym_program::Exit;
use nym_server::health::{Fact, Live};
use nym_server::open_files;
use nym_ticketbooks::{Buyer, HttpApis, Store};
use nyxd_client::{AccountId, QueryClient, QuorumContracts, SigningClient};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Notify, Semaphore, watch};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::plan::{Credentials, Plan};
use crate::database::{self, Database};
use crate::error::Result;
use crate::stock::Spending;
use crate::{Config, Error, http};

/// For a signer, and for the webhook.
const PATIENCE: Duration = Duration::from_secs(5);
/// For requests under way when the end comes.
const GRACE: Duration = Duration::from_secs(10);
/// For which the keys in service are not read again, unless signers refuse.
const KEYS_KEPT: Duration = Duration::from_secs(60);
/// Orders that signers are asked for at once, and requests that are served at once.
const MOST_SIGNED: usize = 8;
const MOST_REQUESTS: usize = 512;
/// Requests that one address may make at once, and milliseconds between further ones. A gateway's clients share its address.
const BURST: u32 = 60;
const REQUEST_INTERVAL: u32 = 50;
/// The open files that a proxy needs for a full port and its own requests.
pub(crate) const OPEN_FILES: usize = 2048;
/// How long the start waits for the first check of the offer. After that, the proxy repeats it in the background.
const FIRST_OFFER_TIMEOUT: Duration = Duration::from_secs(5);
/// The file stays in the folder after the proxy has stopped.
pub(crate) const LOCK_FILE: &str = "lock";
/// The deposits that are under way.
pub(crate) const PURCHASES_FILE: &str = "purchases.db";

/// A running proxy. Dropping it stops it.
pub struct Service {
    proxy: Arc<Proxy>,
    supervisor: Supervisor,
    stop: CancellationToken,
    _lock: FileLock,
}

pub(crate) struct Proxy {
    pub(crate) config: Config,
    /// The one that buyers sign for, without a final slash.
    pub(crate) url: String,
    pub(crate) folder: PathBuf,
    pub(crate) health: Live,
    pub(crate) database: Database,
    pub(crate) buyer: Buyer<SigningClient, HttpApis>,
    pub(crate) chain: QueryClient,
    /// Each RPC endpoint alone, so that their answers can be compared.
    pub(crate) endpoints: Vec<QueryClient>,
    pub(crate) address: AccountId,
    /// Whether the health route offers credit for transfers.
    pub(crate) offers_transfers: AtomicBool,
    /// Whether the folder's deposits were on the chain at the latest check.
    pub(crate) is_own_chain: AtomicBool,
    pub(crate) denom: String,
    /// Base units of one NYM.
    unit: u64,
    pub(crate) http: reqwest::Client,
    keys: Mutex<Option<(Instant, Arc<KeyGeneration>)>>,
    /// Held from a look at the daily limit until the payment is recorded.
    pub(crate) spending: Mutex<Spending>,
    /// A deposit was taken or is needed.
    pub(crate) wanted: Notify,
    /// Changes when deposits have come, or with the reason why none will.
    pub(crate) stocked: watch::Sender<Option<&'static str>>,
    /// There is something for the webhook.
    pub(crate) finished: Notify,
    pub(crate) signing: Semaphore,
    pub(crate) requests: Semaphore,
    pub(crate) rate: RateLimit,
    pub(crate) began: Instant,
    pub(crate) tasks: TaskTracker,
}

impl Service {
    /// Opens the folder and listens. The chain need not answer yet.
    ///
    /// # Errors
    /// An option, the folder or the address cannot be used; nothing was paid.
    pub async fn start(folder: &Path, network: &Network, config: Config) -> Result<Self, Error> {
        let plan = Plan::new(network, config, Credentials::read()?)?;
        let address = plan.listen_address();
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(failed("make", folder))?;
        database::check_folder(folder)?;
        // Before the database is opened, which may migrate it.
        let lock = lock(folder)?;
        let mut proxy = Proxy::open_planned(folder, plan).await?;
        let unusable = |error| Error::setup(Exit::Other, format_args!("cannot listen on {address}: {error}"));
        let listener = TcpListener::bind(address).await.map_err(unusable)?;
        let own = format!("http://{}", listener.local_addr().map_err(unusable)?);
        proxy.url = proxy.config.public_url.as_ref().map_or(own, |url| url.as_str().trim_end_matches('/').to_owned());
        proxy.health.record(open_files::check(OPEN_FILES));
        let _ = timeout(FIRST_OFFER_TIMEOUT, Box::pin(proxy.update_offer())).await;

        let service = Self {
            proxy: Arc::new(proxy),
            supervisor: Supervisor::default(),
            stop: CancellationToken::new(),
            _lock: lock,
        };
        service.spawn_tasks(listener);
        Ok(service)
    }

    /// Starts all lasting tasks.
    fn spawn_tasks(&self, listener: TcpListener) {
        let Self { proxy, supervisor, stop, .. } = self;
        let serving = idle(http::serve(listener, proxy.clone(), stop.clone()));
        let observer = proxy.clone();
        let checking =
            supervisor.clone().watch_progress(move |stalled| observer.health.observe(&Fact::Tasks { stalled }));
        let checking = stop.clone().run_until_cancelled_owned(checking).map(drop);
        proxy.tasks.spawn(
            supervisor.clone().run_together(vec![("HTTP port", serving.boxed()), ("progress check", checking.boxed())]),
        );

        // A purchase verifies signatures, and its future is not `Send`.
        let proxy = proxy.clone();
        let supervisor = supervisor.clone();
        let stop = stop.clone();
        self.proxy.tasks.spawn_blocking(move || {
            let tasks = supervisor.run_together(vec![
                ("deposits", proxy.keep_stock().map(drop).boxed_local()),
                ("orders", proxy.keep_up().map(drop).boxed_local()),
                ("transfer offer", proxy.keep_offer_current().map(drop).boxed_local()),
            ]);
            Handle::current().block_on(stop.run_until_cancelled(tasks));
        });
    }

    /// Names the first task that has ended or panicked, which none should. The proxy is then incomplete, and should be stopped.
    pub fn failure(&self) -> Option<String> {
        self.supervisor.failure()
    }

    /// Waits for a [failure](Self::failure).
    pub async fn failed(&self) -> String {
        self.supervisor.failed().await
    }

    /// The URL that buyers use.
    pub fn url(&self) -> &str {
        &self.proxy.url
    }

    /// Makes a voucher for so many ticketbooks, and returns its code.
    ///
    /// # Errors
    /// The database fails.
    pub async fn create_voucher(&self, books: u32) -> Result<String, Error> {
        Ok(self.proxy.database.create_vouchers(1, books).await?.concat())
    }

    /// Lets requests under way finish, for a few seconds. Whatever is interrupted goes on at the next start.
    pub async fn stop(self) {
        self.begin_stop();
        self.proxy.tasks.close();
        let _late = timeout(GRACE, self.proxy.tasks.wait()).await;
        self.proxy.database.0.close().await;
    }

    fn begin_stop(&self) {
        self.supervisor.begin_stop();
        self.stop.cancel();
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.begin_stop();
    }
}

/// Keeps other processes from serving or replacing the folder.
pub(crate) fn lock(folder: &Path) -> Result<FileLock> {
    let busy = || Error::setup(Exit::Other, format_args!("another proxy is running in {}", folder.display()));
    FileLock::try_new(&folder.join(LOCK_FILE))?.ok_or_else(busy)
}

impl Proxy {
    pub(crate) async fn open(folder: &Path, network: &Network, config: Config) -> Result<Self> {
        Self::open_planned(folder, Plan::new(network, config, Credentials::read()?)?).await
    }

    async fn open_planned(folder: &Path, plan: Plan) -> Result<Self> {
        let Plan { config, chain, contracts: QuorumContracts { ecash, dkg, .. }, address, denom, unit } = plan;
        let endpoints = chain.single_clients();
        let no_http = |error| Error::setup(Exit::Other, error);
        let database = Database::open(folder).await?;
        let store =
            Store::open(&folder.join(PURCHASES_FILE)).await.map_err(|error| Error::setup(Exit::Input, error))?;
        Ok(Self {
            config,
            url: String::new(),
            folder: folder.to_owned(),
            health: Live::default(),
            database,
            buyer: Buyer::new(store, ecash, dkg, HttpApis::new(PATIENCE, &Route::direct()).map_err(no_http)?),
            chain,
            endpoints,
            address,
            offers_transfers: AtomicBool::new(false),
            is_own_chain: AtomicBool::new(false),
            denom,
            unit,
            http: http_client(PATIENCE, &Route::direct()).map_err(no_http)?,
            keys: Mutex::default(),
            spending: Mutex::default(),
            wanted: Notify::new(),
            stocked: watch::Sender::default(),
            finished: Notify::new(),
            signing: Semaphore::new(MOST_SIGNED),
            requests: Semaphore::new(MOST_REQUESTS),
            rate: RateLimit::new(BURST, REQUEST_INTERVAL),
            began: Instant::now(),
            tasks: TaskTracker::new(),
        })
    }

    /// Whole NYM in base units.
    pub(crate) fn units(&self, whole: u32) -> u64 {
        self.unit.saturating_mul(whole.into()).min(i64::MAX.cast_unsigned())
    }

    /// The keys in service.
    pub(crate) async fn generation(&self) -> Result<Arc<KeyGeneration>> {
        let mut keys = self.keys.lock().await;
        match keys.as_ref().filter(|(read, _)| read.elapsed() < KEYS_KEPT) {
            Some((_, generation)) => Ok(generation.clone()),
            None => Ok(keys.insert((Instant::now(), Arc::new(self.buyer.generation().await?))).1.clone()),
        }
    }

    pub(crate) async fn has_new_keys(&self, known: &KeyGeneration) -> Result<bool> {
        self.keys.lock().await.take();
        Ok(*self.generation().await? != *known)
    }
}
