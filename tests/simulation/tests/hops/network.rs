//! A thousand nodes on the real mixnet contract, and the test's own books of their stakes and health.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv6Addr};

use cosmwasm_std::{Addr, Decimal, Uint128, from_json};
use ed25519_dalek::SigningKey;
use nym_api_requests::directory::AnnouncedNode;
use nym_contract_scenarios::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::{Engine as _, MultiTest};
use nym_contracts_common::Percent;
use nym_mixnet_contract::directory::{COMMITMENT_KEY, Commitment, SCORES_KEY, STAKES_KEY, digest, encode_scores};
use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
use nym_mixnet_contract::selection::{Candidate, select_rewarded_set};
use nym_mixnet_contract::types::{
    EpochState, EpochTransition, NodeId, NymNode, RewardedSetParams, Rewarders, RoleAssignment,
};
use nym_node_requests::{
    Announcement, Exits, HostInformation, HostKeys, Roles, Signed, SignedDescription, SphinxPublicKey, Vpn, Websockets,
};
use nym_topology::{Asker, DescriptionList, Service, StakeTable, Topology};
use rand::Rng;
use rand::rngs::StdRng;
use serde_json::{Value, json};

const NYM: u128 = 1_000_000;
/// In NYM: the staking supply of 100 million over the 240 places.
pub const SATURATION: u64 = 416_666;
pub const MIN_PLEDGE: u64 = 100;
pub const HONEST_NODES: usize = 1000;
const PLACES: RewardedSetParams =
    RewardedSetParams { entry_gateways: 50, exit_gateways: 70, mixnodes: 120, standby: 0 };

pub struct Node {
    key: SigningKey,
    pub pledge: u64,
    /// What the adversary has delegated to it.
    pub delegated: u64,
    pub mixes: bool,
    pub is_gateway: bool,
    pub is_hostile: bool,
}

/// How the approved list describes a node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Listed {
    Truly,
    Omitted,
    /// By what it signed before it moved, in the last key rotation.
    Outdated,
    /// By its signed addresses and keys, with ports and services that the signers have made up.
    Shortened,
    /// Truly, but a hostile node signs its IPv4 address too, and the signers say that they have found that one there.
    Displaced,
}

/// What the signers approve for an epoch.
#[derive(Clone)]
pub struct Approval {
    pub roles: Vec<RoleAssignment>,
    pub scores: BTreeMap<NodeId, u8>,
    pub listed: BTreeMap<NodeId, Listed>,
}

pub struct Network<'e> {
    mixnet: Mixnet<'e, MultiTest>,
    signers: Vec<Addr>,
    pub nodes: BTreeMap<NodeId, Node>,
    /// Of a layer, and of entries and exits, as they were voted. 0 without a vote.
    floors: (u64, u64),
}

impl Node {
    pub fn stake(&self) -> u64 {
        (self.pledge + self.delegated).min(SATURATION)
    }

    pub fn can_serve(&self, service: Service) -> bool {
        if matches!(service, Service::Layer(_)) { self.mixes } else { self.is_gateway }
    }

    fn bond(&self) -> NymNode {
        NodeIdentity::from_seed(self.key.to_bytes()).node()
    }

    fn description(&self, node_id: NodeId, rotation_id: u32) -> Announcement {
        let ed25519_identity = self.key.verifying_key().to_bytes();
        let exit = Some(format!("{0}.{0}@{0}", bs58::encode(ed25519_identity).into_string()));
        let keys = HostKeys {
            ed25519_identity,
            x25519_sphinx: [9; 32],
            primary_x25519_sphinx_key: SphinxPublicKey { rotation_id, public_key: [9; 32] },
            pre_announced_x25519_sphinx_key: None,
            x25519_versioned_noise: None,
        };
        let is_gateway = self.is_gateway;
        let exits = Exits { network_requester: exit.clone(), ip_packet_router: exit, location: None };
        Announcement {
            // Nothing is sent to these addresses.
            host: HostInformation {
                ip_address: vec![ipv4(node_id), Ipv6Addr::from_bits((0xfd << 120) + u128::from(node_id)).into()],
                hostname: None,
                keys,
            },
            mix_port: 2789,
            websockets: Websockets { ws_port: 9100, wss_port: None },
            roles: Roles {
                mixnode_enabled: self.mixes,
                gateway_enabled: is_gateway,
                network_requester_enabled: is_gateway,
                ip_packet_router_enabled: is_gateway,
            },
            signed_at: 1,
            exits: if is_gateway { exits } else { Exits::default() },
            vpn: is_gateway.then(|| Vpn { is_exit: true, ..Vpn::default() }),
        }
    }
}

impl<'e> Network<'e> {
    /// Half of the nodes mix. Their stakes are log-normal with σ = 1.5, and capped at saturation they add up to the staking supply.
    pub fn new(engine: &'e mut MultiTest, rng: &mut StdRng) -> Self {
        let mut mixnet = Mixnet::deploy_with(engine, |message| {
            message.initial_rewarding_params.rewarded_set_params = PLACES;
            message.key_validity_in_epochs = Some(3);
        });
        let signers = mixnet.appoint_group(3, Rewarders::default());
        mixnet.require_approvals(true);
        let mut network = Self { mixnet, signers, nodes: BTreeMap::new(), floors: (0, 0) };
        let mut normal =
            || (-2.0 * (1.0 - rng.r#gen::<f64>()).ln()).sqrt() * (std::f64::consts::TAU * rng.r#gen::<f64>()).cos();
        let raw: Vec<f64> = (0..HONEST_NODES).map(|_| (1.5 * normal()).exp()).collect();
        let rescale = |scale: f64, _| scale * 240.0 / raw.iter().map(|one| (scale * one).min(1.0)).sum::<f64>();
        let scale = (0..50).fold(1.0, rescale) * SATURATION as f64;
        for (index, one) in raw.iter().enumerate() {
            #[allow(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "it is positive, and below 2^40"
            )]
            let pledge = ((scale * one) as u64).max(MIN_PLEDGE);
            network.bond(pledge, (index % 2 == 0, index % 2 == 1), false);
        }
        network
    }

    pub fn bond(&mut self, pledge: u64, (mixes, is_gateway): (bool, bool), is_hostile: bool) -> NodeId {
        let (node_id, mut seed) = (NodeId::try_from(self.nodes.len() + 1).unwrap(), [7; 32]);
        seed[..4].copy_from_slice(&node_id.to_be_bytes());
        let node = Node { key: SigningKey::from_bytes(&seed), pledge, delegated: 0, mixes, is_gateway, is_hostile };
        let (coin, cost_params) = (nym(u128::from(pledge) * NYM), usual_costs());
        let owner = self.mixnet.account(&format!("operator {node_id}"), coin.amount.u128());
        let owner_signature = NodeIdentity::from_seed(seed).sign_bond(0, &owner, &coin, &node.bond(), &cost_params);
        self.mixnet.takes(
            &owner,
            &ExecuteMsg::BondNymNode { node: node.bond(), cost_params, owner_signature },
            &[coin],
        );
        self.nodes.insert(node_id, node);
        node_id
    }

    /// The adversary's delegation becomes this amount with the next epoch. It is either made or withdrawn whole.
    pub fn set_delegation(&mut self, node_id: NodeId, amount: u64) {
        match std::mem::replace(&mut self.nodes.get_mut(&node_id).unwrap().delegated, amount) {
            before if before == amount => {}
            0 => drop(self.mixnet.delegate("adversary", node_id, u128::from(amount) * NYM)),
            _ => drop(self.mixnet.takes(&MultiTest::address("adversary"), &ExecuteMsg::Undelegate { node_id }, &[])),
        }
    }

    pub fn set_floors(&mut self, layer: u64, gateways: u64) {
        self.floors = (layer, gateways);
        let [layer, entry] = [layer, gateways].map(|floor| Uint128::new(u128::from(floor) * NYM));
        let (admin, message) = (self.mixnet.admin.clone(), ExecuteMsg::UpdateStakeFloors { layer, entry, exit: entry });
        self.mixnet.execute(&admin, &message, &[]).unwrap();
    }

    /// As `docs/protocol/hops.md` §1.1 states it. On a network of this size the base is below all floors.
    pub fn floor(&self, service: Service, approval: &Approval) -> u64 {
        let mut stakes = Vec::from_iter(self.nodes.values().map(Node::stake));
        stakes.sort_unstable_by(|one, other| other.cmp(one));
        let all: u64 = stakes.iter().sum();
        let richest = |count: usize| stakes[..count].iter().sum::<u64>();
        let typical = stakes[(0..stakes.len()).find(|index| 2 * richest(index + 1) >= all).unwrap()];
        let declines = |id: &NodeId| approval.listed[id] == Listed::Truly && !self.nodes[id].can_serve(service);
        let expected = all - all / 10 - self.stake(self.nodes.keys().copied().filter(declines));
        match (service, self.floors) {
            (Service::Layer(_), (0, _)) => ((all / 14).min(expected / 6) - 4 * typical).min(richest(15)),
            (Service::Layer(_), (layer, _)) => layer,
            (_, (_, 0)) => expected / 3 * 2 - typical,
            (_, (_, gateways)) => gateways,
        }
    }

    pub fn stake(&self, nodes: impl IntoIterator<Item = NodeId>) -> u64 {
        nodes.into_iter().map(|node_id| self.nodes[&node_id].stake()).sum()
    }

    /// What honest signers approve if they know that these nodes are down.
    pub fn honest_approval(&self, down: &BTreeSet<NodeId>, rng: &mut StdRng) -> Approval {
        let candidate = |(&node_id, node): (&NodeId, &Node)| Candidate {
            node_id,
            saturation: Decimal::from_ratio(node.stake(), SATURATION),
            performance: if down.contains(&node_id) { Percent::zero() } else { Percent::hundred() },
            entry_gateway: node.is_gateway,
            exit_gateway: node.is_gateway,
            mixnode: node.mixes,
        };
        Approval {
            roles: select_rewarded_set(&Vec::from_iter(self.nodes.iter().map(candidate)), &PLACES, rng),
            scores: self.nodes.keys().map(|node_id| (*node_id, if down.contains(node_id) { 0 } else { 100 })).collect(),
            listed: self.nodes.keys().map(|node_id| (*node_id, Listed::Truly)).collect(),
        }
    }

    /// Two of the three signers begin the next epoch, and a client reads it. If they `keep` the roles, they approve only the list,
    /// and `approval` is that of the last epoch.
    pub fn next_epoch(&mut self, approval: &Approval, keep: bool) -> Topology {
        let (transition, signers) = (self.transition(), self.signers[..2].to_vec());
        let (epoch, proposer) = (transition.epoch, signers[0].clone());
        let rotation = self.commitment().key_rotation.rotation_id(epoch + 1);
        let list = self.list(approval, rotation);
        self.send(&signers, &ExecuteMsg::ApproveDescriptions { epoch, hash: list.hash().into() });
        self.mixnet.engine.advance_to(transition.turns.iter().map(|turn| turn.from).max().unwrap());
        // Nobody is paid, so the stakes stay those of the books.
        let performances =
            vec![0; self.mixnet.ask::<Vec<(NodeId, Decimal)>>(&QueryMsg::GetWorkFactors {}).len()].into();
        let (sheet, height) = ("5e".repeat(32), transition.height);
        self.send(&signers[..1], &ExecuteMsg::ProposeEpoch { epoch, sheet, height, performances });
        self.send(&signers[1..], &ExecuteMsg::ApproveEpoch { epoch, proposer });
        while !matches!(self.transition().state, EpochState::RoleAssignment { .. }) {
            self.send(&signers[..1], &ExecuteMsg::AdvanceEpoch { epoch, limit: 1000 });
        }
        if keep {
            self.mixnet.wait(1);
            self.send(&signers[..1], &ExecuteMsg::AdvanceEpoch { epoch, limit: 1 });
        } else {
            let (roles, scores) = (approval.roles.clone(), encode_scores(&approval.scores).into());
            self.send(&signers, &ExecuteMsg::ApproveRoles { epoch, roles, scores });
        }

        let (commitment, bonds, scores) = (self.commitment(), self.bonds(), self.stored(SCORES_KEY));
        assert_eq!(commitment.interval.current_epoch_absolute_id(), epoch + 1);
        assert!(commitment.digest == digest(&bonds, &approval.roles, &scores));
        assert_eq!(commitment.descriptions, Some(list.hash().into()));
        let table = StakeTable::new(self.stored(STAKES_KEY)).unwrap();
        let (epoch, registry) =
            ((commitment.interval, commitment.key_rotation), (bonds, approval.roles.clone(), scores));
        list.resolve(epoch, registry, &table, &Asker::new("test", true))
    }

    fn list(&self, approval: &Approval, rotation: u32) -> DescriptionList {
        let (mut announced, mut unsigned) = (Vec::new(), BTreeMap::new());
        let mut displaced = approval.listed.iter().filter(|(_, listed)| **listed == Listed::Displaced);
        for (&node_id, node) in &self.nodes {
            let mut truth = node.description(node_id, rotation);
            let taken = (node.is_hostile && node.delegated == 0).then(|| displaced.next()).flatten();
            let answered_from = taken.map(|(victim, _)| ipv4(*victim));
            truth.host.ip_address.extend(answered_from);
            let said = match approval.listed[&node_id] {
                Listed::Omitted => continue,
                Listed::Truly | Listed::Displaced => SignedDescription::Whole(Signed::new(truth, &node.key)),
                Listed::Outdated => {
                    SignedDescription::Whole(Signed::new(node.description(node_id, rotation - 1), &node.key))
                }
                Listed::Shortened => {
                    let details: Value = json!({
                        "roles": truth.roles, "details": nym_node_requests::AuxiliaryDetails::default(),
                        "websockets": Websockets { ws_port: 1, wss_port: None },
                        "network_requester": truth.exits.network_requester.map(|own| format!("{0}.{0}@{1}", NodeIdentity::number(1).to_base58(), own.rsplit('@').next().unwrap())),
                    });
                    unsigned.insert(node_id, serde_json::from_value(details).unwrap());
                    SignedDescription::Host(Signed::new(truth.host, &node.key))
                }
            };
            announced.push(AnnouncedNode { node_id, said, answered_from, performance: Percent::hundred() });
        }
        DescriptionList::new(self.bonds(), announced, &unsigned)
    }

    fn bonds(&self) -> BTreeMap<NodeId, NymNode> {
        self.nodes.iter().map(|(node_id, node)| (*node_id, node.bond())).collect()
    }

    fn send(&mut self, senders: &[Addr], message: &ExecuteMsg) {
        for sender in senders {
            self.mixnet.execute(sender, message, &[]).unwrap();
        }
    }

    fn transition(&mut self) -> EpochTransition {
        self.mixnet.ask(&QueryMsg::GetEpochTransition {})
    }

    fn commitment(&mut self) -> Commitment {
        from_json(self.stored(COMMITMENT_KEY)).unwrap()
    }

    fn stored(&mut self, key: &[u8]) -> Vec<u8> {
        self.mixnet.engine.query_raw(&self.mixnet.contract.clone(), key).unwrap()
    }
}

fn ipv4(node_id: NodeId) -> IpAddr {
    (0x7f01_0000 + node_id).to_be_bytes().into()
}

impl Approval {
    /// The nodes that could be chosen for a service if all were described truly: those of a layer, or all gateways.
    pub fn members(&self, network: &Network, service: Service) -> Vec<NodeId> {
        match service {
            Service::Layer(layer) => self.roles[usize::from(layer) + 1].nodes.clone(),
            _ => network.nodes.iter().filter(|(_, node)| node.is_gateway).map(|(node_id, _)| *node_id).collect(),
        }
    }

    /// The mixnodes that have no place in a layer.
    pub fn spare_mixnodes(&self, network: &Network) -> Vec<NodeId> {
        let is_placed = |node_id: &NodeId| self.roles[2..5].iter().any(|role| role.nodes.contains(node_id));
        network.nodes.keys().copied().filter(|node_id| network.nodes[node_id].mixes && !is_placed(node_id)).collect()
    }
}
