//! What nodes and clients get.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::directory::{EntryDetails, KeyRotationInfo, NodeRole, NoiseKey, SemiSkimmedNode, SupportedRoles};
use nym_contracts_common::Percent;
use nym_node_requests::{Exits, HostKeys, Vpn};
use serde::{Deserialize, Serialize};

use crate::{ExitPorts, Stakes};

/// The rotation of a packet key that serves them all.
const EVERY_ROTATION: u32 = u32::MAX;

/// The network's nodes at one moment.
#[derive(Clone, Debug, PartialEq)]
pub struct Topology {
    /// The epoch, and which packet keys are in use.
    pub rotation: KeyRotationInfo,
    /// Every node of which somebody knows where it is, by ascending number.
    pub nodes: Vec<Node>,
    /// How far all this can be believed.
    pub status: Status,
    /// The nodes' stakes in this epoch. If they are unknown, clients choose evenly, and warn.
    pub stakes: Arc<Stakes>,
    /// The ports that exits have stated. An exit without a statement counts as open.
    pub ports: Arc<ExitPorts>,
}

impl Topology {
    /// With unknown stakes, and without statements about ports.
    pub fn new(rotation: KeyRotationInfo, nodes: Vec<Node>, status: Status) -> Self {
        Self { rotation, nodes, status, stakes: Arc::default(), ports: Arc::default() }
    }
}

/// A node of the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// Its number on the chain.
    pub node_id: u32,
    /// The key that it is bonded with.
    pub identity: [u8; 32],
    /// Its role in this epoch.
    pub role: NodeRole,
    /// What it is able to do.
    pub supported_roles: SupportedRoles,
    /// Its addresses; packets go to the first.
    pub ip_addresses: Vec<IpAddr>,
    /// Where it takes packets.
    pub mix_port: u16,
    /// The key for packets of this rotation. A node that has not told it yet can still be a next hop.
    pub packet_key: Option<[u8; 32]>,
    /// The key for packets of the next rotation, shortly before it begins.
    pub next_packet_key: Option<[u8; 32]>,
    /// The key for Noise; none where links are plain TCP.
    pub noise_key: Option<NoiseKey>,
    /// Where clients connect, if it takes any.
    pub entry: Option<EntryDetails>,
    /// Its exits. Upstream's nodes do not sign them, so theirs are the servers' word.
    pub exits: Exits,
    /// What it offers as a gateway of the VPN. Of this, upstream's nodes sign only the port and keys for registration.
    pub vpn: Option<Vpn>,
    /// How much of what it is given it delivers: the score that the rewarders approved, or else the median of what nym-apis say.
    pub performance: Percent,
}

/// How far a topology can be believed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The epoch that the roles are of, counted since the network began.
    pub epoch: u32,
    /// Who says who is bonded.
    pub confirmation: Confirmation,
    /// When they said so, in Unix seconds.
    pub read_at: u64,
}

/// Who says who is bonded, the weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Confirmation {
    /// The program, which has brought a topology of its own.
    Program,
    /// A nym-api. Nothing was verified.
    NymApi,
    /// One endpoint of the chain.
    OneEndpoint,
    /// Two endpoints of the chain, which say the same, or a proof; [`crate::Follower::verification`] tells which.
    TwoEndpoints,
}

impl Node {
    /// Where it takes packets.
    pub fn mix_addresses(&self) -> impl Iterator<Item = SocketAddr> + use<'_> {
        self.ip_addresses.iter().map(|ip| SocketAddr::new(ip.to_canonical(), self.mix_port))
    }
}

impl From<SemiSkimmedNode> for Node {
    fn from(SemiSkimmedNode { basic, x25519_noise_versioned_key }: SemiSkimmedNode) -> Self {
        Self {
            node_id: basic.node_id,
            identity: basic.ed25519_identity_pubkey,
            role: basic.role,
            supported_roles: basic.supported_roles,
            ip_addresses: basic.ip_addresses,
            mix_port: basic.mix_port,
            packet_key: Some(basic.x25519_sphinx_pubkey),
            next_packet_key: None,
            exits: Default::default(),
            vpn: None,
            noise_key: x25519_noise_versioned_key,
            entry: basic.entry,
            performance: basic.performance,
        }
    }
}

impl Status {
    /// How long ago it was said.
    pub fn age(&self) -> Duration {
        Duration::from_secs(now().saturating_sub(self.read_at))
    }
}

impl fmt::Display for Status {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let who = match self.confirmation {
            Confirmation::Program => "provided by the application",
            Confirmation::NymApi => "from a nym-api, unverified",
            Confirmation::OneEndpoint => "from one chain endpoint, unconfirmed",
            Confirmation::TwoEndpoints => "confirmed by two chain endpoints or a proof",
        };
        write!(formatter, "epoch {}, {who}, {} s ago", self.epoch, self.age().as_secs())
    }
}

/// The packet key of a rotation, if the node has told it. One that has changed keys since then has announced the next before.
pub fn packet_key(keys: &HostKeys, rotation: u32) -> Option<[u8; 32]> {
    let told = [Some(keys.primary_x25519_sphinx_key), keys.pre_announced_x25519_sphinx_key];
    let serves = |key: u32| [EVERY_ROTATION, rotation].contains(&key);
    told.into_iter().flatten().find(|key| serves(key.rotation_id)).map(|key| key.public_key)
}

/// By the machine's clock, in Unix seconds.
pub(crate) fn now() -> u64 {
    nym_io::clock::unix_seconds()
}
