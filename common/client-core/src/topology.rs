//! The network of an epoch as clients see it, and the routes through it (4.7, 4.10).

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use nym_packets::{Hop, Identity, KeyRotation, NodeAddress, PublicKey, SphinxKey};
use rand::{CryptoRng, RngCore};

use super::NodeIdentity;
use super::engine::exponential;
pub use crate::hops::{HopKind, HopStake};
use crate::hops::{Pool, Stakes};
use crate::{Error, Result};

/// The nodes that carry packets in an epoch.
#[derive(Clone, Debug)]
pub struct Topology {
    /// Three, or none if routes have nothing but their gateway.
    layers: Vec<Pool<Relay>>,
    gateways: HashMap<Identity, Relay>,
    rotation_id: u32,
    epoch: Duration,
}

/// What routes need to know of a node.
#[derive(Clone, Debug)]
pub struct Node<P> {
    /// The key that it is bonded with.
    pub identity: [u8; 32],
    /// From 1 to 3, if it mixes in this epoch.
    pub layer: Option<u8>,
    /// Whether it is a gateway.
    pub takes_clients: bool,
    /// Where it takes packets.
    pub address: NodeAddress,
    /// Its key for packets of this rotation.
    pub packet_key: [u8; 32],
    /// How much of what it is given it is said to deliver, in any measure.
    pub performance: P,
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
    /// Puts the network together from what is known of its nodes. Those of a layer are equally likely.
    ///
    /// Mixnodes that are said to deliver less than `minimum` are left out, as far as [`working`] lets them.
    ///
    /// # Errors
    /// Layers without nodes.
    pub fn new<P: Copy + Ord>(
        nodes: &[Node<P>],
        rotation_id: u32,
        epoch: Duration,
        minimum: P,
    ) -> Result<Self, TopologyError> {
        Self::weighted(nodes, &Stakes::even(), rotation_id, epoch, minimum)
    }

    /// The same with mixnodes that are chosen by stake. For this project's programs alone.
    ///
    /// # Errors
    /// Layers without nodes.
    pub fn by_stake<P: Copy + Ord>(
        nodes: &[Node<P>],
        stakes: &Stakes,
        rotation_id: u32,
        epoch: Duration,
        minimum: P,
    ) -> Result<Self, TopologyError> {
        Self::weighted(nodes, stakes, rotation_id, epoch, minimum)
    }

    /// The stake of each layer. For this project's programs alone.
    pub fn layer_stakes(&self) -> impl Iterator<Item = HopStake> {
        self.layers.iter().map(Pool::report)
    }

    fn weighted<P: Copy + Ord>(
        nodes: &[Node<P>],
        stakes: &Stakes,
        rotation_id: u32,
        epoch: Duration,
        minimum: P,
    ) -> Result<Self, TopologyError> {
        let candidates = nodes.iter().map(|node| (node, node.identity, node.performance, node.layer));
        let layers = stakes.layers(candidates, minimum).map(|layer| layer.filter_map(|node| Some(Relay::new(node))));
        let layers = Vec::from(layers);
        if let Some(empty) = layers.iter().position(|layer| layer.weights().next().is_none()) {
            return Err(TopologyError::EmptyLayer(empty + 1));
        }
        let gateways = nodes.iter().filter(|node| node.takes_clients);
        Ok(Self {
            layers,
            // All of them: whoever has a client there has to be reached there.
            gateways: gateways
                .filter_map(|node| Some((Identity::from_bytes(node.identity).ok()?, Relay::new(node))))
                .collect(),
            rotation_id,
            epoch,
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

    /// The same network, or one whose routes have nothing but their gateway.
    pub(super) fn mixing(self, mixes: bool) -> Self {
        if mixes { self } else { Self { layers: Default::default(), ..self } }
    }

    /// A mixnode of each layer, then the gateway, with random delays.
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
    fn new<P>(node: &Node<P>) -> Self {
        Self { address: node.address, key: PublicKey::from_bytes(node.packet_key).into() }
    }
}

/// Sorts nodes, and returns how many of them to use: those that are said to deliver at least `minimum`, and two thirds in
/// any case. Nobody has proved what is said, and whoever says it shall not choose the way.
pub fn working<N, P: Copy + Ord>(nodes: &mut [N], performance: impl Fn(&N) -> P, minimum: P) -> usize {
    nodes.sort_by_key(|node| Reverse(performance(node)));
    let good = nodes.iter().take_while(|node| performance(node) >= minimum).count();
    good.max((nodes.len() * 2).div_ceil(3))
}
