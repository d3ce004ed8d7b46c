//! All answers about nodes and epochs at one moment.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use nym_api_requests::directory::{
    AnnouncedNode, BondType, DescribedNode, EntryDetails, HostInformation, KeyRotationInfo, ListMetadata,
    NodeAnnotation, NodeDescription, NodeList, NodeRole, NoiseDetails, Paged, SemiSkimmedNode, SemiSkimmedNodeV3,
    SkimmedNode, StakeSaturation, SupportedRoles,
};
use nym_api_requests::encoding::to_bincode;
use nym_contracts_common::Percent;
use nym_epochs::scores::Scores;
use nym_network::Network;
use nym_node_requests::{HostKeys, SignedDescription, USUAL_MIX_PORT};
use nym_topology::{DescriptionList, UnsignedDetails, packet_key};
use nyxd_client::mixnet::contract::types::NodeId;
use serde_json::json;
use time::OffsetDateTime;

use super::asking::Description;
use super::document::{Document, Encoded};
use super::lists::Lists;
use super::registry::Registry;
use super::scored::detailed_performance;

/// What a snapshot is made of.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Facts {
    pub(crate) registry: Arc<Registry>,
    pub(crate) approved: Option<DescriptionList>,
    pub(crate) described: BTreeMap<NodeId, Arc<Description>>,
    pub(crate) scores: Arc<Scores>,
}

/// The answers, by route. It never changes.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(super) facts: Facts,
    pub(crate) interval: Document,
    pub(crate) rewarding_params: Document,
    pub(crate) key_rotation: Document,
    pub(crate) rewarded_set: Document,
    pub(crate) bonded: Document,
    pub(crate) described: Document,
    /// The same as its first readers know it.
    pub(crate) described_v1: Document,
    /// What nodes have signed.
    pub(crate) announced: Document,
    pub(crate) gateway_features: Document,
    pub(crate) skimmed: Lists,
    pub(crate) semi_skimmed: Document,
    pub(crate) semi_skimmed_v3: Document,
    pub(crate) noise: Document,
    /// Unix seconds at which the chain was known to say so.
    pub(super) refreshed_at: i64,
    addresses: BTreeMap<IpAddr, NodeId>,
    /// Where nodes have answered.
    pub(super) taken: BTreeSet<IpAddr>,
    pub(super) own_list: std::sync::OnceLock<DescriptionList>,
}

impl Facts {
    pub(super) fn announced(&self) -> Vec<AnnouncedNode> {
        let announced = self.described.iter().map(|(node_id, said)| AnnouncedNode {
            node_id: *node_id,
            said: said.said.clone(),
            answered_from: said.answered_from,
            performance: self.scores.listing(*node_id).percent(),
        });
        announced.collect()
    }

    /// What the nodes with a short description say beyond it.
    pub(super) fn unsigned(&self) -> BTreeMap<NodeId, UnsignedDetails> {
        let short = self.described.iter().filter(|(_, said)| matches!(said.said, SignedDescription::Host(_)));
        short.map(|(id, said)| (*id, describe(*id, said, OffsetDateTime::UNIX_EPOCH).description.into())).collect()
    }
}

impl Snapshot {
    /// What is served of these facts from `now` on, in Unix seconds.
    pub(crate) fn new(facts: Facts, now: i64) -> Self {
        let Facts { registry, described, scores, .. } = &facts;
        let refreshed_at = OffsetDateTime::from_unix_timestamp(now).unwrap_or(OffsetDateTime::UNIX_EPOCH);
        let rotation = KeyRotationInfo::new(&registry.interval, registry.key_rotation);
        let metadata = ListMetadata {
            status: None,
            absolute_epoch_id: rotation.current_absolute_epoch_id,
            rotation_id: rotation.progress.current_key_rotation_id,
            refreshed_at,
        };
        let taken: BTreeSet<IpAddr> = described.values().filter_map(|said| said.answered_from).collect();
        let nodes: Vec<SemiSkimmedNode> = described
            .iter()
            .map(|(node_id, said)| {
                let role = registry.rewarded_set.role(*node_id);
                let mut node =
                    semi_skimmed(*node_id, said, role, metadata.rotation_id, scores.listing(*node_id).percent());
                node.basic.ip_addresses = said.own_addresses(&taken).collect();
                node
            })
            .filter(|node| !node.basic.ip_addresses.is_empty())
            .collect();
        let with_releases = nodes.iter().map(|node| SemiSkimmedNodeV3 {
            basic: node.basic.clone(),
            noise_key: node.x25519_noise_versioned_key,
            build_version: described[&node.basic.node_id].build.build_version.clone(),
            lp: None,
        });
        let noise = nodes.iter().filter_map(|SemiSkimmedNode { basic, x25519_noise_versioned_key: key }| {
            key.map(|key| NoiseDetails { key, mixnet_port: basic.mix_port, ip_addresses: basic.ip_addresses.clone() })
        });
        let features = described.values().filter_map(|said| said.features.as_ref());
        let described_nodes = described.iter().map(|(node_id, said)| describe(*node_id, said, refreshed_at));
        let described_nodes = Paged::whole(described_nodes.collect());
        let addresses = nodes.iter().flat_map(|node| {
            let addresses = node.basic.ip_addresses.iter();
            addresses.map(|address| (address.to_canonical(), node.basic.node_id))
        });
        Self {
            own_list: std::sync::OnceLock::new(),
            interval: Document::new(&registry.interval),
            rewarding_params: Document::new(&registry.rewarding_params),
            // Clients read it as a map, which bincode does not have.
            key_rotation: Document::json_only(&rotation),
            rewarded_set: Document::new(&registry.rewarded_set),
            bonded: Document::new(&Paged::whole(registry.nodes.iter().collect())),
            described: Document::new(&described_nodes),
            described_v1: without_later_members(&described_nodes),
            announced: Document::json_only(&Paged::whole(facts.announced())),
            gateway_features: Document::json_only(&Paged::whole(features.collect())),
            skimmed: Lists::new(nodes.iter().map(|node| node.basic.clone()).collect(), metadata, registry.interval),
            semi_skimmed_v3: Document::new(&NodeList { metadata, nodes: Paged::whole(with_releases.collect()) }),
            noise: Document::new(&Paged::whole(noise.collect())),
            refreshed_at: now,
            addresses: addresses.collect(),
            semi_skimmed: Document::new(&NodeList { metadata, nodes: Paged::whole(nodes) }),
            taken,
            facts,
        }
    }

    /// What the mixnet contract says.
    pub(crate) fn registry(&self) -> &Registry {
        &self.facts.registry
    }

    /// How near a node is to the stake beyond which it earns no more; `None` if it is not bonded.
    pub(crate) fn stake_saturation(&self, node_id: NodeId) -> Option<StakeSaturation> {
        let (stake, params) = (&self.registry().node(node_id)?.rewarding_details, &self.registry().rewarding_params);
        Some(StakeSaturation {
            saturation: stake.bond_saturation(params).ok()?,
            uncapped_saturation: stake.uncapped_saturation(params).ok()?,
            as_at: self.refreshed_at,
        })
    }

    /// The roles that nodes offer to fill.
    pub(crate) fn offers(&self) -> nym_epochs::Offers {
        let listed = self.facts.described.iter().filter(|(_, said)| self.address_of(said).is_some());
        listed.map(|(node_id, said)| (*node_id, SupportedRoles::new(said.roles))).collect()
    }

    /// What is thought of a node; `None` if it is not listed.
    pub(crate) fn annotation(&self, node_id: NodeId) -> Option<NodeAnnotation> {
        let said = self.facts.described.get(&node_id)?;
        Some(NodeAnnotation {
            last_24h_performance: self.facts.scores.listing(node_id).percent(),
            current_role: self.facts.registry.rewarded_set.role(node_id).assigned(),
            detailed_performance: detailed_performance(&self.facts.scores, node_id, said),
        })
    }

    /// The node that packets from an address come from.
    pub(crate) fn node_at(&self, address: IpAddr) -> Option<NodeId> {
        self.addresses.get(&address.to_canonical()).copied()
    }
}

/// Both versions of `network/details`.
#[derive(Debug)]
pub(crate) struct NetworkDetails {
    pub(crate) v1: Document,
    pub(crate) v2: Document,
}

/// The node of the chain is the network's: that of this service is nobody else's business.
pub(super) fn network_details(network: &Network) -> NetworkDetails {
    let details = network.public_details();
    let connected = details.first_endpoint().map(|endpoint| &endpoint.nyxd_url);
    let v2 = json!({
        "network_name": details.network_name,
        "chain_details": details.chain_details,
        "endpoints": details.endpoints,
        "contracts": details.contracts,
        "networking": {
            "nym_api_urls": details.nym_api_urls.as_deref().unwrap_or_default(),
            "nym_vpn_api_urls": details.nym_vpn_api_urls.as_deref().unwrap_or_default(),
            "dns_fallbacks": [],
        },
    });
    let document = |network| Document::json_only(&json!({ "connected_nyxd": connected, "network": network }));
    NetworkDetails { v1: document(json!(details)), v2: document(v2) }
}

pub(super) fn semi_skimmed(
    node_id: NodeId,
    said: &Description,
    role: NodeRole,
    rotation: u32,
    performance: Percent,
) -> SemiSkimmedNode {
    let (host, websockets, supported_roles) = (&said.host, &said.websockets, SupportedRoles::new(said.roles));
    let entry =
        EntryDetails { hostname: host.hostname.clone(), ws_port: websockets.ws_port, wss_port: websockets.wss_port };
    SemiSkimmedNode {
        basic: SkimmedNode {
            node_id,
            ed25519_identity_pubkey: host.keys.ed25519_identity,
            ip_addresses: host.ip_address.clone(),
            mix_port: said.details.announce_ports.mix_port.unwrap_or(USUAL_MIX_PORT),
            x25519_sphinx_pubkey: sphinx_key(&host.keys, rotation),
            role,
            supported_roles,
            entry: supported_roles.entry.then_some(entry),
            performance,
        },
        x25519_noise_versioned_key: host.keys.x25519_versioned_noise,
    }
}

/// The packet key of a rotation. The list has to have one, so it is an old one of those that do not tell the new.
fn sphinx_key(keys: &HostKeys, rotation: u32) -> [u8; 32] {
    packet_key(keys, rotation).unwrap_or(keys.primary_x25519_sphinx_key.public_key)
}

pub(super) fn describe(node_id: NodeId, said: &Description, last_polled: OffsetDateTime) -> DescribedNode {
    let HostInformation { ip_address, hostname, keys } = said.host.clone();
    DescribedNode {
        node_id,
        contract_node_type: BondType::NymNode,
        description: NodeDescription {
            last_polled,
            host_information: HostInformation { ip_address, hostname, keys: keys.into() },
            declared_role: SupportedRoles::new(said.roles),
            auxiliary_details: said.details.clone(),
            build_information: said.build.clone(),
            network_requester: said.network_requester.clone(),
            ip_packet_router: said.ip_packet_router.clone(),
            authenticator: said.authenticator.clone(),
            wireguard: said.wireguard.clone(),
            mixnet_websockets: said.websockets,
            lewes_protocol: said.lewes_protocol.clone(),
        },
    }
}

/// `/v1/nym-nodes/described`: without the last member of each description.
fn without_later_members(nodes: &Paged<DescribedNode>) -> Document {
    let mut json = json!(nodes);
    let described = json["data"].as_array_mut().into_iter().flatten();
    for description in described.filter_map(|node| node["description"].as_object_mut()) {
        description.remove("lewes_protocol");
    }
    // In bincode that member is a node's last bytes.
    let bincode = to_bincode(&(nodes.pagination, nodes.data.len())).and_then(|head| {
        nodes.data.iter().try_fold(head, |mut bytes, node| {
            bytes.extend(to_bincode(node)?);
            bytes.truncate(bytes.len() - to_bincode(&node.description.lewes_protocol)?.len());
            Ok(bytes)
        })
    });
    Document { bincode: bincode.ok().map(Encoded::new), ..Document::json_only(&json) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use std::time::Duration;

    use nym_api_requests::directory::RewardedSet;
    use nym_api_requests::encoding::from_bincode;
    use nym_node_requests::Roles;
    use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState};
    use serde_json::Value;

    use super::super::asking::tests::description;
    use super::super::{Ability, Form, Selection};
    use super::*;

    /// Node 1 mixes, 2 does so and has no role, 3 has clients, 4 can do both; 5 has a role and does not describe itself.
    fn facts() -> Facts {
        let parameters = r#"{"interval":{"reward_pool":"1","staking_supply":"1","staking_supply_scale_factor":"0.5",
            "epoch_reward_budget":"1","stake_saturation_point":"1","sybil_resistance":"0.3","active_set_work_factor":"10",
            "interval_pool_emission":"0.02"},"rewarded_set":{"entry_gateways":1,"exit_gateways":0,"mixnodes":3,"standby":0}}"#;
        let registry = Registry {
            stakes: None,
            // The second epoch of the second interval.
            interval: (0..4)
                .fold(Interval::beginning(3, Duration::from_secs(60), 0).unwrap(), |epoch, _| epoch.advanced()),
            key_rotation: KeyRotationState { validity_epochs: 2, initial_epoch_id: 0 },
            rewarding_params: serde_json::from_str(parameters).unwrap(),
            rewarded_set: RewardedSet {
                epoch_id: 4,
                entry_gateways: vec![3],
                layer1: vec![1],
                layer2: vec![4],
                layer3: vec![5],
                ..RewardedSet::default()
            },
            nodes: Vec::new(),
            scores: Vec::new(),
            commitment: Vec::new(),
        };
        let can = |mixnode_enabled, gateway_enabled| Roles { mixnode_enabled, gateway_enabled, ..Roles::default() };
        let described = [(1, can(true, false)), (2, can(true, false)), (3, can(false, true)), (4, can(true, true))];
        let described = described.map(|(id, roles)| (id.into(), Arc::new(description([id; 32], [7; 32], roles))));
        Facts { approved: None, registry: Arc::new(registry), described: described.into(), scores: Arc::default() }
    }

    fn read(document: &Document) -> (NodeList<SkimmedNode>, Vec<u32>) {
        let list: NodeList<SkimmedNode> = serde_json::from_slice(&document.json.bytes).unwrap();
        assert_eq!(from_bincode::<NodeList<SkimmedNode>>(&document.bincode.as_ref().unwrap().bytes).unwrap(), list);
        // Clients ask on until they have as many as are announced.
        assert_eq!(
            (list.nodes.pagination.total, list.nodes.pagination.size),
            (list.nodes.data.len(), list.nodes.data.len())
        );
        let ids = list.nodes.data.iter().map(|node| node.node_id).collect();
        (list, ids)
    }

    #[test]
    fn lists_hold_what_they_announce_and_agree_about_the_epoch() {
        let snapshot = Snapshot::new(facts(), 300);
        let list = |selection| read(&snapshot.skimmed.get(Form::V2, selection, None));
        let (all, ids) = list(Selection::All(Ability::Any));
        assert_eq!(ids, [1, 2, 3, 4]);
        assert_eq!(
            all.nodes.data.iter().map(|node| node.role).collect::<Vec<_>>(),
            [
                NodeRole::Mixnode { layer: 1 },
                NodeRole::Inactive,
                NodeRole::EntryGateway,
                NodeRole::Mixnode { layer: 2 }
            ]
        );
        assert!(all.nodes.data.iter().all(|node| node.performance == Percent::hundred()));
        let (mixnodes, ids) = list(Selection::Active(Ability::Mix));
        assert_eq!(ids, [1, 4]);
        let (gateways, ids) = list(Selection::All(Ability::Entry));
        assert_eq!(ids, [3, 4]);
        assert_eq!(mixnodes.metadata, gateways.metadata);
        assert_eq!((all.metadata.status, all.metadata.absolute_epoch_id, all.metadata.rotation_id), (None, 4, 2));
        assert_eq!(list(Selection::All(Ability::Mix)).1, [1, 2, 4]);
        assert!(list(Selection::All(Ability::Exit)).1.is_empty());
        assert_eq!(list(Selection::Active(Ability::Any)).1, [1, 3, 4]);
        let since = |epoch| read(&snapshot.skimmed.get(Form::V2, Selection::All(Ability::Entry), Some(epoch))).1;
        assert_eq!((since(1), since(4)), (vec![], vec![3, 4]), "epochs are counted within the interval there");

        let set: RewardedSet = serde_json::from_slice(&snapshot.rewarded_set.json.bytes).unwrap();
        let rotation: KeyRotationInfo = serde_json::from_slice(&snapshot.key_rotation.json.bytes).unwrap();
        assert_eq!((set.epoch_id, rotation.current_absolute_epoch_id), (4, 4));
        assert_eq!(snapshot.node_at("::ffff:203.0.113.3".parse().unwrap()), Some(3));
        let described: Value = serde_json::from_slice(&snapshot.described_v1.json.bytes).unwrap();
        assert!(described["data"][3]["description"].get("lewes_protocol").is_none());
        let described: Paged<DescribedNode> = serde_json::from_slice(&snapshot.described.json.bytes).unwrap();
        assert_eq!(described.data.len(), 4);

        let annotation = serde_json::to_string(&snapshot.annotation(4)).unwrap();
        let form = concat!(
            r#"{"last_24h_performance":"1","current_role":"layer2","detailed_performance":{"performance_score":1.0,"#,
            r#""routing_score":{"score":1.0},"config_score":{"score":1.0,"versions_behind":null,"#,
            r#""self_described_api_available":true,"accepted_terms_and_conditions":false,"runs_nym_node_binary":true}}}"#
        );
        assert_eq!(annotation, form);
        assert_eq!(snapshot.annotation(5), None);
    }

    #[test]
    fn who_names_anothers_address_is_neither_tested_there_nor_chosen() {
        let mut facts = facts();
        let [victim, own] = [1, 2].map(|last| IpAddr::from([203, 0, 113, last]));
        for (node_id, answered_from, named) in
            [(1, victim, vec![victim]), (2, own, vec![victim]), (3, own, vec![victim, own])]
        {
            let said = Arc::make_mut(facts.described.get_mut(&node_id).unwrap());
            (said.answered_from, said.host.ip_address) = (Some(answered_from), named);
        }
        let snapshot = Snapshot::new(facts, 0);
        let tested = [1, 2, 3].map(|node_id| snapshot.address_of(snapshot.description(node_id).unwrap()));
        assert_eq!(tested, [Some(victim), None, Some(own)]);
        assert!(snapshot.offers().into_keys().eq([1, 3, 4]));
    }

    #[test]
    fn a_packet_key_that_differs_from_the_approved_one_is_noticed() {
        let identity = ed25519_dalek::SigningKey::from_bytes(&[1; 32]);
        let with_key = |key| {
            let mut node = description(identity.verifying_key().to_bytes(), [key; 32], Roles::default());
            node.said = nym_node_requests::SignedDescription::Host(nym_node_requests::Signed::new(
                node.host.clone(),
                &identity,
            ));
            node
        };
        let bond = serde_json::from_str(r#"{"host":"","identity_key":""}"#).unwrap();
        let node =
            AnnouncedNode { node_id: 1, said: with_key(7).said, answered_from: None, performance: Percent::hundred() };
        let approved = Some(DescriptionList::new([(1, bond)].into(), vec![node], &BTreeMap::new()));
        let snapshot = Snapshot::new(Facts { approved, ..facts() }, 0);
        let differs = |(node_id, key)| snapshot.has_approved_other_key(node_id, &with_key(key), 2);
        assert_eq!([(1, 7), (1, 8), (2, 8)].map(differs), [false, true, false]);
    }

    #[test]
    fn packets_are_made_for_the_key_of_this_rotation() {
        let key = |rotation_id| nym_node_requests::SphinxPublicKey {
            rotation_id,
            public_key: [u8::try_from(rotation_id % 100).unwrap(); 32],
        };
        let mut keys = description([1; 32], [7; 32], Roles::default()).host.keys;
        for (current, next, chosen) in
            [(12, None, 12), (11, Some(12), 12), (11, None, 11), (12, Some(13), 12), (u32::MAX, Some(12), u32::MAX)]
        {
            (keys.primary_x25519_sphinx_key, keys.pre_announced_x25519_sphinx_key) = (key(current), next.map(key));
            assert_eq!(sphinx_key(&keys, 12), key(chosen).public_key);
        }
    }
}
