//! What our nodes say of themselves, as the published client of nodes reads it.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use interop_quorum::LocalnetProgram;
use nym_http_api_client::ApiClient;
use nym_node_requests::api::Client;
use nym_node_requests::api::client::NymNodeApiClientExt;
use nym_node_requests::api::v1::gateway::models::{ClientInterfaces, Gateway};
use nym_node_requests::api::v1::metrics::models::packets::PacketsStats;
use nym_node_requests::api::v1::metrics::models::{LegacyMixingStats, VerlocStats, WireguardStats};
use nym_node_requests::api::v1::mixnode::models::Mixnode;
use nym_node_requests::api::v1::node::models::HostSystem;
use nym_node_requests::routes::api::v1;
use nym_validator_client::client::NymApiClientExt;

/// Every route that both sides know, from each node; the host information is signed by the bonded identity.
pub async fn answers_are_read(network: &LocalnetProgram) -> Result<()> {
    for bonded in network.nym_api()?.get_all_bonded_nym_nodes().await? {
        let node = &bonded.bond_information.node;
        let port = node.custom_http_port.context("no port")?;
        let client = Client::new_url(format!("http://{}:{port}", node.host), Some(Duration::from_secs(5)))?;
        read(&client, &node.identity_key).await.with_context(|| format!("node {}", bonded.node_id()))?;
    }
    Ok(())
}

async fn read(node: &Client, identity: &str) -> Result<()> {
    let host = node.get_host_information().await.context("host information")?;
    ensure!(host.verify(&host.keys.ed25519_identity), "the host information is signed otherwise, or in an old layout");
    ensure!(host.verify_host_information() && host.keys.ed25519_identity.to_base58_string() == identity);

    ensure!(node.get_health().await.context("health")?.status.is_up());
    node.get_build_information().await.context("build information")?;
    let roles = node.get_roles().await.context("roles")?;
    ensure!(roles.mixnode_enabled && roles.gateway_enabled);
    node.get_auxiliary_details().await.context("auxiliary details")?;
    node.get_description().await.context("description")?;
    node.get_node_load().await.context("load")?;
    let websockets = node.get_mixnet_websockets().await.context("websockets")?;
    ensure!(websockets.ws_port > 0);
    node.get_exit_policy().await.context("exit policy")?;

    let _: HostSystem = get(node, v1::system_info_absolute()).await?;
    let _: Mixnode = get(node, v1::mixnode_absolute()).await?;
    let _: Gateway = get(node, v1::gateway_absolute()).await?;
    let interfaces: ClientInterfaces = get(node, v1::gateway::client_interfaces_absolute()).await?;
    ensure!(interfaces.mixnet_websockets.is_some_and(|interface| interface.ws_port == websockets.ws_port));
    let _: PacketsStats = get(node, v1::metrics::packets_stats_absolute()).await?;
    let _: LegacyMixingStats = get(node, v1::metrics::legacy_mixing_absolute()).await?;
    let _: WireguardStats = get(node, v1::metrics::wireguard_stats_absolute()).await?;
    let _: VerlocStats = get(node, v1::metrics::verloc_absolute()).await?;
    Ok(())
}

async fn get<T: serde::de::DeserializeOwned>(node: &Client, route: String) -> Result<T> {
    node.get_json_from(&route).await.context(route)
}
