//! How many tickets in a row each gateway has refused as spent. It is on disk, so that a client that restarts loses no more.
//! A row's `ticket_type` names the hop.

use std::collections::BTreeMap;

use nym_ecash::{EcashDay, TicketType};

use super::Store;
use crate::{Result, TicketbookError};

impl Store {
    /// By the gateway's identity.
    pub(crate) async fn refusals(&self, ticket_type: TicketType, today: EcashDay) -> Result<BTreeMap<Vec<u8>, u8>> {
        let query = sqlx::query_as("SELECT gateway, count FROM gateway_refusal WHERE ticket_type = ? AND day = ?")
            .bind(i64::from(ticket_type.number()))
            .bind(i64::from(today.timestamp()));
        let rows: Vec<(Vec<u8>, u8)> =
            query.fetch_all(&self.pool).await.map_err(TicketbookError::database("read its refusals"))?;
        Ok(rows.into_iter().collect())
    }

    /// `decide` turns a gateway's count into a result and the new count. No other client counts meanwhile.
    pub(crate) async fn count_refusals<T>(
        &self,
        ticket_type: TicketType,
        gateway: &[u8; 32],
        today: EcashDay,
        decide: impl FnOnce(u8) -> (T, u8),
    ) -> Result<T> {
        let failed = || TicketbookError::database("save a refusal");
        let (ticket_type, today) = (i64::from(ticket_type.number()), i64::from(today.timestamp()));
        let mut change = self.pool.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        // The store keeps no history of the gateways that it has paid.
        let outdated = sqlx::query("DELETE FROM gateway_refusal WHERE day < ?").bind(today);
        outdated.execute(&mut *change).await.map_err(failed())?;
        let before: Option<(i64, u8)> =
            sqlx::query_as("DELETE FROM gateway_refusal WHERE gateway = ? AND ticket_type = ? RETURNING day, count")
                .bind(gateway.as_slice())
                .bind(ticket_type)
                .fetch_optional(&mut *change)
                .await
                .map_err(failed())?;
        let (result, count) = decide(before.filter(|(day, _)| *day == today).map_or(0, |(_, count)| count));
        if count > 0 {
            sqlx::query("INSERT INTO gateway_refusal (gateway, ticket_type, day, count) VALUES (?, ?, ?, ?)")
                .bind(gateway.as_slice())
                .bind(ticket_type)
                .bind(today)
                .bind(count)
                .execute(&mut *change)
                .await
                .map_err(failed())?;
        }
        change.commit().await.map_err(failed())?;
        Ok(result)
    }

    pub(crate) async fn clear_refusals(&self) -> Result<()> {
        let query = sqlx::query("DELETE FROM gateway_refusal");
        query.execute(&self.pool).await.map(drop).map_err(TicketbookError::database("forget its refusals"))
    }
}
