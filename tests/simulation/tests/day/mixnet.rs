//! The nodes of the simulated day, and what goes wrong with them.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use mixnet_rig::directory::{Directory, try_ask};
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_node_requests::SignedHostInformation;
use rand::Rng;
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;
use tempfile::TempDir;
use test_support::{Fault, Network, in_time};
use tokio::time::sleep;

use self::Event::{Break, DirectoryOutage, Kill, Nothing, Partition, PowerCut, Stop};

/// The nodes before them are the three mixnodes.
pub const GATEWAYS: [usize; 2] = [3, 4];
const DIRECTORY_PORT: u16 = 8000;
const EPOCHS_PER_ROTATION: u32 = 4;
/// How long a fault may last, in seconds.
const DURATIONS: [u64; 6] = [1, 5, 20, 90, 400, 1500];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    Stop,
    Kill,
    PowerCut,
    Partition,
    Break(Fault),
    DirectoryOutage,
    Nothing,
}

pub struct Mixnet {
    pub directory: Directory,
    hosts: Vec<Host>,
}

struct Host {
    config: Config,
    folder: TempDir,
    node: Option<Node>,
    /// The virtual time at which a node that is down starts again.
    restart_at: Duration,
    /// The packet keys that the directory has heard of, by rotation.
    announced: BTreeMap<u32, [u8; 32]>,
}

impl Host {
    fn new(index: usize, directory: &Directory) -> Self {
        let (folder, offset) = (tempfile::tempdir().unwrap(), u16::try_from(index).unwrap());
        let at = |first: u16| SocketAddr::from((Ipv4Addr::LOCALHOST, first + offset));
        let config = Config {
            mixnet_address: at(1700),
            http_address: at(8100),
            clients_address: at(9000),
            clients_file: Some(folder.path().join("clients.redb")),
            nym_apis: vec![directory.url.parse().unwrap()],
            look: Duration::from_secs(120),
            loops_per_minute: 0,
            ..Config::local(if GATEWAYS.contains(&index) { Mode::EntryGateway } else { Mode::Mixnode })
        };
        Self { config, folder, node: None, restart_at: Duration::ZERO, announced: BTreeMap::new() }
    }

    async fn start(&mut self) {
        let keys = NodeKeys::load_or_create(self.folder.path(), &mut OsRng).unwrap();
        self.node = Some(in_time(Node::start(self.config.clone(), keys)).await.unwrap());
    }

    fn ports(&self) -> Vec<u16> {
        let clients = (self.config.mode == Mode::EntryGateway).then_some(self.config.clients_address.port());
        clients.into_iter().chain([self.config.mixnet_address.port()]).collect()
    }
}

impl Mixnet {
    pub async fn start() -> Self {
        let mut directory = Directory::at((Ipv4Addr::LOCALHOST, DIRECTORY_PORT).into(), 30).await;
        directory.rotate_every(EPOCHS_PER_ROTATION);
        let mut hosts: Vec<_> = (0..=GATEWAYS[1]).map(|index| Host::new(index, &directory)).collect();
        for host in &mut hosts {
            host.start().await;
        }
        directory.describe(&hosts.iter().map(|host| host.config.http_address).collect::<Vec<_>>()).await;
        Self { directory, hosts }
    }

    pub async fn cause_fault(&mut self, network: &Network, rng: &mut ChaCha8Rng) {
        let index = rng.gen_range(0..self.hosts.len());
        let duration = Duration::from_secs(*DURATIONS.choose(rng).unwrap());
        let host = &mut self.hosts[index];
        let port = *host.ports().choose(rng).unwrap();
        let [reset, blackhole] = [Fault::Reset, Fault::Blackhole].map(Break);
        let event = *[Stop, Kill, PowerCut, Partition, reset, blackhole, DirectoryOutage, Nothing].choose(rng).unwrap();
        println!("event {:?}: {event:?} at node {index}, port {port}, for {duration:?}", network.elapsed());
        match event {
            Partition => network.partition(port, duration),
            Break(fault) => network.break_connections(port, fault),
            DirectoryOutage => network.partition(DIRECTORY_PORT, duration),
            PowerCut => {
                for port in host.ports() {
                    network.break_connections(port, Fault::Blackhole);
                    network.partition(port, duration);
                }
            }
            Stop | Kill | Nothing => {}
        }
        if let Some(node) = host.node.take_if(|_| [Stop, Kill, PowerCut].contains(&event)) {
            if event == Stop {
                node.stop().await;
            }
            host.restart_at = network.elapsed() + duration;
        }
    }

    /// Lets time pass, and starts the nodes whose outage ends.
    pub async fn run_until(&mut self, network: &Network, end: Duration) {
        while let Some(host) = self
            .hosts
            .iter_mut()
            .filter(|host| host.node.is_none() && host.restart_at < end)
            .min_by_key(|host| host.restart_at)
        {
            sleep(host.restart_at.saturating_sub(network.elapsed())).await;
            host.start().await;
        }
        sleep(end.saturating_sub(network.elapsed())).await;
        assert_eq!(self.hosts.iter().find_map(|host| host.node.as_ref()?.failure()), None);
    }

    /// Lists each node with its key of the current rotation, as far as the node has announced it.
    pub async fn publish_keys(&mut self, is_new_epoch: bool) {
        for host in &mut self.hosts {
            let Some(said) = try_ask::<SignedHostInformation>(host.config.http_address, "host-information").await
            else {
                continue;
            };
            let keys = said.data.keys;
            let keys = keys.pre_announced_x25519_sphinx_key.into_iter().chain([keys.primary_x25519_sphinx_key]);
            host.announced.extend(keys.map(|key| (key.rotation_id, key.public_key)));
        }
        if is_new_epoch {
            self.directory.advance();
        }
        let rotation = self.directory.rotation_id();
        for (host, listed) in self.hosts.iter().zip(&mut self.directory.listed) {
            let key = &mut listed.basic.x25519_sphinx_pubkey;
            *key = host.announced.get(&rotation).copied().unwrap_or(*key);
        }
        self.directory.publish();
    }
}
