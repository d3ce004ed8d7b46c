//! How many clients and sessions a gateway has had today and yesterday. Only in memory, and only numbers outlast a day.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use crate::gateway::clients::SECONDS_PER_DAY;

/// Distinct clients that are counted in a day.
const MOST_USERS: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// Since the start of 1970.
    day: u64,
    /// Hashes of today's clients, under a key that ends with the day.
    users: HashSet<u64>,
    hasher: RandomState,
    today: Day,
    yesterday: Day,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Day {
    pub(crate) users: u64,
    pub(crate) started: u64,
    pub(crate) finished: u64,
}

impl Sessions {
    /// `now` is in Unix seconds, as below.
    pub(crate) fn start(&mut self, client: [u8; 32], now: u64) {
        self.days(now);
        self.today.started += 1;
        self.today.users += u64::from(self.users.len() < MOST_USERS && self.users.insert(self.hasher.hash_one(client)));
    }

    pub(crate) fn finish(&mut self, now: u64) {
        self.days(now);
        self.today.finished += 1;
    }

    /// Today and yesterday.
    pub(crate) fn days(&mut self, now: u64) -> [Day; 2] {
        let day = now / SECONDS_PER_DAY;
        if day != self.day {
            let yesterday = if day == self.day + 1 { self.today } else { Day::default() };
            *self = Self { day, yesterday, ..Self::default() };
        }
        [self.today, self.yesterday]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_reported_on_the_next_one_only() {
        let mut sessions = Sessions::default();
        [1, 2, 1].into_iter().for_each(|client| sessions.start([client; 32], 5));
        sessions.finish(6);
        let first = Day { users: 2, started: 3, finished: 1 };
        assert_eq!(sessions.days(7), [first, Day::default()]);
        assert_eq!(sessions.days(SECONDS_PER_DAY), [Day::default(), first]);
        sessions.start([1; 32], SECONDS_PER_DAY);
        assert_eq!(sessions.days(3 * SECONDS_PER_DAY), [Day::default(); 2]);
    }
}
