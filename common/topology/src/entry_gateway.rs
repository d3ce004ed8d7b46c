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

/// Where a gateway serves `wss://`. Its certificate must be valid for the host that is called.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsPort {
    /// At least one.
    hosts: Vec<Host>,
    /// The same at each host.
    pub port: u16,
}

impl TlsPort {
    /// From what a gateway announces: at its name if that is valid, and otherwise at its addresses, IPv4 first.
    pub fn new(name: Option<&str>, addresses: &[IpAddr], port: Option<u16>) -> Option<Self> {
        // A name such as `example.com/admin?` would choose the request.
        let mut hosts = match name.and_then(|name| Host::parse(name).ok()) {
            Some(name) => vec![name],
            None => addresses.iter().copied().map(host).collect(),
        };
        hosts.sort_by_key(|host| matches!(host, Host::Ipv6(_)));
        (!hosts.is_empty()).then_some(Self { hosts, port: port? })
    }

    /// In the order in which they are tried.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// The one that is tried first.
    pub fn first_host(&self) -> &Host {
        self.hosts.first().expect("`new` refuses a port without a host")
    }

    /// Each host with the port, as in a URL.
    pub fn authorities(&self) -> impl Iterator<Item = String> {
        self.hosts.iter().map(|host| format!("{host}:{}", self.port))
    }

    fn listed(&self, identity: [u8; 32]) -> Vec<ListedGateway> {
        self.hosts.iter().map(|host| ListedGateway::new(identity, host.clone(), self.port, true)).collect()
    }
}

impl Node {
    /// Its `wss://` port, whether or not it has signed that.
    pub fn tls(&self) -> Option<TlsPort> {
        let entry = self.entry.as_ref()?;
        TlsPort::new(entry.hostname.as_deref(), &self.ip_addresses, entry.wss_port)
    }
}

impl EntryGateway {
    /// At the addresses of its `ws://` port.
    pub fn plain(identity: [u8; 32], addresses: &[SocketAddr]) -> Option<Self> {
        let listed = |address: &SocketAddr| ListedGateway::new(identity, host(address.ip()), address.port(), false);
        Self::new(identity, addresses.iter().map(listed).collect())
    }

    /// At its `wss://` port.
    pub fn tls(identity: [u8; 32], port: &TlsPort) -> Option<Self> {
        Self::new(identity, port.listed(identity))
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
    /// The `wss://` port, if the node has signed it. Clients reach it nowhere else, because `ws://` shows their identity keys to the
    /// line, and whoever can block a port could force a fallback.
    pub fn required_tls(&self, node: &Node) -> Option<TlsPort> {
        node.tls().filter(|_| self.stakes.has_signed_entry(&node.identity))
    }

    /// Where the node relays requests. Only the nodes that sign whole descriptions on our contracts are known to.
    pub fn relay_addresses(&self, node: &Node) -> Vec<ListedGateway> {
        let Some(entry) = node.entry.as_ref().filter(|_| self.stakes.has_signed_entry(&node.identity)) else {
            return Vec::new();
        };
        let plain = |address: &IpAddr| ListedGateway::new(node.identity, host(*address), entry.ws_port, false);
        match self.required_tls(node) {
            Some(tls) => tls.listed(node.identity),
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

#[cfg(test)]
mod tests {
    use super::TlsPort;

    #[test]
    fn tls_is_at_the_name_or_else_at_each_address() {
        let addresses = ["2001:db8::1", "::ffff:203.0.113.7"].map(|text| text.parse().expect("an address"));
        let called =
            |name, port| TlsPort::new(name, &addresses, port).map(|tls| Vec::from_iter(tls.authorities()).join(" "));
        assert_eq!(called(Some("Gateway.example"), Some(9001)).as_deref(), Some("gateway.example:9001"));
        for name in [None, Some(""), Some("127.0.0.1/path?"), Some("me@host"), Some("host:80")] {
            assert_eq!(called(name, Some(9001)).as_deref(), Some("203.0.113.7:9001 [2001:db8::1]:9001"), "{name:?}");
        }
        assert_eq!(called(Some("gateway.example"), None), None);
        assert_eq!(TlsPort::new(None, &[], Some(9001)), None);
    }
}
