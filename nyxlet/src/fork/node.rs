//! Questions to the node that a fork comes from. `nyxd-client` would bring all of Nym's contracts into this crate.

use std::cell::Cell;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmos_sdk_proto::cosmos::base::query::v1beta1::{PageRequest, PageResponse};
use nym_io::http::{BodyError, read_body};
use prost::Message;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Response, StatusCode};
use serde_json::{Value, json};
use url::Url;

use crate::clock::Nanos;
use crate::wasm::service::proto_query::QueryPagedByAddressRequest;

/// How long one answer may take.
const PATIENCE: Duration = Duration::from_secs(60);
/// The bytes of one answer, and of all together.
const LARGEST_ANSWER: usize = 32 << 20;
const ALL_ANSWERS: usize = 1 << 30;
/// The entries of a page: wasmd gives no more.
const PAGE: u64 = 100;
/// Seconds to wait each time that a public node asks for fewer requests, or fails.
const PAUSES: [u64; 6] = [1, 2, 4, 8, 16, 32];

/// A node's state after one block.
pub(super) struct Node {
    http: reqwest::Client,
    url: Url,
    pub(super) height: u64,
    /// Bytes.
    received: Cell<usize>,
    /// Items of lists.
    entries: Cell<usize>,
}

impl Node {
    pub(super) async fn at(url: Url, height: Option<u64>) -> Result<Self, String> {
        let http = nym_io::http::builder().timeout(PATIENCE).build().map_err(unreachable)?;
        let mut node = Self { http, url, height: 0, received: Cell::new(0), entries: Cell::new(0) };
        // `status` names a block already before its state can be asked about.
        let info = node.call("abci_info", json!({})).await?;
        let latest = info["response"]["last_block_height"].as_str().and_then(|text| text.parse::<u64>().ok());
        let latest = latest.filter(|latest| *latest < 1 << 62).ok_or_else(strange)?;
        node.height = height.unwrap_or(latest);
        if !(1..=latest).contains(&node.height) {
            return Err(format!("the node's last block is {latest}; give a height from 1 to that"));
        }
        Ok(node)
    }

    /// The chain's ID and the block's time.
    pub(super) async fn header(&self) -> Result<(String, Nanos), String> {
        let commit = self.call("commit", json!({ "height": self.height.to_string() })).await?;
        let header = &commit["signed_header"]["header"];
        let time = header["time"].as_str().and_then(Nanos::parse_rfc3339);
        header["chain_id"].as_str().map(str::to_owned).zip(time).ok_or_else(strange)
    }

    /// All pages of a list whose request is an address, which may be empty, and a page.
    pub(super) async fn list<Page: Message + Default, T>(
        &self,
        path: &str,
        address: &str,
        split: impl Fn(Page) -> (Vec<T>, Option<PageResponse>),
    ) -> Result<Vec<T>, String> {
        let (mut all, mut key) = (Vec::new(), Vec::new());
        loop {
            let pagination = Some(PageRequest { key: key.clone(), limit: PAGE, ..PageRequest::default() });
            let request = QueryPagedByAddressRequest { address: address.into(), pagination };
            let (items, page) = split(self.ask(path, &request).await?);
            let next = page.unwrap_or_default().next_key;
            if items.len() as u64 > PAGE || !next.is_empty() && next <= key {
                return Err(strange());
            }
            self.entries.set(self.entries.get() + items.len());
            all.extend(items);
            if next.is_empty() {
                return Ok(all);
            }
            key = next;
        }
    }

    pub(super) async fn ask<T: Message + Default>(&self, path: &str, request: &impl Message) -> Result<T, String> {
        let (data, height) = (hex::encode(request.encode_to_vec()), self.height.to_string());
        let result = self.call("abci_query", json!({ "path": path, "data": data, "height": height })).await?;
        let response = &result["response"];
        if response["code"] != 0 {
            return Err(refused(&response["log"]));
        }
        let value = BASE64.decode(response["value"].as_str().unwrap_or_default()).ok();
        value.filter(|_| response["height"] == height).and_then(|value| T::decode(&value[..]).ok()).ok_or_else(strange)
    }

    /// How much has been read.
    pub(super) fn progress(&self) -> String {
        format!("{} entries, {:.1} MB", self.entries.get(), self.received.get() as f64 / 1e6)
    }

    async fn call(&self, method: &str, params: Value) -> Result<Value, String> {
        let request = json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params }).to_string();
        let mut pauses = PAUSES.into_iter();
        let body = loop {
            match (self.post(request.clone()).await, pauses.next()) {
                (Ok(body), _) => break body,
                (Err(BodyError::Transport(error)), Some(seconds)) if self.may_pass(&error) => {
                    tracing::info!("{}; asking again in {seconds} s", unreachable(error));
                    tokio::time::sleep(Duration::from_secs(seconds)).await;
                }
                (Err(BodyError::Transport(error)), _) => return Err(unreachable(error)),
                (Err(BodyError::TooLong(_)), _) => return Err("the node sends too much".into()),
            }
        };
        self.received.set(self.received.get() + body.len());
        let mut answer = nym_program::plain_value(&body).ok_or_else(strange)?;
        match answer.get("error") {
            Some(error) => Err(refused(error)),
            None => answer.get_mut("result").map(Value::take).ok_or_else(strange),
        }
    }

    async fn post(&self, request: String) -> Result<Vec<u8>, BodyError> {
        let post = self.http.post(self.url.clone()).header(CONTENT_TYPE, "application/json").body(request);
        let response = post.send().await.and_then(Response::error_for_status).map_err(BodyError::Transport)?;
        read_body(response, LARGEST_ANSWER.min(ALL_ANSWERS.saturating_sub(self.received.get()))).await
    }

    /// One lost answer must not end a long download, and a wrong URL must fail at once.
    fn may_pass(&self, error: &reqwest::Error) -> bool {
        match error.status() {
            Some(StatusCode::TOO_MANY_REQUESTS) => true,
            Some(status) if status.is_client_error() => false,
            _ => self.entries.get() > 0,
        }
    }
}

/// Without the URL, which may hold a provider's key.
fn unreachable(error: reqwest::Error) -> String {
    nym_program::sentence(&error.without_url())
}

fn refused(reason: &Value) -> String {
    format!("the node says {:.400}", reason.to_string())
}

fn strange() -> String {
    "the answer is not that of a wasmd node's JSON-RPC (port 26657)".into()
}
