//! DNS for applications: through the tunnel, or to a server in the local network that the user has named.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_netstack::Stack;
use nym_netstack::dns::{Family, Query, Question, Resolver};
use nym_wireguard::GATEWAY_IPV4;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::blocklist::Blocklist;
use crate::options::Options;
use crate::{Home, Result, access};

/// For a question, whoever answers it.
const PATIENCE: Duration = Duration::from_secs(15);
/// Until a server is asked again, and the next one as well: with WireGuard, and in the mixnet.
const PAUSES: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(4)];
const LONGEST_DATAGRAM: usize = 4096;

/// What the user has decided. A change holds for the next question or connection.
#[derive(Debug)]
pub(crate) struct Rules {
    servers: Vec<IpAddr>,
    ipv6: bool,
    blocked: Option<Blocklist>,
}

/// The resolver of one tunnel.
pub(crate) struct Names {
    stack: Stack,
    rules: watch::Receiver<Arc<Rules>>,
    is_mixnet: bool,
    /// The first server that has answered. Upstream's exits have no resolver, and need not be waited for every time.
    /// Queries for signatures have their own.
    preferred: [OnceLock<IpAddr>; 2],
}

enum Socket {
    Tunnel(nym_netstack::UdpSocket),
    Local(tokio::net::UdpSocket),
}

impl Rules {
    pub(crate) fn new(home: &Home, options: &Options) -> Result<Arc<Self>> {
        let blocked = options.ad_block.then(|| Blocklist::load(home)).transpose()?;
        Ok(Arc::new(Self { servers: options.custom_servers().to_vec(), ipv6: options.ipv6, blocked }))
    }
}

/// The servers that are asked unless the user names others. Packet routers have no resolver of their own.
pub(crate) fn default_servers(is_mixnet: bool) -> Vec<IpAddr> {
    let public = Resolver::default().servers.into_iter().map(|server| server.ip());
    (!is_mixnet).then_some(GATEWAY_IPV4.into()).into_iter().chain(public).collect()
}

/// Whether a DNS server is asked outside the tunnel.
pub(crate) fn is_local(server: IpAddr) -> bool {
    server != GATEWAY_IPV4 && nym_files::is_private(server)
}

impl Names {
    pub(crate) fn new(stack: Stack, rules: watch::Receiver<Arc<Rules>>, is_mixnet: bool) -> Self {
        Self { stack, rules, is_mixnet, preferred: Default::default() }
    }

    pub(crate) fn allows_ipv6(&self) -> bool {
        self.rules.borrow().ipv6
    }

    /// False if the user has named only servers in the local network.
    pub(crate) fn uses_tunnel(&self) -> bool {
        let rules = self.rules.borrow();
        rules.servers.is_empty() || !rules.servers.iter().copied().all(is_local)
    }

    /// The IPv4 addresses of a host, or else those of IPv6. An address, also in brackets, comes back as it is.
    pub(crate) async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        if let Ok(address) = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host).parse() {
            return Ok(vec![address]);
        }
        for family in [Family::V4, Family::V6] {
            let question = Question::new(rand::random(), host, family)?;
            let message = question.to_bytes();
            let query = Query::parse(&message).ok_or(ErrorKind::InvalidInput)?;
            let addresses = question.addresses(&self.answer(&query, &message).await);
            let addresses = addresses.ok_or_else(|| io::Error::new(ErrorKind::TimedOut, "no DNS server answers"))?;
            if !addresses.is_empty() {
                return Ok(addresses);
            }
        }
        Err(io::Error::new(ErrorKind::NotFound, format!("{host} has no address")))
    }

    /// The response to `message`, which has been parsed as `query`.
    pub(crate) async fn answer(&self, query: &Query, message: &[u8]) -> Vec<u8> {
        let rules = self.rules.borrow().clone();
        if rules.blocked.as_ref().is_some_and(|list| list.blocks(query.labels())) {
            return query.no_such_name();
        }
        if !rules.ipv6 && query.family() == Some(Family::V6) {
            return query.no_records();
        }
        let preferred = &self.preferred[usize::from(query.wants_signatures())];
        let mut servers = rules.servers.clone();
        if servers.is_empty() {
            servers = default_servers(self.is_mixnet);
            servers.sort_by_key(|server| Some(server) != preferred.get());
            // Only the exit can answer for a local name. Refusing it in another server's turn would make that one preferred.
            if query.forwarded(0, |_| true).is_err() && servers[0] == GATEWAY_IPV4 {
                servers.truncate(1);
            }
        }
        let ask = async |(turn, server): (u32, IpAddr)| {
            if turn > 0 {
                sleep(self.pause() * turn).await;
            }
            let response = self.ask(server, query, message).await?;
            // An older exit strips signatures, so the next server gets its turn first.
            if rules.servers.is_empty() && query.lacks_signatures(&response) {
                sleep(self.pause() * 2).await;
            } else if rules.servers.is_empty() {
                preferred.get_or_init(|| server);
            }
            io::Result::Ok(response)
        };
        let asking: FuturesUnordered<_> = (0..).zip(servers).map(ask).collect();
        let mut responses = asking.filter_map(|response| std::future::ready(response.ok()));
        timeout(PATIENCE, responses.next()).await.ok().flatten().unwrap_or_else(|| query.failure())
    }

    async fn ask(&self, server: IpAddr, query: &Query, message: &[u8]) -> io::Result<Vec<u8>> {
        if is_local(server) {
            return self.exchange(server, message).await;
        }
        match query.forwarded(rand::random(), |_| true) {
            Ok(forwarded) => Ok(query.relay(&self.exchange(server, &forwarded).await?, |_| true)),
            // The exit has its own rules for local names.
            Err(_) if server == GATEWAY_IPV4 => self.exchange(server, message).await,
            Err(refusal) => Ok(refusal),
        }
    }

    async fn exchange(&self, server: IpAddr, message: &[u8]) -> io::Result<Vec<u8>> {
        let (address, mut buffer) = (SocketAddr::new(server, 53), vec![0; LONGEST_DATAGRAM]);
        let socket = match is_local(server) {
            true => Socket::Local(tokio::net::UdpSocket::from_std(access::udp_socket(address)?)?),
            false => Socket::Tunnel(self.stack.udp_socket(0)?),
        };
        let length = 'asking: loop {
            socket.send_to(message, address).await?;
            while let Ok(received) = timeout(self.pause(), socket.recv_from(&mut buffer)).await {
                let (length, sender) = received?;
                if sender == address && length > 2 && buffer[..2] == message[..2] {
                    break 'asking length;
                }
            }
        };
        const TRUNCATED: u8 = 2;
        match socket {
            _ if buffer[2] & TRUNCATED == 0 => Ok(buffer[..length].to_vec()),
            Socket::Local(_) => by_tcp(tokio::net::TcpStream::connect(address).await?, message).await,
            Socket::Tunnel(_) => by_tcp(self.stack.tcp_connect(address).await?, message).await,
        }
    }

    fn pause(&self) -> Duration {
        PAUSES[usize::from(self.is_mixnet)]
    }
}

impl Socket {
    async fn send_to(&self, message: &[u8], server: SocketAddr) -> io::Result<usize> {
        match self {
            Self::Tunnel(socket) => socket.send_to(message, server).await,
            Self::Local(socket) => socket.send_to(message, server).await,
        }
    }

    async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        match self {
            Self::Tunnel(socket) => socket.recv_from(buffer).await,
            Self::Local(socket) => socket.recv_from(buffer).await,
        }
    }
}

async fn by_tcp(mut stream: impl AsyncRead + AsyncWrite + Unpin, message: &[u8]) -> io::Result<Vec<u8>> {
    nym_netstack::dns::write_message(&mut stream, message).await?;
    nym_netstack::dns::read_message(&mut stream).await
}
