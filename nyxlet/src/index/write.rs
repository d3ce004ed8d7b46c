//! Adding a block's events to the index.

use std::collections::HashMap;

use tendermint_proto::v0_38::abci::{Event, TxResult};

use super::query::can_name;
use super::{BLOCK_EVENTS, TX_EVENTS, value_prefix};
use crate::store::{Table, WriteBatch};

/// The entries of one block. One holds all places of a value in it, so that a thousand transfers name their action once.
#[derive(Default)]
pub struct BlockIndex(Entries);

impl BlockIndex {
    /// Adds the events of the block's next transaction.
    pub fn add(&mut self, tx: &TxResult) {
        if let Some(result) = &tx.result {
            self.0.add(tx.index, &result.events);
        }
    }

    /// Adds the entries to a batch, with those of the block's own events.
    pub fn write(self, batch: &mut WriteBatch, height: u64, block_events: &[Event]) {
        self.0.write(batch, TX_EVENTS, height);
        let mut entries = Entries::default();
        entries.add(0, block_events);
        entries.write(batch, BLOCK_EVENTS, height);
    }
}

#[derive(Default)]
struct Entries {
    places: HashMap<Vec<u8>, Vec<u8>>,
}

impl Entries {
    fn add(&mut self, tx_index: u32, events: &[Event]) {
        for (ordinal, event) in events.iter().enumerate().filter(|(_, event)| can_name(&event.r#type)) {
            for attribute in event.attributes.iter().filter(|attribute| attribute.index && !attribute.key.is_empty()) {
                let tag = [&event.r#type, ".", &attribute.key].concat();
                let places = self.places.entry(value_prefix(&tag, &attribute.value)).or_default();
                places.extend_from_slice(&tx_index.to_be_bytes());
                places.extend_from_slice(&u32::try_from(ordinal).unwrap_or(u32::MAX).to_be_bytes());
            }
        }
    }

    fn write(self, batch: &mut WriteBatch, table: Table, height: u64) {
        for (mut key, places) in self.places {
            key.extend_from_slice(&height.to_be_bytes());
            batch.put(table, key, places);
        }
    }
}
