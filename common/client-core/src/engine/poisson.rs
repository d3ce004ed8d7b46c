//! Moments that tell nothing: each comes after a random time, whatever was before (4.9).

use std::time::Duration;

use rand::{CryptoRng, Rng, RngCore};

/// Of moments that were missed, those of so much time are made up for.
const CATCH_UP: Duration = Duration::from_millis(100);
/// A stream with no pauses would never end.
const SHORTEST_AVERAGE: Duration = Duration::from_micros(100);

/// A Poisson process.
#[derive(Debug)]
pub(super) struct Stream {
    average: Duration,
    next: Duration,
}

impl Stream {
    pub(super) fn new(average: Duration, now: Duration, rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let average = average.max(SHORTEST_AVERAGE);
        Self { average, next: now + exponential(average, rng) }
    }

    pub(super) fn next(&self) -> Duration {
        self.next
    }

    /// Whether a moment has come, which is then over.
    pub(super) fn take_due(&mut self, now: Duration, rng: &mut (impl RngCore + CryptoRng)) -> bool {
        let is_due = self.next <= now;
        if is_due {
            self.next = self.next.max(now.saturating_sub(CATCH_UP)) + exponential(self.average, rng);
        }
        is_due
    }
}

/// A random time with an exponential distribution.
pub fn exponential(average: Duration, rng: &mut (impl RngCore + CryptoRng)) -> Duration {
    average.mul_f64(-rng.gen_range(f64::MIN_POSITIVE..1.0).ln())
}
