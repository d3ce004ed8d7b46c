//! The other gateways of the VPN, by what they have signed: an entry leads to two ports of each exit, and nowhere else.

use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nym_exits::tunnels::Tunnels;
use nym_topology::{Topology, is_allowed};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::mixing::next_hops::NextHops;

/// How long a client waits for a newer list: the gateway may just have started, or its exit be new.
const PATIENCE: Duration = Duration::from_secs(3);

/// The gateways of the network.
pub(super) struct Listed {
    known: watch::Sender<Known>,
    /// Has the network read again.
    next_hops: Arc<NextHops>,
    /// The addresses of this machine.
    own: Vec<IpAddr>,
    is_local: bool,
    is_always_exit: bool,
}

#[derive(Default)]
struct Known {
    entries: HashSet<IpAddr>,
    control_ports: HashSet<SocketAddr>,
}

impl Listed {
    pub(super) fn new(next_hops: Arc<NextHops>, own: Vec<IpAddr>, is_local: bool, is_always_exit: bool) -> Self {
        Self { known: watch::Sender::default(), next_hops, own, is_local, is_always_exit }
    }

    /// Follows the network for ever.
    pub(super) async fn follow(&self, mut topology: watch::Receiver<Option<Arc<Topology>>>, tunnels: &Tunnels) {
        loop {
            let latest = topology.borrow_and_update().clone();
            if let Some(latest) = latest {
                self.replace(&latest, tunnels);
            }
            if topology.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Whether a caller speaks for many.
    pub(super) fn is_entry(&self, address: IpAddr) -> bool {
        self.known.borrow().entries.contains(&address.to_canonical())
    }

    /// Whether an exit takes registrations there.
    pub(super) async fn is_control_port(&self, address: SocketAddr) -> bool {
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        self.says(|known| known.control_ports.contains(&address)).await
    }

    pub(super) async fn has_exits(&self) -> bool {
        self.says(|known| !known.control_ports.is_empty()).await
    }

    async fn says(&self, is_so: impl Fn(&Known) -> bool) -> bool {
        let mut known = self.known.subscribe();
        if !is_so(&known.borrow()) {
            self.next_hops.miss();
        }
        timeout(PATIENCE, known.wait_for(is_so)).await.is_ok()
    }

    fn replace(&self, topology: &Topology, tunnels: &Tunnels) {
        let (mut known, mut tunnel_ports) = (Known::default(), Vec::new());
        let upstream = &self.next_hops.upstream;
        tunnels.set_open_to_entry_peers(upstream.is_open_to_entry_peers(self.is_always_exit));
        // A node may sign any address, and would reach what this machine's firewall hides.
        let is_elsewhere = |ip: &IpAddr| self.is_local || is_allowed(*ip, false) && !self.own.contains(ip);
        for node in &topology.nodes {
            let Some(vpn) = &node.vpn else { continue };
            for ip in node.ip_addresses.iter().map(IpAddr::to_canonical).filter(is_elsewhere) {
                known.entries.insert(ip);
                if upstream.relays_to(vpn.is_exit) {
                    known.control_ports.insert(SocketAddr::new(ip, vpn.control_port));
                    tunnel_ports.push(SocketAddr::new(ip, vpn.tunnel_port));
                }
            }
        }
        // A list without any, not even this one, is that of a directory that has failed, and would cut every tunnel.
        if topology.nodes.iter().any(|node| node.vpn.is_some()) {
            tunnels.set_listed(tunnel_ports);
            self.known.send_replace(known);
        }
    }
}
