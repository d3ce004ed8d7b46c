//! Committing a batch. Its rows and the height that they reach are one transaction, so each block counts exactly once.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use sqlx::{Any, AnyConnection, AssertSqlSafe, Executor as _, Transaction};

use super::{Store, rows};
use crate::batch::{Batch, CostRow, Row};
use crate::period::day_of;
use crate::{HistoryError, MovementKind, NetworkFigures, NodeFigures, Replay, Result};

/// Rows of one statement. The rest is written in powers of two, so that few statements have to be prepared.
const MAX_ROWS: usize = 128;
/// Differing balances that are read at once.
const MAX_DIFFERENCES: usize = 20_000;

#[derive(Debug)]
pub(crate) struct Writer {
    pub(super) db: Transaction<'static, Any>,
    is_postgres: bool,
    prefix: &'static str,
}

enum Cell {
    Integer(Option<i128>),
    Text(Option<String>),
}

/// What happens to a row whose key exists: the names of the key's columns, of those that are replaced, and of those that are added to.
type Conflict = Option<[&'static str; 3]>;

const ACCOUNT_DAY: Conflict = Some(["account day", "", "balance vesting"]);
const POSITION_DAY: Conflict =
    Some(["account node_id is_operator is_vested day", "principal queued entry_unit_reward", "rewards"]);
const NODE_DAY: Conflict = Some([
    "node_id day",
    "pledged delegated delegations exact_pledged exact_delegated unit_reward",
    "operator_reward delegator_reward mix_epochs entry_epochs exit_epochs standby_epochs unknown_epochs",
]);
const NODE_COST: Conflict = Some(["node_id height", "kind margin cost", ""]);
const NETWORK_DAY: Conflict = Some([
    "day",
    "nodes pledged delegated delegations operator_reward delegator_reward mixnodes entries exits ticketbooks tickets",
    "",
]);

impl Store {
    /// Stores what was replayed since the last commit.
    ///
    /// # Errors
    /// [`HistoryError`]. The replay must then be loaded again.
    pub fn commit<'a>(&'a self, replay: &'a mut Replay) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.writer(replay).await?.commit(replay).await })
    }

    pub(crate) async fn writer(&self, replay: &mut Replay) -> Result<Writer> {
        let mut db = self.begin(&self.writer).await?;
        self.count_commit(&mut db, replay).await?;
        Ok(Writer { db, is_postgres: self.is_postgres, prefix: self.prefix })
    }

    pub(super) async fn count_commit(&self, db: &mut AnyConnection, replay: &mut Replay) -> Result<()> {
        let count = format!("UPDATE {}progress SET commits = commits + 1 WHERE commits = $1", self.prefix);
        if sqlx::query(AssertSqlSafe(count)).bind(replay.commits).execute(db).await?.rows_affected() != 1 {
            return Err(HistoryError::Unusable("another nym-api writes to it too".into()));
        }
        replay.commits += 1;
        Ok(())
    }
}

impl Writer {
    pub(crate) async fn commit(mut self, replay: &mut Replay) -> Result<()> {
        self.write(replay.take_batch()).await?;
        let (state, coverage) =
            (serde_json::to_string(&replay.progress).map_err(rows::damaged)?, &replay.progress.coverage);
        let update = sqlx::query(AssertSqlSafe(format!(
            "UPDATE {}progress SET height = $1, time = $2, state = $3",
            self.prefix
        )));
        update.bind(coverage.height).bind(coverage.time).bind(state).execute(&mut *self.db).await?;
        Ok(self.db.commit().await?)
    }

    /// They go through a table, because anybody can create accounts.
    pub(crate) async fn add_chain_balances(&mut self, balances: Vec<(String, i128)>) -> Result<()> {
        let rows = balances.into_iter().map(|(account, balance)| vec![text(account), integer(balance)]).collect();
        self.insert("chain_balance", None, rows).await
    }

    /// Writes a row for each account whose rows do not add up to the chain's balance.
    pub(crate) async fn adopt_chain_balances(&mut self, replay: &mut Replay, kind: MovementKind) -> Result<()> {
        let prefix = self.prefix;
        let query = format!(
            "SELECT account, CAST(SUM(balance) AS BIGINT) FROM (
                 SELECT account, balance FROM {prefix}chain_balance
                 UNION ALL SELECT account, -SUM(balance) FROM {prefix}account_day GROUP BY account
             ) parts GROUP BY account HAVING SUM(balance) <> 0 ORDER BY account LIMIT {MAX_DIFFERENCES}"
        );
        loop {
            self.write(replay.take_batch()).await?;
            let differences: Vec<(String, i64)> =
                sqlx::query_as(AssertSqlSafe(query.as_str())).fetch_all(&mut *self.db).await?;
            differences.iter().for_each(|(account, balance)| replay.adjust_balance(account, (*balance).into(), kind));
            if differences.len() < MAX_DIFFERENCES {
                return Ok(self
                    .db
                    .execute(AssertSqlSafe(format!("DELETE FROM {prefix}chain_balance")))
                    .await
                    .map(drop)?);
            }
        }
    }

    async fn write(&mut self, batch: Batch) -> Result<()> {
        for (table, conflict, rows) in tables(batch) {
            self.insert(table, conflict, rows).await?;
        }
        Ok(())
    }

    async fn insert(&mut self, table: &str, conflict: Conflict, rows: Vec<Vec<Cell>>) -> Result<()> {
        let (width, mut rows) = (rows.first().map_or(0, Vec::len), rows.into_iter());
        let mut statement = (0, String::new());
        while let Some(count) = rows.len().min(MAX_ROWS).checked_ilog2().map(|bits| 1 << bits) {
            if statement.0 != count {
                statement = (count, self.statement(table, conflict, width, count));
            }
            let mut query = sqlx::query(AssertSqlSafe(statement.1.as_str()));
            for cell in rows.by_ref().take(count).flatten() {
                let too_large = |_| HistoryError::Unusable("an amount on this chain needs more than 63 bits".into());
                query = match cell {
                    Cell::Integer(value) => query.bind(value.map(i64::try_from).transpose().map_err(too_large)?),
                    Cell::Text(value) => query.bind(value),
                };
            }
            query.execute(&mut *self.db).await?;
        }
        Ok(())
    }

    fn statement(&self, table: &str, conflict: Conflict, width: usize, count: usize) -> String {
        let table = format!("{}{table}", self.prefix);
        // SQLite takes quadratic time to look up numbered parameters.
        let parameter = |number: usize| if self.is_postgres { format!("${number}") } else { "?".to_owned() };
        let row = |row: usize| (1..=width).map(|column| parameter(row * width + column)).collect::<Vec<_>>().join(",");
        let insert = format!("INSERT INTO {table} VALUES ({})", (0..count).map(row).collect::<Vec<_>>().join("),("));
        let Some([key, replaced, added]) = conflict else { return insert };
        let replaced = replaced.split_whitespace().map(|column| format!("{column} = excluded.{column}"));
        let added = added.split_whitespace().map(|column| format!("{column} = {table}.{column} + excluded.{column}"));
        format!(
            "{insert} ON CONFLICT ({}) DO UPDATE SET {}",
            key.replace(' ', ","),
            replaced.chain(added).collect::<Vec<_>>().join(",")
        )
    }
}

/// The cells are in the order of the schema's columns.
fn tables(batch: Batch) -> [(&'static str, Conflict, Vec<Vec<Cell>>); 10] {
    let mut sums = BTreeMap::<_, (i128, i128)>::new();
    for Row { account, time, change, .. } in &batch.rows {
        let sum = sums.entry((account.clone(), day_of(*time))).or_default();
        *sum = (sum.0 + change.balance, sum.1 + change.vesting);
    }
    let sums =
        sums.into_iter().map(|((account, day), sum)| vec![text(account), integer(day), integer(sum.0), integer(sum.1)]);
    let positions = batch.positions.into_iter().map(|((key, day), (position, rewards))| {
        let mut cells =
            vec![text(key.account), integer(key.node), integer(key.is_operator), integer(key.is_vested), integer(day)];
        cells.extend([
            integer(position.principal),
            integer(position.queued),
            text(position.unit_reward),
            integer(rewards),
        ]);
        cells
    });
    let nodes = batch.nodes.into_iter().map(|((id, day), change)| {
        let (node, operator_reward, delegator_reward) = (change.node, change.operator_reward, change.delegator_reward);
        let mut cells = with_node(
            vec![integer(id), integer(day)],
            NodeFigures { operator_reward, delegator_reward, ..node.figures() },
        );
        cells.extend(change.epochs.map(integer));
        cells.extend([node.operator, node.delegates, node.unit_reward].map(text));
        cells
    });
    let node_epochs = batch.node_epochs.into_iter();
    let node_epochs = node_epochs.map(|(id, row)| {
        with_node(vec![integer(id), integer(row.time), integer(row.epoch), text(row.role)], row.figures)
    });
    let days = batch.days.into_iter().map(|(day, figures)| with_network(vec![integer(day)], figures));
    let epochs =
        batch.epochs.into_iter().map(|row| with_network(vec![integer(row.time), integer(row.epoch)], row.figures));
    let gaps = batch
        .gaps
        .into_iter()
        .map(|gap| [gap.from_height, gap.from_time, gap.to_height, gap.to_time].map(integer).into());
    let costs = batch.costs.into_iter().map(|((id, height), CostRow { time, kind, costs })| {
        vec![integer(id), integer(height), integer(time), text(kind), text(costs.margin), text(costs.cost)]
    });
    let tickets = batch.tickets.into_iter().map(|((id, time, height), (tickets, income))| {
        vec![integer(id), integer(time), integer(height), integer(tickets), integer(income)]
    });
    [
        ("movement", None, batch.rows.into_iter().map(movement).collect()),
        ("account_day", ACCOUNT_DAY, sums.collect()),
        ("position_day", POSITION_DAY, positions.collect()),
        ("node_day", NODE_DAY, nodes.collect()),
        ("node_epoch", None, node_epochs.collect()),
        ("network_day", NETWORK_DAY, days.collect()),
        ("network_epoch", None, epochs.collect()),
        ("gap", None, gaps.collect()),
        ("node_cost", NODE_COST, costs.collect()),
        ("node_ticket", None, tickets.collect()),
    ]
}

fn movement(row: Row) -> Vec<Cell> {
    let mut cells =
        vec![text(row.account), integer(row.time), integer(row.id), integer(row.height), text(row.kind.name())];
    cells.extend([Cell::Integer(row.node.map(i128::from)), integer(row.is_vested), Cell::Text(row.counterparty)]);
    cells.extend(row.change.parts().map(integer));
    cells.extend([integer(row.fee), Cell::Text(row.hash), Cell::Text(row.memo)]);
    cells
}

fn with_node(mut cells: Vec<Cell>, figures: NodeFigures) -> Vec<Cell> {
    let NodeFigures { pledged, delegated, delegations, operator_reward, delegator_reward } = figures;
    cells.extend([pledged, delegated, delegations.into(), operator_reward, delegator_reward].map(integer));
    cells
}

fn with_network(mut cells: Vec<Cell>, figures: NetworkFigures) -> Vec<Cell> {
    cells.push(integer(figures.nodes));
    cells = with_node(cells, figures.sums);
    cells.extend([figures.mixnodes, figures.entries, figures.exits].map(|count| Cell::Integer(count.map(i128::from))));
    cells.extend([figures.ticketbooks, figures.tickets].map(integer));
    cells
}

fn integer(value: impl Into<i128>) -> Cell {
    Cell::Integer(Some(value.into()))
}

fn text(value: impl ToString) -> Cell {
    Cell::Text(Some(value.to_string()))
}
