//! The figures of a node and of the network, by day and by epoch.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use nym_files::format_date;
use sqlx::any::AnyRow;
use sqlx::{AssertSqlSafe, Row as _};

use super::tickets::TicketDays;
use super::{Store, rows};
use crate::batch::ROLES;
use crate::period::{DAY, days};
use crate::stakes::{Node, UNIT};
use crate::{Coverage, HistoryError, NetworkDay, NetworkEpoch, NodeDay, NodeEpoch, Period, Result, Series};

const MAX_DAYS: i64 = 366;
const MAX_EPOCHS: usize = 1000;

/// A day with the stored row that holds at its end, and the one that held at its start. They are the same if nothing changed.
struct StoredDay<'a> {
    day: i64,
    is_changed: bool,
    row: &'a AnyRow,
    before: Option<&'a AnyRow>,
    /// A node's tickets and their income, if they are known.
    paid: Option<(i64, i64)>,
}

/// Each of these fails with [`HistoryError`], also for an unknown node.
impl Store {
    /// A page of a node's days, from its bonding until its last stake has left.
    pub fn node_days<'a>(&'a self, node_id: u32, period: &'a Period) -> BoxFuture<'a, Result<Series<NodeDay>>> {
        Box::pin(self.days(Some(node_id), period, |StoredDay { day, is_changed, row, before, paid }, coverage| {
            let (node, mut roles) = (rows::node(row)?, BTreeMap::new());
            for role in ROLES.into_iter().filter(|_| is_changed) {
                let epochs: i64 = row.try_get(format!("{role}_epochs").as_str())?;
                roles.extend((epochs > 0).then(|| (role.to_owned(), epochs)));
            }
            let before = before.filter(|_| !coverage.is_interrupted(day)).map(rows::node).transpose()?;
            let growth = before.and_then(|before| growth(&before, &node));
            let figures = if is_changed { rows::node_figures(row)? } else { node.figures() };
            let (date, partial) = (format_date(day), coverage.is_partial(day));
            let tickets = paid.map(|(tickets, _)| tickets);
            let ticket_income = paid.map(|(_, income)| i128::from(income));
            let day = NodeDay { date, partial, figures, growth, roles, tickets, ticket_income };
            Ok((is_changed || node.has_stake()).then_some(day))
        }))
    }

    /// A page of the network's days.
    pub fn network_days<'a>(&'a self, period: &'a Period) -> BoxFuture<'a, Result<Series<NetworkDay>>> {
        Box::pin(self.days(None, period, |StoredDay { day, is_changed, row, .. }, coverage| {
            let mut figures = rows::network_figures(row)?;
            if !is_changed {
                (figures.sums.operator_reward, figures.sums.delegator_reward, figures.ticketbooks, figures.tickets) =
                    (0, 0, 0, 0);
            }
            Ok(Some(NetworkDay { date: format_date(day), partial: coverage.is_partial(day), figures }))
        }))
    }

    /// A page of the epochs in which a node had a role.
    pub fn node_epochs<'a>(&'a self, node_id: u32, period: &'a Period) -> BoxFuture<'a, Result<Series<NodeEpoch>>> {
        Box::pin(self.epochs(Some(node_id), period, |row| {
            let (epoch, time, role) = (row.try_get("epoch")?, row.try_get("time")?, row.try_get("role")?);
            Ok(NodeEpoch { epoch, time, role, figures: rows::node_figures(row)? })
        }))
    }

    /// A page of the network's epochs.
    pub fn network_epochs<'a>(&'a self, period: &'a Period) -> BoxFuture<'a, Result<Series<NetworkEpoch>>> {
        Box::pin(self.epochs(None, period, |row| {
            Ok(NetworkEpoch {
                epoch: row.try_get("epoch")?,
                time: row.try_get("time")?,
                figures: rows::network_figures(row)?,
            })
        }))
    }

    async fn days<T>(
        &self,
        node_id: Option<u32>,
        period: &Period,
        read: fn(StoredDay<'_>, &Coverage) -> Result<Option<T>>,
    ) -> Result<Series<T>> {
        let (mut db, coverage, range) = self.read(period).await?;
        let ((first, last), from) = (range.days(MAX_DAYS), selection(&mut db, node_id, "day").await?);
        let query = format!(
            "SELECT * FROM {from} AND day BETWEEN COALESCE((SELECT MAX(day) FROM {from} AND day < $2), $2) AND $3"
        );
        let stored = sqlx::query(AssertSqlSafe(query))
            .bind(node_id.map_or(0, i64::from))
            .bind(first)
            .bind(last)
            .fetch_all(&mut *db)
            .await?;
        let tickets = match node_id {
            Some(node_id) => self.ticket_days(&mut db, node_id, (first, last)).await?,
            None => TicketDays::default(),
        };
        let stored = stored.iter().map(|row| Ok((row.try_get("day")?, row))).collect::<Result<BTreeMap<i64, _>>>()?;
        let (at, mut rows) = (|day: i64| stored.range(..=day).next_back().map(|(_, row)| *row), Vec::new());
        for day in days(first, last).filter(|day| !coverage.lacks(*day)) {
            let Some(row) = at(day) else { continue };
            rows.extend(read(
                StoredDay {
                    day,
                    is_changed: stored.contains_key(&day),
                    row,
                    before: at(day - DAY),
                    paid: tickets.on(day),
                },
                &coverage,
            )?);
        }
        Ok(Series { rows, next: range.cursor_after(last), coverage })
    }

    async fn epochs<T>(
        &self,
        node_id: Option<u32>,
        period: &Period,
        read: fn(&AnyRow) -> Result<T>,
    ) -> Result<Series<T>> {
        let (mut db, coverage, range) = self.read(period).await?;
        let (from, limit) = (selection(&mut db, node_id, "epoch").await?, MAX_EPOCHS + 1);
        let query = format!(
            "SELECT * FROM {from} AND (time, epoch) >= ($2, $3) AND time < $4 ORDER BY time, epoch LIMIT {limit}"
        );
        let query = sqlx::query(AssertSqlSafe(query))
            .bind(node_id.map_or(0, i64::from))
            .bind(range.start.0)
            .bind(range.start.1);
        let stored = query.bind(range.until + DAY).fetch_all(&mut *db).await?;
        let next = match stored.get(MAX_EPOCHS) {
            Some(row) => Some(format!("{}.{}", row.try_get::<i64, _>("time")?, row.try_get::<i64, _>("epoch")?)),
            None => None,
        };
        Ok(Series { rows: stored.iter().take(MAX_EPOCHS).map(read).collect::<Result<_>>()?, next, coverage })
    }
}

/// A table and a condition, whose parameter is the node, or 0 for the network.
async fn selection(db: &mut sqlx::AnyConnection, node_id: Option<u32>, unit: &str) -> Result<String> {
    let Some(node_id) = node_id else { return Ok(format!("network_{unit} WHERE $1 = 0")) };
    if sqlx::query("SELECT day FROM node_day WHERE node_id = $1 LIMIT 1")
        .bind(i64::from(node_id))
        .fetch_all(db)
        .await?
        .is_empty()
    {
        return Err(HistoryError::NotRecorded(format!("this history has no node {node_id}")));
    }
    Ok(format!("node_{unit} WHERE node_id = $1"))
}

fn growth(before: &Node, after: &Node) -> Option<f32> {
    let earned = after
        .unit_reward
        .checked_sub(before.unit_reward)
        .ok()
        .filter(|_| before.delegations > 0 && after.delegations > 0)?;
    earned.checked_div(before.unit_reward.saturating_add(UNIT)).ok()?.to_string().parse().ok()
}
