//! A server: its machine, its view of the network and the chain, and the program that it runs.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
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
use crate::system::Machine;

/// Until a program that could not start is started again.
const RESTART_DELAY: Duration = Duration::from_secs(30);

/// What connects all hosts.
pub struct Internet {
    pub chain: Arc<Chain>,
    /// The tickets of every payout that signers were asked to vote for, by proposal.
    pub batches: Mutex<BTreeMap<u64, Vec<Vec<u8>>>>,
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

    /// Nothing that the program does from now on reaches its disk.
    pub async fn kill(&mut self) {
        self.machine.disk.is_detached.store(true, SeqCst);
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

    fn request(self: Arc<Self>, request: reqwest::Request) -> BoxFuture<'static, reqwest::Response> {
        let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
        if request.url().port() < Some(FIRST_RPC_PORT) {
            if request.url().path().contains("redeem") {
                let batch: BatchRedeemTicketsBody = serde_json::from_slice(body).unwrap();
                self.internet.batches.lock().insert(batch.proposal_id, batch.included_serial_numbers);
            }
            return self.internet.network.clone().request(request);
        }
        let request = String::from_utf8(body.to_vec()).unwrap();
        Box::pin(async move {
            sleep(Duration::from_millis(1)).await;
            let fault = *self.node_fault.lock();
            let answer = self.internet.chain.answer(&request, fault);
            let status = if answer.is_some() { 200 } else { 504 };
            http::Response::builder().status(status).body(answer.unwrap_or_default()).unwrap().into()
        })
    }
}
