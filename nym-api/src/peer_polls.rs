//! When a signer polls the others, which announce nothing. What they have to tell mostly follows from work that this signer
//! sees too, so a short polling rate applies only while its own state changes.

use std::time::Duration;

use nym_io::backoff::Backoff;
use tokio::time::Instant;

/// The longest pause, unless the configured one is longer. It is the default of the polling rates.
pub(crate) const MAX_PAUSE: Duration = Duration::from_secs(30);

/// Pauses that double while a state of type `T` stays the same.
pub(crate) struct PeerPolls<T> {
    state: Option<T>,
    backoff: Backoff,
    due: Instant,
}

impl<T: PartialEq> PeerPolls<T> {
    pub(crate) fn new(first_pause: Duration) -> Self {
        Self { state: None, backoff: Backoff::new(first_pause, MAX_PAUSE), due: Instant::now() }
    }

    /// Whether to poll now. A state of `None` stands for unfinished work.
    pub(crate) fn take(&mut self, state: Option<T>) -> bool {
        if state.is_none() || state != self.state {
            self.backoff.reset();
        } else if Instant::now() < self.due {
            return false;
        }
        (self.state, self.due) = (state, Instant::now() + self.backoff.fail());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn polls_slow_down_to_the_default_rate_until_something_changes() {
        let (mut polls, mut seconds) = (PeerPolls::new(Duration::from_secs(1)), Vec::new());
        for second in 0..105 {
            if polls.take(Some(second >= 100)) {
                seconds.push(second);
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        assert_eq!(seconds, [0, 1, 3, 7, 15, 31, 61, 91, 100, 101, 103]);
        assert!(polls.take(None) && polls.take(None));
    }
}
