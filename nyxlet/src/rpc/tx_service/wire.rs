//! Responses that `cosmos-sdk-proto` lacks, or would rob of members: its `Tx` has no `unordered` and no
//! `timeout_timestamp`. A `TxRaw` is the same on the wire and keeps every byte that was signed.

use cosmos_sdk_proto::cosmos::base::abci::v1beta1::TxResponse;
use cosmos_sdk_proto::cosmos::base::query::v1beta1::PageResponse;
use cosmos_sdk_proto::cosmos::tx::v1beta1::TxRaw;
use prost::Message;
use tendermint_proto::v0_38::types::{Block, BlockId, ConsensusParams};

#[derive(Message)]
pub(super) struct GetTxResponse {
    #[prost(message, optional, tag = "1")]
    pub tx: Option<TxRaw>,
    #[prost(message, optional, tag = "2")]
    pub tx_response: Option<TxResponse>,
}

#[derive(Message)]
pub(super) struct GetTxsEventResponse {
    #[prost(message, repeated, tag = "1")]
    pub txs: Vec<TxRaw>,
    #[prost(message, repeated, tag = "2")]
    pub tx_responses: Vec<TxResponse>,
    #[prost(message, optional, tag = "3")]
    pub pagination: Option<PageResponse>,
    #[prost(uint64, tag = "4")]
    pub total: u64,
}

#[derive(Message)]
pub(super) struct GetBlockWithTxsResponse {
    #[prost(message, repeated, tag = "1")]
    pub txs: Vec<TxRaw>,
    #[prost(message, optional, tag = "2")]
    pub block_id: Option<BlockId>,
    #[prost(message, optional, tag = "3")]
    pub block: Option<Block>,
    #[prost(message, optional, tag = "4")]
    pub pagination: Option<PageResponse>,
}

#[derive(Message)]
pub(super) struct ConsensusParamsResponse {
    #[prost(message, optional, tag = "1")]
    pub params: Option<ConsensusParams>,
}
