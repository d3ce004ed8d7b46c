//! Whether a client's requests go direct or through a gateway (`docs/protocol/relay.md`).

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use nym_network::{ListedGateway, NymNetworkDetails};
use reqwest::ClientBuilder;
use url::Url;

use crate::relay::known::{self, EntryStore};
use crate::relay::{Relay, RelayOptions, connector, listed_servers, lock, now};
use crate::transport::{self, WebSocket, host_and_port};

/// For a relayed request: enough to give up one gateway, and to get the answer through another.
const MIN_TIMEOUT: Duration = Duration::from_secs(15);

/// The way of requests to the network's servers: direct, or through a gateway. Clones share the choice of gateways.
///
/// There is no default, because a direct request shows the server this machine's IP address.
#[derive(Clone)]
pub struct Route(Option<Arc<Relay>>);

/// What a route knows of gateways, for the reader of the node list.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct RelayState {
    /// Whether the network's file lists gateways. The node list is then never read directly.
    pub file_lists_gateways: bool,
    /// Whether any gateway can be used.
    pub has_gateway: bool,
    /// Whether one of the user's list can.
    pub has_member: bool,
    /// Whether only `wss://` gateways can.
    pub needs_tls: bool,
    /// The gateways that it knows apart from the user's list.
    pub others: Vec<[u8; 32]>,
}

impl Route {
    /// For a program that has no address to hide, such as a server, and for a user who has chosen that.
    pub fn direct() -> Self {
        Self(None)
    }

    /// Through these entries, or else the gateways of the network's file. Without any, requests fail. Nothing is sent yet.
    ///
    /// A client calls `nym_topology::Entries::route` instead, which knows where requests go direct.
    pub fn through(entries: Arc<dyn EntryStore>, network: &NymNetworkDetails, options: RelayOptions) -> Self {
        let route = Self(Some(Arc::new(Relay::new(entries, network.gateways(), options))));
        listed_servers(network).for_each(|url| route.add_own_server(url));
        route
    }

    /// The start of an HTTP client that takes this route. It trusts the system's roots, or those in `SSL_CERT_FILE`, and obeys
    /// `HTTP_PROXY`, `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`. Do not change its proxies: the relay is one of them.
    pub fn http(&self) -> ClientBuilder {
        let builder = crate::fronting::prepare(nym_io::http::builder());
        match self.0.as_ref().filter(|relay| !relay.goes_direct()) {
            Some(relay) => connector::prepare(relay, builder),
            None => builder,
        }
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

    /// Whether requests go through a gateway, or fail. That ends if the first node list shows that the network has no relay.
    pub fn is_relayed(&self) -> bool {
        self.relay().is_some_and(|relay| !relay.is_direct.load(SeqCst))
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
        lock(&self.relay()?.known).order().into_iter().next().map(|(gateway, _)| gateway)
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

    /// Whether a client has left its entry in this folder.
    pub fn is_remembered_in(folder: &Path) -> bool {
        folder.join(known::FILE).exists()
    }

    /// The user's list, unless the route is [`Self::direct`].
    pub fn entries(&self) -> Option<Arc<dyn EntryStore>> {
        Some(lock(&self.relay()?.known).store.clone())
    }

    /// `None` for [`Self::direct`].
    pub fn state(&self) -> Option<RelayState> {
        let known = lock(&self.relay()?.known);
        let relays = known.relays();
        Some(RelayState {
            file_lists_gateways: !known.listed.is_empty(),
            has_gateway: !known.order_with(&relays, now()).is_empty(),
            has_member: relays.members.iter().any(|(member, _)| member.uses_tls || !known.needs_tls),
            needs_tls: known.needs_tls,
            others: known.others(),
        })
    }

    /// The network's contracts are known. Requests go direct if neither its file nor any reading has shown gateways that relay.
    pub fn allow_direct_if_unsupported(&self) {
        if let Some(relay) = self.relay() {
            let known = lock(&relay.known);
            relay.is_direct.store(known.listed.is_empty() && !known.relays().is_supported, SeqCst);
        }
    }

    /// Whether all gateways have failed since the last call, and the network's file lists none.
    pub fn take_outage(&self) -> bool {
        self.relay().is_some_and(|relay| {
            let mut known = lock(&relay.known);
            std::mem::take(&mut known.has_outage) && known.listed.is_empty()
        })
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
        self.0.as_deref()
    }
}

impl fmt::Debug for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Route").field("is_relayed", &self.is_relayed()).finish()
    }
}
