//! How far each ticketbook was compared with each signer's lists of spent tickets. This is kept in the same file as the
//! ticketbooks, so a restored copy reads everything that was listed after it was made.

use std::collections::HashMap;

use nym_ecash::{EcashDay, IssuedTicketBook, VALIDITY_DAYS};
use sha2::{Digest, Sha256};

use super::{Store, array, integer, unsigned};
use crate::{Result, TicketbookError};

/// Identifies a ticketbook together with the end of its tickets: importing more of them starts a new comparison.
pub(crate) type BookKey = [u8; 32];

/// A place in one signer's list of one day.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bookmark {
    /// Where reading resumes.
    pub(crate) position: u64,
    /// The list's chain value there.
    pub(crate) head: [u8; 32],
    /// Entries that were compared.
    pub(crate) read: u64,
}

pub(crate) fn book_key(book: &IssuedTicketBook, end: u64) -> BookKey {
    Sha256::new_with_prefix(super::books::fingerprint(book)).chain_update(end.to_be_bytes()).finalize().into()
}

impl Store {
    pub(crate) async fn bookmark(&self, book: &BookKey, signer: &[u8; 32], day: EcashDay) -> Result<Option<Bookmark>> {
        let row = sqlx::query("SELECT * FROM bookmark WHERE book = ? AND signer = ? AND day = ?")
            .bind(book.as_slice())
            .bind(signer.as_slice())
            .bind(i64::from(day.timestamp()))
            .fetch_optional(&self.pool)
            .await
            .map_err(TicketbookError::database("read its check for spent tickets"))?;
        let Some(row) = row else { return Ok(None) };
        Ok(Some(Bookmark {
            position: unsigned(&row, "position")?,
            head: array(&row, "head")?,
            read: unsigned(&row, "entries")?,
        }))
    }

    /// `found` has the index after the last listed ticket of each ticketbook, or 0.
    pub(crate) async fn keep_bookmark(
        &self,
        signer: &[u8; 32],
        day: EcashDay,
        mark: Bookmark,
        found: &[(BookKey, u64)],
    ) -> Result<()> {
        let failed = || TicketbookError::database("save its check for spent tickets");
        let mut change = self.pool.begin().await.map_err(failed())?;
        for (book, next) in found {
            sqlx::query(
                "INSERT INTO bookmark (book, signer, day, position, head, entries, next_ticket) VALUES (?, ?, ?, ?, ?, ?, ?)
                 ON CONFLICT DO UPDATE SET position = excluded.position, head = excluded.head, entries = excluded.entries,
                     next_ticket = max(next_ticket, excluded.next_ticket)",
            )
            .bind(book.as_slice())
            .bind(signer.as_slice())
            .bind(i64::from(day.timestamp()))
            .bind(integer(mark.position))
            .bind(mark.head.as_slice())
            .bind(integer(mark.read))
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
