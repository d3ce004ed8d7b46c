//! What a store holds, and what a command would use up of it. Nothing here spends a ticket.

use std::fmt;

use nym_ecash::{EcashDay, TicketType};
use nym_ticketbooks::{Store, TicketbookError};
use serde::Serialize;

use super::Which;
use crate::CliError;
use crate::output::table;

/// The contents of a store.
#[derive(Debug, Serialize)]
pub(crate) struct Holdings {
    ticketbooks: Vec<Listed>,
    unfinished_purchases: usize,
    /// When the tickets that are on their way can be used at the latest.
    ready_by: Option<String>,
}

#[derive(Debug, Serialize)]
struct Listed {
    id: i64,
    ticketbook_type: &'static str,
    epoch_id: u64,
    expiration_date: String,
    expired: bool,
    tickets_left: u64,
    next_ticket_index: Option<u64>,
    /// Providers that have not accepted their ticket yet.
    reserved_for: Vec<String>,
}

impl Holdings {
    pub(crate) async fn of(store: &Store, today: EcashDay) -> Result<Self, CliError> {
        let mut ticketbooks = Vec::new();
        for held in store.ticketbooks().await? {
            let providers = store.reserved_for(&held).await?;
            ticketbooks.push(Listed {
                id: held.id,
                ticketbook_type: held.ticket_type.name(),
                epoch_id: held.epoch_id,
                expiration_date: held.expiration.to_string(),
                expired: held.expiration.is_expired(today),
                tickets_left: held.left(),
                next_ticket_index: (held.left() > 0).then_some(held.used),
                reserved_for: providers.iter().map(|key| bs58::encode(key).into_string()).collect(),
            });
        }
        let unfinished_purchases =
            store.purchases().await?.iter().filter(|purchase| !purchase.stage.is_missed()).count();
        Ok(Self { ticketbooks, unfinished_purchases, ready_by: store.ready_by().await?.map(nym_files::format_time) })
    }
}

impl fmt::Display for Holdings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let row = |book: &Listed| {
            [
                book.id.to_string(),
                book.ticketbook_type.to_owned(),
                book.epoch_id.to_string(),
                format!("{}{}", book.expiration_date, if book.expired { " (expired)" } else { "" }),
                book.tickets_left.to_string(),
                book.next_ticket_index.map_or_else(|| "-".to_owned(), |index| index.to_string()),
            ]
        };
        match self.ticketbooks.as_slice() {
            [] => f.write_str("no ticketbooks")?,
            books => f.write_str(&table(
                &["ID", "Type", "Epoch", "Valid until", "Tickets left", "Next index"],
                books.iter().map(row),
            ))?,
        }
        for book in self.ticketbooks.iter().filter(|book| !book.expired) {
            for provider in &book.reserved_for {
                write!(f, "\none more ticket of ticketbook {} is reserved for {provider}", book.id)?;
            }
        }
        if let Some(ready_by) = &self.ready_by {
            write!(f, "\ntickets are on their way: ready by {ready_by}")?;
        }
        if self.unfinished_purchases > 0 {
            write!(
                f,
                "\nunfinished purchases: {}; `nym-cli ecash recover-ticket-book` resumes them",
                self.unfinished_purchases
            )?;
        }
        Ok(())
    }
}

/// What [`super::generate_tickets`] would use up, in words, unless that is just the one ticket that was asked for.
pub(crate) async fn spending_notice(
    store: &Store,
    ticket_type: TicketType,
    which: Which,
    provider: &[u8; 32],
    now: i64,
) -> Result<Option<String>, CliError> {
    let today = EcashDay::containing(now).map_err(TicketbookError::from)?;
    let Some(held) = store.usable(ticket_type, today).await?.into_iter().next() else { return Ok(None) };
    let book = format!("ticketbook {} ({ticket_type}, valid until {})", held.id, held.expiration);
    Ok(match which {
        Which::Full => Some(format!(
            "this spends all {} remaining tickets of {book}; only {} can accept them, and only today",
            held.left(),
            bs58::encode(provider).into_string()
        )),
        Which::Index(index) if (held.used + 1..held.total).contains(&index) => {
            let is_new = store.paid_with(ticket_type, index, provider, now).await?.is_none();
            is_new.then(|| {
                format!("this spends ticket {index} of {book} and gives up the {} unspent before it", index - held.used)
            })
        }
        Which::Index(_) | Which::Next => None,
    })
}
