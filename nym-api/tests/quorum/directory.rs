//! A network whose contracts are those of the quorum only.

use nym_api_requests::ErrorCode;

use crate::quorum::network::DealtQuorum;

#[tokio::test]
async fn a_network_without_nodes_says_so() {
    let network = DealtQuorum::without_keys(1).await;
    let error = network.api(1).rewarded_set().await.unwrap_err();
    let error = error.server().unwrap();
    assert_eq!((error.status, error.code), (404, Some(ErrorCode::NoMixnet)));
    assert!(error.message.contains("MIXNET_CONTRACT_ADDRESS"), "{}", error.message);
}
