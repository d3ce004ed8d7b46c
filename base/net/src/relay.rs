//! A client's requests to the network's servers, sent through a gateway (`docs/protocol/relay.md`).

mod connector;
mod failover;
mod known;
mod socks;
mod tunnel;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::future::poll_fn;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use failover::{Cause, Choice, Failure, Paths};
use known::Known;
use nym_network::{ListedGateway, NymNetworkDetails};
use rand::seq::SliceRandom as _;
use reqwest::ClientBuilder;
use tokio::net::TcpSocket;
use url::{Host, Url};

use crate::machine_time;
use crate::transport::host_and_port;

/// The route on a gateway's port for clients. Its query is `to=HOST:PORT`.
pub const RELAY_PATH: &str = "/api/v1/relay";
/// Every response of that route has this header. Older gateways open a WebSocket on any path, without it.
pub const RELAY_HEADER: &str = "nym-relay";
/// Bytes of a WebSocket message on that route.
pub const MAX_RELAY_MESSAGE: usize = 16 << 10;

/// Any value but an empty one, `0` or `false` makes a client's requests go direct.
const DIRECT_REQUESTS: &str = "NYM_DIRECT_REQUESTS";
/// Servers whose failures are remembered. Signers announce their own addresses, and can change them.
const MAX_SERVERS: usize = 1024;
/// For a relayed request: enough to give up one gateway, and to get the answer through another.
const MIN_TIMEOUT: Duration = Duration::from_secs(15);

thread_local! {
    static BOUND: RefCell<Relay> = RefCell::default();
}

/// Is called with each socket to a gateway before it connects.
pub type SocketHook = Arc<dyn Fn(&TcpSocket) + Send + Sync>;

/// How a client wants to reach the network's servers.
#[derive(Clone, Default)]
pub struct RelayOptions {
    /// The client's folder, where the entry is remembered for its other commands.
    pub folder: Option<PathBuf>,
    /// The identity, in base58, of the entry that the user has chosen. If it is listed, it goes before the remembered one.
    pub preferred: Option<String>,
    /// For a program that must exempt these sockets from its own tunnel.
    pub on_socket: Option<SocketHook>,
    /// The roots for `wss://` gateways, if not the system's.
    pub tls: Option<Arc<rustls::ClientConfig>>,
}

/// The way of a client's HTTP requests. Clones share it. The default is that of a server: direct, and without a warning.
#[derive(Clone, Default)]
pub struct Relay(Mode);

#[derive(Clone, Default)]
enum Mode {
    #[default]
    Silent,
    /// The user is told once.
    Direct,
    Relayed(Arc<Shared>),
}

struct Shared {
    options: RelayOptions,
    is_local: bool,
    /// The servers with a private address that the user has named, as `HOST:PORT`.
    own_servers: Mutex<BTreeSet<String>>,
    known: Mutex<Known>,
    /// By server, in the same form.
    paths: Mutex<BTreeMap<String, Paths>>,
}

/// How a server is reached.
#[derive(Debug, PartialEq, Eq)]
enum Route {
    Direct,
    /// With its `HOST:PORT`.
    Relayed(String),
    Refused(&'static str),
}

impl Relay {
    /// Nothing is sent yet. Requests go direct only if the network lists no gateways, or the user has set `NYM_DIRECT_REQUESTS`.
    pub fn new(network: &NymNetworkDetails, options: RelayOptions) -> Self {
        let mut listed = network.gateways();
        let is_private = |url: &Url| url.host().is_some_and(|host| is_private_host(&host));
        let is_on = |value: &String| !matches!(value.to_lowercase().as_str(), "" | "0" | "false");
        if listed.is_empty() || nym_io::environment::variables().get(DIRECT_REQUESTS).is_some_and(is_on) {
            // A network on the user's own machines hides nobody.
            let is_own = network.endpoints.iter().all(|endpoint| is_private(&endpoint.nyxd_url));
            return Self(if is_own { Mode::Silent } else { Mode::Direct });
        }
        let is_local = is_local_network(&listed);
        listed.shuffle(&mut rand::thread_rng());
        let known = Mutex::new(Known::load(listed, options.folder.as_deref(), options.preferred.clone()));
        let shared = Shared { options, is_local, own_servers: Mutex::default(), known, paths: Mutex::default() };
        let relay = Self(Mode::Relayed(Arc::new(shared)));
        listed_servers(network).for_each(|url| relay.add_own_server(url));
        relay
    }

    /// Takes note of a server that the user has named. If its address is private, requests to it go direct.
    pub fn add_own_server(&self, url: &Url) {
        if let Some(shared) = self.shared() {
            lock(&shared.own_servers).extend(host_and_port(url));
        }
    }

    /// Runs `build`. The chain and HTTP clients that it builds use this relay for as long as they exist.
    pub fn bind<T>(&self, build: impl FnOnce() -> T) -> T {
        struct Restore(Relay);
        impl Drop for Restore {
            fn drop(&mut self) {
                BOUND.set(std::mem::take(&mut self.0));
            }
        }
        let _restore = Restore(BOUND.replace(self.clone()));
        build()
    }

    /// The same for the clients that a future builds, but not for those of tasks that it spawns.
    pub async fn scope<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        poll_fn(|context| self.bind(|| work.as_mut().poll(context))).await
    }

    /// The relay that is bound now, or else a new one without a folder.
    pub fn bound_or_new(network: &NymNetworkDetails) -> Self {
        Some(Self::bound()).filter(Self::is_active).unwrap_or_else(|| Self::new(network, RelayOptions::default()))
    }

    /// Whether requests go through a gateway.
    pub fn is_active(&self) -> bool {
        self.shared().is_some()
    }

    /// The timeout of a request that would have this one without a relay.
    pub fn timeout(&self, direct: Duration) -> Duration {
        if self.is_active() { direct.max(MIN_TIMEOUT) } else { direct }
    }

    /// The gateway that is tried first.
    pub fn gateway(&self) -> Option<ListedGateway> {
        lock(&self.shared()?.known).order(machine_time()).into_iter().next().map(|(gateway, _)| gateway)
    }

    /// From now on only `wss://` gateways are used if the client `needs_tls`, and none with these identities in base58.
    pub fn restrict(&self, needs_tls: bool, excluded: BTreeSet<String>) {
        if let Some(shared) = self.shared() {
            let mut known = lock(&shared.known);
            (known.needs_tls, known.excluded) = (needs_tls, excluded);
        }
    }

    /// Makes the client's entry, at these addresses, the first gateway that is tried.
    pub fn set_entry(&self, addresses: &[ListedGateway]) {
        if let Some(shared) = self.shared() {
            lock(&shared.known).set_entry(addresses);
        }
    }

    /// Whether a client has left its entry or its contacts in this folder.
    pub fn is_remembered_in(folder: &std::path::Path) -> bool {
        folder.join(known::FILE).exists()
    }

    /// Records that the gateway with this identity sees this machine's address now.
    pub fn note_contact(&self, identity: &[u8; 32]) {
        if let Some(shared) = self.shared() {
            lock(&shared.known).note_contact(identity);
        }
    }

    /// The gateways that any command of the client's folder has contacted in the last hour: identities in base58, with Unix times.
    pub fn contacts(&self) -> BTreeMap<String, i64> {
        self.shared().map(|shared| lock(&shared.known).contacts()).unwrap_or_default()
    }

    /// The relay of the [`Self::bind`] that this thread is in.
    pub fn bound() -> Self {
        BOUND.with_borrow(Self::clone)
    }

    pub(crate) fn prepare(&self, builder: ClientBuilder) -> ClientBuilder {
        static WARNING: Once = Once::new();
        if matches!(self.0, Mode::Direct) {
            WARNING.call_once(|| {
                tracing::warn!(
                    "the chain's nodes and the signers see this machine's IP address, because the network lists no gateways \
                     that relay (NYM_GATEWAYS), or direct requests are turned on"
                );
            });
        }
        match self.shared() {
            Some(shared) => connector::prepare(shared, builder),
            None => builder,
        }
    }

    /// What has gone wrong on the way to a relayed server, unless it has answered since.
    pub(crate) fn failure(&self, url: &Url) -> Option<String> {
        self.shared()?.with_paths(&host_and_port(url)?, |paths| paths.failure.as_ref().map(ToString::to_string))
    }

    /// The `HOST:PORT` of the gateway that has last carried something for a server.
    pub(crate) fn gateway_to(&self, url: &Url) -> Option<String> {
        let gateway = self.shared()?.with_paths(&host_and_port(url)?, |paths| paths.gateway.clone())?;
        Some(format!("{}:{}", gateway.host, gateway.port))
    }

    fn shared(&self) -> Option<&Arc<Shared>> {
        match &self.0 {
            Mode::Relayed(shared) => Some(shared),
            Mode::Silent | Mode::Direct => None,
        }
    }
}

impl fmt::Debug for Relay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Relay").field("is_active", &self.is_active()).finish()
    }
}

impl Shared {
    fn route(&self, url: &Url) -> Route {
        let Some(server) = host_and_port(url) else { return Route::Refused("it has no host") };
        let is_private = url.host().is_some_and(|host| is_private_host(&host));
        match is_private {
            _ if self.is_local => Route::Relayed(server),
            true if lock(&self.own_servers).contains(&server) => Route::Direct,
            true => Route::Refused(
                "its address is private, and neither the network's file nor an option names it, so it is not contacted",
            ),
            false if url.scheme() == "https" => Route::Relayed(server),
            false => Route::Refused("it has no https:// address, so a gateway could change its answers"),
        }
    }

    fn choose(&self, server: &str) -> Option<Choice> {
        let now = machine_time();
        let order = lock(&self.known).order(now);
        self.with_paths(server, |paths| paths.choose(&order, now))
    }

    /// Whether a gateway has failed for all servers, while another has not.
    fn has_failed(&self, gateway: &ListedGateway) -> bool {
        let order = lock(&self.known).order(machine_time());
        order.iter().skip(1).any(|(other, failed_at)| other == gateway && failed_at.is_some())
    }

    fn note_answer(&self, server: &str) {
        let gateway = self.with_paths(server, |paths| {
            paths.note_answer();
            paths.gateway.clone()
        });
        gateway.iter().for_each(|gateway| lock(&self.known).note_answer(gateway));
    }

    fn note_failure(&self, server: &str, failure: Failure) -> Failure {
        tracing::debug!(server, %failure, "a request was not relayed");
        match failure.cause {
            Cause::Address => lock(&self.known).note_unreachable(&failure.gateway),
            Cause::Gateway => lock(&self.known).note_failure(&failure.gateway),
            Cause::Refusal | Cause::Silence => {}
        }
        self.with_paths(server, |paths| paths.note_failure(failure.clone(), machine_time()));
        failure
    }

    fn with_paths<T>(&self, server: &str, change: impl FnOnce(&mut Paths) -> T) -> T {
        let mut paths = lock(&self.paths);
        if paths.len() >= MAX_SERVERS {
            paths.clear();
        }
        change(paths.entry(server.to_owned()).or_default())
    }
}

/// A network's RPC endpoints, nym-apis and credential proxies.
pub fn listed_servers(network: &NymNetworkDetails) -> impl Iterator<Item = &Url> {
    let endpoints = network.endpoints.iter().map(|endpoint| &endpoint.nyxd_url);
    let proxies = network.nym_vpn_api_urls.iter().flatten().map(|api| &api.url).chain(&network.nym_vpn_api_url);
    endpoints.chain(network.nym_apis()).chain(proxies)
}

/// Whether a network with these gateways for a first start is one for tests, whose servers may be private and lack TLS.
pub fn is_local_network(listed: &[ListedGateway]) -> bool {
    !listed.is_empty() && listed.iter().all(|gateway| is_private_host(&gateway.host))
}

fn is_private_host(host: &Host<impl AsRef<str>>) -> bool {
    match host {
        Host::Domain(name) => name.as_ref() == "localhost",
        Host::Ipv4(address) => nym_files::is_private((*address).into()),
        Host::Ipv6(address) => nym_files::is_private((*address).into()),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
