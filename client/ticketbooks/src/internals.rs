//! For this project's programs alone. These items may change in any release.
//!
//! Before a payment, a client queries its gateway about the ticket. It reads the signers' lists only if the store is a copy, if the
//! gateway calls the ticket spent, or if the first ticket of a run gets no attestations (`docs/protocol/spent-tickets.md` §8).

use std::collections::HashSet;
use std::ops::Range;
use std::time::Duration;

pub use nym_api_requests::attestations::{TicketQuery, TicketStatus};
use nym_ecash::{EcashDay, IssuedTicketBook, SerialNumber, TicketType};
use nym_io::backoff::doubled;
use nyxd_client::Ledger;

use crate::spent::Checked;
use crate::store::{HeldTicketbook, book_key};
use crate::{Apis, Buyer, Result, Store, TicketbookError};

/// What gateways have answered since the store was opened.
#[derive(Debug, Default)]
pub(crate) struct Screening {
    /// The types whose first ticket has been checked. A gateway's answer suffices for later ones.
    begun: HashSet<TicketType>,
    /// Tickets that a gateway has called spent, until the signers have decided. A lack of an answer does not clear them.
    suspects: HashSet<SerialNumber>,
}

/// Queries a gateway about the ticket that the next [`Store::payment`] would reveal for the first time, and skips spent tickets if
/// need be. Returns false if nobody could tell which are spent.
///
/// # Errors
/// When the store fails. Also if the gateway calls the ticket spent and the signers do not answer: spending it could
/// reveal the buyer, and skipping it would let a gateway destroy ticketbooks. Also if the first query of a run times out.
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
    Ok(confirm(&buyer.store, book, book.spent_tickets..end, query, check).await?.is_some())
}

/// Skips spent tickets if the store was copied or restored, or has an imported ticketbook. No gateway is trusted with that.
/// Returns false if the signers were needed and did not answer. The caller then uses [`retry_check`].
///
/// # Errors
/// When the store fails.
pub async fn check_if_copied(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    let (books, mut unchecked) = (buyer.store.spendable(today).await?, buyer.store.unchecked.lock().await);
    // Once per run: by withholding their answers, servers could otherwise get a request before every payment.
    let key = |held: &HeldTicketbook| book_key(&held.book, held.total);
    let (failed, others): (Vec<_>, Vec<_>) = books.into_iter().partition(|held| unchecked.contains(&key(held)));
    if buyer.store.are_stamped(&others).await? {
        return Ok(failed.is_empty() || buyer.store.are_stamped(&failed).await?);
    }
    let is_complete = retry_check(buyer, today).await?;
    unchecked.extend(others.iter().map(key).filter(|_| !is_complete));
    Ok(is_complete)
}

/// Repeats [`check_if_copied`]. Call it through [`retry_at_random_times`], and never because a payment is due.
///
/// # Errors
/// When the store fails.
pub async fn retry_check(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> Result<bool> {
    if buyer.store.are_stamped(&buyer.store.spendable(today).await?).await? {
        return Ok(true);
    }
    buyer.store.allow_retry().await;
    Ok(buyer.skip_spent_tickets(today).await?.is_complete)
}

/// Whether [`check_if_copied`] has ever failed since the store was opened.
pub async fn has_failed_check(store: &Store) -> bool {
    !store.unchecked.lock().await.is_empty()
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
    let (serial, ticket_type, epoch_id) =
        (book.wallet().serial_number(tickets.start)?, book.ticketbook_type, book.epoch_id);
    let key = book_key(book, tickets.end);
    // It does not wait for a check that is under way, by which a signer could otherwise time the payment.
    let is_checked = store.checks.try_lock().is_ok_and(|checks| checks.get(&key).is_some_and(Checked::is_complete));
    let challenge = (!is_checked && !store.screening.lock().begun.contains(&ticket_type)).then(rand::random);
    let refusal = |reason: &str| {
        let tried = vec![("the gateway".to_owned(), format!("{reason}, so try again later"))];
        TicketbookError::Unavailable { what: "spent tickets", epoch_id, tried }
    };
    let mut status = query(TicketQuery { serial, challenge }).await;
    if !matches!(status, TicketStatus::Unspent(_)) && store.screening.lock().suspects.contains(&serial) {
        status = TicketStatus::Spent;
    }
    match (status, challenge) {
        (TicketStatus::Spent, _) => {
            store.screening.lock().suspects.insert(serial);
            store.reset_spent_check().await;
            check().await?.then_some(()).ok_or_else(|| refusal("it reports the next ticket as spent"))?;
            store.screening.lock().suspects.remove(&serial);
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
            let outcome = if store.is_quorum(epoch_id, attests).await? { None } else { Some(check().await?) };
            if outcome == Some(false) {
                // From here on, the check is retried at random times and not before payments.
                store.unchecked.lock().await.push(key);
                store.remove_stamp(book).await?;
            }
            store.screening.lock().begun.insert(ticket_type);
            Ok(outcome)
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
