//! Whether a client's requests go direct or through a gateway (`docs/protocol/relay.md`).

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::{Arc, Once};
use std::time::Duration;

use nym_files::is_private_host;
use nym_network::{ListedGateway, NymNetworkDetails};
use reqwest::ClientBuilder;
use url::Url;

use crate::relay::{Relay, RelayOptions, connector, known, listed_servers, lock, now};
use crate::transport::{self, WebSocket, host_and_port};

/// Any value but an empty one, `0` or `false` makes a client's requests go direct.
const DIRECT_REQUESTS: &str = "NYM_DIRECT_REQUESTS";
/// For a relayed request: enough to give up one gateway, and to get the answer through another.
const MIN_TIMEOUT: Duration = Duration::from_secs(15);

/// The way of requests to the network's servers: direct, or through a gateway. Clones share the choice of gateways.
///
/// There is no default, because a direct request shows the server this machine's IP address.
#[derive(Clone)]
pub struct Route(Mode);

#[derive(Clone)]
enum Mode {
    Direct,
    /// The user may expect a relay, and is told once.
    DirectWithWarning,
    Relayed(Arc<Relay>),
}

impl Route {
    /// For a program that has no address to hide, such as a server.
    pub fn direct() -> Self {
        Self(Mode::Direct)
    }

    /// For a program that runs for a user. Requests go direct only if the network lists no gateways, or the user has set
    /// `NYM_DIRECT_REQUESTS`. Nothing is sent yet.
    pub fn for_client(network: &NymNetworkDetails, options: RelayOptions) -> Self {
        let listed = network.gateways();
        let is_private = |url: &Url| url.host().is_some_and(|host| is_private_host(&host));
        let is_on = |value: &String| !matches!(value.to_lowercase().as_str(), "" | "0" | "false");
        if listed.is_empty() || nym_io::environment::variables().get(DIRECT_REQUESTS).is_some_and(is_on) {
            // A network on the user's own machines hides nobody.
            let is_own = network.endpoints.iter().all(|endpoint| is_private(&endpoint.nyxd_url));
            return Self(if is_own { Mode::Direct } else { Mode::DirectWithWarning });
        }
        let route = Self(Mode::Relayed(Arc::new(Relay::new(listed, options))));
        listed_servers(network).for_each(|url| route.add_own_server(url));
        route
    }

    /// The start of an HTTP client that takes this route. It trusts the system's roots, or those in `SSL_CERT_FILE`, and obeys
    /// `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`. Do not change its proxies: the relay is one of them.
    pub fn http(&self) -> ClientBuilder {
        static WARNING: Once = Once::new();
        let builder = crate::fronting::prepare(nym_io::http::builder());
        match &self.0 {
            Mode::Relayed(relay) => return connector::prepare(relay, builder),
            Mode::DirectWithWarning => WARNING.call_once(|| {
                tracing::warn!(
                    "the chain's nodes and the signers see this machine's IP address, because the network lists no gateways \
                     that relay (NYM_GATEWAYS), or direct requests are turned on"
                );
            }),
            Mode::Direct => {}
        }
        builder
    }

    /// Opens a WebSocket to a server.
    ///
    /// # Errors
    /// The route is relayed, because gateways carry only HTTP requests. The server cannot be reached, or refuses.
    pub async fn websocket(&self, url: &Url) -> Result<WebSocket, String> {
        if self.is_relayed() {
            return Err("WebSockets are not relayed".to_owned());
        }
        transport::websocket(url).await
    }

    /// Whether requests go through a gateway.
    pub fn is_relayed(&self) -> bool {
        self.relay().is_some()
    }

    /// The timeout of a request that would have this one without a relay.
    pub fn timeout(&self, direct: Duration) -> Duration {
        if self.is_relayed() { direct.max(MIN_TIMEOUT) } else { direct }
    }

    /// Takes note of a server that the user has named. If its address is private, requests to it go direct.
    pub fn add_own_server(&self, url: &Url) {
        if let Some(relay) = self.relay() {
            lock(&relay.own_servers).extend(host_and_port(url));
        }
    }

    /// The gateway that is tried first.
    pub fn gateway(&self) -> Option<ListedGateway> {
        lock(&self.relay()?.known).order(now()).into_iter().next().map(|(gateway, _)| gateway)
    }

    /// From now on only `wss://` gateways are used if the client `needs_tls`.
    pub fn restrict(&self, needs_tls: bool) {
        if let Some(relay) = self.relay() {
            lock(&relay.known).needs_tls = needs_tls;
        }
    }

    /// Makes the client's entry, at these addresses, the first gateway that is tried.
    pub fn set_entry(&self, addresses: &[ListedGateway]) {
        if let Some(relay) = self.relay() {
            lock(&relay.known).set_entry(addresses);
        }
    }

    /// Whether a client has left its entry or its contacts in this folder.
    pub fn is_remembered_in(folder: &Path) -> bool {
        folder.join(known::FILE).exists()
    }

    /// Records that the gateway with this identity sees this machine's address now.
    pub fn note_contact(&self, identity: &[u8; 32]) {
        if let Some(relay) = self.relay() {
            lock(&relay.known).note_contact(identity);
        }
    }

    /// The gateways that any command of the client's folder has contacted in the last hour: identities in base58, with Unix times.
    pub fn contacts(&self) -> BTreeMap<String, i64> {
        self.relay().map(|relay| lock(&relay.known).contacts()).unwrap_or_default()
    }

    /// What has gone wrong on the way to a relayed server, unless it has answered since.
    pub fn failure(&self, url: &Url) -> Option<String> {
        self.relay()?.with_paths(&host_and_port(url)?, |paths| paths.failure.as_ref().map(ToString::to_string))
    }

    /// The `HOST:PORT` of the gateway that has last carried something for a server.
    pub fn gateway_to(&self, url: &Url) -> Option<String> {
        let gateway = self.relay()?.with_paths(&host_and_port(url)?, |paths| paths.gateway.clone())?;
        Some(format!("{}:{}", gateway.host, gateway.port))
    }

    fn relay(&self) -> Option<&Relay> {
        match &self.0 {
            Mode::Relayed(relay) => Some(relay),
            Mode::Direct | Mode::DirectWithWarning => None,
        }
    }
}

impl fmt::Debug for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Route").field("is_relayed", &self.is_relayed()).finish()
    }
}
