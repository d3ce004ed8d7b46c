//! `BroadcastTx`, the one method that is no query: `abci_query` does not have it.

use bytes::Bytes;
use cosmos_sdk_proto::cosmos::base::abci::v1beta1::TxResponse;
use cosmos_sdk_proto::cosmos::tx::v1beta1::{BroadcastMode, BroadcastTxRequest, BroadcastTxResponse};
use prost::Message as _;

use crate::chain::SubmitError;
use crate::chain::block::tx_hashes;
use crate::error::Root;
use crate::faces::{Answer, Code, Status};
use crate::rpc::Rpc;

pub(super) const PATH: &str = "/cosmos.tx.v1beta1.Service/BroadcastTx";

/// A transaction that is refused is an answer with its code, not an error.
pub(super) fn answer(rpc: &Rpc, request: Bytes) -> Result<Answer, Status> {
    let request = BroadcastTxRequest::decode(request).map_err(|error| Code::InvalidArgument.because(error))?;
    if request.tx_bytes.is_empty() {
        return Err(Code::InvalidArgument.because("invalid empty tx"));
    }
    if !matches!(request.mode(), BroadcastMode::Sync | BroadcastMode::Async) {
        return Err(Code::Unknown.because("unsupported return type unspecified; supported types: sync, async"));
    }
    let unchecked = |root: Root| (root.code(), "sdk".to_owned(), String::new());
    let (code, codespace, raw_log) = match rpc.chain.submit(&request.tx_bytes) {
        Ok(_) if request.mode() == BroadcastMode::Async => Default::default(),
        Ok(checked) => (checked.code, checked.codespace, checked.log),
        Err(SubmitError::Seen) => unchecked(Root::TxInMempoolCache),
        Err(SubmitError::Full { .. }) => unchecked(Root::MempoolIsFull),
        Err(SubmitError::TooLarge { .. }) => unchecked(Root::TxTooLarge),
        Err(stopped @ SubmitError::Stopped(_)) => return Err(Code::Internal.because(stopped)),
    };
    let txhash = hex::encode_upper(tx_hashes(&[&request.tx_bytes])[0]);
    let tx_response = Some(TxResponse { txhash, code, codespace, raw_log, ..TxResponse::default() });
    let response = BroadcastTxResponse { tx_response }.encode_to_vec().into();
    Ok(Answer { response, height: rpc.chain.tip().height().cast_signed() })
}
