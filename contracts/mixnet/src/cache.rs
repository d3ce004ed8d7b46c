//! A cache in front of storage for the length of one message.
//!
//! Every access costs at least 1,000 gas, and each written byte 30 more. A message that rewards many nodes or executes many
//! requests would otherwise read the same settings and write the same sums for each of them.

use std::cell::RefCell;
use std::collections::BTreeMap;

use cosmwasm_std::{Order, Record, Storage};

use crate::state::{EPOCH_STATUS, OWED, PENDING_POOL_CHANGE, REWARDING, ROLES_METADATA, TOTALS};

pub(crate) struct Cache<'a> {
    storage: &'a mut dyn Storage,
    entries: RefCell<BTreeMap<Vec<u8>, Entry>>,
}

struct Entry {
    value: Option<Vec<u8>>,
    is_unwritten: bool,
}

impl<'a> Cache<'a> {
    pub(crate) fn new(storage: &'a mut dyn Storage) -> Self {
        Self { storage, entries: RefCell::default() }
    }

    /// Writes what was held back.
    pub(crate) fn flush(self) {
        for (key, entry) in self.entries.borrow().iter().filter(|(_, entry)| entry.is_unwritten) {
            write(self.storage, key, entry.value.as_deref());
        }
    }

    fn change(&mut self, key: &[u8], value: Option<&[u8]>) {
        let entries = self.entries.get_mut();
        if entries.get(key).is_some_and(|entry| entry.value.as_deref() == value) {
            return;
        }
        let is_unwritten = is_held_back(key);
        if !is_unwritten {
            write(self.storage, key, value);
        }
        entries.insert(key.to_vec(), Entry { value: value.map(<[u8]>::to_vec), is_unwritten });
    }
}

impl Storage for Cache<'_> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        let mut entries = self.entries.borrow_mut();
        if let Some(entry) = entries.get(key) {
            return entry.value.clone();
        }
        let value = self.storage.get(key);
        entries.insert(key.to_vec(), Entry { value: value.clone(), is_unwritten: false });
        value
    }

    fn range<'b>(
        &'b self,
        start: Option<&[u8]>,
        end: Option<&[u8]>,
        order: Order,
    ) -> Box<dyn Iterator<Item = Record> + 'b> {
        Box::new(self.storage.range(start, end, order).filter_map(|(key, stored)| {
            let value = self.entries.borrow().get(&key).map_or(Some(stored), |entry| entry.value.clone());
            Some((key, value?))
        }))
    }

    fn set(&mut self, key: &[u8], value: &[u8]) {
        self.change(key, Some(value));
    }

    fn remove(&mut self, key: &[u8]) {
        self.change(key, None);
    }
}

/// Whether a key is written only once, at the end. Ranges lack such a key if the same message has created it.
fn is_held_back(key: &[u8]) -> bool {
    let in_map =
        |namespace: &[u8]| matches!(key, [0, length, rest @ ..] if rest.get(..(*length).into()) == Some(namespace));
    [TOTALS.as_slice(), OWED.as_slice(), EPOCH_STATUS.as_slice(), PENDING_POOL_CHANGE.as_slice()].contains(&key)
        || in_map(REWARDING.namespace_bytes())
        || in_map(ROLES_METADATA.namespace_bytes())
}

fn write(storage: &mut dyn Storage, key: &[u8], value: Option<&[u8]>) {
    match value {
        Some(value) => storage.set(key, value),
        None => storage.remove(key),
    }
}
