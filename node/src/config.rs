//! What a node is told.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use nym_admission::AddressRange;
use nym_api_requests::KeyGeneration;
use nym_files::Secret;
use nym_network::NymNetworkDetails;
use nym_node_requests::NodeDescription;
use nym_topology::ChainSource;
use nyxd_client::{AccountId, QuorumContracts, SigningClient};
use url::Url;

/// What a node does with packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It mixes.
    Mixnode,
    /// It has clients.
    EntryGateway,
    /// Both: the network says in each epoch what it is used for.
    Auto,
}

impl Mode {
    pub(crate) fn mixes(self) -> bool {
        self != Self::EntryGateway
    }

    pub(crate) fn has_clients(self) -> bool {
        self != Self::Mixnode
    }
}

/// Where a node listens, and what it says of itself.
#[derive(Clone, Debug)]
pub struct Config {
    /// What it does.
    pub mode: Mode,
    /// The addresses that others reach it at, the one for packets first.
    pub public_ips: Vec<IpAddr>,
    /// Its name, for clients that want one.
    pub hostname: Option<String>,
    /// For packets of other nodes.
    pub mixnet_address: SocketAddr,
    /// For the description.
    pub http_address: SocketAddr,
    /// For clients' websockets; used by gateways.
    pub clients_address: SocketAddr,
    /// The file in which a gateway remembers who has registered and paid, and their messages; without one a restart forgets them.
    pub clients_file: Option<PathBuf>,
    /// How a gateway is paid; without this it takes no tickets.
    pub tickets: Option<Tickets>,
    /// The exits in a gateway, one of a kind at most. They begin once the network lists it.
    pub exits: Vec<nym_exits::Exit>,
    /// What makes a gateway one of the VPN as well.
    pub vpn: Option<Vpn>,
    /// Who passes on what the network's nodes say. Packets go to these only.
    pub nym_apis: Vec<Url>,
    /// Who says which nodes there are; without it that is believed of nym-apis.
    pub chain: Option<ChainSource>,
    /// Where what the chain has said is kept for the next start.
    pub topology_file: Option<PathBuf>,
    /// Between two looks whether an epoch has begun.
    pub look: Duration,
    /// Links to nodes that announce a key are encrypted, and this node announces its own.
    pub encrypts_links: bool,
    /// Packets that the node sends to itself through others, on average; 0 for none.
    pub loops_per_minute: u32,
    /// Packets may also go to any address that is not of the public internet, and of web pages only those from
    /// loopback may be clients: for test networks.
    pub local: bool,
    /// What its operator has it say.
    pub about: About,
    /// The account that receives ticket payouts. The one in [`Config::tickets`] then only pays the fees.
    pub payee: Option<AccountId>,
    /// Reverse proxies in front of [`Config::clients_address`]; by default `127.0.0.1` and `::1`. For their connections, the
    /// limits per address apply to the last entry of `X-Forwarded-For`.
    pub trusted_proxies: Vec<AddressRange>,
    /// Upstream's `clients.sqlite`. What has changed in it since the last start is imported into [`Config::clients_file`].
    pub upstream_database: Option<PathBuf>,
    /// Where the node answers verloc's latency probes. With this it also measures the other nodes.
    pub verloc_address: Option<SocketAddr>,
    /// The port at which others reach that, where a router maps it.
    pub verloc_port: Option<u16>,
    /// A folder whose files are served at `/`, instead of the built-in page.
    pub landing_page: Option<PathBuf>,
    /// The attestation URL and attester key that `/network/upgrade-mode-status` shows. They are never used.
    pub upgrade_mode: Option<(String, String)>,
    /// Whether a node without Sphinx keys waits for its chain and contracts, instead of failing. Meanwhile its HTTP port answers
    /// with 503, and systemd is told that it has started.
    pub waits_for_network: bool,
    /// The release that the node announces in place of [`release_to_announce`](crate::release_to_announce). Scores depend on it.
    pub announced_version: Option<String>,
    /// The account that `/api/v2/auxiliary-details` names. Without one that route answers 404.
    pub account: Option<AccountId>,
    /// The network as its file describes it. A gateway relays clients' requests to its servers and to its quorum's signers.
    /// Without it, [`Config::nym_apis`] and [`Config::chain`] name the servers.
    pub network: Option<NymNetworkDetails>,
    /// Whether the node announces the network's release also if that is newer than those it was checked against.
    pub follows_network_version: bool,
    /// A client of the node's own account, which pays for its directory entries. With it, the node also exports the factors of
    /// its score on upstream's contracts. A gateway must use a clone of the client in [`Config::tickets`].
    pub signer: Option<SigningClient>,
    /// Upstream's directory contract. The node keeps its entries there up to date, if it has a [`Config::signer`].
    pub directory_contract: Option<AccountId>,
}

/// What an operator has a node say, beside what follows from its work.
#[derive(Clone, Debug, Default)]
pub struct About {
    /// In the operator's words.
    pub words: NodeDescription,
    /// Where it stands: two letters of ISO 3166.
    pub location: Option<String>,
    /// Whether the operator has agreed to the network's terms.
    pub accepted_terms: bool,
    /// The port at which others reach the one for packets, where a router maps it.
    pub mix_port: Option<u16>,
    /// The same for clients' websockets.
    pub ws_port: Option<u16>,
    /// The port for `wss://`, where a proxy offers it.
    pub wss_port: Option<u16>,
    /// What everybody may know of the machine.
    pub shown: Shown,
    /// Who has it may read the live metrics; without one, nobody.
    pub access_token: Option<Secret>,
}

/// What everybody may know of a machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Shown {
    /// Its system.
    pub system: bool,
    /// Processors and memory.
    pub hardware: bool,
    /// What processors have for cryptography.
    pub crypto: bool,
}

/// How a gateway is paid for bandwidth.
#[derive(Clone, Debug)]
pub struct Tickets {
    /// The quorum's contracts, with the account that requests payouts. It also receives them, unless there is a
    /// [payee](Config::payee).
    pub quorum: QuorumContracts<SigningClient>,
    /// Bandwidth is given for tickets only, never for nothing.
    pub enforce_zk_nyms: bool,
    /// The time is that of the chain's blocks: for test networks whose clock is moved.
    pub chain_time: bool,
    /// Take payments without the coin-index proof, as clients up to 1.21 make them. They are never paid, and whoever holds one
    /// valid ticketbook can make any number of them: for tests of such clients. On upstream's contracts they are always taken.
    pub accept_payments_without_coin_index_proof: bool,
    /// The quorum's keys until the chain has told them. If empty, those stored in [`Config::clients_file`] are used.
    pub known_keys: Vec<KeyGeneration>,
}

/// A gateway of the VPN: always an entry, and with a policy an exit.
#[derive(Clone, Debug)]
pub struct Vpn {
    /// For WireGuard, UDP.
    pub tunnel_address: SocketAddr,
    /// The port at which others reach that, where a router maps it.
    pub tunnel_port: Option<u16>,
    /// For registration by the Lewes protocol, TCP.
    pub control_address: SocketAddr,
    /// The port at which others reach that.
    pub control_port: Option<u16>,
    /// Where it leads as an exit.
    pub policy: Option<nym_exits::Policy>,
    /// It takes no tickets and serves everybody. Otherwise it needs [`Config::tickets`].
    pub is_free: bool,
    /// The name that its operator gives all their gateways, so that no client takes two of them.
    pub operator: Option<String>,
    /// Registered peers; never more than 60,000.
    pub most_peers: u16,
    /// Sockets for the flows of peers, if the system allows fewer than they could have.
    pub most_sockets: Option<usize>,
    /// Bytes for a ticket in the place of what it is worth: for test networks.
    pub ticket_bytes: Option<u64>,
    /// What it has done. Clones share them.
    pub counters: nym_exits::Counters,
    /// Where its built-in QUIC bridge listens, UDP.
    pub bridge_address: Option<SocketAddr>,
    /// The port at which others reach that, where a router maps it.
    pub bridge_port: Option<u16>,
    /// The name that clients show in the QUIC handshake; by default [`Config::hostname`].
    pub bridge_host: Option<String>,
    /// A separate bridge in front of its WireGuard port, such as upstream's. It is announced if there is no built-in one.
    pub external_bridge: Option<nym_node_requests::BridgeParameters>,
    /// Whether its address belongs to a consumer's internet connection.
    pub is_residential: bool,
    /// The part of its country that it stands in.
    pub region: Option<String>,
    /// Whether an exit forwards packets through the kernel, which `deploy/systemd/nym-node-forwarding` sets up.
    pub uses_kernel: bool,
    /// What an exit's peers may have otherwise.
    pub limits: nym_exits::flows::Limits,
    /// On upstream's contracts, an exit also gives the internet to peers that paid with an entry ticket.
    pub is_always_exit: bool,
}

impl Vpn {
    /// An entry on this machine that demands tickets, on ports that the system chooses.
    pub fn local() -> Self {
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        Self {
            tunnel_address: any_port,
            tunnel_port: None,
            control_address: any_port,
            control_port: None,
            policy: None,
            is_free: false,
            operator: None,
            most_peers: u16::MAX,
            most_sockets: None,
            ticket_bytes: None,
            counters: nym_exits::Counters::default(),
            bridge_address: None,
            bridge_port: None,
            bridge_host: None,
            external_bridge: None,
            is_residential: false,
            region: None,
            uses_kernel: false,
            limits: Default::default(),
            is_always_exit: false,
        }
    }
}

impl Config {
    /// A node of a test network on this machine, on ports that the system chooses.
    pub fn local(mode: Mode) -> Self {
        let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        Self {
            mode,
            public_ips: vec![any_port.ip()],
            hostname: None,
            mixnet_address: any_port,
            http_address: any_port,
            clients_address: any_port,
            clients_file: None,
            tickets: None,
            exits: Vec::new(),
            vpn: None,
            nym_apis: Vec::new(),
            chain: None,
            topology_file: None,
            look: Duration::from_secs(30),
            encrypts_links: true,
            loops_per_minute: 60,
            local: true,
            about: About::default(),
            payee: None,
            trusted_proxies: nym_admission::localhost().into(),
            upstream_database: None,
            verloc_address: None,
            verloc_port: None,
            landing_page: None,
            upgrade_mode: None,
            waits_for_network: false,
            announced_version: None,
            account: None,
            network: None,
            follows_network_version: false,
            signer: None,
            directory_contract: None,
        }
    }
}
