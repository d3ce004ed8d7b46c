//! A proxy in front of a node that does to each request what a test says.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::{Json, Router, routing};
use nyxd_client::{AccountId, AccountKey, Config, QueryClient, SignedTransaction, SigningClient};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use serde_json::{Value, json};
use tokio::sync::Notify;
use url::Url;

pub const BROADCAST: &str = "broadcast_tx_sync";
pub const NO_INDEX: Fault = Fault::Error("transaction indexing is disabled");
pub const PRUNED: Fault = Fault::Error("height 1 is not available, lowest height is 1000000");

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    Pass,
    /// Delivers twice and returns the second answer.
    Repeat,
    DropRequest,
    DropAnswer,
    /// Fails now, and delivers just before the next broadcast that is delivered.
    Delay,
    /// Returns the previous answer to the same request, like a node that lags.
    Stale,
    /// Delivers, and returns this JSON-RPC error.
    Error(&'static str),
    /// Delivers a broadcast, and reports a refusal with this code.
    Refuse(u32),
    /// Returns a block without its transactions.
    EmptyBlock,
    /// Returns a block with evidence of an attack on a light client, under the names that CometBFT 0.38 writes.
    Evidence,
    /// Another program sends from the same account first.
    Overtake,
    /// Resolves [`Proxy::killed`] and never answers.
    Kill {
        delivered: bool,
    },
}

/// Chooses a fault from the request's method.
type Policy = Box<dyn FnMut(&str) -> Fault + Send>;

pub struct Proxy {
    pub url: Url,
    /// A client of account 0 that bypasses the proxy.
    pub direct: SigningClient,
    key: Arc<AccountKey>,
    http: reqwest::Client,
    policy: Mutex<Policy>,
    delayed: Mutex<Vec<Value>>,
    answers: Mutex<HashMap<String, Value>>,
    kill: Notify,
}

impl Proxy {
    pub async fn start(node: &str) -> Arc<Self> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let key = Arc::new(AccountKey::from_mnemonic(PUBLIC_MNEMONIC, 0, "n").unwrap());
        let proxy = Arc::new(Self {
            url: format!("http://{}", listener.local_addr().unwrap()).parse().unwrap(),
            direct: SigningClient::new(QueryClient::connect(polling(node.parse().unwrap())).unwrap(), key.clone()),
            key,
            http: reqwest::Client::new(),
            policy: Mutex::new(Box::new(|_| Fault::Pass)),
            delayed: Mutex::default(),
            answers: Mutex::default(),
            kill: Notify::new(),
        });
        let serve = async |State(proxy): State<Arc<Self>>, Json(request): Json<Value>| {
            proxy.answer(request).await.map(Json).ok_or(StatusCode::BAD_GATEWAY)
        };
        let router = Router::new().route("/", routing::post(serve)).with_state(proxy.clone());
        tokio::spawn(axum::serve(listener, router).into_future());
        proxy
    }

    pub fn set(&self, policy: impl FnMut(&str) -> Fault + Send + 'static) {
        *self.policy.lock().unwrap() = Box::new(policy);
    }

    /// Applies each fault to all requests of its method.
    pub fn always<const N: usize>(&self, faults: [(&'static str, Fault); N]) {
        let faults = HashMap::from(faults);
        self.set(move |method| faults.get(method).copied().unwrap_or(Fault::Pass));
    }

    /// A new program on account 0 behind the proxy, and what it records.
    pub fn client(&self, inclusion_timeout: Duration) -> (SigningClient, Records) {
        let queries = QueryClient::connect(Config { inclusion_timeout, ..polling(self.url.clone()) }).unwrap();
        let records = Records::default();
        let disk = records.0.clone();
        let client = SigningClient::new(queries, self.key.clone()).with_recorder(move |signed| {
            disk.lock().unwrap().push(serde_json::to_string(signed)?);
            Ok(())
        });
        (client, records)
    }

    pub async fn killed(&self) {
        self.kill.notified().await;
    }

    pub async fn received(&self, account: &AccountId) -> u128 {
        self.direct.queries().balance(account, "unym").await.unwrap().amount.u128()
    }

    async fn answer(&self, request: Value) -> Option<Value> {
        let fault = self.policy.lock().unwrap()(request["method"].as_str()?);
        let question = format!("{} {}", request["method"], request["params"]);
        let previous = self.answers.lock().unwrap().get(&question).cloned();
        match fault {
            Fault::DropRequest => return None,
            Fault::Stale if previous.is_some() => return previous,
            Fault::Delay => {
                self.delayed.lock().unwrap().push(request);
                return None;
            }
            Fault::Repeat | Fault::Kill { delivered: true } => drop(self.deliver(&request).await),
            Fault::Overtake => drop(self.direct.send(self.direct.address(), super::unym(1), "").await.unwrap()),
            _ => {}
        }
        if let Fault::Kill { .. } = fault {
            self.kill.notify_waiters();
            return std::future::pending().await;
        }
        if request["method"] == BROADCAST {
            let delayed = std::mem::take(&mut *self.delayed.lock().unwrap());
            for request in delayed {
                self.deliver(&request).await;
            }
        }
        let mut answer = self.deliver(&request).await?;
        self.answers.lock().unwrap().insert(question, answer.clone());
        let reply = |key: &str, value: Value| json!({"jsonrpc": "2.0", "id": request["id"], key: value});
        match fault {
            Fault::DropAnswer => return None,
            Fault::Error(text) => {
                answer = reply("error", json!({"code": -32603, "message": "Internal error", "data": text}))
            }
            Fault::Refuse(code) => {
                let hash = "0".repeat(64);
                answer =
                    reply("result", json!({"code": code, "codespace": "sdk", "data": "", "log": "no", "hash": hash}));
            }
            Fault::EmptyBlock => *answer.pointer_mut("/result/block/data/txs")? = json!([]),
            Fault::Evidence => {
                let attack = json!({"ConflictingBlock": null, "CommonHeight": "1", "ByzantineValidators": [], "TotalVotingPower": "4"});
                *answer.pointer_mut("/result/block/evidence/evidence")? =
                    json!([{"type": "tendermint/LightClientAttackEvidence", "value": attack}]);
            }
            _ => {}
        }
        Some(answer)
    }

    async fn deliver(&self, request: &Value) -> Option<Value> {
        let node = self.direct.queries().config().rpc_url.clone();
        let request = self.http.post(node).header("content-type", "application/json").body(request.to_string());
        serde_json::from_slice(&request.send().await.ok()?.bytes().await.ok()?).ok()
    }
}

/// Recorded transactions, as JSON.
#[derive(Default)]
pub struct Records(Arc<Mutex<Vec<String>>>);

impl Records {
    pub fn read(&self) -> Vec<SignedTransaction> {
        self.0.lock().unwrap().iter().map(|json| serde_json::from_str(json).unwrap()).collect()
    }
}

/// An address that holds nothing yet.
pub fn recipient(number: u32) -> AccountId {
    AccountId::new("n", &number.to_be_bytes().repeat(5)).unwrap()
}

fn polling(url: Url) -> Config {
    Config { websocket_url: None, poll_interval: Duration::from_millis(25), ..Config::new(url) }
}
