//! A running node.

mod start;
mod tasks;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use nym_io::net::TcpListener;
use nym_io::runtime::is_simulated;
use nym_topology::Topology;
use tokio::sync::watch;
use tokio::time::timeout;

use self::tasks::Tasks;
use crate::config::Config;
use crate::counters::Counters;
use crate::data_plane::DataPlane;
use crate::gateway::ledger::SharedLedger;
use crate::gateway::store::Store;
use crate::mixing::loss::Loss;
use crate::mixing::next_hops::NextHops;
use crate::{Earnings, NodeError, NodeKeys, vpn};

/// Connections that wait to be accepted.
const BACKLOG: u32 = 1024;
/// How long a node that stops waits for other nodes to hang up,
const HANG_UP_TIMEOUT: Duration = Duration::from_millis(500);
/// and then for its packets to leave. Usual delays are far shorter, and it takes no packets meanwhile.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

/// A running node. It ends at once when this is dropped, and in good order by [`Node::stop`].
pub struct Node {
    identity: [u8; 32],
    http_address: SocketAddr,
    mixnet_address: SocketAddr,
    loss: Arc<Loss>,
    next_hops: Arc<NextHops>,
    topology: watch::Receiver<Option<Arc<Topology>>>,
    counters: Arc<Counters>,
    data_plane: Arc<DataPlane>,
    store: Store,
    /// `None` if it takes no tickets.
    ledger: Option<SharedLedger>,
    peers: Option<Arc<vpn::peers::Peers>>,
    tasks: Tasks,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node").field("http_address", &self.http_address).finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node. When this returns, it answers.
    ///
    /// # Errors
    /// [`NodeError::Listen`], [`NodeError::NoPublicIp`], [`NodeError::Clients`], [`NodeError::PacketKey`], [`NodeError::Thread`];
    /// [`NodeError::Topology`] if nobody tells which packet key to make.
    pub fn start(config: Config, keys: NodeKeys) -> BoxFuture<'static, Result<Self, NodeError>> {
        // Boxed: so all of a node is compiled here, optimised, and not once more in every program and test that starts one.
        Box::pin(start::start(config, keys))
    }

    /// The public key that it is bonded with, and that clients find it by.
    pub fn identity(&self) -> [u8; 32] {
        self.identity
    }

    /// Where it describes itself.
    pub fn http_address(&self) -> SocketAddr {
        self.http_address
    }

    /// Where it takes packets.
    pub fn mixnet_address(&self) -> SocketAddr {
        self.mixnet_address
    }

    /// What it knows of the network, and how far that can be believed.
    pub fn topology(&self) -> Option<Arc<Topology>> {
        self.topology.borrow().clone()
    }

    /// Returns once the node knows the network's nodes. It does not get to know them without a nym-api or the chain.
    pub async fn knows_network(&self) {
        self.next_hops.listed().await;
    }

    /// What makes it lose packets, in a test network.
    pub fn loss(&self) -> &Loss {
        &self.loss
    }

    /// What it has counted.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// What has become of its tickets; `None` if it takes none.
    pub fn earnings(&self) -> Option<Earnings> {
        self.ledger.as_ref().map(|ledger| ledger.lock().earnings())
    }

    /// Returns only if a task of the node ends or panics, which none should. The node should then be stopped.
    pub async fn ended(&mut self) {
        self.tasks.supervisor.failed().await;
    }

    /// Names the task that has [ended](Self::ended), if one has.
    pub fn failure(&self) -> Option<String> {
        self.tasks.supervisor.failure()
    }

    /// Takes no more packets, sends on those that it has when they are due, and ends. It waits for packets 2.5 s at most.
    pub async fn stop(mut self) {
        self.tasks.supervisor.begin_stop();
        self.tasks.is_stopping.send_replace(true);
        // Published nodes do not hang up.
        let _ = timeout(HANG_UP_TIMEOUT, self.tasks.ingress.join()).await;
        self.tasks.ingress.abort().await;
        self.tasks.sources.abort().await;
        if timeout(DRAIN_TIMEOUT, self.data_plane.drain()).await.is_err() {
            tracing::info!("packets that have not left within {DRAIN_TIMEOUT:?} are dropped");
        }
        if let Some(peers) = &self.peers {
            peers.stop().await;
        }
        self.store.catch_up().await;
        self.tasks.background.abort().await;
    }
}

pub(crate) async fn listen(what: &'static str, address: SocketAddr) -> Result<(TcpListener, SocketAddr), NodeError> {
    let listening = async {
        let listener = bind(address).await?;
        let address = listener.local_addr()?;
        Ok((listener, address))
    };
    listening.await.map_err(|source| NodeError::Listen { what, address, source })
}

/// `[::]` takes IPv4 too, whatever `net.ipv6.bindv6only` says, and only IPv4 on a machine without IPv6.
async fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    if address.ip() != std::net::Ipv6Addr::UNSPECIFIED || is_simulated() {
        return TcpListener::bind(address).await;
    }
    let Ok(socket) = tokio::net::TcpSocket::new_v6() else {
        return TcpListener::bind((std::net::Ipv4Addr::UNSPECIFIED, address.port())).await;
    };
    socket2::SockRef::from(&socket).set_only_v6(false)?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG).map(TcpListener::from)
}
