//! Endpoints that fail, lag or limit their callers.

use std::convert::Infallible;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router, routing};
use nyxd_client::{Config, QueryClient};
use nyxlet::chain::Mining;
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
        (Mode::Status(status), _) => return StatusCode::from_u16(status).unwrap().into_response(),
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
