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
    /// The ticketbooks whose check has failed while a payment waited for it. From then on, it is retried at random times: by
    /// withholding their answers, servers could otherwise get a request before every payment.
    unchecked: Mutex<HashSet<BookKey>>,
    /// The same for those in an application's own storage, each with the end of its tickets.
    unchecked_elsewhere: Mutex<HashMap<BookKey, (IssuedTicketBook, u64)>>,
    /// Held by [`check_if_copied`], so that concurrent payments share one check.
    copy_check: tokio::sync::Mutex<()>,
}

/// Queries a gateway about the ticket that the next [`Store::payment`] would reveal for the first time, and skips spent tickets if
/// need be. Returns false if nobody could tell which are spent.
///
/// # Errors
/// When the store fails. Also if the gateway calls the ticket spent and the signers do not answer: spending it could
/// reveal the buyer, and skipping it would let a gateway destroy ticketbooks. Also if a query with a challenge is not answered.
pub async fn screen(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (ticket_type, provider): (TicketType, &[u8; 32]),
    today: EcashDay,
    query: impl AsyncFnOnce(TicketQuery) -> TicketStatus,
) -> Result<bool> {
    let is_current = check_if_copied(buyer, today).await?;
    let Some(held) = next_book(&buyer.store, ticket_type, provider, today).await? else {
        return Ok(true);
    };
    let check = async || Ok(buyer.skip_spent_tickets(today).await?.is_complete);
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
    let check = async || Ok(buyer.check(&[(book, end)], None).await?.iter().all(Checked::is_complete));
    let outcome = confirm(&buyer.store, book, book.spent_tickets..end, query, check).await?;
    if outcome == Some(false) {
        buyer.store.screening.unchecked_elsewhere.lock().insert(book_key(book, end), (book.clone(), end));
    }
    Ok(outcome.is_some())
}

/// Skips spent tickets if the store was copied or restored, or has an imported ticketbook. No gateway is trusted with that.
/// Returns false if the signers were needed and did not answer. The caller then uses [`retry_check`].
///
/// # Errors
/// When the store fails.
pub async fn check_if_copied(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    let Screening { unchecked, copy_check, .. } = &*buyer.store.screening;
    let (_turn, books) = (copy_check.lock().await, buyer.store.spendable(today).await?);
    let key = |held: &HeldTicketbook| book_key(&held.book, held.total);
    let (failed, others): (Vec<_>, Vec<_>) = books.into_iter().partition(|held| unchecked.lock().contains(&key(held)));
    if buyer.store.are_stamped(&others).await? {
        return Ok(failed.is_empty() || buyer.store.are_stamped(&failed).await?);
    }
    let is_complete = retry_check(buyer, today).await?;
    unchecked.lock().extend(others.iter().map(key).filter(|_| !is_complete));
    Ok(is_complete)
}

/// Repeats [`check_if_copied`]. Call it through [`retry_at_random_times`], and never because a payment is due.
///
/// # Errors
/// When the store fails.
pub async fn retry_check(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    let (store, screening) = (&buyer.store, &buyer.store.screening);
    let (unchecked, elsewhere) = (screening.unchecked.lock().clone(), screening.unchecked_elsewhere.lock().clone());
    if !elsewhere.is_empty() || !store.are_stamped(&store.spendable(today).await?).await? {
        store.allow_retry().await;
        let books: Vec<_> = elsewhere.values().map(|(book, end)| (book, *end)).collect();
        let is_complete = buyer.check(&books, None).await?.iter().all(Checked::is_complete);
        if !is_complete || !buyer.skip_spent_tickets(today).await?.is_complete {
            return Ok(false);
        }
    }
    screening.unchecked.lock().retain(|key| !unchecked.contains(key));
    screening.unchecked_elsewhere.lock().retain(|key, _| !elsewhere.contains_key(key));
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
    let (key, Screening { trusted_from, suspects, unchecked, .. }) = (book_key(book, tickets.end), &*store.screening);
    // It does not wait for a check that is under way, by which a signer could otherwise time the payment.
    let is_checked = store.checks.try_lock().is_ok_and(|checks| checks.get(&key).is_some_and(Checked::is_complete));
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
            Ok(Some(true))
        }
        (_, None) => Ok(is_checked.then_some(true)),
        (TicketStatus::Unknown, _) => check().await.map(Some),
        // A direct request would show the client's address at a time that an attacker has chosen.
        (TicketStatus::Unanswered, _) => Err(refusal("it does not answer a query about the next ticket")),
        (TicketStatus::Unspent(attestations), Some(challenge)) => {
            let attests = |signer: &[u8]| {
                let attestation = attestations.iter().find(|attestation| attestation.signer == signer);
                attestation.is_some_and(|attestation| attestation.is_valid(&serial, &challenge))
            };
            if store.is_quorum(epoch_id, attests).await? {
                trusted_from.lock().entry(key).or_insert(tickets.start + ATTESTED_TICKETS);
                return Ok(None);
            }
            let is_complete = check().await?;
            if !is_complete {
                store.remove_stamp(book).await?;
                unchecked.lock().insert(key);
            }
            trusted_from.lock().insert(key, 0);
            Ok(Some(is_complete))
        }
    }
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
