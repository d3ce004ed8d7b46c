//! One RPC endpoint: a bounded request, and what its answers show about its health.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared, WeakShared};
use nym_io::backoff::doubled;
use nym_io::http::{BodyError, accept_gzip, read_body};
use nym_net::{Proxy, Route, check_proxy, fronting, innermost, redacted};
use reqwest::header::{CONNECTION, CONTENT_TYPE, LOCATION, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Response, StatusCode};
use serde::Deserialize;
use serde_json::Value;
use tendermint::Time;
use tendermint::block::Height;
use tendermint_rpc::Method;
use tokio::time::Instant;
use url::Url;

use super::claim::MAX_REFUSAL;

/// Nodes close a connection that was idle for ten seconds, and a request that is sent on it just then is lost.
const LONGEST_IDLE: Duration = Duration::from_secs(5);
/// How long a node's status counts.
const STATUS_VALIDITY: Duration = Duration::from_secs(10);
const LONGEST_BACKOFF: Duration = Duration::from_secs(60);
const CONTRADICTION_REST: Duration = Duration::from_secs(600);
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(600);
/// Bytes of an answer. Contract code is the largest state, at up to 3 MiB before base64.
const LONGEST_ANSWER: usize = 8 << 20;
/// The same for answers with whole blocks, which have up to 21 MiB.
const LONGEST_BLOCKS: usize = 64 << 20;
const MOST_REDIRECTS: usize = 5;
/// Characters of an error that are repeated.
const MAX_ERROR_TEXT: usize = 500;
/// Of a request whose last attempt has failed in an open tunnel.
const MAX_RELAYED_REPEATS: usize = 2;
/// What to do about a failure whose cause is unknown.
pub(super) const CHECK_THE_NODE: &str = "check that the node runs and that the address is its RPC port";

/// A request for an endpoint's status.
pub(super) type StatusRequest = BoxFuture<'static, Result<Option<Status>, Silence>>;

pub(super) struct Endpoint {
    pub(super) url: Url,
    /// The chain that a fallback must belong to.
    pub(super) chain_id: Option<String>,
    http: reqwest::Client,
    refuses_get: AtomicBool,
    health: Mutex<Health>,
    repeats: usize,
    /// The latest one, while somebody waits for it.
    status_request: Mutex<Option<WeakShared<StatusRequest>>>,
}

#[derive(Debug, Default)]
struct Health {
    failures: u32,
    /// Until then other endpoints go first.
    rests_until: Option<Instant>,
    contradicted_until: Option<Instant>,
    /// Until then it has asked not to be called.
    limited_until: Option<Instant>,
    status: Option<(Instant, Status)>,
    /// Its last answer lacked a block. A balancer may keep a connection with one node, so connections are not reused.
    reconnects: bool,
}

/// Why an endpoint counts as silent.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum Silence {
    #[error("{0}")]
    Failed(String),
    #[error("its answer is not JSON-RPC")]
    NotRpc,
    /// With the text of the error in the body, if that is JSON.
    #[error("it answers with HTTP status {}{}", .0, .1.as_ref().map(|text| format!(" ({text})")).unwrap_or_default())]
    Rejected(StatusCode, Option<String>),
    #[error("it limits the rate of requests (HTTP status 429) and asks for a pause of {} s", .0.as_secs_f32().ceil())]
    Limited(Duration),
    /// Another backend of the same address may be further.
    #[error("it answers from block {height}, although block {known} was seen before")]
    Behind { height: u64, known: u64 },
}

impl Silence {
    /// What to do about it, as the second half of a sentence.
    pub(super) fn advice(&self) -> &'static str {
        match self {
            Self::Failed(reason) if reason.contains("Too many open files") => {
                "this program has no file left for a connection: raise its limit on open files"
            }
            Self::Rejected(StatusCode::FORBIDDEN, _) => {
                "a firewall in front of the node is the likely cause: ask its provider, or use another RPC address"
            }
            Self::Limited(_) | Self::Behind { .. } => "try again later, or use another RPC address",
            _ => CHECK_THE_NODE,
        }
    }
}

/// A JSON-RPC answer, with the little that the pool reads of it.
pub(super) struct Answer {
    pub(super) bytes: Vec<u8>,
    pub(super) status: Option<Status>,
    /// Of the state that a query has read.
    pub(super) height: Option<u64>,
}

#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct Status {
    pub(super) latest_block_height: Height,
    pub(super) latest_block_time: Time,
    catching_up: bool,
}

#[derive(Deserialize)]
struct Envelope<T> {
    result: Option<T>,
}

#[derive(Deserialize)]
struct StatusResult {
    node_info: NodeInfo,
    sync_info: Status,
}

#[derive(Deserialize)]
struct NodeInfo {
    network: String,
}

#[derive(Deserialize)]
struct QueryResult {
    response: QueryResponse,
}

#[derive(Deserialize)]
struct QueryResponse {
    height: Option<Height>,
}

impl Endpoint {
    pub(super) fn new(url: Url, timeout: Duration, route: &Route) -> Result<Self, String> {
        if !matches!(url.scheme(), "http" | "https") || !url.has_host() {
            return Err("it must begin with http:// or https://".into());
        }
        check_proxy(&url, |name| std::env::var(name).ok())?;
        // The other redirects turn a POST into a GET.
        let redirects = Policy::custom(|attempt| match attempt.status().as_u16() {
            307 | 308 if attempt.previous().len() <= MOST_REDIRECTS => attempt.follow(),
            _ => attempt.stop(),
        });
        let http = route.http().timeout(timeout).pool_idle_timeout(LONGEST_IDLE).redirect(redirects);
        let http = http.build().map_err(|error| innermost(&error))?;
        Ok(Self {
            url,
            chain_id: None,
            http,
            repeats: if route.is_relayed() { MAX_RELAYED_REPEATS } else { 0 },
            refuses_get: AtomicBool::default(),
            health: Mutex::default(),
            status_request: Mutex::default(),
        })
    }

    /// Sends a JSON-RPC request; as a GET if it is `cacheable` and the endpoint takes that.
    pub(super) async fn ask(&self, method: Method, request: &str, cacheable: bool) -> Result<Answer, Silence> {
        if let Some(pause) = self.health().limited_until.and_then(|end| end.checked_duration_since(Instant::now())) {
            return Err(Silence::Limited(pause));
        }
        let tries_get = cacheable && !self.refuses_get.load(Ordering::Relaxed);
        let mut refuses_get = false;
        if let Some(url) = tries_get.then(|| uri_form(&self.url, request)).flatten() {
            match self.exchange(method, self.http.get(url)).await {
                // CometBFT answers a GET that it refuses with this status, and a POST with the reason.
                Err(Silence::Rejected(StatusCode::INTERNAL_SERVER_ERROR, _)) => {}
                Err(Silence::Rejected(..) | Silence::NotRpc) => refuses_get = true,
                answer => return answer,
            }
        }
        let post = self.http.post(self.url.clone()).header(CONTENT_TYPE, "application/json").body(request.to_owned());
        let answer = self.exchange(method, post).await?;
        self.refuses_get.fetch_or(refuses_get, Ordering::Relaxed);
        Ok(answer)
    }

    /// The status that it reported a moment ago.
    pub(super) fn recent_status(&self) -> Option<Status> {
        self.health().status.filter(|(at, _)| at.elapsed() < STATUS_VALIDITY).map(|(_, status)| status)
    }

    /// The request for its status that is on its way, or else this one. So reads that begin together send only one.
    pub(super) fn share(&self, request: StatusRequest) -> Shared<StatusRequest> {
        let mut latest = self.status_request.lock().expect("no holder of this lock panics");
        let open = latest.as_ref().and_then(WeakShared::upgrade).filter(|open| open.peek().is_none());
        let shared = open.unwrap_or_else(|| request.shared());
        *latest = shared.downgrade();
        shared
    }

    pub(super) fn is_resting(&self) -> bool {
        let health = self.health();
        health.rests_until.max(health.contradicted_until).is_some_and(|end| Instant::now() < end)
    }

    pub(super) fn note_success(&self) {
        let mut health = self.health();
        (health.failures, health.rests_until, health.reconnects) = (0, None, false);
    }

    pub(super) fn note_missing_block(&self) {
        self.health().reconnects = true;
    }

    /// It goes last for long, because its honest answers say nothing about its next one. False if that was so already.
    pub(super) fn note_contradiction(&self) -> bool {
        let now = Instant::now();
        self.health().contradicted_until.replace(now + CONTRADICTION_REST).is_none_or(|end| end <= now)
    }

    pub(super) fn note_silence(&self, silence: &Silence) {
        let mut health = self.health();
        let pause = match silence {
            Silence::Limited(pause) => *pause,
            _ => {
                health.status = None;
                health.failures = health.failures.saturating_add(1);
                doubled(Duration::from_secs(1), health.failures, LONGEST_BACKOFF)
            }
        };
        health.rests_until = Some(Instant::now() + pause);
    }

    async fn exchange(&self, method: Method, mut request: reqwest::RequestBuilder) -> Result<Answer, Silence> {
        if self.health().reconnects {
            request = request.header(CONNECTION, "close");
        }
        let response = self.send(accept_gzip(request)).await.map_err(|error| self.failed(&error))?;
        // A node answers its refusals with 200 as well; anything else comes from what stands before it.
        if response.status() != StatusCode::OK {
            return Err(match self.refusal(&response) {
                Silence::Rejected(status, _) => {
                    let body = read_body(response, MAX_REFUSAL).await;
                    Silence::Rejected(status, body.ok().and_then(|body| error_text(&body)))
                }
                silence => silence,
            });
        }
        let limit = match method {
            Method::Block | Method::BlockByHash | Method::BlockResults | Method::BlockSearch | Method::TxSearch => {
                LONGEST_BLOCKS
            }
            Method::Genesis => LONGEST_BLOCKS,
            _ => LONGEST_ANSWER,
        };
        let bytes = read_body(response, limit).await.map_err(|error| match error {
            BodyError::TooLong(_) => Silence::Failed(format!("its answer is longer than {} MiB", limit >> 20)),
            BodyError::Transport(error) => self.failed(&error),
        })?;
        // A proxy's error page may have status 200 too.
        if !bytes.trim_ascii_start().starts_with(b"{") {
            return Err(Silence::NotRpc);
        }
        let (mut status, mut height) = (None, None);
        match method {
            Method::Status => status = result::<StatusResult>(&bytes).map(|said| self.check(said)).transpose()?,
            Method::AbciQuery => height = result::<QueryResult>(&bytes).and_then(|said| said.response.height),
            _ => {}
        }
        Ok(Answer { bytes, status, height: height.map(u64::from).filter(|height| *height > 0) })
    }

    /// The relay's own retries can all be handed tunnels of a failed gateway, which concurrent requests have just finished with.
    async fn send(&self, request: reqwest::RequestBuilder) -> reqwest::Result<Response> {
        for _ in 0..self.repeats {
            let Some(copy) = request.try_clone() else { break };
            match fronting::send(copy).await {
                Err(error) if !error.is_connect() && !error.is_timeout() => {}
                outcome => return outcome,
            }
        }
        fronting::send(request).await
    }

    fn check(&self, StatusResult { node_info, sync_info }: StatusResult) -> Result<Status, Silence> {
        if let Some(expected) = self.chain_id.as_ref().filter(|expected| **expected != node_info.network) {
            return Err(Silence::Failed(format!("it belongs to chain {:?}, not to {expected:?}", node_info.network)));
        }
        if sync_info.catching_up {
            return Err(Silence::Failed(format!("it is catching up, at block {}", sync_info.latest_block_height)));
        }
        self.health().status = Some((Instant::now(), sync_info));
        Ok(sync_info)
    }

    fn refusal(&self, response: &Response) -> Silence {
        let header = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
        let (status, pause) = (response.status(), header(RETRY_AFTER).and_then(|seconds| seconds.parse().ok()));
        if status == StatusCode::TOO_MANY_REQUESTS || (status == StatusCode::SERVICE_UNAVAILABLE && pause.is_some()) {
            let pause = Duration::from_secs(pause.unwrap_or(1).max(1)).min(LONGEST_RETRY_AFTER);
            self.health().limited_until = Some(Instant::now() + pause);
            return Silence::Limited(pause);
        }
        match header(LOCATION).and_then(|location| self.url.join(location).ok()) {
            Some(moved) => Silence::Failed(format!("it has moved to {}: use that address", redacted(&moved))),
            None if (502..=504).contains(&status.as_u16()) => {
                Silence::Failed(format!("it answers with HTTP status {status}"))
            }
            None => Silence::Rejected(status, None),
        }
    }

    fn failed(&self, error: &reqwest::Error) -> Silence {
        // Without a cause, reqwest's message is the whole URL.
        let reason = std::error::Error::source(error).map_or_else(|| "the request failed".to_owned(), innermost);
        Silence::Failed(match Proxy::for_url(&self.url) {
            Some(proxy) => format!("{reason} (through the proxy at {})", proxy.address()),
            None => reason,
        })
    }

    fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().expect("no holder of this lock panics")
    }
}

/// The text of an error in JSON. Providers write them in other forms than nodes do.
pub(super) fn error_text(body: &[u8]) -> Option<String> {
    let body: Value = serde_json::from_slice(body).ok()?;
    let parts = [&body["error"], &body["error"]["message"], &body["error"]["data"], &body["message"]];
    let text = parts.into_iter().filter_map(Value::as_str).collect::<Vec<_>>().join(": ");
    let printable = text.chars().map(|character| if character.is_control() { ' ' } else { character });
    Some(printable.take(MAX_ERROR_TEXT).collect::<String>()).filter(|text| !text.is_empty())
}

fn result<T: for<'de> Deserialize<'de>>(bytes: &[u8]) -> Option<T> {
    serde_json::from_slice::<Envelope<T>>(bytes).ok()?.result
}

/// CometBFT's form of a request as a URL.
fn uri_form(base: &Url, request: &str) -> Option<Url> {
    let (request, mut url) = (serde_json::from_str::<Value>(request).ok()?, base.clone());
    url.path_segments_mut().ok()?.pop_if_empty().push(request["method"].as_str()?);
    for (name, value) in request["params"].as_object().into_iter().flatten() {
        let value = match (name.as_str(), value) {
            (_, Value::Null) => continue,
            ("data", Value::String(hex)) => format!("0x{hex}"),
            ("path", _) | (_, Value::Bool(_) | Value::Number(_)) => value.to_string(),
            _ => value.as_str()?.to_owned(),
        };
        url.query_pairs_mut().append_pair(name, &value);
    }
    Some(url)
}
