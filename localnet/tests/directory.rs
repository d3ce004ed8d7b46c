//! What clients and nodes read at their start, from signers that have asked real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::time::Duration;

use localnet::{LocalSigner, Setup};
use nym_api_requests::directory::{AnnotationResponseV2, ListStatus, NodeRole, PortCheckRequest, RefreshRequest};
use nym_api_requests::encoding::from_bincode;
use nym_api_requests::status::{AccountSummary, ChainStatus, Health, SignersStatus, Supply};
use nym_api_requests::{ClientError, ErrorCode, SignedMessage};
use serde::de::DeserializeOwned;
use serde_json::Value;

fn code(error: &ClientError) -> Option<ErrorCode> {
    error.server().and_then(|error| error.code)
}

async fn get<T: DeserializeOwned>(signer: &LocalSigner, route: &str) -> T {
    let answer = reqwest::get(signer.url().join(route).unwrap()).await.unwrap();
    answer.error_for_status().unwrap().json().await.unwrap()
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
    for exits in network.exits() {
        let gateway = exits.network_requester.gateway().to_bytes();
        let said =
            &nodes.iter().find(|node| node.description.host_information.keys.ed25519 == gateway).unwrap().description;
        assert_eq!(said.network_requester.as_ref().unwrap().address, exits.network_requester.to_string());
        assert_eq!(said.ip_packet_router.as_ref().unwrap().address, exits.ip_packet_router.to_string());
        assert_eq!(said.authenticator.as_ref().unwrap().address, exits.authenticator.to_string());
        let vpn = network.nodes.iter().find(|node| node.identity() == gateway).unwrap().vpn();
        assert_eq!(said.wireguard.as_ref().unwrap().tunnel_port, vpn.tunnel_port);
        assert_eq!(said.lewes_protocol.as_ref().unwrap().content.control_port, vpn.control_port);
    }
    // A node may ask to be asked, and nobody may in its name.
    let mut request = RefreshRequest::sign(&ed25519_dalek::SigningKey::from_bytes(&[5; 32]), 0);
    assert_eq!(code(&api.refresh_description(&request).await.unwrap_err()), Some(ErrorCode::UnknownNode));
    request.node_identity = nodes[0].description.host_information.keys.ed25519;
    assert_eq!(code(&api.refresh_description(&request).await.unwrap_err()), Some(ErrorCode::NodeSignature));
    assert_eq!(code(&api.check_ports(&PortCheckRequest(request)).await.unwrap_err()), Some(ErrorCode::NodeSignature));
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signer_that_starts_without_the_chain_lists_the_nodes_of_before_with_their_age() {
    let mut network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let signer = &mut network.signers[0];
    let before = signer.api().nodes().await.unwrap();
    signer.stop().await;
    let file = signer.home.join("data/.cache/directory.json");
    let saved: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    let nowhere = format!("http://127.0.0.1:{}", localnet::free_port().unwrap());
    let cut_off = |config: &mut nym_api::Config| {
        config.base.local_validator = Some(nowhere.parse().unwrap());
        config.ecash_signer.enabled = false;
    };
    signer.configure(cut_off).unwrap();
    signer.start().await.unwrap();
    let after = signer.api().nodes().await.unwrap();
    let keys =
        |node: &nym_api_requests::directory::SemiSkimmedNode| (node.basic.node_id, node.basic.x25519_sphinx_pubkey);
    assert!(after.nodes.data.len() == 5 && after.nodes.data.iter().map(keys).eq(before.nodes.data.iter().map(keys)));
    assert_eq!(saved["refreshed_at"], after.metadata.refreshed_at.unix_timestamp());
    for route in ["v1/api-status/health", "health"] {
        assert_eq!(get::<Health>(signer, route).await.chain_status, ChainStatus::Unknown);
    }

    // What is damaged, of another network or too old is not served, and keeps no signer from starting.
    for (member, value) in [("registry", Value::Null), ("contract", "n1other".into()), ("saved_at", 0.into())] {
        signer.stop().await;
        let mut changed = saved.clone();
        changed[member] = value;
        std::fs::write(&file, changed.to_string()).unwrap();
        signer.start().await.unwrap();
        assert_eq!(code(&signer.api().nodes().await.unwrap_err()), Some(ErrorCode::DirectoryIncomplete), "{member}");
    }
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn explorers_are_told_what_the_chain_says_and_which_signers_work() {
    let mut network = localnet::mixing(Setup { signers: 2, nodes: Some(5), ..Setup::default() }).await.unwrap();
    network.make_keys().await.unwrap();
    network.signers[1].stop().await;
    let signer = &network.signers[0];

    let survey = async || get::<SignedMessage<SignersStatus>>(signer, "v1/network/signers/status").await;
    let sees_itself = async {
        while !survey()
            .await
            .body
            .results
            .iter()
            .any(|found| found.local_chain_working && found.credential_issuance_available)
        {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(120), sees_itself).await.unwrap();
    let survey = survey().await;
    assert!(survey.is_signed_by(&signer.identity()));
    let overview = survey.body.overview;
    assert_eq!(
        (overview.total_signers, overview.unreachable_signers, overview.threshold_available),
        (2, 1, Some(false))
    );

    let supply: Supply = get(signer, "v1/circulating-supply").await;
    let pool = network.mixnet.rewarding_params().await.unwrap().interval.reward_pool.to_uint_floor();
    assert_eq!(supply.total_supply, network.queries().supply_of("unym").await.unwrap());
    assert_eq!((supply.mixmining_reserve.amount, supply.vesting_tokens.amount.u128()), (pool, 500_000_000));
    assert_eq!(supply.circulating_supply.amount + pool + supply.vesting_tokens.amount, supply.total_supply.amount);

    let custodian = &network.accounts.custodian.address;
    let account: AccountSummary = get(signer, &format!("v1/unstable/account/{custodian}")).await;
    assert_eq!(account.balance, network.queries().balance(custodian, "unym").await.unwrap());
    assert!(account.total_delegations.amount.u128() == 400_000_000 && account.delegations[0].proxy.is_some());
    let parts = account.balance.amount + account.total_delegations.amount + account.claimable_rewards.amount;
    assert_eq!(account.total_value.amount, parts);

    let (v1, v2): (Value, Value) = (get(signer, "v1/network/details").await, get(signer, "v2/network/details").await);
    assert_eq!(v2["network"]["networking"]["nym_api_urls"], v1["network"]["nym_api_urls"]);
    assert_eq!(v2["network"]["contracts"], v1["network"]["contracts"]);
    let annotation: Value = get(signer, "v2/nym-nodes/annotation/1").await;
    let parts = &annotation["annotation"]["detailed_performance"];
    assert_eq!(parts["liveness_score"]["was_reachable"], false);
    assert!(parts["config_score"]["chain_interaction_capabilities"].is_object(), "{parts}");

    let bincode = reqwest::get(signer.url().join("v2/nym-nodes/annotation/1?output=bincode").unwrap()).await.unwrap();
    let decoded: AnnotationResponseV2 = from_bincode(&bincode.bytes().await.unwrap()).unwrap();
    assert!(decoded.annotation.is_some());

    let contracts: Value = get(signer, "v1/network/nym-contracts").await;
    let version = network.mixnet.contract_version().await.unwrap();
    assert_eq!(contracts["nym-mixnet-contract"]["details"]["contract"], version.contract);
    for unknown in ["v1/unstable/account/n1nobody", "v1/nym-nodes/stake-saturation/6"] {
        assert_eq!(reqwest::get(signer.url().join(unknown).unwrap()).await.unwrap().status(), 404, "{unknown}");
    }
    network.discard().await.unwrap();
}
