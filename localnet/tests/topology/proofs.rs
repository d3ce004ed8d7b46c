//! One endpoint of a real chain, and a trust anchor.

use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use localnet::{Localnet, Setup};
use nym_network::{Network, TrustAnchor};
use nym_topology::VotedPorts;
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use nyxd_client::{ClientError, Config, LightClient, Proven, QueryClient, QuorumContracts};
use serde_json::{Value, json};
use test_support::eventually;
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

    super::approved::a_client_queries_only_the_height_that_the_endpoint_has_named(
        &network,
        with(anchor, &endpoint.url),
        &endpoint,
    )
    .await;
    super::approved::a_gateway_proves_the_list_and_cannot_forge_it(&network, with(anchor, &endpoint.url), &endpoint)
        .await;

    let voted = VotedPorts::new(&with(anchor, &endpoint.url).chain.unwrap(), None).unwrap().unwrap();
    eventually("a proof that there is no exit policy", async || voted.is_absent().await.unwrap()).await;
    let change = ExecuteMsg::UpdateExitPolicy { open: "443".to_owned(), close: String::new() };
    network.monitors_admin().execute(&change, vec![], "").await.unwrap();
    eventually("a proof of the exit policy", async || voted.read().await.unwrap().1 == "443".parse().ok()).await;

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
    let fresh = VotedPorts::new(&with(anchor, &endpoint.url).chain.unwrap(), None).unwrap().unwrap();
    assert!(fresh.read().await.unwrap_err().to_string().contains("does not verify against the trust anchor"));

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
    // A node that has started with the chain waits after this kind of error.
    let light = LightClient::new(anchor, None);
    light.latest_state(&node).await.unwrap();
    let first_state = light.state_after(&node, 1).await.unwrap();
    let too_early = first_state.stored(network.mixnet.address(), b"directory").await.unwrap_err().at(&node);
    assert!(matches!(too_early, ClientError::Rpc { .. }), "{too_early}");

    let proven = Proven::new(Arc::new(node.clone()), node.clone(), LightClient::new(anchor, None), &described).unwrap();
    let trusting = QuorumContracts::of(&described, node).unwrap();
    let proved = QuorumContracts::of(&described, Arc::new(proven) as Arc<dyn nyxd_client::Ledger>).unwrap();
    let truth: Vec<_> = network.quorum.group.members().try_collect().await.unwrap();
    assert_ne!(trusting.group.members().try_collect::<Vec<_>>().await.unwrap(), truth);
    assert_eq!(proved.group.members().try_collect::<Vec<_>>().await.unwrap(), truth);

    endpoint.says(|_, answer| Some(answer));
    renewal(&network, &chain, anchor).await;

    let honest = with(anchor, &chain);
    caches::no_server_steers_a_client(&mut network, honest).await;
    network.discard().await.unwrap();
}

/// How a client keeps its trust as its anchor ages.
async fn renewal(network: &Localnet, chain: &Url, anchor: TrustAnchor) {
    let (first, second) = (Between::honest(chain).await, Between::honest(chain).await);
    let with = |anchor: TrustAnchor, endpoints: &[&Between]| {
        let mut urls: Vec<_> = endpoints.iter().map(|endpoint| endpoint.url.clone()).collect();
        urls.iter_mut().for_each(|url| anchor.attach(url));
        sources(network, &[network.signers[0].url()], &Vec::from_iter(&urls))
    };
    let mut expired = anchor;
    expired.period = Duration::from_secs(5);
    assert_eq!(read(with(expired, &[&first, &second])).await.unwrap().nodes.len(), 5);
    // A witness whose headers no validator has signed confirms nothing, and stops nobody.
    second.says(|_, mut answer| {
        answer
            .pointer_mut("/result/signed_header/header/app_hash")
            .into_iter()
            .for_each(|hash| *hash = json!("AB".repeat(32)));
        Some(answer)
    });
    assert!(read(with(expired, &[&first, &second])).await.is_err());
    let folder = tempfile::tempdir().unwrap();
    let (file, trust_file) = (folder.path().join("list.json"), folder.path().join("list.trust.json"));
    assert_eq!(follower(with(anchor, &[&first, &second]), Some(&file)).read().await.unwrap().nodes.len(), 5);

    // The header that it has saved is later than a new file's anchor, which has expired.
    let saved: Value = serde_json::from_slice(&std::fs::read(&trust_file).unwrap()).unwrap();
    let time = |header: &Value| humantime::parse_rfc3339(header["time"].as_str().unwrap()).unwrap();
    let old: Value = reqwest::get(chain.join("commit?height=2").unwrap()).await.unwrap().json().await.unwrap();
    expired.period =
        time(&saved["trusted"]["header"]).duration_since(time(&old["result"]["signed_header"]["header"])).unwrap();
    let node = QueryClient::connect(Config::new(chain.clone())).unwrap();
    assert!(LightClient::new(expired, None).latest_state(&node).await.is_err());
    let state = LightClient::new(expired, Some(trust_file)).latest_state(&node).await.unwrap();
    let master = &network.accounts.master.address;
    assert_eq!(state.sequence(master).await.unwrap(), node.existing_account(master).await.unwrap().sequence);
}
