//! HTTP requests of a client to its own gateway, on the port for clients (`docs/protocol/topology.md` §7).

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use nym_api_requests::client::USER_AGENT;
use nym_net::{GatewayEvent, Route};
use nym_network::ListedGateway;
use url::{Host, Url};

use crate::mirror::Mirror;
use crate::{Node, Topology};

const TIMEOUT: Duration = Duration::from_secs(5);

/// The one server that knows the client's address anyway.
#[derive(Clone, Debug)]
pub struct EntryGateway {
    pub(crate) identity: [u8; 32],
    http: reqwest::Client,
    /// They are tried in this order.
    addresses: Vec<ListedGateway>,
    /// It stands for whichever gateway the relay tries first.
    pub(crate) is_of_relay: bool,
}

impl EntryGateway {
    /// At the addresses of its `ws://` port.
    pub fn plain(identity: [u8; 32], addresses: &[SocketAddr]) -> Option<Self> {
        let listed = |address: &SocketAddr| ListedGateway::new(identity, host(address.ip()), address.port(), false);
        Self::new(identity, addresses.iter().map(listed).collect())
    }

    /// At the host and port of its `wss://` endpoint.
    pub fn tls(identity: [u8; 32], host: &str, port: u16) -> Option<Self> {
        Self::new(identity, vec![ListedGateway::new(identity, Host::parse(host).ok()?, port, true)])
    }

    /// The gateway that relays a client's requests until it has chosen an entry.
    pub fn of_relay(route: &Route) -> Option<Self> {
        let gateway = route.gateway()?;
        route.entries()?.note(&gateway.identity, GatewayEvent::Contact);
        Some(Self { is_of_relay: true, ..Self::new(gateway.identity, vec![gateway])? })
    }

    /// For [`Route::set_entry`].
    pub fn addresses(&self) -> &[ListedGateway] {
        &self.addresses
    }

    pub(crate) fn mirrors(&self) -> Vec<Mirror> {
        let mirror = |ListedGateway { host, port, uses_tls, .. }: &ListedGateway| {
            let scheme = if *uses_tls { "https" } else { "http" };
            let mut mirror =
                Mirror::new(self.http.clone(), &Url::parse(&format!("{scheme}://{host}:{port}/api/")).ok()?);
            mirror.is_own_gateway = true;
            Some(mirror)
        };
        self.addresses.iter().filter_map(mirror).collect()
    }

    pub(crate) fn new(identity: [u8; 32], addresses: Vec<ListedGateway>) -> Option<Self> {
        // A gateway closes a connection that was idle for ten seconds.
        let http = Mirror::client(TIMEOUT, USER_AGENT, &Route::direct()).pool_idle_timeout(TIMEOUT);
        Some(Self { identity, addresses, is_of_relay: false, http: http.http1_only().build().ok()? })
    }
}

impl Topology {
    /// The host and port of `wss://`, if the node has signed them. Clients reach it nowhere else, because `ws://` shows their identity
    /// keys to the line, and whoever can block a port could force a fallback.
    pub fn required_tls(&self, node: &Node) -> Option<(String, u16)> {
        let entry = node.entry.as_ref().filter(|_| self.stakes.has_signed_entry(&node.identity))?;
        entry.hostname.clone().zip(entry.wss_port)
    }

    /// Where the node relays requests. Only the nodes that sign whole descriptions on our contracts are known to.
    pub fn relay_addresses(&self, node: &Node) -> Vec<ListedGateway> {
        let Some(entry) = node.entry.as_ref().filter(|_| self.stakes.has_signed_entry(&node.identity)) else {
            return Vec::new();
        };
        let plain = |address: &IpAddr| ListedGateway::new(node.identity, host(*address), entry.ws_port, false);
        match self.required_tls(node) {
            Some((name, port)) => {
                Vec::from_iter(Host::parse(&name).map(|name| ListedGateway::new(node.identity, name, port, true)))
            }
            None => {
                // In the order of `Node::site_as_entry`.
                let mut addresses = node.ip_addresses.clone();
                addresses.sort_by_key(|address| address.to_canonical().is_ipv6());
                addresses.iter().map(plain).collect()
            }
        }
    }
}

fn host(address: IpAddr) -> Host {
    match address.to_canonical() {
        IpAddr::V4(address) => Host::Ipv4(address),
        IpAddr::V6(address) => Host::Ipv6(address),
    }
}
