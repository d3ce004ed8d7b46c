//! Querying the entry about each ticket before it is spent (`docs/protocol/spent-tickets.md` §8).
//!
//! The exit is not queried: by calling a ticket spent, it could make this client contact the signers.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use nym_ticketbooks::internals::{TicketQuery, TicketStatus, retry_at_random_times};
use nym_topology::internals::EntryGateway;
use nyxd_client::machine_time;
use tokio::sync::Notify;

use super::Client;
use crate::gateways::{Gateway, Listed};
use crate::sessions::QueriedTicket;
use crate::{Error, Kind, Result};

/// Failed payments in a row after which the client may stop relying on queries.
const MAX_UNANSWERED: usize = 3;
/// Seconds for which an entry's response shows that this machine's network does not block the port for clients.
const RESPONSE_LIFETIME: u64 = 3600;
/// Between the direct request that is then needed and the payment. As much again is added at random.
const MIN_PAYMENT_DELAY: Duration = Duration::from_secs(61);

/// The state of the queries in one run.
#[derive(Default)]
pub(super) struct Screening {
    /// The identity of the current entry.
    identity: Cell<[u8; 32]>,
    /// Its routes, unless it takes no queries.
    entry: RefCell<Option<EntryGateway>>,
    failures: RefCell<Failures>,
    /// The store may be a copy that the signers' lists have not confirmed.
    unchecked: Notify,
}

/// The payments that have failed in a row for lack of an answer.
#[derive(Default)]
struct Failures {
    count: usize,
    /// Those of them at another entry than the one before. Each may cost an exit ticket.
    changes: usize,
    last_entry: Option<[u8; 32]>,
    /// When any entry last responded on its port for clients, in Unix seconds.
    last_response: Option<i64>,
}

impl Failures {
    fn add(&mut self, entry: [u8; 32], now: i64) {
        // Nothing is sent there between payments, so the port counts as open until the first failure.
        if self.count == 0 {
            self.last_response = self.last_response.and(Some(now));
        }
        self.count += 1;
        self.changes += usize::from(self.last_entry.replace(entry) != Some(entry));
    }

    /// Whether the cause seems to be this machine's network. A flood of one entry must not lead to a direct request.
    fn are_local(&self, now: i64) -> bool {
        let has_response = self.last_response.is_some_and(|at| now.abs_diff(at) < RESPONSE_LIFETIME);
        self.changes >= MAX_UNANSWERED || self.count >= MAX_UNANSWERED && !has_response
    }
}

impl Client {
    /// Reads the signers' lists if the store is a copy or the entry cannot be queried. It does so even if no ticket is due, because
    /// signers could link a request just before a top-up to that ticket.
    pub(super) async fn prepare_screening(&self, entry: &Listed, by_bridge: bool) -> Result<()> {
        let (screening, http) = (&self.screening, entry.http(by_bridge));
        let takes_queries = match &http {
            Some(http) => http
                .takes_queries()
                .await
                .inspect(|_| screening.failures.borrow_mut().last_response = Some(machine_time())),
            None => Some(false),
        };
        // An export makes a single attempt.
        let is_blocked =
            screening.failures.borrow().are_local(machine_time()) || self.exports && takes_queries.is_none();
        let takes_queries = takes_queries != Some(false) && !is_blocked;
        screening.identity.set(entry.gateway.key);
        screening.entry.replace(http.filter(|_| takes_queries));
        if !self.account.skip_spent(takes_queries).await? && takes_queries {
            screening.unchecked.notify_one();
        }
        if is_blocked && self.account.timing_warning().is_some() {
            tracing::warn!(
                "no entry answers queries about tickets, so the signers were contacted: waiting one to two minutes before paying"
            );
            tokio::time::sleep(MIN_PAYMENT_DELAY.mul_f64(1.0 + rand::random::<f64>())).await;
        }
        if is_blocked {
            screening.failures.take();
        }
        Ok(())
    }

    /// Checks the ticket of the next payment to this gateway. Returns false if it may have been spent before.
    pub(crate) async fn screen(&self, kind: Kind, gateway: &Gateway) -> Result<bool> {
        if kind == Kind::Exit {
            self.skip_ticket_of_other_entry().await?;
        }
        let (screening, mut answer) = (&self.screening, None);
        let entry = screening.entry.borrow().clone();
        let query = async |ticket: TicketQuery| {
            let Some(entry) = &entry else { return TicketStatus::Unknown };
            let record = || {
                if kind == Kind::Exit {
                    let queried = QueriedTicket { serial: ticket.serial.to_vec(), entry: screening.identity.get() };
                    self.sessions.borrow_mut().queried = Some(queried);
                    self.store_sessions();
                }
            };
            answer.insert(entry.ticket_status_with(ticket, record).await).clone()
        };
        let is_checked = match (Box::pin(self.account.screen(kind, gateway.key, query)).await, &entry) {
            (Err(_), Some(entry)) if answer == Some(TicketStatus::Unanswered) => {
                screening.failures.borrow_mut().add(screening.identity.get(), machine_time());
                let reason = "does not answer a query about the next ticket on its port for clients".to_owned();
                return Err(Error::Gateway { kind: Kind::Entry, identity: entry.identity(), reason });
            }
            (outcome, _) => outcome? && !matches!(answer, Some(TicketStatus::Unknown | TicketStatus::Unanswered)),
        };
        if matches!(answer, Some(TicketStatus::Spent | TicketStatus::Unspent(_))) {
            screening.failures.replace(Failures { last_response: Some(machine_time()), ..Failures::default() });
        }
        if !is_checked && entry.is_some() {
            screening.unchecked.notify_one();
        }
        Ok(is_checked)
    }

    /// Retries failed checks. It never ends.
    pub(super) async fn complete_checks(&self) {
        loop {
            self.screening.unchecked.notified().await;
            retry_at_random_times(|| self.account.retry_check()).await;
        }
    }

    /// An entry that has seen an exit ticket's serial number could recognise this client behind the next entry. The ticket counts
    /// as paid, so [`Self::may_pay`] limits the loss.
    async fn skip_ticket_of_other_entry(&self) -> Result<()> {
        let queried = self.sessions.borrow().queried.clone();
        if let Some(QueriedTicket { serial, entry }) = queried
            && entry != self.screening.identity.get()
            && self.account.skip_ticket(&serial).await?
        {
            tracing::warn!("skipping an exit ticket whose serial number the previous entry has seen");
            self.paid[Kind::Exit as usize].update(|paid| paid + 1);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_entry_that_has_responded_causes_no_direct_request_for_an_hour() {
        let mut failures = Failures { last_response: Some(-86_400), ..Failures::default() };
        (0..100).for_each(|now| failures.add([1; 32], now));
        failures.add([2; 32], 100);
        assert!(!failures.are_local(3599) && failures.are_local(3600));
        failures.add([1; 32], 100);
        assert!(failures.are_local(100));
    }
}
