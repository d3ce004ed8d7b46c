//! A mixnet of real nodes in the process of a test. It has no chain and no signers, so it starts in milliseconds; what needs
//! them is tested on `localnet::Localnet`.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

pub mod directory;
pub mod gateway;
pub mod vpn;

use std::path::{Path, PathBuf};

use directory::Directory;
use nym_network::{ApiUrl, NymNetworkDetails};
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_sdk::config::{CoverTraffic, Traffic};
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder, MixnetClientStorage};
use nym_sdk::{DebugConfig, Error};
use rand::rngs::OsRng;

/// Where the description says that the chain is. Nothing listens there.
const NO_CHAIN: &str = "http://127.0.0.1:1";

/// Nodes and their directory. They stop when this is dropped.
pub struct TestMixnet {
    /// Three mixnodes, then gateways. The directory goes on listing one that is taken out.
    pub nodes: Vec<Node>,
    /// What stands in the place of `nym-api`.
    pub directory: Directory,
}

impl TestMixnet {
    /// One mixnode in each layer, and so many gateways.
    pub async fn start(gateways: usize) -> Self {
        let mut nodes = Vec::new();
        for mode in [Mode::Mixnode; 3].into_iter().chain(std::iter::repeat_n(Mode::EntryGateway, gateways)) {
            nodes.push(Node::start(Config::local(mode), NodeKeys::generate(&mut OsRng)).await.unwrap());
        }
        Self::of(nodes).await
    }

    /// The network of nodes that run already.
    pub async fn of(nodes: Vec<Node>) -> Self {
        let addresses: Vec<_> = nodes.iter().map(Node::http_address).collect();
        let mut directory = Directory::start().await;
        directory.describe(&addresses).await;
        Self { nodes, directory }
    }

    /// Connects a client to this network.
    pub async fn connect<S: MixnetClientStorage>(
        &self,
        builder: MixnetClientBuilder<S>,
    ) -> Result<MixnetClient, Error> {
        builder.network_details(self.details().into()).build()?.connect_to_mixnet().await
    }

    /// What a client has to know of this network.
    pub fn details(&self) -> NymNetworkDetails {
        details(&self.directory.url)
    }

    /// The whole description, as programs read it.
    pub fn description(&self) -> nym_network::Network {
        nym_network::Network::local(NO_CHAIN, &self.directory.url).unwrap()
    }

    /// Writes the env file of this network into a folder, for a child process.
    pub fn env_file(&self, folder: &Path) -> PathBuf {
        let file = folder.join("network.env");
        std::fs::write(&file, self.description().to_env_text()).unwrap();
        file
    }

    /// The variables of that file, for `Command::envs`.
    pub fn variables(&self) -> Vec<(String, String)> {
        nym_network::parse_variables(&self.description().to_env_text(), "the rig").unwrap().into_iter().collect()
    }
}

/// A network of which only this `nym-api` is known.
pub fn details(nym_api: &str) -> NymNetworkDetails {
    NymNetworkDetails::new("test").with_nym_api_urls(vec![ApiUrl::plain(nym_api.parse().unwrap())])
}

/// Packets leave at once, and only if there is something to say.
pub fn quiet_config() -> DebugConfig {
    DebugConfig {
        traffic: Traffic { disable_main_poisson_packet_distribution: true, ..Traffic::default() },
        cover_traffic: CoverTraffic { disable_loop_cover_traffic_stream: true, ..CoverTraffic::default() },
        ..DebugConfig::default()
    }
}

/// A client without storage, with [`quiet_config`]. Its user is a new one, whose entries are kept in memory.
pub fn quiet() -> MixnetClientBuilder {
    MixnetClientBuilder::new_ephemeral().debug_config(quiet_config()).with_entries(Default::default())
}
