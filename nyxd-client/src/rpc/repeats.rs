//! Finds out from the chain whether an account has made some transfers before (`docs/protocol/transactions.md` §3).

use std::collections::HashSet;
use std::ops::RangeInclusive;

use cosmrs::proto::cosmos::bank::v1beta1::{MsgMultiSend, MsgSend};
use cosmrs::proto::cosmos::tx::v1beta1::Tx;
use cosmrs::proto::traits::Message;
use tendermint_rpc::Order;
use tendermint_rpc::client::Client;
use tendermint_rpc::endpoint::tx_search;
use tokio::time::Instant;

use super::blocks::RECENT_BLOCKS;
use crate::{AccountId, Any, ClientError, Hash, QueryClient, SigningClient, Transaction};

/// Blocks that are always read themselves, because a node writes its index after the block.
const UNINDEXED_BLOCKS: u64 = 2;
/// A transaction of 1,000 transfers takes about 1 MB in an answer.
const PER_PAGE: u8 = 10;
/// Pages of the latest transactions that are read.
const MAX_PAGES: u32 = 100;

/// The transfers that an account makes with one memo.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// Recipient, base units and denom of each.
    pub transfers: Vec<[String; 3]>,
    /// The memo.
    pub memo: String,
}

/// What the chain shows of an earlier payment.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Earlier {
    /// The latest transaction with one of its transfers, and its time in Unix seconds.
    pub paid: Option<(Hash, i64)>,
    /// Why the node's index could not be searched. Only the latest blocks were then read.
    pub unindexed: Option<ClientError>,
}

impl Payment {
    /// The payment that these messages make, if they all are transfers from `sender`.
    pub fn of(sender: &AccountId, messages: &[Any], memo: &str) -> Option<Self> {
        let is_own = |address: &str| address.eq_ignore_ascii_case(sender.as_ref());
        let mut transfers = Vec::new();
        for message in messages {
            let outputs = if let Ok(send) = message.to_msg::<MsgSend>() {
                is_own(&send.from_address).then_some(vec![(send.to_address, send.amount)])?
            } else {
                let send = message.to_msg::<MsgMultiSend>().ok()?;
                send.inputs.iter().find(|input| is_own(&input.address))?;
                send.outputs.into_iter().map(|output| (output.address, output.coins)).collect()
            };
            for (recipient, coins) in outputs {
                transfers.extend(coins.into_iter().map(|coin| [recipient.to_lowercase(), coin.amount, coin.denom]));
            }
        }
        (!transfers.is_empty()).then(|| Self { transfers, memo: memo.to_owned() })
    }
}

impl SigningClient {
    /// Whether the account has made any transfer of a payment, with its memo, at or after the Unix time `since`. It first waits
    /// for the account's transactions in the mempool that come before `sequence`. Nothing is found if that sequence is used.
    ///
    /// # Errors
    /// [`ClientError::SequenceContended`] if those stay in the mempool; when the node does not answer.
    #[doc(hidden)]
    pub async fn earlier_payment(&self, payment: &Payment, since: i64, sequence: u64) -> Result<Earlier, ClientError> {
        let queries = self.queries();
        let awaited = match self.mempool_sequence().await {
            // A node that refuses dry runs does not show its mempool.
            Err(ClientError::Chain(_) | ClientError::Refused { .. }) => 0,
            next => next?.min(sequence),
        };
        let start = Instant::now();
        let height = loop {
            let (account, height) = queries.account_and_height(self.address()).await?;
            if account.sequence > sequence || account.sequence.max(awaited) == 0 {
                return Ok(Earlier::default());
            }
            if account.sequence >= awaited {
                break height;
            }
            if start.elapsed() >= queries.config().inclusion_timeout {
                return Err(self.contended(1));
            }
            tokio::time::sleep(queries.config().poll_interval).await;
        };
        let stored = queries.within("status", queries.rpc().status()).await?.sync_info;
        let mut search = Search {
            queries,
            sender: self.address(),
            memo: &payment.memo,
            since,
            earliest: (stored.earliest_block_height.value().max(1), stored.earliest_block_time.unix_timestamp()),
            transfers: payment.transfers.iter().collect(),
            latest: None,
        };
        let indexed = height.saturating_sub(UNINDEXED_BLOCKS);
        search.read_blocks(indexed + 1..=height).await?;
        let unindexed = match search.read_index().await {
            Err(error) if !is_without_index(&error) => return Err(error),
            searched => searched.err(),
        };
        if unindexed.is_some() {
            search.read_blocks(height.saturating_sub(RECENT_BLOCKS as u64) + 1..=indexed).await?;
        }
        Ok(Earlier { paid: search.latest, unindexed })
    }
}

/// Whether the node never searches. Any other failure may have hidden a payment.
fn is_without_index(error: &ClientError) -> bool {
    let is_lasting = |reason: &str| ["disabled", "method"].iter().any(|word| reason.to_lowercase().contains(word));
    matches!(error, ClientError::Refused { what: "tx_search", reason } if is_lasting(reason))
}

struct Search<'a> {
    queries: &'a QueryClient,
    sender: &'a AccountId,
    memo: &'a str,
    since: i64,
    /// Height and time of the oldest block that the node has.
    earliest: (u64, i64),
    transfers: HashSet<&'a [String; 3]>,
    latest: Option<(Hash, i64)>,
}

impl Search<'_> {
    async fn read_blocks(&mut self, heights: RangeInclusive<u64>) -> Result<(), ClientError> {
        for height in heights.rev() {
            if self.latest.is_some() || height < self.earliest.0 {
                break;
            }
            let block = self.queries.block(Some(height)).await?.block;
            let time = block.header.time.unix_timestamp();
            if time < self.since {
                break;
            }
            for (index, raw) in (0..).zip(block.data) {
                if self.has_transfer(&raw) {
                    let found = self.queries.block_result(height, index, raw).await?;
                    self.count(&found, time);
                }
            }
        }
        Ok(())
    }

    async fn read_index(&mut self) -> Result<(), ClientError> {
        if self.latest.is_some() {
            return Ok(());
        }
        let mut query = format!("transfer.sender='{}'", self.sender);
        if let [recipient] = Vec::from_iter(HashSet::<&String>::from_iter(self.transfers.iter().map(|one| &one[0])))[..]
        {
            query = format!("transfer.recipient='{recipient}' AND {query}");
        }
        for page in 1..=MAX_PAGES {
            let request = tx_search::Request::new(&query, false, page, PER_PAGE, Order::Descending);
            let answer = self.queries.within("tx_search", self.queries.rpc().perform(request)).await?;
            let is_last = page * u32::from(PER_PAGE) >= answer.total_count;
            let mut oldest = 0;
            for found in answer.txs {
                let found = Transaction::from(found);
                oldest = found.height;
                if self.has_transfer(&found.tx) {
                    let time = self.time_of(found.height).await?;
                    self.count(&found, time);
                }
            }
            if is_last || self.latest.is_some() || self.time_of(oldest).await? < self.since {
                break;
            }
        }
        Ok(())
    }

    /// The index outlasts pruned blocks. Such a block counts as being as recent as it can be.
    async fn time_of(&self, height: u64) -> Result<i64, ClientError> {
        if height < self.earliest.0 {
            return Ok(self.earliest.1);
        }
        Ok(self.queries.block_time(Some(height)).await?.unix_timestamp())
    }

    /// Whether an encoded transaction makes one of the transfers.
    fn has_transfer(&self, raw: &[u8]) -> bool {
        let body = Tx::decode(raw).ok().and_then(|tx| tx.body).filter(|body| body.memo == self.memo);
        let payment = body.and_then(|body| Payment::of(self.sender, &body.messages, &body.memo));
        payment.is_some_and(|payment| payment.transfers.iter().any(|transfer| self.transfers.contains(transfer)))
    }

    fn count(&mut self, found: &Transaction, time: i64) {
        if found.is_ok() && time >= self.since {
            self.latest.get_or_insert((found.hash, time));
        }
    }
}
