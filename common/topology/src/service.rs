//! The nodes that can serve as each hop (`docs/protocol/hops.md` §2).

use nym_api_requests::directory::NodeRole;
use nym_client_core::topology::HopKind;
use nym_client_core::{DebugConfig, Pool, Recipient};

use crate::body::percent;
use crate::{Node, Topology};

/// What a client needs a node for. Each has its own candidates, and is held against the floor of its hop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    /// A mix layer, from 1 to 3.
    Layer(u8),
    /// The gateway of a mixnet client.
    MixnetEntry,
    /// An exit for SOCKS.
    NetworkRequester,
    /// An exit for IP packets from the mixnet.
    PacketRouter,
    /// The first hop of WireGuard.
    VpnEntry,
    /// Its second hop.
    VpnExit,
}

impl Topology {
    /// The choice of a client that wants scores of at least `minimum` percent.
    pub fn pool(&self, service: Service, minimum: u8) -> Pool<&Node> {
        let nodes = self.nodes.iter().filter(|node| service.is_offered_by(node));
        let Service::Layer(number) = service else {
            let nodes = nodes.map(|node| (node, node.identity, node.performance));
            return self.stakes.pool(service.hop(), nodes, percent(minimum));
        };
        let role = |node: &Node| if let NodeRole::Mixnode { layer } = node.role { Some(layer) } else { None };
        let nodes = nodes.map(|node| (node, node.identity, node.performance, role(node)));
        let [first, second, third] = self.stakes.layers(nodes, percent(minimum));
        match number {
            1 => first,
            2 => second,
            _ => third,
        }
    }

    /// The choice of a client with the default settings.
    pub fn default_pool(&self, service: Service) -> Pool<&Node> {
        let settings = DebugConfig::default().topology;
        match service {
            Service::Layer(_) => self.pool(service, settings.minimum_mixnode_performance),
            _ => self.pool(service, settings.minimum_gateway_performance),
        }
    }
}

impl Service {
    /// In the order of a route, and then of a tunnel.
    pub const ALL: [Self; 8] = [
        Self::MixnetEntry,
        Self::Layer(1),
        Self::Layer(2),
        Self::Layer(3),
        Self::NetworkRequester,
        Self::PacketRouter,
        Self::VpnEntry,
        Self::VpnExit,
    ];

    /// The hop whose floor applies.
    pub fn hop(self) -> HopKind {
        match self {
            Self::Layer(layer) => HopKind::Layer(layer),
            Self::MixnetEntry | Self::VpnEntry => HopKind::Entry,
            Self::NetworkRequester | Self::PacketRouter | Self::VpnExit => HopKind::Exit,
        }
    }

    /// Gateways serve whatever their role in the epoch is, because the signers assign that. [`crate::Stakes::layers`] picks the
    /// mixnodes.
    fn is_offered_by(self, node: &Node) -> bool {
        let takes_packets = node.packet_key.is_some();
        let takes_clients = takes_packets && node.entry.is_some();
        let is_here = |address: &Option<String>| {
            let address = address.as_ref().and_then(|text| text.parse::<Recipient>().ok());
            address.is_some_and(|address| address.gateway().to_bytes() == node.identity)
        };
        !node.ip_addresses.is_empty()
            && match self {
                Self::Layer(_) => takes_packets,
                Self::MixnetEntry => takes_clients,
                Self::NetworkRequester => takes_clients && is_here(&node.exits.network_requester),
                Self::PacketRouter => takes_clients && is_here(&node.exits.ip_packet_router),
                Self::VpnEntry => node.vpn.is_some(),
                Self::VpnExit => node.vpn.as_ref().is_some_and(|vpn| vpn.is_exit),
            }
    }
}
