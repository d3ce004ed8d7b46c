//! What a client is told before it connects.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nym_credential_storage::{Purse, ReadyStorage};
use nym_net::Route;
use nym_network_defaults::NymNetworkDetails;
use nym_topology::Entries;
use parking_lot::Mutex;

use super::directory::Provider;
use super::gateway::SocketCallback;
use super::registrations::GatewayChoice;
use super::transport::{GatewayTransceiver, Transceiver};
use super::{
    Config, DerivationMaterial, DisconnectedMixnetClient, Ephemeral, EventSender, ExitWish, MixnetClientStorage,
    OnDiskPersistent, StoragePaths,
};
use crate::config::{ForgetMe, RememberMe, StatsReporting};
use crate::{DebugConfig, Result, ShutdownTracker, TopologyProvider, UserAgent};

/// What a client is told. A clone makes another client with the same settings.
#[derive(Debug, Default)]
pub struct MixnetClientBuilder<S = Ephemeral> {
    storage: S,
    pub(super) settings: Box<Settings>,
}

/// All but the storage.
#[derive(Clone, Default)]
pub(super) struct Settings {
    pub(super) network: Option<NymNetworkDetails>,
    pub(super) gateway: Option<String>,
    pub(super) choice: GatewayChoice,
    /// If not those in the user's folder.
    pub(super) entries: Option<Entries>,
    pub(super) exit_wish: Option<ExitWish>,
    pub(super) allows_related: bool,
    pub(super) config: DebugConfig,
    /// These two hold whether `config` is given before or after them.
    pub(super) forget_me: Option<ForgetMe>,
    pub(super) remember_me: Option<RememberMe>,
    pub(super) waits_for_gateway: bool,
    pub(super) waits_for_topology: bool,
    pub(super) requires_floors: bool,
    pub(super) pays: bool,
    pub(super) goes_direct: bool,
    /// That of a program which has chosen the gateway itself.
    pub(super) route: Option<Route>,
    tickets: Option<Purse>,
    pub(super) socks5: Option<super::Socks5>,
    pub(super) is_optimistic: bool,
    pub(super) no_hostname: bool,
    pub(super) stream_idle_timeout: Option<Duration>,
    pub(super) derivation: Option<DerivationMaterial>,
    pub(super) provider: Option<Provider>,
    /// The first client that connects takes it.
    pub(super) transceiver: Option<Arc<Mutex<Option<Transceiver>>>>,
    pub(super) user_agent: Option<UserAgent>,
    pub(super) shutdown: ShutdownTracker,
    /// The tracker is cancelled when the client has ended.
    pub(super) ends_tracker: bool,
    /// Its keys are never used again.
    pub(super) is_one_of_many: bool,
    pub(super) events: Option<EventSender>,
    pub(super) on_socket: Option<SocketCallback>,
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
    /// [`crate::ClientCoreError::StorageInUse`], files that cannot be made.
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
        MixnetClientBuilder { storage, settings: self.settings }
    }

    /// The same for files.
    pub fn set_default_storage(self, storage: OnDiskPersistent) -> MixnetClientBuilder<OnDiskPersistent> {
        self.set_storage(storage)
    }

    /// The network to connect to. Without this it is the environment's.
    #[must_use]
    pub fn network_details(mut self, network: NymNetworkDetails) -> Self {
        self.settings.network = Some(network);
        self
    }

    /// The gateway to use, by its identity in base58. Without this it is the one that was used before, or the first of the
    /// user's entries that takes the client. A stored client draws one of its own instead. It stays registered with
    /// those that it has used, and can go back to them.
    #[must_use]
    pub fn request_gateway(mut self, identity: String) -> Self {
        self.settings.gateway = Some(identity);
        self
    }

    /// Whether the client goes to another gateway if the requested one, or the one of its last run, fails at the start: first to
    /// those that it is registered with. **Its address changes then**, and stays the new one. The published SDK does not have this.
    #[must_use]
    pub fn with_gateway_fallback(mut self, may_move: bool) -> Self {
        self.settings.choice.may_move = may_move;
        self
    }

    /// Whether only gateways with `wss://` are used, for networks that let nothing else through. A gateway that has signed such a port
    /// is reached only there in any case. Its certificate must be one that the system trusts (see [`super::use_bundled_tls_roots`]).
    #[must_use]
    pub fn force_tls(mut self, force_tls: bool) -> Self {
        self.settings.choice.force_tls = force_tls;
        self
    }

    /// Whether an exit may share the operator or subnet of the client's gateway. One party could then link the user's IP address to
    /// the traffic, so this is for test networks. One node is never drawn for both. The published SDK does not have this.
    #[must_use]
    pub fn allow_related(mut self, is_allowed: bool) -> Self {
        self.settings.allows_related = is_allowed;
        self
    }

    /// The client draws no entry that leaves it without such an exit. For this project's programs alone.
    #[doc(hidden)]
    #[must_use]
    pub fn for_exit(mut self, wish: ExitWish) -> Self {
        self.settings.exit_wish = Some(wish);
        self
    }

    /// The client keeps its entries there, and not in the user's folder. For this project's programs and tests alone.
    #[doc(hidden)]
    #[must_use]
    pub fn with_entries(mut self, entries: Entries) -> Self {
        self.settings.entries = Some(entries);
        self
    }

    /// Settings that shape the traffic.
    #[must_use]
    pub fn debug_config(mut self, config: DebugConfig) -> Self {
        self.settings.config = config;
        self
    }

    /// Whether connecting waits for a network that is not there yet, instead of failing.
    #[must_use]
    pub fn with_wait_for_gateway(mut self, waits: bool) -> Self {
        self.settings.waits_for_gateway = waits;
        self
    }

    /// Whether it waits for a list of nodes that can carry packets. A gateway that fails is an error all the same.
    #[must_use]
    pub fn with_wait_for_initial_topology(mut self, waits: bool) -> Self {
        self.settings.waits_for_topology = waits;
        self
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
        self.settings.pays = pays;
        self
    }

    /// After how much silence a stream ends; half an hour, if nothing is said.
    #[must_use]
    pub fn with_stream_idle_timeout(mut self, timeout: Duration) -> Self {
        self.settings.stream_idle_timeout = Some(timeout);
        self
    }

    /// Nodes of the program's choice, the gateway among them. No network has to be named then, unless tickets are bought.
    /// No gateway relays the provider's own requests, and the user's list of entries is not used.
    #[must_use]
    pub fn custom_topology_provider(mut self, provider: Box<dyn TopologyProvider + Send + Sync>) -> Self {
        self.settings.provider = Some(Provider::Asked(Arc::new(provider.into())));
        self.settings.entries.get_or_insert_default();
        self
    }

    /// The nodes of a program that follows the network anyway, as a node does. Connecting waits until they can carry packets, and
    /// until the gateway of [`Self::custom_gateway_transceiver`] is among them. The client chooses by their stakes, which
    /// a follower reads after `with_stakes`. Without stakes it chooses evenly, and warns of that.
    #[must_use]
    pub fn follow_topology(
        mut self,
        network: tokio::sync::watch::Receiver<Option<Arc<nym_topology::Topology>>>,
    ) -> Self {
        self.settings.provider = Some(Provider::Followed(network));
        self.settings.entries.get_or_insert_default();
        self.with_wait_for_initial_topology(true)
    }

    /// Whether the client refuses a hop that is below its stake floor, or whose stakes are unknown. Connecting then fails, a running
    /// client ends, and no such exit is offered. By default it only warns, because a large staker could otherwise stop all clients
    /// by leaving. A client that reads no chain knows no floors. See [`super::MixnetClient::hop_stakes`].
    #[must_use]
    pub fn require_stake_floors(mut self, is_required: bool) -> Self {
        self.settings.requires_floors = is_required;
        self
    }

    /// The client pays with the ticketbooks in this file, whatever its storage: so do the clients of a pool.
    #[must_use]
    pub fn with_ticket_store(mut self, file: PathBuf) -> Self {
        self.settings.tickets = Some(Purse::new(ReadyStorage::in_file(file)));
        self.enable_credentials_mode()
    }

    /// The same with an open store, whose checks for spent tickets outlast this client. For this project's programs alone.
    #[doc(hidden)]
    #[must_use]
    pub fn with_shared_ticket_store(mut self, store: nym_ticketbooks::Store) -> Self {
        self.settings.tickets = Some(Purse::new(ReadyStorage::shared(store)));
        self.enable_credentials_mode()
    }

    /// The client's requests take this route instead of one of its own. For this project's programs alone.
    #[doc(hidden)]
    #[must_use]
    pub fn with_route(mut self, route: Route) -> Self {
        self.settings.route = Some(route);
        self
    }

    /// Whether the client contacts the chain, the nym-apis and credential proxies itself, which shows them its IP address. Otherwise
    /// its gateway relays these requests, if the network's gateways do. The published SDK does not have this.
    #[must_use]
    pub fn with_direct_requests(mut self, goes_direct: bool) -> Self {
        self.settings.goes_direct = goes_direct;
        self
    }

    /// A way to the gateway that is not the client's own websocket.
    #[must_use]
    pub fn custom_gateway_transceiver(mut self, transceiver: Box<dyn GatewayTransceiver + Send + Sync>) -> Self {
        self.settings.transceiver = Some(Arc::new(Mutex::new(Some(transceiver))));
        self.settings.entries.get_or_insert_default();
        self
    }

    /// The client ends at once when the tracker's token is cancelled, and the tracker waits for it. The token is cancelled when
    /// the client has disconnected or given up, as published; give a child of the tracker to go on after that.
    #[must_use]
    pub fn custom_shutdown(mut self, shutdown: ShutdownTracker) -> Self {
        (self.settings.shutdown, self.settings.ends_tracker) = (shutdown, true);
        self
    }

    /// For clients that come and go side by side: the end of one is not that of the others.
    pub(crate) fn for_many(mut self) -> Self {
        self.settings.ends_tracker = false;
        self.settings.is_one_of_many = true;
        self
    }

    /// Where the client tells that it has failed.
    #[must_use]
    pub fn event_tx(mut self, events: EventSender) -> Self {
        self.settings.events = Some(events);
        self
    }

    /// Is told of each socket to a gateway before it connects, also of those that relay requests. Direct ones to the chain and to
    /// nym-apis are not among them. With a callback, the client reads the node list from those servers, and not from its gateway.
    #[cfg(unix)]
    #[must_use]
    pub fn with_connection_fd_callback(mut self, callback: Arc<dyn Fn(super::RawFd) + Send + Sync>) -> Self {
        self.settings.on_socket = Some(callback);
        self
    }

    /// Derives the identity, unless the storage has keys. It is the same at all gateways.
    #[must_use]
    pub fn with_derivation_material(mut self, material: DerivationMaterial) -> Self {
        self.settings.derivation = Some(material);
        self
    }

    /// What the gateway is asked to forget when the client disconnects.
    #[must_use]
    pub fn with_forget_me(mut self, forget_me: ForgetMe) -> Self {
        self.settings.forget_me = Some(forget_me);
        self
    }

    /// What it is asked to count then.
    #[must_use]
    pub fn with_remember_me(mut self, remember_me: RememberMe) -> Self {
        self.settings.remember_me = Some(remember_me);
        self
    }

    /// What nym-apis are told of the program.
    #[must_use]
    pub fn with_user_agent(mut self, user_agent: UserAgent) -> Self {
        self.settings.user_agent = Some(user_agent);
        self
    }

    /// Whether clients are reached at a gateway that mixes in this epoch. They are, if nothing is said.
    #[must_use]
    pub fn with_ignore_epoch_roles(mut self, ignores: bool) -> Self {
        self.settings.config.topology.ignore_egress_epoch_role = ignores;
        self
    }

    /// Whether a `wss://` gateway is reached at its announced IP addresses, without a look-up of its name. The certificate must still
    /// be for that name. This concerns the client's WebSocket, and not its HTTP requests.
    #[must_use]
    pub fn no_hostname(mut self, no_hostname: bool) -> Self {
        self.settings.no_hostname = no_hostname;
        self
    }

    /// Without effect: all nodes are always read.
    #[must_use]
    pub fn with_extended_topology(mut self, is_extended: bool) -> Self {
        self.settings.config.topology.use_extended_topology = is_extended;
        self
    }

    /// Without effect: see [`StatsReporting`].
    #[must_use]
    pub fn with_statistics_reporting(mut self, reporting: StatsReporting) -> Self {
        self.settings.config.stats_reporting = reporting;
        self
    }

    /// Without effect, as in the published SDK: registrations are in the storage.
    #[must_use]
    pub fn gateway_endpoint_config_path(self, _: impl AsRef<Path>) -> Self {
        self
    }

    /// Four settings at once.
    #[must_use]
    pub fn config(mut self, config: Config) -> Self {
        self.settings.gateway = config.user_chosen_gateway;
        self.network_details(config.network_details)
            .credentials_mode(config.enabled_credentials_mode)
            .debug_config(config.debug_config)
    }

    /// Checks what was given.
    ///
    /// # Errors
    /// [`crate::ClientCoreError::NoNetwork`], incomplete environments, text that is no URL, a gateway that is no key.
    pub fn build(self) -> Result<DisconnectedMixnetClient<S>> {
        let purse =
            self.settings.tickets.clone().unwrap_or_else(|| Purse::new(self.storage.credential_store().clone()));
        DisconnectedMixnetClient::new(*self.settings, Arc::new(self.storage), purse)
    }
}

impl<S: MixnetClientStorage> Clone for MixnetClientBuilder<S> {
    fn clone(&self) -> Self {
        Self { storage: self.storage.for_another_client(), settings: self.settings.clone() }
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Settings")
            .field("network", &self.network)
            .field("gateway", &self.gateway)
            .finish_non_exhaustive()
    }
}
