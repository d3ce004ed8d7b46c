//! A client's path and two gateways' ports, without a node around them. Registration and tickets: `node/tests/network/vpn.rs`.

mod carrying;
mod hostile;
mod names;
mod wire;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nym_exits::requester::Resolver;
use nym_exits::tunnels::{Kind, MetadataConnection, Peer, PublicKey, Settings, StaticSecret, Tunnels, Usage};
use nym_exits::{Counters, Policy};
use nym_wireguard::{Hop, Path};
use test_support::until;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::mpsc;

const V4: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const V6: IpAddr = IpAddr::V6(Ipv6Addr::LOCALHOST);
const POLICY: &str = "ExitPolicy accept 127.0.0.1:*\nExitPolicy accept [::1]:*";
/// More bytes than any test uses.
const PLENTY: u64 = 1 << 30;
/// For a whole test.
const PATIENCE: Duration = Duration::from_secs(120);

/// It has a policy, so it is an exit for those who register for one.
struct Gateway {
    tunnels: Tunnels,
    secret: StaticSecret,
    counters: Counters,
    metadata: mpsc::Receiver<MetadataConnection>,
}

/// An entry that lists an exit, and one client of both.
struct Pair {
    entry: Gateway,
    exit: Gateway,
    outer: Hop,
    inner: Hop,
}

/// Names are addresses with dashes for dots.
#[derive(Debug)]
struct Dashes;

impl Gateway {
    fn at(address: impl Into<SocketAddr>, secret: StaticSecret) -> Self {
        let policy = Some(Policy::new(POLICY.parse().unwrap()));
        Self::with(Settings { resolver: Arc::new(Dashes), ..Settings::new(address.into(), secret, policy) })
    }

    fn with(settings: Settings) -> Self {
        let (secret, counters) = (settings.secret.clone(), settings.counters.clone());
        let (tunnels, metadata) = Tunnels::start(settings).unwrap();
        Self { tunnels, secret, counters, metadata }
    }

    /// The keys of a client that it does not know yet, whose addresses end in `place`.
    fn hop(&self, place: u8) -> Hop {
        Hop {
            secret: secret(),
            gateway: (&self.secret).into(),
            psk: Some(rand::random()),
            endpoint: self.tunnels.address(),
            ipv4: Ipv4Addr::new(10, 1, 0, place),
            ipv6: Ipv6Addr::new(0xfc01, 0, 0, 0, 0, 0, 0, place.into()),
        }
    }

    fn register(&self, kind: Kind, place: u8, balance: u64) -> Hop {
        let hop = self.hop(place);
        self.tunnels.add(peer(&hop, kind), balance).unwrap();
        hop
    }

    fn usage(&self, hop: &Hop) -> Usage {
        self.tunnels.usage(&key(hop)).unwrap()
    }

    async fn drops(&self, reason: &str, count: u64) {
        until(|| self.counters.dropped(reason) >= count).await;
    }
}

impl Pair {
    fn at(ip: IpAddr) -> Self {
        let [entry, exit] = [secret(), secret()].map(|secret| Gateway::at((ip, 0), secret));
        entry.tunnels.set_listed([exit.tunnels.address()]);
        // Both hand out the same addresses, as real ones do.
        let (outer, inner) = (entry.register(Kind::Entry, 2, PLENTY), exit.register(Kind::Exit, 2, PLENTY));
        Self { entry, exit, outer, inner }
    }

    fn path(&self) -> Path {
        self.path_by(self.outer.endpoint)
    }

    /// One that takes this for the entry's address.
    fn path_by(&self, endpoint: SocketAddr) -> Path {
        let settings = nym_wireguard::Settings { patience: PATIENCE, ..Default::default() };
        Path::start(Hop { endpoint, ..self.outer.clone() }, self.inner.clone(), settings).unwrap()
    }
}

#[async_trait::async_trait]
impl Resolver for Dashes {
    async fn resolve(&self, name: &str, _: tokio::sync::OwnedSemaphorePermit) -> Vec<IpAddr> {
        name.replace('-', ".").parse().into_iter().collect()
    }
}

fn secret() -> StaticSecret {
    rand::random::<[u8; 32]>().into()
}

fn key(hop: &Hop) -> PublicKey {
    (&hop.secret).into()
}

fn peer(hop: &Hop, kind: Kind) -> Peer {
    Peer { key: key(hop), psk: hop.psk, kind, ipv4: hop.ipv4, ipv6: hop.ipv6 }
}

/// Sends so many bytes to a new server at this address, and has them sent back.
async fn echo(path: &Path, server: IpAddr, length: usize) {
    let listener = TcpListener::bind((server, 0)).await.unwrap();
    let (mut from_server, mut to_server) =
        tokio::io::split(path.tcp_connect(listener.local_addr().unwrap()).await.unwrap());
    let (sent, mut got) = ((0..).flat_map(u32::to_le_bytes).take(length).collect::<Vec<_>>(), Vec::new());
    let serve = async {
        let (mut from, mut to) = listener.accept().await?.0.into_split();
        tokio::io::copy(&mut from, &mut to).await
    };
    let send = async { to_server.write_all(&sent).await.and(to_server.shutdown().await) };
    tokio::try_join!(serve, send, from_server.read_to_end(&mut got)).unwrap();
    assert!(got == sent);
}

/// A socket, and where it is.
async fn socket(ip: IpAddr) -> (UdpSocket, SocketAddr) {
    let socket = UdpSocket::bind((ip, 0)).await.unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

async fn next_datagram(socket: &UdpSocket) -> (Vec<u8>, SocketAddr) {
    let mut datagram = Vec::with_capacity(2048);
    let (_, from) = socket.recv_buf_from(&mut datagram).await.unwrap();
    (datagram, from)
}

/// Ends a test before WireGuard's next handshake could revive a tunnel that is stuck.
#[track_caller]
fn in_time(test: impl Future<Output = ()>) -> impl Future<Output = ()> {
    test_support::within(PATIENCE, "the test's end", test)
}
