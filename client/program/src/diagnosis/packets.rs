//! Gateway and layers. A packet that is lost on a whole route does not say where, so each mixnode gets some that go from the
//! gateway to it and straight back.

use std::collections::HashSet;
use std::time::Duration;

use nym_api_requests::directory::NodeRole;
use nym_packets::KeyRotation;
use nym_program::sentence;
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::probe::{Probe, Session, Tickets, Waypoint};
use nym_topology::{Node, Topology};
use rand::seq::IteratorRandom;

use super::Diagnosis;
use super::report::Stage;
use crate::setup::{base58, websocket};

/// Nodes that are tried in each layer.
const SAMPLE: usize = 8;
/// Packets on each route, of which one has to come back.
const PACKETS: usize = 3;

/// Sends packets through the gateway, over chosen nodes, and back.
struct Loops<'p> {
    session: Session<'p>,
    gateway: &'p Node,
    rotation: KeyRotation,
    patience: Duration,
    sent: usize,
}

impl Diagnosis {
    /// The gateway's identity, if packets get from it through all layers.
    pub(super) async fn packets(&mut self, topology: &Topology) -> Option<[u8; 32]> {
        let client = &self.setup.config.client;
        let gateways = self.setup.gateways(topology, &[]).map_err(|error| error.to_string());
        let gateways = self.report.unless_failed(Stage::Gateway, gateways)?;
        let found = match &client.gateway {
            Some(named) => topology.nodes.iter().find(|node| base58(&node.identity) == *named),
            None => self.setup.entries.order(topology, gateways).first().copied(),
        };
        let found =
            found.and_then(|node| Some((node, websocket(node)?, NodeIdentity::from_bytes(&node.identity).ok()?)));
        let found = found.ok_or_else(|| "the network lists no such gateway".to_owned());
        let (gateway, websocket, identity) = self.report.unless_failed(Stage::Gateway, found)?;

        let tickets = client
            .credentials_store
            .clone()
            .map(|store| Tickets::new(store, self.setup.network.clone(), self.setup.route()));
        let (mut probe, mut name) = (Probe::new(identity, tickets), format!("{identity} at {websocket}"));
        if let Some(tls) = self.setup.tls(topology, gateway) {
            name = format!("{identity} at {}:{}", tls.first_host(), tls.port);
            probe.force_tls(tls.first_host().to_string(), tls.port);
        }
        self.setup.entries.change(|list, now| list.note_contact(&gateway.identity, now));
        let entered = probe.enter(websocket).await.map_err(|error| format!("{name}: {}", sentence(&error)));
        let session = self.report.unless_failed(Stage::Gateway, entered)?;
        self.report.tried(Stage::Gateway, vec![Ok(format!("{name} accepts clients"))]);
        if client.gateway.is_none() {
            // Only the first entry is tested, whatever the others do.
            let _ = self.setup.entries.change(|list, now| list.note_answer(&gateway.identity, now));
        }

        let rotation = KeyRotation::from_id(topology.rotation.progress.current_key_rotation_id);
        let mut loops = Loops { session, gateway, rotation, patience: self.patience, sent: 0 };
        let mut layers = Vec::new();
        for layer in 1..=3 {
            layers.push(self.layer(layer, topology, &mut loops).await?);
        }
        let count = layers.iter().map(Vec::len).min().filter(|count| *count > 0)?;
        let routes: Vec<Vec<_>> = (0..count).map(|place| layers.iter().map(|layer| layer[place]).collect()).collect();
        let back = self.report.unless_failed(Stage::Gateway, loops.send(&routes).await)?;
        let working = back.iter().filter(|is_back| **is_back).count();
        let detail = format!("{working} of {count} routes through all layers return packets");
        self.report.tried(Stage::Route, vec![if working > 0 { Ok(detail) } else { Err(detail) }]);
        (working > 0).then_some(gateway.identity)
    }

    /// Nodes of a layer that work; `None` if the gateway is lost.
    async fn layer<'t>(&mut self, layer: u8, topology: &'t Topology, loops: &mut Loops<'_>) -> Option<Vec<&'t Node>> {
        let nodes = topology.nodes.iter().filter(|node| node.role == NodeRole::Mixnode { layer });
        let routes = nodes.map(|node| vec![node]).choose_multiple(&mut rand::thread_rng(), SAMPLE);
        let back = self.report.unless_failed(Stage::Gateway, loops.send(&routes).await)?;
        let (mut working, mut outcomes) = (Vec::new(), Vec::new());
        for (node, is_back) in routes.iter().flatten().zip(back) {
            match waypoint(node) {
                _ if is_back => working.push(*node),
                Some((address, _)) => {
                    outcomes.push(Err(format!("node {} at {address} returns no packet", node.node_id)))
                }
                None => outcomes.push(Err(format!("node {} announces no address or no key", node.node_id))),
            }
        }
        if routes.is_empty() {
            outcomes.push(Err("it has no node in this epoch".to_owned()));
        } else if !working.is_empty() {
            outcomes.push(Ok(format!("{} of {} tested nodes forward packets", working.len(), routes.len())));
        }
        self.report.tried(Stage::Layer(layer), outcomes);
        Some(working)
    }
}

impl Loops<'_> {
    /// For each route, whether a packet is back in time.
    async fn send(&mut self, routes: &[Vec<&Node>]) -> Result<Vec<bool>, String> {
        const CLOSED: &str = "it has closed the connection";
        let home = waypoint(self.gateway).ok_or("it announces no Sphinx key")?;
        let mut numbers = Vec::new();
        for route in routes {
            let way: Option<Vec<_>> = route.iter().map(|node| waypoint(node)).chain([Some(home)]).collect();
            let first = self.sent;
            for _ in 0..PACKETS {
                let Some(packet) = way.as_ref().and_then(|way| self.session.packet(way, way).ok()) else { break };
                self.sent += 1;
                if !self.session.send(packet, self.rotation).await {
                    return Err(CLOSED.to_owned());
                }
            }
            numbers.push(first..self.sent);
        }
        let mut deadline = std::pin::pin!(tokio::time::sleep(self.patience));
        loop {
            let missing: HashSet<_> = self.session.missing().collect();
            let back: Vec<_> =
                numbers.iter().map(|sent| sent.clone().any(|number| !missing.contains(&number))).collect();
            if !back.contains(&false) {
                return Ok(back);
            }
            tokio::select! {
                () = &mut deadline => return Ok(back),
                is_open = self.session.receive() => is_open.then_some(()).ok_or(CLOSED)?,
            }
        }
    }
}

fn waypoint(node: &Node) -> Option<Waypoint> {
    node.mix_addresses().next().zip(node.packet_key)
}
