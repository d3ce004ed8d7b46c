//! Reading the days from which every node's realised yield follows.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use nym_files::format_date;
use sqlx::{AnyConnection, AssertSqlSafe};

use super::{Store, rows};
use crate::period::{DAY, day_of, days};
use crate::yields::{CostChange, DayEnd, WholeDay, window_starts};
use crate::{Coverage, HistoryError, NodeYield, Result, WINDOWS, Yields};

impl Store {
    /// What every node has paid up to the day before the last block's. This reads a year of all nodes' days, so keep the result.
    ///
    /// # Errors
    /// [`HistoryError`], also during the first backfill.
    pub fn yields(&self) -> BoxFuture<'_, Result<Yields>> {
        Box::pin(async move {
            let (mut db, coverage) = self.read_coverage().await?;
            coverage.checked_height.ok_or(HistoryError::Backfilling(coverage.height))?;
            let until = day_of(coverage.time) - DAY;
            let [.., since] = window_starts(until);
            let whole_days = whole_days(&mut db, &coverage, since, until).await?;
            // Until it is set, the table may not exist.
            let costs_since = self.progress(&mut db).await?.0.costs_since;
            let mut changes = BTreeMap::new();
            if costs_since.is_some() {
                changes = cost_changes(&mut db, since, until).await?;
            }
            let ids: Vec<(i64,)> =
                sqlx::query_as("SELECT DISTINCT node_id FROM node_day ORDER BY node_id").fetch_all(&mut *db).await?;
            let mut nodes = Vec::new();
            for (id,) in ids {
                let (stored, own) = (day_ends(&mut db, id, since, until).await?, changes.remove(&id));
                let node_id = u32::try_from(id).map_err(rows::damaged)?;
                nodes.extend(NodeYield::new(node_id, until, &whole_days, &stored, &own.unwrap_or_default()));
            }
            Ok(Yields { until: format_date(until), windows: WINDOWS, costs_since, nodes, coverage })
        })
    }
}

async fn whole_days(db: &mut AnyConnection, coverage: &Coverage, since: i64, until: i64) -> Result<Vec<WholeDay>> {
    let query = format!("SELECT time / {DAY}, COUNT(*) FROM network_epoch WHERE time >= $1 GROUP BY 1");
    let epochs: Vec<(i64, i64)> = sqlx::query_as(AssertSqlSafe(query)).bind(since).fetch_all(db).await?;
    let epochs = BTreeMap::from_iter(epochs);
    let whole = days(since, until).filter(|day| !coverage.is_partial(*day));
    Ok(whole.map(|day| WholeDay { day, epochs: epochs.get(&(day / DAY)).copied().unwrap_or(0) }).collect())
}

async fn cost_changes(db: &mut AnyConnection, since: i64, until: i64) -> Result<BTreeMap<i64, Vec<CostChange>>> {
    let query = "SELECT node_id, time, kind FROM node_cost WHERE kind <> 'first' AND time >= $1 AND time < $2";
    let stored: Vec<(i64, i64, String)> = sqlx::query_as(query).bind(since).bind(until + DAY).fetch_all(db).await?;
    let mut changes = BTreeMap::<_, Vec<_>>::new();
    for (node_id, time, kind) in stored {
        changes.entry(node_id).or_default().push(CostChange { time, is_rise: kind == "rise" });
    }
    Ok(changes)
}

/// With the row that holds at the start of `since`.
async fn day_ends(db: &mut AnyConnection, node_id: i64, since: i64, until: i64) -> Result<Vec<DayEnd>> {
    let query = "SELECT day, pledged, delegations, unit_reward,
                     mix_epochs + entry_epochs + exit_epochs, standby_epochs + unknown_epochs
                 FROM node_day WHERE node_id = $1
                     AND day BETWEEN COALESCE((SELECT MAX(day) FROM node_day WHERE node_id = $1 AND day < $2), $2) AND $3
                 ORDER BY day";
    let stored: Vec<(i64, i64, i64, String, i64, i64)> =
        sqlx::query_as(query).bind(node_id).bind(since).bind(until).fetch_all(db).await?;
    let mut ends = Vec::with_capacity(stored.len());
    for (day, pledged, delegations, unit_reward, active_epochs, other_epochs) in stored {
        let unit_reward = unit_reward.parse::<f64>().map_err(rows::damaged)?;
        ends.push(DayEnd {
            day,
            is_bonded: pledged > 0,
            has_delegations: delegations > 0,
            unit_reward,
            epochs_in_role: active_epochs + other_epochs,
            active_epochs,
        });
    }
    Ok(ends)
}
