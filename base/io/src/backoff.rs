//! Delays between attempts.

use std::time::Duration;

/// `first`, doubled so many times, but at most `max`.
pub fn doubled(first: Duration, doublings: u32, max: Duration) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(doublings)).min(max)
}

/// Delays that double with each failure, up to a limit.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    failures: u32,
}

impl Backoff {
    /// Starts with the delay `first`.
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, failures: 0 }
    }

    /// Counts a failure, and returns the delay before the next attempt.
    pub fn fail(&mut self) -> Duration {
        let delay = doubled(self.first, self.failures, self.max);
        self.failures = self.failures.saturating_add(1);
        delay
    }

    /// Starts again with the first delay.
    pub fn reset(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_the_limit_and_start_again() {
        let mut backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(5));
        assert_eq!([(); 5].map(|()| backoff.fail().as_secs()), [1, 2, 4, 5, 5]);
        backoff.reset();
        assert_eq!(backoff.fail().as_secs(), 1);
        assert_eq!(doubled(Duration::MAX, u32::MAX, Duration::from_secs(5)).as_secs(), 5);
    }
}
