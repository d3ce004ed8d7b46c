//! Random delays around a check with the signers (`docs/protocol/spent-tickets.md` §8).
//!
//! The check shows them this machine's address. They could link it to a query just before it, and to a payment just after it, or
//! to a registration at an exit of their own.

use std::cell::Cell;
use std::ops::RangeInclusive;
use std::time::Duration;

use nyxd_client::machine_time;
use rand::Rng as _;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::Client;
use crate::State;

/// Between a query or a failure and the check that it has made necessary.
const MAX_DELAY_BEFORE: Duration = Duration::from_secs(60);
/// Seconds between a check and the next query, registration or payment.
const DELAY_AFTER: RangeInclusive<i64> = 61..=120;
/// Seconds for the payment and the handshake that follow.
const RECOVERY_TIME: i64 = 30;

const NOTICE: &str = "the tickets need a check with the signers; waiting up to three minutes, so that they cannot link it to this tunnel";

/// The state of one run. The delay itself is stored with the sessions, so that a restart does not shorten it.
#[derive(Default)]
pub(super) struct Delays {
    /// Whether a tunnel has been up or queries were blocked, so that somebody else may have chosen the time of a check.
    pub(super) is_past_start: Cell<bool>,
    /// The delays that have ended.
    pub(super) count: Cell<u64>,
}

impl Client {
    /// Call it before the signers are contacted, and [`Self::finish_delay`] afterwards. Only at the start of a run has
    /// no server seen or chosen the time.
    pub(super) async fn begin_delay(&self, is_at_start: bool) {
        // After a purchase or a direct request for the node list, the user gets a warning instead.
        let is_linkable_anyway =
            !self.delays.is_past_start.get() && !self.is_delayed() && self.account.timing_warning().is_some();
        if is_linkable_anyway || self.account.is_development() {
            return;
        }
        tracing::warn!("{NOTICE}");
        self.sessions.borrow_mut().is_checking = true;
        self.store_sessions();
        self.show_delay(NOTICE);
        if !is_at_start {
            sleep(MAX_DELAY_BEFORE.mul_f64(rand::random())).await;
        }
    }

    /// Waits after a check that was made without [`Self::begin_delay`].
    pub(crate) async fn delay_after_check(&self) {
        self.delays.is_past_start.set(true);
        self.begin_delay(true).await;
        self.finish_delay().await;
    }

    /// Starts the delay after a check, also after one that a failure or a restart has interrupted.
    pub(super) fn end_check(&self) {
        if std::mem::take(&mut self.sessions.borrow_mut().is_checking) {
            self.sessions.borrow_mut().delay_end = Some(machine_time() + OsRng.gen_range(DELAY_AFTER));
            self.store_sessions();
        }
    }

    /// Returns when the gateways may be contacted again.
    pub(crate) async fn finish_delay(&self) {
        self.end_check();
        if let Some(seconds @ 1..) = self.remaining_delay() {
            let outcome = if self.account.has_failed_check() {
                "too few signers have responded"
            } else {
                "the signers were contacted"
            };
            self.show_delay(&format!(
                "{outcome}; waiting up to {seconds} s, so that they cannot link the check of the tickets to this tunnel"
            ));
            // The fraction of a second would otherwise be that of the check.
            sleep(Duration::from_secs(seconds.unsigned_abs()) + Duration::from_secs_f64(rand::random())).await;
            self.delays.count.update(|count| count + 1);
            self.status.send_modify(|status| status.state = self.machine.borrow().state().clone());
        }
    }

    /// Whether a gateway may be waiting for a delayed payment.
    pub(crate) fn is_delayed(&self) -> bool {
        self.sessions.borrow().is_checking || self.remaining_delay().is_some_and(|seconds| seconds > -RECOVERY_TIME)
    }

    /// A clock that was far ahead does not delay the client for that long.
    fn remaining_delay(&self) -> Option<i64> {
        let seconds = self.sessions.borrow().delay_end?.saturating_sub(machine_time());
        (seconds <= 2 * DELAY_AFTER.end()).then_some(seconds)
    }

    fn show_delay(&self, notice: &str) {
        self.status.send_if_modified(|status| {
            match status.state {
                State::Connecting { .. } | State::Waiting { .. } => {
                    status.state = State::Waiting { reason: notice.to_owned() }
                }
                State::Connected { .. } => {
                    // A hop that needs no payment replaces it at once.
                    for hop in status.entry.iter_mut().chain(&mut status.exit) {
                        hop.warning = Some(notice.to_owned());
                    }
                }
                _ => return false,
            }
            true
        });
    }
}
