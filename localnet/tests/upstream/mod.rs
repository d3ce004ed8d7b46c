//! Networks in which some nodes, or the contracts and nym-apis, behave as upstream's.

mod contracts;
mod nodes;
mod programs;
mod signers;

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use localnet::Localnet;
use nym_mixnet_contract::types::NodeConfigUpdate;
use nym_sdk::mixnet::MixnetClient;
use test_support::eventually;
use tokio::net::TcpListener;
use url::Url;

const PATIENCE: Duration = Duration::from_secs(240);

/// A request on its way, whose body may be changed.
struct Passing {
    path: String,
    agent: String,
    body: Vec<u8>,
}

/// Forwards the requests that `allow` accepts, answers 404 to the others, and lets `change` alter each answer.
async fn proxy(
    to: Url,
    allow: impl Fn(&mut Passing) -> bool + Send + Sync + 'static,
    change: impl Fn(&str, Bytes) -> Bytes + Send + Sync + 'static,
) -> Url {
    let (hooks, http) = (Arc::new((allow, change)), reqwest::Client::new());
    let forward = move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| async move {
        let agent = headers.get("user-agent").map(|agent| agent.to_str().unwrap().to_owned()).unwrap_or_default();
        let mut request = Passing { path: uri.path().to_owned(), agent, body: body.into() };
        if !hooks.0(&mut request) {
            return Err(StatusCode::NOT_FOUND);
        }
        let onward =
            http.request(method, to.join(&uri.to_string()).unwrap()).header("content-type", "application/json");
        let answer = onward.body(request.body).send().await.map_err(|_| StatusCode::BAD_GATEWAY)?;
        let status = answer.status();
        Ok((status, hooks.1(&request.path, answer.bytes().await.map_err(|_| StatusCode::BAD_GATEWAY)?)))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(forward)).await });
    url
}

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
