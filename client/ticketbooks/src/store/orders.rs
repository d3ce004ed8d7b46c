//! Orders at credential proxies. They have a table of their own, because releases without proxies drop purchases that have no deposit.

use std::time::Duration;

use nym_ecash::{IssuedTicketBook, TICKETBOOK_SIZE, TicketType};
use zeroize::Zeroizing;

use super::{Purchase, Store};
use crate::{CredentialProxy, Result, TicketbookError};

impl Store {
    /// The types of the ticketbooks that were ordered for this account and have not arrived.
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn ordered(&self, proxy: &CredentialProxy) -> Result<Vec<TicketType>> {
        Ok(self.orders(Some(&proxy.account)).await?.iter().map(|order| order.ticket_type).collect())
    }

    /// Those of one account, which is named by its URL, or all. The oldest is first.
    pub(crate) async fn orders(&self, account: Option<&str>) -> Result<Vec<Purchase>> {
        let rows = sqlx::query(
            "SELECT *, NULL AS deposit_id, NULL AS last_block, 0 AS second FROM proxy_order
             WHERE account = coalesce(?, account) ORDER BY id",
        );
        let rows = rows.bind(account).fetch_all(&self.pool).await.map_err(TicketbookError::database("list orders"))?;
        rows.iter().map(super::purchases::read).collect()
    }

    pub(crate) async fn keep_order(&self, account: &str, order: Purchase) -> Result<Purchase> {
        let inserted = sqlx::query(
            "INSERT INTO proxy_order (account, ticket_type, expiration, user_secret, deposit_key, request, request_info)
             VALUES (?, ?, ?, ?, ?, ?, ?)",
        )
        .bind(account)
        .bind(i64::from(order.ticket_type.number()))
        .bind(i64::from(order.expiration.timestamp()))
        .bind(Zeroizing::new(order.user.to_bytes()).as_slice())
        .bind(Zeroizing::new(order.deposit_key.to_bytes()).as_slice())
        .bind(order.request.to_bytes())
        .bind(Zeroizing::new(order.info.to_bytes()).as_slice())
        .execute(&self.pool)
        .await
        .map_err(TicketbookError::database("save an order"))?;
        Ok(Purchase { id: inserted.last_insert_rowid(), ..order })
    }

    /// Removes an order, and keeps its ticketbook in the same step, with the pause before its first use.
    pub(crate) async fn end_order(&self, id: i64, book: Option<(&IssuedTicketBook, Option<Duration>)>) -> Result<()> {
        let failed = || TicketbookError::database("finish an order");
        let mut change = self.pool.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        if let Some((book, pause)) = book {
            super::books::insert(&mut change, book, TICKETBOOK_SIZE).await?;
            if let Some(pause) = pause {
                Self::delay_first_use(&mut change, book, pause).await?;
            }
        }
        sqlx::query("DELETE FROM proxy_order WHERE id = ?").bind(id).execute(&mut *change).await.map_err(failed())?;
        change.commit().await.map_err(failed())
    }
}
