//! The pool of RPC endpoints (`docs/protocol/topology.md` §1). Requests, answers and the names of all methods are `tendermint-rpc`'s.

mod confirmation;

use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::{BoxFuture, join_all};
use nym_net::Route;
use nym_network::TrustAnchor;
use tendermint_rpc::client::Client;
use tendermint_rpc::endpoint::status;
use tendermint_rpc::error::ErrorDetail;
use tendermint_rpc::request::RequestMessage;
use tendermint_rpc::response_error::{Code, ResponseError};
use tendermint_rpc::{Error, Method, Response, SimpleRequest};
use tokio::time::{Instant, timeout};
use url::{Position, Url};

use super::claim::{Claim, is_node_refusal};
use super::endpoint::{Answer, Endpoint, Silence, Status, error_text};
use crate::{machine_time, redacted};

/// For the status of an endpoint that has fallbacks.
const STATUS_PATIENCE: Duration = Duration::from_secs(5);
/// Seconds by which an endpoint's latest block may be older than another's.
const MOST_LAG: i64 = 60;
/// A height that no answer has reached for so long is forgotten: it may have been a lie, or the chain was started anew.
const HEIGHT_MEMORY: Duration = Duration::from_secs(300);
/// See [`repeat_pauses`].
const FIRST_PAUSE: Duration = Duration::from_millis(3);
const REPEATS: u32 = 9;

/// The JSON-RPC of a node and its fallbacks; its methods are those of [`tendermint_rpc::client::Client`].
#[derive(Clone)]
pub struct HttpClient {
    pool: Arc<Pool>,
    /// Requests are GETs, which caches may answer, and the caller judges how old an answer may be.
    cacheable: bool,
    /// One endpoint's answer is enough, because the caller verifies it.
    is_verified: bool,
}

struct Pool {
    /// The configured node, then its fallbacks.
    endpoints: Vec<Arc<Endpoint>>,
    /// Index of the one that is asked first.
    current: AtomicUsize,
    /// The highest state that a query has read, and when one last did.
    highest: Mutex<(u64, Instant)>,
    /// How long a request waits for a rate limit to pass.
    patience: Duration,
    status_timeout: Duration,
    /// Whether answers are compared: there are several endpoints, and a trust anchor.
    compares: bool,
    has_warned: AtomicBool,
    refuses_reverts: AtomicBool,
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpClient").field("url", &redacted(self.url())).finish_non_exhaustive()
    }
}

impl HttpClient {
    /// For the RPC at this address, which may hold a name and a password. Its requests go direct. Nothing is sent yet.
    ///
    /// # Errors
    /// An address that is not of HTTP.
    pub fn new(url: Url, timeout: Duration) -> Result<Self, Error> {
        Self::with_fallbacks(url, Vec::new(), timeout, None, &Route::direct())
    }

    pub(super) fn with_fallbacks(
        url: Url,
        fallbacks: Vec<Url>,
        timeout: Duration,
        chain_id: Option<&str>,
        route: &Route,
    ) -> Result<Self, Error> {
        let mut endpoints = vec![Endpoint::new(url, timeout, route).map_err(Error::client_internal)?];
        for url in fallbacks {
            // A node must not confirm itself.
            if endpoints.iter().any(|known| known.url[..Position::AfterQuery] == url[..Position::AfterQuery]) {
                continue;
            }
            match Endpoint::new(url, timeout, route) {
                Ok(mut endpoint) => {
                    endpoint.chain_id = chain_id.map(str::to_owned);
                    endpoints.push(endpoint);
                }
                Err(reason) => tracing::warn!(reason, "skipping a fallback RPC address"),
            }
        }
        let (current, highest) = (AtomicUsize::default(), Mutex::new((0, Instant::now())));
        let has_anchor = |endpoint: &Endpoint| matches!(TrustAnchor::of(&endpoint.url), Ok(Some(_)));
        let (compares, has_warned) = (endpoints.len() > 1 && endpoints.iter().any(has_anchor), AtomicBool::default());
        let refuses_reverts = AtomicBool::default();
        let pool = Arc::new(Pool {
            endpoints: endpoints.into_iter().map(Arc::new).collect(),
            current,
            highest,
            patience: timeout / 2,
            status_timeout: route.timeout(STATUS_PATIENCE),
            compares,
            has_warned,
            refuses_reverts,
        });
        Ok(Self { pool, cacheable: false, is_verified: false })
    }

    pub(super) fn cacheable(&self) -> Self {
        Self { cacheable: true, ..self.clone() }
    }

    pub(super) fn unconfirmed(&self) -> Self {
        Self { is_verified: true, ..self.clone() }
    }

    pub(crate) fn refuse_reverts(&self) {
        self.pool.refuses_reverts.store(true, Ordering::Relaxed);
    }

    pub(crate) fn confirms(&self) -> bool {
        self.pool.compares && !self.is_verified
    }

    /// Uses another endpoint from now on, because the caller cannot use the answers of this one.
    pub(crate) fn pass_over(&self, url: &Url, reason: impl ToString) {
        if let Some(index) = self.pool.endpoints.iter().position(|endpoint| endpoint.url == *url) {
            self.pool.pass_over(index, &Silence::Failed(reason.to_string()));
        }
    }

    /// Makes the next endpoint the current one. Nothing is held against this one.
    pub(super) fn rotate(&self) {
        let Pool { current, endpoints, .. } = &*self.pool;
        current.store((current.load(Ordering::Relaxed) + 1) % endpoints.len(), Ordering::Relaxed);
    }

    /// Makes the next request end its connection, because another node behind the same address may know more.
    pub(super) fn reconnect(&self) {
        self.pool.endpoints[self.pool.current.load(Ordering::Relaxed)].note_missing_block();
    }

    /// Whether every endpoint has failed a moment ago.
    pub(crate) fn is_resting(&self) -> bool {
        self.pool.endpoints.iter().all(|endpoint| endpoint.is_resting())
    }

    pub(super) fn urls(&self) -> impl Iterator<Item = &Url> {
        self.pool.endpoints.iter().map(|endpoint| &endpoint.url)
    }

    pub(crate) fn url(&self) -> &Url {
        &self.pool.endpoints[self.pool.current.load(Ordering::Relaxed)].url
    }

    pub(crate) fn node_count(&self) -> u32 {
        u32::try_from(self.pool.endpoints.len()).unwrap_or(u32::MAX)
    }

    /// The first answer of any endpoint, or the silence of the first that was asked. Boxed so that it is compiled once.
    fn ask(&self, method: Method, request: String) -> BoxFuture<'_, Result<Vec<u8>, Silence>> {
        Box::pin(async move {
            if self.confirms() && Claim::is_expected(method, &request) {
                return self.confirmed(method, &request).await;
            }
            let (pool, end) = (&*self.pool, Instant::now() + self.pool.patience);
            let is_broadcast =
                matches!(method, Method::BroadcastTxSync | Method::BroadcastTxAsync | Method::BroadcastTxCommit);
            let mut pauses = repeat_pauses();
            loop {
                let (mut silences, mut refusal, mut lacks_block) = (Vec::new(), None, false);
                for index in pool.order() {
                    let endpoint = &pool.endpoints[index];
                    if refusal.is_some() && endpoint.is_resting() {
                        break;
                    }
                    let (is_sent, answer) = match self.ensure_fit(endpoint, method).await {
                        Ok(()) => (true, self.ask_endpoint(endpoint, method, &request).await),
                        Err(silence) => (false, Err(silence)),
                    };
                    let silence = match answer {
                        Ok(answer) if !is_broadcast && is_node_refusal(method, &answer.bytes) => {
                            if names_height(&request) {
                                lacks_block = true;
                                endpoint.note_missing_block();
                            }
                            refusal.get_or_insert(answer.bytes);
                            continue;
                        }
                        Ok(answer) => {
                            endpoint.note_success();
                            pool.current.store(index, Ordering::Relaxed);
                            return Ok(answer.bytes);
                        }
                        Err(silence) => silence,
                    };
                    pool.pass_over(index, &silence);
                    // The sender must learn of a lost answer: that node may have the transaction, whatever the next one says.
                    if is_broadcast && is_sent {
                        return Err(silence);
                    }
                    lacks_block |= matches!(silence, Silence::Behind { .. });
                    silences.push(silence);
                }
                let limits = silences.iter().filter_map(|silence| match silence {
                    Silence::Limited(pause) if refusal.is_none() => Some(*pause),
                    _ => None,
                });
                match limits.chain(lacks_block.then(|| pauses.next()).flatten()).min() {
                    Some(pause) if Instant::now() + pause < end => tokio::time::sleep(pause).await,
                    _ => return refusal.ok_or_else(|| silences.swap_remove(0)),
                }
            }
        })
    }

    /// An endpoint's status says whether it is catching up. A sole one is checked only before it is asked for state.
    async fn ensure_fit(&self, endpoint: &Arc<Endpoint>, method: Method) -> Result<(), Silence> {
        let is_sole = self.pool.endpoints.len() == 1;
        if method == Method::Status || (is_sole && (self.cacheable || method != Method::AbciQuery)) {
            return Ok(());
        }
        match self.status_of(endpoint).await? {
            Some(status) => self.ensure_abreast(endpoint, status).await,
            None if is_sole => Ok(()),
            None => Err(Silence::Failed("it does not report its status".into())),
        }
    }

    async fn status_of(&self, endpoint: &Arc<Endpoint>) -> Result<Option<Status>, Silence> {
        if let Some(status) = endpoint.recent_status() {
            return Ok(Some(status));
        }
        let client = self.clone();
        let asked = endpoint.clone();
        let request = async move {
            let request = status::Request.into_json();
            client.ask_status(&asked, &request).await.map(|answer| answer.status)
        };
        endpoint.share(Box::pin(request)).await
    }

    async fn ask_status(&self, endpoint: &Endpoint, request: &str) -> Result<Answer, Silence> {
        let asked = endpoint.ask(Method::Status, request, self.cacheable);
        if self.pool.endpoints.len() == 1 {
            return asked.await;
        }
        let limit = self.pool.status_timeout;
        let late = || Silence::Failed(format!("it does not report its status within {} s", limit.as_secs()));
        timeout(limit, asked).await.map_err(|_| late())?
    }

    /// An endpoint with an old block lags if another has a newer one; otherwise the chain stands still. A block from the future
    /// counts as one of now, so that no endpoint can make the others look old.
    async fn ensure_abreast(&self, endpoint: &Endpoint, status: Status) -> Result<(), Silence> {
        let (time, now) = (status.latest_block_time.unix_timestamp(), machine_time());
        if now - time <= MOST_LAG {
            return Ok(());
        }
        let others = self.pool.endpoints.iter().filter(|other| other.url != endpoint.url && !other.is_resting());
        let statuses = join_all(
            others.map(async |other| self.status_of(other).await.inspect_err(|silence| other.note_silence(silence))),
        )
        .await;
        let newest =
            statuses.into_iter().flatten().flatten().map(|other| other.latest_block_time.unix_timestamp()).max();
        match newest.map(|newest| newest.min(now) - time) {
            Some(lag) if lag > MOST_LAG => {
                Err(Silence::Failed(format!("its latest block is {lag} s behind another node's")))
            }
            _ => Ok(()),
        }
    }

    async fn ask_endpoint(&self, endpoint: &Endpoint, method: Method, request: &str) -> Result<Answer, Silence> {
        let known = self.pool.known_height();
        let answer = match method {
            Method::Status => self.ask_status(endpoint, request).await?,
            _ => endpoint.ask(method, request, self.cacheable).await?,
        };
        if let Some(status) = answer.status {
            self.ensure_abreast(endpoint, status).await?;
        }
        let height = answer.height.or(answer.status.map(|status| status.latest_block_height.value()));
        let Some(height) = height.filter(|_| !self.cacheable && !names_height(request)) else {
            return Ok(answer);
        };
        if height < known {
            endpoint.note_missing_block();
            if !self.has_reverted(endpoint, known).await {
                return Err(Silence::Behind { height, known });
            }
        }
        // A status names a block before its state can be read. One endpoint's height must not shut out those that confirm it.
        if answer.height.is_some() && !self.pool.compares {
            if height < known {
                *self.pool.highest() = (height, Instant::now());
            }
            self.pool.note_height(height);
        }
        Ok(answer)
    }

    /// A development chain on this machine can go back to a snapshot. One status does not show that, because a balancer may be local too.
    async fn has_reverted(&self, endpoint: &Endpoint, known: u64) -> bool {
        let is_refused = self.pool.refuses_reverts.load(Ordering::Relaxed);
        if is_refused || self.pool.endpoints.len() > 1 || !nym_network::is_loopback(&endpoint.url) {
            return false;
        }
        for _ in 0..REPEATS {
            let status =
                self.ask_status(endpoint, &status::Request.into_json()).await.ok().and_then(|answer| answer.status);
            if status.is_none_or(|status| status.latest_block_height.value() >= known) {
                return false;
            }
        }
        true
    }
}

impl Pool {
    /// From the current endpoint on; those that failed a moment ago come last.
    fn order(&self) -> Vec<usize> {
        let first = self.current.load(Ordering::Relaxed);
        let mut order: Vec<_> = (first..self.endpoints.len()).chain(0..first).collect();
        order.sort_by_cached_key(|index| self.endpoints[*index].is_resting());
        order
    }

    fn pass_over(&self, index: usize, silence: &Silence) {
        let (endpoint, next) = (&self.endpoints[index], (index + 1) % self.endpoints.len());
        endpoint.note_silence(silence);
        if next != index && self.current.compare_exchange(index, next, Ordering::Relaxed, Ordering::Relaxed).is_ok() {
            tracing::warn!(node = redacted(&endpoint.url), reason = %silence, "an RPC node failed; using the next");
        }
    }

    fn known_height(&self) -> u64 {
        Some(*self.highest()).filter(|(_, at)| at.elapsed() < HEIGHT_MEMORY).map_or(0, |(known, _)| known)
    }

    fn note_height(&self, height: u64) {
        let mut highest = self.highest();
        if height >= highest.0 || highest.1.elapsed() >= HEIGHT_MEMORY {
            *highest = (height, Instant::now());
        }
    }

    fn highest(&self) -> MutexGuard<'_, (u64, Instant)> {
        self.highest.lock().expect("no holder of this lock panics")
    }
}

#[async_trait]
impl Client for HttpClient {
    async fn perform<R: SimpleRequest>(&self, request: R) -> Result<R::Output, Error> {
        let answer = self.ask(request.method(), request.into_json()).await;
        let answer = answer.map_err(|silence| Error::client_internal(format!("{silence}; {}", silence.advice())))?;
        let decoded = R::Response::from_string(&answer)
            .or_else(|error| without_evidence(&answer).map_or(Err(error), R::Response::from_string));
        decoded.map(Into::into).map_err(|error| {
            let text = matches!(error.detail(), ErrorDetail::Serde(_)).then(|| error_text(&answer)).flatten();
            text.map_or(error, |text| Error::response(ResponseError::new(Code::ServerError, Some(text))))
        })
    }
}

/// The pauses before a request is repeated because a node lags or has pruned the block. Behind a balancer another node may have it at
/// once, so they begin short. They add up to 1.5 s.
pub(super) fn repeat_pauses() -> impl Iterator<Item = Duration> {
    (0..REPEATS).map(|repeat| FIRST_PAUSE * (1 << repeat))
}

/// The answer without its block's evidence, if it has any. `tendermint` cannot decode what CometBFT 0.38 writes about an attack on a
/// light client.
fn without_evidence(answer: &[u8]) -> Option<Vec<u8>> {
    let mut answer: serde_json::Value = serde_json::from_slice(answer).ok()?;
    let evidence = answer.pointer_mut("/result/block/evidence/evidence")?.as_array_mut()?;
    evidence.drain(..).next()?;
    serde_json::to_vec(&answer).ok()
}

/// Whether a request is about a certain block or its state, and not about the latest.
fn names_height(request: &str) -> bool {
    #[derive(serde::Deserialize)]
    struct Request {
        params: Params,
    }
    #[derive(serde::Deserialize)]
    struct Params {
        height: Option<tendermint::block::Height>,
    }
    serde_json::from_str(request).is_ok_and(|Request { params }| params.height.is_some())
}
