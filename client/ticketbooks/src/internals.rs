//! For this project's programs alone. These items may change in any release.
//!
//! Before a payment, a client queries its gateway about the ticket, and reads the signers' lists only if the gateway knows it as
//! spent or cannot tell (`docs/protocol/spent-tickets.md` §8).

use nym_ecash::{EcashDay, IssuedTicketBook, SerialNumber, TicketType};
use nyxd_client::Ledger;

use crate::spent::Checked;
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
    let Some((serial, epoch_id)) = next_ticket(&buyer.store, ticket_type, provider, today).await? else {
        return Ok(true);
    };
    let verdict = is_spent(serial).await;
    match verdict {
        Some(false) => return Ok(true),
        Some(true) => buyer.store.reset_spent_check().await,
        None => {}
    }
    let check = buyer.skip_spent_tickets(today).await?;
    if verdict.is_some() && !check.is_complete {
        return Err(unconfirmed(epoch_id));
    }
    Ok(check.is_complete)
}

/// Reads the lists again for a ticketbook that is kept elsewhere, and whose next ticket a gateway has called spent.
///
/// # Errors
/// As [`screen`].
pub async fn check_again(buyer: &Buyer<impl Ledger, impl Apis>, book: &IssuedTicketBook, end: u64) -> Result<()> {
    buyer.store.reset_spent_check().await;
    let checks = buyer.check(&[(book, end)], None).await?;
    if checks.iter().all(Checked::is_complete) { Ok(()) } else { Err(unconfirmed(book.epoch_id)) }
}

fn unconfirmed(epoch_id: u64) -> TicketbookError {
    let tried = vec![("the gateway".to_owned(), "it reports the next ticket as spent, so try again later".to_owned())];
    TicketbookError::Unavailable { what: "spent tickets", epoch_id, tried }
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
