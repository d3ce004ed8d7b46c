//! The database (`docs/protocol/history.md` §3). The same statements run on SQLite and PostgreSQL.

mod fill;
mod lowest;
mod rows;
mod series;
mod statement;
mod tickets;
mod writer;
mod yields;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub(crate) use fill::{Fill, Space};
use futures::TryStreamExt as _;
use futures::future::BoxFuture;
use nym_io::database::temporary_files_pragma;
use sqlx::any::{AnyConnectOptions, AnyPoolOptions};
use sqlx::{Any, AnyConnection, AnyPool, AssertSqlSafe, ConnectOptions as _, Executor as _, Row as _, Transaction};
use url::Url;

use crate::batch::{Batch, Progress};
use crate::period::Range;
use crate::stakes::{Costs, Stakes};
use crate::{Contracts, Coverage, Gap, HistoryError, Period, Replay, Result};

/// The version of the tables.
const FORMAT: i64 = 1;
/// Each part with one of its tables. A release that does not know the later parts still works, so the format is the same.
const SCHEMA: [(&str, &str); 3] = [
    ("progress", include_str!("store/schema.sql")),
    ("node_cost", include_str!("store/node_cost.sql")),
    ("node_ticket", include_str!("store/node_ticket.sql")),
];
const MAX_READERS: u32 = 3;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Another program's lock on a table fails the transaction, which would otherwise wait without end.
const POSTGRES_BEGIN: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL lock_timeout = '5s'";
const STATEMENT_CACHE: &str = "statement-cache-capacity";
/// A power cut may lose the last commits, whose blocks are then read again.
const SQLITE_SETTINGS: &str =
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 16777216";

/// The history's database. Clones share its connections.
#[derive(Clone)]
pub struct Store {
    readers: AnyPool,
    /// Its own connection, so that requests cannot hold it up.
    writer: AnyPool,
    is_postgres: bool,
    file: PathBuf,
    /// Of the names of the tables that it writes. Only a fill has one.
    prefix: &'static str,
    contracts: Contracts,
}

/// The pools would print the password.
impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").finish_non_exhaustive()
    }
}

impl Store {
    /// The database at a PostgreSQL URL, or else in an SQLite `file`. Nothing is opened yet, so an outage stops no other role.
    ///
    /// # Errors
    /// [`HistoryError`] for a URL or path that cannot be used.
    pub fn new(postgres: Option<&str>, file: &Path, contracts: Contracts) -> Result<Self> {
        sqlx::any::install_default_drivers();
        let sqlite =
            || Some(format!("sqlite://{}?mode=rwc", Url::from_file_path(std::path::absolute(file).ok()?).ok()?.path()));
        let url = postgres.map(str::to_owned).or_else(sqlite).unwrap_or_default();
        let mut options = url.parse::<AnyConnectOptions>()?.disable_statement_logging();
        let is_postgres = postgres.is_some();
        // A pooler may give each transaction another connection, where named statements are missing or are somebody else's.
        if is_postgres && options.database_url.query_pairs().all(|(key, _)| key != STATEMENT_CACHE) {
            options.database_url.query_pairs_mut().append_pair(STATEMENT_CACHE, "0");
        }
        let pool = |size, settings: &'static str| {
            let mut pool = AnyPoolOptions::new().max_connections(size).acquire_timeout(CONNECT_TIMEOUT);
            if !is_postgres {
                let file = file.to_owned();
                pool = pool.after_connect(move |connection, _| {
                    let (name, value) = temporary_files_pragma(&file);
                    let pragmas = AssertSqlSafe(format!("PRAGMA {name} = {value}; {settings}"));
                    Box::pin(async move { connection.execute(pragmas).await.map(drop) })
                });
            }
            pool.connect_lazy_with(options.clone())
        };
        let readers = pool(MAX_READERS, "");
        let writer = pool(1, SQLITE_SETTINGS);
        Ok(Self { readers, writer, is_postgres, file: file.to_owned(), prefix: "", contracts })
    }

    /// The replay as it was last committed. This creates the tables that are missing.
    ///
    /// # Errors
    /// [`HistoryError`], also for the database of another network or a later release.
    pub fn load(&self) -> BoxFuture<'_, Result<Replay>> {
        Box::pin(async move {
            let mut db = self.begin(&self.writer).await?;
            for (table, schema) in SCHEMA {
                self.create_if_missing(&mut db, table, schema).await?;
            }
            let (progress, commits) = self.progress(&mut db).await?;
            let replay = self.replay_at(&mut db, progress, commits).await?;
            db.commit().await?;
            Ok(replay)
        })
    }

    /// Which blocks are stored.
    ///
    /// # Errors
    /// As [`Self::load`].
    pub fn coverage(&self) -> BoxFuture<'_, Result<Coverage>> {
        Box::pin(async move { Ok(self.read_coverage().await?.1) })
    }

    /// Ends all connections.
    pub async fn close(&self) {
        self.readers.close().await;
        self.writer.close().await;
    }

    /// `None` for PostgreSQL.
    pub(crate) fn file(&self) -> Option<&Path> {
        (!self.is_postgres).then_some(self.file.as_path())
    }

    /// The replay that continues after the last rows of the tables.
    async fn replay_at(&self, db: &mut AnyConnection, progress: Progress, commits: i64) -> Result<Replay> {
        let prefix = self.prefix;
        let mut stakes = stakes_at(db, prefix, None, i64::MAX).await?;
        let sums = format!(
            "SELECT account, CAST(SUM(vesting) AS BIGINT) FROM {prefix}account_day WHERE vesting <> 0 GROUP BY account"
        );
        let sums: Vec<(String, i64)> = sqlx::query_as(AssertSqlSafe(sums)).fetch_all(&mut *db).await?;
        stakes.vesting.extend(sums.into_iter().map(|(owner, sum)| (owner, sum.into())));
        let costs = format!("SELECT node_id, margin, cost FROM {prefix}node_cost ORDER BY node_id, height");
        let costs: Vec<(i64, String, String)> = sqlx::query_as(AssertSqlSafe(costs)).fetch_all(&mut *db).await?;
        for (node, margin, cost) in costs {
            let costs =
                Costs { margin: margin.parse().map_err(rows::damaged)?, cost: cost.parse().map_err(rows::damaged)? };
            stakes.costs.insert(u32::try_from(node).map_err(rows::damaged)?, costs);
        }
        Ok(Replay { contracts: self.contracts.clone(), progress, stakes, batch: Batch::default(), commits })
    }

    /// Begins a request, all of whose queries see the same commit.
    async fn read(&self, period: &Period) -> Result<(Transaction<'static, Any>, Coverage, Range)> {
        let (db, coverage) = self.read_coverage().await?;
        coverage.checked_height.ok_or(HistoryError::Backfilling(coverage.height))?;
        let range = period.within(&coverage)?;
        Ok((db, coverage, range))
    }

    async fn read_coverage(&self) -> Result<(Transaction<'static, Any>, Coverage)> {
        let mut db = self.begin(&self.readers).await?;
        if !self.has_table(&mut db, "progress").await? {
            return Ok((db, Coverage::default()));
        }
        let coverage = self.progress(&mut db).await?.0.coverage;
        let gaps = sqlx::query_as("SELECT * FROM gap ORDER BY from_height").fetch_all(&mut *db).await?;
        let gap = |(from_height, from_time, to_height, to_time)| Gap { from_height, from_time, to_height, to_time };
        Ok((db, Coverage { gaps: gaps.into_iter().map(gap).collect(), ..coverage }))
    }

    async fn begin(&self, pool: &AnyPool) -> Result<Transaction<'static, Any>> {
        match pool.begin_with(if self.is_postgres { POSTGRES_BEGIN } else { "BEGIN" }).await {
            // The pool retries a refused connection, and then hides the cause. A full pool may only be busy.
            Err(sqlx::Error::PoolTimedOut) if self.is_postgres && !is_full(pool) => {
                Err(HistoryError::Unusable(format!(
                    "{} accepts no connection: check that PostgreSQL listens there",
                    nyxd_client::redacted(&pool.connect_options().database_url)
                )))
            }
            // The driver always sends this parameter.
            Err(sqlx::Error::Database(error)) if error.message().contains("extra_float_digits") => {
                let advice = "in pgbouncer.ini, set ignore_startup_parameters = extra_float_digits";
                Err(HistoryError::Unusable(format!("{}; {advice}", error.message())))
            }
            begun => Ok(begun?),
        }
    }

    async fn has_table(&self, db: &mut AnyConnection, table: &str) -> Result<bool> {
        let query = if self.is_postgres {
            format!("SELECT 1 WHERE to_regclass('{table}') IS NOT NULL")
        } else {
            format!("SELECT 1 FROM sqlite_master WHERE name = '{table}'")
        };
        Ok(!sqlx::query(AssertSqlSafe(query)).fetch_all(db).await?.is_empty())
    }

    async fn create_if_missing(&self, db: &mut AnyConnection, table: &str, schema: &str) -> Result<()> {
        if !self.has_table(db, table).await? {
            let schema = schema.replace("WITHOUT ROWID", if self.is_postgres { "" } else { "WITHOUT ROWID" });
            db.execute(AssertSqlSafe(schema)).await?;
        }
        Ok(())
    }

    /// With the number of commits.
    async fn progress(&self, db: &mut AnyConnection) -> Result<(Progress, i64)> {
        let row = sqlx::query("SELECT * FROM progress").fetch_one(db).await?;
        let format: i64 = row.try_get("format")?;
        if format != FORMAT {
            return Err(HistoryError::Unusable(format!(
                "it has format {format}, and this release reads {FORMAT}: upgrade nym-api"
            )));
        }
        let (commits, state): (i64, String) = (row.try_get("commits")?, row.try_get("state")?);
        if commits == 0 {
            return Ok((Progress::default(), 0));
        }
        let progress: Progress = serde_json::from_str(&state).map_err(rows::damaged)?;
        if progress.mixnet != self.contracts.mixnet {
            return Err(HistoryError::Unusable(format!(
                "it belongs to the mixnet contract {}: use another",
                progress.mixnet
            )));
        }
        Ok((progress, commits))
    }
}

fn is_full(pool: &AnyPool) -> bool {
    pool.size() >= pool.options().get_max_connections()
}

/// The positions of one account or of all at the end of a day, with their nodes.
async fn stakes_at(db: &mut AnyConnection, prefix: &str, account: Option<&str>, day: i64) -> Result<Stakes> {
    let query = format!(
        "SELECT p.*, n.exact_pledged, n.exact_delegated, n.unit_reward, n.delegations
         FROM (SELECT account, node_id, is_operator, is_vested, MAX(day) AS day FROM {prefix}position_day
               WHERE account {} $1 AND day <= $2 GROUP BY account, node_id, is_operator, is_vested) latest
         CROSS JOIN {prefix}position_day p
         LEFT JOIN {prefix}node_day n ON n.node_id = p.node_id
             AND n.day = (SELECT MAX(day) FROM {prefix}node_day WHERE node_id = p.node_id AND day <= $2)
         WHERE (p.account, p.node_id, p.is_operator, p.is_vested, p.day)
             = (latest.account, latest.node_id, latest.is_operator, latest.is_vested, latest.day)
             AND (p.principal <> 0 OR p.queued <> 0)",
        if account.is_some() { "=" } else { "<>" }
    );
    let (mut found, mut stakes) =
        (sqlx::query(AssertSqlSafe(query)).bind(account.unwrap_or_default()).bind(day).fetch(db), Stakes::default());
    while let Some(row) = found.try_next().await? {
        let (key, position) = rows::position(&row)?;
        stakes.set_position(&key, position);
        if position.principal != 0 && !stakes.nodes.contains_key(&key.node) {
            stakes.set_node(key.node, rows::node(&row)?);
        }
    }
    Ok(stakes)
}
