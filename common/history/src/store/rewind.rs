//! Going back to the block before a gap (`docs/protocol/history.md` §2).

use sqlx::{AssertSqlSafe, Executor as _};

use super::writer::Writer;
use super::{Store, rows};
use crate::batch::Progress;
use crate::period::day_of;
use crate::{Gap, Replay, Result};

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

    /// Removes all that follows the `progress` before the gap at `from_height`, or with the default progress and 0, everything.
    /// Readers see nothing of it until the writer commits.
    pub(crate) async fn rewind(&self, replay: &mut Replay, from_height: i64, progress: Progress) -> Result<Writer> {
        let mut writer = self.writer(replay).await?;
        let (db, height, time) = (&mut *writer.db, progress.coverage.height, progress.coverage.time);
        let mut statements = vec![
            format!("DELETE FROM movement WHERE height > {height}"),
            format!("DELETE FROM node_cost WHERE height > {height}"),
            format!("DELETE FROM node_ticket WHERE height > {height}"),
            format!("DELETE FROM network_day WHERE day >= {}", day_of(time)),
            format!("DELETE FROM gap WHERE from_height >= {from_height}"),
        ];
        for (table, column, _) in SAVED {
            statements.push(format!("DELETE FROM {table} WHERE {column} >= {}", value_at(column, time)));
        }
        if self.has_table(db, "progress_before_gap").await? {
            for (table, column, others) in SAVED {
                statements.push(format!(
                    "INSERT INTO {table} ({column}, {others})
                     SELECT {column}, {others} FROM {table}_before_gap WHERE from_height = {from_height}"
                ));
            }
            for table in SAVED.map(|(table, ..)| table).into_iter().chain(["progress"]) {
                statements.push(format!("DELETE FROM {table}_before_gap WHERE from_height >= {from_height}"));
            }
        }
        for statement in statements {
            db.execute(AssertSqlSafe(statement)).await?;
        }
        *replay = self.replay_at(db, Progress { is_check_due: true, ..progress }, replay.commits).await?;
        Ok(writer)
    }
}

fn value_at(column: &str, time: i64) -> i64 {
    if column == "day" { day_of(time) } else { time }
}
