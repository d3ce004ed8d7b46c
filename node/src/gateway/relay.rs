//! Relaying clients' connections to the network's servers (`docs/protocol/relay.md`).

mod limits;
mod places;
mod servers;
mod source_ports;
mod tunnel;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::future::select_ok;
use nym_admission::Peer;
use nym_exits::policy::{ExitPolicy, Policy};
use nym_io::net::TcpStream;
use nym_net::fronting::lookup;
use nym_net::{RELAY_HEADER, RELAY_PATH, is_local_network, listed_servers};
use nym_network::NymNetworkDetails;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::handshake::machine::TryParse as _;
use tokio_tungstenite::tungstenite::handshake::server::{Request, Response, create_response, write_response};
use tokio_tungstenite::tungstenite::http::header::{CONTENT_LENGTH, ORIGIN};
use tokio_tungstenite::tungstenite::http::{HeaderValue, StatusCode};
use url::Url;

use self::limits::Limits;
pub(crate) use self::servers::network_of;
use self::servers::{Destination, Transport};
use self::tunnel::Tunnel;
use super::connection::{client_behind, is_of_this_machine};
use super::keys::Keys;
use super::requests::PREFIX_LENGTH;
use crate::counters::Counters;

/// Tunnels at a time.
pub(super) const MAX_TUNNELS: usize = 2048;
/// Bytes of the upgrade request.
const MAX_REQUEST: usize = 4 << 10;
/// For the upgrade request to arrive, and for the response to leave.
const UPGRADE_TIMEOUT: Duration = Duration::from_secs(5);
/// For the chain to name a signer that the gateway does not know yet.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);
/// For resolving a server's name and connecting. Clients wait five seconds in all.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Between the attempts at two addresses of a server (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// What all tunnels of a gateway share.
pub(crate) struct Relay {
    /// The servers of the network's file.
    listed: Vec<Url>,
    /// They name the signers. `None` on a network without a quorum.
    keys: Option<Arc<Keys>>,
    is_local: bool,
    own_addresses: Vec<IpAddr>,
    limits: Limits,
    counters: Arc<Counters>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Refusal {
    Malformed,
    NotAllowed,
    OverLimit,
    Unreachable,
}

impl Refusal {
    /// The HTTP status, and the reason in the metrics.
    fn describe(self) -> (StatusCode, &'static str) {
        match self {
            Self::Malformed => (StatusCode::BAD_REQUEST, "malformed"),
            Self::NotAllowed => (StatusCode::FORBIDDEN, "not_allowed"),
            Self::OverLimit => (StatusCode::TOO_MANY_REQUESTS, "over_limit"),
            Self::Unreachable => (StatusCode::BAD_GATEWAY, "unreachable"),
        }
    }
}

/// Whether a connection that begins like this is for the relay.
pub(super) fn is_request(prefix: &[u8]) -> bool {
    prefix.starts_with(&format!("GET {RELAY_PATH}").as_bytes()[..PREFIX_LENGTH])
}

impl Relay {
    pub(crate) fn new(
        network: &NymNetworkDetails,
        keys: Option<Arc<Keys>>,
        (own_addresses, bound): (Vec<IpAddr>, IpAddr),
        counters: Arc<Counters>,
    ) -> Self {
        // A localnet lists its gateways only after they have started.
        let is_on_loopback = bound.is_loopback() && own_addresses.iter().all(IpAddr::is_loopback);
        let is_local = is_on_loopback || is_local_network(&network.gateways());
        if !is_local {
            source_ports::check_system_range();
        }
        let listed = listed_servers(network).cloned().collect();
        Self { listed, keys, is_local, own_addresses, limits: Limits::new(), counters }
    }

    /// Answers one upgrade request, and carries its tunnel to the end.
    pub(super) async fn serve(&self, mut client: BufReader<TcpStream>, peer: Peer) {
        let opened = match timeout(UPGRADE_TIMEOUT, read_request(&mut client)).await {
            Ok(Some(request)) => self.open(request, peer).await,
            _ => Err(Refusal::Malformed),
        };
        match opened {
            Ok((response, tunnel, server)) => {
                let _open = self.counters.relayed.guard();
                if respond(&mut client, response).await {
                    tokio::select! {
                        () = tunnel.carry(client, server) => {}
                        () = tunnel.allowance.evicted() => self.counters.relay.drop("evicted"),
                    }
                }
            }
            Err(refusal) => {
                let ((status, reason), mut response) = (refusal.describe(), Response::new(()));
                self.counters.relay.drop(reason);
                *response.status_mut() = status;
                response.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from_static("0"));
                respond(&mut client, response).await;
            }
        }
    }

    async fn open(&self, request: Request, peer: Peer) -> Result<(Response, Tunnel<'_>, TcpStream), Refusal> {
        let response = create_response(&request).map_err(|_| Refusal::Malformed)?;
        let query = request.uri().query().filter(|_| request.uri().path() == RELAY_PATH);
        let destination = query.and_then(Destination::from_query).ok_or(Refusal::Malformed)?;
        // Any web page may open a WebSocket, and a test network's chain obeys whoever reaches it from loopback.
        if self.is_local && !request.headers().get(ORIGIN).is_none_or(is_of_this_machine) {
            return Err(Refusal::NotAllowed);
        }
        let allowance = self.limits.admit(client_behind(peer, request.headers())).ok_or(Refusal::OverLimit)?;
        let mut transport = self.transport(&destination);
        if transport.is_none()
            && let Some(keys) = &self.keys
        {
            let _late = timeout(REFRESH_TIMEOUT, keys.request_refresh()).await;
            transport = self.transport(&destination);
        }
        let transport = transport.ok_or(Refusal::NotAllowed)?;
        allowance.reserve(&destination).ok_or(Refusal::OverLimit)?;
        let server = timeout(CONNECT_TIMEOUT, self.connect(&destination)).await.map_err(|_| Refusal::Unreachable)??;
        let tls_host = (transport == Transport::Tls).then_some(destination.host);
        Ok((response, Tunnel { tls_host, allowance, counters: &self.counters.relay }, server))
    }

    fn transport(&self, destination: &Destination) -> Option<Transport> {
        let generations = self.keys.as_ref().map(|keys| keys.accepted()).unwrap_or_default();
        let signers = generations.iter().flat_map(|generation| &generation.signers).map(|signer| &signer.api);
        servers::decide(self.listed.iter().chain(signers), self.is_local, destination)
    }

    /// Connects to the very addresses that it has checked, so that a name cannot change in between.
    async fn connect(&self, destination: &Destination) -> Result<TcpStream, Refusal> {
        let host = destination.host.to_string();
        let mut addresses = lookup(&host, destination.port).await.map_err(|_| Refusal::Unreachable)?;
        let guard = (!self.is_local).then(|| Policy::new(ExitPolicy::open()).on_machine(&self.own_addresses));
        // A founder's servers may share this machine. A signer's announcement, which the operator has not seen, cannot name it.
        let is_in_file = servers::decide(&self.listed, self.is_local, destination).is_some();
        let own = if is_in_file { &self.own_addresses[..] } else { &[] };
        addresses.retain(|address| servers::may_connect(address.ip(), guard.as_ref(), own));
        if addresses.is_empty() {
            // Another gateway may be allowed to, and clients try one after this status.
            return Err(Refusal::NotAllowed);
        }
        let attempts: Vec<_> = addresses.into_iter().zip(0..).map(attempt).map(Box::pin).collect();
        let (server, _) = select_ok(attempts).await.map_err(|_| Refusal::Unreachable)?;
        server.set_nodelay(true).map_err(|_| Refusal::Unreachable)?;
        Ok(server)
    }
}

async fn attempt((address, earlier): (SocketAddr, u32)) -> std::io::Result<TcpStream> {
    sleep(ATTEMPT_DELAY * earlier).await;
    source_ports::connect(address).await
}

/// tungstenite's own handshake cannot wait for the server between the request and the response.
async fn read_request(client: &mut BufReader<TcpStream>) -> Option<Request> {
    let (mut buffer, mut length) = (vec![0; MAX_REQUEST], 0);
    while length < MAX_REQUEST {
        length += client.read(&mut buffer[length..]).await.ok().filter(|read| *read > 0)?;
        if let Some((parsed, request)) = Request::try_parse(&buffer[..length]).ok()? {
            return (parsed == length).then_some(request);
        }
    }
    None
}

/// Returns whether the response was sent.
async fn respond(client: &mut BufReader<TcpStream>, mut response: Response) -> bool {
    response.headers_mut().insert(RELAY_HEADER, HeaderValue::from_static("1"));
    let mut bytes = Vec::new();
    write_response(&mut bytes, &response).expect("its headers are ASCII");
    matches!(timeout(UPGRADE_TIMEOUT, client.write_all(&bytes)).await, Ok(Ok(())))
}
