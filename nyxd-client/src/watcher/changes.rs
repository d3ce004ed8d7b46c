//! When a task reads the chain again.
//!
//! | A read is due when | Because |
//! |---|---|
//! | The events of a block name one of the task's addresses | Its state may have changed |
//! | A block's events are unknown, or the node does not answer | Anything may have changed |
//! | A new block has reached the task's deadline | Answers depend on the block time |
//! | The block after one of these arrives | A proof, a second endpoint or a cache can be one block behind |
//! | The task has asked for a retry | Its last read failed |
//! | [`SAFETY_INTERVAL`] has passed since the last read | A node can omit events |

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use nym_io::supervisor::sleep;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::Watcher;
use crate::Block;

const SAFETY_INTERVAL: Duration = Duration::from_secs(120);
/// A deadline that every block has reached.
const NEXT_BLOCK: u64 = 0;

/// Tells one task when to read. The default has no watcher, so a read is always due.
#[derive(Debug, Default)]
pub struct Changes(Option<Watched>);

#[derive(Debug)]
struct Watched {
    _watcher: Watcher,
    view: watch::Receiver<View>,
    reader: Reader,
}

/// What the watcher knows of the chain.
#[derive(Debug, Default)]
pub(super) struct View {
    block: Option<Block>,
    /// Counts the updates. Heights would not do, because they come from a node and can go back.
    version: u64,
    /// The last version at which anything may have changed.
    unknown_at: u64,
    /// The last version at which each address was named.
    named_at: HashMap<String, u64>,
}

/// What one task has seen, and waits for.
#[derive(Debug)]
struct Reader {
    addresses: Vec<String>,
    version: u64,
    /// A block time, in Unix seconds.
    deadline: Option<u64>,
    /// When it reads at the latest.
    due: Instant,
}

impl Changes {
    pub(super) fn new(watcher: Watcher, view: watch::Receiver<View>, addresses: Vec<String>) -> Self {
        let reader = Reader { addresses, version: 0, deadline: None, due: Instant::now() };
        Self(Some(Watched { _watcher: watcher, view, reader }))
    }

    /// Whether a read is due, as the first one is. If so, the caller must read, and then set its deadline again.
    pub fn take(&mut self) -> bool {
        let Some(Watched { view, reader, .. }) = &mut self.0 else { return true };
        // The watcher's task ends with the runtime that started it.
        view.has_changed().is_err() || reader.take(&view.borrow_and_update(), Instant::now())
    }

    /// Waits for at least `pause`, and then until [`Self::take`] is true. Nothing is lost if the future is dropped.
    pub async fn wait(&mut self, pause: Duration) {
        sleep(pause).await;
        while !self.take()
            && let Some(Watched { view, reader, .. }) = &mut self.0
        {
            let _changed_or_due = timeout_at(reader.due, view.changed()).await;
        }
    }

    /// Makes a read due at the first new block whose time, in Unix seconds, is at least this.
    pub fn wake_at(&mut self, block_time: u64) {
        if let Some(Watched { reader, .. }) = &mut self.0 {
            reader.deadline = Some(reader.deadline.map_or(block_time, |deadline| deadline.min(block_time)));
        }
    }

    /// Makes a read due at the next block.
    pub fn wake_at_next_block(&mut self) {
        self.wake_at(NEXT_BLOCK);
    }

    /// Makes a read due now.
    pub fn retry(&mut self) {
        if let Some(Watched { reader, .. }) = &mut self.0 {
            reader.due = Instant::now();
        }
    }
}

impl View {
    pub(super) fn block(&self) -> Option<Block> {
        self.block
    }

    /// Takes the last of `count` blocks, and the addresses that their events name if those are known.
    pub(super) fn apply(&mut self, block: Block, count: u64, named: Option<BTreeSet<String>>) {
        // A poll and the subscription can report the same block.
        let follows = |known: Block| known == block || known.height.checked_add(count) == Some(block.height);
        match named.filter(|_| self.block.is_some_and(follows)) {
            Some(named) => {
                self.version += 1;
                self.named_at.extend(named.into_iter().map(|address| (address, self.version)));
            }
            None => self.invalidate(),
        }
        self.block = Some(block);
    }

    pub(super) fn invalidate(&mut self) {
        self.version += 1;
        self.unknown_at = self.version;
    }
}

impl Reader {
    fn take(&mut self, view: &View, now: Instant) -> bool {
        let named_at = self.addresses.iter().filter_map(|address| view.named_at.get(address));
        let changed_at = named_at.copied().fold(view.unknown_at, u64::max);
        let is_reached =
            |deadline: &u64| view.version > self.version && view.block.is_some_and(|b| b.time >= *deadline);
        let reached = self.deadline.filter(is_reached);
        if changed_at <= self.version && reached.is_none() && now < self.due {
            return false;
        }
        let may_lag = changed_at == view.version || reached.is_some_and(|deadline| deadline != NEXT_BLOCK);
        (self.version, self.deadline, self.due) = (view.version, may_lag.then_some(NEXT_BLOCK), now + SAFETY_INTERVAL);
        true
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{Rng as _, SeedableRng as _};

    use super::*;

    fn block(height: u64) -> Block {
        Block { height, time: 5 * height }
    }

    fn naming(addresses: &[&str]) -> Option<BTreeSet<String>> {
        Some(addresses.iter().map(|address| (*address).to_owned()).collect())
    }

    /// A reader of "own" that has nothing left to read at height 2.
    fn settled(now: Instant) -> (View, Reader) {
        let (mut view, addresses) = (View::default(), vec!["own".to_owned()]);
        let mut reader = Reader { addresses, version: 0, deadline: None, due: now };
        for height in 1..=2 {
            view.apply(block(height), 1, naming(&[]));
            assert!(reader.take(&view, now));
        }
        (view, reader)
    }

    #[test]
    fn a_task_reads_at_its_own_changes_and_deadlines_and_once_after_each() {
        let now = Instant::now();
        let (mut view, mut reader) = settled(now);
        let mut reads = Vec::new();
        for height in 3..20 {
            view.apply(block(height), 1, naming(if height == 6 { &["own"] } else { &["other"] }));
            if reader.take(&view, now) {
                reads.push(height);
                reader.deadline = reader.deadline.or((height < 12).then_some(block(12).time - 1));
            }
            assert!(!reader.take(&view, now), "twice at height {height}");
        }
        assert_eq!(reads, [6, 7, 12, 13]);
        assert!(!reader.take(&view, now + SAFETY_INTERVAL / 2));
        assert!(reader.take(&view, now + SAFETY_INTERVAL));
    }

    /// The watcher loses blocks and events, the task skips its turn, and its reads lag by a block. The safety poll never comes.
    #[test]
    fn no_change_is_missed_in_any_schedule() {
        let now = Instant::now();
        for seed in 0..500 {
            let (mut rng, (mut view, mut reader)) = (StdRng::seed_from_u64(seed), settled(now));
            // The heights of the last change, and of the state that the task has read.
            let (mut changed, mut read) = (0, 2);
            let last_fault = rng.gen_range(3..30);
            for height in 3..=last_fault + 2 {
                let mut happens = |chance: f64| height <= last_fault && rng.gen_bool(chance);
                if happens(0.3) {
                    changed = height;
                }
                let named = naming(if changed == height { &["own"] } else { &[] }).filter(|_| !happens(0.1));
                if !happens(0.2) {
                    view.apply(block(height), 1, named);
                }
                if !happens(0.3) && reader.take(&view, now) {
                    read = height - u64::from(rng.gen_bool(0.5));
                }
            }
            assert!(read >= changed, "seed {seed}: the change at {changed} was not read");
        }
    }
}
