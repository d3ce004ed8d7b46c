//! What programs keep beside their tickets for times in which the chain stands still. Nothing here reads the content.

use super::{Store, value};
use crate::{Result, TicketbookError};

/// An emergency credential.
#[derive(Clone, Debug)]
pub struct Emergency {
    /// Its number in the store.
    pub id: i64,
    /// The program's bytes.
    pub content: Vec<u8>,
    /// In Unix seconds.
    pub expiry: Option<i64>,
}

/// They fail when the database does.
impl Store {
    /// Keeps an emergency credential, unless it is there.
    pub async fn keep_emergency(&self, kind: &str, content: &[u8], expiry: Option<i64>) -> Result<()> {
        let query = sqlx::query("INSERT OR IGNORE INTO emergency_credential (kind, content, expiry) VALUES (?, ?, ?)");
        let kept = query.bind(kind).bind(content).bind(expiry).execute(&self.pool).await;
        kept.map(drop).map_err(TicketbookError::database("save an emergency credential"))
    }

    /// The latest of a kind that has not expired.
    pub async fn emergency(&self, kind: &str, now: i64) -> Result<Option<Emergency>> {
        let query = "SELECT * FROM emergency_credential WHERE kind = ? AND coalesce(expiry > ?, 1) ORDER BY id DESC";
        let row = sqlx::query(query).bind(kind).bind(now).fetch_optional(&self.pool).await;
        let Some(row) = row.map_err(TicketbookError::database("read an emergency credential"))? else {
            return Ok(None);
        };
        Ok(Some(Emergency { id: value(&row, "id")?, content: value(&row, "content")?, expiry: value(&row, "expiry")? }))
    }

    /// Drops the one with a number, and all of a kind.
    pub async fn drop_emergencies(&self, id: Option<i64>, kind: Option<&str>) -> Result<()> {
        let query = sqlx::query("DELETE FROM emergency_credential WHERE id = ? OR kind = ?").bind(id).bind(kind);
        query.execute(&self.pool).await.map(drop).map_err(TicketbookError::database("drop emergency credentials"))
    }
}
