//! For this project's programs alone. These items may change in any release.
//!
//! Before a payment, a client queries its gateway about the ticket. It reads the signers' lists only if the store is a copy, if the
//! gateway calls the ticket spent, or if a ticketbook's first tickets in a run get no attestations (`docs/protocol/spent-tickets.md` §8).

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::time::Duration;

pub use nym_api_requests::attestations::{TicketQuery, TicketStatus};
use nym_ecash::{EcashDay, IssuedTicketBook, SerialNumber, TicketType};
use nym_io::backoff::doubled;
use nyxd_client::Ledger;
use parking_lot::Mutex;

use crate::spent::Checked;
use crate::store::{BookKey, HeldTicketbook, book_key};
use crate::{Apis, Buyer, Result, Store, TicketbookError};

/// Tickets of each ticketbook that need attestations in a run. One is too few, because a store may be rolled back to tickets that
/// never reached the signers. Clients give up after losing three in a row.
const ATTESTED_TICKETS: u64 = 4;

/// What gateways have answered since the store was opened.
#[derive(Debug, Default)]
pub(crate) struct Screening {
    /// For each ticketbook, the index from which on a gateway's answer suffices.
    trusted_from: Mutex<HashMap<BookKey, u64>>,
    /// Tickets that a gateway has called spent, until the signers have decided. A lack of an answer does not clear them.
    suspects: Mutex<HashSet<SerialNumber>>,
    /// The ticketbooks for whose check a payment has waited. No further payment does, unless a gateway calls a ticket spent: by
    /// withholding their answers, servers could otherwise get a request before every payment.
    attempted: Mutex<HashSet<BookKey>>,
    /// Those whose check has failed, and is retried at random times. One in an application's own storage is kept here, with the
    /// end of its tickets.
    unchecked: Mutex<HashMap<BookKey, Option<(IssuedTicketBook, u64)>>>,
    /// Held by [`check_if_copied`], so that concurrent payments share one check.
    copy_check: tokio::sync::Mutex<()>,
}

impl Screening {
    /// Another copy of the store may have been used.
    pub(crate) fn reset(&self) {
        self.trusted_from.lock().clear();
        self.attempted.lock().clear();
    }
}

/// Queries a gateway about the ticket that the next [`Store::payment`] would reveal for the first time, and skips spent tickets if
/// need be. Returns false if nobody could tell which are spent.
///
/// # Errors
/// When the store fails. Also if the gateway calls the ticket spent and the signers do not answer: spending it could
/// reveal the buyer, and skipping it would let a gateway destroy ticketbooks. Also if a query with a challenge is not answered.
pub async fn screen(
    buyer: &Buyer<impl Ledger, impl Apis>,
    wanted: (TicketType, &[u8; 32]),
    today: EcashDay,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
) -> Result<bool> {
    screen_with(buyer, wanted, today, query, async || {}).await
}

/// The same. The signers are contacted only after `before_check` has run.
///
/// # Errors
/// As [`screen`].
pub async fn screen_with(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (ticket_type, provider): (TicketType, &[u8; 32]),
    today: EcashDay,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
    before_check: impl AsyncFn(),
) -> Result<bool> {
    let is_current = check_if_copied(buyer, today, &before_check).await?;
    let Some(held) = next_book(&buyer.store, ticket_type, provider, today).await? else {
        return Ok(true);
    };
    let check = async || check_store(buyer, today, before_check).await;
    Ok(confirm(&buyer.store, &held.book, held.used..held.total, query, check).await?.unwrap_or(is_current))
}

/// The same for a ticketbook that is kept elsewhere. Returns whether the signers' lists decide, and not the gateway.
///
/// # Errors
/// As [`screen`].
pub async fn screen_book(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (book, end): (&IssuedTicketBook, u64),
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
) -> Result<bool> {
    let (key, Screening { attempted, unchecked, .. }) = (book_key(book, end), &*buyer.store.screening);
    let check = async || {
        let is_complete = buyer.check(&[(book, end)], None).await?.iter().all(Checked::is_complete);
        attempted.lock().insert(key);
        unchecked.lock().extend((!is_complete).then(|| (key, Some((book.clone(), end)))));
        Ok(is_complete)
    };
    Ok(confirm(&buyer.store, book, book.spent_tickets..end, query, check).await?.is_some())
}

/// Skips spent tickets if the store was copied or restored, or has an imported ticketbook. No gateway is trusted with that.
/// Returns false if the signers were needed and did not answer. The caller then uses [`retry_check`].
///
/// # Errors
/// When the store fails.
pub async fn check_if_copied(
    buyer: &Buyer<impl Ledger, impl Apis>,
    today: EcashDay,
    before_check: impl AsyncFnOnce(),
) -> Result<bool> {
    let Screening { unchecked, copy_check, .. } = &*buyer.store.screening;
    let (_turn, books) = (copy_check.lock().await, buyer.store.spendable(today).await?);
    let (failed, others): (Vec<_>, Vec<_>) =
        books.into_iter().partition(|held| unchecked.lock().contains_key(&key_of(held)));
    if buyer.store.are_stamped(&others).await? {
        return Ok(failed.is_empty() || buyer.store.are_stamped(&failed).await?);
    }
    check_store(buyer, today, before_check).await
}

/// The same for a client whose gateway takes no queries. It checks each ticketbook once in a run.
///
/// # Errors
/// When the store fails.
pub async fn check_once(
    buyer: &Buyer<impl Ledger, impl Apis>,
    today: EcashDay,
    before_check: impl AsyncFnOnce(),
) -> Result<bool> {
    let store = &buyer.store;
    let is_due = |key: BookKey| !is_checked(store, &key) && !store.screening.attempted.lock().contains(&key);
    if store.spendable(today).await?.iter().map(key_of).any(is_due) {
        return check_store(buyer, today, before_check).await;
    }
    Ok(!has_failed_check(store))
}

/// Repeats the checks that have failed. Call it through [`retry_at_random_times`], and never because a payment is due.
///
/// # Errors
/// When the store fails.
pub async fn retry_check(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    let unchecked = buyer.store.screening.unchecked.lock().clone();
    if !unchecked.is_empty() {
        buyer.store.allow_retry().await;
        let books: Vec<_> = unchecked.values().flatten().map(|(book, end)| (book, *end)).collect();
        let is_complete = buyer.check(&books, None).await?.iter().all(Checked::is_complete);
        if !is_complete || !buyer.skip_spent_tickets(today).await?.is_complete {
            return Ok(false);
        }
    }
    buyer.store.screening.unchecked.lock().retain(|key, _| !unchecked.contains_key(key));
    Ok(true)
}

/// Whether a check has failed, and [`retry_check`] has not succeeded since.
pub fn has_failed_check(store: &Store) -> bool {
    !store.screening.unchecked.lock().is_empty()
}

/// Gives up a ticket that must not be spent any more. Returns false if it is not the next one of any ticketbook.
///
/// # Errors
/// When the store fails.
pub async fn skip_ticket(store: &Store, serial: &[u8], today: EcashDay) -> Result<bool> {
    for held in store.spendable(today).await? {
        if held.book.wallet().serial_number(held.used)? == serial {
            return store.skip_to(held.id, held.used + 1).await;
        }
    }
    Ok(false)
}

/// Repeats `attempt` until it returns true. The delays grow from at most 30 seconds to at most six hours.
pub async fn retry_at_random_times<F: Future<Output = bool>>(attempt: impl Fn() -> F) {
    for failures in 0..u32::MAX {
        let longest = doubled(Duration::from_secs(30), failures, Duration::from_hours(6));
        tokio::time::sleep(longest.mul_f64(rand::random())).await;
        if attempt().await {
            return;
        }
    }
}

/// Queries the gateway about the first of `tickets`. If its answer does not suffice, this runs the signers' `check` and returns
/// whether that was complete.
async fn confirm(
    store: &Store,
    book: &IssuedTicketBook,
    tickets: Range<u64>,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
    check: impl AsyncFnOnce() -> Result<bool>,
) -> Result<Option<bool>> {
    let (serial, epoch_id) = (book.wallet().serial_number(tickets.start)?, book.epoch_id);
    let (key, Screening { trusted_from, suspects, attempted, .. }) = (book_key(book, tickets.end), &*store.screening);
    let is_checked = is_checked(store, &key);
    let is_trusted = trusted_from.lock().get(&key).is_some_and(|from| tickets.start >= *from);
    let challenge = (!is_checked && !is_trusted).then(rand::random);
    let refusal = |reason: &str| {
        let tried = vec![("the gateway".to_owned(), format!("{reason}, so try again later"))];
        TicketbookError::Unavailable { what: "spent tickets", epoch_id, tried }
    };
    let mut status = query(TicketQuery { serial, epoch_id, challenge }).await;
    if !matches!(status, TicketStatus::Unspent(_)) && suspects.lock().contains(&serial) {
        status = TicketStatus::Spent;
    }
    match (status, challenge) {
        (TicketStatus::Spent, _) => {
            suspects.lock().insert(serial);
            store.reset_spent_check().await;
            check().await?.then_some(()).ok_or_else(|| refusal("it reports the next ticket as spent"))?;
            suspects.lock().remove(&serial);
            return Ok(Some(true));
        }
        (_, None) => return Ok(is_checked.then_some(true)),
        // A direct request would show the client's address at a time that an attacker has chosen.
        (TicketStatus::Unanswered, _) => return Err(refusal("it does not answer a query about the next ticket")),
        (TicketStatus::Unspent(attestations), Some(challenge)) => {
            let attests = |signer: &[u8]| {
                let attestation = attestations.iter().find(|attestation| attestation.signer == signer);
                attestation.is_some_and(|attestation| attestation.is_valid(&serial, &challenge))
            };
            if store.is_quorum(epoch_id, attests).await? {
                trusted_from.lock().entry(key).or_insert(tickets.start + ATTESTED_TICKETS);
                return Ok(None);
            }
        }
        (TicketStatus::Unknown, _) => {}
    }
    if attempted.lock().contains(&key) {
        return Ok(None);
    }
    check().await.map(Some)
}

/// Reads the signers' lists while a payment waits. After a failure, the store counts as a copy until a retry succeeds.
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
    for held in books.iter().filter(|_| !is_complete) {
        store.remove_stamp(&held.book).await?;
        store.screening.unchecked.lock().insert(key_of(held), None);
    }
    store.screening.attempted.lock().extend(books.iter().map(key_of));
    Ok(is_complete)
}

/// It does not wait for a check that is under way, by which a signer could otherwise time a payment.
fn is_checked(store: &Store, key: &BookKey) -> bool {
    store.checks.try_lock().is_ok_and(|checks| checks.get(key).is_some_and(Checked::is_complete))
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
