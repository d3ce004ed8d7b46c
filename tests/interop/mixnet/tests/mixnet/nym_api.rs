//! What our nym-api tells of the network, as the published client reads it.

use anyhow::{Context, Result, ensure};
use interop_quorum::LocalnetProgram;
use nym_http_api_client::Client;
use nym_validator_client::client::NymApiClientExt;

/// Nodes of the localnet.
const NODES: usize = 9;

/// Every route for clients and nodes that both sides know, in JSON and, where the published client asks for it, bincode.
pub async fn answers_are_read(network: &LocalnetProgram) -> Result<()> {
    let api = network.nym_api()?;
    // As the SDK asks.
    for api in [&api, &Client::builder(network.nym_api_url())?.with_bincode().build()?] {
        nodes_are_listed(api).await?;
        nodes_are_described(api).await?;
        epochs_are_known(api).await?;
    }
    nodes_are_found(&api).await
}

async fn nodes_are_listed(api: &Client) -> Result<()> {
    let all = api.get_all_basic_nodes_with_metadata().await.context("all nodes")?;
    let bonded = api.get_all_bonded_nym_nodes().await.context("bonded nodes")?;
    ensure!(all.nodes.len() == NODES && bonded.len() == NODES);
    let entries = api.get_all_basic_entry_assigned_nodes_with_metadata().await.context("entry gateways")?;
    ensure!(entries.nodes.iter().all(|node| node.entry.is_some()));
    for binary in [false, true] {
        let able = api.get_basic_mixing_capable_nodes_v2(false, None, None, binary).await.context("mixnodes")?;
        ensure!(able.nodes.data.len() == NODES);
        let active =
            api.get_basic_active_mixing_assigned_nodes_v2(false, None, None, binary).await.context("active")?;
        ensure!(!active.nodes.data.is_empty());
    }
    let expanded = api.get_all_expanded_nodes().await.context("nodes with keys for links")?;
    ensure!(expanded.nodes.len() == NODES);
    Ok(())
}

async fn nodes_are_found(api: &Client) -> Result<()> {
    let nodes = api.get_all_basic_nodes_with_metadata().await?.nodes;
    let node = &nodes[0];
    let addresses = node.ip_addresses.clone();
    let known = api.nodes_by_addresses(addresses.clone()).await.context("nodes by addresses")?;
    ensure!(known.existence.get(&addresses[0]).is_some_and(Option::is_some));
    let performance = api.get_current_node_performance(node.node_id).await.context("performance")?;
    ensure!(performance.performance == Some(1.0), "{:?}", performance.performance);
    ensure!(api.get_node_annotation(node.node_id).await.context("annotation")?.annotation.is_some());
    Ok(())
}

#[allow(deprecated, reason = "older clients ask for the first version")]
async fn nodes_are_described(api: &Client) -> Result<()> {
    let first = api.get_all_described_nodes().await.context("descriptions")?;
    let second = api.get_all_described_nodes_v2().await.context("descriptions, second version")?;
    ensure!(first.len() == NODES && second.len() == NODES);
    for node in &second {
        let identity = node.ed25519_identity_key();
        if let Some(lewes) = &node.description.lewes_protocol {
            ensure!(lewes.verify(&identity), "node {} signs its Lewes protocol otherwise", node.node_id);
        }
    }
    Ok(())
}

async fn epochs_are_known(api: &Client) -> Result<()> {
    let roles = api.get_current_rewarded_set().await.context("rewarded set")?;
    ensure!([&roles.layer1, &roles.layer2, &roles.layer3].iter().all(|layer| !layer.is_empty()));
    let rotation = api.get_key_rotation_info().await.context("key rotation")?;
    let details = rotation.details;
    ensure!(details.key_rotation_state.validity_epochs > 0 && !details.epoch_duration.is_zero());
    let details = api.get_network_details().await.context("network")?.network;
    ensure!(details.contracts.mixnet_contract_address.is_some() && details.endpoints.len() == 1);
    Ok(())
}
