//! When the steps of a purchase happen. A deposit is public, so nothing else that the buyer does may follow it closely.

use std::time::Duration;

use nym_io::clock::SECONDS_PER_DAY;
use rand::Rng;

/// For a buyer who has no tickets, and so waits.
const MAX_SHORT_WINDOW: Duration = Duration::from_secs(30 * 60);
const MAX_LONG_WINDOW: Duration = Duration::from_secs(SECONDS_PER_DAY);

/// The times of a purchase, counted from the hand-over of its transaction. They are drawn independently, so none tells another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// Signers broadcast the transaction. It has the widest range, because the first hop sees all other steps.
    pub broadcast: Duration,
    /// The buyer asks the signers for the ticketbook.
    pub collection: Duration,
    /// Its tickets can be spent.
    pub first_use: Duration,
}

impl Schedule {
    /// The time that a purchase may take. `tickets_last` is for how long the buyer's present tickets stay valid.
    pub fn window(epoch: Duration, tickets_last: Duration) -> Duration {
        (epoch / 2).min(MAX_SHORT_WINDOW).max(tickets_last.min(MAX_LONG_WINDOW))
    }

    /// Secret times within `window`.
    pub fn draw(window: Duration, rng: &mut impl Rng) -> Self {
        let mut between = |from: f64, to: f64| window.mul_f64(rng.gen_range(from..to));
        Self { broadcast: between(0.0, 0.5), collection: between(0.5, 0.75), first_use: between(0.75, 1.0) }
    }

    /// From the collection to the first use.
    pub(crate) fn pause(&self) -> Duration {
        self.first_use - self.collection
    }
}
