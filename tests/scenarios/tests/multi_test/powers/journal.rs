//! A storage that remembers each write, so that going back costs only what has changed.

use cosmwasm_std::testing::MockStorage;
use cosmwasm_std::{Order, Record, Storage};

#[derive(Default)]
pub struct Journal {
    storage: MockStorage,
    /// Each written key, with its value before.
    writes: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Journal {
    /// How many writes there have been.
    pub fn writes(&self) -> usize {
        self.writes.len()
    }

    pub fn keys_since(&self, writes: usize) -> impl Iterator<Item = &[u8]> {
        self.writes[writes..].iter().map(|(key, _)| key.as_slice())
    }

    pub fn undo_since(&mut self, writes: usize) {
        for (key, value) in self.writes.drain(writes..).rev() {
            match value {
                Some(value) => self.storage.set(&key, &value),
                None => self.storage.remove(&key),
            }
        }
    }
}

impl Storage for Journal {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.storage.get(key)
    }

    fn range<'a>(
        &'a self,
        start: Option<&[u8]>,
        end: Option<&[u8]>,
        order: Order,
    ) -> Box<dyn Iterator<Item = Record> + 'a> {
        self.storage.range(start, end, order)
    }

    fn set(&mut self, key: &[u8], value: &[u8]) {
        self.writes.push((key.to_vec(), self.storage.get(key)));
        self.storage.set(key, value);
    }

    fn remove(&mut self, key: &[u8]) {
        self.writes.push((key.to_vec(), self.storage.get(key)));
        self.storage.remove(key);
    }
}
