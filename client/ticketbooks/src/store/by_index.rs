//! Payments with tickets that were named by their index, kept as long as their ticketbook. The same bytes once more are a replay
//! and harm nobody; another payment with the same ticket would reveal the payer.

use nym_ecash::{CredentialSpendingData, EcashDay, TicketType};

use super::{Store, array, integer, unsigned, value};
use crate::{Result, TicketPayment, TicketbookError};

impl Store {
    /// The payment that [`Store::pay_with`] has made with this ticket of the ticketbook that is next in turn. The latest payment
    /// counts even if it has used its ticketbook up: asking for it again must not give up the next one.
    ///
    /// # Errors
    /// [`TicketbookError::TicketSpent`] when it has paid another provider.
    pub async fn paid_with(
        &self,
        ticket_type: TicketType,
        index: u64,
        provider: &[u8; 32],
        now: i64,
    ) -> Result<Option<TicketPayment>> {
        let today = EcashDay::containing(now)?;
        let in_turn = self.usable(ticket_type, today).await?.first().map(|held| held.id);
        let kept = sqlx::query(
            "WITH kept AS (
                 SELECT payment.*, book.used FROM payment_by_index payment JOIN ticketbook book ON book.id = payment.ticketbook
                 WHERE book.ticket_type = ? AND book.expiration >= ?)
             SELECT * FROM kept WHERE ticket = ? AND (ticketbook = coalesce(?, ticketbook) OR id = (SELECT max(id) FROM kept))
             ORDER BY id DESC LIMIT 1",
        )
        .bind(i64::from(ticket_type.number()))
        .bind(i64::from(today.timestamp()))
        .bind(integer(index))
        .bind(in_turn)
        .fetch_optional(&self.pool)
        .await
        .map_err(TicketbookError::database("look for an earlier payment"))?;
        let Some(kept) = kept else { return Ok(None) };
        if array::<32>(&kept, "provider")? != *provider {
            return Err(TicketbookError::TicketSpent { index, next: unsigned(&kept, "used")? });
        }
        let data = CredentialSpendingData::from_bytes(value(&kept, "data")?);
        Ok(Some(TicketPayment { index, data: data.map_err(TicketbookError::corrupt("payment"))? }))
    }

    pub(crate) async fn keep_by_index(&self, book: i64, provider: &[u8; 32], payment: &TicketPayment) -> Result<()> {
        sqlx::query("INSERT INTO payment_by_index (ticketbook, ticket, provider, data) VALUES (?, ?, ?, ?)")
            .bind(book)
            .bind(integer(payment.index))
            .bind(provider.as_slice())
            .bind(payment.data.to_bytes())
            .execute(&self.pool)
            .await
            .map_err(TicketbookError::database("save a payment"))?;
        Ok(())
    }
}
