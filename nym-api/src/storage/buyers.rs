//! What tells a double spender from an invention: who bought ticketbooks lately, and how a ticket was paid the second time.

use nym_ecash::{CredentialSpendingData, EcashDay};
use sqlx::SqliteConnection;

use super::{Result, Storage, damaged};

/// What is known of a ticket that was paid twice.
#[derive(Clone, Debug)]
pub enum Contest {
    /// It has convicted somebody already.
    Decided,
    /// So far nobody. This is its second payment, which may be the one that was asked about.
    Second(Box<CredentialSpendingData>),
}

impl Storage {
    /// Whether a user's key bought a ticketbook here that can still be spent, or could be until lately.
    ///
    /// # Errors
    /// Of the database.
    pub async fn has_bought(&self, user: &[u8; 48]) -> Result<bool> {
        let known: Option<i64> = sqlx::query_scalar("SELECT 1 FROM buyer WHERE ecash_pubkey = ?")
            .bind(&user[..])
            .fetch_optional(&self.pool)
            .await?;
        Ok(known.is_some())
    }

    /// Forgets who bought ticketbooks that expired before a day.
    ///
    /// # Errors
    /// Of the database.
    pub async fn forget_buyers_before(&self, day: EcashDay) -> Result<()> {
        let forget = sqlx::query("DELETE FROM buyer WHERE expiration_date < ?");
        self.writer.execute(forget.bind(day.to_string())).await.map(drop)
    }

    /// Keeps a payment as the second of its ticket, unless there is one, and tells how the contest stands.
    ///
    /// # Errors
    /// Of the database.
    pub async fn contest(&self, serial: [u8; 48], presented: &CredentialSpendingData) -> Result<Contest> {
        // Whoever spends one ticket again and again shall not keep the writer busy.
        let known = self.pool.with_connection(|mut connection| async move { contest(&mut connection, serial).await });
        if let Some(contest) = known.await? {
            return Ok(contest);
        }
        let (spending, date) = (presented.to_bytes(), presented.spend_date.to_string());
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    sqlx::query(
                        "INSERT OR IGNORE INTO contested_ticket (serial_number, spending, spending_date) VALUES (?, ?, ?)",
                    )
                    .bind(&serial[..])
                    .bind(spending)
                    .bind(date)
                    .execute(&mut *connection)
                    .await?;
                    let stored = contest(connection, serial).await?;
                    stored.ok_or_else(|| damaged("contested ticket")("it is not there".into()))
                })
            })
            .await
    }
}

async fn contest(connection: &mut SqliteConnection, serial: [u8; 48]) -> Result<Option<Contest>> {
    let decided: Option<i64> = sqlx::query_scalar("SELECT 1 FROM double_spend WHERE serial_number = ?")
        .bind(&serial[..])
        .fetch_optional(&mut *connection)
        .await?;
    if decided.is_some() {
        return Ok(Some(Contest::Decided));
    }
    let second: Option<Vec<u8>> = sqlx::query_scalar("SELECT spending FROM contested_ticket WHERE serial_number = ?")
        .bind(&serial[..])
        .fetch_optional(connection)
        .await?;
    let decode = |bytes: Vec<u8>| {
        CredentialSpendingData::from_bytes(&bytes).map_err(|error| damaged("contested ticket")(error.to_string()))
    };
    Ok(second.map(decode).transpose()?.map(|second| Contest::Second(Box::new(second))))
}
