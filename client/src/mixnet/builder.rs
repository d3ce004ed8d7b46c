//! From settings to a connected client.

use super::bandwidth::top_up;
use super::client::MixnetClient;
use super::directory::{Directory, Gateway, Listing};
use super::driver::Driver;
use super::engine::Engine;
use super::gateway::{Account, Connection};
use super::inbox::{Counter, Inbox};
use super::registrations::{GatewayChoice, Registrations};
use super::storage::{Claim, Ephemeral, MixnetClientStorage, OnDiskPersistent, StoragePaths};
use super::wallet::Wallet;
use super::{ClientKeys, MixnetClientSender, NodeIdentity};
use crate::bandwidth::{BandwidthAcquireClient, BandwidthImporter, Credentials, TicketType};
use crate::{DebugConfig, Error, Result};
use nym_ecash::SecretKeyUser;
use nym_network::{Network, NetworkError, NymNetworkDetails};
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use zeroize::Zeroizing;

/// Between looks for a network that is not there yet.
const RETRY: Duration = Duration::from_secs(2);

/// What a client is told.
#[derive(Clone, Debug, Default)]
pub struct MixnetClientBuilder<S = Ephemeral> {
    storage: S,
    network: Option<NymNetworkDetails>,
    gateway: Option<String>,
    choice: GatewayChoice,
    config: DebugConfig,
    waits: bool,
    pays: bool,
    stream_idle_timeout: Option<Duration>,
}

/// A client that is about to connect.
#[derive(Debug)]
pub struct DisconnectedMixnetClient<S = Ephemeral> {
    storage: S,
    network: NymNetworkDetails,
    gateway: Option<NodeIdentity>,
    choice: GatewayChoice,
    config: DebugConfig,
    waits: bool,
    /// The ticketbooks of a client that pays.
    credentials: Option<Credentials>,
    stream_idle_timeout: Option<Duration>,
}

impl MixnetClientBuilder {
    /// A client that is forgotten when it ends.
    pub fn new_ephemeral() -> Self {
        Self::default()
    }

    /// The same.
    pub fn new() -> Self {
        Self::default()
    }
}

impl MixnetClientBuilder<OnDiskPersistent> {
    /// A client that has the same address each time. Its files are made if they are not there.
    ///
    /// # Errors
    /// [`Error::StorageInUse`], files that cannot be made.
    pub async fn new_with_default_storage(paths: StoragePaths) -> Result<Self> {
        Ok(Self::new_with_storage(paths.initialise_default_persistent_storage().await?))
    }
}

impl<S: MixnetClientStorage> MixnetClientBuilder<S> {
    /// A client that keeps what it needs there.
    pub fn new_with_storage(storage: S) -> Self {
        MixnetClientBuilder::new_ephemeral().set_storage(storage)
    }

    /// Keeps what the client needs somewhere else.
    pub fn set_storage<T: MixnetClientStorage>(self, storage: T) -> MixnetClientBuilder<T> {
        let Self { network, gateway, choice, config, waits, pays, stream_idle_timeout, .. } = self;
        MixnetClientBuilder { storage, network, gateway, choice, config, waits, pays, stream_idle_timeout }
    }

    /// The same for files.
    pub fn set_default_storage(self, storage: OnDiskPersistent) -> MixnetClientBuilder<OnDiskPersistent> {
        self.set_storage(storage)
    }

    /// The network to connect to. Without this it is the environment's.
    #[must_use]
    pub fn network_details(mut self, network: NymNetworkDetails) -> Self {
        self.network = Some(network);
        self
    }

    /// The gateway to use, by its identity in base58. Without this it is the one that was used before, or the first of some
    /// random ones that takes the client. A stored client stays registered with those that it has used, and can go back to them.
    #[must_use]
    pub fn request_gateway(mut self, identity: String) -> Self {
        self.gateway = Some(identity);
        self
    }

    /// Whether the client goes to another gateway if the requested one, or the one of its last run, fails at the start: first to
    /// those that it is registered with. **Its address changes then**, and stays the new one. The published SDK does not have this.
    #[must_use]
    pub fn with_gateway_fallback(mut self, may_move: bool) -> Self {
        self.choice.may_move = may_move;
        self
    }

    /// Whether the gateway is reached by `wss://` only: at its host name, with a certificate that the system trusts. For networks
    /// that let nothing else through; packets and deliveries are encrypted either way.
    #[must_use]
    pub fn force_tls(mut self, force_tls: bool) -> Self {
        self.choice.force_tls = force_tls;
        self
    }

    /// Settings that shape the traffic.
    #[must_use]
    pub fn debug_config(mut self, config: DebugConfig) -> Self {
        self.config = config;
        self
    }

    /// Whether connecting waits for a network that is not there yet, instead of failing.
    #[must_use]
    pub fn with_wait_for_gateway(mut self, waits: bool) -> Self {
        self.waits = waits;
        self
    }

    /// The same as [`Self::with_wait_for_gateway`], for programs that know it by this name.
    #[must_use]
    pub fn with_wait_for_initial_topology(self, waits: bool) -> Self {
        let waits = waits || self.waits;
        self.with_wait_for_gateway(waits)
    }

    /// The client pays its gateway with tickets ([`crate::bandwidth`]). Without this it goes by the bandwidth that gateways give
    /// for nothing, where they do.
    #[must_use]
    pub fn enable_credentials_mode(self) -> Self {
        self.credentials_mode(true)
    }

    /// Whether the client pays its gateway with tickets.
    #[must_use]
    pub fn credentials_mode(mut self, pays: bool) -> Self {
        self.pays = pays;
        self
    }

    /// After how much silence a stream ends; half an hour, if nothing is said.
    #[must_use]
    pub fn with_stream_idle_timeout(mut self, timeout: Duration) -> Self {
        self.stream_idle_timeout = Some(timeout);
        self
    }

    /// Checks what was given.
    ///
    /// # Errors
    /// [`Error::NoNetwork`], incomplete environments, a gateway that is no key.
    pub fn build(self) -> Result<DisconnectedMixnetClient<S>> {
        let Self { storage, network, gateway, choice, config, waits, pays, stream_idle_timeout } = self;
        let gateway = gateway.map(|gateway| {
            let unreadable =
                |_| Error::new_unsupported(format!("{gateway:?} is no gateway: give its identity in base58"));
            gateway.parse::<NodeIdentity>().map_err(unreadable)
        });
        let network = network.map_or_else(network_of_environment, Ok)?;
        Ok(DisconnectedMixnetClient {
            network,
            gateway: gateway.transpose()?,
            choice,
            config,
            waits,
            credentials: pays.then(|| Credentials::new(storage.credential_database())),
            stream_idle_timeout,
            storage,
        })
    }
}

impl<S: MixnetClientStorage> DisconnectedMixnetClient<S> {
    /// Makes the client's keys, if there are none yet.
    ///
    /// # Errors
    /// Files that cannot be read or written.
    #[allow(clippy::unused_async, reason = "programs await it")]
    pub async fn setup_client_keys(&self) -> Result<()> {
        self.storage.load_or_create_keys().map(drop)
    }

    /// What buys tickets for this client with the money of an account on the chain, which is named by its words.
    ///
    /// # Errors
    /// [`Error::DisabledCredentialsMode`], [`Error::BadValidatorDetails`], [`Error::InvalidMnemonic`], unusable files.
    pub async fn create_bandwidth_client(
        &self,
        mnemonic: String,
        ticket_type: TicketType,
    ) -> Result<BandwidthAcquireClient> {
        let (mnemonic, credentials) = (Zeroizing::new(mnemonic), self.credentials()?);
        let seed = Zeroizing::new(self.storage.load_or_create_keys()?.identity_keypair().private_key().to_bytes());
        let user = SecretKeyUser::from_seed(&seed[..]);
        BandwidthAcquireClient::new(self.network.clone(), &mnemonic, user, ticket_type, credentials).await
    }

    /// What takes ticketbooks that were bought elsewhere.
    ///
    /// # Errors
    /// [`Error::DisabledCredentialsMode`].
    pub fn begin_bandwidth_import(&self) -> Result<BandwidthImporter> {
        Ok(BandwidthImporter::new(self.credentials()?.clone()))
    }

    fn credentials(&self) -> Result<&Credentials> {
        self.credentials.as_ref().ok_or(Error::DisabledCredentialsMode)
    }

    /// Reads the network's nodes, registers with a gateway unless that was done before, and connects.
    ///
    /// # Errors
    /// Every step has a deadline, and an error that names it.
    pub async fn connect_to_mixnet(self) -> Result<MixnetClient> {
        // Boxed: it would otherwise take its room on the stack of a program without optimisation, once for each call in the text.
        Box::pin(self.connect()).await
    }

    async fn connect(self) -> Result<MixnetClient> {
        let claim = self.storage.claim()?;
        let (keys, known) = (self.storage.load_or_create_keys()?, self.storage.registrations()?);
        let (topology, started) = (self.config.topology, Instant::now());
        let mut directory = Directory::new(&self.network, topology, self.storage.topology_file())?;
        let (listing, entry) = loop {
            match self.find_gateway(&mut directory, &keys, &known).await {
                Err(error) if self.waits && started.elapsed() < topology.max_startup_gateway_waiting_period => {
                    tracing::info!(%error, "waiting for the network");
                    sleep(RETRY).await;
                }
                found => break found?,
            }
        };
        let Entry { account, mut connection } = entry;
        let gateway = account.gateway.identity;
        if known.active != Some(gateway) {
            self.storage.change_registrations(&|known| known.active = Some(gateway))?;
        }
        // Only now that the gateway is chosen: a ticket is made out to one, and a row of bad ones shall not get one each.
        let wallet =
            self.credentials.map(|credentials| Arc::new(Wallet::new(credentials, gateway.to_bytes(), self.network)));
        if wallet.is_some() {
            connection = top_up(&account, connection, wallet.as_ref(), true).await?;
        }
        let mut client = start(keys, Entry { account, connection }, wallet, claim, directory, listing, self.config)?;
        client.stream_idle_timeout = self.stream_idle_timeout.unwrap_or(client.stream_idle_timeout);
        Ok(client)
    }

    /// The network's nodes, and the first gateway that takes the client. The error is that of the first choice.
    async fn find_gateway(
        &self,
        directory: &mut Directory,
        keys: &ClientKeys,
        known: &Registrations,
    ) -> Result<(Listing, Entry)> {
        let (listing, mut failure) = (directory.read().await?, None);
        for gateway in known.candidates(&listing, self.gateway, self.choice)? {
            let identity = gateway.identity;
            match self.enter(gateway, keys, known).await {
                Ok(entry) => return Ok((listing, entry)),
                Err(error) => {
                    tracing::info!(gateway = %identity, %error, "a gateway does not take the client");
                    failure.get_or_insert(error);
                }
            }
        }
        Err(failure.unwrap_or(Error::NoGatewayAvailable))
    }

    async fn enter(&self, gateway: Gateway, keys: &ClientKeys, known: &Registrations) -> Result<Entry> {
        let (key, patience) = (known.key(gateway.identity), self.config.gateway_connection.gateway_response_timeout);
        let mut account = Account::new(
            keys.identity_keypair(),
            gateway,
            key,
            Arc::new(self.storage.clone()),
            patience,
            self.choice.force_tls,
        );
        let mut connection = account.connect().await?;
        if self.credentials.is_none() {
            connection = top_up(&account, connection, None, true).await?;
        }
        Ok(Entry { account, connection })
    }
}

/// A client that a gateway has taken.
struct Entry {
    account: Account,
    connection: Connection,
}

fn start(
    keys: ClientKeys,
    Entry { account, connection }: Entry,
    wallet: Option<Arc<Wallet>>,
    claim: Option<Claim>,
    directory: Directory,
    listing: Listing,
    config: DebugConfig,
) -> Result<MixnetClient> {
    let identity = keys.identity_keypair();
    let (started, rng) = (Instant::now(), ChaCha20Rng::from_entropy());
    let gateway = account.gateway.identity;
    let mut engine = Engine::new(keys, gateway, listing.topology.clone(), config, rng, Duration::ZERO)?;
    if let Some(claim) = &claim
        && let Some((replies, away)) = claim.take_replies()?
    {
        engine.restore_replies(&replies, away, Duration::ZERO);
    }
    let address = engine.address();

    let (sender, requests) = MixnetClientSender::new();
    let (deliveries, inbox) = Inbox::new();
    let (listings, latest) = watch::channel(Arc::new(listing));
    let (count, unacknowledged) = watch::channel(0);
    let known = latest.clone();
    let driver = Driver {
        engine,
        account,
        wallet,
        listings: latest,
        requests,
        deliveries,
        counter: Counter::default(),
        unacknowledged: count,
        started,
        claim,
        leaving: sender.leaving.clone(),
    };
    let mut tasks = JoinSet::new();
    tasks.spawn(driver.run(connection));
    tasks.spawn(directory.follow(listings));
    Ok(MixnetClient::new(address, identity, sender, inbox, unacknowledged, known, tasks))
}

fn network_of_environment() -> Result<NymNetworkDetails> {
    match Network::from_process_env() {
        Ok(network) => Ok(network.details),
        Err(NetworkError::NotChosen) => Err(Error::NoNetwork),
        Err(error) => Err(error.into()),
    }
}
