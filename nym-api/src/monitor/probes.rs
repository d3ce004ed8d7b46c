//! What both kinds of measurement need: where a node is, clients at gateways, and waiting for packets.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use nym_epochs::scores::Fault;
use nym_node_links::LinkKey;
use nym_node_requests::{SignedDescription, USUAL_MIX_PORT};
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::probe::{Probe, Session, Tickets, Waypoint};
use nym_topology::packet_key;
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::directory::{Description, Registry, Snapshot};

/// The unit in which patience is counted.
pub(super) const TICK: Duration = Duration::from_millis(50);

/// A node as packets and clients find it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    pub(super) node_id: u32,
    pub(super) identity: NodeIdentity,
    pub(super) waypoint: Waypoint,
    pub(super) link_key: Option<LinkKey>,
    pub(super) websocket: SocketAddr,
}

/// Clients that are not in use, by their gateway.
pub(super) struct Probes {
    idle: Mutex<BTreeMap<u32, Vec<Probe>>>,
    tickets: Option<Tickets>,
}

impl Target {
    /// At its first address, to which clients send. Descriptions name only addresses that may be called.
    pub(super) fn new(node_id: u32, said: &Description, listed: &Snapshot, rotation: u32) -> Result<Self, Fault> {
        let (ip, keys) = (listed.address_of(said).ok_or(Fault::Address)?, &said.host.keys);
        let mix_port = said.details.announce_ports.mix_port.unwrap_or(USUAL_MIX_PORT);
        // Published clients go by the unsigned ports and ours by the signed ones: a node must not serve only one kind.
        if let SignedDescription::Whole(signed) = &said.said
            && (signed.data.mix_port, signed.data.websockets) != (mix_port, said.websockets)
        {
            return Err(Fault::Description);
        }
        // Our clients use the approved key for the whole epoch, so a node that has another by now carries nothing for them.
        if listed.has_approved_other_key(node_id, said, rotation) {
            return Err(Fault::PacketKey);
        }
        Ok(Self {
            node_id,
            identity: NodeIdentity::from_bytes(&keys.ed25519_identity).map_err(|_| Fault::Identity)?,
            waypoint: (SocketAddr::new(ip, mix_port), packet_key(keys, rotation).ok_or(Fault::PacketKey)?),
            link_key: keys
                .x25519_versioned_noise
                .map(|key| LinkKey::announced(key.supported_version, key.x25519_pubkey)),
            websocket: SocketAddr::new(ip, said.websockets.ws_port),
        })
    }
}

impl Probes {
    pub(super) fn new(tickets: Option<Tickets>) -> Self {
        Self { idle: Mutex::default(), tickets }
    }

    /// A client of a gateway that nobody else uses until it is put back.
    pub(super) fn take(&self, gateway: &Target) -> Probe {
        let idle = self.idle.lock().get_mut(&gateway.node_id).and_then(Vec::pop);
        idle.unwrap_or_else(|| Probe::new(gateway.identity, self.tickets.clone()))
    }

    pub(super) fn put_back(&self, gateway: &Target, probe: Probe) {
        self.idle.lock().entry(gateway.node_id).or_default().push(probe);
    }

    /// Forgets the clients of gateways that have left.
    pub(super) fn retain(&self, registry: &Registry) {
        let bonded: BTreeSet<_> = registry.bonds().map(|bond| bond.node_id).collect();
        self.idle.lock().retain(|node_id, _| bonded.contains(node_id));
    }
}

/// Waits for the packets that are not back. Patience is counted in ticks in which nothing came, and not by the clock: a machine
/// that is overloaded or suspended waits longer instead of blaming nodes.
pub(super) async fn await_missing(session: &mut Session<'_>, mut patience: Duration) {
    while session.missing().len() > 0 && !patience.is_zero() {
        match timeout(TICK, session.receive()).await {
            Ok(true) => {}
            Ok(false) => return,
            Err(_) => patience = patience.saturating_sub(TICK),
        }
    }
}
