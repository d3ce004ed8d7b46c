//! The network of an epoch as clients see it, and the routes through it (4.7, 4.10).

use super::NodeIdentity;
use super::engine::exponential;
use crate::{Error, Result, config};
use nym_api_requests::directory::NodeRole;
use nym_contracts_common::Percent;
use nym_packets::{Hop, Identity, KeyRotation, NodeAddress, PublicKey, SphinxKey};
use nym_topology::Node;
use rand::seq::SliceRandom;
use rand::{CryptoRng, RngCore};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

/// The nodes that carry packets in an epoch.
#[derive(Clone, Debug)]
pub struct Topology {
    layers: [Vec<Relay>; 3],
    gateways: HashMap<Identity, Relay>,
    rotation_id: u32,
    epoch: Duration,
}

/// Why nodes are no network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TopologyError {
    /// There is no way through the network.
    #[error("no mixnode of layer {0} works: the network carries no packets")]
    EmptyLayer(usize),
}

#[derive(Clone, Debug)]
struct Relay {
    address: NodeAddress,
    key: SphinxKey,
}

impl Topology {
    /// Puts the network together from what is known of its nodes.
    ///
    /// Nodes without an address or a key for this rotation are left out, and of mixnodes those that are said to deliver little.
    ///
    /// # Errors
    /// Layers without nodes.
    pub fn new(network: &nym_topology::Topology, settings: &config::Topology) -> Result<Self, TopologyError> {
        let mut layers: [Vec<Relay>; 3] = Default::default();
        for (index, layer) in (1..).zip(&mut layers) {
            let nodes = network.nodes.iter().filter(|node| node.role == NodeRole::Mixnode { layer: index });
            let mut usable: Vec<_> = nodes.filter(|node| Relay::new(node).is_some()).collect();
            let working = working(&mut usable, settings.minimum_mixnode_performance);
            layer.extend(usable[..working].iter().copied().filter_map(Relay::new));
        }
        if let Some(empty) = layers.iter().position(Vec::is_empty) {
            return Err(TopologyError::EmptyLayer(empty + 1));
        }
        let gateways = network.nodes.iter().filter(|node| node.entry.is_some());
        Ok(Self {
            layers,
            // All of them: whoever has a client there has to be reached there.
            gateways: gateways
                .filter_map(|node| Some((Identity::from_bytes(node.identity).ok()?, Relay::new(node)?)))
                .collect(),
            rotation_id: network.rotation.progress.current_key_rotation_id,
            epoch: network.rotation.epoch_duration,
        })
    }

    /// The rotation that the nodes' keys are of.
    pub fn rotation(&self) -> KeyRotation {
        KeyRotation::from_id(self.rotation_id)
    }

    pub(super) fn rotation_id(&self) -> u32 {
        self.rotation_id
    }

    /// How long an epoch lasts: so long do nodes keep a key that is not in use any more.
    pub fn epoch(&self) -> Duration {
        self.epoch
    }

    /// Whether packets can go to clients of this gateway.
    ///
    /// # Errors
    /// [`Error::UnknownGateway`].
    pub fn check_gateway(&self, gateway: NodeIdentity) -> Result<()> {
        self.gateways.contains_key(&gateway.0).then_some(()).ok_or(Error::UnknownGateway(gateway))
    }

    /// A random mixnode of each layer, then the gateway, with random delays.
    pub(super) fn route(
        &self,
        gateway: Identity,
        average_delay: Duration,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<Vec<Hop>> {
        let last = self.gateways.get(&gateway).ok_or(Error::UnknownGateway(super::ed25519::PublicKey(gateway)))?;
        let mut relays = Vec::with_capacity(self.layers.len() + 1);
        for layer in &self.layers {
            relays.extend(layer.choose(rng));
        }
        relays.push(last);
        let hop = |relay: &Relay| Hop {
            address: relay.address,
            key: relay.key.clone(),
            delay: exponential(average_delay, rng),
        };
        Ok(relays.into_iter().map(hop).collect())
    }
}

impl Relay {
    fn new(node: &Node) -> Option<Self> {
        let address = NodeAddress::new(*node.ip_addresses.first()?, node.mix_port);
        Some(Self { address, key: PublicKey::from_bytes(node.packet_key?).into() })
    }
}

/// Sorts nodes, and returns how many of them to use: those that are said to deliver at least so many percent, and two thirds in
/// any case. Nobody has proved what is said, and whoever says it shall not choose the way.
pub(super) fn working(nodes: &mut [&Node], minimum: u8) -> usize {
    let minimum = Percent::from_percentage_value(minimum.into()).unwrap_or(Percent::hundred());
    nodes.sort_by_key(|node| Reverse(node.performance));
    let good = nodes.iter().take_while(|node| node.performance >= minimum).count();
    good.max((nodes.len() * 2).div_ceil(3))
}
