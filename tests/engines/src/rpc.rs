//! JSON-RPC of a node, from threads that have no async runtime.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use nyxlet::clock::Nanos;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::answers::{Answer, Block, Delivered, TxAnswer};
use crate::chain::Queries;

/// How long an answer may take: storing a contract compiles it.
const DEADLINE: Duration = Duration::from_secs(60);

/// A node's RPC.
pub struct Rpc {
    url: String,
    client: reqwest::Client,
    runtime: Runtime,
}

impl Rpc {
    /// The RPC at this URL; nothing is asked yet.
    ///
    /// # Errors
    /// The system gives no threads or sockets.
    pub fn new(url: &str) -> Result<Self> {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        let client = reqwest::Client::builder().timeout(DEADLINE).build()?;
        Ok(Self { url: url.to_owned(), client, runtime })
    }

    /// The result of a method.
    ///
    /// # Errors
    /// No answer, or the node's error.
    pub fn call(&self, method: &str, params: &Value) -> Result<Value> {
        let body = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params });
        let answered = async { self.client.post(&self.url).json(&body).send().await?.json::<Value>().await };
        let mut answer = self.runtime.block_on(answered).with_context(|| format!("{method} at {}", self.url))?;
        if let Some(error) = answer.get("error") {
            bail!("{method}: {error}");
        }
        Ok(answer["result"].take())
    }

    /// The last height that the application has committed; 0 before the first block.
    ///
    /// # Errors
    /// No answer.
    pub fn height(&self) -> Result<u64> {
        let info = self.call("abci_info", &json!({}))?;
        info["response"]["last_block_height"].as_str().map_or(Ok(0), |text| Ok(text.parse()?))
    }

    /// A block with what its transactions did.
    ///
    /// # Errors
    /// No answer, or one that cannot be read.
    pub fn block(&self, height: u64) -> Result<Block> {
        let at = json!({ "height": height.to_string() });
        let block = self.call("block", &at)?;
        let results = self.call("block_results", &at)?;
        let header_time = block["block"]["header"]["time"].as_str().and_then(Nanos::parse_rfc3339);
        let time = header_time.ok_or_else(|| anyhow!("block {height} has no time"))?;
        let nothing = Vec::new();
        let txs = block["block"]["data"]["txs"].as_array().unwrap_or(&nothing);
        let answers = results["txs_results"].as_array().unwrap_or(&nothing);
        if txs.len() != answers.len() {
            bail!("block {height} has {} transactions and {} results", txs.len(), answers.len());
        }
        let read = |(tx, answer): (&Value, &Value)| {
            let bytes = BASE64.decode(tx.as_str().unwrap_or_default())?;
            Ok(Delivered { tx: bytes, answer: TxAnswer::from_json(answer)? })
        };
        Ok(Block { height, time, txs: txs.iter().zip(answers).map(read).collect::<Result<_>>()? })
    }
}

impl Queries for Rpc {
    fn query(&self, path: &str, request: &[u8]) -> Result<Answer> {
        let params = json!({ "path": path, "data": hex::encode(request), "height": "0", "prove": false });
        let answer = &self.call("abci_query", &params)?["response"];
        let text = |name: &str| answer[name].as_str().unwrap_or_default();
        Ok(Answer {
            code: u32::try_from(answer["code"].as_u64().unwrap_or(0))?,
            codespace: text("codespace").to_owned(),
            log: text("log").to_owned(),
            value: BASE64.decode(text("value"))?,
        })
    }
}
