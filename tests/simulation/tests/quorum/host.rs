//! A server: its machine, its view of the network and the chain, and the program that it runs.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::{Duration, SystemTime};

use futures::future::{BoxFuture, LocalBoxFuture, pending};
use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_io::runtime::{SimulatedListener, SimulatedStream, SimulatedUdpSocket, Simulator, set_simulator};
use parking_lot::Mutex;
use test_support::Network;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;
use tokio::task::LocalSet;
use tokio::time::sleep;

use super::chain::{Chain, FIRST_RPC_PORT};
use super::schedule::NodeFault;
use super::senders::Senders;
use crate::system::{Machine, Moment, now, reach, unmetered};

/// Until a program that could not start is started again.
const RESTART_DELAY: Duration = Duration::from_secs(30);

/// What connects all hosts.
pub struct Internet {
    pub chain: Arc<Chain>,
    /// Every payout that signers were asked to vote for, by proposal.
    pub batches: Mutex<BTreeMap<u64, BatchRedeemTicketsBody>>,
    pub senders: Mutex<Senders>,
    /// Servers that run no program: by port, the response to each path.
    pub stand_ins: Mutex<BTreeMap<u16, BTreeMap<String, String>>>,
    network: Arc<Network>,
    /// The runtime that carries all connections, so that they outlive a killed program.
    runtime: Handle,
    listeners: Mutex<BTreeMap<u16, Arc<Link>>>,
}

/// One host's connection to it.
pub struct Link {
    internet: Arc<Internet>,
    this: std::sync::Weak<Self>,
    pub is_partitioned: AtomicBool,
    /// With the height at which it began.
    pub node_fault: Mutex<Option<(NodeFault, u64)>>,
    /// When it was last asked for a ticketbook, a verification or a vote, which are what a signer records.
    pub last_asked: Mutex<Duration>,
    /// The bytes of HTTP in both directions, as a client and as a server, apart from those with the RPC node.
    pub traffic: AtomicU64,
    pub chain_traffic: AtomicU64,
    pub chain_requests: AtomicU64,
}

/// It runs until it fails to start, and returns the reason.
pub type Program = Arc<dyn Fn() -> LocalBoxFuture<'static, anyhow::Result<()>> + Send + Sync>;

pub struct Host {
    pub name: String,
    pub machine: &'static Machine,
    pub link: Arc<Link>,
    program: Program,
    kill: Option<oneshot::Sender<()>>,
}

impl Internet {
    pub fn new(seed: u64, chain: Arc<Chain>) -> Arc<Self> {
        Arc::new(Self {
            chain,
            batches: Mutex::default(),
            senders: Mutex::default(),
            stand_ins: Mutex::default(),
            network: Network::new(seed),
            runtime: Handle::current(),
            listeners: Mutex::default(),
        })
    }

    pub fn link(self: &Arc<Self>) -> Arc<Link> {
        Arc::new_cyclic(|this| Link {
            internet: self.clone(),
            this: this.clone(),
            is_partitioned: false.into(),
            node_fault: Mutex::default(),
            last_asked: Mutex::default(),
            traffic: 0.into(),
            chain_traffic: 0.into(),
            chain_requests: 0.into(),
        })
    }
}

impl Host {
    pub fn new(name: String, internet: &Arc<Internet>, program: Program) -> Self {
        Self { name, machine: Machine::new(), link: internet.link(), program, kill: None }
    }

    pub fn start(&mut self) {
        let ((kill, killed), link, program, name) =
            (oneshot::channel(), self.link.clone(), self.program.clone(), self.name.clone());
        self.kill = Some(kill);
        self.machine.spawn(move || {
            super::NAME.set(name);
            set_simulator(Some(link));
            let runtime = Builder::new_current_thread().enable_time().build().unwrap();
            let supervised = async {
                while let Err(error) = program().await {
                    tracing::warn!(%error, "the program does not start");
                    sleep(RESTART_DELAY).await;
                }
            };
            let (tasks, _context) = (LocalSet::new(), runtime.enter());
            tasks.block_on(&runtime, async {
                tokio::select! {
                    biased;
                    _ = killed => {}
                    () = supervised => {}
                }
                // Threads of the program that use this runtime end first.
                sleep(Duration::from_millis(1)).await;
            });
        });
    }

    /// Nothing that the program does from now on reaches its disk, or those who wait for its answers.
    pub async fn kill(&mut self) {
        self.machine.disk.is_detached.store(true, SeqCst);
        let Internet { listeners, network, .. } = &*self.link.internet;
        for (port, _) in listeners.lock().iter().filter(|(_, link)| Arc::ptr_eq(link, &self.link)) {
            network.break_connections(*port, test_support::Fault::Reset);
        }
        self.kill = None;
        self.machine.set_paused(false);
        let has_ended = async || !self.machine.has_threads();
        test_support::eventually_within(Duration::from_secs(120), "the end of a killed program", has_ended).await;
        self.machine.disk.is_detached.store(false, SeqCst);
    }

    pub fn is_started(&self) -> bool {
        self.kill.is_some()
    }
}

impl Simulator for Link {
    fn system_time(&self) -> SystemTime {
        SystemTime::now()
    }

    fn bind(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>> {
        let listener = self.internet.network.bind(address)?;
        self.internet.listeners.lock().insert(listener.local_addr().port(), self.this.upgrade().unwrap());
        Ok(listener)
    }

    fn bind_udp(self: Arc<Self>, address: SocketAddr) -> io::Result<Box<dyn SimulatedUdpSocket>> {
        self.internet.network.clone().bind_udp(address)
    }

    fn connect(self: Arc<Self>, address: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn SimulatedStream>>> {
        let other = self.internet.listeners.lock().get(&address.port()).map(|other| other.is_partitioned.load(SeqCst));
        if other.is_some_and(|other| other != self.is_partitioned.load(SeqCst)) {
            return Box::pin(pending());
        }
        let connecting = self.internet.runtime.spawn(self.internet.network.clone().connect(address));
        Box::pin(async move { connecting.await? })
    }

    fn request(self: Arc<Self>, mut request: reqwest::Request) -> BoxFuture<'static, reqwest::Response> {
        if let Some(answer) = super::holding::treat(&mut request) {
            return Box::pin(async move {
                sleep(Duration::from_millis(20)).await;
                response(Some(answer), 404)
            });
        }
        let (url, body) = (request.url(), request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default());
        let (port, sent) =
            (url.port().unwrap_or_default(), url.as_str().len() + length(request.headers()) + body.len());
        let span = tracing::trace_span!("request", %url);
        if port >= FIRST_RPC_PORT {
            let request = String::from_utf8(body.to_vec()).unwrap();
            return Box::pin(async move {
                sleep(Duration::from_millis(1)).await;
                let fault = *self.node_fault.lock();
                let answer = unmetered(|| self.internet.chain.answer(&request, fault));
                let bytes = sent + answer.as_ref().map_or(0, String::len);
                span.in_scope(|| tracing::trace!("{bytes} bytes for {request}"));
                self.chain_requests.fetch_add(1, SeqCst);
                self.chain_traffic.fetch_add(bytes as u64, SeqCst);
                if request.contains("broadcast_tx") {
                    reach(Moment::Request);
                }
                response(answer, 504)
            });
        }
        if url.path().contains("redeem") {
            let batch: BatchRedeemTicketsBody = serde_json::from_slice(body).unwrap();
            self.internet.batches.lock().insert(batch.proposal_id, batch);
        }
        if ["blind-sign", "verify", "redeem"].iter().any(|route| url.path().contains(route))
            && let Some(server) = self.internet.listeners.lock().get(&port)
        {
            *server.last_asked.lock() = now();
        }
        let is_post = request.method() == http::Method::POST;
        let stand_in = self.internet.stand_ins.lock().get(&port).map(|routes| routes.get(url.path()).cloned());
        let payout_request = url.path().ends_with("payouts/request").then(|| body.to_vec());
        Box::pin(async move {
            if let Some(body) = payout_request
                && let Some(answer) = self.internet.betray(&body).await
            {
                return response(answer, 502);
            }
            let response = match stand_in {
                Some(answer) => {
                    sleep(Duration::from_millis(20 + u64::from(port % 100))).await;
                    response(answer, 404)
                }
                None => self.internet.network.clone().request(request).await,
            };
            let bytes = (sent + length(response.headers())) as u64 + response.content_length().unwrap();
            span.in_scope(|| tracing::trace!("{bytes} bytes"));
            for end in [&self].into_iter().chain(self.internet.listeners.lock().get(&port)) {
                end.traffic.fetch_add(bytes, SeqCst);
            }
            if is_post {
                reach(Moment::Request);
            }
            response
        })
    }
}

fn response(body: Option<String>, status_without: u16) -> reqwest::Response {
    let status = if body.is_some() { 200 } else { status_without };
    http::Response::builder().status(status).body(body.unwrap_or_default()).unwrap().into()
}

/// The bytes of an HTTP head with these headers, apart from a URL.
fn length(headers: &http::HeaderMap) -> usize {
    let lines = headers.iter().map(|(name, value)| name.as_str().len() + value.len() + ": \r\n".len());
    "HTTP/1.1 200 OK\r\n\r\n".len() + lines.sum::<usize>()
}
