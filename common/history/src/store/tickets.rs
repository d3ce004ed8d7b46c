//! The tickets that nodes' owners were paid for.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use nym_files::format_date;
use sqlx::AnyConnection;

use super::{Store, rows};
use crate::period::{DAY, day_of};
use crate::stakes::NO_NODE;
use crate::{HistoryError, Result, TicketIncome, TicketIncomes};

/// The days that [`TicketIncomes`] covers.
const RECENT_DAYS: i64 = 30;
const BY_NODE: &str = "SELECT node_id, CAST(SUM(tickets) AS BIGINT), CAST(SUM(income) AS BIGINT) FROM node_ticket
    WHERE time >= $1 GROUP BY node_id ORDER BY 3 DESC, 1";
const BY_DAY: &str =
    "SELECT time - time % 86400, CAST(SUM(tickets) AS BIGINT), CAST(SUM(income) AS BIGINT) FROM node_ticket
    WHERE node_id = $1 AND time >= $2 AND time < $3 GROUP BY 1";

/// Tickets and income by day.
type Paid = BTreeMap<i64, (i64, i64)>;

/// What is known of one node's tickets on some days.
#[derive(Default)]
pub(super) struct TicketDays {
    /// The first day with a whole record, if there is any record.
    since: Option<i64>,
    own: Paid,
    /// What went to accounts without a node.
    others: Paid,
}

impl TicketDays {
    /// The tickets and the income of a day, if they are known.
    pub(super) fn on(&self, day: i64) -> Option<(i64, i64)> {
        let none = (!self.others.contains_key(&day)).then_some((0, 0));
        self.own.get(&day).copied().or(none).filter(|_| self.since.is_some_and(|since| since <= day))
    }
}

impl Store {
    /// Each node's tickets and income of the last days.
    ///
    /// # Errors
    /// [`HistoryError`], also during the first backfill.
    pub fn ticket_incomes(&self) -> BoxFuture<'_, Result<TicketIncomes>> {
        Box::pin(async move {
            let (mut db, coverage) = self.read_coverage().await?;
            coverage.checked_height.ok_or(HistoryError::Backfilling(coverage.height))?;
            let recorded = self.first_ticket_day(&mut db).await?.filter(|day| *day <= coverage.time);
            let unrecorded = "this history records nodes' tickets from the next UTC day on";
            let recorded = recorded.ok_or_else(|| HistoryError::NotRecorded(unrecorded.into()))?;
            let since = day_of(coverage.first_time.max(coverage.time - (RECENT_DAYS - 1) * DAY)).max(recorded);
            let stored: Vec<(i64, i64, i64)> = sqlx::query_as(BY_NODE).bind(since).fetch_all(&mut *db).await?;
            let node = |(node_id, tickets, income): (i64, i64, i64)| {
                let node_id = Some(u32::try_from(node_id).map_err(rows::damaged)?).filter(|id| *id != NO_NODE);
                Ok(TicketIncome { node_id, tickets, ticket_income: income.into() })
            };
            let nodes = stored.into_iter().map(node).collect::<Result<_>>()?;
            Ok(TicketIncomes { since: format_date(since), nodes, coverage })
        })
    }

    pub(super) async fn ticket_days(
        &self,
        db: &mut AnyConnection,
        node_id: u32,
        days: (i64, i64),
    ) -> Result<TicketDays> {
        let since = self.first_ticket_day(db).await?;
        if since.is_none() {
            return Ok(TicketDays::default());
        }
        let own = paid(db, node_id, days).await?;
        Ok(TicketDays { since, own, others: paid(db, NO_NODE, days).await? })
    }

    /// The first day of which no block was read by a release that records no tickets.
    async fn first_ticket_day(&self, db: &mut AnyConnection) -> Result<Option<i64>> {
        Ok(self.progress(db).await?.0.tickets_after.map(|time| day_of(time) + DAY))
    }
}

async fn paid(db: &mut AnyConnection, node_id: u32, (first, last): (i64, i64)) -> Result<Paid> {
    let stored: Vec<(i64, i64, i64)> =
        sqlx::query_as(BY_DAY).bind(i64::from(node_id)).bind(first).bind(last + DAY).fetch_all(db).await?;
    Ok(stored.into_iter().map(|(day, tickets, income)| (day, (tickets, income))).collect())
}
