//! Going back to the block before a gap (`docs/protocol/history.md` §2). A fill writes tables of its own, which no reader sees.

use nym_io::database::CHECKPOINT;
use sqlx::{AnyConnection, AssertSqlSafe, Executor as _};

use super::writer::Writer;
use super::{SCHEMA, Store, rows};
use crate::batch::Progress;
use crate::period::day_of;
use crate::{Coverage, Gap, Replay, Result};

/// What the names of a fill's tables begin with.
const PREFIX: &str = "fill_";
/// The tables whose earlier rows a replay reads.
const STATE: [&str; 4] = ["account_day", "position_day", "node_day", "node_cost"];
/// The tables in which one value of `day` or `time` can have rows from both sides of a gap, with that column and the others.
/// `network_day` is not among them, because the progress holds its last row.
const SAVED: [(&str, &str, &str); 5] = [
    ("account_day", "day", "account, balance, vesting"),
    ("position_day", "day", "account, node_id, is_operator, is_vested, principal, queued, entry_unit_reward, rewards"),
    (
        "node_day",
        "day",
        "node_id, pledged, delegated, delegations, operator_reward, delegator_reward, mix_epochs, entry_epochs, exit_epochs,
         standby_epochs, unknown_epochs, exact_pledged, exact_delegated, unit_reward",
    ),
    ("node_epoch", "time", "node_id, epoch, role, pledged, delegated, delegations, operator_reward, delegator_reward"),
    (
        "network_epoch",
        "time",
        "epoch, nodes, pledged, delegated, delegations, operator_reward, delegator_reward, mixnodes, entries, exits, ticketbooks,
         tickets",
    ),
];

/// The history from a gap on, as it is read again.
#[derive(Debug)]
pub(crate) struct Fill {
    pub(crate) store: Store,
    pub(crate) replay: Replay,
    from_height: i64,
    /// Each table, with the condition for the rows that it replaces.
    replaced: Vec<(&'static str, String)>,
}

/// The bytes of an SQLite file.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Space {
    pub(crate) used: u64,
    pub(crate) reusable: u64,
}

impl Store {
    /// Saves what is needed to go back to the stored block. It must come before the gap's own rows.
    pub(crate) async fn save_before_gap(&self, writer: &mut Writer, gap: &Gap) -> Result<()> {
        let db = &mut *writer.db;
        let time = self.progress(db).await?.0.coverage.time;
        let progress = [("progress", "time", "state")];
        for (table, column, others) in SAVED.into_iter().chain(progress) {
            let select = format!(
                "SELECT CAST({} AS BIGINT) AS from_height, {column}, {others} FROM {table} WHERE {column} = {}",
                gap.from_height,
                value_at(column, time)
            );
            let statement = match self.has_table(db, &format!("{table}_before_gap")).await? {
                true => format!("INSERT INTO {table}_before_gap {select}"),
                false => format!("CREATE TABLE {table}_before_gap AS {select}"),
            };
            db.execute(AssertSqlSafe(statement)).await?;
        }
        Ok(())
    }

    /// The progress before a gap. `None` if an earlier release has recorded the gap.
    pub(crate) async fn progress_before(&self, gap: &Gap) -> Result<Option<Progress>> {
        let mut db = self.begin(&self.writer).await?;
        if !self.has_table(&mut db, "progress_before_gap").await? {
            return Ok(None);
        }
        let query = sqlx::query_scalar("SELECT state FROM progress_before_gap WHERE from_height = $1");
        let state: Option<String> = query.bind(gap.from_height).fetch_all(&mut *db).await?.pop();
        state.map(|state| serde_json::from_str(&state).map_err(rows::damaged)).transpose()
    }

    /// Begins at the `progress` before the gap at `from_height`, or with the default progress and 0, at the beginning.
    pub(crate) async fn begin_fill(&self, current: &mut Replay, from_height: i64, progress: Progress) -> Result<Fill> {
        let mut writer = self.writer(current).await?;
        let db = &mut *writer.db;
        let store = Self { prefix: PREFIX, ..self.clone() };
        for (table, schema) in SCHEMA {
            let kept = Vec::from_iter(schema.lines().filter(|line| !line.starts_with("CREATE INDEX"))).join("\n");
            let schema = ["CREATE TABLE ", "INSERT INTO "]
                .iter()
                .fold(kept, |schema, words| schema.replace(words, &format!("{words}{PREFIX}")));
            self.create_if_missing(db, &format!("{PREFIX}{table}"), &schema).await?;
        }
        // No other fill counts from here, so that a second process is noticed in these tables too.
        let commits = current.commits << 24;
        let mut statements = vec![format!("UPDATE {PREFIX}progress SET commits = {commits}")];
        let replaced = rows_after(from_height, &progress);
        for (table, is_later) in replaced.iter().filter(|(table, _)| STATE.contains(table)) {
            statements.push(format!("INSERT INTO {PREFIX}{table} SELECT * FROM {table} WHERE NOT ({is_later})"));
        }
        if self.has_table(db, "progress_before_gap").await? {
            for (table, column, others) in SAVED {
                statements.push(format!(
                    "INSERT INTO {PREFIX}{table} ({column}, {others})
                     SELECT {column}, {others} FROM {table}_before_gap WHERE from_height = {from_height}"
                ));
            }
        }
        execute(db, statements).await?;
        let replay = store.replay_at(db, Progress { is_check_due: true, ..progress }, commits).await?;
        writer.db.commit().await?;
        Ok(Fill { store, replay, from_height, replaced })
    }

    /// Replaces the rows from the gap on in one transaction. The fill's replay becomes the `current` one.
    pub(crate) async fn adopt(&self, current: &mut Replay, mut fill: Fill) -> Result<()> {
        let mut writer = self.writer(current).await?;
        let db = &mut *writer.db;
        fill.store.count_commit(db, &mut fill.replay).await?;
        let mut statements = Vec::new();
        for (table, is_later) in &fill.replaced {
            statements.push(format!("DELETE FROM {table} WHERE {is_later}"));
            statements.push(format!("INSERT INTO {table} SELECT * FROM {PREFIX}{table} WHERE {is_later}"));
        }
        if self.has_table(db, "progress_before_gap").await? {
            for table in SAVED.map(|(table, ..)| table).into_iter().chain(["progress"]) {
                statements.push(format!("DELETE FROM {table}_before_gap WHERE from_height >= {}", fill.from_height));
            }
        }
        execute(db, statements).await?;
        writer.commit(&mut fill.replay).await?;
        *current = Replay { commits: current.commits, ..fill.replay };
        if let Err(error) = self.discard_fill().await {
            tracing::debug!(%error, "cannot remove the rows of a fill");
        }
        Ok(())
    }

    /// Removes a fill's tables, if there are any.
    pub(crate) async fn discard_fill(&self) -> Result<()> {
        let mut db = self.begin(&self.writer).await?;
        if !self.has_table(&mut db, &format!("{PREFIX}progress")).await? {
            return Ok(());
        }
        let lines = SCHEMA.iter().flat_map(|(_, schema)| schema.lines());
        let tables = lines.filter_map(|line| line.strip_prefix("CREATE TABLE ")?.strip_suffix(" ("));
        let statements = tables.map(|table| format!("DROP TABLE {PREFIX}{table}")).collect();
        execute(&mut db, statements).await?;
        db.commit().await?;
        self.empty_log().await
    }

    /// Gives back the space of SQLite's log.
    pub(crate) async fn empty_log(&self) -> Result<()> {
        if !self.is_postgres {
            self.writer.execute(CHECKPOINT).await?;
        }
        Ok(())
    }

    /// `None` for PostgreSQL.
    pub(crate) async fn space(&self) -> Result<Option<Space>> {
        if self.is_postgres {
            return Ok(None);
        }
        let query = "SELECT (page_count - freelist_count) * page_size, freelist_count * page_size
                     FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
        let (used, reusable): (i64, i64) = sqlx::query_as(query).fetch_one(&self.writer).await?;
        Ok(Some(Space { used: used.unsigned_abs(), reusable: reusable.unsigned_abs() }))
    }
}

async fn execute(db: &mut AnyConnection, statements: Vec<String>) -> Result<()> {
    for statement in statements {
        db.execute(AssertSqlSafe(statement)).await?;
    }
    Ok(())
}

/// Each table, with the condition for its rows that the blocks after `progress` have written or changed.
fn rows_after(from_height: i64, progress: &Progress) -> Vec<(&'static str, String)> {
    let Coverage { height, time, .. } = progress.coverage;
    let by_height = ["movement", "node_cost", "node_ticket"].map(|table| (table, format!("height > {height}")));
    let by_time = SAVED.map(|(table, column, _)| (table, format!("{column} >= {}", value_at(column, time))));
    let others =
        [("network_day", format!("day >= {}", day_of(time))), ("gap", format!("from_height >= {from_height}"))];
    by_height.into_iter().chain(by_time).chain(others).collect()
}

fn value_at(column: &str, time: i64) -> i64 {
    if column == "day" { day_of(time) } else { time }
}
