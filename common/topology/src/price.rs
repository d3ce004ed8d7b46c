//! Who holds each hop's stake, and what it costs to watch users (`docs/protocol/hops.md` §4).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use nyxd_client::mixnet::contract::types::NodeId;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ports::StakeShare;
use crate::{Node, Service, Topology};

/// The share of the routes or tunnels that the prices buy.
const WATCHED: f64 = 0.01;
/// Groups in each list.
const MAX_GROUPS: usize = 5;

/// The hops as a client with the default settings chooses them. Amounts are whole NYM.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HopsReport {
    /// Counted since the network began.
    pub epoch: u32,
    /// In the order of [`Service::ALL`].
    pub hops: Vec<HopReport>,
    /// What it costs to see 1% of the traffic.
    pub price: Price,
}

/// One hop, with its largest groups of nodes in descending order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HopReport {
    /// Which hop.
    #[serde(rename = "hop")]
    pub service: Service,
    /// What counts towards the floor. `None` if the nodes are chosen evenly.
    pub stake: Option<u64>,
    /// As governance has set it, or else as it follows from the stakes. 0 if there is none.
    pub floor: u64,
    /// All that clients choose from, by ascending ID.
    pub nodes: Vec<NodeWeight>,
    /// By the name that VPN gateways declare.
    pub operators: Vec<OperatorStake>,
    /// By the /16 or /32 of the first address.
    pub subnets: Vec<GroupStake>,
    /// By the country that exits and VPN gateways declare.
    pub countries: Vec<GroupStake>,
}

/// A node that clients choose from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NodeWeight {
    /// Which node.
    pub node_id: NodeId,
    /// Its weight in the choice.
    pub stake: u64,
}

/// The nodes that declare one operator, or one node that declares none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OperatorStake {
    /// In lower case.
    pub name: Option<String>,
    /// Set if there is no name.
    pub node_id: Option<NodeId>,
    /// The sum of their weights.
    pub stake: u64,
}

/// The nodes of one subnet or country.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupStake {
    /// `None` for the nodes that declare no country.
    pub name: Option<String>,
    /// The sum of their weights.
    pub stake: u64,
}

/// The NYM that an adversary must stake. A price is `None` if one of its hops has no nodes or no stakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Price {
    /// To hold all three mixnodes of 1% of the routes.
    pub routes: Option<u64>,
    /// To hold both gateways of 1% of the tunnels.
    pub tunnels: Option<u64>,
    /// The same routes with two thirds of the signers, without a warning and with no node down.
    pub routes_with_signers: Option<u64>,
    /// The same tunnels on those terms.
    pub tunnels_with_signers: Option<u64>,
}

/// Reports on the pools that clients choose from.
pub fn report_hops(network: &Topology) -> HopsReport {
    let hops = Service::ALL.map(|service| HopReport::new(network, service));
    let [_, first, second, third, _, _, entry, exit] = &hops;
    let price = Price::new([first, second, third].map(HopReport::priced), [entry, exit].map(HopReport::priced));
    HopsReport { epoch: network.status.epoch, hops: hops.into(), price }
}

impl HopReport {
    /// Whether clients need it. A network may do without exits and without the VPN.
    pub fn is_in_use(&self) -> bool {
        !self.nodes.is_empty() || matches!(self.service, Service::Layer(_) | Service::MixnetEntry)
    }

    /// Whether clients warn of it.
    pub fn is_below_floor(&self) -> bool {
        self.is_in_use() && self.stake.is_some_and(|stake| stake < self.floor)
    }

    /// How often clients choose this node, if they choose it at all.
    pub fn share_of(&self, node_id: NodeId) -> Option<StakeShare> {
        let weights = || self.nodes.iter().map(|node| (node.node_id == node_id, node.stake));
        weights().any(|(is_it, _)| is_it).then(|| StakeShare::of_weights(weights()))
    }

    fn new(network: &Topology, service: Service) -> Self {
        let pool = network.default_pool(service);
        let mut members: Vec<(&Node, u64)> = pool.weights().map(|(node, weight)| (*node, weight)).collect();
        members.sort_by_key(|(node, _)| node.node_id);
        let group = |(name, stake): (Option<String>, u64)| GroupStake { name, stake };
        Self {
            service,
            stake: pool.report().stake,
            floor: pool.report().floor,
            nodes: members.iter().map(|&(node, stake)| NodeWeight { node_id: node.node_id, stake }).collect(),
            operators: largest(&members, operator)
                .map(|((name, node_id), stake)| OperatorStake { name, node_id, stake })
                .collect(),
            subnets: largest(&members, subnet).map(group).collect(),
            countries: largest(&members, country).map(group).collect(),
        }
    }

    /// Its stake and its floor.
    fn priced(&self) -> Option<(f64, f64)> {
        self.stake.filter(|_| !self.nodes.is_empty()).map(|stake| (stake as f64, self.floor as f64))
    }
}

impl Price {
    fn new(layers: [Option<(f64, f64)>; 3], [entry, exit]: [Option<(f64, f64)>; 2]) -> Self {
        let (layers, gateways) = (layers.into_iter().collect::<Option<Vec<(f64, f64)>>>(), entry.zip(exit));
        let (layers, share) = (layers.as_deref(), WATCHED.cbrt());
        // X² = WATCHED · (X + entry) · (X + exit), because one node's stake serves both hops.
        let tunnels = |((entry, _), (exit, _)): ((f64, f64), (f64, f64))| {
            let (sum, odds) = (entry + exit, 1.0 / WATCHED - 1.0);
            (sum + (sum * sum + 4.0 * odds * entry * exit).sqrt()) / (2.0 * odds)
        };
        Self {
            routes: layers.map(|layers| whole(layers.iter().map(|(stake, _)| stake * share / (1.0 - share)).sum())),
            tunnels: gateways.map(tunnels).map(whole),
            routes_with_signers: layers.map(|layers| whole(layers.iter().map(|(_, floor)| floor * share).sum())),
            tunnels_with_signers: gateways.map(|((_, entry), (_, exit))| whole((WATCHED * entry * exit).sqrt())),
        }
    }
}

#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is rounded, and no price is negative")]
fn whole(amount: f64) -> u64 {
    amount.round() as u64
}

impl Service {
    /// Its name in JSON and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::MixnetEntry => "mixnet_entry",
            Self::Layer(1) => "layer1",
            Self::Layer(2) => "layer2",
            Self::Layer(_) => "layer3",
            Self::NetworkRequester => "network_requester",
            Self::PacketRouter => "packet_router",
            Self::VpnEntry => "vpn_entry",
            Self::VpnExit => "vpn_exit",
        }
    }
}

impl Serialize for Service {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Service {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        Self::ALL.into_iter().find(|service| service.name() == name).ok_or_else(|| D::Error::custom("unknown hop"))
    }
}

fn largest<K: Ord>(members: &[(&Node, u64)], key: fn(&Node) -> K) -> impl Iterator<Item = (K, u64)> {
    let mut sums: BTreeMap<K, u64> = BTreeMap::new();
    for (node, weight) in members {
        let sum = sums.entry(key(node)).or_default();
        *sum = sum.saturating_add(*weight);
    }
    let mut groups: Vec<(K, u64)> = sums.into_iter().collect();
    groups.sort_by_key(|(_, stake)| Reverse(*stake));
    groups.into_iter().take(MAX_GROUPS)
}

fn operator(node: &Node) -> (Option<String>, Option<NodeId>) {
    let name = node.vpn.as_ref().and_then(|vpn| vpn.operator.as_deref());
    (name.map(str::to_ascii_lowercase), name.is_none().then_some(node.node_id))
}

fn subnet(node: &Node) -> Option<String> {
    Some(match node.ip_addresses.first()?.to_canonical() {
        IpAddr::V4(address) => format!("{}/16", Ipv4Addr::from_bits(address.to_bits() >> 16 << 16)),
        IpAddr::V6(address) => format!("{}/32", Ipv6Addr::from_bits(address.to_bits() >> 96 << 96)),
    })
}

fn country(node: &Node) -> Option<String> {
    let declared = node.vpn.as_ref().and_then(|vpn| vpn.location.as_deref()).or(node.exits.location.as_deref());
    nym_files::country(declared?).ok().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::sync::Arc;
    use std::time::Duration;

    use nym_api_requests::directory::{KeyRotationInfo, NodeRole, SupportedRoles};
    use nym_client_core::{Floors, NodeStake, Stakes};
    use nym_node_requests::{Exits, Roles, Vpn};
    use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState};
    use serde_json::json;

    use super::*;
    use crate::body::percent;
    use crate::{Confirmation, Status};

    fn node(id: u8, role: NodeRole, address: &str, vpn: Option<Vpn>) -> Node {
        Node {
            node_id: id.into(),
            identity: [id; 32],
            role,
            supported_roles: SupportedRoles::new(Roles::default()),
            ip_addresses: vec![address.parse().unwrap()],
            mix_port: 1789,
            packet_key: Some([id; 32]),
            next_packet_key: None,
            noise_key: None,
            entry: None,
            exits: Exits::default(),
            vpn,
            performance: percent(100),
        }
    }

    fn gateway(id: u8, address: &str, operator: Option<&str>, location: Option<&str>, is_exit: bool) -> Node {
        let (operator, location) = (operator.map(str::to_owned), location.map(str::to_owned));
        node(id, NodeRole::Inactive, address, Some(Vpn { operator, location, is_exit, ..Vpn::default() }))
    }

    /// Node N has N million NYM.
    fn report(floors: Floors, nodes: Vec<Node>) -> HopsReport {
        let stake = |node: &Node| {
            let amount = u64::from(node.node_id) * 1_000_000;
            (node.identity, NodeStake { amount, counts_in_layer: true, counts_as_entry: true, counts_as_exit: true })
        };
        let stakes = Arc::new(Stakes::committed(floors, nodes.iter().map(stake)));
        let interval = Interval::beginning(3, Duration::from_secs(60), 0).unwrap();
        let rotation = KeyRotationInfo::new(&interval, KeyRotationState { validity_epochs: 2, initial_epoch_id: 0 });
        let status = Status { epoch: 12, confirmation: Confirmation::Program, read_at: 0 };
        report_hops(&Topology { stakes, ..Topology::new(rotation, nodes, status) })
    }

    fn mixnodes() -> Vec<Node> {
        (1..=3).map(|layer| node(layer, NodeRole::Mixnode { layer }, "192.0.2.1", None)).collect()
    }

    #[test]
    fn a_report_that_is_read_back_gives_each_nodes_share() {
        let entries = vec![gateway(4, "192.0.2.4", None, None, false), gateway(5, "192.0.2.5", None, None, false)];
        let written = report(Floors { layer: 0, entry: 0, exit: 0 }, entries);
        let read: HopsReport = serde_json::from_value(json!(written)).unwrap();
        assert_eq!(read, written);
        let mut hop = read.hops.into_iter().find(|hop| hop.service == Service::VpnEntry).unwrap();
        assert_eq!(hop.share_of(4).unwrap().ratio(), (4_000_000, 9_000_000));
        assert_eq!(hop.share_of(6), None);
        hop.nodes.iter_mut().for_each(|node| node.stake = 0);
        assert_eq!(hop.share_of(4).unwrap().ratio(), (1, 2));
    }

    #[test]
    fn the_prices_buy_one_percent() {
        let gateways = vec![gateway(4, "192.0.2.4", None, None, false), gateway(5, "192.0.2.5", None, None, true)];
        let floors = Floors { layer: 600_000, entry: 4_000_000, exit: 1_000_000 };
        let price = report(floors, [mixnodes(), gateways].concat()).price;
        let share = |own: f64, others: f64| own / (own + others);
        let (routes, tunnels) = (price.routes.unwrap() as f64, price.tunnels.unwrap() as f64);
        for bought in [share(routes, 6e6).powi(3), share(tunnels, 9e6) * share(tunnels, 5e6)] {
            assert!((bought - 0.01).abs() < 1e-7, "{bought}");
        }
        assert_eq!((price.routes_with_signers, price.tunnels_with_signers), (Some(387_798), Some(200_000)));
    }

    #[test]
    fn a_hop_that_nobody_offers_has_no_price_and_is_below_its_floor_only_if_all_clients_need_it() {
        let floored = report(Floors { layer: 2_000_000, entry: 1, exit: 1 }, mixnodes());
        let below = floored.hops.iter().filter(|hop| hop.is_below_floor()).map(|hop| hop.service.name());
        assert_eq!(below.collect::<Vec<_>>(), ["mixnet_entry", "layer1"]);
        assert_eq!(
            json!(report(Floors::default(), mixnodes()).price),
            json!({"routes": 1_647_632, "tunnels": null, "routes_with_signers": 0, "tunnels_with_signers": null})
        );
    }

    #[test]
    fn the_five_largest_groups_are_listed() {
        let mut nodes = vec![
            gateway(1, "203.0.113.1", Some("Acme"), Some("ch"), true),
            gateway(8, "::ffff:203.0.5.2", Some("ACME"), Some("CH"), true),
        ];
        nodes.extend((2..=6).map(|id| gateway(id, &format!("2001:db8:{id}::1"), None, None, true)));
        let report = json!(report(Floors::default(), nodes));
        let alone = |id: u64| json!({"name": null, "node_id": id, "stake": id * 1_000_000});
        let weights = [1, 2, 3, 4, 5, 6, 8].map(|id: u64| json!({"node_id": id, "stake": id * 1_000_000}));
        let expected = json!({
            "hop": "vpn_exit", "stake": 29_000_000, "floor": 0, "nodes": weights,
            "operators": [{"name": "acme", "node_id": null, "stake": 9_000_000}, alone(6), alone(5), alone(4), alone(3)],
            "subnets": [{"name": "2001:db8::/32", "stake": 20_000_000}, {"name": "203.0.0.0/16", "stake": 9_000_000}],
            "countries": [{"name": null, "stake": 20_000_000}, {"name": "CH", "stake": 9_000_000}],
        });
        assert_eq!((&report["epoch"], &report["hops"][7]), (&json!(12), &expected));
    }
}
