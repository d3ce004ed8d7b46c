//! This signer's shards of spent tickets.

use std::collections::{BTreeMap, HashSet};

use ed25519_dalek::SigningKey;
use nym_api_requests::filter::{MAX_SEGMENT_ENTRIES, ShardKind, ShardLog, ShardPart};
use nym_ecash::EcashDay;
use parking_lot::Mutex;

use crate::in_order::InOrder;
use crate::storage::{Result, Storage};

/// One list per spend day; the entries are in the database, so the lists are rebuilt at the start.
#[derive(Debug)]
pub(super) struct Shards {
    key: SigningKey,
    days: Mutex<BTreeMap<EcashDay, Day>>,
    /// The entries of every ticket in the database, to look one up. A ticket is kept longer than its shard is served.
    on_record: Mutex<BTreeMap<EcashDay, HashSet<u64>>>,
}

#[derive(Debug)]
struct Day {
    log: ShardLog,
    queue: InOrder<u64>,
}

impl Day {
    fn of(day: EcashDay, key: &SigningKey, entries: &[u64]) -> Self {
        let mut log = ShardLog::new(ShardKind::Signer, day, &key.verifying_key());
        entries.iter().for_each(|entry| log.append(*entry));
        Self { log, queue: InOrder::starting_at(entries.len()) }
    }
}

impl Shards {
    pub(super) async fn restore(storage: &Storage, key: &SigningKey) -> Result<Self> {
        let (mut days, mut on_record) = (BTreeMap::new(), BTreeMap::new());
        for day in storage.shard_days().await? {
            let entries = storage.shard(day).await?;
            days.insert(day, Day::of(day, key, &entries));
            on_record.insert(day, HashSet::from_iter(entries));
        }
        Ok(Self { key: key.clone(), days: Mutex::new(days), on_record: Mutex::new(on_record) })
    }

    /// Adds an entry that is stored at this position. Readers see entries in the order of the database, for ever.
    pub(super) fn append(&self, day: EcashDay, position: usize, fingerprint: u64) {
        self.on_record.lock().entry(day).or_default().insert(fingerprint);
        let mut days = self.days.lock();
        let shard = days.entry(day).or_insert_with(|| Day::of(day, &self.key, &[]));
        for fingerprint in shard.queue.push(position, fingerprint) {
            shard.log.append(fingerprint);
        }
    }

    /// Whether a ticket in the database has this entry. Different tickets may have the same.
    pub(super) fn is_on_record(&self, fingerprint: u64) -> bool {
        self.on_record.lock().values().any(|entries| entries.contains(&fingerprint))
    }

    /// What a segment from an entry on holds; a day without entries has an empty list. `None` beyond the end.
    pub(super) fn part(&self, day: EcashDay, from: u64) -> Option<ShardPart> {
        let days = self.days.lock();
        match days.get(&day) {
            Some(shard) => shard.log.part(from, MAX_SEGMENT_ENTRIES),
            None => ShardLog::new(ShardKind::Signer, day, &self.key.verifying_key()).part(from, MAX_SEGMENT_ENTRIES),
        }
    }

    /// Keeps the signature of a segment that will never change.
    pub(super) fn keep_signature(&self, day: EcashDay, from: u64, segment: &[u8]) {
        if let Some(shard) = self.days.lock().get_mut(&day) {
            shard.log.keep_signature(from, segment);
        }
    }

    /// Days with their numbers of entries.
    pub(super) fn days(&self) -> Vec<(EcashDay, usize)> {
        self.days.lock().iter().map(|(day, shard)| (*day, shard.log.len())).collect()
    }

    pub(super) fn forget_before(&self, day: EcashDay) {
        self.days.lock().retain(|kept, _| *kept >= day);
    }

    /// For when the database has removed the tickets before a day.
    pub(super) fn forget_records_before(&self, day: EcashDay) {
        self.on_record.lock().retain(|kept, _| *kept >= day);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn an_entry_is_on_record_until_its_ticket_is_removed() {
        let key = SigningKey::from_bytes(&[1; 32]);
        let shards = Shards { key, days: Mutex::default(), on_record: Mutex::default() };
        let day = crate::test_ticket().spend_date;
        let next = day.plus_days(1).unwrap();
        shards.append(day, 0, 7);
        shards.append(next, 0, 8);
        shards.forget_before(next);
        assert!(shards.is_on_record(7) && !shards.is_on_record(9));
        shards.forget_records_before(next);
        assert!(!shards.is_on_record(7) && shards.is_on_record(8));
    }
}
