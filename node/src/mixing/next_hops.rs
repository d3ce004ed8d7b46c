//! Which addresses packets may go to (2.7): those of nodes, so that nobody reaches anything else through the mixnet. And who
//! encrypts there (2.2).

use std::collections::{HashMap, HashSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use nym_api_requests::directory::NoiseKey;
use nym_files::is_private;
use nym_node_links::LinkKey;
use nym_packets::PublicKey;
use nym_topology::Node;
use parking_lot::RwLock;
use tokio::sync::watch;

use super::loops::Ring;
use crate::upstream_rules::UpstreamRules;

/// The addresses of the network's nodes.
#[derive(Debug)]
pub struct NextHops {
    /// Any address that is not of the public internet will do.
    local: bool,
    listed: watch::Sender<Listed>,
    /// Of monitors from outside. One that names a node's address changes nothing about that node.
    agents: RwLock<HashMap<SocketAddr, LinkKey>>,
    /// A packet was for a node that is not listed, or such a node has called.
    missed: AtomicBool,
    /// What differs if the list is that of upstream's contracts.
    pub(crate) upstream: Arc<UpstreamRules>,
}

/// What the list of nodes says.
#[derive(Debug, Default)]
struct Listed {
    /// The keys that nodes announce for links to an address. There are two if somebody names another's address.
    keys: HashMap<SocketAddr, Vec<LinkKey>>,
    callers: HashSet<PublicKey>,
    /// Addresses of nodes that encrypt, and of those that do not.
    encrypting: HashSet<IpAddr>,
    plain: HashSet<IpAddr>,
    ring: Arc<Ring>,
}

impl NextHops {
    /// No listed nodes yet.
    pub fn new(local: bool) -> Self {
        Self {
            local,
            listed: watch::Sender::default(),
            agents: RwLock::default(),
            missed: AtomicBool::new(false),
            upstream: Arc::default(),
        }
    }

    /// Whether packets may go there.
    pub(crate) fn contains(&self, address: SocketAddr) -> bool {
        let is_listed = self.listed.borrow().keys.contains_key(&canonical(address))
            || self.agents.read().contains_key(&canonical(address));
        // A new node of a test network may insist on Noise, and only the list has its key.
        if !is_listed {
            self.miss();
        }
        is_listed || self.is_local(address)
    }

    /// Whether an agent listens there, and no node does. That is unknown while no nodes are listed.
    pub(crate) fn is_only_agent(&self, address: SocketAddr) -> bool {
        let (listed, address) = (self.listed.borrow(), canonical(address));
        !listed.keys.is_empty() && !listed.keys.contains_key(&address) && self.agents.read().contains_key(&address)
    }

    /// Takes addresses of nodes of which no more is known.
    pub fn replace(&self, nodes: impl Iterator<Item = SocketAddr>) {
        let keys = nodes.map(|node| (canonical(node), Vec::new())).collect();
        self.listed.send_replace(Listed { keys, ..Listed::default() });
    }

    /// Takes a new list of nodes, whose packet keys are those of a rotation.
    pub(crate) fn replace_list(&self, rotation_id: u32, nodes: &[Node]) {
        self.listed.send_replace(Listed::new(rotation_id, nodes));
    }

    /// Takes a new list of agents.
    pub(crate) fn replace_agents(&self, agents: &[(SocketAddr, NoiseKey)]) {
        *self.agents.write() = agents.iter().map(|(address, key)| (canonical(*address), link_key(*key))).collect();
    }

    /// The ways through the network.
    pub(crate) fn ring(&self) -> Arc<Ring> {
        self.listed.borrow().ring.clone()
    }

    /// The keys for links to an address, one of which is that of the node which answers there. Empty if links are plain TCP,
    /// `None` if packets may not go there.
    pub(crate) fn link_keys(&self, address: SocketAddr) -> Option<Vec<LinkKey>> {
        let of_nodes = self.listed.borrow().keys.get(&canonical(address)).cloned();
        let of_agent = || self.agents.read().get(&canonical(address)).map(|key| vec![*key]);
        of_nodes.or_else(of_agent).or_else(|| self.is_local(address).then(Vec::new))
    }

    fn is_local(&self, address: SocketAddr) -> bool {
        self.local && is_private(address.ip().to_canonical())
    }

    /// Whether a listed node or agent calls with this key.
    pub(crate) fn knows_caller(&self, key: &PublicKey) -> bool {
        self.listed.borrow().callers.contains(key) || self.agents.read().values().any(|agent| agent.key == *key)
    }

    /// Whether a listed node calls from this address without encryption; none if there are only nodes that encrypt.
    pub(crate) fn knows_plain_caller(&self, ip: IpAddr) -> Option<bool> {
        let (listed, ip) = (self.listed.borrow(), ip.to_canonical());
        let is_plain = listed.plain.contains(&ip);
        (is_plain || !listed.encrypting.contains(&ip)).then_some(is_plain)
    }

    /// Has the network read again at the next look.
    pub(crate) fn miss(&self) {
        self.missed.store(true, Ordering::Relaxed);
    }

    /// Whether a packet was for a node that is not listed, which may be a new one. The next answer is about later ones.
    pub(crate) fn take_missed(&self) -> bool {
        self.missed.swap(false, Ordering::Relaxed)
    }

    /// Returns when there are listed nodes.
    pub(crate) async fn listed(&self) {
        let mut listed = self.listed.subscribe();
        // The sender lives as long as `self`.
        let _ = listed.wait_for(|listed| !listed.keys.is_empty()).await;
    }
}

impl Listed {
    fn new(rotation_id: u32, nodes: &[Node]) -> Self {
        let mut listed = Self { ring: Arc::new(Ring::new(rotation_id, nodes)), ..Self::default() };
        for node in nodes {
            let key = node.noise_key.map(link_key);
            listed.callers.extend(key.map(|key| key.key));
            for ip in node.ip_addresses.iter().map(IpAddr::to_canonical) {
                listed.keys.entry(SocketAddr::new(ip, node.mix_port)).or_default().extend(key);
                if key.is_some() { &mut listed.encrypting } else { &mut listed.plain }.insert(ip);
            }
        }
        listed
    }
}

fn link_key(key: NoiseKey) -> LinkKey {
    LinkKey::announced(key.supported_version, key.x25519_pubkey)
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_api_requests::directory::{NodeRole, SemiSkimmedNode, SkimmedNode, SupportedRoles};
    use nym_packets::NoiseVersion;

    use super::*;

    fn node(ip: &str, noise_key: Option<u8>) -> Node {
        let basic = SkimmedNode {
            node_id: 1,
            ed25519_identity_pubkey: [1; 32],
            ip_addresses: vec![ip.parse().unwrap()],
            mix_port: 1789,
            x25519_sphinx_pubkey: [2; 32],
            role: NodeRole::Inactive,
            supported_roles: SupportedRoles::default(),
            entry: None,
            performance: "1".parse().unwrap(),
        };
        let key = |byte| NoiseKey { supported_version: byte, x25519_pubkey: [byte; 32] };
        SemiSkimmedNode { basic, x25519_noise_versioned_key: noise_key.map(key) }.into()
    }

    fn at(ip: &str) -> SocketAddr {
        SocketAddr::new(ip.parse().unwrap(), 1789)
    }

    #[test]
    fn a_test_network_stays_off_the_internet() {
        for (ip, is_local) in [
            ("127.0.0.1", true),
            ("10.1.2.3", true),
            ("::ffff:192.168.0.1", true),
            ("::1", true),
            ("fd00::1", true),
            ("203.0.113.9", false),
            ("::ffff:8.8.8.8", false),
            ("2001:db8::1", false),
            ("0.0.0.0", false),
        ] {
            let local = NextHops::new(true);
            assert_eq!((local.contains(at(ip)), local.take_missed()), (is_local, true), "{ip}");
            assert!(!NextHops::new(false).contains(at(ip)));
        }
    }

    #[tokio::test]
    async fn packets_go_to_listed_nodes() {
        let next_hops = NextHops::new(false);
        assert!(!next_hops.contains(at("203.0.113.9")));
        assert!(next_hops.take_missed() && !next_hops.take_missed());
        next_hops.replace_list(1, &[node("203.0.113.9", None)]);
        next_hops.listed().await;
        assert!(next_hops.contains(at("::ffff:203.0.113.9")));
        assert!(!next_hops.contains(SocketAddr::new(at("203.0.113.9").ip(), 22)));
        next_hops.replace_list(1, &[]);
        assert!(!next_hops.contains(at("203.0.113.9")));
    }

    #[test]
    fn agents_get_packets_while_they_are_listed_and_displace_no_node() {
        let (next_hops, key) = (NextHops::new(false), NoiseKey { supported_version: 1, x25519_pubkey: [7; 32] });
        let (agent, plain) = (at("203.0.113.8"), at("203.0.113.9"));
        next_hops.replace_agents(&[(agent, key), (plain, key)]);
        next_hops.replace_list(1, &[node("203.0.113.9", None)]);
        assert!(next_hops.contains(agent) && next_hops.knows_caller(&link_key(key).key));
        assert_eq!([agent, plain].map(|address| next_hops.link_keys(address)), [vec![link_key(key)], vec![]].map(Some));
        next_hops.replace_agents(&[]);
        assert!(!next_hops.contains(agent) && next_hops.link_keys(agent).is_none());
    }

    #[test]
    fn whoever_shares_an_address_is_told_apart_by_keys() {
        let next_hops = NextHops::new(false);
        let (shared, own) = ("203.0.113.9", "::ffff:203.0.113.8");
        next_hops.replace_list(
            1,
            &[node(shared, None), node(shared, Some(1)), node(shared, Some(0x81)), node(own, Some(2))],
        );
        let key = |version, byte| LinkKey { version, key: PublicKey::from_bytes([byte; 32]) };
        let (old, new) = (NoiseVersion::V1, NoiseVersion::V1Uniform);
        assert_eq!(next_hops.link_keys(at(shared)).unwrap(), [key(old, 1), key(new, 0x81)]);
        assert_eq!(next_hops.link_keys(at("203.0.113.8")).unwrap(), [key(old, 2)]);
        let plain_callers = [shared, own, "203.0.113.7"].map(|ip| next_hops.knows_plain_caller(ip.parse().unwrap()));
        assert_eq!(plain_callers, [Some(true), None, Some(false)]);
        assert_eq!([1, 3].map(|byte| next_hops.knows_caller(&PublicKey::from_bytes([byte; 32]))), [true, false]);
        assert!(!next_hops.take_missed(), "it is asked at every read of a stranger's link");
    }
}
