//! What nodes have signed of themselves, whoever passed it on.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::StreamExt;
use nym_api_requests::directory::{AnnouncedNode, EntryDetails, NodeRole, SupportedRoles};
use nym_contracts_common::Percent;
use nym_node_requests::{Announcement, Roles, SignedDescription};
use nyxd_client::mixnet::contract::directory::decode_scores;
use nyxd_client::mixnet::contract::types::{NodeId, NymNode};
use tokio::time::Instant;

use crate::asking::identity;
use crate::body::{List, percent};
use crate::chain::Registry;
use crate::topology::{Node, packet_key};
use crate::{Asker, AskingError, UnsignedDetails};

/// Nodes that are asked at the same time, and at one reading.
const AT_ONCE: usize = 64;
const MOST_ASKED: usize = 1000;
/// For all of them together.
const PATIENCE: Duration = Duration::from_secs(15);
/// Until a node that has answered with a short description is asked again, unless a server says something else of it.
const REST: Duration = Duration::from_secs(3600);
/// The same for one that has failed to, twice in a row.
const SHORT_REST: Duration = Duration::from_secs(300);

/// Questions of all followers of the process. A localnet has hundreds of them, which would use up its file descriptors.
static PLACES: tokio::sync::Semaphore = tokio::sync::Semaphore::const_new(8 * AT_ONCE);

/// The last word of each node.
#[derive(Debug, Default)]
pub(crate) struct Descriptions {
    said: BTreeMap<NodeId, (SignedDescription, Announcement)>,
    asked: HashMap<NodeId, Question>,
    /// Of nodes with a short description: what they have said here, or else what most servers say.
    pub(crate) unsigned: BTreeMap<NodeId, UnsignedDetails>,
    /// The nodes for which no majority of the servers says the same.
    disputed: BTreeSet<NodeId>,
    /// What each nym-api adds: where nodes answer, and how well they work.
    hints: Vec<HashMap<NodeId, (Option<IpAddr>, Percent)>>,
    /// The nodes for which the servers have different keys, or which only one of them describes. They are left out.
    pub(crate) excluded: BTreeSet<NodeId>,
    /// The rotation that the chain is in, as far as that is known.
    pub(crate) current: Option<u32>,
}

/// The last one to a node.
#[derive(Debug)]
struct Question {
    rotation: u32,
    has_failed: bool,
    /// No other follows before, unless the rotation changes.
    rest_until: Instant,
}

impl Descriptions {
    /// Exactly those of one list.
    pub(crate) fn of(list: &List, registry: &Registry, asker: &Asker) -> Self {
        let mut descriptions = Self::default();
        descriptions.take(std::slice::from_ref(list), registry, asker);
        descriptions
    }

    /// What was said, to be kept.
    pub(crate) fn signed(&self) -> BTreeMap<NodeId, SignedDescription> {
        let usable = self.said.iter().filter(|(node_id, _)| !self.excluded.contains(node_id));
        usable.map(|(node_id, (said, _))| (*node_id, said.clone())).collect()
    }

    /// The same for a gateway to pass on.
    pub(crate) fn announced(&self) -> Vec<AnnouncedNode> {
        let announced = |(&node_id, (said, _)): (&NodeId, &(SignedDescription, _))| AnnouncedNode {
            node_id,
            said: said.clone(),
            answered_from: self.hints(node_id).find_map(|(from, _)| *from),
            performance: self.hinted_performance(node_id),
        };
        self.said.iter().map(announced).collect()
    }

    /// What a node has signed that it does, if clients can rely on reaching it as it is listed. They cannot if its ports and
    /// services are the servers' word, if its key is out of date, or if the servers have given its IPv4 addresses to other nodes.
    pub(crate) fn confirmed_roles(&self, node: &Node) -> Option<Roles> {
        let (said, announcement) = self.said.get(&node.node_id)?;
        let has_ipv4 = |addresses: &[IpAddr]| addresses.iter().any(|address| address.to_canonical().is_ipv4());
        let is_confirmed = matches!(said, SignedDescription::Whole(_))
            && node.packet_key.is_some()
            && has_ipv4(&node.ip_addresses) == has_ipv4(&announcement.host.ip_address);
        is_confirmed.then_some(announcement.roles)
    }

    /// Whether a node has signed its ports and services.
    pub(crate) fn is_whole(&self, node_id: NodeId) -> bool {
        matches!(self.said.get(&node_id), Some((SignedDescription::Whole(_), _)))
    }

    /// How many of these nodes are known by addresses and keys only.
    pub(crate) fn count_short(&self, nodes: &BTreeSet<NodeId>) -> usize {
        nodes.iter().filter(|node_id| matches!(self.said.get(node_id), Some((SignedDescription::Host(_), _)))).count()
    }

    /// For how many of these nodes the servers disagree about ports or services.
    pub(crate) fn count_disputed(&self, nodes: &BTreeSet<NodeId>) -> usize {
        nodes.intersection(&self.disputed).count()
    }

    /// Whether something unsigned rests on the word of one of so many servers, or of no majority. A server could otherwise pass any
    /// node off as upstream's, and name its own exits in that node's place.
    pub(crate) fn needs_another_server(&self, servers: usize) -> bool {
        servers < 2 && !self.unsigned.is_empty() || !self.disputed.is_empty()
    }

    /// Drops the descriptions that none of these servers has, for nodes that one of them describes. A description that was made
    /// for this client would otherwise outrank the public one.
    pub(crate) fn forget_unserved(&mut self, served: &[List], registry: &Registry, asker: &Asker) {
        let mut current = Self { current: self.current, ..Self::default() };
        let offered = || served.iter().flat_map(|list| &list.announced);
        let is_known =
            |node: &&AnnouncedNode| self.said.get(&node.node_id).is_some_and(|(known, _)| *known == node.said);
        let confirmed: BTreeSet<_> = offered().filter(is_known).map(|node| node.node_id).collect();
        for node in
            offered().filter(|node| !confirmed.contains(&node.node_id)).take(served.len() * registry.bonds.len())
        {
            if let Some(bond) = registry.bonds.get(&node.node_id) {
                current.learn(node.node_id, bond, &node.said, false, asker);
            }
        }
        self.said.extend(current.said);
    }

    /// Takes lists of servers. What is not signed by a bonded identity, or older than what is known, is passed over.
    pub(crate) fn take(&mut self, served: &[List], registry: &Registry, asker: &Asker) {
        // A bond can change its identity.
        let identity_of = |node_id: &NodeId| identity(&registry.bonds.get(node_id)?.identity_key);
        self.said.retain(|node_id, (_, said)| identity_of(node_id) == Some(said.host.keys.ed25519_identity));
        self.asked.retain(|node_id, _| registry.bonds.contains_key(node_id));
        // One entry of each node: a list shall not cost more signatures than there are nodes.
        let lists: Vec<HashMap<_, _>> =
            served.iter().map(|list| list.announced.iter().map(|node| (node.node_id, node)).collect()).collect();
        if lists.iter().any(|list| !list.is_empty()) {
            let hint = |node: &AnnouncedNode| (node.answered_from.map(|ip| ip.to_canonical()), node.performance);
            self.hints = lists.iter().map(|list| list.iter().map(|(id, node)| (*id, hint(node))).collect()).collect();
        }
        for (node_id, bond) in &registry.bonds {
            let offered = || lists.iter().filter_map(|list| list.get(node_id)).map(|node| &node.said);
            for said in offered() {
                let is_withdrawn = self.said.get(node_id).is_some_and(|(known, _)| offered().all(|said| said != known));
                if self.learn(*node_id, bond, said, is_withdrawn, asker) {
                    self.doubt(*node_id);
                }
            }
        }
        self.take_unsigned(served);
    }

    /// Takes for each node with a short description what most servers say of it, and in a tie what the first one says.
    fn take_unsigned(&mut self, served: &[List]) {
        let short = self.said.iter().filter(|(_, (said, _))| matches!(said, SignedDescription::Host(_)));
        let short: BTreeSet<NodeId> = short.map(|(node_id, _)| *node_id).collect();
        self.unsigned.retain(|node_id, _| short.contains(node_id));
        self.disputed.clear();
        for node_id in short {
            let votes: Vec<_> = served.iter().filter_map(|list| list.unsigned.get(&node_id)).collect();
            let count = |vote: &UnsignedDetails| votes.iter().filter(|other| **other == vote).count();
            let Some(winner) = votes.iter().copied().rev().max_by_key(|vote| count(vote)) else { continue };
            if 2 * count(winner) <= votes.len() {
                self.disputed.insert(node_id);
            }
            if self.unsigned.insert(node_id, winner.clone()).as_ref() != Some(winner) {
                self.doubt(node_id);
            }
        }
    }

    /// A server has overruled what a node said here, so the node is due to be asked again.
    fn doubt(&mut self, node_id: NodeId) {
        if self.asked.get(&node_id).is_some_and(|last| !last.has_failed) {
            self.asked.remove(&node_id);
        }
    }

    /// Returns whether `said` counts from now on. A short description has no date, so between it and another one with the same
    /// packet keys it decides whether the known one `is_withdrawn`: no source has it any more.
    pub(crate) fn learn(
        &mut self,
        node_id: NodeId,
        bond: &NymNode,
        said: &SignedDescription,
        is_withdrawn: bool,
        asker: &Asker,
    ) -> bool {
        let known = self.said.get(&node_id);
        if known.is_some_and(|(known, _)| known == said) {
            return false;
        }
        let new = asker.verified(said, &bond.identity_key);
        let Ok(new) = new.inspect_err(|error| tracing::debug!(node_id, %error, "rejected a node's description")) else {
            return false;
        };
        let counts = known.is_none_or(|(_, known)| {
            let (known, new) = (rank(known, self.current), rank(&new, self.current));
            known < new || is_withdrawn && known.0 == new.0 && matches!(said, SignedDescription::Host(_))
        });
        if counts {
            self.said.insert(node_id, (said.clone(), new));
        }
        counts
    }

    /// Asks those themselves of whom no nym-api has everything: first those that have a role, then whoever has been due for longest.
    pub(crate) async fn complete(&mut self, registry: &Registry, rotation: u32, asker: &Asker) {
        self.complete_until(tokio::time::sleep(PATIENCE), registry, rotation, asker).await;
    }

    async fn complete_until(
        &mut self,
        end: impl Future<Output = ()>,
        registry: &Registry,
        rotation: u32,
        asker: &Asker,
    ) {
        let now = Instant::now();
        let mut missing = self.missing(registry, rotation, now);
        let ask = |&(node_id, bond)| async move {
            let _place = PLACES.acquire().await;
            (node_id, Asker::patiently(ask(asker, bond)).await)
        };
        let mut questions = missing.iter().map(ask).collect::<Vec<_>>().into_iter();
        let answers = futures::stream::iter(&mut questions).buffer_unordered(AT_ONCE).take_until(end);
        let mut answers: HashMap<_, _> = answers.collect().await;
        // A question that the end has cut off has failed: else hosts that stall would take all places at every reading.
        missing.truncate(missing.len() - questions.len());
        for (node_id, bond) in missing {
            let answer = answers.remove(&node_id).unwrap_or(Err(AskingError::Slow));
            let has_failed = answer.is_err();
            let rest = match answer {
                Ok((said, unsigned)) => {
                    self.learn(node_id, bond, &said, true, asker);
                    match unsigned {
                        Some(unsigned) => self.unsigned.insert(node_id, unsigned),
                        None => self.unsigned.remove(&node_id),
                    };
                    // One that has not heard of the rotation yet will tell its key in a moment.
                    if self.has_key(&node_id, rotation) { REST } else { Duration::ZERO }
                }
                Err(error) => {
                    tracing::debug!(node_id, %error, "cannot fetch a node's description");
                    // One that was just restarting shall not be without packets for minutes.
                    if self.has_failed(node_id, rotation) { SHORT_REST } else { Duration::ZERO }
                }
            };
            self.asked.insert(node_id, Question { rotation, has_failed, rest_until: now + rest });
        }
    }

    /// Whom to ask, in this order.
    fn missing<'a>(&self, registry: &'a Registry, rotation: u32, now: Instant) -> Vec<(NodeId, &'a NymNode)> {
        let is_whole = |node_id| matches!(self.said.get(&node_id), Some((SignedDescription::Whole(_), _)));
        let is_known = |node_id| is_whole(node_id) && self.has_key(&node_id, rotation);
        let due = |node_id| self.last_question(node_id, rotation).map(|last| last.rest_until);
        let may_rest = |node_id| due(node_id).is_some_and(|due| now < due);
        let bonds = registry.bonds.iter().map(|(node_id, bond)| (*node_id, bond));
        let mut missing: Vec<_> = bonds.filter(|(node_id, _)| !is_known(*node_id) && !may_rest(*node_id)).collect();
        // By turns, whatever they have answered: hosts that are slow on purpose shall keep nobody from being asked.
        missing.sort_by_key(|(node_id, _)| (!registry.roles.contains_key(node_id), due(*node_id)));
        missing.truncate(MOST_ASKED);
        missing
    }

    fn last_question(&self, node_id: NodeId, rotation: u32) -> Option<&Question> {
        self.asked.get(&node_id).filter(|last| last.rotation == rotation)
    }

    fn has_failed(&self, node_id: NodeId, rotation: u32) -> bool {
        self.last_question(node_id, rotation).is_some_and(|last| last.has_failed)
    }

    fn has_key(&self, node_id: &NodeId, rotation: u32) -> bool {
        self.said.get(node_id).is_some_and(|(_, said)| packet_key(&said.host.keys, rotation).is_some())
    }

    /// The nodes that say where they are.
    pub(crate) fn nodes(&self, registry: &Registry, rotation: u32) -> Vec<Node> {
        let mut nodes: Vec<_> =
            self.said.iter().map(|(node_id, (_, said))| self.node(*node_id, said, registry, rotation)).collect();
        let scores = decode_scores(&registry.scores);
        let mut sorted: Vec<_> = scores.values().copied().collect();
        sorted.sort_unstable();
        // Approved scores replace the hints. A node that was bonded since gets the median.
        if let Some(median) = sorted.get(sorted.len() / 2) {
            nodes.iter_mut().for_each(|node| node.performance = percent(*scores.get(&node.node_id).unwrap_or(median)));
        }
        // A node may sign that it is where another one is, and would have that one's links made with its own key. So a place belongs
        // to the node that most nym-apis have found there, and to the one that was bonded first where they do not tell.
        let mut owners: HashMap<SocketAddr, (usize, Reverse<NodeId>)> = HashMap::new();
        let claim = |node: &Node, address: SocketAddr| {
            let found = self.hints(node.node_id).filter(|(from, _)| *from == Some(address.ip()));
            (found.count(), Reverse(node.node_id))
        };
        for node in &nodes {
            for address in node.mix_addresses() {
                let owner = owners.entry(address).or_insert_with(|| claim(node, address));
                *owner = claim(node, address).max(*owner);
            }
        }
        for node in &mut nodes {
            let (node_id, port) = (node.node_id, node.mix_port);
            node.ip_addresses.retain(|ip| owners[&SocketAddr::new(ip.to_canonical(), port)].1.0 == node_id);
        }
        nodes.retain(|node| !node.ip_addresses.is_empty() && !self.excluded.contains(&node.node_id));
        nodes
    }

    /// The rotation that most nodes with a role say is current: how the network goes on while the chain cannot be reached.
    pub(crate) fn rotation(&self, registry: &Registry) -> Option<u32> {
        let said = registry.roles.keys().filter_map(|node_id| self.said.get(node_id));
        let current = said.map(|(_, said)| said.host.keys.primary_x25519_sphinx_key.rotation_id);
        let mut current: Vec<_> = current.filter(|rotation| *rotation != u32::MAX).collect();
        current.sort_unstable();
        current.get(current.len().saturating_sub(1) / 2).copied()
    }

    fn hints(&self, node_id: NodeId) -> impl Iterator<Item = &(Option<IpAddr>, Percent)> {
        self.hints.iter().filter_map(move |hints| hints.get(&node_id))
    }

    fn hinted_performance(&self, node_id: NodeId) -> Percent {
        let mut performances: Vec<_> = self.hints(node_id).map(|(_, performance)| *performance).collect();
        performances.sort_unstable();
        performances.get(performances.len() / 2).copied().unwrap_or(Percent::hundred())
    }

    fn node(&self, node_id: NodeId, said: &Announcement, registry: &Registry, rotation: u32) -> Node {
        let is_short = matches!(self.said.get(&node_id), Some((SignedDescription::Host(_), _)));
        let completed = self.unsigned.get(&node_id).filter(|_| is_short).map(|unsigned| unsigned.complete(said));
        let said = completed.as_ref().unwrap_or(said);
        let (host, role) = (&said.host, registry.roles.get(&node_id));
        let role = role.map_or(NodeRole::Inactive, |role| NodeRole::from(*role));
        let mut supported_roles = SupportedRoles::new(said.roles);
        // Upstream's nodes do not sign what they are able to do, but the chain knows what they are used for.
        supported_roles.entry |= matches!(role, NodeRole::EntryGateway | NodeRole::ExitGateway);
        supported_roles.mixnode |= matches!(role, NodeRole::Mixnode { .. });
        let (ws_port, wss_port) = (said.websockets.ws_port, said.websockets.wss_port);
        Node {
            node_id,
            identity: host.keys.ed25519_identity,
            role,
            supported_roles,
            ip_addresses: host.ip_address.clone(),
            mix_port: said.mix_port,
            packet_key: packet_key(&host.keys, rotation),
            next_packet_key: packet_key(&host.keys, rotation.saturating_add(1)),
            noise_key: host.keys.x25519_versioned_noise,
            entry: supported_roles.entry.then(|| EntryDetails { hostname: host.hostname.clone(), ws_port, wss_port }),
            exits: said.exits.clone(),
            vpn: said.vpn.clone(),
            performance: self.hinted_performance(node_id),
        }
    }
}

async fn ask(asker: &Asker, bond: &NymNode) -> Result<(SignedDescription, Option<UnsignedDetails>), AskingError> {
    let found = asker.find(bond).await?;
    let (said, announcement) = asker.signed(&found, &bond.identity_key).await?;
    let unsigned = match said {
        SignedDescription::Host(_) => {
            Some(asker.unsigned(&found.base, &announcement.host.keys.ed25519_identity).await?)
        }
        SignedDescription::Whole(_) => None,
    };
    Ok((said, unsigned))
}

/// Which of two descriptions counts: the one with the later packet key, whatever a wrong clock has made of the time, then the later.
/// Keys far beyond the `current` rotation come from a node that was misled, and must not outrank what it says afterwards.
fn rank(said: &Announcement, current: Option<u32>) -> (u32, u64) {
    let keys = &said.host.keys;
    let newest = keys.pre_announced_x25519_sphinx_key.unwrap_or(keys.primary_x25519_sphinx_key).rotation_id;
    let furthest = current.map_or(u32::MAX, |current| current.saturating_add(2));
    // A key for every rotation comes from before there were any.
    (newest.checked_add(1).filter(|_| newest <= furthest).unwrap_or(0), said.signed_at)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use ed25519_dalek::SigningKey;
    use nym_node_requests::{HostInformation, HostKeys, Roles, Signed, SphinxPublicKey, Websockets};
    use nyxd_client::mixnet::contract::types::{Interval, KeyRotationState, Role};
    use tokio::net::TcpListener;

    use super::*;
    use crate::chain::Epoch;

    fn key(node_id: NodeId) -> SigningKey {
        SigningKey::from_bytes(&[u8::try_from(node_id).unwrap(); 32])
    }

    /// Nodes 1 to 3 are bonded, and 1 mixes.
    fn registry() -> Registry {
        let bond = |node_id| {
            let identity_key = bs58::encode(key(node_id).verifying_key()).into_string();
            (node_id, NymNode { host: "node.example".into(), custom_http_port: None, identity_key })
        };
        let interval = Interval::beginning(720, Duration::from_secs(3600), 0).unwrap();
        let key_rotation = KeyRotationState { validity_epochs: 24, initial_epoch_id: 0 };
        let roles = BTreeMap::from([(1, Role::Layer1)]);
        let committed = crate::body::Committed { bonds: [1, 2, 3].map(bond).into(), ..Default::default() };
        Registry { roles, ..Registry::new(Epoch { interval, key_rotation }, committed) }
    }

    async fn bonded_at_a_listener(nodes: NodeId) -> (TcpListener, Registry) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let custom_http_port = Some(listener.local_addr().unwrap().port());
        let bond = NymNode { host: "127.0.0.1".into(), custom_http_port, identity_key: String::new() };
        (listener, Registry { bonds: (1..=nodes).map(|node_id| (node_id, bond.clone())).collect(), ..registry() })
    }

    /// What a node says at a time: its address is that of another, and its packet key that of a rotation.
    fn said(node_id: NodeId, at: NodeId, rotation_id: u32, signed_at: u64) -> SignedDescription {
        let public_key = [u8::try_from(signed_at).unwrap(); 32];
        let keys = HostKeys {
            ed25519_identity: key(node_id).verifying_key().to_bytes(),
            x25519_sphinx: public_key,
            primary_x25519_sphinx_key: SphinxPublicKey { rotation_id, public_key },
            pre_announced_x25519_sphinx_key: None,
            x25519_versioned_noise: None,
        };
        let host = HostInformation { ip_address: vec![address(at)], hostname: None, keys };
        let (websockets, roles) = (Websockets { ws_port: 9000, wss_port: None }, Roles::default());
        let announcement =
            Announcement { host, mix_port: 1789, websockets, roles, signed_at, exits: Default::default(), vpn: None };
        SignedDescription::Whole(Signed::new(announcement, &key(node_id)))
    }

    fn address(node_id: NodeId) -> IpAddr {
        [203, 0, 113, u8::try_from(node_id).unwrap()].into()
    }

    fn listed(node_id: NodeId, said: SignedDescription, found_at: NodeId, percent: u64) -> AnnouncedNode {
        let performance = Percent::from_percentage_value(percent).unwrap();
        AnnouncedNode { node_id, said, answered_from: Some(address(found_at)), performance }
    }

    fn served(announced: Vec<AnnouncedNode>) -> List {
        List { announced, ..List::default() }
    }

    /// An upstream node's list entry, at 203.0.113.`at` with this port.
    fn upstream(at: u8, mix_port: u16) -> List {
        let SignedDescription::Whole(whole) = said(1, at.into(), 0, 0) else { panic!("it is short") };
        let short = SignedDescription::Host(Signed::new(whole.data.host, &key(1)));
        let unsigned = serde_json::json!({
            "roles": { "mixnode_enabled": false, "gateway_enabled": true,
                "network_requester_enabled": true, "ip_packet_router_enabled": false },
            "details": { "location": "CH", "announce_ports": { "verloc_port": null, "mix_port": mix_port },
                "accepted_operator_terms_and_conditions": true },
            "websockets": { "ws_port": 9100, "wss_port": 9101 },
            "network_requester": "a.b@c",
        });
        List {
            unsigned: [(1, serde_json::from_value(unsigned).unwrap())].into(),
            ..served(vec![listed(1, short, at.into(), 100)])
        }
    }

    #[test]
    fn an_upstream_node_has_the_ports_and_services_that_most_servers_report() {
        let (mut known, asker) = (Descriptions::default(), Asker::new("test", false));
        let without_roles = Registry { roles: BTreeMap::new(), ..registry() };
        known.take(&[upstream(1, 1801), upstream(1, 22)], &without_roles, &asker);
        assert_eq!((known.nodes(&without_roles, 0)[0].mix_port, known.count_disputed(&[1].into())), (1801, 1));
        assert!(known.needs_another_server(2));
        known.take(&[upstream(1, 1800), upstream(1, 1800), upstream(1, 22)], &without_roles, &asker);
        let node = known.nodes(&without_roles, 0).remove(0);
        assert_eq!((node.mix_port, known.count_disputed(&[1].into())), (1800, 0));
        assert!(known.needs_another_server(1) && !known.needs_another_server(3));
        assert_eq!(node.entry.map(|entry| (entry.ws_port, entry.wss_port)), Some((9100, Some(9101))));
        assert_eq!(node.exits.network_requester.as_deref(), Some("a.b@c"));
    }

    #[test]
    fn a_move_or_a_return_to_upstream_counts_once_no_server_has_the_earlier_description() {
        let (mut known, asker) = (Descriptions::default(), Asker::new("test", false));
        let ours = || served(vec![listed(1, said(1, 3, 0, 10), 3, 100)]);
        for (lists, expected) in [
            (vec![upstream(1, 1800)], 1),
            (vec![upstream(2, 1800), upstream(1, 1800)], 1),
            (vec![upstream(2, 1800)], 2),
            (vec![ours(), upstream(2, 1800)], 3),
            (vec![upstream(2, 1800), ours()], 3),
            (vec![], 3),
            (vec![upstream(2, 1800)], 2),
        ] {
            known.take(&lists, &registry(), &asker);
            let node = known.nodes(&registry(), 0).remove(0);
            assert_eq!((node.ip_addresses[0], node.mix_port == 1800), (address(expected), expected != 3));
        }
    }

    fn known(lists: &[Vec<AnnouncedNode>]) -> Descriptions {
        let mut known = Descriptions::default();
        for list in lists {
            known.take(&[served(list.clone())], &registry(), &Asker::new("test", false));
        }
        known
    }

    #[test]
    fn old_and_foreign_words_do_not_count() {
        let list = |said| vec![listed(1, said, 1, 100)];
        let (old, new, next) = (said(1, 1, 0, 10), said(1, 1, 0, 20), said(1, 1, 1, 5));
        for order in [[old.clone(), new.clone()], [new.clone(), old.clone()]] {
            assert_eq!(known(&order.map(list)).signed(), [(1, new.clone())].into());
        }
        // Whoever has put its clock right says the time of before, and has a newer key.
        assert_eq!(known(&[list(new.clone()), list(next.clone())]).signed(), [(1, next)].into());
        // Of another node, of nobody, and of a node that is not bonded.
        for forged in [said(2, 1, 0, 30), said(9, 1, 0, 30)] {
            assert_eq!(known(&[list(new.clone()), list(forged)]).signed(), [(1, new.clone())].into());
        }
        assert!(known(&[vec![listed(9, said(9, 9, 0, 30), 9, 100)]]).signed().is_empty());
    }

    #[test]
    fn a_key_from_the_far_future_does_not_outrank_the_current_one() {
        let mut known = Descriptions { current: Some(4), ..Descriptions::default() };
        for said in [said(1, 1, 900, 10), said(1, 1, 4, 20), said(1, 1, 900, 10)] {
            known.take(&[served(vec![listed(1, said, 1, 100)])], &registry(), &Asker::new("test", false));
        }
        assert_eq!(known.nodes(&registry(), 4)[0].packet_key, Some([20; 32]));
    }

    #[test]
    fn approved_scores_replace_what_a_server_says() {
        let known = known(&[vec![listed(1, said(1, 1, 0, 1), 1, 0), listed(2, said(2, 2, 0, 1), 2, 100)]]);
        let nodes = known.nodes(&Registry { scores: vec![1, 90, 2, 70], ..registry() }, 0);
        assert!(nodes.iter().map(|node| node.performance).eq([90, 90].map(percent)), "node 2 gets the median");
    }

    #[test]
    fn a_place_belongs_to_the_node_that_is_found_there() {
        // Node 1 says that it is where node 2 is, and one nym-api of three supports it; another thinks badly of node 2.
        let honest = || vec![listed(1, said(1, 2, 0, 1), 1, 100), listed(2, said(2, 2, 0, 1), 2, 90)];
        let bribed = vec![listed(1, said(1, 2, 0, 1), 2, 100), listed(2, said(2, 2, 0, 1), 3, 0)];
        let mut known = Descriptions::default();
        known.take(&[honest(), bribed, honest()].map(served), &registry(), &Asker::new("test", false));
        let nodes = known.nodes(&registry(), 0);
        let [node] = &nodes[..] else { panic!("{nodes:?}") };
        assert_eq!((node.node_id, node.performance), (2, Percent::from_percentage_value(90).unwrap()));
    }

    #[tokio::test]
    async fn a_node_that_fails_to_answer_is_asked_once_more_and_then_left_alone() {
        let (listener, registry) = bonded_at_a_listener(1).await;
        let (mut known, asker) = (Descriptions::default(), Asker::new("test", true));
        for (rotation, is_asked) in [(0, true), (0, true), (0, false), (1, true), (1, true), (1, false)] {
            let mut was_asked = false;
            let hanging_up = async {
                loop {
                    let _connection = listener.accept().await.unwrap();
                    was_asked = true;
                }
            };
            tokio::select! {
                () = known.complete(&registry, rotation, &asker) => {}
                () = hanging_up => {}
            }
            assert_eq!(was_asked, is_asked, "in rotation {rotation}");
        }
    }

    #[tokio::test]
    async fn hosts_that_stall_keep_nobody_from_being_asked() {
        let (_never_accepting, registry) = bonded_at_a_listener(65).await;
        let (mut known, asker) = (Descriptions::default(), Asker::new("test", true));
        let next = |known: &Descriptions| -> Vec<_> {
            known.missing(&registry, 0, Instant::now()).into_iter().map(|(node_id, _)| node_id).collect()
        };
        // Each reading ends as soon as its first 64 questions are under way.
        known.complete_until(tokio::task::yield_now(), &registry, 0, &asker).await;
        assert_eq!(next(&known)[..3], [1, 65, 2], "by role, then whoever has not been asked");
        known.complete_until(tokio::task::yield_now(), &registry, 0, &asker).await;
        assert_eq!(next(&known), [64, 65], "all others have failed twice");
    }

    #[test]
    fn a_host_that_answers_without_a_key_goes_behind_those_that_have_waited() {
        let (mut known, earlier) = (Descriptions::default(), Instant::now());
        let now = earlier + Duration::from_secs(1);
        known.asked.insert(2, Question { rotation: 0, has_failed: false, rest_until: now });
        known.asked.insert(3, Question { rotation: 0, has_failed: true, rest_until: earlier });
        assert!(known.missing(&registry(), 0, now).iter().map(|(node_id, _)| *node_id).eq([1, 3, 2]));
    }

    #[test]
    fn nodes_tell_the_rotation_while_the_chain_is_away() {
        let known = known(&[vec![listed(1, said(1, 1, 4, 1), 1, 100), listed(2, said(2, 2, 9, 1), 2, 100)]]);
        assert_eq!(known.rotation(&registry()), Some(4), "only those with a role are asked");
        assert_eq!(known.nodes(&registry(), 4)[0].packet_key, Some([1; 32]));
        assert_eq!(known.nodes(&registry(), 5)[0].packet_key, None);
    }
}
