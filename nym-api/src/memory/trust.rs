//! Whether a signer trusts its own records (`docs/protocol/signer-memory.md` §5). There is no I/O here.
//!
//! | A database that is | When | Becomes |
//! |---|---|---|
//! | of another identity | others are about to be asked | outdated, or unconfirmed if nobody has to confirm it |
//! | anything | another signer knows a higher mark | outdated |
//! | unconfirmed | enough others have answered | confirmed |
//! | outdated | its loss is stored | confirmed |
//! | confirmed | a second copy may have acted | unconfirmed |

use std::time::Duration;

/// Only a confirmed signer signs, accepts tickets, votes and answers for its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Trust {
    /// Others may know a higher mark under an identity key that this signer no longer has.
    OtherIdentity(Doubt),
    Unconfirmed(Doubt),
    /// Records are lost, and the database does not say so yet.
    Outdated(Doubt),
    /// The database has all records, or says that it lost some at `lost_at`.
    Confirmed {
        lost_at: Option<i64>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Doubt {
    /// The mark that is reported meanwhile, so that new records cannot hide the lack of old ones.
    pub(super) mark: u64,
    /// The process's uptime. Whatever the database lacks was recorded earlier.
    pub(super) since: Duration,
    /// The latest loss, in Unix seconds.
    pub(super) lost_at: Option<i64>,
}

/// `records` is the database's count, `clock` is in Unix seconds, and `needed` is the number of others that must confirm.
#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    /// This process has taken over from a second copy.
    Resumed { records: u64, uptime: Duration },
    /// A poll of the other signers begins.
    Asking { needed: usize, clock: i64 },
    /// One of them has shown this signer's own signature on `mark`.
    Heard { mark: u64, records: u64, clock: i64, uptime: Duration },
    /// The poll has ended.
    Polled { answers: usize, needed: usize },
    /// The later of clock and block time, which dates a loss.
    Dated(i64),
    /// The database says that records were lost at this time.
    Stored(i64),
    /// Clock and block time agree on this time, so no loss was later.
    Corrected(i64),
}

impl Trust {
    pub(super) fn at_start(records: u64, lost_at: Option<i64>, is_same_identity: bool) -> Self {
        let doubt = Doubt { mark: records, since: Duration::ZERO, lost_at };
        if is_same_identity { Self::Unconfirmed(doubt) } else { Self::OtherIdentity(doubt) }
    }

    pub(super) fn next(self, event: Event) -> Self {
        match (self, event) {
            (Self::Confirmed { lost_at }, Event::Resumed { records, uptime }) => {
                Self::Unconfirmed(Doubt { mark: records, since: uptime, lost_at })
            }
            (Self::OtherIdentity(doubt), Event::Asking { needed: 0, .. }) => Self::Unconfirmed(doubt),
            // The clock alone dates it at first, so that tickets are checked with the others while the chain does not answer.
            (Self::OtherIdentity(_), Event::Asking { clock, .. }) => self.outdated(0, clock, Duration::ZERO),
            (_, Event::Heard { mark, records, clock, uptime }) if mark > self.mark(records) => {
                self.outdated(mark, clock, uptime)
            }
            (Self::Unconfirmed(Doubt { lost_at, .. }), Event::Polled { answers, needed }) if answers >= needed => {
                Self::Confirmed { lost_at }
            }
            (Self::Outdated(_), Event::Stored(time)) => Self::Confirmed { lost_at: Some(time) },
            (Self::Outdated(_), Event::Dated(time)) | (_, Event::Stored(time)) => self.with_loss(Some(time)),
            (_, Event::Corrected(time)) => self.with_loss(self.lost_at().min(Some(time))),
            _ => self,
        }
    }

    pub(super) fn is_confirmed(self) -> bool {
        matches!(self, Self::Confirmed { .. })
    }

    /// What this signer reports and compares, if its database counts `records`.
    pub(super) fn mark(self, records: u64) -> u64 {
        self.doubt().map_or(records, |doubt| doubt.mark)
    }

    pub(super) fn lost_at(self) -> Option<i64> {
        match self {
            Self::OtherIdentity(doubt) | Self::Unconfirmed(doubt) | Self::Outdated(doubt) => doubt.lost_at,
            Self::Confirmed { lost_at } => lost_at,
        }
    }

    fn doubt(self) -> Option<Doubt> {
        match self {
            Self::OtherIdentity(doubt) | Self::Unconfirmed(doubt) | Self::Outdated(doubt) => Some(doubt),
            Self::Confirmed { .. } => None,
        }
    }

    fn outdated(self, mark: u64, clock: i64, uptime: Duration) -> Self {
        let since = self.doubt().map_or(uptime, |doubt| doubt.since);
        Self::Outdated(Doubt { mark: self.mark(0).max(mark), since, lost_at: self.lost_at().max(Some(clock)) })
    }

    fn with_loss(mut self, time: Option<i64>) -> Self {
        match &mut self {
            Self::OtherIdentity(doubt) | Self::Unconfirmed(doubt) | Self::Outdated(doubt) => doubt.lost_at = time,
            Self::Confirmed { lost_at } => *lost_at = time,
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UPTIME: Duration = Duration::from_secs(9);
    const ENOUGH: Event = Event::Polled { answers: 2, needed: 2 };

    fn heard(mark: u64, records: u64) -> Event {
        Event::Heard { mark, records, clock: 100, uptime: UPTIME }
    }

    #[test]
    fn records_since_the_start_do_not_hide_a_loss_and_only_storing_it_ends_the_doubt() {
        let start = Trust::at_start(5, None, true);
        assert_eq!(start.next(heard(5, 8)).next(Event::Polled { answers: 1, needed: 2 }), start);
        assert_eq!(start.next(ENOUGH), Trust::Confirmed { lost_at: None });
        let outdated = start.next(heard(6, 8)).next(ENOUGH);
        assert_eq!(outdated, Trust::Outdated(Doubt { mark: 6, since: Duration::ZERO, lost_at: Some(100) }));
        assert_eq!(outdated.next(Event::Dated(130)).lost_at(), Some(130));
        assert_eq!(outdated.next(Event::Stored(130)), Trust::Confirmed { lost_at: Some(130) });
    }

    #[test]
    fn a_confirmed_database_is_doubted_again_after_a_higher_mark_or_a_takeover() {
        let confirmed = Trust::Confirmed { lost_at: Some(50) };
        assert_eq!(confirmed.next(heard(8, 8)), confirmed);
        assert_eq!(confirmed.next(heard(9, 8)), Trust::Outdated(Doubt { mark: 9, since: UPTIME, lost_at: Some(100) }));
        let resumed = confirmed.next(Event::Resumed { records: 8, uptime: UPTIME });
        assert_eq!(resumed, Trust::Unconfirmed(Doubt { mark: 8, since: UPTIME, lost_at: Some(50) }));
        assert!(!resumed.next(Event::Stored(60)).is_confirmed());
    }

    #[test]
    fn another_identity_is_a_loss_unless_nobody_keeps_marks() {
        let start = Trust::at_start(5, None, false);
        assert_eq!(start.next(ENOUGH), start);
        let asking = |needed| start.next(Event::Asking { needed, clock: 100 });
        assert_eq!(asking(0), Trust::at_start(5, None, true));
        assert_eq!(asking(1), Trust::Outdated(Doubt { mark: 5, since: Duration::ZERO, lost_at: Some(100) }));
    }

    #[test]
    fn a_correction_only_moves_a_loss_back() {
        for (before, after) in [(None, None), (Some(50), Some(50)), (Some(900), Some(100))] {
            assert_eq!(Trust::Confirmed { lost_at: before }.next(Event::Corrected(100)).lost_at(), after);
        }
    }
}
