//! A client's requests to the network's servers, sent through a gateway (`docs/protocol/relay.md`).

pub(crate) mod connector;
mod failover;
pub(crate) mod known;
mod socks;
mod tunnel;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};

use failover::{Choice, Failure, Paths};
use known::{EntryStore, Known};
use nym_files::is_private_host;
use nym_network::{ListedGateway, NymNetworkDetails};
use rand::seq::SliceRandom as _;
use tokio::net::TcpSocket;
use url::Url;

use crate::transport::host_and_port;

/// The route on a gateway's port for clients. Its query is `to=HOST:PORT`.
pub const RELAY_PATH: &str = "/api/v1/relay";
/// Every response of that route has this header. Older gateways open a WebSocket on any path, without it.
pub const RELAY_HEADER: &str = "nym-relay";
/// Bytes of a WebSocket message on that route.
pub const MAX_RELAY_MESSAGE: usize = 16 << 10;

/// Servers whose failures are remembered. Signers announce their own addresses, and can change them.
const MAX_SERVERS: usize = 1024;

/// Is called with each socket to a gateway before it connects.
pub type SocketHook = Arc<dyn Fn(&TcpSocket) + Send + Sync>;

/// How a client wants to reach the network's servers.
#[derive(Clone, Default)]
pub struct RelayOptions {
    /// The folder of a stored identity, where its own entry is remembered for its other commands.
    pub folder: Option<PathBuf>,
    /// The identity, in base58, of the entry that the user has chosen. It goes first once its address is known.
    pub preferred: Option<String>,
    /// For a program that must exempt these sockets from its own tunnel.
    pub on_socket: Option<SocketHook>,
    /// The roots for `wss://` gateways, if not the system's.
    pub tls: Option<Arc<rustls::ClientConfig>>,
}

/// The gateways of a relayed route, and what is known of the way to each server.
pub(crate) struct Relay {
    options: RelayOptions,
    is_local: bool,
    /// The network's gateways do not relay, as on upstream's contracts.
    pub(crate) is_direct: AtomicBool,
    /// The servers with a private address that the user has named, as `HOST:PORT`.
    pub(crate) own_servers: Mutex<BTreeSet<String>>,
    pub(crate) known: Mutex<Known>,
    /// By server, in the same form.
    paths: Mutex<BTreeMap<String, Paths>>,
}

/// How a server is reached.
#[derive(Debug, PartialEq, Eq)]
enum Reach {
    Direct,
    /// As an HTTP client without a relay would, and so through the proxy that the environment names.
    Unrelayed,
    /// With its `HOST:PORT`.
    Relayed(String),
    Refused(&'static str),
}

impl Relay {
    pub(crate) fn new(store: Arc<dyn EntryStore>, mut listed: Vec<ListedGateway>, options: RelayOptions) -> Self {
        let is_local = is_local_network(&listed);
        listed.shuffle(&mut rand::thread_rng());
        let known = Mutex::new(Known::load(store, listed, options.folder.as_deref(), options.preferred.as_deref()));
        let (own_servers, paths) = (Mutex::default(), Mutex::default());
        Self { options, is_local, is_direct: AtomicBool::new(false), own_servers, known, paths }
    }

    /// Whether requests go direct. The user may expect a relay, and is told once.
    pub(crate) fn goes_direct(&self) -> bool {
        static WARNING: Once = Once::new();
        let is_direct = self.is_direct.load(SeqCst);
        if is_direct {
            WARNING.call_once(|| {
                tracing::warn!(
                    "this network's gateways relay no requests, so its servers see this machine's IP address"
                );
            });
        }
        is_direct
    }

    fn reach(&self, url: &Url) -> Reach {
        let Some(server) = host_and_port(url) else { return Reach::Refused("it has no host") };
        let is_private = url.host().is_some_and(|host| is_private_host(&host));
        match is_private {
            _ if self.goes_direct() => Reach::Unrelayed,
            _ if self.is_local => Reach::Relayed(server),
            true if lock(&self.own_servers).contains(&server) => Reach::Direct,
            true => Reach::Refused(
                "its address is private, and neither the network's file nor an option names it, so it is not contacted",
            ),
            false if url.scheme() == "https" => Reach::Relayed(server),
            false => Reach::Refused("it has no https:// address, so a gateway could change its answers"),
        }
    }

    fn choose(&self, server: &str) -> Option<Choice> {
        let order = lock(&self.known).order();
        self.with_paths(server, |paths| paths.choose(&order, now()))
    }

    /// Whether a gateway has failed for all servers, while another has not.
    fn has_failed(&self, gateway: &ListedGateway) -> bool {
        let order = lock(&self.known).order();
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
        lock(&self.known).note_failure(&failure.gateway, failure.cause);
        self.with_paths(server, |paths| paths.note_failure(failure.clone(), now()));
        failure
    }

    pub(crate) fn with_paths<T>(&self, server: &str, change: impl FnOnce(&mut Paths) -> T) -> T {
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

/// This machine's time, in Unix seconds.
pub(crate) fn now() -> i64 {
    nym_io::clock::unix_seconds().cast_signed()
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
