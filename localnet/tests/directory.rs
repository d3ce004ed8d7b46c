//! What clients and nodes read at their start, from signers that have asked real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use localnet::Setup;
use nym_api_requests::directory::{ListStatus, NodeRole, PortCheckRequest, RefreshRequest};
use nym_api_requests::{ClientError, ErrorCode};

fn code(error: &ClientError) -> Option<ErrorCode> {
    error.server().and_then(|error| error.code)
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_find_everything_that_they_need_to_send_packets() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let api = network.signers[0].api();
    let (mixnodes, gateways) = (api.active_mixnodes().await.unwrap(), api.entry_gateways().await.unwrap());
    let (set, rotation) = (api.rewarded_set().await.unwrap(), api.key_rotation_info().await.unwrap());

    // Clients refuse lists that disagree about the epoch.
    let epoch = network.mixnet.current_interval().await.unwrap().interval;
    assert_eq!(mixnodes.metadata, gateways.metadata);
    assert_eq!(mixnodes.metadata.status, Some(ListStatus::Fresh(epoch)));
    let epoch = epoch.current_epoch_absolute_id();
    let told = [mixnodes.metadata.absolute_epoch_id, set.epoch_id, rotation.current_absolute_epoch_id];
    assert_eq!(told, [epoch; 3]);

    // Every node takes any role; that of this epoch says where packets go.
    assert_eq!((mixnodes.nodes.data.len(), gateways.nodes.data.len()), (5, 5));
    for layer in 1..=3 {
        let node = mixnodes.nodes.data.iter().find(|node| node.role == NodeRole::Mixnode { layer }).unwrap();
        let runs = network.nodes.iter().any(|running| running.mixnet_address().port() == node.mix_port);
        assert!(runs && node.performance.value().to_string() == "1", "{node:?}");
    }
    assert!(gateways.nodes.data.iter().all(|node| node.entry.as_ref().is_some_and(|entry| entry.ws_port > 0)));

    assert_eq!(api.nodes().await.unwrap().nodes.data.len(), 5);
    let nodes = api.described_nodes().await.unwrap();
    assert_eq!(nodes.len(), 5);
    // A node may ask to be asked, and nobody may in its name.
    let mut request = RefreshRequest::sign(&ed25519_dalek::SigningKey::from_bytes(&[5; 32]), 0);
    assert_eq!(code(&api.refresh_description(&request).await.unwrap_err()), Some(ErrorCode::UnknownNode));
    request.node_identity = nodes[0].description.host_information.keys.ed25519;
    assert_eq!(code(&api.refresh_description(&request).await.unwrap_err()), Some(ErrorCode::NodeSignature));
    assert_eq!(code(&api.check_ports(&PortCheckRequest(request)).await.unwrap_err()), Some(ErrorCode::NodeSignature));
    network.discard().await.unwrap();
}
