//! What a nym-api says of the network's nodes, and which addresses their exits have. Nothing of it is verified:
//! a connected client knows better.
//!
//! The arguments are URLs of nym-apis; when one does not answer, the next is asked. It prints the same with the published SDK.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use anyhow::Result;
use nym_http_api_client::ClientBuilder;
use nym_sdk::mixnet::Recipient;
use nym_validator_client::nym_api::NymApiClientExt;

#[tokio::main]
async fn main() -> Result<()> {
    let urls = std::env::args().skip(1).map(|url| url.parse()).collect::<Result<Vec<_>, _>>()?;
    let others = urls.len().saturating_sub(1);
    let builder = ClientBuilder::new_with_urls(urls)?.with_retries(others).with_timeout(Duration::from_secs(20));
    let nym_api = builder.with_user_agent("find_exits").build()?;

    let mut nodes = nym_api.get_all_basic_nodes_with_metadata().await?.nodes;
    nodes.sort_by_key(|node| node.node_id);
    println!("{} lists {} nodes", nym_api.current_url(), nodes.len());
    for node in &nodes {
        let (identity, can) = (node.ed25519_identity_pubkey.to_base58_string(), node.supported_roles);
        println!(
            "{} {identity}: mixes {}, has both exits {}",
            node.node_id,
            can.mixnode,
            can.can_operate_exit_gateway()
        );
    }

    let mut described = nym_api.get_all_described_nodes_v2().await?;
    described.sort_by_key(|node| node.node_id);
    for node in &described {
        let Some(requester) = &node.description.network_requester else { continue };
        let is_at_home = requester.address.parse::<Recipient>()?.gateway() == node.ed25519_identity_key();
        let (release, port) = (node.version(), node.entry_information().ws_port);
        println!("exit {}: release {release}, port {port}, at its own gateway {is_at_home}", requester.address);
    }
    Ok(())
}
