//! Searching the index.

use std::ops::RangeInclusive;

use tendermint_proto::v0_38::abci::Event;

use super::number::Number;
use super::query::{Argument, Condition, Operator, Query};
use super::scan::Scan;
use super::{BLOCK_EVENTS, TX_EVENTS};
use crate::chain::record::{TxPlace, find_tx, load_block, load_tx, tx_counts};
use crate::store::{Snapshot, StoreError};

/// What a search has found: heights, each with the indexes of its transactions.
#[derive(Default)]
pub struct Found(Vec<(u64, Vec<u32>)>);

impl Found {
    /// How many transactions.
    pub fn total(&self) -> usize {
        self.0.iter().map(|(_, indexes)| indexes.len()).sum()
    }

    /// At most `limit` of them after the first `skipped`, from the newest on or from the oldest.
    pub fn page(&self, descending: bool, skipped: usize, limit: usize) -> Vec<TxPlace> {
        let all =
            self.0.iter().flat_map(|(height, indexes)| indexes.iter().map(|&index| TxPlace { height: *height, index }));
        if descending { all.rev().skip(skipped).take(limit).collect() } else { all.skip(skipped).take(limit).collect() }
    }
}

/// The transactions that match, in the order of the chain.
///
/// # Errors
/// The database cannot be read.
pub fn search_txs(snapshot: &Snapshot, query: &Query, last_height: u64) -> Result<Found, StoreError> {
    if let Some(hash) = query.0.iter().find(|condition| condition.tag == "tx.hash") {
        let Argument::Text(hash) = &hash.argument else { return Ok(Found::default()) };
        let Ok(hash) = hex::decode(hash) else { return Ok(Found::default()) };
        return Ok(Found(find_tx(snapshot, &hash)?.iter().map(|place| (place.height, vec![place.index])).collect()));
    }
    let Some((heights, conditions)) = Heights::split(query, "tx.height", "Tx") else { return Ok(Found::default()) };
    let heights = heights.up_to(last_height);
    if conditions.is_empty() {
        let blocks = tx_counts(snapshot, heights)?.into_iter().filter(|(_, count)| *count > 0);
        return Ok(Found(blocks.map(|(height, count)| (height, (0..count).collect())).collect()));
    }
    let events_of = |height, index| -> Result<Vec<Event>, StoreError> {
        let tx = load_tx(snapshot, TxPlace { height, index })?;
        Ok(tx.and_then(|tx| tx.result).map(|result| result.events).unwrap_or_default())
    };
    Scan { snapshot, table: TX_EVENTS, heights, events_of: &events_of }.matching(conditions).map(Found)
}

/// The heights of the blocks that match, ascending.
///
/// # Errors
/// The database cannot be read.
pub fn search_blocks(snapshot: &Snapshot, query: &Query, last_height: u64) -> Result<Vec<u64>, StoreError> {
    let Some((heights, conditions)) = Heights::split(query, "block.height", "NewBlock") else { return Ok(Vec::new()) };
    let heights = heights.up_to(last_height);
    if conditions.is_empty() {
        return Ok(tx_counts(snapshot, heights)?.into_iter().map(|(height, _)| height).collect());
    }
    let events_of = |height, _| -> Result<Vec<Event>, StoreError> {
        Ok(load_block(snapshot, height)?.map(|block| block.events).unwrap_or_default())
    };
    let found = Scan { snapshot, table: BLOCK_EVENTS, heights, events_of: &events_of }.matching(conditions)?;
    Ok(found.into_iter().map(|(height, _)| height).collect())
}

/// A range of heights, both ends included.
#[derive(Debug, Clone, Copy)]
struct Heights {
    first: u64,
    last: u64,
}

impl Heights {
    /// Takes the conditions on the height and the event's name out of a query; `None` when they contradict.
    fn split<'a>(query: &'a Query, height_tag: &str, event_name: &str) -> Option<(Self, Vec<&'a Condition>)> {
        let mut heights = Self { first: 1, last: u64::MAX };
        let mut others = Vec::new();
        for condition in &query.0 {
            if condition.tag == "tm.event" {
                if !condition.holds(event_name) {
                    return None;
                }
            } else if condition.tag == height_tag {
                heights.narrow(condition)?;
            } else {
                others.push(condition);
            }
        }
        Some((heights, others))
    }

    fn narrow(&mut self, condition: &Condition) -> Option<()> {
        let text = match &condition.argument {
            Argument::Number(text) | Argument::Text(text) => text,
            Argument::None => return Some(()),
            Argument::Time(_) | Argument::Date(_) => return None,
        };
        let whole = text.split('.').next().unwrap_or_default();
        let number: u64 = whole.parse().ok()?;
        let exact = Number::parse(text)? == Number::parse(whole)?;
        match condition.operator {
            Operator::Equal if !exact => return None,
            Operator::Equal => {
                self.first = self.first.max(number);
                self.last = self.last.min(number);
            }
            Operator::Greater => self.first = self.first.max(number.checked_add(1)?),
            Operator::GreaterOrEqual => {
                self.first = self.first.max(if exact { number } else { number.checked_add(1)? })
            }
            Operator::Less => self.last = self.last.min(if exact { number.checked_sub(1)? } else { number }),
            Operator::LessOrEqual => self.last = self.last.min(number),
            Operator::Contains | Operator::Exists => {}
        }
        Some(())
    }

    fn up_to(self, last: u64) -> RangeInclusive<u64> {
        self.first..=self.last.min(last)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

    use tendermint_proto::v0_38::abci::{ExecTxResult, TxResult};
    use tendermint_proto::v0_38::types::Header;

    use super::*;
    use crate::app::event;
    use crate::chain::record::{BlockRecord, Recorder};
    use crate::store::Db;

    /// Three blocks of two transactions. Each transaction moves `height * 10 + index` coins to its own receiver, in one
    /// event, and names its action in another.
    fn chain() -> Snapshot {
        let db = Db::memory();
        for height in 1..=3_u64 {
            let txs: Vec<TxResult> = (0..2_u32).map(|index| tx(height, index)).collect();
            let events = vec![event("mint", [("amount", format!("{height}00"))])];
            let header = Header { height: i64::try_from(height).unwrap(), ..Header::default() };
            let record = BlockRecord { header: Some(header), num_txs: 2, events, ..BlockRecord::default() };
            let before = db.snapshot().unwrap();
            let mut recorder = Recorder::new(&before);
            txs.iter().for_each(|tx| recorder.add(tx, &hash(&tx.tx)).unwrap());
            db.commit(recorder.finish(&record)).unwrap();
        }
        db.snapshot().unwrap()
    }

    fn hash(tx: &[u8]) -> [u8; 32] {
        crate::chain::block::tx_hashes(&[tx])[0]
    }

    fn tx(height: u64, index: u32) -> TxResult {
        let events = vec![
            event("message", [("action", "/send".to_owned())]),
            event(
                "transfer",
                [
                    ("amount", (height * 10 + u64::from(index)).to_string()),
                    ("receiver", format!("{}-{height}-{index}", "r".repeat(300))),
                ],
            ),
            event("transfer", [("amount", "7unym".to_owned()), ("receiver", "fees".to_owned())]),
        ];
        TxResult {
            height: i64::try_from(height).unwrap(),
            index,
            tx: vec![u8::try_from(height).unwrap(), u8::try_from(index).unwrap()].into(),
            result: Some(ExecTxResult { events, ..ExecTxResult::default() }),
        }
    }

    const NONE: [(u64, u32); 0] = [];

    fn found(query: &str) -> Vec<(u64, u32)> {
        let places = search_txs(&chain(), &Query::parse(query).unwrap(), 3).unwrap();
        places.page(false, 0, usize::MAX).into_iter().map(|place| (place.height, place.index)).collect()
    }

    #[test]
    fn transactions_by_attributes_ranges_and_heights() {
        let all: [(u64, u32); 6] = [(1, 0), (1, 1), (2, 0), (2, 1), (3, 0), (3, 1)];
        assert_eq!(found("message.action='/send'"), all);
        assert_eq!(found("tm.event='Tx' AND message.action='/send' AND tx.height>=2"), all[2..]);
        assert_eq!(found("tx.height=2"), all[2..4]);
        assert_eq!(found("tx.height>1 AND tx.height<3"), all[2..4]);
        assert_eq!(found("transfer.amount>=20 AND transfer.amount<=30"), [(2, 0), (2, 1), (3, 0)]);
        assert_eq!(found("transfer.amount=21"), [(2, 1)]);
        assert_eq!(found("message.action CONTAINS 'en'"), all);
        assert_eq!(found("transfer.receiver EXISTS AND tx.height=3"), all[4..]);
        assert_eq!(found("tm.event='NewBlock'"), NONE);
        assert_eq!(found("message.action='/burn'"), NONE);
        assert_eq!(found("tx.height=9"), NONE);
        assert_eq!(found("tx.height='2'"), all[2..4]);
    }

    #[test]
    fn conditions_hold_within_one_event() {
        assert_eq!(found("transfer.amount='7unym' AND transfer.receiver='fees' AND tx.height=1"), [(1, 0), (1, 1)]);
        // Both are true of the transaction, but of different events.
        assert_eq!(found("transfer.amount=10 AND transfer.receiver='fees'"), NONE);
        assert_eq!(found("message.action='/send' AND transfer.amount=10"), NONE);
    }

    #[test]
    fn long_values_are_compared_to_their_end() {
        let receiver = format!("{}-2-1", "r".repeat(300));
        assert_eq!(found(&format!("transfer.receiver='{receiver}'")), [(2, 1)]);
        assert_eq!(found("transfer.receiver CONTAINS 'r-3-0'"), [(3, 0)]);
    }

    #[test]
    fn a_hash_finds_its_transaction() {
        let wanted = hex::encode_upper(hash(&[2, 1]));
        assert_eq!(found(&format!("tx.hash='{wanted}'")), [(2, 1)]);
        assert_eq!(found("tx.hash='00'"), NONE);
    }

    #[test]
    fn blocks_by_events_and_heights() {
        let found = |query: &str| search_blocks(&chain(), &Query::parse(query).unwrap(), 3).unwrap();
        assert_eq!(found("block.height>=2"), [2, 3]);
        assert_eq!(found("mint.amount>100 AND block.height<3"), [2]);
        assert_eq!(found("mint.amount EXISTS"), [1, 2, 3]);
        assert_eq!(found("transfer.amount EXISTS"), [0_u64; 0]);
    }
}
