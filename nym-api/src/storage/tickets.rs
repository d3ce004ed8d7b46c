//! Spent tickets, and the providers that they belong to.

use nym_ecash::{CredentialSpendingData, EcashDay};
use sqlx::{Row, SqliteConnection};

use super::deposits::signed;
use super::marks::COUNT_RECORD;
use super::payees::{Payee, payee, provider_of_ticket};
use super::{Result, Storage, damaged};

/// Days without tickets after which a provider's payee statement is forgotten. Every provider here had a ticket.
const PROVIDERS_KEPT: u32 = 90;

/// A verified ticket that is to be stored before it is confirmed.
#[derive(Clone, Debug)]
pub struct TicketRecord {
    /// What was presented: a payment with one ticket.
    pub data: CredentialSpendingData,
    /// Unix seconds.
    pub now: i64,
    /// The shard's entry.
    pub fingerprint: u64,
}

/// A ticket on record.
#[derive(Clone, Debug)]
pub struct Spending {
    /// What was presented.
    pub data: CredentialSpendingData,
    /// Who is paid for it, if its provider has said so.
    pub payee: Option<Payee>,
}

/// What came of storing a ticket.
#[derive(Clone, Debug)]
pub enum SpendOutcome {
    /// Stored.
    Stored {
        /// Position of its entry in the day's shard.
        position: usize,
        /// Who is paid for it, if its provider has said so.
        payee: Option<Payee>,
    },
    /// This one was there first.
    Earlier(Box<Spending>),
}

impl Storage {
    /// The ticket with a serial number.
    ///
    /// # Errors
    /// Of the database.
    pub async fn spending(&self, serial: &[u8; 48]) -> Result<Option<Spending>> {
        let mut connection = self.pool.acquire().await?;
        find(&mut connection, serial).await
    }

    /// Stores a verified ticket and its shard's entry, or returns the one that was there first. One transaction; durable
    /// on return.
    ///
    /// # Errors
    /// Of the database; the ticket is then not accepted.
    pub async fn store_spending(&self, record: TicketRecord) -> Result<SpendOutcome> {
        self.writer.write(move |connection| Box::pin(async move { store(connection, record).await })).await
    }

    /// Removes tickets spent before a day with what belongs to them, and providers that had none for long; returns how
    /// many tickets.
    ///
    /// # Errors
    /// Of the database.
    pub async fn remove_spent_before(&self, day: EcashDay) -> Result<u64> {
        let (date, julian) = (day.to_string(), day.julian_day());
        let long_ago = day.minus_days(PROVIDERS_KEPT).unwrap_or(day);
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    for table in ["spent_shard", "spent_aggregate"] {
                        sqlx::query(&format!("DELETE FROM {table} WHERE spending_day < ?"))
                            .bind(julian)
                            .execute(&mut *connection)
                            .await?;
                    }
                    let removed = sqlx::query("DELETE FROM verified_tickets WHERE spending_date < ?")
                        .bind(&date)
                        .execute(&mut *connection)
                        .await?;
                    sqlx::query("DELETE FROM contested_ticket WHERE spending_date < ?")
                        .bind(&date)
                        .execute(&mut *connection)
                        .await?;
                    sqlx::query("DELETE FROM provider WHERE last_spent < ?")
                        .bind(long_ago.to_string())
                        .execute(&mut *connection)
                        .await?;
                    // Its tickets are gone as well by then, so nothing can be claimed again.
                    sqlx::query("DELETE FROM redemption WHERE claimed_at < ?")
                        .bind(long_ago.timestamp())
                        .execute(&mut *connection)
                        .await?;
                    Ok(removed.rows_affected())
                })
            })
            .await
    }
}

async fn find(connection: &mut SqliteConnection, serial: &[u8; 48]) -> Result<Option<Spending>> {
    let row = sqlx::query(
        "SELECT p.account, p.issued_at, t.ticket_data FROM verified_tickets t
         JOIN provider p ON p.id = t.provider_id WHERE t.serial_number = ?",
    )
    .bind(&serial[..])
    .fetch_optional(connection)
    .await?;
    let Some(row) = row else { return Ok(None) };
    let data: &[u8] = row.try_get(2)?;
    let data = CredentialSpendingData::from_bytes(data).map_err(|error| damaged("ticket")(error.to_string()))?;
    Ok(Some(Spending { data, payee: payee(&row)? }))
}

async fn store(connection: &mut SqliteConnection, record: TicketRecord) -> Result<SpendOutcome> {
    let TicketRecord { data, now, fingerprint } = record;
    let [serial] = data.payment.serial_numbers()[..] else {
        return Err(damaged("ticket")("a payment is recorded for exactly one".into()));
    };
    if let Some(earlier) = find(connection, &serial).await? {
        return Ok(SpendOutcome::Earlier(Box::new(earlier)));
    }
    let date = data.spend_date.to_string();
    let (provider, payee) = provider_of_ticket(connection, data.pay_info.provider(), &date).await?;
    // In one call, like a ticketbook. The shard comes last: nothing runs after the first row.
    let position: i64 = sqlx::query_scalar(&format!(
        "INSERT INTO verified_tickets
            (ticket_data, serial_number, spending_date, verified_at, provider_id, coin_index_proof)
         VALUES ($1, $2, $3, $4, $5, $6);
         {COUNT_RECORD};
         INSERT INTO spent_shard (spending_day, position, fingerprint)
         SELECT $7, COALESCE(MAX(position) + 1, 0), $8 FROM spent_shard WHERE spending_day = $7
         RETURNING position"
    ))
    .bind(data.to_bytes())
    .bind(&serial[..])
    .bind(&date)
    .bind(now)
    .bind(provider)
    .bind(!data.payment.zk_proof.responses_r_k.is_empty())
    .bind(data.spend_date.julian_day())
    .bind(signed(fingerprint))
    .fetch_one(connection)
    .await?;
    let position = usize::try_from(position).map_err(|error| damaged("shard position")(error.to_string()))?;
    Ok(SpendOutcome::Stored { position, payee })
}
