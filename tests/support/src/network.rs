//! A network in memory, whose time advances to the next timer whenever all tasks wait.
//!
//! It carries TCP. A lost segment delays the rest of its connection until it is retransmitted, so the data of different connections
//! is reordered. All hosts share one address, so faults apply to the connections of a port.

mod connection;
mod http;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use nym_io::runtime::{SimulatedListener, SimulatedStream, Simulator, set_simulator};
use parking_lot::Mutex;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use self::connection::Connection;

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
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// Both ends get an error.
    Reset,
    /// Nothing arrives any more, as when a host loses power or a NAT forgets the connection.
    Blackhole,
}

#[derive(Debug)]
struct State {
    rng: ChaCha8Rng,
    ports: BTreeMap<u16, Port>,
    last_free_port: u16,
}

#[derive(Debug, Default)]
struct Port {
    listener: Option<mpsc::UnboundedSender<Box<dyn SimulatedStream>>>,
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
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let result = runtime.expect("a runtime without I/O needs no resources").block_on(Box::pin(async {
        let state =
            State { rng: ChaCha8Rng::seed_from_u64(seed), ports: BTreeMap::new(), last_free_port: FREE_PORTS.start };
        let network = Arc::new(Network { started: Instant::now(), state: Mutex::new(state) });
        set_simulator(Some(network.clone()));
        test(&network).await
    }));
    set_simulator(None);
    result
}

impl Network {
    /// The virtual time since the start.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Lets nothing pass to or from a port for a while. What was sent meanwhile arrives afterwards.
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

    /// How long the next segment travels.
    fn delay(&self) -> Duration {
        let rng = &mut self.state.lock().rng;
        let lost = if rng.gen_bool(LOSS) { RETRANSMISSION } else { Duration::ZERO };
        Duration::from_millis(rng.gen_range(DELAY)) + lost
    }

    /// Returns when no partition separates a port from the others.
    async fn passable(&self, port: u16) {
        let end = || self.state.lock().ports.get(&port)?.partitioned_until.filter(|end| *end > Instant::now());
        while let Some(end) = end() {
            sleep_until(end).await;
        }
    }
}

impl Simulator for Network {
    fn system_time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(START) + self.elapsed()
    }

    fn bind(&self, mut address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>> {
        let mut state = self.state.lock();
        if address.port() == 0 {
            state.last_free_port += 1;
            address.set_port(state.last_free_port);
        }
        let port = state.ports.entry(address.port()).or_default();
        if port.listener.as_ref().is_some_and(|listener| !listener.is_closed()) {
            return Err(ErrorKind::AddrInUse.into());
        }
        let (listener, accepted) = mpsc::unbounded_channel();
        port.listener = Some(listener);
        Ok(Box::new(Listener { address, accepted: Mutex::new(accepted) }))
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
                port.listener.clone()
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
