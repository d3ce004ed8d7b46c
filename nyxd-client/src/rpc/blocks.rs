//! Blocks.

use std::ops::RangeInclusive;

use cosmrs::Any;
use cosmrs::proto::cosmos::tx::v1beta1::Tx;
use cosmrs::proto::traits::Message as _;
use futures::future::BoxFuture;
use tendermint::block::Height;
use tendermint::{Hash, Time};
use tendermint_rpc::client::Client;
use tendermint_rpc::endpoint::{block, tx};

use super::http::repeat_pauses;
use super::signed::hash_of;
use crate::{Block, ClientError, QueryClient, Transaction};

/// Blocks that are searched for a hash on a node without an index.
pub(super) const RECENT_BLOCKS: usize = 200;

impl QueryClient {
    /// The block of this height, the latest if there is none.
    ///
    /// # Errors
    /// [`ClientError::Refused`] for a height that the node does not have; when it does not answer.
    pub async fn block(&self, height: Option<u64>) -> Result<block::Response, ClientError> {
        self.block_boxed(height).await
    }

    /// Boxed so that the decoder of blocks is compiled here, not again in each dependent crate.
    fn block_boxed(&self, height: Option<u64>) -> BoxFuture<'_, Result<block::Response, ClientError>> {
        Box::pin(async move {
            match height {
                Some(height) => self.within("block", self.rpc().block(read_height(height)?)).await,
                None => self.within("block", self.rpc().latest_block()).await,
            }
        })
    }

    /// The transaction with these messages and this memo that has taken effect in one of these blocks. It reads the blocks
    /// themselves, so `None` is certain: a node's index may lag, or be switched off.
    ///
    /// # Errors
    /// When the node lacks a block, or does not say what came of such a transaction.
    pub async fn find_sent(
        &self,
        messages: &[Any],
        memo: &str,
        blocks: RangeInclusive<u64>,
    ) -> Result<Option<Hash>, ClientError> {
        let is_it = |raw: &[u8]| {
            Tx::decode(raw)
                .ok()
                .and_then(|tx| tx.body)
                .is_some_and(|body| body.memo == memo && body.messages == messages)
        };
        for height in blocks {
            for (index, raw) in (0..).zip(self.raw_transactions(height).await?) {
                if is_it(&raw) {
                    let found = self.block_result(height, index, raw).await?;
                    if found.is_ok() {
                        return Ok(Some(found.hash));
                    }
                }
            }
        }
        Ok(None)
    }

    /// As [`QueryClient::transaction`], but it asks again for 1.5 s, because a node behind a balancer may lack the block. On a node
    /// without an index it reads the last 200 blocks.
    ///
    /// # Errors
    /// When the node does not answer, or has no index and the transaction is in none of those blocks.
    pub async fn find_transaction(&self, hash: Hash) -> Result<Option<Transaction>, ClientError> {
        let mut pauses = repeat_pauses();
        let (what, reason) = loop {
            match (self.transaction(hash).await, pauses.next()) {
                (Err(ClientError::Refused { what, reason }), _) => break (what, reason),
                (Ok(None), Some(pause)) => {
                    self.rpc().reconnect();
                    tokio::time::sleep(pause).await;
                }
                (answer, _) => return answer,
            }
        };
        for height in (1..=self.height().await?).rev().take(RECENT_BLOCKS) {
            let mut transactions = (0..).zip(self.raw_transactions(height).await?);
            if let Some((index, raw)) = transactions.find(|(_, raw)| hash_of(raw) == hash) {
                return self.block_result(height, index, raw).await.map(Some);
            }
        }
        let reason = format!("{reason}; it is not in the last {RECENT_BLOCKS} blocks: ask a node with an index");
        Err(ClientError::Refused { what, reason })
    }

    pub(super) async fn raw_transactions(&self, height: u64) -> Result<Vec<Vec<u8>>, ClientError> {
        let block = self.block(Some(height)).await?.block;
        if block.header.height.value() != height {
            return Err(ClientError::answer("block", "it is of another height"));
        }
        Ok(block.data)
    }

    /// The result of the transaction `tx`, which has this index in this block.
    pub(super) async fn block_result(&self, height: u64, index: u32, tx: Vec<u8>) -> Result<Transaction, ClientError> {
        let height = read_height(height)?;
        let answer = self.within("block_results", self.rpc().block_results(height)).await?;
        let results = answer.txs_results.filter(|_| answer.height == height).unwrap_or_default();
        let missing = || ClientError::answer("block_results", "a transaction is missing");
        let tx_result = results.into_iter().nth(index as usize).ok_or_else(missing)?;
        Ok(tx::Response { hash: hash_of(&tx), height, index, tx_result, tx, proof: None }.into())
    }

    /// Whether the node is the development chain.
    ///
    /// # Errors
    /// When it does not answer.
    #[doc(hidden)]
    pub async fn is_nyxlet(&self) -> Result<bool, ClientError> {
        Ok(self.application().await?.data == "nyxlet")
    }

    /// Name, release and latest state of the node's application.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn application(&self) -> Result<tendermint::abci::response::Info, ClientError> {
        self.within("abci_info", self.rpc().abci_info()).await
    }

    /// The time of a block, of the latest if there is no height.
    ///
    /// # Errors
    /// As [`QueryClient::block`].
    pub async fn block_time(&self, height: Option<u64>) -> Result<Time, ClientError> {
        Ok(self.block(height).await?.block.header.time)
    }

    /// The latest block, without its transactions. The node may still be executing it: what it answers to queries includes
    /// at least the block before.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn latest_block(&self) -> Result<Block, ClientError> {
        let ask = Box::pin(async {
            let known = self.within("status", self.rpc().status()).await?.sync_info;
            let time = u64::try_from(known.latest_block_time.unix_timestamp()).unwrap_or(0);
            Ok((time.to_be_bytes().to_vec(), known.latest_block_height.value()))
        });
        let (time, height) = self.ask_once("status", &[], ask).await?;
        Ok(Block { height, time: time.try_into().map_or(0, u64::from_be_bytes) })
    }
}

pub(super) fn read_height(height: u64) -> Result<Height, ClientError> {
    Height::try_from(height).map_err(|reason| ClientError::message("a block height", reason))
}
