//! What a gateway does with the packets of its WireGuard peers, without privileges: as an entry it relays them to other
//! gateways, as an exit it continues their flows by sockets or has the kernel forward them. Who is a peer, and with what balance,
//! it is told through [`Tunnels`].

mod link;
mod plane;

use std::net::SocketAddr;
use std::sync::Arc;
use std::{fmt, io, thread};

pub use nym_wireguard::peers::{AddressTaken, Peer, Usage};
pub use nym_wireguard::{Kind, PublicKey, StaticSecret, TcpStream};
use parking_lot::Mutex;
use plane::{Plane, Table};
use tokio::sync::{mpsc, watch};

use crate::flows::{Limits, Outside};
use crate::requester::{Resolver, SystemResolver};
use crate::{Counters, Policy};

/// Connections to the metadata port that nobody has taken yet; further ones are refused.
const BACKLOG: usize = 1024;

/// What the operator decides.
pub struct Settings {
    /// The WireGuard port. `[::]` takes IPv4 as well.
    pub bind: SocketAddr,
    /// The gateway's WireGuard key.
    pub secret: StaticSecret,
    /// Without one this is no exit, whatever a peer's kind.
    pub policy: Option<Policy>,
    /// For the flows of peers.
    pub limits: Limits,
    /// For the names that peers ask for.
    pub resolver: Arc<dyn Resolver>,
    /// Are told of bytes, tunnels, flows, and all that is dropped.
    pub counters: Counters,
    /// With a TUN device of this name, an exit's packets go through the kernel.
    pub tun: Option<String>,
}

/// A connection to the metadata port. A peer has eight at most.
#[derive(Debug)]
pub struct MetadataConnection {
    /// Out of whose tunnel it has come.
    pub peer: PublicKey,
    /// What the gateway is for that peer.
    pub kind: Kind,
    /// Its bytes.
    pub stream: TcpStream,
}

/// The running port. It has a thread to itself, so that it delays no mixing, and ends with the last clone.
#[derive(Clone)]
pub struct Tunnels {
    table: Arc<Mutex<Table>>,
    outside: Outside,
    address: SocketAddr,
    stop: watch::Sender<()>,
}

impl Settings {
    /// With the usual limits and the system's resolver.
    pub fn new(bind: SocketAddr, secret: StaticSecret, policy: Option<Policy>) -> Self {
        let resolver = Arc::new(SystemResolver::default());
        Self { bind, secret, policy, limits: Limits::default(), resolver, counters: Counters::default(), tun: None }
    }
}

impl Tunnels {
    /// Opens the port, without peers. The connections end when the port does.
    ///
    /// # Errors
    /// The port is taken, the TUN device cannot be used, or the system has no thread.
    pub fn start(settings: Settings) -> io::Result<(Self, mpsc::Receiver<MetadataConnection>)> {
        let ((metadata, connections), (stop, mut stopped)) = (mpsc::channel(BACKLOG), watch::channel(()));
        let open = move || {
            let plane = Arc::new(Plane::new(settings, metadata)?);
            let (table, outside) = (plane.table.clone(), plane.outside.clone());
            io::Result::Ok((Self { table, outside, address: plane.port.address()?, stop }, plane))
        };
        if nym_io::runtime::is_simulated() {
            let (tunnels, plane) = open()?;
            tokio::spawn(async move { plane.serve(&mut stopped).await });
            return Ok((tunnels, connections));
        }
        let (tell, told) = std::sync::mpsc::channel();
        thread::Builder::new().name("tunnels".to_owned()).spawn(move || {
            let served = tokio::runtime::Builder::new_current_thread().enable_all().build().and_then(|runtime| {
                runtime.block_on(async {
                    let (tunnels, plane) = open()?;
                    let _ = tell.send(Ok(tunnels));
                    plane.serve(&mut stopped).await;
                    Ok(())
                })
            });
            if let Err(error) = served {
                let _ = tell.send(Err(error));
            }
        })?;
        Ok((told.recv().map_err(io::Error::other)??, connections))
    }

    /// Where the port is.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Lets a peer shake hands. A known key keeps its usage instead of this balance, and loses its sessions but not its flows: so
    /// this is for every registration that proves its owner, and for no other.
    ///
    /// # Errors
    /// Nothing has changed then.
    pub fn add(&self, peer: Peer, balance: u64) -> Result<(), AddressTaken> {
        self.table.lock().peers.add(peer, balance, self.outside.now())
    }

    /// Ends all that a peer has, and tells its last usage.
    pub fn remove(&self, key: &PublicKey) -> Option<Usage> {
        self.table.lock().peers.remove(key, self.outside.now())
    }

    /// Adds to a balance, and tells the new one.
    pub fn credit(&self, key: &PublicKey, bytes: u64) -> Option<u64> {
        self.table.lock().peers.adjust(key, |balance| balance.saturating_add(bytes))
    }

    /// Takes from a balance as far as it goes, and tells the new one.
    pub fn debit(&self, key: &PublicKey, bytes: u64) -> Option<u64> {
        self.table.lock().peers.adjust(key, |balance| balance.saturating_sub(bytes))
    }

    /// That of one peer, at this moment.
    pub fn usage(&self, key: &PublicKey) -> Option<Usage> {
        self.table.lock().peers.usage(key, self.outside.now())
    }

    /// That of all.
    pub fn usages(&self) -> Vec<(PublicKey, Usage)> {
        self.table.lock().peers.usages(self.outside.now())
    }

    /// The WireGuard ports that are relayed to from now on. No policy is asked about them.
    pub fn set_listed(&self, endpoints: impl IntoIterator<Item = SocketAddr>) {
        let listed = endpoints.into_iter().map(|at| SocketAddr::new(at.ip().to_canonical(), at.port())).collect();
        self.table.lock().listed = listed;
    }

    /// Whether the policy applies to the peers of an entry too, so that they reach the internet. At first it does not.
    pub fn set_open_to_entry_peers(&self, is_open: bool) {
        self.table.lock().is_open_to_entry_peers = is_open;
    }

    /// Returns when the port is free. Usages can still be read, and are final.
    pub async fn stop(&self) {
        self.stop.send_replace(());
        self.stop.closed().await;
    }
}

impl fmt::Debug for Tunnels {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Tunnels({})", self.address)
    }
}
