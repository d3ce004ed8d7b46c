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
}

#[derive(Debug)]
struct Day {
    log: ShardLog,
    queue: InOrder<u64>,
    /// The entries of both, to look one up.
    fingerprints: HashSet<u64>,
}

impl Day {
    fn of(day: EcashDay, key: &SigningKey, entries: &[u64]) -> Self {
        let mut log = ShardLog::new(ShardKind::Signer, day, &key.verifying_key());
        entries.iter().for_each(|entry| log.append(*entry));
        Self { log, queue: InOrder::starting_at(entries.len()), fingerprints: entries.iter().copied().collect() }
    }
}

impl Shards {
    pub(super) async fn restore(storage: &Storage, key: &SigningKey) -> Result<Self> {
        let mut days = BTreeMap::new();
        for day in storage.shard_days().await? {
            days.insert(day, Day::of(day, key, &storage.shard(day).await?));
        }
        Ok(Self { key: key.clone(), days: Mutex::new(days) })
    }

    /// Adds an entry that is stored at this position. Readers see entries in the order of the database, for ever.
    pub(super) fn append(&self, day: EcashDay, position: usize, fingerprint: u64) {
        let mut days = self.days.lock();
        let shard = days.entry(day).or_insert_with(|| Day::of(day, &self.key, &[]));
        shard.fingerprints.insert(fingerprint);
        for fingerprint in shard.queue.push(position, fingerprint) {
            shard.log.append(fingerprint);
        }
    }

    /// Whether any day has this entry. Different tickets may have the same.
    pub(super) fn contain(&self, fingerprint: u64) -> bool {
        self.days.lock().values().any(|shard| shard.fingerprints.contains(&fingerprint))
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
}
