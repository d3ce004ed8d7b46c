//! An account's statement. Daily earnings are not stored: they follow from its positions and their nodes' days.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use nym_files::format_date;
use sqlx::any::AnyRow;
use sqlx::{AnyConnection, AssertSqlSafe, Row as _};

use super::rows::{self, integer};
use super::{Store, stakes_at};
use crate::period::{DAY, day_of};
use crate::stakes::{Key, Node, Position};
use crate::{HistoryError, Holdings, Movement, MovementKind, Period, Result, RowOrder, Statement};

/// Stored rows of a page.
const MAX_MOVEMENTS: usize = 1000;
/// A page has as many days as keep its earnings below this, but at least one.
const MAX_EARNINGS: i64 = 2000;

/// A page with a limit goes through so many runs of those days before it is returned with fewer rows.
const MAX_SCANS: usize = 16;
/// A day's earnings are numbered from here, after all its stored rows.
const FIRST_EARNING: i64 = 1 << 62;

/// A row's time and number, by which rows are ordered. Today's earnings have the end of the day, which does not move.
type Place = (i64, i64);

/// Goes through an account's rows from `since` to `until` or back, `days` at a time.
struct Scan<'a> {
    account: &'a str,
    order: RowOrder,
    since: i64,
    until: i64,
    days: i64,
    now: i64,
}

/// What changed on a day. A position comes with the change of its reward that stored rows account for.
#[derive(Default)]
struct Day {
    nodes: Vec<(u32, Node)>,
    positions: Vec<(Key, Position, i128)>,
}

impl Store {
    /// A page of the statement of a valid address, oldest first.
    ///
    /// # Errors
    /// [`HistoryError`].
    pub fn statement<'a>(&'a self, account: &'a str, period: &'a Period) -> BoxFuture<'a, Result<Statement>> {
        self.statement_in_order(account, period, RowOrder::Oldest, None)
    }

    /// The same in either order, and with at most `limit` rows.
    ///
    /// # Errors
    /// [`HistoryError`].
    pub fn statement_in_order<'a>(
        &'a self,
        account: &'a str,
        period: &'a Period,
        order: RowOrder,
        limit: Option<usize>,
    ) -> BoxFuture<'a, Result<Statement>> {
        Box::pin(async move {
            if !self.contracts.is_recorded(account) {
                return Err(HistoryError::NotRecorded("the chain's accounts for fees have no history".into()));
            }
            if limit.is_some_and(|limit| !(1..=MAX_MOVEMENTS).contains(&limit)) {
                return Err(HistoryError::Request(format!("limit must be from 1 to {MAX_MOVEMENTS}")));
            }
            let (mut db, coverage, range) = self.read(period).await?;
            let count = "SELECT COUNT(*) FROM (SELECT DISTINCT node_id, is_operator, is_vested FROM position_day WHERE account = $1) held";
            let positions: i64 = sqlx::query_scalar(count).bind(account).fetch_one(&mut *db).await?;
            let days = (MAX_EARNINGS / positions.max(1)).max(1);
            let scan = Scan { account, order, since: range.since, until: range.until, days, now: coverage.time };
            let from_end = order == RowOrder::Newest && period.cursor.is_none();
            let mut next = Some(if from_end { (range.until + DAY - 1, i64::MAX) } else { range.start });
            let mut found = Vec::new();
            for _ in 0..MAX_SCANS {
                let Some(start) = next else { break };
                next = scan.read(&mut db, start, &mut found).await?;
                if limit.is_none_or(|limit| found.len() >= limit) {
                    break;
                }
            }
            let limit = limit.unwrap_or(usize::MAX);
            let next = found.get(limit).map(|(place, _)| *place).or(next).map(cursor);
            let rows = Vec::from_iter(found.into_iter().take(limit).map(|(_, row)| row));
            let (opening, closing) =
                (holdings(&mut db, account, range.since - DAY).await?, holdings(&mut db, account, range.until).await?);
            let correction = "SELECT time FROM movement WHERE account = $1 AND time >= $2 AND kind = 'correction' ORDER BY time LIMIT 1";
            let corrected_at =
                sqlx::query_scalar(correction).bind(account).bind(range.since).fetch_all(&mut *db).await?.pop();
            let (since, until) = (format_date(range.since), format_date(range.until));
            Ok(Statement {
                account: account.to_owned(),
                since,
                until,
                opening,
                closing,
                corrected_at,
                rows,
                next,
                coverage,
            })
        })
    }
}

impl Scan<'_> {
    /// Adds the next rows from `start` on to `found`, and returns the place of those that follow.
    async fn read(
        &self,
        db: &mut AnyConnection,
        start: Place,
        found: &mut Vec<(Place, Movement)>,
    ) -> Result<Option<Place>> {
        let is_forward = self.order == RowOrder::Oldest;
        let reach = (self.days - 1) * DAY;
        let near = day_of(start.0);
        let mut far = if is_forward { self.until.min(near + reach) } else { self.since.max(near - reach) };
        let (selection, bound, mut next) = if is_forward {
            (
                ">= ($2, $3) AND time < $4 ORDER BY time, id",
                far + DAY,
                (far < self.until).then_some((far + DAY, i64::MIN)),
            )
        } else {
            (
                "<= ($2, $3) AND time >= $4 ORDER BY time DESC, id DESC",
                far,
                (far > self.since).then_some((far - 1, i64::MAX)),
            )
        };
        let query =
            format!("SELECT * FROM movement WHERE account = $1 AND (time, id) {selection} LIMIT {}", MAX_MOVEMENTS + 1);
        let query = sqlx::query(AssertSqlSafe(query)).bind(self.account).bind(start.0).bind(start.1).bind(bound);
        let stored = query.fetch_all(&mut *db).await?;
        let mut rows = stored.iter().map(placed).collect::<Result<Vec<_>>>()?;
        if let Some((place, _)) = rows.get(MAX_MOVEMENTS) {
            next = Some(*place);
            far = day_of(place.0);
        }
        rows.truncate(MAX_MOVEMENTS);
        rows.dedup_by(|(_, later), (_, row)| merge(later, row));
        rows.extend(earnings(db, self.account, (near.min(far), near.max(far)), self.now).await?);
        let precedes = |one: Place, other: Place| if is_forward { one < other } else { one > other };
        rows.retain(|(place, _)| !precedes(*place, start) && next.is_none_or(|next| precedes(*place, next)));
        rows.sort_by_key(|(place, _)| *place);
        if !is_forward {
            rows.reverse();
        }
        found.append(&mut rows);
        Ok(next)
    }
}

fn cursor((time, number): Place) -> String {
    if number == i64::MIN { time.to_string() } else { format!("{time}.{number}") }
}

fn placed(row: &AnyRow) -> Result<(Place, Movement)> {
    Ok(((row.try_get("time")?, row.try_get("id")?), movement(row)?))
}

impl Movement {
    /// The one row that leads from some holdings to others, across a gap or in a correction.
    pub fn between(time: i64, kind: MovementKind, before: Holdings, after: Holdings) -> Self {
        let change = Holdings {
            balance: after.balance - before.balance,
            vesting: after.vesting - before.vesting,
            staked: after.staked - before.staked,
            rewards: after.rewards - before.rewards,
        };
        describe(time, kind, (None, false), change, 0)
    }
}

/// Joins the rows of one gap or correction. Apart, stake that was placed meanwhile would look like a sale and a purchase.
fn merge(next: &mut Movement, row: &mut Movement) -> bool {
    let is_same = matches!(row.kind, MovementKind::Gap | MovementKind::Correction)
        && (next.kind, next.height) == (row.kind, row.height);
    if is_same {
        *row =
            Movement { height: row.height, ..describe(row.time, row.kind, (None, false), row.change + next.change, 0) };
    }
    is_same
}

/// At the end of a day.
async fn holdings(db: &mut AnyConnection, account: &str, day: i64) -> Result<Holdings> {
    let query = "SELECT CAST(COALESCE(SUM(balance), 0) AS BIGINT), CAST(COALESCE(SUM(vesting), 0) AS BIGINT)
                 FROM account_day WHERE account = $1 AND day <= $2";
    let (balance, vesting): (i64, i64) = sqlx::query_as(query).bind(account).bind(day).fetch_one(&mut *db).await?;
    let (stakes, unstaked) = (
        stakes_at(db, "", Some(account), day).await?,
        Holdings { balance: balance.into(), vesting: vesting.into(), ..Holdings::default() },
    );
    Ok(stakes.positions.keys().fold(unstaked, |sum, key| sum + stakes.value(key)))
}

/// A position earns on a day what its reward has grown by, apart from what that day's rows have changed.
async fn earnings(
    db: &mut AnyConnection,
    account: &str,
    (first, last): (i64, i64),
    now: i64,
) -> Result<Vec<(Place, Movement)>> {
    let (mut stakes, mut days) = (stakes_at(db, "", Some(account), first - DAY).await?, BTreeMap::<i64, Day>::new());
    let query = |text| sqlx::query(text).bind(account).bind(first).bind(last);
    for row in
        query("SELECT * FROM position_day WHERE account = $1 AND day BETWEEN $2 AND $3").fetch_all(&mut *db).await?
    {
        let (key, position) = rows::position(&row)?;
        days.entry(row.try_get("day")?).or_default().positions.push((key, position, integer(&row, "rewards")?));
    }
    let nodes = "SELECT node_id, day, exact_pledged, exact_delegated, unit_reward, delegations FROM node_day
                 WHERE node_id IN (SELECT node_id FROM position_day WHERE account = $1) AND day BETWEEN $2 AND $3";
    for row in query(nodes).fetch_all(db).await? {
        days.entry(row.try_get("day")?).or_default().nodes.push((integer(&row, "node_id")?, rows::node(&row)?));
    }
    let mut earnings = Vec::new();
    for (day, Day { nodes, positions }) in days {
        let mut explained: BTreeMap<_, _> =
            stakes.positions.keys().map(|key| (key.clone(), stakes.value(key).rewards)).collect();
        stakes.nodes.extend(nodes);
        for (key, position, rewards) in positions {
            stakes.set_position(&key, position);
            *explained.entry(key).or_default() += rewards;
        }
        let mut number = FIRST_EARNING;
        for (key, explained) in explained {
            let change = Holdings { rewards: stakes.value(&key).rewards - explained, ..Holdings::default() };
            let kind = if key.is_operator { MovementKind::EarnedAsOperator } else { MovementKind::EarnedAsDelegator };
            if change.rewards != 0 {
                let row = describe(now.min(day + DAY - 1), kind, (Some(key.node), key.is_vested), change, 0);
                earnings.push(((day + DAY - 1, number), row));
                number += 1;
            }
        }
    }
    Ok(earnings)
}

fn movement(row: &AnyRow) -> Result<Movement> {
    let change = Holdings {
        balance: integer(row, "balance")?,
        vesting: integer(row, "vesting")?,
        staked: integer(row, "staked")?,
        rewards: integer(row, "rewards")?,
    };
    let node = row.try_get::<Option<i64>, _>("node_id")?.and_then(|node| node.try_into().ok());
    let (kind, is_vested) =
        (MovementKind::named(&row.try_get::<String, _>("kind")?), integer::<i64>(row, "is_vested")? != 0);
    Ok(Movement {
        height: row.try_get("height")?,
        counterparty: row.try_get("counterparty")?,
        transaction: row.try_get("tx_hash")?,
        memo: row.try_get("memo")?,
        ..describe(row.try_get("time")?, kind, (node, is_vested), change, integer(row, "fee")?)
    })
}

fn describe(
    time: i64,
    kind: MovementKind,
    (node_id, is_vested): (Option<u32>, bool),
    change: Holdings,
    fee: i128,
) -> Movement {
    let amount = match kind {
        kind if kind.is_transfer() => change.total() + fee,
        kind if kind.is_earning() => change.rewards,
        MovementKind::Compounded => change.staked,
        MovementKind::VestingWithdrawn => -change.vesting,
        _ => -(change.staked + change.rewards),
    };
    let reward =
        if kind.is_transfer() || kind.is_earning() || kind == MovementKind::Converted { 0 } else { -change.rewards };
    let description = kind.describe(node_id, is_vested);
    Movement {
        time,
        height: None,
        kind,
        description,
        node_id,
        counterparty: None,
        amount,
        fee,
        reward,
        change,
        transaction: None,
        memo: None,
    }
}
