//! For this project's programs alone. These items may change in any release.
//!
//! Before a payment, a client queries its gateway about the ticket, and reads the signers' lists only if the store is a copy, or
//! the gateway knows the ticket as spent or cannot tell (`docs/protocol/spent-tickets.md` §8).

use std::time::Duration;

use nym_ecash::{EcashDay, IssuedTicketBook, SerialNumber, TicketType};
use nym_io::backoff::doubled;
use nyxd_client::Ledger;

use crate::spent::Checked;
use crate::store::{HeldTicketbook, book_key};
use crate::{Apis, Buyer, Result, Store, TicketbookError};

/// Queries a gateway about the ticket that the next [`Store::payment`] would reveal for the first time, and skips spent tickets if
/// need be. Returns false if nobody could tell which are spent.
///
/// # Errors
/// When the store fails. Also if the gateway calls the ticket spent and the signers do not answer: spending it could
/// reveal the buyer, and skipping it would let a gateway destroy ticketbooks.
pub async fn screen(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (ticket_type, provider): (TicketType, &[u8; 32]),
    today: EcashDay,
    is_spent: impl AsyncFnOnce(SerialNumber) -> Option<bool>,
) -> Result<bool> {
    let is_current = check_if_copied(buyer, today).await?;
    let Some((serial, epoch_id)) = next_ticket(&buyer.store, ticket_type, provider, today).await? else {
        return Ok(true);
    };
    let check = async || Ok(buyer.skip_spent_tickets(today).await?.is_complete);
    Ok(confirm(&buyer.store, is_spent(serial).await, epoch_id, check).await?.unwrap_or(is_current))
}

/// The same for a ticketbook that is kept elsewhere. Returns whether the signers' lists decide, and not the gateway.
///
/// # Errors
/// As [`screen`].
pub async fn screen_book(
    buyer: &Buyer<impl Ledger, impl Apis>,
    (book, end): (&IssuedTicketBook, u64),
    is_spent: impl AsyncFnOnce(SerialNumber) -> Option<bool>,
) -> Result<bool> {
    let verdict = is_spent(book.wallet().serial_number(book.spent_tickets)?).await;
    let check = async || Ok(buyer.check(&[(book, end)], None).await?.iter().all(Checked::is_complete));
    Ok(confirm(&buyer.store, verdict, book.epoch_id, check).await?.is_some())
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

/// Repeats [`check_if_copied`]. Call it after each of the [`retry_delays`] until it returns true, and never because a payment is due.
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

/// They are random, and grow from at most 30 seconds to at most six hours.
pub fn retry_delays() -> impl Iterator<Item = Duration> {
    (0..).map(|attempt| doubled(Duration::from_secs(30), attempt, Duration::from_hours(6)).mul_f64(rand::random()))
}

/// Runs the signers' `check` unless the gateway has called the ticket unspent, and returns whether it was complete.
async fn confirm(
    store: &Store,
    verdict: Option<bool>,
    epoch_id: u64,
    check: impl AsyncFnOnce() -> Result<bool>,
) -> Result<Option<bool>> {
    match verdict {
        Some(false) => return Ok(None),
        Some(true) => store.reset_spent_check().await,
        None => {}
    }
    let is_complete = check().await?;
    if verdict.is_some() && !is_complete {
        let tried =
            vec![("the gateway".to_owned(), "it reports the next ticket as spent, so try again later".to_owned())];
        return Err(TicketbookError::Unavailable { what: "spent tickets", epoch_id, tried });
    }
    Ok(Some(is_complete))
}

/// With its key generation.
async fn next_ticket(
    store: &Store,
    ticket_type: TicketType,
    provider: &[u8; 32],
    today: EcashDay,
) -> Result<Option<(SerialNumber, u64)>> {
    if let Some(earlier) = store.unanswered(ticket_type, provider).await?
        && (earlier.spend_date == today || store.redate(&earlier, today).await?.is_some())
    {
        return Ok(None);
    }
    let Some(held) = store.usable(ticket_type, today).await?.into_iter().next() else { return Ok(None) };
    Ok(Some((held.book.wallet().serial_number(held.used)?, held.epoch_id)))
}
