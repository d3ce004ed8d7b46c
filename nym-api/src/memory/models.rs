//! Exhaustive checks of small quorums. A model holds the signers' states and the faults, and asks this crate's functions what a
//! signer decides. Honest signers are alike, so each state keeps them sorted.

mod deposits;
mod payouts;

use std::time::Duration;

use super::inheritance::Witnesses;
use super::trust::{Event, Trust};

/// A signer that has never lost records.
const INTACT: Trust = Trust::Confirmed { lost_at: None };
/// The mark of a backup, and the higher one that the other signers have heard.
const BACKUP_MARK: u64 = 1;
const LATEST_MARK: u64 = 2;

fn restored() -> Trust {
    Trust::at_start(BACKUP_MARK, None, true)
}

/// A restored signer's poll that gets so many `answers`. The `unaware` answer first: liars, and others that were restored. Its database's
/// count may have risen meanwhile, and so no longer shows the loss.
fn poll(trust: Trust, witnesses: Witnesses, answers: usize, unaware: usize, clock: i64) -> Trust {
    let needed = witnesses.honest;
    let marks = (0..answers).map(|place| if place < unaware { BACKUP_MARK } else { LATEST_MARK });
    let heard = marks.map(|mark| Event::Heard { mark, records: LATEST_MARK, clock, uptime: Duration::ZERO });
    heard.fold(trust.next(Event::Asking { needed, clock }), Trust::next).next(Event::Polled { answers, needed })
}
