//! Servers and endpoints that forge or withhold the table of stakes.

use std::net::SocketAddr;

use axum::Router;
use axum::body::Bytes;
use axum::http::{StatusCode, Uri};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use futures::TryStreamExt as _;
use localnet::{Localnet, Setup};
use nym_mixnet_contract::directory::STAKES_KEY;
use nym_topology::{Cache, Service, StakeTable, Topology};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::net::TcpListener;
use url::Url;

use super::{Between, follower, settled, sources};

/// A server that passes on what `honest` says, but has no table for this epoch, or one in which node 1 has all stake.
pub async fn lying(network: &Localnet, honest: &Url, is_forged: bool) -> SocketAddr {
    let (path, honest) = (hex::encode(Sha256::digest(table(network).await)), honest.clone());
    let (cache, forged) = (Cache::default(), [0, 0, 0, 1, 100]);
    cache.add_stakes(&StakeTable::new(forged.into()).unwrap());
    let forged = cache.file(&hex::encode(Sha256::digest(forged))).unwrap().bytes;
    let answer = move |uri: Uri| async move {
        if uri.path().ends_with(&path) {
            return if is_forged { (StatusCode::OK, forged) } else { (StatusCode::NOT_FOUND, Bytes::new()) };
        }
        let answer = reqwest::get(honest.join(&uri.to_string()).unwrap()).await.unwrap();
        (answer.status(), answer.bytes().await.unwrap())
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
    address
}

async fn table(network: &Localnet) -> Vec<u8> {
    network.queries().raw_query(network.mixnet.address(), STAKES_KEY).await.unwrap()
}

/// Changes `from` to `to`, which is as long, in what the endpoint reads from storage.
fn replace(endpoint: &Between, from: Vec<u8>, to: Vec<u8>) {
    endpoint.says(move |_, mut answer| {
        if let Some(value) = answer.pointer_mut("/result/response/value").filter(|value| value.is_string()) {
            let mut bytes = BASE64_STANDARD.decode(value.as_str().unwrap()).unwrap();
            if let Some(at) = bytes.windows(from.len()).position(|window| window == from) {
                bytes[at..at + from.len()].copy_from_slice(&to);
            }
            *value = json!(BASE64_STANDARD.encode(bytes));
        }
        Some::<Value>(answer)
    });
}

fn entries(network: &Topology) -> Vec<(u32, u64)> {
    network.default_pool(Service::MixnetEntry).weights().map(|(node, weight)| (node.node_id, weight)).collect()
}

/// From the contract's other queries.
async fn bonded(network: &Localnet) -> Vec<(u32, u64)> {
    let cap = network.mixnet.rewarding_params().await.unwrap().interval.stake_saturation_point;
    let nodes = network.mixnet.nodes_detailed().map_ok(|node| {
        let stake = (node.rewarding_details.operator + node.rewarding_details.delegates).min(cap);
        (node.bond_information.node_id, (stake.to_uint_floor().u128() / 1_000_000).try_into().unwrap())
    });
    nodes.try_collect().await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forged_or_withheld_table_never_leads_silently_to_an_even_choice() {
    let network = settled(Setup { warp: true, no_monitors: true, ..Setup::default() }).await;
    let (api, chain) = (network.signers[0].url().clone(), network.queries().config().rpc_url.clone());
    let (endpoint, folder) = (Between::honest(&chain).await, tempfile::tempdir().unwrap());
    let (truth, file) = (bonded(&network).await, folder.path().join("topology.json"));
    let through = |server: &Url| sources(&network, &[server], &[&endpoint.url]);
    let mut liars = Vec::new();
    for is_forged in [true, false] {
        liars.push(Url::parse(&format!("http://{}/", lying(&network, &api, is_forged).await)).unwrap());
    }
    for liar in &liars {
        assert_eq!(
            entries(&follower(through(liar), Some(&file)).with_stakes().read().await.unwrap()),
            truth,
            "from the chain"
        );
    }

    // The only endpoint forges it too. An honest server is enough, and without one a first start fails.
    let stored = table(&network).await;
    replace(&endpoint, stored.clone(), [&stored[..stored.len() - 1], &[1]].concat());
    assert_eq!(entries(&follower(through(&api), None).with_stakes().read().await.unwrap()), truth);
    let gateway = format!("http://{}/", network.nodes[0].http_address());
    let served = reqwest::get(format!("{gateway}api/v1/topology/{}", hex::encode(Sha256::digest(&stored))));
    assert_eq!(served.await.unwrap().status(), StatusCode::OK, "gateways serve it too");
    for liar in &liars {
        let error = follower(through(liar), None).with_stakes().read().await.unwrap_err().to_string();
        assert!(error.contains("table of stakes"), "{error}");
        assert_eq!(
            entries(&follower(through(liar), Some(&file)).with_stakes().read().await.unwrap()),
            truth,
            "from the disk"
        );
    }

    // It denies that there is a table, as the contract before 1.8.0 does.
    replace(&endpoint, br#""stakes":"#.into(), br#""skates":"#.into());
    let mut client = follower(through(&api), Some(&file)).with_stakes();
    let told = client.read().await.unwrap();
    for service in [Service::MixnetEntry, Service::Layer(2), Service::VpnExit] {
        assert!(told.default_pool(service).report().warning().unwrap().contains("stakes are unknown"));
    }

    // Without the chain, the nym-api's word weighs gateways, and layers are even.
    let unverified = nym_topology::Sources { nym_apis: vec![api], chain: None };
    let told = follower(unverified, None).with_stakes().read().await.unwrap();
    let layer = told.default_pool(Service::Layer(1)).report();
    assert_eq!((entries(&told), layer.stake, layer.warning()), (truth, None, None));
    network.discard().await.unwrap();
}
