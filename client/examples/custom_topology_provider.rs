//! A client that goes by a list of the program: of what one nym-api says, the mixnodes that lose nothing.
//! Whoever takes other routes than everybody else is easier to follow.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_http_api_client::Client;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender};
use nym_topology::NymTopology;
use nym_topology::provider_trait::{ToTopologyMetadata, TopologyProvider, async_trait};
use nym_validator_client::nym_api::NymApiClientExt;

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let nym_api = Client::builder(std::env::var("NYM_API").context("set NYM_API")?)?.build()?;
    let builder = MixnetClientBuilder::new_ephemeral().custom_topology_provider(Box::new(OnlyTheBest(nym_api)));
    let mut client = builder.build()?.connect_to_mixnet().await?;

    client.send_plain_message(*client.nym_address(), "by the best").await?;
    let received = client.next().await.context("the client has ended")?;
    println!("received: {}", String::from_utf8_lossy(&received.message));
    client.disconnect().await;
    Ok(())
}

struct OnlyTheBest(Client);

#[async_trait]
impl TopologyProvider for OnlyTheBest {
    async fn get_new_topology(&mut self) -> Option<NymTopology> {
        let (roles, mut mixing, entries) = tokio::try_join!(
            self.0.get_current_rewarded_set(),
            self.0.get_all_basic_active_mixing_assigned_nodes_with_metadata(),
            self.0.get_all_basic_entry_assigned_nodes_with_metadata(),
        )
        .ok()?;
        mixing.nodes.retain(|node| node.performance.is_hundred());
        let topology = NymTopology::new(mixing.metadata.to_topology_metadata(), roles, Vec::new());
        Some(topology.with_skimmed_nodes(&mixing.nodes).with_skimmed_nodes(&entries.nodes))
    }
}
