//! Reading blocks from an RPC node.

pub(crate) mod state;

use std::fmt::Display;

use cosmrs::proto::cosmos::authz::v1beta1::MsgExec;
use cosmrs::proto::cosmos::tx::v1beta1::{TxBody, TxRaw};
use cosmrs::proto::cosmwasm::wasm::v1::MsgExecuteContract;
use cosmrs::proto::traits::Message as _;
use futures::future::try_join;
use nyxd_client::{Any, ClientError, QueryClient};
use sha2::{Digest as _, Sha256};
use tendermint::abci::EventAttribute;
use tendermint::abci::types::ExecTxResult;
use tendermint::block::Height;
use tendermint_rpc::client::Client as _;

use crate::{Block, Call, Contracts, Event, HistoryError, Result, Transaction};

/// A node that prunes may drop its oldest state while that is being read, so a later one is taken.
const PRUNING_MARGIN: i64 = 50;

/// A block with its results.
///
/// # Errors
/// The RPC node does not give them.
pub async fn block(chain: &QueryClient, height: i64) -> Result<Block> {
    let what = || format!("the results of block {height}");
    let named = Height::try_from(height).map_err(|_| missing(what(), "no block has this height"))?;
    let results = chain.within("block_results", chain.rpc().block_results(named));
    let both = try_join(chain.block(Some(height.unsigned_abs())), results).await;
    let (block, results) = both.map_err(|error| match error {
        ClientError::Refused { what: "block", reason } => missing(format!("block {height}"), reason),
        ClientError::Refused { reason, .. } => missing(what(), reason),
        other => other.into(),
    })?;
    let (header, outcomes) = (&block.block.header, results.txs_results.unwrap_or_default());
    if results.height != header.height || outcomes.len() != block.block.data.len() {
        return Err(missing(what(), "they are those of another block"));
    }
    let (mut before, mut after): (Vec<_>, Vec<_>) =
        results.finalize_block_events.into_iter().map(event).partition(|event| event.text("mode") != Some("EndBlock"));
    before.extend(results.begin_block_events.into_iter().flatten().map(event));
    after.extend(results.end_block_events.into_iter().flatten().map(event));
    let [before, after] = [before, after].map(|events| Transaction { events, ..Transaction::default() });
    let transactions = block.block.data.iter().zip(outcomes).map(|(bytes, outcome)| transaction(bytes, outcome));
    Ok(Block {
        height: header.height.into(),
        time: header.time.unix_timestamp(),
        hash: block.block_id.hash.to_string(),
        parent: header.last_block_id.map(|id| id.hash.to_string()).unwrap_or_default(),
        transactions: [before].into_iter().chain(transactions).chain([after]).collect(),
    })
}

pub(crate) async fn has_block(chain: &QueryClient, height: i64) -> bool {
    block(chain, height).await.is_ok()
}

/// Whether a replay from block `first` sees the creation of the contracts.
pub(crate) async fn is_before_creation(chain: &QueryClient, contracts: &Contracts, first: i64) -> Result<bool> {
    let mut created = u64::MAX;
    for contract in [&contracts.mixnet, &contracts.vesting] {
        if !contract.is_empty() {
            created = created.min(chain.contract_info(&chain.address(contract)?).await?.created_at.unwrap_or(0));
        }
    }
    // A contract of the genesis may name a block of an earlier chain. The pool reports no height below that of the answers above.
    Ok((first.unsigned_abs()..=chain.height().await?).contains(&created))
}

/// The first block that any endpoint has. All must answer unless one has block `wanted`.
pub(crate) async fn oldest_block(chain: &QueryClient, wanted: i64) -> Result<i64> {
    let (mut oldest, mut failure) = (i64::MAX, None);
    for node in chain.single_clients() {
        match node.within("status", node.rpc().status()).await {
            Ok(status) => oldest = oldest.min(status.sync_info.earliest_block_height.into()),
            Err(error) => failure = Some(HistoryError::from(error)),
        }
    }
    failure.filter(|_| oldest > wanted).map_or(Ok(oldest.max(1)), Err)
}

/// The first height from `first` on at which the contract can be read.
pub(crate) async fn oldest_state(chain: &QueryClient, contract: &str, first: i64, latest: i64) -> Result<i64> {
    let (mut low, mut high) = (first, latest);
    while low < high {
        let middle = low.midpoint(high);
        (low, high) = if has_state(chain, contract, middle).await? { (low, middle) } else { (middle + 1, high) };
    }
    Ok(if low == first { first } else { latest.min(low + PRUNING_MARGIN) })
}

/// It is false only if every endpoint refuses.
pub(crate) async fn has_state(chain: &QueryClient, contract: &str, height: i64) -> Result<bool> {
    let mut verdict = Ok(false);
    for node in chain.single_clients() {
        match node.at(height.unsigned_abs())?.contract_info(&chain.address(contract)?).await {
            Ok(_) => return Ok(true),
            Err(ClientError::Chain(_) | ClientError::Refused { .. }) => {}
            Err(error) => verdict = Err(error.into()),
        }
    }
    verdict
}

fn transaction(bytes: &[u8], outcome: ExecTxResult) -> Transaction {
    let body = TxRaw::decode(bytes).and_then(|raw| TxBody::decode(raw.body_bytes.as_slice())).unwrap_or_default();
    Transaction {
        hash: Some(hex::encode_upper(Sha256::digest(bytes))),
        has_failed: outcome.code.is_err(),
        calls: body.messages.iter().map(call).collect(),
        memo: body.memo,
        events: outcome.events.into_iter().map(event).collect(),
    }
}

/// Also of a single message that a grantee sends through `authz`.
fn call(message: &Any) -> Option<Call> {
    let wrapper = (message.type_url == "/cosmos.authz.v1beta1.MsgExec")
        .then(|| MsgExec::decode(message.value.as_slice()).ok())
        .flatten();
    let message =
        wrapper.as_ref().filter(|wrapper| wrapper.msgs.len() == 1).map_or(message, |wrapper| &wrapper.msgs[0]);
    let bytes = (message.type_url == "/cosmwasm.wasm.v1.MsgExecuteContract").then_some(message.value.as_slice())?;
    let call = MsgExecuteContract::decode(bytes).ok()?;
    Some(Call { sender: call.sender.to_lowercase(), contract: call.contract.to_lowercase(), message: call.msg })
}

fn event(event: tendermint::abci::Event) -> Event {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let attributes = event.attributes.into_iter().map(|attribute| match attribute {
        EventAttribute::V037(attribute) => (attribute.key, attribute.value),
        EventAttribute::V034(attribute) => (text(&attribute.key), text(&attribute.value)),
    });
    Event { kind: event.kind, attributes: attributes.collect() }
}

fn missing(what: String, reason: impl Display) -> HistoryError {
    HistoryError::Node { what, reason: reason.to_string() }
}
