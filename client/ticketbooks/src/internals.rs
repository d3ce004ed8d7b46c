//! For this project's programs alone. These items may change in any release.
//!
//! Before a payment, a client queries its gateway about the ticket. It reads the signers' lists only if the store is a copy, if the
//! gateway calls the ticket spent, or if a ticketbook's first tickets in a run get no attestations (`docs/protocol/spent-tickets.md` §8).

mod retries;

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

pub use nym_api_requests::attestations::{TicketQuery, TicketStatus};
use nym_ecash::{EcashDay, IssuedTicketBook, SerialNumber, TicketType};
use nyxd_client::Ledger;
use parking_lot::Mutex;
use retries::FailedChecks;
pub use retries::{has_failed_check, retry_at_random_times, retry_check};

use crate::spent::Checked;
use crate::store::{BookKey, HeldTicketbook, book_key};
use crate::{Apis, Buyer, Result, Store, TicketbookError};

/// Tickets of each ticketbook that need attestations in a run. One is too few, because a store may be rolled back to tickets that
/// never reached the signers. Clients give up after losing three in a row.
const ATTESTED_TICKETS: u64 = 4;

/// Why a ticket is not cleared for a payment.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ScreeningError {
    /// Spending the ticket could reveal the buyer, and skipping it would let a gateway destroy ticketbooks.
    #[error(
        "a gateway has reported a ticket as spent, and the signers are unreachable; payments resume when they respond \
         (see docs/protocol/spent-tickets.md)"
    )]
    Held,
    /// A direct request instead would show the client's address at a time that an attacker has chosen.
    #[error("the gateway does not answer a query about the next ticket: try again later")]
    Unanswered,
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] TicketbookError),
}

/// What gateways have answered since the store was opened.
#[derive(Debug, Default)]
pub(crate) struct Screening {
    /// For each ticketbook, the index from which on a gateway's answer suffices.
    trusted_from: Mutex<HashMap<BookKey, u64>>,
    /// Tickets that a gateway has called spent, until the signers have decided. A lack of an answer does not clear them.
    suspects: Mutex<HashSet<SerialNumber>>,
    failed: FailedChecks,
    /// A gateway has called a ticket spent. This stands for the marks of an application's own storage, which has no stamps.
    has_report: AtomicBool,
    /// For [`take_query_outcome`].
    was_answered: Mutex<Option<bool>>,
    /// Held by [`check_if_copied`], so that concurrent payments share one check.
    copy_check: tokio::sync::Mutex<()>,
    /// Held by [`retry_at_random_times`], so that several clients of the store do not multiply the retries.
    retrying: tokio::sync::Mutex<()>,
}

impl Screening {
    /// Another copy of the store may have been used.
    pub(crate) fn reset(&self) {
        self.trusted_from.lock().clear();
        self.failed.expire();
    }
}

/// Queries a gateway about the ticket that the next [`Store::payment`] would reveal for the first time, and skips spent tickets if
/// need be. Returns false if the ticketbook's check with the signers has failed.
///
/// # Errors
/// When the store fails, or a query with a challenge is not answered. The payment is held while the signers are unreachable if the
/// gateway calls the ticket spent, and after [`note_refusal`].
pub async fn screen(
    buyer: &Buyer<impl Ledger, impl Apis>,
    wanted: (TicketType, &[u8; 32]),
    today: EcashDay,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
) -> Result<bool, ScreeningError> {
    check_if_copied(buyer, today, async || {}).await?;
    screen_with(buyer, wanted, today, query, async || {}).await
}

/// The same for a caller that has just called [`check_if_copied`]. The signers are contacted only after `before_check` has run.
///
/// # Errors
/// As [`screen`].
pub async fn screen_with(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (ticket_type, provider): (TicketType, &[u8; 32]),
    today: EcashDay,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
    before_check: impl AsyncFnOnce(),
) -> Result<bool, ScreeningError> {
    let Some(held) = next_book(&buyer.store, ticket_type, provider, today).await? else {
        return Ok(true);
    };
    let check = async || check_store(buyer, today, before_check).await;
    let next = confirm(&buyer.store, &held.book, held.used..held.total, query, check).await?;
    // A retry may have read the lists, and not have skipped the tickets yet.
    if next > held.used {
        let books = buyer.store.spendable(today).await?;
        let results = books.iter().filter_map(|held| Some((held, buyer.store.checks.result(&key_of(held))?))).collect();
        buyer.store.skip_listed(results).await?;
    }
    let key = key_of(&held);
    Ok(is_checked(&buyer.store, &key) || !buyer.store.screening.failed.contains(&key))
}

/// The same for a ticketbook that is kept elsewhere. Returns whether its next ticket has to be skipped.
///
/// # Errors
/// As [`screen`].
pub async fn screen_book(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (book, end): (&IssuedTicketBook, u64),
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
) -> Result<bool, ScreeningError> {
    let check = async || {
        buyer.store.allow_retry().await;
        let is_complete = buyer.check(&[(book, end)], None).await?.iter().all(Checked::is_complete);
        buyer.store.screening.failed.record(book_key(book, end), is_complete, Some((book.clone(), end)));
        Ok(is_complete)
    };
    Ok(confirm(&buyer.store, book, book.spent_tickets..end, query, check).await? > book.spent_tickets)
}

/// Skips spent tickets if the store was copied or restored, or has an imported ticketbook. No gateway is trusted with that.
/// If the signers do not answer, the caller uses [`retry_check`].
///
/// # Errors
/// When the store fails.
pub async fn check_if_copied(
    buyer: &Buyer<impl Ledger, impl Apis>,
    today: EcashDay,
    before_check: impl AsyncFnOnce(),
) -> Result<()> {
    let Screening { failed, copy_check, .. } = &*buyer.store.screening;
    let (_turn, mut books) = (copy_check.lock().await, buyer.store.spendable(today).await?);
    books.retain(|held| !failed.contains(&key_of(held)));
    if !buyer.store.are_stamped(&books).await? {
        check_store(buyer, today, before_check).await?;
    }
    Ok(())
}

/// The same for a client whose gateway takes no queries. It checks each ticketbook once in a run.
///
/// # Errors
/// When the store fails.
pub async fn check_once(
    buyer: &Buyer<impl Ledger, impl Apis>,
    today: EcashDay,
    before_check: impl AsyncFnOnce(),
) -> Result<()> {
    let store = &buyer.store;
    let is_due = |key: BookKey| !is_checked(store, &key) && !store.screening.failed.contains(&key);
    if store.spendable(today).await?.iter().map(key_of).any(is_due) {
        check_store(buyer, today, before_check).await?;
    }
    Ok(())
}

/// A gateway has called a ticket spent. The next tickets of imported or copied ticketbooks are then probably spent too, so their
/// payments no longer rely on a failed check. Other ticketbooks are exempt, or one gateway could stop any client that cannot reach
/// the signers.
///
/// # Errors
/// When the store fails.
pub async fn note_refusal(store: &Store) -> Result<()> {
    if store.checks.has_lists() {
        store.screening.has_report.store(true, Ordering::Relaxed);
        store.mark_copies_outdated().await?;
    }
    Ok(())
}

/// For a caller that queries no gateway, after [`Buyer::skip_spent_tickets`].
///
/// # Errors
/// When the store fails, or the next payment is held after [`note_refusal`].
pub async fn ensure_not_held(
    store: &Store,
    (ticket_type, provider): (TicketType, &[u8; 32]),
    today: EcashDay,
) -> Result<(), ScreeningError> {
    match next_book(store, ticket_type, provider, today).await? {
        Some(next) if is_outdated(store, &next.book, next.total).await? => Err(ScreeningError::Held),
        _ => Ok(()),
    }
}

/// Whether the ticketbook, whose tickets end before `end`, needs attestations or a complete check after [`note_refusal`].
///
/// # Errors
/// When the store fails.
pub async fn is_outdated(store: &Store, book: &IssuedTicketBook, end: u64) -> Result<bool> {
    let (key, Screening { failed, has_report, .. }) = (book_key(book, end), &*store.screening);
    if is_checked(store, &key) || !store.checks.has_lists() {
        return Ok(false);
    }
    Ok(has_report.load(Ordering::Relaxed) && failed.contains_external(&key) || store.is_outdated(book).await?)
}

/// Whether the gateway has answered the last query since the previous call. `None` if it has not, but no payment is stopped by that.
pub fn take_query_outcome(store: &Store) -> Option<bool> {
    store.screening.was_answered.lock().take()
}

/// Whether the signers' lists are being read, which can hold up a payment for minutes.
pub fn is_checking(store: &Store) -> bool {
    store.checks.is_running()
}

/// The number of checks that have begun since the store was opened.
pub fn check_count(store: &Store) -> u64 {
    store.checks.count.load(Ordering::Relaxed)
}

/// Gives up a ticket that must not be spent any more. Returns false if it is not the next one of any ticketbook.
///
/// # Errors
/// When the store fails.
pub async fn skip_ticket(store: &Store, serial: &[u8], today: EcashDay) -> Result<bool> {
    for held in store.spendable(today).await? {
        if held.book.wallet().serial_number(held.used)? == serial {
            store.screening.failed.end_unattested();
            return store.skip_to(held.id, held.used + 1).await;
        }
    }
    Ok(false)
}

/// Queries the gateway about the first of `tickets`, and runs the signers' `check` if its answer does not suffice. Returns the index
/// after the last ticket that the signers are known to list.
async fn confirm(
    store: &Store,
    book: &IssuedTicketBook,
    tickets: Range<u64>,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
    check: impl AsyncFnOnce() -> Result<bool>,
) -> Result<u64, ScreeningError> {
    let (serial, epoch_id) =
        (book.wallet().serial_number(tickets.start).map_err(TicketbookError::from)?, book.epoch_id);
    let (key, Screening { trusted_from, suspects, failed, was_answered, .. }) =
        (book_key(book, tickets.end), &*store.screening);
    let is_trusted = trusted_from.lock().get(&key).is_some_and(|from| tickets.start >= *from);
    let is_trusted = is_trusted && !is_outdated(store, book, tickets.end).await?;
    let challenge = (!is_checked(store, &key) && !is_trusted).then(rand::random);
    // The caller's timeout may end the query.
    *was_answered.lock() = challenge.and(Some(false));
    let mut status = query(TicketQuery { serial, epoch_id, challenge }).await;
    if status != TicketStatus::Unanswered {
        *was_answered.lock() = (status != TicketStatus::Unknown).then_some(true);
    }
    if !matches!(status, TicketStatus::Unspent(_)) && suspects.lock().contains(&serial) {
        status = TicketStatus::Spent;
    }
    match (status, challenge) {
        (TicketStatus::Spent, _) => {
            suspects.lock().insert(serial);
            note_refusal(store).await?;
            store.reset_spent_check().await;
            // Signers without lists never decide, so the ticketbook would be blocked for good.
            if !check().await? && store.checks.has_lists() {
                return Err(ScreeningError::Held);
            }
            suspects.lock().remove(&serial);
        }
        (_, None) => {}
        (TicketStatus::Unanswered, _) => return Err(ScreeningError::Unanswered),
        (status, Some(challenge)) => {
            let attests = |signer: &[u8]| {
                let TicketStatus::Unspent(attestations) = &status else { return false };
                let attestation = attestations.iter().find(|attestation| attestation.signer == signer);
                attestation.is_some_and(|attestation| attestation.is_valid(&serial, &challenge))
            };
            if store.is_quorum(epoch_id, attests).await? {
                trusted_from.lock().entry(key).or_insert(tickets.start + ATTESTED_TICKETS);
                failed.end_unattested();
            } else {
                if !failed.allows_payment(&key, tickets.start, &store.checks) {
                    check().await?;
                }
                failed.begin_unattested(&key, tickets.start);
                if is_outdated(store, book, tickets.end).await? {
                    return Err(ScreeningError::Held);
                }
            }
        }
    }
    Ok(store.checks.listed_end(&key))
}

/// Reads the signers' lists while a payment waits.
async fn check_store(
    buyer: &Buyer<impl Ledger, impl Apis>,
    today: EcashDay,
    before_check: impl AsyncFnOnce(),
) -> Result<bool> {
    let (store, books) = (&buyer.store, buyer.store.spendable(today).await?);
    if !books.iter().all(|held| is_checked(store, &key_of(held))) {
        before_check().await;
    }
    store.allow_retry().await;
    let is_complete = buyer.skip_spent_tickets(today).await?.is_complete;
    for held in &books {
        store.screening.failed.record(key_of(held), is_complete, None);
    }
    Ok(is_complete)
}

fn is_checked(store: &Store, key: &BookKey) -> bool {
    store.checks.result(key).is_some_and(|checked| checked.is_complete())
}

fn key_of(held: &HeldTicketbook) -> BookKey {
    book_key(&held.book, held.total)
}

/// The ticketbook from which the next payment takes a new ticket.
async fn next_book(
    store: &Store,
    ticket_type: TicketType,
    provider: &[u8; 32],
    today: EcashDay,
) -> Result<Option<HeldTicketbook>> {
    if let Some(earlier) = store.unanswered(ticket_type, provider).await?
        && (earlier.spend_date == today || store.redate(&earlier, today).await?.is_some())
    {
        return Ok(None);
    }
    Ok(store.usable(ticket_type, today).await?.into_iter().next())
}
