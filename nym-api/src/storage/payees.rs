//! Providers, by the identity that payments name, and the accounts that they signed for.

use ed25519_dalek::Signature;
use nym_api_requests::PayeeStatement;
use sqlx::sqlite::SqliteRow;
use sqlx::{Row, SqliteConnection};

use super::{Result, Storage, damaged, deposits};

/// Who is paid for a provider's tickets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payee {
    /// The account.
    pub account: String,
    /// When the provider signed for it, Unix seconds.
    pub issued_at: i64,
}

/// What is known of a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stated {
    /// No ticket names it.
    Unknown,
    /// It has tickets here, and has signed for no account.
    Nothing,
    /// Its latest statement.
    Payee(PayeeStatement),
}

impl Storage {
    /// Whom a provider has named.
    pub(crate) async fn stated_payee(&self, provider: &[u8; 32]) -> Result<Stated> {
        self.pool.with_connection(|mut connection| async move { stated(&mut connection, *provider).await }).await
    }

    /// Stores a verified statement unless its provider has signed a later one, and returns the one that counts. Nothing is
    /// stored for providers without tickets: everybody can make any number of those.
    ///
    /// # Errors
    /// Of the database.
    pub async fn state_payee(&self, statement: PayeeStatement) -> Result<Stated> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    if let Stated::Payee(known) = stated(&mut *connection, statement.provider).await?
                        && !statement.supersedes(known.issued_at, &known.account)
                    {
                        return Ok(Stated::Payee(known));
                    }
                    sqlx::query("UPDATE provider SET account = ?, issued_at = ?, signature = ? WHERE identity = ?")
                        .bind(&statement.account)
                        .bind(statement.issued_at)
                        .bind(&statement.signature.to_bytes()[..])
                        .bind(&statement.provider[..])
                        .execute(&mut *connection)
                        .await?;
                    stated(connection, statement.provider).await
                })
            })
            .await
    }

    /// Whether any provider has named this account.
    ///
    /// # Errors
    /// Of the database.
    pub async fn is_payee(&self, account: &str) -> Result<bool> {
        let known: Option<i64> = sqlx::query_scalar("SELECT 1 FROM provider WHERE account = ? LIMIT 1")
            .bind(account)
            .fetch_optional(&self.pool)
            .await?;
        Ok(known.is_some())
    }
}

async fn stated(connection: &mut SqliteConnection, provider: [u8; 32]) -> Result<Stated> {
    let row = sqlx::query("SELECT account, issued_at, signature FROM provider WHERE identity = ?")
        .bind(&provider[..])
        .fetch_optional(connection)
        .await?;
    let Some(row) = row else { return Ok(Stated::Unknown) };
    let Some(Payee { account, issued_at }) = payee(&row)? else { return Ok(Stated::Nothing) };
    let signature = Signature::from_bytes(&deposits::array(&row, 2, "payee statement")?);
    Ok(Stated::Payee(PayeeStatement { provider, account, issued_at, signature }))
}

/// From a row that begins with account and time.
pub(super) fn payee(row: &SqliteRow) -> Result<Option<Payee>> {
    let (account, issued_at): (Option<String>, Option<i64>) = (row.try_get(0)?, row.try_get(1)?);
    match (account, issued_at) {
        (Some(account), Some(issued_at)) => Ok(Some(Payee { account, issued_at })),
        (None, None) => Ok(None),
        _ => Err(damaged("payee statement")("it has no time or no account".into())),
    }
}
