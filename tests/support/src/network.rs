//! A network in memory, whose time advances to the next timer whenever all tasks wait.
//!
//! It carries TCP and UDP. A lost segment delays the rest of its connection until it is retransmitted, so the data of different
//! connections is reordered. Faults apply to a port at all addresses.

mod connection;
mod http;
#[cfg(test)]
mod tests;
mod udp;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use nym_io::runtime::{SimulatedListener, SimulatedStream, SimulatedUdpSocket, Simulator, set_simulator};
use parking_lot::Mutex;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::runtime::Builder;
use tokio::sync::mpsc;
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, sleep_until};

use self::connection::Connection;
use self::udp::{Inbox, UdpSocket};

/// The wall clock at the start, in seconds since 1970.
const START: u64 = 1_800_000_000;
/// Of a segment, in milliseconds.
const DELAY: Range<u64> = 2..30;
/// The share of segments that is lost, and the time until one is sent again.
const LOSS: f64 = 0.01;
const RETRANSMISSION: Duration = Duration::from_millis(250);
/// The ports that are handed out for port 0.
const FREE_PORTS: Range<u16> = 40_000..60_000;

/// The network of a simulation.
#[derive(Debug)]
pub struct Network {
    started: Instant,
    state: Mutex<State>,
}

/// How open connections break.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Both ends get an error.
    Reset,
    /// Nothing arrives any more, as when a host loses power or a NAT forgets the connection.
    Blackhole,
}

#[derive(Debug)]
struct State {
    rng: ChaCha8Rng,
    listeners: BTreeMap<SocketAddr, mpsc::UnboundedSender<Box<dyn SimulatedStream>>>,
    udp_sockets: BTreeMap<SocketAddr, Weak<Inbox>>,
    ports: BTreeMap<u16, Port>,
    last_free_port: u16,
}

#[derive(Debug, Default)]
struct Port {
    connections: Vec<Weak<Connection>>,
    partitioned_until: Option<Instant>,
}

#[derive(Debug)]
struct Listener {
    address: SocketAddr,
    accepted: Mutex<mpsc::UnboundedReceiver<Box<dyn SimulatedStream>>>,
}

/// Runs a test in virtual time, with all sockets of `nym_io` on a network whose delays and losses follow from `seed`.
///
/// The runtime has no I/O driver, so code that opens one of tokio's own sockets panics.
pub fn simulate<T>(seed: u64, test: impl AsyncFnOnce(&Network) -> T) -> T {
    run(&mut Builder::new_current_thread(), seed, test)
}

/// The same for code that uses SQLite, which works on threads of its own: time stands still until they sleep. This needs Linux, is
/// slower, and a seed no longer fixes the order of events.
pub fn simulate_with_sqlite<T>(seed: u64, test: impl AsyncFnOnce(&Network) -> T) -> T {
    let wait = || {
        while is_sqlite_working().expect("Linux describes the threads of a process") {
            std::thread::sleep(Duration::from_micros(200));
        }
    };
    run(Builder::new_current_thread().on_thread_park(wait), seed, test)
}

fn is_sqlite_working() -> io::Result<bool> {
    let (own, own_name) = (fs::read_link("/proc/thread-self")?, fs::read_to_string("/proc/thread-self/comm")?);
    let others = fs::read_dir("/proc/self/task")?.flatten().filter(|thread| !own.ends_with(thread.file_name()));
    // A new thread has its parent's name at first. The state follows the name in brackets.
    let names = ["(sqlx".to_owned(), format!("({})", own_name.trim_end())];
    let mut states = others.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    Ok(states.any(|state| names.iter().any(|name| state.contains(name)) && !state.contains(") S ")))
}

fn run<T>(runtime: &mut Builder, seed: u64, test: impl AsyncFnOnce(&Network) -> T) -> T {
    let runtime = runtime.enable_time().start_paused(true).build().expect("a runtime without I/O needs no resources");
    let simulation = Box::pin(async {
        let network = Network::new(seed);
        set_simulator(Some(network.clone()));
        test(&network).await
    });
    let result = LocalSet::new().block_on(&runtime, simulation);
    set_simulator(None);
    result
}

/// The socket that is bound to this address, or else to all addresses.
fn bound_at<T: Clone>(sockets: &BTreeMap<SocketAddr, T>, address: SocketAddr) -> Option<T> {
    let ips = [address.ip(), Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    ips.into_iter().find_map(|ip| sockets.get(&(ip, address.port()).into())).cloned()
}

impl State {
    fn with_port(&mut self, mut address: SocketAddr) -> SocketAddr {
        if address.port() == 0 {
            self.last_free_port += 1;
            address.set_port(self.last_free_port);
        }
        address
    }
}

impl Network {
    /// A network for a simulation that keeps time by other means. Connections are carried by the runtime that opens them.
    pub fn new(seed: u64) -> Arc<Self> {
        let (rng, (listeners, udp_sockets, ports)) = (ChaCha8Rng::seed_from_u64(seed), Default::default());
        let state = Mutex::new(State { rng, listeners, udp_sockets, ports, last_free_port: FREE_PORTS.start });
        Arc::new(Self { started: Instant::now(), state })
    }

    /// The virtual time since the start.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Lets nothing pass to or from a port for a while. What TCP has sent meanwhile arrives afterwards.
    pub fn partition(&self, port: u16, duration: Duration) {
        let mut state = self.state.lock();
        let end = &mut state.ports.entry(port).or_default().partitioned_until;
        *end = Some(Instant::now() + duration).max(*end);
    }

    /// Breaks the connections that are open at a port. New ones work.
    pub fn break_connections(&self, port: u16, fault: Fault) {
        let connections = std::mem::take(&mut self.state.lock().ports.entry(port).or_default().connections);
        connections.iter().filter_map(Weak::upgrade).for_each(|connection| connection.suffer(fault));
    }

    /// Whether the next packet is lost, and how long it travels otherwise.
    fn next_packet(&self) -> (bool, Duration) {
        let rng = &mut self.state.lock().rng;
        (rng.gen_bool(LOSS), Duration::from_millis(rng.gen_range(DELAY)))
    }

    /// How long the next segment travels. One that is lost is sent again.
    fn delay(&self) -> Duration {
        let (is_lost, delay) = self.next_packet();
        if is_lost { delay + RETRANSMISSION } else { delay }
    }

    fn partition_end(&self, port: u16) -> Option<Instant> {
        self.state.lock().ports.get(&port)?.partitioned_until.filter(|end| *end > Instant::now())
    }

    /// Returns when no partition separates a port from the others.
    async fn passable(&self, port: u16) {
        while let Some(end) = self.partition_end(port) {
            sleep_until(end).await;
        }
    }
}

impl Simulator for Network {
    fn system_time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(START) + self.elapsed()
    }

    fn bind(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>> {
        let mut state = self.state.lock();
        let (address, (listener, accepted)) = (state.with_port(address), mpsc::unbounded_channel());
        if bound_at(&state.listeners, address).is_some_and(|listener| !listener.is_closed()) {
            return Err(ErrorKind::AddrInUse.into());
        }
        state.listeners.insert(address, listener);
        Ok(Box::new(Listener { address, accepted: Mutex::new(accepted) }))
    }

    fn bind_udp(self: Arc<Self>, address: SocketAddr) -> io::Result<Box<dyn SimulatedUdpSocket>> {
        let mut state = self.state.lock();
        let (address, inbox) = (state.with_port(address), Arc::default());
        if bound_at(&state.udp_sockets, address).is_some_and(|inbox| inbox.strong_count() > 0) {
            return Err(ErrorKind::AddrInUse.into());
        }
        state.udp_sockets.insert(address, Arc::downgrade(&inbox));
        Ok(Box::new(UdpSocket { network: self.clone(), address, inbox }))
    }

    fn connect(self: Arc<Self>, address: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn SimulatedStream>>> {
        Box::pin(async move {
            let port = address.port();
            sleep(self.delay() + self.delay()).await;
            self.passable(port).await;
            let (connection, [client, server]) = Connection::open(&self, port);
            let listener = {
                let mut state = self.state.lock();
                let port = state.ports.entry(port).or_default();
                port.connections.retain(|connection| connection.strong_count() > 0);
                port.connections.push(connection);
                bound_at(&state.listeners, address)
            };
            listener.and_then(|listener| listener.send(server).ok()).ok_or(ErrorKind::ConnectionRefused)?;
            Ok(client)
        })
    }

    fn request(self: Arc<Self>, request: reqwest::Request) -> BoxFuture<'static, reqwest::Response> {
        Box::pin(http::request(request))
    }
}

impl SimulatedListener for Listener {
    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<(Box<dyn SimulatedStream>, SocketAddr)> {
        match self.accepted.lock().poll_recv(context) {
            Poll::Ready(Some(stream)) => Poll::Ready((stream, (Ipv4Addr::LOCALHOST, FREE_PORTS.end).into())),
            _ => Poll::Pending,
        }
    }

    fn local_addr(&self) -> SocketAddr {
        self.address
    }
}
