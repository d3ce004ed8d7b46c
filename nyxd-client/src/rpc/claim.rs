//! The part of an answer on which honest nodes agree (`docs/protocol/topology.md` §1.1).

use serde::Deserialize as _;
use serde_json::{Value, json};
use tendermint::Time;
use tendermint_rpc::Method;

use super::gas::NODE_CONFIG;
use super::simulation::SIMULATE;
use crate::{Block, ChainFailure, Stage};

/// Bytes of an answer that may be a refusal.
pub(super) const MAX_REFUSAL: usize = 4096;

/// What a node says about the chain.
pub(super) struct Claim {
    content: Value,
    /// Of the state that it is about, if that is the latest.
    pub(super) height: Option<u64>,
    time: i64,
    answer: Value,
}

impl PartialEq for Claim {
    fn eq(&self, other: &Self) -> bool {
        self.content == other.content
    }
}

/// What an answer amounts to. Each is rebuilt from the parsed JSON, so that no second parser can read anything else from it.
pub(super) enum Reply {
    Claim(Claim),
    /// The node has not answered the request, for example because it has pruned that block.
    Refusal(Vec<u8>),
}

impl Reply {
    /// `None` if no node gives such an answer.
    pub(super) fn of(method: Method, bytes: &[u8]) -> Option<Self> {
        let mut given = serde_json::from_slice::<Value>(bytes).ok().filter(Value::is_object)?;
        let kind = if given["error"].is_null() { "result" } else { "error" };
        let answer = json!({"jsonrpc": "2.0", "id": 0, kind: given[kind].take()});
        let (result, number) = (&answer["result"], |value: &Value| value.as_str()?.parse::<u64>().ok());
        let refusal = || Some(Self::Refusal(answer.to_string().into_bytes()));
        let (mut height, mut time) = (None, 0);
        let mut content = match method {
            _ if kind == "error" && !is_unknown_transaction(method, &answer["error"]) => return refusal(),
            _ if kind == "error" => Value::Null,
            _ if !result.is_object() => return None,
            Method::AbciQuery if !result["response"]["code"].is_u64() => return None,
            Method::AbciQuery => match failure(&result["response"]) {
                Some(failure) if failure.concerns_node() && failure.unknown_message().is_none() => return refusal(),
                Some(failure) if failure.is_refusal_of_query() => {
                    json!([failure.is_not_found(), failure.contract_words(), failure.unknown_message()])
                }
                Some(_) => return refusal(),
                None => {
                    height = Some(number(&result["response"]["height"])?);
                    json!([result["response"]["value"].as_str().unwrap_or_default()])
                }
            },
            Method::Status => {
                height = Some(number(&result["sync_info"]["latest_block_height"])?);
                time = Time::deserialize(&result["sync_info"]["latest_block_time"]).ok()?.unix_timestamp();
                result["node_info"]["network"].clone()
            }
            Method::Block => json!([result["block_id"], result["block"]["header"], result["block"]["data"]]),
            Method::BlockResults => json!([result["height"], result["txs_results"]]),
            // Until there is a next block, each node has its own selection of the signatures.
            Method::Commit if result["canonical"] != true => result["signed_header"]["header"].clone(),
            _ => result.clone(),
        };
        remove_local_fields(&mut content);
        Some(Self::Claim(Claim { content, height, time, answer }))
    }
}

impl Claim {
    /// Whether honest nodes give one answer to this request. Mempools and gas prices differ, and a proof needs no second node.
    pub(super) fn is_expected(method: Method, request: &str) -> bool {
        let params = || serde_json::from_str::<Value>(request).unwrap_or_default()["params"].take();
        match method {
            Method::Status | Method::Tx | Method::TxSearch => true,
            Method::Block | Method::BlockResults | Method::Commit | Method::Validators => !params()["height"].is_null(),
            Method::AbciQuery => {
                let params = params();
                params["prove"] != true && params["path"] != SIMULATE && params["path"] != NODE_CONFIG
            }
            _ => false,
        }
    }

    pub(super) fn block(&self) -> Block {
        Block { height: self.height.unwrap_or(0), time: self.time.try_into().unwrap_or(0) }
    }

    /// Whether the arrival of a block would not explain a difference between them.
    pub(super) fn is_of_same_state(&self, other: &Self, method: Method) -> bool {
        match method {
            Method::AbciQuery => self.height.is_some() && self.height == other.height,
            Method::Tx => !self.content.is_null() && !other.content.is_null(),
            Method::Commit | Method::TxSearch => false,
            _ => true,
        }
    }

    pub(super) fn into_bytes(self) -> Vec<u8> {
        self.answer.to_string().into_bytes()
    }
}

/// Whether a refusal concerns the node and not the request, so that another node may answer.
pub(super) fn is_node_refusal(method: Method, bytes: &[u8]) -> bool {
    let answer = (bytes.len() <= MAX_REFUSAL).then(|| serde_json::from_slice::<Value>(bytes).ok()).flatten();
    let Some(answer) = answer else { return false };
    match &answer["error"] {
        Value::Null => {
            method == Method::AbciQuery
                && failure(&answer["result"]["response"]).is_some_and(|failure| failure.concerns_node())
        }
        error => !is_unknown_transaction(method, error),
    }
}

fn is_unknown_transaction(method: Method, error: &Value) -> bool {
    method == Method::Tx && error.to_string().contains("not found")
}

fn failure(response: &Value) -> Option<ChainFailure> {
    let code = response["code"].as_u64().filter(|code| *code != 0)?;
    let text = |key: &str| response[key].as_str().unwrap_or_default().to_owned();
    let failure = ChainFailure::check("", u32::try_from(code).unwrap_or(u32::MAX), text("log"));
    Some(ChainFailure { stage: Stage::Query, codespace: text("codespace"), ..failure })
}

/// Logs depend on a node's release, and an attribute's `index` on its settings.
fn remove_local_fields(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|key, field| key != "log" && key != "info" && (key != "index" || !field.is_boolean()));
            fields.values_mut().for_each(remove_local_fields);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_local_fields),
        _ => {}
    }
}
