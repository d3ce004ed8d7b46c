//! From settings to a connected client.

mod entry;
mod keys;

use std::fmt;
use std::marker::PhantomData;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use nym_credential_storage::Purse;
use nym_ecash::SecretKeyUser;
use nym_net::Route;
use nym_network::{Network, NetworkError, NymNetworkDetails};
use nym_ticketbooks::Wallet;
use nym_topology::{Entries, EntryGateway, EntryList};
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;
use tokio::sync::OnceCell;
use tokio::task::JoinSet;
use tokio::time::Instant;
use zeroize::Zeroizing;

use super::bandwidth::top_up;
use super::builder::Settings;
use super::directory::{Directory, Listing, Listings, Provider};
use super::driver::Driver;
use super::ends::Ends;
use super::engine::Engine;
use super::gateway::{Access, Account, Connection};
use super::stakes::StakeReports;
use super::storage::{Keeper, Store, derived_keys};
use super::transport::Transport;
use super::wallet::GatewayWallet;
use super::work::Work;
use super::{
    ClientKeys, ClientRequest, Ephemeral, EventSender, MixTrafficEvent, MixnetClient, MixnetClientEvent,
    MixnetClientStorage, NodeIdentity, relay,
};
use crate::bandwidth::{
    Acquirer, BandwidthAcquireClient, BandwidthImporter, TicketType, await_tickets, finish_purchases,
};
use crate::{ClientCoreError, Error, ForgetMe, GatewayClientError, Result};

/// Between looks for a network that is not there yet.
const RETRY: Duration = Duration::from_secs(2);
/// For the first payment, which may be slow, and then meet tickets that are too old or spent.
const MAX_RECONNECTIONS: usize = 3;
const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// A client that is about to connect.
pub struct DisconnectedMixnetClient<S = Ephemeral>(pub(super) Box<Plan>, PhantomData<fn() -> S>);

/// The same whatever the storage. Its long futures are boxed, so that they are compiled here and not in every program.
pub(super) struct Plan {
    pub(super) settings: Settings,
    pub(super) network: NymNetworkDetails,
    gateway: Option<NodeIdentity>,
    store: Arc<dyn Store>,
    access: Access,
    entries: Entries,
    route: Route,
    purse: Purse,
    stakes: Arc<StakeReports>,
    /// A store that keeps nothing would give others each time.
    keys: OnceCell<ClientKeys>,
    /// What `setup_gateway` has agreed on.
    registered: Option<Account>,
}

/// What carries a client's packets.
enum Carrier {
    Websocket(Box<Account>, Connection, Option<Arc<GatewayWallet>>),
    Program(Transport),
}

impl<S: MixnetClientStorage> DisconnectedMixnetClient<S> {
    pub(super) fn new(settings: Settings, store: Arc<dyn Store>, purse: Purse) -> Result<Self> {
        Ok(Self(Box::new(Plan::new(settings, store, purse)?), PhantomData))
    }

    /// Makes the client's keys, if there are none yet. They are in its address at the first gateway that accepts it.
    ///
    /// # Errors
    /// Files that cannot be read or written.
    pub async fn setup_client_keys(&self) -> Result<()> {
        self.0.keys().await.map(drop)
    }

    /// Chooses a gateway and registers with it, unless the storage has that. Connecting does it, too.
    ///
    /// # Errors
    /// [`Error::ReregisteringGatewayNotSupported`] the second time, and as [`Self::connect_to_mixnet`].
    pub async fn setup_gateway(&mut self) -> Result<()> {
        self.0.register().await
    }

    /// The gateway that was requested, or that [`Self::setup_gateway`] has chosen. The published SDK does not have this.
    pub fn gateway(&self) -> Option<NodeIdentity> {
        self.0.gateway
    }

    /// What buys tickets for this client with the money of an account on the chain, which is named by its words.
    ///
    /// # Errors
    /// [`Error::DisabledCredentialsMode`], [`Error::BadValidatorDetails`], [`Error::InvalidMnemonic`], unusable files.
    pub async fn create_bandwidth_client(
        &self,
        mnemonic: String,
        ticket_type: TicketType,
    ) -> Result<BandwidthAcquireClient<S::CredentialStore>> {
        Ok(BandwidthAcquireClient(self.0.buyer(Zeroizing::new(mnemonic), ticket_type).await?, PhantomData))
    }

    /// What takes ticketbooks that were bought elsewhere.
    pub fn begin_bandwidth_import(&self) -> BandwidthImporter<'_, S::CredentialStore> {
        BandwidthImporter(&self.0.purse, PhantomData)
    }

    /// Reads the network's nodes, registers with a gateway unless that was done before, and connects. A client whose only tickets
    /// are on their way waits for them first, for up to 30 minutes.
    ///
    /// # Errors
    /// Every step has a deadline, and an error that names it.
    pub async fn connect_to_mixnet(self) -> Result<MixnetClient> {
        if self.0.settings.socks5.is_some() {
            return Err(Error::Socks5Config { set: true });
        }
        self.0.connect().await
    }
}

impl<S> fmt::Debug for DisconnectedMixnetClient<S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("DisconnectedMixnetClient").field(&self.0.settings).finish()
    }
}

impl Plan {
    fn new(mut settings: Settings, store: Arc<dyn Store>, purse: Purse) -> Result<Self> {
        let gateway = settings.gateway.as_deref().map(str::parse::<NodeIdentity>);
        let network =
            match settings.network.clone().map_or_else(network_of_environment, |written| Ok(written.try_into()?)) {
                Err(Error::ClientCoreError(ClientCoreError::NoNetwork)) if settings.provider.is_some() => {
                    NymNetworkDetails::new("")
                }
                network => network?,
            };
        let config = &mut settings.config;
        config.forget_me = settings.forget_me.unwrap_or(config.forget_me);
        config.remember_me = settings.remember_me.unwrap_or(config.remember_me);
        if config.stats_reporting.enabled && config.stats_reporting.provider_address.is_some() {
            tracing::warn!("a statistics collector is configured, but this client sends no statistics");
        }
        let access = Access {
            store: Some(store.clone()),
            force_tls: settings.choice.force_tls,
            no_hostname: settings.no_hostname,
            on_socket: settings.on_socket.clone(),
            ..Access::new(config.gateway_connection.gateway_response_timeout)
        };
        let entries = settings.entries.clone().unwrap_or_else(|| Entries::of_user(&network));
        Ok(Self {
            route: relay::of(&settings, &network, &entries, store.topology_file())?,
            entries,
            stakes: Arc::new(StakeReports::new(settings.requires_floors)),
            settings,
            network,
            gateway: gateway.transpose().map_err(ClientCoreError::UnableToCreatePublicKeyFromGatewayId)?,
            store,
            access,
            purse,
            keys: OnceCell::new(),
            registered: None,
        })
    }

    fn buyer(&self, mnemonic: Zeroizing<String>, ticket_type: TicketType) -> BoxFuture<'_, Result<Acquirer>> {
        Box::pin(async move {
            if !self.settings.pays {
                return Err(Error::DisabledCredentialsMode);
            }
            let seed = Zeroizing::new(self.keys().await?.identity_keypair().private_key().to_bytes());
            let user = SecretKeyUser::from_seed(&seed[..]);
            self.entries.prepare(&self.network, &self.route).await?;
            Acquirer::new(self.network.clone(), &mnemonic, user, ticket_type, self.purse.clone(), self.route.clone())
                .await
        })
    }

    fn register(&mut self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.registered.is_some() {
                return Err(Error::ReregisteringGatewayNotSupported);
            }
            if self.settings.transceiver.is_some() {
                return Ok(());
            }
            let (_keeper, known) = (self.store.keeper()?, self.store.registrations().await?);
            let mut directory = self.directory().await?;
            let listing = self.read(&mut directory).await?;
            let wanted = self.gateway.or(known.active).filter(|wanted| known.key(*wanted).is_some());
            let account = match wanted.and_then(|wanted| listing.gateway(wanted)) {
                // Going there would fetch the client's messages, which nobody reads yet.
                Some(gateway) => {
                    self.store.activate(gateway, &known).await?;
                    self.account(gateway.clone(), &known).await?
                }
                None => self.find_gateway(&mut directory, listing).await?.1,
            };
            self.relay_through(&account);
            (self.gateway, self.registered) = (Some(account.gateway.identity), Some(account));
            Ok(())
        })
    }

    pub(super) fn connect(self: Box<Self>) -> BoxFuture<'static, Result<MixnetClient>> {
        Box::pin(async move {
            let token = self.settings.shutdown.clone_shutdown_token();
            token.run_until_cancelled(self.connect_now().boxed()).await.unwrap_or(Err(Error::MessageSendingFailure))
        })
    }

    async fn connect_now(&self) -> Result<MixnetClient> {
        let keeper = self.store.keeper()?;
        self.check_keys().await?;
        if let Some(wallet) = self.wallet().await {
            await_tickets(wallet, async { Ok(self.entries.prepare(&self.network, &self.route).await?) }).await?;
        }
        let mut directory = self.directory().await?;
        let listing = self.read(&mut directory).await?;
        if let Some(transceiver) = &self.settings.transceiver {
            let taken =
                || Error::new_unsupported("another client uses this builder's transport: create one per client");
            let transceiver = transceiver.lock().take().ok_or_else(taken)?;
            self.access.latest.lock().gateway_ws_fd = transceiver.ws_fd();
            let (gateway, carrier) = (transceiver.gateway_identity(), Carrier::Program(Transport::new(transceiver)?));
            return self.start(gateway, carrier, keeper, directory, listing).await;
        }
        if self.settings.pays && self.settings.provider.is_some() && self.settings.route.is_none() {
            self.entries.prepare(&self.network, &self.route).await?;
        }
        let (listing, mut account, mut connection) = self.find_gateway(&mut directory, listing).await?;
        let gateway = account.gateway.identity;
        self.relay_through(&account);
        directory.set_gateway(account.gateway.http(&self.access));
        // Only now that the gateway is chosen: a ticket is made out to one, and a row of bad ones shall not get one each.
        let wallet = || Arc::new(GatewayWallet::new(self.purse.clone(), &account, self.network.clone(), &self.route));
        let wallet = self.settings.pays.then(wallet);
        if let Some(wallet) = &wallet {
            let mut paid = top_up(&account, connection, Some(wallet), true).await;
            // A gateway closes the connection after an error, and also when it is silent.
            for _ in 0..MAX_RECONNECTIONS {
                if paid.is_ok() || !wallet.may_retry() {
                    break;
                }
                let connection = account.connect().await.map_err(|error| error.at(gateway))?;
                paid = top_up(&account, connection, Some(wallet), true).await;
            }
            // A ticket that is missing or refused would fail at the next gateway too.
            if let Err(error) = &paid
                && !matches!(
                    error,
                    GatewayClientError::BandwidthControllerError(_) | GatewayClientError::GatewayError(_)
                )
            {
                self.note(gateway, EntryList::note_fault);
            }
            connection = paid.map_err(|error| error.at(gateway))?;
        }
        self.start(gateway, Carrier::Websocket(Box::new(account), connection, wallet), keeper, directory, listing).await
    }

    /// `None` unless the client pays from a store that can keep purchases. One that fails says so at the payment.
    async fn wallet(&self) -> Option<Wallet> {
        if !self.settings.pays || self.purse.is_custom() {
            return None;
        }
        Some(Wallet::new(self.purse.store().await.ok()?.clone(), self.network.clone().into(), &self.route))
    }

    /// A route that the program has given follows its own entry.
    fn relay_through(&self, account: &Account) {
        if self.settings.route.is_none() {
            self.route.set_entry(&relay::addresses(&account.gateway, &self.access));
        }
    }

    /// A client reads the network through its gateway, and at first through one that the network's file lists.
    async fn directory(&self) -> Result<Directory> {
        let (settings, agent) =
            (self.settings.config.topology, self.settings.user_agent.as_ref().map(ToString::to_string));
        if let Some(provider) = self.settings.provider.clone() {
            if matches!(provider, Provider::Asked(_)) && self.route.is_relayed() {
                tracing::warn!(
                    "the client cannot relay a topology provider's requests: a server that it asks may see this machine's IP address"
                );
            }
            return Ok(Directory::of_program(provider, settings));
        }
        let file = self.store.topology_file();
        let mut directory = Directory::new(&self.network, settings, file.clone(), agent, &self.route)?;
        if self.settings.transceiver.is_none() {
            let own = if file.is_some() { self.gateway.or(self.store.registrations().await?.active) } else { None };
            let own = own.and_then(|own| directory.stored_gateway(own));
            own.iter().for_each(|own| self.route.set_entry(&relay::addresses(own, &self.access)));
            directory.set_gateway(match own {
                Some(own) => own.http(&self.access),
                None if self.access.on_socket.is_none() => EntryGateway::of_relay(&self.route),
                None => None,
            });
        }
        Ok(directory)
    }

    /// The network's nodes, which are waited for if the program wants that.
    async fn read(&self, directory: &mut Directory) -> Result<Listing> {
        let (settings, periods, started) = (&self.settings, &self.settings.config.topology, Instant::now());
        let for_topology = settings.waits_for_topology.then_some(periods.max_startup_network_waiting_period);
        let patience = for_topology.max(self.patience_for_gateway());
        let own = settings.transceiver.as_ref().and_then(|own| own.lock().as_ref().map(|own| own.gateway_identity()));
        let with_own =
            |listing: Listing| Ok(own.map_or(Ok(()), |own| listing.topology.check_gateway(own)).map(|()| listing)?);
        let admitted = |listing: Listing| self.stakes.admit(listing.topology.layer_stakes()).map(|()| listing);
        loop {
            match directory.read().await.and_then(with_own).and_then(admitted) {
                Ok(listing) => return Ok(listing),
                Err(error) => pause(directory, error, started, patience).await?,
            }
        }
    }

    /// Those that may be asked for exits that the node list lacks.
    fn nym_apis(&self, directory: &Directory) -> Vec<url::Url> {
        let sources = nym_topology::Sources::of(&self.network).ok().filter(|_| directory.allows_hearsay());
        sources.map(|sources| sources.nym_apis).unwrap_or_default()
    }

    fn patience_for_gateway(&self) -> Option<Duration> {
        self.settings.waits_for_gateway.then_some(self.settings.config.topology.max_startup_gateway_waiting_period)
    }

    /// A gateway that has taken the client, and the latest listing.
    async fn find_gateway(
        &self,
        directory: &mut Directory,
        mut listing: Listing,
    ) -> Result<(Listing, Account, Connection)> {
        let (known, started) = (self.store.registrations().await?, Instant::now());
        if let (Some(wish), None) = (&self.settings.exit_wish, self.gateway.or(known.active)) {
            wish.complete(listing.network.as_deref(), &self.nym_apis(directory), &self.route).await;
        }
        loop {
            match self.try_gateways(&listing, &known).await {
                Ok((account, connection)) => {
                    self.store.activate(&account.gateway, &known).await?;
                    return Ok((listing, account, connection));
                }
                Err(error) => pause(directory, error, started, self.patience_for_gateway()).await?,
            }
            listing = directory.read().await.unwrap_or(listing);
            self.stakes.admit(listing.topology.layer_stakes())?;
        }
    }

    async fn start(
        &self,
        gateway: NodeIdentity,
        carrier: Carrier,
        mut keeper: Keeper,
        directory: Directory,
        listing: Listing,
    ) -> Result<MixnetClient> {
        let (stored, Settings { config, shutdown, ends_tracker, events, stream_idle_timeout, .. }) =
            (self.keys().await?, self.settings.clone());
        let keys = match &carrier {
            Carrier::Websocket(account, ..) if !account.has_identity_of(stored) => derived_keys(stored, gateway),
            _ => stored.clone(),
        };
        let mut engine = Engine::new(
            keys.clone(),
            gateway,
            listing.topology.clone(),
            config,
            ChaCha20Rng::from_entropy(),
            Duration::ZERO,
        )?;
        keeper.restore(&mut engine).await?;
        let wallet = self.wallet().await;
        let (address, ended, mut tasks) = (engine.address(), shutdown.child_shutdown_token(), JoinSet::new());
        let listings = Arc::new(Listings::new(listing, self.stakes.clone(), ended.clone()));
        let (mut work, handles, to_say) =
            Work::new(engine, listings.subscribe(), keeper, stream_idle_timeout.unwrap_or(STREAM_IDLE_TIMEOUT));
        let forget_me = config.forget_me.any().then_some(ClientRequest::from(config.forget_me));
        let last_word = forget_me.or(config.remember_me.stats().then_some(config.remember_me.into()));
        // Our gateways then let this address register another client. All clients of a pool come to one gateway.
        let last_word = last_word.or(self.settings.is_one_of_many.then(|| ForgetMe::new_client().into()));

        let (token, ending) = (ended.clone(), ended.clone().drop_guard());
        let programs_token = ends_tracker.then(|| shutdown.clone_shutdown_token());
        let to_cancel = programs_token.clone();
        tasks.spawn(shutdown.track(Box::pin(async move {
            let carrying = match carrier {
                Carrier::Websocket(account, connection, wallet) => {
                    Driver { work: &mut work, account: *account, wallet, to_say, last_word }.run(connection).boxed()
                }
                Carrier::Program(transport) => transport.run(&mut work, to_say, last_word).boxed(),
            };
            // After a panic, of the program's transport for instance, streams must not look finished, nor a tracker wait.
            let carried = token.run_until_cancelled(AssertUnwindSafe(carrying).catch_unwind()).await;
            let failure = match carried {
                Some(Ok(Err(error))) => Some(error.to_string()),
                Some(Err(_)) => Some("a panic".to_owned()),
                Some(Ok(Ok(()))) | None => None,
            };
            // A transport of the program may fail because of the same cancellation.
            if let Some(error) = failure.filter(|_| !token.is_cancelled()) {
                work.fail();
                tracing::error!(%error, "stopping the client: its gateway is unreachable");
                if let Some(EventSender(events)) = events {
                    // The program need not listen.
                    let _ = events.unbounded_send(MixnetClientEvent::Traffic(MixTrafficEvent::FailedSendingSphinx));
                }
            }
            // The same for its store of reply blocks. The panic has been reported.
            let _ = AssertUnwindSafe(work.finish()).catch_unwind().await;
            drop(ending);
            if let Some(token) = to_cancel {
                token.cancel();
            }
        })));
        let nym_apis = self.nym_apis(&directory);
        if !config.topology.disable_refreshing {
            let (token, following) = (ended.clone(), directory.follow(listings.clone()).boxed());
            tasks.spawn(shutdown.track(async move { token.run_until_cancelled(following).await.unwrap_or_default() }));
        }
        let ends = Arc::new(Ends {
            entries: self.entries.clone(),
            allows_related: self.settings.allows_related,
            is_stored: self.store.is_stored(),
            entry: gateway.to_bytes(),
            connected_to: self.access.connected_to.clone(),
            exits: Default::default(),
        });
        let (token, renewed) = (ended.clone(), ends.clone());
        tasks.spawn(shutdown.track(async move {
            token.run_until_cancelled(renewed.keep_renewing()).await;
        }));
        if let Some(wallet) = wallet {
            let token = ended.clone();
            tasks.spawn(shutdown.track(async move {
                token.run_until_cancelled(finish_purchases(wallet)).await;
            }));
        }
        let (identity, connection) = (keys.identity_keypair(), self.access.latest.clone());
        Ok(MixnetClient {
            address,
            identity,
            config: Box::new(config),
            handles,
            has_listener: false,
            listings,
            ends,
            nym_apis,
            route: self.route.clone(),
            shown: Box::default(),
            connection,
            ended,
            programs_token,
            tasks,
        })
    }
}

/// Waits for the next attempt, or fails if there is no time for one.
async fn pause(directory: &mut Directory, error: Error, started: Instant, patience: Option<Duration>) -> Result<()> {
    if patience.is_none_or(|patience| started.elapsed() >= patience) {
        return Err(error);
    }
    tracing::info!(%error, "waiting for the network");
    directory.pause(RETRY).await;
    Ok(())
}

pub(crate) fn network_of_environment() -> Result<NymNetworkDetails> {
    match Network::from_process_env() {
        Ok(network) => Ok(network.details),
        Err(NetworkError::NotChosen) => Err(ClientCoreError::NoNetwork.into()),
        Err(error) => Err(error.into()),
    }
}
