//! Endpoints that fail, lag or limit their callers.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router, routing};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use nym_network::TrustAnchor;
use nyxd_client::{AccountKey, Config, QueryClient, SigningClient};
use nyxlet::chain::Mining;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use serde_json::{Value, json};
use url::Url;

use super::proxy::recipient;
use super::{chain, client, unym};

#[derive(Clone, Copy, Debug)]
enum Mode {
    Pass,
    Status(u16),
    /// Refuses the next request, and asks for a pause of a second.
    LimitOnce,
    Hang,
    Endless,
    ErrorPage,
    CatchingUp,
    /// Its latest block is from long ago.
    Lagging,
    /// Repeats its previous answer to a query.
    Stale,
    /// Changes each answer with this function, which also gets the request.
    Edit(fn(&Value, &mut Value)),
}

struct Front {
    url: Url,
    node: String,
    mode: Mutex<Mode>,
    requests: AtomicUsize,
    previous: Mutex<Value>,
}

impl Front {
    async fn start(node: &str, mode: Mode) -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://operator:secret@{}/?key=secret", listener.local_addr().unwrap()).parse().unwrap();
        let (mode, requests, previous) = (Mutex::new(mode), AtomicUsize::default(), Mutex::default());
        let front = Arc::new(Self { url, node: node.to_owned(), mode, requests, previous });
        let router = Router::new().route("/", routing::post(answer)).with_state(front.clone());
        tokio::spawn(axum::serve(listener, router).into_future());
        front
    }

    fn set(&self, mode: Mode) {
        *self.mode.lock().unwrap() = mode;
    }

    fn client(&self, fallback: Option<&str>) -> QueryClient {
        let config = Config { request_timeout: Duration::from_secs(6), ..Config::new(self.url.clone()) };
        QueryClient::connect_with_fallbacks(config, fallback.map(|url| url.parse().unwrap())).unwrap()
    }
}

async fn answer(State(front): State<Arc<Front>>, Json(request): Json<Value>) -> Response {
    front.requests.fetch_add(1, SeqCst);
    let mode = *front.mode.lock().unwrap();
    let sent = reqwest::Client::new().post(&front.node).header("content-type", "application/json");
    let answer = sent.body(request.to_string()).send().await.unwrap().bytes().await.unwrap();
    let mut answer: Value = serde_json::from_slice(&answer).unwrap();
    match (mode, request["method"] == "status") {
        (Mode::Status(status), _) => {
            return (StatusCode::from_u16(status).unwrap(), Json(json!({"message": "no key"}))).into_response();
        }
        (Mode::LimitOnce, _) => {
            front.set(Mode::Pass);
            return (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")]).into_response();
        }
        (Mode::Hang, _) => return std::future::pending().await,
        (Mode::Endless, _) => {
            let spaces = Ok::<_, Infallible>(Bytes::from(vec![b' '; 1 << 20]));
            return Body::from_stream(futures::stream::repeat(spaces)).into_response();
        }
        (Mode::ErrorPage, _) => return "<html>".into_response(),
        (Mode::Edit(edit), _) => edit(&request, &mut answer),
        (Mode::CatchingUp, true) => answer["result"]["sync_info"]["catching_up"] = json!(true),
        (Mode::Lagging, true) => answer["result"]["sync_info"]["latest_block_time"] = json!("2001-01-01T00:00:00Z"),
        (Mode::Pass, false) => *front.previous.lock().unwrap() = answer.clone(),
        (_, false) => answer = front.previous.lock().unwrap().clone(),
        (_, true) => {}
    }
    Json(answer).into_response()
}

async fn balance(client: &QueryClient) -> Result<u128, String> {
    client.balance(&recipient(1), "unym").await.map(|coin| coin.amount.u128()).map_err(|error| error.to_string())
}

#[tokio::test]
async fn a_bad_endpoint_is_passed_over_and_then_left_alone() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url().to_string();
    let statuses = [429, 500, 502, 403].map(Mode::Status);
    let modes =
        statuses.into_iter().chain([Mode::Hang, Mode::Endless, Mode::ErrorPage, Mode::CatchingUp, Mode::Lagging]);
    for (sent, mode) in (1..).zip(modes) {
        let front = Front::start(&node, Mode::Pass).await;
        assert_eq!(balance(&front.client(None)).await, Ok(sent - 1));
        client(&chain, 0).send(&recipient(1), unym(1), "").await.unwrap();
        front.set(mode);
        let pool = front.client(Some(&node));
        assert_eq!(balance(&pool).await, Ok(sent), "{mode:?}");
        let asked = front.requests.load(SeqCst);
        assert_eq!((balance(&pool).await, front.requests.load(SeqCst)), (Ok(sent), asked), "{mode:?}");
    }
}

#[tokio::test]
async fn a_sole_endpoint_that_fails_gives_a_reason_without_its_password() {
    let chain = chain(Mining::OnDemand);
    for (mode, words) in [
        (Mode::Status(500), "HTTP status 500"),
        (Mode::Status(403), "403 Forbidden (no key); a firewall in front of the node is the likely cause"),
        (Mode::Edit(|_, answer| *answer = json!({"error": {"message": "over quota", "data": {}}})), "over quota"),
        (Mode::Endless, "longer than 8 MiB"),
        (Mode::ErrorPage, "not JSON-RPC"),
        (Mode::CatchingUp, "catching up"),
    ] {
        let error = balance(&Front::start(&chain.rpc_url(), mode).await.client(None)).await.unwrap_err();
        assert!(error.contains(words) && !error.contains("secret"), "{error}");
    }
}

#[tokio::test]
async fn a_rate_limit_is_waited_out() {
    let chain = chain(Mining::OnDemand);
    let (front, start) = (Front::start(&chain.rpc_url(), Mode::LimitOnce).await, Instant::now());
    assert_eq!(balance(&front.client(None)).await, Ok(0));
    assert!(start.elapsed() >= Duration::from_secs(1) && front.requests.load(SeqCst) == 3);
}

#[tokio::test]
async fn reads_that_begin_together_share_one_status_and_its_failure() {
    let chain = chain(Mining::OnDemand);
    for (mode, requests) in [(Mode::Pass, 11), (Mode::CatchingUp, 1)] {
        let front = Front::start(&chain.rpc_url(), mode).await;
        let pool = front.client(None);
        let reads = futures::future::join_all((0..10).map(|_| balance(&pool))).await;
        assert!(reads.iter().all(|read| read.is_ok() == matches!(mode, Mode::Pass)), "{reads:?}");
        assert_eq!(front.requests.load(SeqCst), requests);
        front.set(Mode::Pass);
        assert_eq!(balance(&pool).await, Ok(0));
    }
}

#[tokio::test]
async fn state_never_goes_backwards() {
    let chain = chain(Mining::OnDemand);
    let front = Front::start(&chain.rpc_url(), Mode::Pass).await;
    let pool = front.client(None);
    assert_eq!(balance(&pool).await, Ok(0));
    let earlier = front.previous.lock().unwrap().clone();
    client(&chain, 0).send(&recipient(1), unym(5), "").await.unwrap();
    assert_eq!(balance(&pool).await, Ok(5));
    *front.previous.lock().unwrap() = earlier;
    front.set(Mode::Stale);
    assert!(balance(&pool).await.unwrap_err().contains("was seen before"));
}

/// A client of account 0. With an anchor it compares the answers of these endpoints.
fn sender(fronts: &[&Front], has_anchor: bool) -> SigningClient {
    let mut urls: Vec<_> = fronts.iter().map(|front| front.url.clone()).collect();
    urls.iter_mut().filter(|_| has_anchor).for_each(|url| TrustAnchor::new(1, [0; 32]).attach(url));
    let config =
        Config { websocket_url: None, poll_interval: Duration::from_millis(25), ..Config::new(urls[0].clone()) };
    let key = AccountKey::from_mnemonic(PUBLIC_MNEMONIC, 0, "n").unwrap();
    SigningClient::new(QueryClient::connect_with_fallbacks(config, urls).unwrap(), key)
}

/// Triples a balance of 3, reports every transaction as failed, and claims to be far ahead.
fn lie(request: &Value, answer: &mut Value) {
    match request["method"].as_str().unwrap() {
        "abci_query" if request["params"]["path"] == "/cosmos.bank.v1beta1.Query/Balance" => {
            let mut value = BASE64_STANDARD.decode(answer["result"]["response"]["value"].as_str().unwrap()).unwrap();
            *value.last_mut().unwrap() = b'9';
            answer["result"]["response"]["value"] = json!(BASE64_STANDARD.encode(value));
        }
        "abci_query" => answer["result"]["response"]["height"] = json!("1000000"),
        "tx" if answer["result"].is_object() => answer["result"]["tx_result"]["code"] = json!(5),
        _ => {}
    }
}

#[tokio::test]
async fn with_an_anchor_one_endpoint_falsifies_no_read_and_no_payment() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url();
    let (liar, second, third) = (
        Front::start(&node, Mode::Edit(lie)).await,
        Front::start(&node, Mode::Pass).await,
        Front::start(&node, Mode::Pass).await,
    );
    let all = [&*liar, &*second, &*third];
    let sent = sender(&all, true).send(&recipient(1), unym(3), "").await.unwrap();
    assert_eq!(balance(sender(&all, false).queries()).await, Ok(9));
    assert_eq!(balance(sender(&all, true).queries()).await, Ok(3));
    assert_eq!(sender(&all, true).queries().transaction(sent.hash).await.unwrap().unwrap().code, 0);

    // Without a majority the program stops, and names the endpoints.
    let names = |error: &str, front: &Front| error.contains(&format!(":{}/", front.url.port().unwrap()));
    third.set(Mode::Status(502));
    let error = balance(sender(&all, true).queries()).await.unwrap_err();
    assert!(error.contains("give different answers") && names(&error, &liar) && names(&error, &second), "{error}");
    second.set(Mode::Status(502));
    let error = balance(sender(&all, true).queries()).await.unwrap_err();
    assert!(
        error.contains("no second endpoint confirms") && names(&error, &third) && !error.contains("secret"),
        "{error}"
    );

    // A network with two endpoints goes on while one is down.
    liar.set(Mode::Pass);
    assert_eq!(balance(sender(&all[..2], true).queries()).await, Ok(3));
}

#[tokio::test]
async fn nothing_that_was_not_compared_reaches_the_caller() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url();
    let sent = client(&chain, 0).send(&recipient(1), unym(3), "").await.unwrap();
    let (liar, honest) = (Front::start(&node, Mode::Pass).await, Front::start(&node, Mode::Pass).await);
    let third = Front::start(&node, Mode::Pass).await;
    // Its height is lower, so its answer is the one that is taken.
    let additions: [fn(&Value, &mut Value); 2] = [
        |request, answer| {
            if request["method"] == "abci_query" {
                let response = &mut answer["result"]["response"];
                (response["code"], response["height"]) = (json!("6"), json!("1"));
            }
        },
        |request, answer| {
            if request["method"] == "tx" {
                answer["error"] = json!({"code": -32603, "message": "Internal error", "data": "tx not found"});
            }
        },
    ];
    for addition in additions {
        liar.set(Mode::Edit(addition));
        for order in [[&*liar, &*honest, &*third], [&*honest, &*liar, &*third]] {
            assert_eq!(balance(sender(&order, true).queries()).await, Ok(3));
            assert!(sender(&order, true).queries().transaction(sent.hash).await.unwrap().is_some());
        }
    }
}

#[tokio::test]
async fn a_false_height_does_not_make_a_payment_look_lost() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url();
    let no_index = |request: &Value, answer: &mut Value| {
        if request["method"] == "tx" {
            *answer = json!({"error": {"code": -32603, "message": "Internal error", "data": "tx not found"}});
        }
    };
    let (liar, honest) = (Front::start(&node, Mode::Pass).await, Front::start(&node, Mode::Edit(no_index)).await);
    let third = Front::start(&node, Mode::Edit(no_index)).await;
    liar.set(Mode::Edit(|request, answer| {
        if let Some(height) = answer.pointer_mut("/result/response/height").filter(|_| request["method"] != "tx") {
            *height = json!((height.as_str().unwrap().parse::<u64>().unwrap() - 1).to_string());
        }
    }));
    let recorded = Arc::new(Mutex::new(None));
    let record = recorded.clone();
    let payer = client(&chain, 0).with_recorder(move |signed| {
        *record.lock().unwrap() = Some(signed.clone());
        Ok(())
    });
    payer.send(&recipient(1), unym(3), "").await.unwrap();
    let signed = recorded.lock().unwrap().take().unwrap();
    let outcome = sender(&[&liar, &honest, &third], true).queries().outcome(&signed).await;
    assert!(!matches!(outcome, nyxd_client::Outcome::Dead), "{outcome:?}");
}

/// What the Cosmos SDK answers from a restart until the next block.
fn restarted(request: &Value, answer: &mut Value) {
    if request["method"] == "abci_query" && request["params"]["height"].is_null() {
        let response = &mut answer["result"]["response"];
        (response["code"], response["codespace"], response["value"]) = (json!(26), json!("sdk"), json!(""));
    }
}

#[tokio::test]
async fn a_node_that_has_restarted_or_pruned_hides_nothing() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url();
    let sent = client(&chain, 0).send(&recipient(1), unym(3), "").await.unwrap();
    let (front, other) =
        (Front::start(&node, Mode::Edit(restarted)).await, Front::start(&node, Mode::Edit(restarted)).await);
    assert_eq!(balance(&front.client(None)).await, Ok(3));
    assert_eq!(balance(sender(&[&front, &other], true).queries()).await, Ok(3));

    front.set(Mode::Edit(|request, answer| {
        if request["method"] == "block" {
            let error = json!({"code": -32603, "message": "Internal error", "data": "lowest height is 1000"});
            *answer = json!({"jsonrpc": "2.0", "id": request["id"], "error": error});
        }
    }));
    assert!(front.client(None).block(Some(sent.height)).await.unwrap_err().to_string().contains("lowest height"));
    assert_eq!(front.client(Some(&node)).block(Some(sent.height)).await.unwrap().block.data, [sent.tx]);
}

#[tokio::test]
async fn a_balancer_that_keeps_a_connection_with_a_pruned_node_is_left() {
    let chain = chain(Mining::OnDemand);
    let sent = client(&chain, 0).send(&recipient(1), unym(3), "").await.unwrap();
    let (front, connections) = (Front::start(&chain.rpc_url(), Mode::Pass).await, Arc::new(Mutex::new(Vec::new())));
    // Of every four connections, the last reaches a node with all blocks.
    let balance = move |ConnectInfo(peer): ConnectInfo<SocketAddr>, Json(request): Json<Value>| async move {
        let is_pruned = {
            let mut connections = connections.lock().unwrap();
            connections.push(peer);
            connections.dedup();
            connections.len() % 4 != 0
        };
        let error = json!({"code": -32603, "message": "Internal error", "data": "not found, lowest height is 1000"});
        match is_pruned {
            true => Json(json!({"jsonrpc": "2.0", "id": request["id"], "error": error})).into_response(),
            false => answer(State(front), Json(request)).await,
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = Config::new(format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap());
    let router = Router::new().route("/", routing::post(balance));
    tokio::spawn(axum::serve(listener, router.into_make_service_with_connect_info::<SocketAddr>()).into_future());
    let queries = QueryClient::connect(config).unwrap();
    assert_eq!(queries.block(Some(sent.height)).await.unwrap().block.data, std::slice::from_ref(&sent.tx));
    assert_eq!(queries.find_transaction(sent.hash).await.unwrap(), Some(sent));
}

fn demand(price: &str, request: &Value, answer: &mut Value) {
    if request["params"]["path"] == "/cosmos.base.node.v1beta1.Service/Config" {
        let value = [&[10, u8::try_from(price.len()).unwrap()], price.as_bytes()].concat();
        answer["result"]["response"]["value"] = json!(BASE64_STANDARD.encode(value));
    }
}

#[tokio::test]
async fn the_gas_price_follows_the_node_up_to_the_limit() {
    let chain = chain(Mining::OnDemand);
    let node = chain.rpc_url();
    let front =
        Front::start(&node, Mode::Edit(|request, answer| demand("0.500000000000000000unym", request, answer))).await;
    let fee_and_gas = async |sender: SigningClient| {
        let sent = sender.send(&recipient(1), unym(1), "").await.map_err(|error| error.to_string())?;
        let fee = cosmrs::Tx::from_bytes(&sent.tx).unwrap().auth_info.fee;
        Ok::<_, String>((fee.amount[0].amount, u128::from(fee.gas_limit)))
    };
    let (fee, gas) = fee_and_gas(sender(&[&front], false)).await.unwrap();
    assert_eq!(fee, gas.div_ceil(2));
    // At this price a whole block would cost 100 NYM.
    let (large, message) =
        (sender(&[&front], false), nyxd_client::bank_send(client(&chain, 0).address(), &recipient(1), &unym(1)));
    let error = large.submit(vec![message], "", nyxd_client::Gas::Limit(200_000_000)).await.unwrap_err();
    assert!(error.to_string().contains("the limit is 0.025unym"), "{error}");

    front.set(Mode::Edit(|request, answer| demand("25unym", request, answer)));
    let error = fee_and_gas(sender(&[&front], false)).await.unwrap_err();
    assert!(error.contains("demands a gas price of 25unym") && error.contains("NYXD_MAX_GAS_PRICE"), "{error}");
    let cheap = Front::start(&node, Mode::Pass).await;
    let (fee, gas) = fee_and_gas(sender(&[&front, &cheap], false)).await.unwrap();
    assert_eq!(fee, gas.div_ceil(40));
}

/// Bisecting would tell the endpoint which height the client trusts.
#[tokio::test]
async fn with_witnesses_a_made_up_header_causes_no_bisecting() {
    use nyxd_client::LightClient;
    use tendermint_rpc::client::Client as _;

    use super::proxy::{Fault, Proxy};

    let (real, folder) = (chain(Mining::OnDemand), tempfile::tempdir().unwrap());
    let honest = client(&real, 0).queries().clone();
    let header = honest.rpc().latest_commit().await.unwrap().signed_header.header;
    let anchor = TrustAnchor::new(header.height.value(), header.hash().as_bytes().try_into().unwrap());
    // With a home it has the same chain id, and another validator.
    let config = nyxlet::Config { home: Some(folder.path().to_owned()), ..nyxlet::Config::default() };
    let made_up = nyxlet::Nyxlet::start(config).unwrap();
    let (proxy, headers) = (Proxy::start(&made_up.rpc_url()).await, Arc::new(AtomicUsize::new(0)));
    for _ in 0..3 {
        proxy.direct.send(&recipient(1), unym(1), "").await.unwrap();
    }
    let (liar, counter) = (QueryClient::connect(Config::new(proxy.url.clone())).unwrap(), headers.clone());
    proxy.set(move |method| {
        counter.fetch_add(usize::from(method == "commit"), SeqCst);
        Fault::Pass
    });
    for (witnesses, bisects) in [(vec![], true), (vec![liar.clone(), honest.clone()], false)] {
        let light = LightClient::new(anchor, None).with_witnesses(witnesses);
        light.latest_state(&honest).await.unwrap();
        let error = light.latest_state(&liar).await.err().unwrap().to_string();
        assert_eq!(headers.swap(0, SeqCst) > 1, bisects, "{error}");
        assert!(bisects || error.contains("too few of the trusted validators"), "{error}");
    }
}
