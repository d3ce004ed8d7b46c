//! What an exit counts, for its operator.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// The counts of one exit, by names in `snake_case`. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Counters(Arc<Mutex<Counted>>);

/// The counts at one moment.
#[derive(Clone, Debug, Default)]
pub struct Counted {
    /// Since the start.
    pub totals: BTreeMap<&'static str, u64>,
    /// What there is now.
    pub levels: BTreeMap<&'static str, u64>,
    /// Messages, packets and connections that were given up, by reason.
    pub dropped: BTreeMap<&'static str, u64>,
}

impl Counters {
    /// Adds to a total.
    pub fn add(&self, name: &'static str, count: usize) {
        *self.0.lock().totals.entry(name).or_default() += count as u64;
    }

    /// Sets a level.
    pub fn set(&self, name: &'static str, level: usize) {
        self.0.lock().levels.insert(name, level as u64);
    }

    /// Counts something that is given up.
    pub fn drop(&self, reason: &'static str) {
        *self.0.lock().dropped.entry(reason).or_default() += 1;
    }

    /// A total or a level.
    pub fn get(&self, name: &str) -> u64 {
        let counted = self.0.lock();
        counted.totals.get(name).or(counted.levels.get(name)).copied().unwrap_or(0)
    }

    /// How much was given up for a reason.
    pub fn dropped(&self, reason: &str) -> u64 {
        self.0.lock().dropped.get(reason).copied().unwrap_or(0)
    }

    /// Everything.
    pub fn all(&self) -> Counted {
        self.0.lock().clone()
    }
}
