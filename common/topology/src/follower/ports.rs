//! A follower's copy of the exits' ports (`docs/protocol/hops.md` §5).

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

use super::Follower;
use crate::ports::ExitPorts;
use crate::topology::now;
use crate::{Node, Topology};

/// For all servers together. A client works without statements, so it does not wait long for them.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct HeldPorts {
    pub(super) ports: Arc<ExitPorts>,
    /// The epoch in which a client has last got a file.
    epoch: Option<u32>,
    /// Which nym-api is asked first.
    turn: usize,
}

impl Follower {
    /// Every client that chooses hops gets the file once in an epoch, whatever it does. So the request tells a server nothing,
    /// and no website can cause one. `is_private` confines it to the client's gateway.
    pub(super) async fn refresh_ports(&mut self, topology: &Topology, is_private: bool) {
        let epoch = Some(topology.status.epoch);
        if self.stakes.is_none() || self.cache.is_some() || self.ports.epoch == epoch {
            return;
        }
        if self.download_ports(topology, is_private).await {
            self.ports.epoch = epoch;
        }
    }

    /// A gateway asks after each reading. The nym-apis take turns, so that one alone hides nothing from its clients.
    pub(super) async fn serve_ports(&mut self, topology: &Topology) {
        let Some(cache) = self.cache.clone() else { return };
        if self.download_ports(topology, false).await || cache.has_ports() {
            cache.set_ports(self.ports.ports.statements());
        }
    }

    /// Returns whether a server had the file. Expired statements are dropped in any case.
    async fn download_ports(&mut self, topology: &Topology, is_private: bool) -> bool {
        if self.known.as_ref().is_some_and(|known| known.registry.is_upstream) {
            return false;
        }
        let download = async {
            let servers = match is_private {
                true => Vec::from_iter(self.gateway_mirror()),
                false => self.mirrors.in_turn(self.ports.turn),
            };
            for server in servers {
                match server.ports().await {
                    Ok(file) => return Some(file),
                    Err(error) => tracing::debug!(server = server.name(), %error, "cannot download the exits' ports"),
                }
            }
            None
        };
        let file = timeout(TIMEOUT, download).await.ok().flatten();
        let is_served = file.is_some();
        self.ports.turn = self.ports.turn.wrapping_add(1);
        let exits = Vec::from_iter(topology.nodes.iter().filter(|node| is_exit(node)).map(|node| node.identity));
        let held = self.ports.ports.clone();
        let merge = move || held.merged(&file.unwrap_or_default(), &exits, now());
        if let Ok(merged) = nym_io::runtime::spawn_blocking(merge).await {
            self.ports.ports = Arc::new(merged);
        }
        is_served
    }
}

/// Without the chain, a node's exits are known only by its roles.
fn is_exit(node: &Node) -> bool {
    node.supported_roles.exit_nr || node.supported_roles.exit_ipr || node.vpn.as_ref().is_some_and(|vpn| vpn.is_exit)
}
