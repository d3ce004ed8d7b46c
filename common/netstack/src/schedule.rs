//! Which connection may send next. An idle one costs nothing until its deadline, a segment or a call wakes it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::stack::Ends;

/// Each connection is either ready or asleep.
#[derive(Default)]
pub(crate) struct Schedule {
    /// They take turns.
    pub(crate) ready: VecDeque<Ends>,
    asleep: BTreeMap<Ends, Option<Duration>>,
    deadlines: BTreeSet<(Duration, Ends)>,
}

impl Schedule {
    /// Takes a connection that has been removed from [`Self::ready`].
    pub(crate) fn sleep(&mut self, ends: Ends, deadline: Option<Duration>) {
        self.asleep.insert(ends, deadline);
        self.deadlines.extend(deadline.map(|deadline| (deadline, ends)));
    }

    pub(crate) fn wake(&mut self, ends: Ends) {
        let Some(deadline) = self.asleep.remove(&ends) else { return };
        if let Some(deadline) = deadline {
            self.deadlines.remove(&(deadline, ends));
        }
        self.ready.push_back(ends);
    }

    pub(crate) fn wake_due(&mut self, now: Duration) {
        while let Some(&(_, ends)) = self.deadlines.first().filter(|(deadline, _)| *deadline <= now) {
            self.wake(ends);
        }
    }

    pub(crate) fn wake_all(&mut self) {
        self.deadlines.clear();
        self.ready.extend(std::mem::take(&mut self.asleep).into_keys());
    }

    pub(crate) fn remove(&mut self, ends: Ends) {
        self.wake(ends);
        self.ready.retain(|other| *other != ends);
    }

    /// The earliest among those that are asleep.
    pub(crate) fn next_deadline(&self) -> Option<Duration> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }
}
