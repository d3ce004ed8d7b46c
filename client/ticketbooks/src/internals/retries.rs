//! Checks with the signers that have failed, and when they are repeated.
//!
//! A payment without attestations needs a check that is complete or has just failed. If each payment repeated a failed check, servers
//! could link the two by withholding their answers. Retries at random times therefore take its place.

use std::collections::HashMap;
use std::time::Duration;

use nym_ecash::{EcashDay, IssuedTicketBook};
use nym_io::backoff::doubled;
use nyxd_client::{Ledger, machine_time};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::key_of;
use crate::spent::{Checked, Checks, RETRY_AFTER};
use crate::store::BookKey;
use crate::{Apis, Buyer, Result, Store};

/// Between retries on which payments rely. It is below [`RETRY_AFTER`].
const MAX_URGENT_DELAY: Duration = Duration::from_secs(240);

/// Repeats the checks that have failed. Call it through [`retry_at_random_times`], and never because a payment is due.
///
/// # Errors
/// When the store fails.
pub async fn retry_check(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    let failed = &buyer.store.screening.failed.0;
    let spendable: Vec<_> = buyer.store.spendable(today).await?.iter().map(key_of).collect();
    failed.lock().retain(|key, check| match &check.external {
        Some((book, _)) => !book.expiration_date.is_expired(today),
        None => spendable.contains(key),
    });
    let retried = failed.lock().clone();
    if !retried.is_empty() {
        buyer.store.allow_retry().await;
        let books = retried.values().filter_map(|check| check.external.as_ref());
        let books: Vec<_> = books.map(|(book, end)| (book, *end)).collect();
        let is_complete = buyer.check(&books, None).await?.iter().all(Checked::is_complete);
        if !is_complete || !buyer.skip_spent_tickets(today).await?.is_complete {
            failed.lock().values_mut().for_each(|check| check.retried_at = Some(Timestamp::now()));
            return Ok(false);
        }
    }
    failed.lock().retain(|key, _| !retried.contains_key(key));
    Ok(!has_failed_check(&buyer.store))
}

/// Whether a check has failed, and none has succeeded since.
pub fn has_failed_check(store: &Store) -> bool {
    !store.screening.failed.0.lock().is_empty()
}

/// Repeats `attempt` until it returns true. The delays grow from at most 30 seconds to at most six hours, or to four minutes while
/// the store pays without attestations. The future does not keep the store open.
pub fn retry_at_random_times<A: Fn() -> F, F: Future<Output = bool>>(
    store: &Store,
    attempt: A,
) -> impl Future<Output = ()> + use<A, F> {
    let (screening, checks) = (store.screening.clone(), store.checks.clone());
    async move {
        let _turn = screening.retrying.lock().await;
        for failures in 0..u32::MAX {
            let mut delay = doubled(Duration::from_secs(30), failures, Duration::from_hours(6)).mul_f64(rand::random());
            while !delay.is_zero() {
                let step = delay.min(MAX_URGENT_DELAY.mul_f64(rand::random()));
                tokio::time::sleep(step).await;
                delay = if screening.failed.is_urgent(&checks) { Duration::ZERO } else { delay.saturating_sub(step) };
            }
            if attempt().await {
                return;
            }
        }
    }
}

/// The ticketbooks whose last check has failed.
#[derive(Debug, Default)]
pub(super) struct FailedChecks(Mutex<HashMap<BookKey, FailedCheck>>);

#[derive(Clone, Debug, Default)]
struct FailedCheck {
    /// A ticketbook in an application's own storage, with the end of its tickets.
    external: Option<(IssuedTicketBook, u64)>,
    /// The last failure while a gateway was reachable.
    at: Option<Timestamp>,
    /// The last failure of a retry, during which the machine may have been offline.
    retried_at: Option<Timestamp>,
    /// The index of the first ticket that was cleared for a payment without attestations.
    unattested_from: Option<u64>,
}

impl FailedChecks {
    /// Records a check that was made while a gateway was reachable.
    pub(super) fn record(&self, key: BookKey, is_complete: bool, external: Option<(IssuedTicketBook, u64)>) {
        let mut failed = self.0.lock();
        let earlier = failed.remove(&key).unwrap_or_default();
        if !is_complete {
            failed.insert(key, FailedCheck { external, at: Some(Timestamp::now()), ..earlier });
        }
    }

    pub(super) fn contains(&self, key: &BookKey) -> bool {
        self.0.lock().contains_key(key)
    }

    pub(super) fn contains_external(&self, key: &BookKey) -> bool {
        self.0.lock().get(key).is_some_and(|check| check.external.is_some())
    }

    /// Whether the ticket with this index may be spent without attestations and without a further check.
    pub(super) fn allows_payment(&self, key: &BookKey, index: u64, checks: &Checks) -> bool {
        let failed = self.0.lock();
        let Some(FailedCheck { at: Some(at), retried_at, unattested_from, .. }) = failed.get(key) else { return false };
        if !checks.has_lists() {
            true
        } else if unattested_from.is_some_and(|first| first.max(checks.listed_end(key)) < index) {
            at.is_recent() || retried_at.is_some_and(Timestamp::is_recent) || checks.is_running()
        } else {
            // Tickets are spent in order, so if another copy has spent any, it has spent this one.
            at.is_recent() && !checks.is_running()
        }
    }

    pub(super) fn begin_unattested(&self, key: &BookKey, index: u64) {
        if let Some(check) = self.0.lock().get_mut(key) {
            check.unattested_from.get_or_insert(index);
        }
    }

    /// Each ticketbook's next payment without attestations counts as its first.
    pub(super) fn end_unattested(&self) {
        self.0.lock().values_mut().for_each(|check| check.unattested_from = None);
    }

    /// No payment may rely on the failures so far.
    pub(super) fn expire(&self) {
        self.0.lock().values_mut().for_each(|check| check.at = None);
    }

    fn is_urgent(&self, checks: &Checks) -> bool {
        checks.has_lists() && self.0.lock().values().any(|check| check.unattested_from.is_some())
    }
}

/// The monotonic clock stops while a machine is suspended, and the wall clock can be set back, so both are read.
#[derive(Clone, Copy, Debug)]
struct Timestamp(Instant, i64);

impl Timestamp {
    fn now() -> Self {
        Self(Instant::now(), machine_time())
    }

    fn is_recent(self) -> bool {
        self.0.elapsed() < RETRY_AFTER && machine_time().abs_diff(self.1) < RETRY_AFTER.as_secs()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_before_a_suspension_is_not_recent() {
        assert!(Timestamp::now().is_recent() && !Timestamp(Instant::now(), machine_time() - 3600).is_recent());
    }
}
