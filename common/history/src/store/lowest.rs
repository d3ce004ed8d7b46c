//! Every node's lowest stake, from which floors are advised.

use futures::future::BoxFuture;
use nym_files::format_date;

use super::{Store, rows};
use crate::period::{DAY, day_of};
use crate::{HistoryError, LOWEST_STAKE_DAYS, LowestStake, LowestStakes, Result};

/// Each node's rows from the one that holds at the end of the first day. `CROSS JOIN` makes SQLite read no older ones.
const QUERY: &str = "SELECT nodes.node_id, MIN(pledged + delegated)
    FROM (SELECT DISTINCT node_id FROM node_day) AS nodes CROSS JOIN node_day AS days
    WHERE days.node_id = nodes.node_id
        AND days.day >= (SELECT MAX(day) FROM node_day WHERE node_id = nodes.node_id AND day <= $1)
    GROUP BY nodes.node_id HAVING MIN(pledged) > 0 ORDER BY nodes.node_id";

impl Store {
    /// Each node's lowest stake at the ends of the last [`LOWEST_STAKE_DAYS`] days and now, as far as they are covered.
    ///
    /// # Errors
    /// [`HistoryError`], also during the first backfill.
    pub fn lowest_stakes(&self) -> BoxFuture<'_, Result<LowestStakes>> {
        Box::pin(async move {
            let (mut db, coverage) = self.read_coverage().await?;
            coverage.checked_height.ok_or(HistoryError::Backfilling(coverage.height))?;
            let since = day_of(coverage.first_time.max(coverage.time - i64::from(LOWEST_STAKE_DAYS) * DAY));
            let stored: Vec<(i64, i64)> = sqlx::query_as(QUERY).bind(since).fetch_all(&mut *db).await?;
            let node = |(node_id, stake): (i64, i64)| {
                Ok(LowestStake { node_id: node_id.try_into().map_err(rows::damaged)?, stake: stake.into() })
            };
            let nodes = stored.into_iter().map(node).collect::<Result<_>>()?;
            Ok(LowestStakes { since: format_date(since), nodes, coverage })
        })
    }
}
