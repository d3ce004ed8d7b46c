//! Querying the entry about each ticket before it is spent (`docs/protocol/spent-tickets.md` §8).
//!
//! The exit is not queried: by calling a ticket spent, it could make this client contact the signers.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use nym_ecash::TicketType::V1MixnetEntry;
use nym_program::Exit;
use nym_ticketbooks::internals::{
    ScreeningError, TicketQuery, TicketStatus, is_checking, note_refusal, take_query_outcome,
};
use nym_topology::internals::EntryGateway;
use nyxd_client::machine_time;
use tokio::sync::Mutex;
use tokio::time::sleep;

use super::Client;
use super::failures::Failures;
use crate::gateways::{Gateway, Listed};
use crate::sessions::QueriedTicket;
use crate::{Error, Kind, Result, ticket_type};

/// Unconfirmed reports of a spent ticket in a row after which an entry counts as failed. Each causes a check and a delay.
const MAX_FALSE_REPORTS: usize = 2;
/// Seconds for which it is then not queried.
const FALSE_REPORT_LIFETIME: u64 = 600;
/// Seconds for which a ticket whose screening was delayed needs no second query.
const RESULT_LIFETIME: u64 = 60;
/// For the state of the checks.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) const NO_ANSWER: &str = "does not answer a query about the next ticket on its port for clients";

/// The state of the queries in one run.
#[derive(Default)]
pub(super) struct Screening {
    /// The identity of the current entry, or zeros before the first.
    identity: Cell<[u8; 32]>,
    /// Its routes, unless it takes no queries.
    entry: RefCell<Option<EntryGateway>>,
    failures: RefCell<Failures>,
    /// This attempt makes no queries, because the network seems to block them.
    is_blocked: Cell<bool>,
    /// The entries that have sent a token.
    with_queries: RefCell<BTreeSet<[u8; 32]>>,
    /// An entry was replaced for its unconfirmed reports, and no ticket has been cleared since.
    has_replaced_reporter: Cell<bool>,
    /// The number of the current entry's unconfirmed reports in a row, and the Unix time of the last.
    false_reports: Cell<(usize, i64)>,
    /// For each hop, the result and the Unix time of a screening that was delayed.
    unused_results: RefCell<[Option<(bool, i64)>; 2]>,
    /// One hop's query must not fall into the delay around the other's check.
    turn: Mutex<()>,
}

/// The result of a request for a token.
struct Probe {
    http: Option<EntryGateway>,
    /// `None` if the entry has not responded.
    takes_queries: Option<bool>,
}

impl Client {
    /// Reads the signers' lists if the store is a copy or the entry cannot be queried. It does so even if no ticket is due, because
    /// the delay would otherwise hold up a top-up.
    pub(super) async fn prepare_screening(&self, entry: &Listed, by_bridge: bool) -> Result<()> {
        let probe = self.probe(entry, by_bridge).await;
        self.use_entry(entry.gateway.key, probe).await
    }

    async fn probe(&self, entry: &Listed, by_bridge: bool) -> Probe {
        let (screening, key) = (&self.screening, entry.gateway.key);
        let Some(http) = entry.http(by_bridge) else { return Probe { http: None, takes_queries: Some(false) } };
        if screening.with_queries.borrow().contains(&key) {
            http.expect_queries();
        }
        let takes_queries = http.takes_queries().await;
        if let Some(takes_queries) = takes_queries {
            screening.failures.borrow_mut().note_response(by_bridge && self.settings.borrow().legacy, machine_time());
            screening.with_queries.borrow_mut().extend(takes_queries.then_some(key));
        }
        Probe { http: Some(http), takes_queries }
    }

    async fn use_entry(&self, key: [u8; 32], Probe { http, takes_queries }: Probe) -> Result<()> {
        let screening = &self.screening;
        let is_first = screening.identity.get() == [0; 32] && screening.failures.borrow().is_empty();
        // An export makes a single attempt.
        let is_blocked =
            screening.failures.borrow().are_local(machine_time()) || self.exports && takes_queries.is_none();
        let has_response = takes_queries.is_some();
        // Until a check succeeds, each payment would otherwise fail at three more entries.
        let stays_blocked =
            self.are_queries_blocked() && takes_queries != Some(true) && self.account.has_failed_check();
        screening.is_blocked.set(is_blocked || stays_blocked);
        let takes_queries = takes_queries != Some(false) && !self.are_queries_blocked();
        if screening.identity.replace(key) != key {
            let (reports, _) = screening.false_reports.take();
            screening.has_replaced_reporter.update(|before| before || reports >= MAX_FALSE_REPORTS);
            screening.unused_results.take();
        }
        screening.entry.replace(http.filter(|_| takes_queries));
        if is_blocked {
            tracing::warn!(
                "this network seems to block queries about tickets; relying on a check with the signers instead"
            );
            self.delays.is_past_start.set(true);
            screening.failures.take();
        }
        // Without a response, the machine may be offline, and a payment would then rely on the failed check.
        if is_blocked || has_response {
            self.account.skip_spent(takes_queries, async || self.begin_delay(is_first).await).await?;
        }
        Ok(())
    }

    /// [`Self::prepare_screening`] for a mixnet client. That screens its own tickets, so this is needed only after failed queries.
    pub(crate) async fn prepare_mixnet_screening(&self, entry: &Listed, by_bridge: bool) -> Result<()> {
        let has_failed = !self.screening.failures.borrow().is_empty() || self.are_queries_blocked();
        let has_response = self.screening.failures.borrow().has_response();
        // No payment may be due for a while, and a flood at that time must not pass for a blocked network.
        if has_failed || !has_response && self.account.left(V1MixnetEntry).await? > 0 {
            let probe = Box::pin(self.probe(entry, by_bridge)).await;
            if has_failed || self.exports && probe.takes_queries.is_none() {
                Box::pin(self.use_entry(entry.gateway.key, probe)).await?;
            }
        }
        Ok(())
    }

    pub(crate) fn are_queries_blocked(&self) -> bool {
        self.screening.is_blocked.get()
    }

    /// Records the outcome of a mixnet client's last query, and returns whether it went unanswered.
    pub(crate) fn note_mixnet_query(&self, entry: &Gateway, precedes_hops: bool) -> bool {
        let was_answered = take_query_outcome(&self.account.store);
        match was_answered {
            Some(false) => self.note_no_answer(entry.key, true),
            Some(true) => self.screening.failures.borrow_mut().note_answer(precedes_hops, machine_time()),
            None => {}
        }
        was_answered == Some(false)
    }

    pub(crate) fn note_answer(&self) {
        self.screening.failures.borrow_mut().note_answer(false, machine_time());
    }

    fn note_no_answer(&self, entry: [u8; 32], is_of_mixnet: bool) {
        let mut failures = self.screening.failures.borrow_mut();
        failures.add(entry, is_of_mixnet, machine_time());
        if !failures.has_response() {
            self.extend_wait();
        }
    }

    /// Checks the ticket of the next payment to this gateway. Returns false if it may have been spent before.
    ///
    /// `None` after a delay: the caller must make sure that the gateway is still there, and call this again.
    pub(crate) async fn screen(&self, kind: Kind, gateway: &Gateway) -> Result<Option<bool>> {
        let (screening, delays) = (&self.screening, self.delays.count.get());
        let _turn = screening.turn.lock().await;
        let earlier = screening.unused_results.borrow_mut()[kind as usize].take();
        let earlier = earlier.filter(|(_, at)| machine_time().abs_diff(*at) < RESULT_LIFETIME);
        self.finish_delay().await;
        if let Some((is_checked, _)) = earlier {
            return Ok((self.delays.count.get() == delays).then_some(is_checked));
        }
        self.ensure_few_false_reports()?;
        // First, because the query must not name an imported ticket that is then skipped.
        Box::pin(self.account.skip_spent(true, async || self.begin_delay(false).await)).await?;
        self.finish_delay().await;
        let outcome = Box::pin(self.query_entry(kind, gateway)).await;
        self.ensure_few_false_reports()?;
        if self.delays.count.get() == delays {
            return outcome.map(Some);
        }
        screening.unused_results.borrow_mut()[kind as usize] = Some((outcome?, machine_time()));
        Ok(None)
    }

    /// A gateway has refused an unchecked ticket as spent, or has revoked its bandwidth.
    pub(crate) async fn note_refusal(&self) -> Result<()> {
        self.screening.unused_results.take();
        Ok(note_refusal(&self.account.store).await?)
    }

    pub(crate) fn begin_hold(&self) {
        if !std::mem::replace(&mut self.sessions.borrow_mut().is_held, true) {
            self.store_sessions();
        }
    }

    /// Whether the retry for which payments were waiting has succeeded. After a restart that is unknown, and is assumed.
    pub(super) fn is_hold_over(&self) -> bool {
        self.sessions.borrow().is_held && !self.account.has_failed_check()
    }

    /// Returns whether a hold was over. The caller stores the sessions together with the delay.
    pub(super) fn end_hold(&self) -> bool {
        let is_over = self.is_hold_over();
        if is_over {
            self.sessions.borrow_mut().is_held = false;
            // The reports may have been right.
            self.screening.false_reports.take();
        }
        is_over
    }

    fn ensure_few_false_reports(&self) -> Result<()> {
        let (count, last) = self.screening.false_reports.get();
        if count < MAX_FALSE_REPORTS {
            Ok(())
        } else if machine_time().abs_diff(last) >= FALSE_REPORT_LIFETIME {
            self.screening.false_reports.take();
            Ok(())
        } else if self.screening.has_replaced_reporter.get() && self.account.has_failed_check() {
            // They are probably right, and each further entry would see this machine's address.
            Err(Error::NoGateway("two entries report the next ticket as spent, and the signers are unreachable".into()))
        } else if self.account.has_failed_check() {
            Err(self.entry_fault("reports tickets as spent, and the signers are unreachable"))
        } else {
            Err(self.entry_fault("reports tickets as spent, and the signers do not confirm that"))
        }
    }

    pub(crate) fn entry_fault(&self, reason: &str) -> Error {
        let identity = bs58::encode(self.screening.identity.get()).into_string();
        Error::Gateway { kind: Kind::Entry, identity, reason: reason.to_owned() }
    }

    async fn query_entry(&self, kind: Kind, gateway: &Gateway) -> Result<bool> {
        if kind == Kind::Exit {
            self.skip_queried_ticket(|queried| queried.entry != self.screening.identity.get()).await?;
        }
        let (screening, mut answer, mut left) = (&self.screening, None, None);
        let (entry, local_error) = (screening.entry.borrow().clone(), Cell::new(None));
        let query = async |ticket: TicketQuery| {
            let Some(entry) = &entry else { return TicketStatus::Unknown };
            // Only one ticket is on record, and an imported ticketbook may have moved to the front.
            if kind == Kind::Exit
                && let Err(error) = self.skip_queried_ticket(|queried| queried.serial != ticket.serial).await
            {
                local_error.set(Some(error));
                return TicketStatus::Unanswered;
            }
            let may_send = || {
                kind == Kind::Entry || self.record_query(ticket).map_err(|error| local_error.set(Some(error))).is_ok()
            };
            let status = entry.ticket_status_with(ticket, may_send).await;
            if status == TicketStatus::Spent {
                left = self.account.left(ticket_type(kind)).await.ok();
            }
            answer.insert(status).clone()
        };
        let before_check = async || {
            self.sessions.borrow_mut().is_held = false;
            self.begin_delay(false).await;
        };
        let today = self.account.today().await?;
        let outcome = Box::pin(self.account.screen((kind, gateway.key), today, query, before_check)).await;
        if matches!(outcome, Err(ScreeningError::Held)) {
            self.begin_hold();
        }
        let outcome = outcome.map_err(|error| match error {
            ScreeningError::Store(error) => error.into(),
            error => Error::because(Exit::Node, error),
        });
        self.finish_delay().await;
        local_error.take().map_or(Ok(()), Err)?;
        match answer {
            Some(TicketStatus::Unanswered) if outcome.is_err() => {
                self.note_no_answer(screening.identity.get(), false);
                return Err(self.entry_fault(NO_ANSWER));
            }
            Some(TicketStatus::Unknown | TicketStatus::Unanswered) => return outcome.and(Ok(false)),
            Some(status) => {
                self.note_answer();
                let is_false =
                    status == TicketStatus::Spent && Some(self.account.left(ticket_type(kind)).await?) == left;
                screening.with_queries.borrow_mut().insert(screening.identity.get());
                screening.has_replaced_reporter.update(|before| before && is_false);
                screening.false_reports.update(|(count, _)| (if is_false { count + 1 } else { 0 }, machine_time()));
            }
            None => {}
        }
        outcome
    }

    /// For a timeout around a mixnet client's payment. The time of a check does not count, because a cancelled one starts again.
    pub(crate) async fn sleep_outside_checks(&self, duration: Duration) {
        let mut elapsed = Duration::ZERO;
        while elapsed < duration {
            sleep(POLL_INTERVAL).await;
            if is_checking(&self.account.store) {
                self.extend_wait();
            } else {
                elapsed += POLL_INTERVAL;
            }
        }
    }

    /// Restarts the timeout of `connect --wait`.
    fn extend_wait(&self) {
        self.sessions.borrow_mut().last_extension = Some(machine_time());
        self.store_sessions();
    }

    /// Retries failed checks, those of mixnet clients too.
    pub(crate) async fn complete_checks(&self) -> Infallible {
        loop {
            sleep(POLL_INTERVAL).await;
            if self.account.has_failed_check() {
                self.account.retry_check().await;
            }
        }
    }

    /// Saves that the entry is about to see this exit ticket's serial number.
    fn record_query(&self, ticket: TicketQuery) -> Result<()> {
        let queried = QueriedTicket { serial: ticket.serial.to_vec(), entry: self.screening.identity.get() };
        let mut sessions = self.sessions.borrow_mut();
        let before = sessions.queried.replace(queried);
        if before == sessions.queried {
            return Ok(());
        }
        sessions.store(&self.account.home).inspect_err(|_| sessions.queried = before)
    }

    /// An entry that has seen an exit ticket's serial number could recognise this client behind the next entry. The ticket counts
    /// as paid, so [`Self::may_pay`] limits the loss.
    async fn skip_queried_ticket(&self, is_due: impl FnOnce(&QueriedTicket) -> bool) -> Result<()> {
        let queried = self.sessions.borrow().queried.clone().filter(is_due);
        if let Some(QueriedTicket { serial, .. }) = queried
            && self.account.skip_ticket(&serial).await?
        {
            tracing::warn!("skipping an exit ticket whose serial number an entry has seen");
            self.paid[Kind::Exit as usize].update(|paid| paid + 1);
        }
        Ok(())
    }
}
