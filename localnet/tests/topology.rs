//! What nodes and clients believe of the network when those whom they ask lie, lag behind or are away.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod approved;
mod caches;
mod ports;
mod proofs;
mod stakes;
mod traffic;

use std::collections::HashMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use localnet::{Localnet, Setup};
use nym_contracts_common::Percent;
use nym_net::Route;
use nym_topology::{ChainSource, Confirmation, Follower, Settings, Sources, Topology, TopologyError};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use url::Url;

/// Changes an answer to a path, or to a method of an RPC; `None` is silence.
type Lie = Arc<dyn Fn(&str, Value) -> Option<Value> + Send + Sync>;

/// Somebody between us and a service, who says what he likes.
struct Between {
    url: Url,
    lie: Arc<Mutex<Lie>>,
    _server: JoinSet<()>,
}

type Asked = (Url, Arc<Mutex<Lie>>);

impl Between {
    async fn honest(service: &Url) -> Self {
        let lie: Arc<Mutex<Lie>> = Arc::new(Mutex::new(Arc::new(|_, answer| Some(answer))));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
        let router = Router::new().fallback(pass_on).with_state((service.clone(), lie.clone()));
        let mut server = JoinSet::new();
        server.spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { url, lie, _server: server }
    }

    fn says(&self, lie: impl Fn(&str, Value) -> Option<Value> + Send + Sync + 'static) {
        *self.lie.lock().unwrap() = Arc::new(lie);
    }

    fn is_away(&self) {
        self.says(|_, _| None);
    }
}

async fn pass_on(State((service, lie)): State<Asked>, uri: Uri, body: Bytes) -> Result<String, StatusCode> {
    // Like a nym-api of an earlier release, and like an RPC that takes only POST.
    if body.is_empty() && (!uri.path().starts_with("/v1/") || uri.path().starts_with("/v1/topology/")) {
        return Err(StatusCode::NOT_FOUND);
    }
    let url = service.join(uri.path()).unwrap();
    let question: Value = serde_json::from_slice(&body).unwrap_or_default();
    let http = reqwest::Client::new();
    let request = if body.is_empty() { http.get(url) } else { http.post(url).body(body) };
    let answer = request.header("content-type", "application/json").send().await.unwrap().json().await.unwrap();
    let about = question["method"].as_str().unwrap_or(uri.path()).to_owned();
    let lie = lie.lock().unwrap().clone();
    lie(&about, answer).map(|answer| answer.to_string()).ok_or(StatusCode::SERVICE_UNAVAILABLE)
}

async fn network() -> Localnet {
    settled(Setup::default()).await
}

/// Five nodes that know each other in the current epoch.
async fn settled(setup: Setup) -> Localnet {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..setup }).await.unwrap();
    nodes_follow(&network).await;
    network
}

async fn nodes_follow(network: &Localnet) {
    let epoch = network.mixnet.current_interval().await.unwrap().interval.current_epoch_absolute_id();
    let follows = |node: &localnet::Node| {
        let known = node.in_process().unwrap().topology();
        known.is_some_and(|known| known.status.epoch >= epoch && known.nodes.len() == network.nodes.len())
    };
    let all_follow = async || network.nodes.iter().all(follows);
    test_support::eventually_within(Duration::from_secs(120), "the nodes to follow the epoch", all_follow).await;
}

fn sources(network: &Localnet, nym_apis: &[&Url], endpoints: &[&Url]) -> Sources {
    let mut sources = Sources::of(&network.details().unwrap()).unwrap();
    sources.nym_apis = nym_apis.iter().copied().cloned().collect();
    sources.chain.as_mut().unwrap().endpoints = endpoints.iter().copied().cloned().collect();
    sources
}

fn follower(sources: Sources, file: Option<&Path>) -> Follower {
    let settings = Settings { file: file.map(Path::to_owned), ..Settings::default() };
    Follower::new(sources, settings, &Route::direct()).unwrap()
}

async fn read(sources: Sources) -> Result<Arc<Topology>, TopologyError> {
    follower(sources, None).read().await
}

/// The nodes without what is only said of them.
fn nodes(topology: &Topology) -> Vec<nym_topology::Node> {
    let proved = |node: &nym_topology::Node| nym_topology::Node { performance: Percent::hundred(), ..node.clone() };
    topology.nodes.iter().map(proved).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn no_nym_api_forges_hides_or_replaces_a_node() {
    let network = network().await;
    let (chain, api) = (network.queries().config().rpc_url.clone(), network.signers[0].url().clone());
    let truth = read(sources(&network, &[&api], &[&chain])).await.unwrap();
    assert_eq!((truth.nodes.len(), truth.status.confirmation), (5, Confirmation::OneEndpoint));
    assert!(truth.nodes.iter().all(|node| node.packet_key.is_some() && node.entry.is_some()));

    let liar = Between::honest(&api).await;
    let change = |change: fn(&mut Vec<Value>)| {
        liar.says(move |_, mut answer| {
            if let Some(nodes) = answer["data"].as_array_mut() {
                change(nodes);
            }
            Some(answer)
        });
    };
    let lies: [fn(&mut Vec<Value>); 5] = [
        // It would like to read all packets.
        |nodes| {
            for node in nodes {
                node["said"]["data"]["host"]["keys"]["primary_x25519_sphinx_key"]["public_key"] =
                    json!("11111111111111111111111111111111");
            }
        },
        // Everybody is the first node.
        |nodes| {
            let first = nodes[0]["said"].clone();
            nodes.iter_mut().for_each(|node| node["said"] = first.clone());
        },
        |nodes| nodes.truncate(1),
        Vec::clear,
        |nodes| nodes.iter_mut().for_each(|node| node["performance"] = json!("0")),
    ];
    // It is the only one that is asked.
    for lie in lies {
        change(lie);
        assert_eq!(nodes(&read(sources(&network, &[&liar.url], &[&chain])).await.unwrap()), nodes(&truth));
    }
    liar.is_away();
    assert_eq!(nodes(&read(sources(&network, &[&liar.url], &[&chain])).await.unwrap()), nodes(&truth));

    // Without the chain it is believed, and the status says so.
    let trusting = Sources { chain: None, ..sources(&network, &[&liar.url, &api], &[]) };
    let told = read(trusting).await.unwrap();
    assert_eq!((told.nodes.len(), told.status.confirmation), (5, Confirmation::NymApi));
    network.discard().await.unwrap();
}

/// Changes the byte after these words in the value that a query returns.
fn forge(answer: &mut Value, words: &str) {
    let Some(value) = answer.pointer_mut("/result/response/value") else { return };
    let Some(mut bytes) = value.as_str().and_then(|value| BASE64_STANDARD.decode(value).ok()) else { return };
    if let Some(at) = bytes.windows(words.len()).position(|text| text == words.as_bytes()) {
        let digit = &mut bytes[at + words.len()];
        *digit = if *digit == b'1' { b'2' } else { b'1' };
        *value = json!(BASE64_STANDARD.encode(bytes));
    }
}

fn forge_digest(_: &str, mut answer: Value) -> Option<Value> {
    forge(&mut answer, r#""digest":""#);
    Some(answer)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endpoint_of_the_chain_that_lies_or_lags_is_found_out() {
    let network = network().await;
    let (chain, api) = (network.queries().config().rpc_url.clone(), network.signers[0].url().clone());
    let (other, third) = (Between::honest(&chain).await, Between::honest(&chain).await);
    let of = |endpoints: &[&Url]| sources(&network, &[&api], endpoints);
    let mut early = follower(of(&[&chain, &other.url]), None);
    let truth = early.read().await.unwrap();
    assert_eq!(truth.status.confirmation, Confirmation::TwoEndpoints, "{}", truth.status);

    other.says(forge_digest);
    // Who knows the truth keeps it, who has just come believes neither, and a third decides.
    assert_eq!(nodes(&early.read().await.unwrap()), nodes(&truth));
    let error = read(of(&[&chain, &other.url])).await.unwrap_err();
    assert!(matches!(error, TopologyError::Disagreement(_)), "{error}");
    let decided = read(of(&[&other.url, &chain, &third.url])).await.unwrap();
    assert_eq!((nodes(&decided), decided.status.confirmation), (nodes(&truth), Confirmation::TwoEndpoints));
    // Alone it is believed, but its digest stands for nothing.
    let error = read(of(&[&other.url])).await.unwrap_err();
    assert!(error.to_string().contains("nobody has the registry"), "{error}");

    // It records an epoch, and repeats it in the next.
    let recorded = Arc::new(Mutex::new(HashMap::new()));
    let recorder = recorded.clone();
    other.says(move |method, answer| {
        recorder.lock().unwrap().insert(method.to_owned(), answer.clone());
        Some(answer)
    });
    let mut alone = follower(of(&[&other.url]), None);
    alone.read().await.unwrap();
    other.says(|_, answer| Some(answer));
    localnet::next_epoch(&network).await.unwrap();
    nodes_follow(&network).await;
    let epoch = alone.read().await.unwrap().status.epoch;
    assert_eq!(epoch, truth.status.epoch + 1);
    other.says(move |method, _| recorded.lock().unwrap().get(method).cloned());
    assert_eq!(alone.read().await.unwrap().status.epoch, epoch);
    assert_eq!(read(of(&[&other.url, &chain, &third.url])).await.unwrap().status.epoch, epoch);
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_verified_serves_on_while_the_chain_is_away() {
    let network = network().await;
    let (chain, api) = (network.queries().config().rpc_url.clone(), network.signers[0].url().clone());
    let [one, two] = [Between::honest(&chain).await, Between::honest(&chain).await];
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("topology.json");
    let start = || follower(sources(&network, &[&api], &[&one.url, &two.url]), Some(&file));
    let truth = start().read().await.unwrap();
    // As if that had been a while ago.
    let mut stored: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    stored["known"]["read_at"] = json!(truth.status.read_at - 1000);
    std::fs::write(&file, stored.to_string()).unwrap();

    one.is_away();
    two.is_away();
    let mut restarted = start();
    let remembered = restarted.read().await.unwrap();
    assert_eq!((nodes(&remembered), remembered.rotation), (nodes(&truth), truth.rotation));
    assert!(remembered.status.age() >= Duration::from_secs(1000), "{}", remembered.status);
    let error = read(sources(&network, &[&api], &[&one.url, &two.url])).await.unwrap_err();
    assert!(matches!(error, TopologyError::Chain(_)), "who knows nothing does not guess: {error}");

    // One that is back does not overrule what two have said; both do.
    one.says(|_, answer| Some(answer));
    assert!(restarted.read().await.unwrap().status.age() >= Duration::from_secs(1000));
    two.says(|_, answer| Some(answer));
    assert!(restarted.read().await.unwrap().status.age() < Duration::from_secs(1000));
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn one_endpoint_cannot_choose_the_version_that_a_node_announces() {
    let network = Localnet::deploy(Setup::default()).await.unwrap();
    let chain = network.queries().config().rpc_url.clone();
    let (liar, third) = (Between::honest(&chain).await, Between::honest(&chain).await);
    liar.says(|_, mut answer| {
        forge(&mut answer, r#""semver":""#);
        Some(answer)
    });
    let history = async |endpoints: &[&Url]| {
        let source =
            ChainSource::new(endpoints.iter().copied().cloned().collect(), network.mixnet.address().as_ref(), None);
        nym_topology::version_history(source.unwrap()).await.unwrap()
    };
    let truth = history(&[&chain]).await;
    assert_ne!(history(&[&liar.url]).await, truth);
    assert_eq!(history(&[&liar.url, &chain, &third.url]).await, truth);
    network.discard().await.unwrap();
}
