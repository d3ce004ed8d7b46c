//! When `auto-buy` gets more tickets (`docs/protocol/spent-tickets.md` §8).
//!
//! It keeps one paid deposit ahead, so that no later ticketbook waits for the chain. A ticketbook's week begins when that deposit
//! is collected. So a client in use collects it shortly before its tickets end, and one that has paused only when it has none.

use nym_io::clock::SECONDS_PER_DAY;
use rand::Rng;

use crate::Stock;

/// With more tickets than this for tomorrow, nothing is collected.
const MIN_STOCK: u64 = 15;
/// With this many tickets a user without `auto-buy` is warned.
pub const FEW_TICKETS: u64 = 5;
/// Seconds within which a low stock is renewed. A gateway chooses when it is paid, so a collection must not follow at once.
const MAX_DELAY: i64 = 3600;
/// Seconds before midnight by which the successor of an expiring ticketbook is collected.
const MARGIN: i64 = 300;

/// The renewals of one run of a client.
#[derive(Clone, Copy, Debug, Default)]
pub struct Renewal {
    /// The time that was drawn, in Unix seconds.
    due: Option<i64>,
}

impl Renewal {
    /// Whether a connected client gets its next ticketbook at `now`, in Unix seconds. Ask it every minute or so.
    ///
    /// The time is drawn between the first question and the end of the tickets. So it follows neither the start of a session nor
    /// a payment, and a short session on the last day seldom gives up that day of the next ticketbook.
    pub fn is_due(&mut self, Stock { left, expiring }: Stock, now: i64, rng: &mut impl Rng) -> bool {
        if left.saturating_sub(expiring) > MIN_STOCK {
            self.due = None;
            return false;
        }
        let day = SECONDS_PER_DAY.cast_signed();
        let tonight = now - now.rem_euclid(day) + day - MARGIN;
        let latest = if left > MIN_STOCK { tonight } else { tonight.min(now + MAX_DELAY) };
        let latest = latest.max(now);
        let due = self.due.filter(|due| *due <= latest).unwrap_or_else(|| rng.gen_range(now..=latest));
        self.due = (due > now).then_some(due);
        due <= now
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;
    use rand_chacha::ChaCha8Rng;

    use super::*;

    const HOUR: i64 = 3600;
    const DAY: i64 = 24 * HOUR;
    const PRICE: u64 = 75;

    /// What a year has cost a user.
    #[derive(Debug, Default)]
    struct Year {
        /// In NYM, with the deposit that is kept at the end.
        paid: u64,
        /// Sessions that began with the wait for a deposit.
        waits: u32,
        /// Times that the tickets ended within a session.
        gaps: u32,
    }

    /// A session of `length` seconds begins at `hour` on every `period`th day. Each day of it takes a ticket for each hop.
    fn year(period: usize, hour: i64, length: i64, seed: u64) -> Year {
        let (mut year, mut rng) = (Year::default(), ChaCha8Rng::seed_from_u64(seed));
        // The last day and the tickets of each ticketbook, and when the kept deposit is surely on the chain.
        let (mut books, mut kept) = (Vec::<(i64, u64)>::new(), None::<i64>);
        for start in (0..365).step_by(period).map(|day| day * DAY + hour * HOUR) {
            let mut renewal = Renewal::default();
            for now in (start..start + length).step_by(60) {
                let today = now / DAY;
                books.retain(|(last_day, left)| *last_day >= today && *left > 0);
                let left = books.iter().map(|(_, left)| left).sum();
                let expiring = books.iter().filter(|(last_day, _)| *last_day == today).map(|(_, left)| left).sum();
                if left == 0 || renewal.is_due(Stock { left, expiring }, now, &mut rng) {
                    year.gaps += u32::from(left == 0 && now > start);
                    year.waits += u32::from(kept.is_none_or(|paid_at| paid_at > now));
                    year.paid += if kept.is_some() { PRICE } else { 2 * PRICE };
                    books.push((today + 6, 50));
                    kept = Some(now + DAY / 2);
                }
                if now == start || now % DAY == 0 {
                    books[0].1 -= 2;
                }
            }
        }
        year
    }

    #[test]
    fn a_light_user_pays_at_most_4600_nym_a_year_and_waits_once() {
        for (period, hour) in [1, 4].into_iter().flat_map(|period| [0, 8, 14, 20, 22].map(|hour| (period, hour))) {
            for seed in 0..5 {
                let year = year(period, hour, HOUR, seed);
                assert!(year.paid <= 4600 && (year.waits, year.gaps) == (1, 0), "{period}, {hour}: {year:?}");
            }
        }
    }

    /// Its ticketbooks overlap by a day: 61 of them, and the kept deposit.
    #[test]
    fn a_client_that_is_always_connected_is_never_without_tickets() {
        let year = year(365, 0, 365 * DAY, 0);
        assert_eq!((year.paid, year.waits, year.gaps), (4650, 1, 0));
    }

    #[test]
    fn the_time_is_random_and_before_the_tickets_end() {
        let times = |left, expiring| {
            Vec::from_iter((0..200).map(|seed| {
                let (mut renewal, mut rng) = (Renewal::default(), ChaCha8Rng::seed_from_u64(seed));
                let mut looks = (6 * HOUR..DAY).step_by(60);
                looks.find(|now| renewal.is_due(Stock { left, expiring }, *now, &mut rng)).map(|now| now / HOUR)
            }))
        };
        assert!(times(16, 0).iter().chain(&times(90, 40)).all(Option::is_none));
        assert!(times(15, 0).iter().all(|hour| matches!(hour, Some(6 | 7))));
        let hours = std::collections::BTreeSet::from_iter(times(40, 40));
        assert!(hours.into_iter().eq((6..24).map(Some)));
    }
}
