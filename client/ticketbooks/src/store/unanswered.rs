//! Payments whose provider has not answered. They are made again as they were: another payment with the same ticket would
//! reveal the payer, and another ticket would be money lost.

use nym_ecash::{EcashDay, TicketType};

use super::{Store, value};
use crate::{Result, TicketbookError};

impl Store {
    /// A payment with one ticket, in the form of the gateway protocol: the last one for this provider and day again until
    /// [`Store::answered`], else as [`Store::pay`].
    ///
    /// # Errors
    /// As [`Store::pay`].
    pub async fn payment(&self, ticket_type: TicketType, provider: &[u8; 32], now: i64) -> Result<Vec<u8>> {
        let day = i64::from(EcashDay::containing(now)?.timestamp());
        let known = sqlx::query("SELECT data FROM unanswered WHERE provider = ? AND ticket_type = ? AND day = ?")
            .bind(provider.as_slice())
            .bind(i64::from(ticket_type.number()))
            .bind(day)
            .fetch_optional(&self.pool)
            .await
            .map_err(TicketbookError::database("look for an unanswered payment"))?;
        if let Some(known) = known {
            return value(&known, "data");
        }
        let payment = self.pay(ticket_type, 1, provider, now).await?.remove(0).data.to_bytes();
        sqlx::query("INSERT OR REPLACE INTO unanswered (provider, ticket_type, day, data) VALUES (?, ?, ?, ?)")
            .bind(provider.as_slice())
            .bind(i64::from(ticket_type.number()))
            .bind(day)
            .bind(payment.as_slice())
            .execute(&self.pool)
            .await
            .map_err(TicketbookError::database("save a payment"))?;
        Ok(payment)
    }

    /// The provider has said what has become of the last payment: the next one has another ticket.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn answered(&self, ticket_type: TicketType, provider: &[u8; 32]) -> Result<()> {
        sqlx::query("DELETE FROM unanswered WHERE provider = ? AND ticket_type = ?")
            .bind(provider.as_slice())
            .bind(i64::from(ticket_type.number()))
            .execute(&self.pool)
            .await
            .map_err(TicketbookError::database("forget a payment"))?;
        Ok(())
    }
}
