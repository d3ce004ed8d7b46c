//! Gateways of the VPN that can be killed and started again, tickets for them, and a peer that says just what a test wants.

mod mint;
mod peer;

use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

pub use mint::Mint;
use nym_exits::{Counters, Policy};
use nym_node::{About, Config, Mode, Node, NodeError, NodeKeys, Tickets, Vpn};
pub use peer::{Gateway, Peer};
use rand::rngs::OsRng;
use tempfile::TempDir;

use crate::TestMixnet;
use crate::directory::Directory;

const LOOPBACK: &str = "ExitPolicy accept 127.0.0.0/8:*\nExitPolicy accept [::1]:*";
/// For the ports and the file of a gateway that was killed to be free.
const PATIENCE: Duration = Duration::from_secs(60);

/// A network with gateways of the VPN, which are numbered from 0. They stop when this is dropped.
pub struct Gateways {
    /// Three mixnodes, and the directory, which goes on listing gateways that are away.
    pub network: TestMixnet,
    /// What each is told at its next start.
    pub configs: Vec<Config>,
    /// What each says of itself.
    pub described: Vec<Gateway>,
    nodes: Vec<Option<Node>>,
    folder: TempDir,
}

/// An entry, and exit to loopback, that serves for nothing. At a loopback address of its own nobody takes its ports while it is away.
pub fn gateway(country: &str) -> Config {
    let ip = IpAddr::from([127, rand::random::<u8>().clamp(1, 254), rand::random(), rand::random()]);
    let at = |port| SocketAddr::new(ip, port);
    let policy = Some(Policy::new(LOOPBACK.parse().unwrap()));
    Config {
        public_ips: vec![ip],
        mixnet_address: at(21789),
        http_address: at(28080),
        clients_address: at(29000),
        vpn: Some(Vpn { tunnel_address: at(21822), control_address: at(21264), policy, is_free: true, ..Vpn::local() }),
        about: About { location: Some(country.to_owned()), ..About::default() },
        loops_per_minute: 0,
        look: Duration::from_millis(500),
        ..Config::local(Mode::EntryGateway)
    }
}

/// The same for tickets, each of which gives so many bytes, or else what it is worth.
pub fn paid_gateway(country: &str, tickets: Tickets, ticket_bytes: Option<u64>) -> Config {
    let free = gateway(country);
    Config { tickets: Some(tickets), vpn: free.vpn.map(|vpn| Vpn { is_free: false, ticket_bytes, ..vpn }), ..free }
}

/// The same gateway with a QUIC bridge at its own address.
pub fn with_bridge(config: Config, port: u16) -> Config {
    let bridge_address = Some(SocketAddr::new(config.public_ips[0], port));
    Config { vpn: config.vpn.map(|vpn| Vpn { bridge_address, ..vpn }), ..config }
}

impl Gateways {
    /// Returns when they know each other.
    pub async fn start(configs: Vec<Config>) -> Self {
        Self::start_with(configs, Directory::start().await).await
    }

    /// The same with a directory anywhere.
    pub async fn start_with(mut configs: Vec<Config>, mut directory: Directory) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (mut mixnodes, mut nodes, mut described) = (Vec::new(), Vec::new(), Vec::new());
        let mixnode = Config {
            nym_apis: vec![directory.url.parse().unwrap()],
            loops_per_minute: 0,
            ..Config::local(Mode::Mixnode)
        };
        for _ in 0..3 {
            mixnodes.push(Node::start(mixnode.clone(), NodeKeys::generate(&mut OsRng)).await.unwrap());
        }
        for (number, config) in configs.iter_mut().enumerate() {
            config.nym_apis.clone_from(&mixnode.nym_apis);
            let node = start(config, &folder, number).await.unwrap();
            described.push(Gateway::at(node.http_address()).await);
            nodes.push(Some(node));
        }
        let addresses: Vec<_> = mixnodes.iter().chain(nodes.iter().flatten()).map(Node::http_address).collect();
        directory.describe(&addresses).await;
        for node in mixnodes.iter().chain(nodes.iter().flatten()) {
            node.knows_network().await;
        }
        Self { network: TestMixnet { nodes: mixnodes, directory }, configs, described, nodes, folder }
    }

    /// What one has counted, in all its runs.
    pub fn counters(&self, number: usize) -> &Counters {
        &self.configs[number].vpn.as_ref().unwrap().counters
    }

    /// Ends one at once.
    pub fn kill(&mut self, number: usize) {
        self.nodes[number] = None;
    }

    /// Ends one in good order.
    pub async fn stop(&mut self, number: usize) {
        self.nodes[number].take().unwrap().stop().await;
    }

    /// Kills one if it runs, and starts it with its keys, ports and file.
    pub async fn restart(&mut self, number: usize) {
        self.kill(number);
        let began = Instant::now();
        let node = loop {
            match start(&self.configs[number], &self.folder, number).await {
                Ok(node) => break node,
                Err(error) => assert!(began.elapsed() < PATIENCE, "{error}"),
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        };
        self.nodes[number].insert(node).knows_network().await;
    }
}

async fn start(config: &Config, folder: &TempDir, number: usize) -> Result<Node, NodeError> {
    let data = folder.path().join(number.to_string());
    let keys = NodeKeys::load_or_create(&data, &mut OsRng)?;
    Node::start(Config { clients_file: Some(data.join("clients.redb")), ..config.clone() }, keys).await
}
