//! Spent tickets, and the providers that they belong to.

use nym_api_requests::filter::fingerprint;
use nym_ecash::{CredentialSpendingData, EcashDay, SerialNumber};
use sqlx::sqlite::SqliteRow;
use sqlx::{Row, SqliteConnection};

use super::deposits::signed;
use super::marks::COUNT_RECORD;
use super::payees::{Payee, payee};
use super::{Result, Storage, damaged};

/// Days without tickets after which a provider's payee statement is forgotten. Every provider here had a ticket.
const PROVIDERS_KEPT: u32 = 90;

/// The payment on record for the serial number `$1`, as [`spending`] reads it.
const FIND: &str = "SELECT p.account, p.issued_at, t.ticket_data FROM verified_tickets t
    JOIN provider p ON p.id = t.provider_id WHERE t.serial_number = $1";

/// A verified ticket that is to be stored before it is confirmed.
#[derive(Clone, Debug)]
pub struct TicketRecord {
    /// The ticket's serial number.
    pub serial: SerialNumber,
    /// What was presented: a payment with that ticket.
    pub data: CredentialSpendingData,
    /// Unix seconds.
    pub now: i64,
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
    pub async fn spending(&self, serial: &SerialNumber) -> Result<Option<Spending>> {
        sqlx::query(FIND).bind(&serial[..]).fetch_optional(&self.pool).await?.as_ref().map(spending).transpose()
    }

    /// Stores a verified ticket and its shard's entry, or returns the one that was there first. One transaction; durable
    /// on return.
    ///
    /// # Errors
    /// Of the database; the ticket is then not accepted.
    pub async fn store_spending(&self, record: TicketRecord) -> Result<SpendOutcome> {
        self.store_presented(record, None).await
    }

    /// The same, with the account that has had it verified.
    pub(crate) async fn store_presented(
        &self,
        record: TicketRecord,
        presenter: Option<String>,
    ) -> Result<SpendOutcome> {
        self.writer.write(move |connection| Box::pin(async move { store(connection, record, presenter).await })).await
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
                    sqlx::query(
                        "UPDATE own_memory SET erased_before = ?1 WHERE erased_before IS NULL OR erased_before < ?1",
                    )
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

fn spending(row: &SqliteRow) -> Result<Spending> {
    let data =
        CredentialSpendingData::from_bytes(row.try_get(2)?).map_err(|error| damaged("ticket")(error.to_string()))?;
    Ok(Spending { data, payee: payee(row)? })
}

async fn store(
    connection: &mut SqliteConnection,
    record: TicketRecord,
    presenter: Option<String>,
) -> Result<SpendOutcome> {
    let TicketRecord { serial, data, now } = record;
    // In one call, like a ticketbook. Nothing runs after the first row, which is the earlier payment or else comes of the last
    // statement. And a second payment could not be inserted: serial numbers are unique.
    let row = sqlx::query(&format!(
        "{FIND};
         INSERT INTO provider (identity, last_spent) VALUES ($2, $3)
         ON CONFLICT (identity) DO UPDATE SET last_spent = $3 WHERE last_spent < $3;
         INSERT INTO verified_tickets
            (serial_number, provider_id, spending_date, ticket_data, verified_at, coin_index_proof, presenter)
         VALUES ($1, (SELECT id FROM provider WHERE identity = $2), $3, $4, $5, $6, $9);
         {COUNT_RECORD};
         INSERT INTO spent_shard (spending_day, position, fingerprint)
         SELECT $7, COALESCE(MAX(position) + 1, 0), $8 FROM spent_shard WHERE spending_day = $7
         RETURNING (SELECT account FROM provider WHERE identity = $2), (SELECT issued_at FROM provider WHERE identity = $2),
             position"
    ))
    .bind(&serial[..])
    .bind(&data.pay_info.provider()[..])
    .bind(data.spend_date.to_string())
    .bind(data.to_bytes())
    .bind(now)
    .bind(!data.payment.zk_proof.responses_r_k.is_empty())
    .bind(data.spend_date.julian_day())
    .bind(signed(fingerprint(&serial)))
    .bind(presenter)
    .fetch_one(connection)
    .await?;
    if row.try_column("position").is_err() {
        return Ok(SpendOutcome::Earlier(Box::new(spending(&row)?)));
    }
    let position =
        usize::try_from(row.try_get::<i64, _>(2)?).map_err(|error| damaged("shard position")(error.to_string()))?;
    Ok(SpendOutcome::Stored { position, payee: payee(&row)? })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;
    use crate::storage::Stated;

    #[tokio::test]
    async fn a_second_payment_with_a_ticket_leaves_nothing_and_a_provider_is_kept_from_its_latest_day() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        let first = crate::test_ticket();
        let store = async |serial: u8, provider: u8, days_later: u32| {
            let mut data = first.clone();
            data.pay_info.0[40..].fill(provider);
            data.spend_date = data.spend_date.plus_days(days_later).unwrap();
            storage.store_spending(TicketRecord { serial: [serial; 48], data, now: 0 }).await.unwrap()
        };
        assert!(matches!(store(1, 1, 0).await, SpendOutcome::Stored { position: 0, payee: None }));
        let SpendOutcome::Earlier(earlier) = store(1, 2, 0).await else { panic!("it is stored twice") };
        assert_eq!(earlier.data.pay_info.provider(), &[1; 32]);
        assert_eq!(storage.stated_payee(&[2; 32]).await.unwrap(), Stated::Unknown);

        assert!(matches!(store(2, 1, 1).await, SpendOutcome::Stored { position: 0, .. }));
        assert!(matches!(store(3, 1, 0).await, SpendOutcome::Stored { position: 1, .. }));
        for (days_later, known) in [(PROVIDERS_KEPT + 1, Stated::Nothing), (PROVIDERS_KEPT + 2, Stated::Unknown)] {
            storage.remove_spent_before(first.spend_date.plus_days(days_later).unwrap()).await.unwrap();
            assert_eq!(storage.stated_payee(&[1; 32]).await.unwrap(), known);
        }
        storage.close().await;
    }
}
