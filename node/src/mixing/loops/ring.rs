//! The ways that packets take through the network, and a node's place on them.

use std::time::Duration;

use nym_api_requests::directory::NodeRole;
use nym_packets::{Hop, KeyRotation, NodeAddress, NoiseVersion, PublicKey};
use nym_topology::Node;
use rand::seq::IteratorRandom;
use rand::{CryptoRng, RngCore};

use super::exponential;

/// The average delay at each node, as clients have it.
const AVERAGE_DELAY: Duration = Duration::from_millis(15);

/// The nodes that carry packets in an epoch: from gateways through three layers of mixnodes to gateways.
#[derive(Debug, Default)]
pub(crate) struct Ring {
    relays: Vec<Relay>,
    rotation: KeyRotation,
}

#[derive(Debug)]
struct Relay {
    identity: [u8; 32],
    address: NodeAddress,
    key: PublicKey,
    /// 1 to 3, or 0 for gateways.
    layer: u8,
    /// It forgets messages for itself. Published gateways would keep them for nobody.
    drops_cover: bool,
}

/// The way of a loop.
pub(super) struct Way {
    /// From the node to a gateway.
    pub(super) there: Vec<Hop>,
    /// The gateway, which is whom the packet is for.
    pub(super) gateway: [u8; 32],
    /// From there to the node.
    pub(super) back: Vec<Hop>,
}

impl Ring {
    /// The ring of the nodes that have a role; their packet keys are those of a rotation.
    pub(crate) fn new(rotation_id: u32, nodes: &[Node]) -> Self {
        let relays = nodes.iter().filter_map(|node| {
            let layer = match node.role {
                NodeRole::EntryGateway | NodeRole::ExitGateway => 0,
                NodeRole::Mixnode { layer } => layer,
                NodeRole::Standby | NodeRole::Inactive => return None,
            };
            Some(Relay {
                identity: node.identity,
                address: NodeAddress::new(*node.ip_addresses.first()?, node.mix_port),
                key: PublicKey::from_bytes(node.packet_key?),
                layer,
                drops_cover: node
                    .noise_key
                    .is_some_and(|key| NoiseVersion::announced(key.supported_version) == NoiseVersion::V1Uniform),
            })
        });
        Self { relays: relays.collect(), rotation: KeyRotation::from_id(rotation_id) }
    }

    /// The rotation that the keys are of.
    pub(super) fn rotation(&self) -> KeyRotation {
        self.rotation
    }

    /// A random way from a node to a gateway and back; none if the node has no role or nobody is there to pass.
    pub(super) fn way(&self, identity: &[u8; 32], rng: &mut (impl RngCore + CryptoRng)) -> Option<Way> {
        let own = self.relays.iter().find(|relay| relay.identity == *identity)?;
        let gateway = self.relays.iter().filter(|relay| relay.layer == 0 && relay.drops_cover).choose(rng)?;
        // A gateway's packets pass all layers on both ways.
        let layers_back = if own.layer == 0 { 1..4 } else { 1..own.layer };
        let there = self.route(own.layer + 1..4, gateway, rng)?;
        Some(Way { there, gateway: gateway.identity, back: self.route(layers_back, own, rng)? })
    }

    /// A random node of each layer, then the last hop.
    fn route(
        &self,
        layers: std::ops::Range<u8>,
        last: &Relay,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Option<Vec<Hop>> {
        let mixes: Option<Vec<_>> =
            layers.map(|layer| self.relays.iter().filter(|relay| relay.layer == layer).choose(rng)).collect();
        let hop = |relay: &Relay| Hop {
            address: relay.address,
            key: relay.key.into(),
            delay: exponential(AVERAGE_DELAY, rng),
        };
        Some(mixes?.into_iter().chain([last]).map(hop).collect())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use rand::rngs::OsRng;

    use super::*;

    #[test]
    fn loops_pass_the_links_that_packets_pass() {
        let relay = |number: u8, layer| Relay {
            identity: [number; 32],
            address: NodeAddress::new([127, 0, 0, number].into(), 1789),
            key: PublicKey::from_bytes([number; 32]),
            layer,
            drops_cover: number != 5,
        };
        // Gateways are 4 and 5, of which 5 is a published one.
        let relays = vec![relay(1, 1), relay(2, 2), relay(3, 3), relay(4, 0), relay(5, 0)];
        let ring = Ring { relays, rotation: KeyRotation::Odd };
        for (node, there, back) in [
            (1, vec![2, 3, 4], vec![1]),
            (2, vec![3, 4], vec![1, 2]),
            (3, vec![4], vec![1, 2, 3]),
            (4, vec![1, 2, 3, 4], vec![1, 2, 3, 4]),
            (5, vec![1, 2, 3, 4], vec![1, 2, 3, 5]),
        ] {
            let way = ring.way(&[node; 32], &mut OsRng).unwrap();
            let numbers =
                |route: &[Hop]| route.iter().map(|hop| hop.key.public_key().to_bytes()[0]).collect::<Vec<_>>();
            assert_eq!((numbers(&way.there), numbers(&way.back), way.gateway), (there, back, [4; 32]));
        }
        assert!(ring.way(&[6; 32], &mut OsRng).is_none());
    }
}
