//! What subscriptions see of a committed block: one message for the block, its header and its events each, and one for
//! every transaction.

use std::ops::Range;
use std::sync::Arc;

use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};
use tendermint_proto::v0_38::abci::{Event, TxResult};

use super::answers::{AbciEvent, BlockIdJson, BlockJson, HeaderJson, TerseExecResult, finalize_block};
use super::json::{Base64, Text};
use super::jsonrpc::{Id, result_to_json};
use crate::chain::audience::{EVERYTHING, News};
use crate::chain::{CommittedBlock, TxHash};
use crate::index::query::{Argument, Operator, Query, can_name};

/// A query of a client.
pub(super) struct Subscription {
    pub(super) id: Id,
    pub(super) text: String,
    pub(super) query: Query,
    /// A value that whatever matches must carry.
    pub(super) value: Arc<str>,
}

impl Subscription {
    pub(super) fn new(id: Id, text: String, query: Query) -> Self {
        let of_events = query.0.iter().filter(|condition| !["tm.event", "tx.height"].contains(&condition.tag.as_str()));
        let values = of_events.filter_map(|condition| match (condition.operator, &condition.argument) {
            (Operator::Equal, Argument::Text(value)) => Some(value.as_str()),
            _ => None,
        });
        // The longest is likely the rarest: an address or a hash.
        let value = values.max_by_key(|value| value.len()).unwrap_or(EVERYTHING).into();
        Self { id, text, query, value }
    }

    /// The parts of a block that may match.
    pub(super) fn candidates<'a>(&self, news: &'a News) -> Vec<EventData<'a>> {
        let block = &*news.block;
        let whole = [EventData::NewBlock(block), EventData::NewBlockHeader(block), EventData::NewBlockEvents(block)];
        let txs =
            news.txs_with(&self.value).iter().map(|&index| EventData::Tx(&block.txs[index], &block.hashes[index]));
        let kinds = || self.query.0.iter().filter(|condition| condition.tag == "tm.event");
        whole.into_iter().chain(txs).filter(|data| kinds().all(|kind| kind.holds(data.name()))).collect()
    }

    /// What the client is sent of one of them, if it matches.
    pub(super) fn message(&self, data: EventData<'_>) -> Option<String> {
        let events = data.tags();
        let matches = self.query.matches(events.pairs());
        matches.then(|| result_to_json(&self.id, &EventMessage { query: &self.text, data, events }))
    }
}

#[derive(Serialize)]
struct EventMessage<'a> {
    query: &'a str,
    data: EventData<'a>,
    events: Tags,
}

/// Tags with their values, as parts of one text: a transfer has some thirty.
#[derive(Default)]
struct Tags {
    text: String,
    parts: Vec<(Range<usize>, Range<usize>)>,
}

impl Tags {
    fn add(&mut self, kind: &str, key: &str, value: &str) {
        let start = self.text.len();
        self.text.extend([kind, ".", key, value]);
        let between = self.text.len() - value.len();
        self.parts.push((start..between, between..self.text.len()));
    }

    fn pairs(&self) -> impl Iterator<Item = (&str, &str)> + Clone {
        self.parts.iter().map(|(tag, value)| (&self.text[tag.clone()], &self.text[value.clone()]))
    }
}

impl Serialize for Tags {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut pairs: Vec<_> = self.pairs().collect();
        pairs.sort_by_key(|(tag, _)| *tag);
        let by_tag = pairs.chunk_by(|one, next| one.0 == next.0);
        serializer.collect_map(by_tag.map(|same| (same[0].0, same.iter().map(|pair| pair.1).collect::<Vec<_>>())))
    }
}

/// What one message is about.
pub(super) enum EventData<'a> {
    NewBlock(&'a CommittedBlock),
    NewBlockHeader(&'a CommittedBlock),
    NewBlockEvents(&'a CommittedBlock),
    Tx(&'a TxResult, &'a TxHash),
}

impl EventData<'_> {
    fn name(&self) -> &'static str {
        match self {
            EventData::NewBlock(_) => "NewBlock",
            EventData::NewBlockHeader(_) => "NewBlockHeader",
            EventData::NewBlockEvents(_) => "NewBlockEvents",
            EventData::Tx(..) => "Tx",
        }
    }

    /// All attribute values by tag.
    fn tags(&self) -> Tags {
        let mut tags = Tags::default();
        let events: &[Event] = match self {
            EventData::NewBlock(block) | EventData::NewBlockEvents(block) => &block.record.events,
            EventData::NewBlockHeader(_) => &[],
            EventData::Tx(tx, _) => tx.result.as_ref().map(|result| result.events.as_slice()).unwrap_or_default(),
        };
        for event in events.iter().filter(|event| can_name(&event.r#type)) {
            for attribute in event.attributes.iter().filter(|attribute| !attribute.key.is_empty()) {
                tags.add(&event.r#type, &attribute.key, &attribute.value);
            }
        }
        tags.add("tm", "event", self.name());
        if let EventData::Tx(tx, hash) = self {
            tags.add("tx", "hash", &hex::encode_upper(hash));
            tags.add("tx", "height", &tx.height.to_string());
        }
        tags
    }
}

impl Serialize for EventData<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut data = serializer.serialize_struct("EventData", 2)?;
        data.serialize_field("type", &format!("tendermint/event/{}", self.name()))?;
        match self {
            EventData::NewBlock(block) => data.serialize_field("value", &NewBlock::from(*block))?,
            EventData::NewBlockHeader(block) => data.serialize_field("value", &NewBlockHeader::from(*block))?,
            EventData::NewBlockEvents(block) => data.serialize_field("value", &NewBlockEvents::from(*block))?,
            EventData::Tx(tx, _) => data.serialize_field("value", &TxEvent { tx_result: TxMembers::from(*tx) })?,
        }
        data.end()
    }
}

#[derive(Serialize)]
struct NewBlock<'a> {
    block: BlockJson<'a>,
    block_id: BlockIdJson<'a>,
    result_finalize_block: super::answers::FinalizeBlock<'a>,
}

impl<'a> From<&'a CommittedBlock> for NewBlock<'a> {
    fn from(block: &'a CommittedBlock) -> Self {
        Self {
            block: BlockJson::new(&block.record, &block.txs),
            block_id: BlockIdJson::new(block.record.block_id.as_ref()),
            result_finalize_block: finalize_block(&block.record, &block.txs),
        }
    }
}

#[derive(Serialize)]
struct NewBlockHeader<'a> {
    header: Option<HeaderJson<'a>>,
}

impl<'a> From<&'a CommittedBlock> for NewBlockHeader<'a> {
    fn from(block: &'a CommittedBlock) -> Self {
        Self { header: block.record.header.as_ref().map(HeaderJson::from) }
    }
}

#[derive(Serialize)]
struct NewBlockEvents<'a> {
    height: Text<u64>,
    events: Vec<AbciEvent<'a>>,
    num_txs: Text<usize>,
}

impl<'a> From<&'a CommittedBlock> for NewBlockEvents<'a> {
    fn from(block: &'a CommittedBlock) -> Self {
        Self {
            height: Text(block.record.height()),
            events: block.record.events.iter().map(AbciEvent).collect(),
            num_txs: Text(block.txs.len()),
        }
    }
}

#[derive(Serialize)]
struct TxEvent<'a> {
    #[serde(rename = "TxResult")]
    tx_result: TxMembers<'a>,
}

#[derive(Serialize)]
struct TxMembers<'a> {
    height: Text<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    index: Option<u32>,
    tx: Base64<'a>,
    result: Option<TerseExecResult<'a>>,
}

impl<'a> From<&'a TxResult> for TxMembers<'a> {
    fn from(tx: &'a TxResult) -> Self {
        Self {
            height: Text(tx.height),
            index: (tx.index != 0).then_some(tx.index),
            tx: Base64(&tx.tx),
            result: tx.result.as_ref().map(TerseExecResult),
        }
    }
}
