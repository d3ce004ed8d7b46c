//! One endpoint of a real chain, and a trust anchor.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use localnet::Setup;
use nym_network::{Network, TrustAnchor};
use nyxd_client::{Config, LightClient, Proven, QueryClient, QuorumContracts};
use serde_json::{Value, json};
use url::Url;

use super::{Between, caches, follower, forge, forge_digest, read, settled, sources};

async fn anchor(chain: &Url) -> TrustAnchor {
    let commit: Value = reqwest::get(chain.join("commit?height=2").unwrap()).await.unwrap().json().await.unwrap();
    let hash = commit["result"]["signed_header"]["commit"]["block_id"]["hash"].as_str().unwrap();
    format!("2:{hash}").parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a nyxd: run it through tests/engines/sending"]
async fn a_sole_endpoint_or_a_server_that_forges_is_detected_on_nyxd() {
    let chain: Url = std::env::var("NYXD_TEST_RPC").unwrap().parse().unwrap();
    let setup = Setup { node: Some(chain.clone()), epoch: Some(Duration::from_secs(8)), ..Setup::default() };
    let mut network = settled(setup).await;
    network.make_keys().await.unwrap();
    let (anchor, endpoint) = (anchor(&chain).await, Between::honest(&chain).await);
    let with = |anchor: TrustAnchor, endpoint: &Url| {
        let mut endpoint = endpoint.clone();
        anchor.attach(&mut endpoint);
        sources(&network, &[network.signers[0].url()], &[&endpoint])
    };
    let refusal = async |anchor| read(with(anchor, &endpoint.url)).await.unwrap_err().to_string();
    let mut client = follower(with(anchor, &endpoint.url), None);
    assert_eq!(client.read().await.unwrap().nodes.len(), 5);
    assert!(client.verification().starts_with("proved"), "{}", client.verification());

    let mut expired = anchor;
    expired.period = Duration::from_secs(1);
    assert!(refusal(expired).await.contains("run `nym-cli block trust-anchor`"));
    assert!(refusal(TrustAnchor::new(2, [7; 32])).await.contains("another chain"));
    endpoint.says(forge_digest);
    assert!(refusal(anchor).await.contains("does not match its Merkle proof"));
    endpoint.says(|_, mut answer| {
        let is_latest = |header: &&mut Value| header["height"] != "2";
        if let Some(header) = answer.pointer_mut("/result/signed_header/header").filter(is_latest) {
            header["app_hash"] = json!("AB".repeat(32));
        }
        Some(answer)
    });
    assert!(refusal(anchor).await.contains("does not verify against the trust anchor"));

    // What a signer reads: the node's answer is forged, and the proofs of the storage behind it are not.
    endpoint.says(|_, mut answer| {
        if answer.pointer("/result/response/proofOps").is_none_or(Value::is_null) {
            forge(&mut answer, r#""weight":"#);
        }
        Some(answer)
    });
    let described = Network::local(chain.as_str(), network.signers[0].url().as_str())
        .unwrap()
        .with_contracts(network.details().unwrap().contracts);
    let node = QueryClient::connect(Config::new(endpoint.url.clone())).unwrap();
    let proven = Proven::new(Arc::new(node.clone()), node.clone(), LightClient::new(anchor, None), &described).unwrap();
    let trusting = QuorumContracts::of(&described, node).unwrap();
    let proved = QuorumContracts::of(&described, Arc::new(proven) as Arc<dyn nyxd_client::Ledger>).unwrap();
    let truth: Vec<_> = network.quorum.group.members().try_collect().await.unwrap();
    assert_ne!(trusting.group.members().try_collect::<Vec<_>>().await.unwrap(), truth);
    assert_eq!(proved.group.members().try_collect::<Vec<_>>().await.unwrap(), truth);

    let honest = with(anchor, &chain);
    caches::no_server_steers_a_client(&mut network, honest).await;
    network.discard().await.unwrap();
}
