//! What the signers have listed of each ticketbook, and when it was last checked. This is kept in the same file as the ticketbooks,
//! so a restored copy reads every day since it was made.

use std::collections::HashMap;

use nym_ecash::{EcashDay, IssuedTicketBook, VALIDITY_DAYS};
use sha2::{Digest, Sha256};

use super::{Store, array, integer, unsigned};
use crate::{Result, TicketbookError};

/// Identifies a ticketbook together with the end of its tickets: importing more of them starts a new comparison.
pub(crate) type BookKey = [u8; 32];

/// In the place of a signer's identity, this marks a day on which a check was completed.
const COMPLETED: [u8; 32] = [0; 32];

pub(crate) fn book_key(book: &IssuedTicketBook, end: u64) -> BookKey {
    Sha256::new_with_prefix(super::books::fingerprint(book)).chain_update(end.to_be_bytes()).finalize().into()
}

impl Store {
    /// The Unix time of the last day, up to `today`, on which a check of the ticketbook was completed.
    pub(crate) async fn last_check(&self, book: &BookKey, today: EcashDay) -> Result<Option<i64>> {
        sqlx::query_scalar("SELECT max(day) FROM bookmark WHERE book = ? AND signer = ? AND day <= ?")
            .bind(book.as_slice())
            .bind(COMPLETED.as_slice())
            .bind(i64::from(today.timestamp()))
            .fetch_one(&self.pool)
            .await
            .map_err(TicketbookError::database("read its check for spent tickets"))
    }

    pub(crate) async fn complete_check(&self, books: Vec<BookKey>, today: EcashDay) -> Result<()> {
        self.keep_report(&COMPLETED, today, &books.into_iter().map(|book| (book, 0)).collect::<Vec<_>>()).await
    }

    /// `found` has the index after the last listed ticket of each ticketbook, or 0. The columns `position`, `head` and
    /// `entries` are not used.
    pub(crate) async fn keep_report(&self, signer: &[u8; 32], day: EcashDay, found: &[(BookKey, u64)]) -> Result<()> {
        let failed = || TicketbookError::database("save its check for spent tickets");
        let mut change = self.pool.begin().await.map_err(failed())?;
        for (book, next) in found {
            sqlx::query(
                "INSERT INTO bookmark (book, signer, day, position, head, entries, next_ticket) VALUES (?, ?, ?, 0, x'', 0, ?)
                 ON CONFLICT DO UPDATE SET next_ticket = max(next_ticket, excluded.next_ticket)",
            )
            .bind(book.as_slice())
            .bind(signer.as_slice())
            .bind(i64::from(day.timestamp()))
            .bind(integer(*next))
            .execute(&mut *change)
            .await
            .map_err(failed())?;
        }
        // Two lifetimes, because the day that the signer names may be up to one in the future.
        let expired = i64::from(day.minus_days(2 * u32::from(VALIDITY_DAYS))?.timestamp());
        sqlx::query("DELETE FROM bookmark WHERE day < ?").bind(expired).execute(&mut *change).await.map_err(failed())?;
        change.commit().await.map_err(failed())
    }

    /// For each signer that was read: the index after the last ticket of the ticketbook that it lists, or 0.
    pub(crate) async fn spent_reports(&self, book: &BookKey) -> Result<HashMap<[u8; 32], u64>> {
        let rows =
            sqlx::query("SELECT signer, max(next_ticket) AS next_ticket FROM bookmark WHERE book = ? GROUP BY signer")
                .bind(book.as_slice())
                .fetch_all(&self.pool)
                .await
                .map_err(TicketbookError::database("read its check for spent tickets"))?;
        rows.iter().map(|row| Ok((array(row, "signer")?, unsigned(row, "next_ticket")?))).collect()
    }

    /// Raises a ticketbook's count of spent tickets, and returns whether it was lower.
    pub(crate) async fn skip_to(&self, id: i64, next: u64) -> Result<bool> {
        let query =
            sqlx::query("UPDATE ticketbook SET used = ?1 WHERE id = ?2 AND used < ?1").bind(integer(next)).bind(id);
        Ok(query.execute(&self.pool).await.map_err(TicketbookError::database("skip spent tickets"))?.rows_affected()
            == 1)
    }
}
