//! The task that takes the steps, one after another, for as long as the service runs.

use std::time::Duration;

use nym_io::backoff::doubled;
use nyxd_client::Changes;

use super::CeremonyError;
use super::controller::{Controller, Pass};
use super::facts::Phase;
use crate::shutdown::Shutdown;

/// The longest pause while the chain does not answer.
const LONGEST_SILENCE: Duration = Duration::from_secs(60);

/// The shortest pauses between two looks at the chain.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// While a key generation runs.
    pub running: Duration,
    /// While none does.
    pub idle: Duration,
}

/// Takes part in key generations until the end of the service. A step that is under way then is dropped; the next start
/// finds out from the chain how far it came.
/// Changes of the DKG contract and the group wake it.
pub(crate) async fn run(mut controller: Controller, mut changes: Changes, pace: Pace, shutdown: Shutdown) {
    let mut complaints = Complaints::default();
    let mut failures = 0;
    let mut was_running = false;
    while !shutdown.is_triggered() {
        let pass = tokio::select! {
            pass = controller.pass() => pass,
            () = shutdown.triggered() => return,
        };
        let running = matches!(controller.phase(), Some(phase) if phase != Phase::InProgress && phase != Phase::WaitingInitialisation);
        if was_running && !running {
            nym_program::heap::trim();
        }
        was_running = running;
        let interval = if running { pace.running } else { pace.idle };
        let pause = match pass {
            Ok(Pass::Did(step)) => {
                tracing::info!(?step, "completed a key generation step");
                failures = 0;
                complaints.forget();
                Duration::ZERO
            }
            Ok(Pass::Failed(_, CeremonyError::Moved)) => Duration::ZERO,
            Ok(Pass::Failed(step, error)) => {
                failures = 0;
                // Whoever is late with a step that any may do is told so by the contract: nothing to worry about.
                if error.is_refusal() && step.is_for_any() {
                    tracing::debug!(?step, %error, "another signer was faster");
                } else {
                    complaints.tell(&format!("{step:?}: {error}"));
                }
                Duration::ZERO
            }
            Ok(Pass::Idle(turn)) => {
                failures = 0;
                if let Some(turn) = turn {
                    turn.min(interval)
                } else {
                    match controller.deadline() {
                        // Proposals expire, and votes are cast in the multisig.
                        _ if running => changes.wake_at_next_block(),
                        Some(deadline) => changes.wake_at(deadline),
                        None => {}
                    }
                    shutdown.wait(&mut changes, interval).await;
                    Duration::ZERO
                }
            }
            Err(CeremonyError::Moved) => Duration::ZERO,
            Err(error) => {
                complaints.tell(&error.to_string());
                failures += 1;
                doubled(interval, failures - 1, LONGEST_SILENCE.max(interval))
            }
        };
        if !pause.is_zero() && !shutdown.sleep(pause).await {
            return;
        }
    }
}

/// Keeps the log readable: the same complaint is written the first, second, fourth, eighth … time.
#[derive(Debug, Default)]
struct Complaints {
    last: String,
    times: u32,
}

impl Complaints {
    fn tell(&mut self, complaint: &str) {
        if self.last == complaint {
            self.times = self.times.saturating_add(1);
        } else {
            (self.last, self.times) = (complaint.to_owned(), 1);
        }
        if self.times.is_power_of_two() {
            tracing::warn!(times = self.times, "key generation: {complaint}");
        }
    }

    fn forget(&mut self) {
        self.last.clear();
        self.times = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::Complaints;

    #[test]
    fn the_same_complaint_is_counted_and_another_begins_anew() {
        let mut complaints = Complaints::default();
        for _ in 0..5 {
            complaints.tell("no answer");
        }
        assert_eq!(complaints.times, 5);
        complaints.tell("refused");
        assert_eq!(complaints.times, 1);
        complaints.forget();
        complaints.tell("refused");
        assert_eq!(complaints.times, 1);
    }
}
