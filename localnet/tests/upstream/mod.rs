//! Networks in which some nodes, or the contracts and nym-apis, behave as upstream's.

mod contracts;
mod nodes;
mod programs;
pub mod proxy;
mod signers;

use std::time::Duration;

use localnet::Localnet;
use nym_mixnet_contract::types::NodeConfigUpdate;
use nym_sdk::mixnet::MixnetClient;
use proxy::{Passing, proxy};
use test_support::eventually;

const PATIENCE: Duration = Duration::from_secs(240);

async fn next_message(client: &mut MixnetClient) -> Vec<u8> {
    tokio::time::timeout(PATIENCE, client.wait_for_messages())
        .await
        .expect("a message arrives")
        .unwrap()
        .remove(0)
        .message
}

/// Stops a node of the localnet, and returns its operator.
async fn take_over(network: &mut Localnet, node_id: u32) -> localnet::Account {
    let identity = network.mixnet.node(node_id).await.unwrap().unwrap().bond_information.node.identity_key;
    let is_it = |key: [u8; 32]| bs58::encode(key).into_string() == identity;
    network.nodes.retain(|node| !is_it(node.identity()));
    let mut operators = network.accounts.operators.iter();
    operators.find(|operator| is_it(operator.node_identity().verifying_key().to_bytes())).unwrap().clone()
}

async fn bond_at(network: &Localnet, operator: &localnet::Account, http_port: u16) {
    let update = NodeConfigUpdate { custom_http_port: Some(http_port), ..NodeConfigUpdate::default() };
    network.mixnet_of(operator).update_node_config(update).await.unwrap();
}
