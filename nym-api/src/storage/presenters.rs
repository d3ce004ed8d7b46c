//! Who has presented tickets, for upstream's redemptions.

use nym_ecash::SerialNumber;

use super::redemptions::SERIALS;
use super::{Result, Storage};

impl Storage {
    /// When this signer last voted for a redemption of the account, in Unix seconds.
    pub(crate) async fn last_count(&self, account: &str) -> Result<Option<i64>> {
        let last = sqlx::query_scalar("SELECT voted_at FROM counted_redemption WHERE account = ?");
        Ok(last.bind(account).fetch_optional(&self.pool).await?)
    }

    pub(crate) async fn note_count(&self, account: String, now: i64) -> Result<()> {
        let note = sqlx::query("INSERT OR REPLACE INTO counted_redemption (account, voted_at) VALUES (?, ?)");
        self.writer.execute(note.bind(account).bind(now)).await.map(drop)
    }

    /// Whether the account has had all these distinct tickets verified, from a Unix time on.
    pub(crate) async fn has_presented(&self, account: &str, serials: &[SerialNumber], since: i64) -> Result<bool> {
        let found: i64 = sqlx::query_scalar(sqlx::AssertSqlSafe(format!(
            "{SERIALS} SELECT COUNT(*) FROM asked CROSS JOIN verified_tickets t ON t.serial_number = serial
             WHERE t.presenter = ?2 AND t.verified_at >= ?3"
        )))
        .bind(serials.concat())
        .bind(account)
        .bind(since)
        .fetch_one(&self.pool)
        .await?;
        Ok(usize::try_from(found) == Ok(serials.len()))
    }
}
