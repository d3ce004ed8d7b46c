//! A running client is held to one node in each layer, as one would to test these nodes.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};
use nym_topology::NymTopology;

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let mut client = MixnetClient::connect_new().await?;
    let all = client.read_current_route_provider().await.context("no topology")?.topology.clone();
    let roles = all.rewarded_set();
    let mut few = NymTopology::new(all.metadata(), roles.clone(), all.entry_capable_nodes().cloned().collect());
    for layer in [&roles.layer1, &roles.layer2, &roles.layer3] {
        few.add_routing_nodes(layer.iter().find_map(|id| all.find_node(*id)));
    }
    client.manually_overwrite_topology(few).await;

    client.send_plain_message(*client.nym_address(), "by one route").await?;
    let received = client.next().await.context("the client has ended")?;
    println!("received: {}", String::from_utf8_lossy(&received.message));
    client.disconnect().await;
    Ok(())
}
