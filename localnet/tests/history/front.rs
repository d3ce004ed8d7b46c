//! An RPC address as providers run it: a firewall, a rate limit, and a balancer over a healthy, a lagging and a pruned node.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{Rng as _, SeedableRng as _};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use url::Url;

/// Blocks by which the lagging node is behind, and those that the pruned one keeps.
pub const LAG: u64 = 2;
const KEPT: u64 = 5;
/// Requests for which one block's results are missing. The pool repeats a request fewer times.
const OUTAGE: u32 = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Behaviour {
    /// 403 for a request without a `User-Agent`.
    Firewall,
    RateLimit,
    Lagging,
    Pruned,
    MissingResults,
}

pub struct Front {
    pub url: Url,
    chain: SocketAddr,
    http: reqwest::Client,
    state: Mutex<Draws>,
}

struct Draws {
    rng: StdRng,
    /// The nodes of the next requests. `None` is the healthy one.
    nodes: Vec<Option<Behaviour>>,
    until_limit: u32,
    /// The block without results, and the requests that are still refused.
    outage: Option<(u64, u32)>,
    /// Only of answers that differ from the chain's.
    counts: BTreeMap<Behaviour, u32>,
    agents: BTreeSet<String>,
    subscriptions: u32,
}

impl Front {
    pub async fn start(chain: &Url, seed: u64) -> Arc<Self> {
        let (outer, inner) = (bind().await, bind().await);
        let mut rng = StdRng::seed_from_u64(seed);
        let (until_limit, counts, agents) = (rng.gen_range(1..5), BTreeMap::new(), BTreeSet::new());
        let front = Arc::new(Self {
            url: format!("http://{}/", outer.local_addr().unwrap()).parse().unwrap(),
            chain: chain.authority().parse().unwrap(),
            http: reqwest::Client::builder().no_proxy().build().unwrap(),
            state: Mutex::new(Draws {
                rng,
                nodes: vec![],
                until_limit,
                outage: None,
                counts,
                agents,
                subscriptions: 0,
            }),
        });
        let (balancer, accepting) = (inner.local_addr().unwrap(), front.clone());
        tokio::spawn(axum::serve(inner, Router::new().fallback(answer).with_state(front.clone())).into_future());
        tokio::spawn(async move {
            while let Ok((client, _)) = outer.accept().await {
                tokio::spawn(accepting.clone().connect(client, balancer));
            }
        });
        front
    }

    /// Fails unless these have occurred, and every request had the one `User-Agent`.
    #[track_caller]
    pub fn assert_met(&self, expected: &[Behaviour]) {
        let Draws { counts, agents, .. } = &*self.state.lock();
        assert!(expected.iter().all(|behaviour| counts.contains_key(behaviour)), "{counts:?}");
        assert_eq!(counts.contains_key(&Behaviour::Firewall), expected.contains(&Behaviour::Firewall), "{counts:?}");
        assert_eq!(Vec::from_iter(agents), ["http-client"]);
    }

    pub fn has_met(&self, behaviour: Behaviour) -> bool {
        self.state.lock().counts.contains_key(&behaviour)
    }

    pub fn subscriptions(&self) -> u32 {
        self.state.lock().subscriptions
    }

    /// A WebSocket that the firewall admits goes to the healthy node.
    async fn connect(self: Arc<Self>, mut client: TcpStream, balancer: SocketAddr) -> std::io::Result<()> {
        let mut head = [0; 2048];
        let length = client.peek(&mut head).await?;
        let head = String::from_utf8_lossy(&head[..length]).to_lowercase();
        let agent = head.lines().find_map(|line| line.strip_prefix("user-agent: "));
        let agent = agent.filter(|_| head.starts_with("get /websocket"));
        if let Some(agent) = agent {
            let mut state = self.state.lock();
            state.agents.insert(agent.to_owned());
            state.subscriptions += 1;
        }
        let mut server = TcpStream::connect(if agent.is_some() { self.chain } else { balancer }).await?;
        [&client, &server].into_iter().try_for_each(|stream| stream.set_nodelay(true))?;
        tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
    }

    fn count(&self, behaviour: Behaviour) {
        *self.state.lock().counts.entry(behaviour).or_default() += 1;
    }

    fn draw(&self, agent: Option<&str>, method: &str, height: Option<u64>) -> Option<Behaviour> {
        let state = &mut *self.state.lock();
        let Some(agent) = agent else { return Some(Behaviour::Firewall) };
        state.agents.insert(agent.to_owned());
        state.until_limit -= 1;
        if state.until_limit == 0 {
            state.until_limit = state.rng.gen_range(100..300);
            return Some(Behaviour::RateLimit);
        }
        if let Some(height) = height.filter(|_| method == "block_results") {
            let (missing, left) = state.outage.get_or_insert_with(|| (height + state.rng.gen_range(0..4), OUTAGE));
            if *missing == height && *left > 0 {
                *left -= 1;
                return Some(Behaviour::MissingResults);
            }
        }
        if state.nodes.is_empty() {
            state.nodes = vec![None, None, Some(Behaviour::Lagging), Some(Behaviour::Pruned)];
            state.nodes.shuffle(&mut state.rng);
        }
        state.nodes.pop().flatten()
    }

    async fn forward(&self, target: &str, body: Option<&Value>) -> Option<(StatusCode, Value)> {
        let url = format!("http://{}{target}", self.chain);
        let request = body.map_or_else(|| self.http.get(&url), |body| self.http.post(&url).json(body));
        let response = request.send().await.ok()?;
        Some((response.status(), response.json().await.ok()?))
    }
}

async fn bind() -> TcpListener {
    TcpListener::bind("127.0.0.1:0").await.unwrap()
}

/// The refusals have the words of CometBFT and the Cosmos SDK.
async fn answer(
    State(front): State<Arc<Front>>,
    uri: Uri,
    Query(query): Query<HashMap<String, String>>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, StatusCode> {
    let mut body: Option<Value> = serde_json::from_slice(&body).ok();
    let call = body.clone().unwrap_or_else(|| json!({"id": -1, "method": &uri.path()[1..], "params": query}));
    let number = |value: &Value| value.as_str()?.trim_matches('"').parse::<u64>().ok().filter(|height| *height > 0);
    let (method, height) = (call["method"].as_str().unwrap(), number(&call["params"]["height"]));
    let behaviour = front.draw(headers.get("user-agent").map(|agent| agent.to_str().unwrap()), method, height);
    let error_status = if body.is_some() { StatusCode::OK } else { StatusCode::INTERNAL_SERVER_ERROR };
    let reply = |status: StatusCode, answer: Value| Ok((status, answer.to_string()).into_response());
    let refuse = |code: u32, text: String| {
        front.count(behaviour.unwrap());
        if method == "abci_query" {
            let response = json!({"code": code, "codespace": "sdk", "log": text, "info": "", "index": "0", "key": null,
                "value": null, "proofOps": null, "height": "0"});
            return reply(
                StatusCode::OK,
                json!({"jsonrpc": "2.0", "id": call["id"], "result": {"response": response}}),
            );
        }
        let error = json!({"code": -32603, "message": "Internal error", "data": text});
        reply(error_status, json!({"jsonrpc": "2.0", "id": call["id"], "error": error}))
    };
    let (_, status) = front.forward("/status", None).await.ok_or(StatusCode::BAD_GATEWAY)?;
    let latest = number(&status["result"]["sync_info"]["latest_block_height"]).unwrap();
    let (first, last) = match behaviour {
        Some(Behaviour::Firewall) => {
            front.count(Behaviour::Firewall);
            return Err(StatusCode::FORBIDDEN);
        }
        Some(Behaviour::RateLimit) => {
            front.count(Behaviour::RateLimit);
            return Ok((StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")]).into_response());
        }
        Some(Behaviour::MissingResults) => {
            return refuse(0, format!("could not find results for height #{}", height.unwrap()));
        }
        Some(Behaviour::Lagging) => (1, latest - LAG),
        Some(Behaviour::Pruned) => (latest - KEPT, u64::MAX),
        None => (1, u64::MAX),
    };
    let mut target = uri.to_string();
    match (height, method) {
        (Some(height), "abci_query") if height < first => {
            return refuse(18, format!("failed to load state at height {height}; version does not exist"));
        }
        (Some(height), "abci_query") if height > last => {
            return refuse(26, "cannot query with height in the future".into());
        }
        (Some(height), _) if height < first => {
            return refuse(0, format!("height {height} is not available, lowest height is {first}"));
        }
        (Some(height), _) if height > last => {
            return refuse(
                0,
                format!("height {height} must be less than or equal to the current blockchain height {last}"),
            );
        }
        (None, "abci_query" | "block" | "block_results" | "commit") if last < latest => {
            front.count(Behaviour::Lagging);
            match &mut body {
                Some(body) => body["params"]["height"] = json!(last.to_string()),
                None => target += &format!("{}height={last}", if uri.query().is_some() { '&' } else { '?' }),
            }
        }
        _ => {}
    }
    let (status, mut answer) = front.forward(&target, body.as_ref()).await.ok_or(StatusCode::BAD_GATEWAY)?;
    if method == "tx" && number(&answer["result"]["height"]).is_some_and(|height| !(first..=last).contains(&height)) {
        return refuse(0, "tx not found".into());
    }
    for field in ["sync_info/earliest_block_height", "sync_info/latest_block_height", "response/last_block_height"] {
        if let Some(stated) = answer.pointer_mut(&format!("/result/{field}"))
            && let Some(height) = number(stated).filter(|height| !(first..=last).contains(height))
        {
            front.count(behaviour.unwrap());
            *stated = json!(height.clamp(first, last).to_string());
        }
    }
    reply(status, answer)
}
