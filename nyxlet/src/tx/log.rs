//! A line in the log for each transaction: what it wanted, and what became of it.
//!
//! Fields are computed only where the line is written, so a quiet chain pays nothing.

use std::collections::BTreeMap;

use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::tx::v1beta1::TxRaw;
use prost::Message as _;
use serde::de::IgnoredAny;
use tendermint_proto::v0_38::abci::ExecTxResult;

use super::TxBody;
use crate::error::SdkError;
use crate::wasm::service::proto::MsgExecuteContract;

/// What a filter of the log calls these lines.
const TARGET: &str = "nyxlet::tx";
/// The most characters of a text that a sender or a contract chose.
const LONGEST: usize = 1_000;
/// The most messages, codes or contracts that are named.
const MOST_NAMED: usize = 5;

/// It stands in a block.
pub(crate) fn delivered(tx: &[u8], hash: &[u8], result: &ExecTxResult) {
    if result.code == 0 {
        tracing::info!(
            target: TARGET,
            gas = result.gas_used,
            code_id = announced(result, "store_code", "code_id").map(tracing::field::display),
            contract = announced(result, "instantiate", "_contract_address").map(tracing::field::display),
            tx = %hex::encode_upper(hash),
            "{} ok",
            messages(tx),
        );
    } else {
        let (gas, code) = (result.gas_used, result.code);
        tracing::info!(
            target: TARGET, gas, code, tx = %hex::encode_upper(hash),
            "{} failed: {}", messages(tx), reason(&result.log),
        );
    }
}

/// It did not pass the checks, on entry or while it waited.
pub(crate) fn refused(tx: &[u8], hash: &[u8], result: &ExecTxResult) {
    tracing::info!(
        target: TARGET, code = result.code, tx = %hex::encode_upper(hash),
        "{} refused: {}", messages(tx), reason(&result.log),
    );
}

/// Clients that measure gas first never send what fails: this line is all that is seen of it.
pub(crate) fn simulation_failed(tx: &[u8], error: &SdkError) {
    tracing::info!(target: TARGET, code = error.code, "{} would fail: {}", messages(tx), reason(&error.log));
}

/// `MsgSend,MsgExecuteContract(transfer)`.
fn messages(tx: &[u8]) -> String {
    let body = TxRaw::decode(tx).and_then(|raw| TxBody::decode(&raw.body_bytes[..])).unwrap_or_default();
    listed(&body.messages, name).unwrap_or_else(|| "transaction".to_owned())
}

fn name(message: &Any) -> String {
    let kind = message.type_url.rsplit('.').next().unwrap_or_default();
    if kind == "MsgExecuteContract"
        && let Ok(execute) = MsgExecuteContract::decode(&message.value[..])
        && let Ok(members) = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(&execute.msg)
        && let Some(variant) = members.keys().next()
    {
        return format!("{kind}({variant})");
    }
    kind.to_owned()
}

/// The values of an attribute. Contracts cannot forge these events: the kinds of theirs begin with `wasm`.
fn announced(result: &ExecTxResult, kind: &str, key: &str) -> Option<String> {
    let events = result.events.iter().filter(|event| event.r#type == kind);
    let found: Vec<_> = events.flat_map(|event| &event.attributes).filter(|attribute| attribute.key == key).collect();
    listed(&found, |attribute| attribute.value.clone())
}

fn listed<T>(items: &[T], name: impl Fn(&T) -> String) -> Option<String> {
    let mut names: Vec<String> = items.iter().take(MOST_NAMED).map(name).collect();
    if items.len() > MOST_NAMED {
        names.push(format!("+{}", items.len() - MOST_NAMED));
    }
    (!names.is_empty()).then(|| printable(&names.join(",")))
}

fn reason(log: &str) -> String {
    let log = log.strip_prefix("failed to execute message; ").unwrap_or(log);
    let log = log.strip_prefix("message index: 0: ").unwrap_or(log);
    printable(log.strip_suffix(": execute wasm contract failed").unwrap_or(log))
}

/// Without what would begin another line or steer a terminal.
fn printable(text: &str) -> String {
    nym_files::escape(&nym_files::shorten(text, LONGEST)).into_owned()
}
