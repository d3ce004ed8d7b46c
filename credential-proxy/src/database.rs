//! The proxy's SQLite file, and the deposits in it. Every method is one transaction, and is on disk when it returns.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::Duration;

use nym_keyfiles::{FolderFormat, failed, owner_only};
use nyxd_client::machine_time;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{Sqlite, SqlitePool, Transaction, query, query_as};

use crate::error::Result;

pub(crate) const FILE: &str = "proxy.db";
const FORMAT: FolderFormat = FolderFormat::new("credential-proxy", 1);
pub(crate) const DAY: i64 = nym_io::clock::SECONDS_PER_DAY.cast_signed();
/// An order without a deposit has one bought for so many seconds after somebody has last asked for it.
const DEMAND: i64 = 60;

/// Times are Unix seconds, and amounts base units. A deposit's row stays after its use, so that it is never stocked twice.
const TABLES: &str = "
CREATE TABLE IF NOT EXISTS deposit (id INTEGER PRIMARY KEY, key BLOB NOT NULL, is_free INTEGER NOT NULL) STRICT;
CREATE INDEX IF NOT EXISTS free_deposits ON deposit (id) WHERE is_free;
CREATE TABLE IF NOT EXISTS expense (at INTEGER NOT NULL, amount INTEGER NOT NULL) STRICT;
CREATE INDEX IF NOT EXISTS expenses_by_time ON expense (at);
CREATE TABLE IF NOT EXISTS account (
    address TEXT PRIMARY KEY,
    credit INTEGER NOT NULL DEFAULT 0 CHECK (credit >= 0),
    change INTEGER NOT NULL DEFAULT 0,
    created INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS payment (
    id TEXT PRIMARY KEY,
    account TEXT NOT NULL,
    amount INTEGER NOT NULL,
    at INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS voucher (hash TEXT PRIMARY KEY, books INTEGER NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS book_order (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    digest BLOB NOT NULL UNIQUE,
    request TEXT NOT NULL,
    expiration INTEGER NOT NULL,
    account TEXT,
    device TEXT,
    credential TEXT,
    secret TEXT,
    deposit INTEGER UNIQUE,
    shares TEXT,
    failure INTEGER,
    is_delivered INTEGER NOT NULL DEFAULT 0,
    created INTEGER NOT NULL,
    updated INTEGER NOT NULL,
    UNIQUE (device, credential)
) STRICT;
CREATE INDEX IF NOT EXISTS pending_orders ON book_order (updated) WHERE shares IS NULL AND failure IS NULL;
CREATE INDEX IF NOT EXISTS undelivered_orders ON book_order (updated) WHERE secret IS NOT NULL AND NOT is_delivered;
CREATE INDEX IF NOT EXISTS orders_by_account ON book_order (account);
CREATE INDEX IF NOT EXISTS orders_by_expiration ON book_order (expiration);
";

#[derive(Clone, Debug)]
pub(crate) struct Database(pub(crate) SqlitePool);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Stock {
    pub(crate) free: u32,
    /// Orders that wait for a deposit.
    pub(crate) demand: u32,
    /// In the last 24 hours.
    pub(crate) spent: u64,
}

impl Database {
    /// Makes the folder and the file, for their owner alone, if they are not there.
    pub(crate) async fn open(folder: &Path) -> Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(failed("make", folder))?;
        FORMAT.check(folder)?;
        FORMAT.record(folder)?;
        let file = folder.join(FILE);
        if file.metadata().is_ok_and(|metadata| metadata.len() == 0) {
            tracing::warn!(
                "{} is empty and becomes a new database: if it came from a backup, stop the proxy and restore another",
                file.display()
            );
        }
        owner_only().create(true).append(true).open(&file).map_err(failed("write", &file))?;
        let options = SqliteConnectOptions::new().filename(file).journal_mode(SqliteJournalMode::Wal);
        let options = options.synchronous(SqliteSynchronous::Full).busy_timeout(Duration::from_secs(10));
        let pool = SqlitePoolOptions::new().max_connections(1).test_before_acquire(false).connect_with(options).await?;
        sqlx::raw_sql(TABLES).execute(&pool).await?;
        Ok(Self(pool))
    }

    pub(crate) async fn begin(&self) -> Result<Transaction<'static, Sqlite>> {
        Ok(self.0.begin_with("BEGIN IMMEDIATE").await?)
    }

    pub(crate) async fn stock(&self) -> Result<Stock> {
        let counts = query_as(
            "SELECT (SELECT count(*) FROM deposit WHERE is_free),
             (SELECT count(*) FROM book_order WHERE shares IS NULL AND failure IS NULL AND deposit IS NULL AND updated > ?),
             (SELECT coalesce(sum(amount), 0) FROM expense WHERE at > ?)",
        );
        let now = machine_time();
        let (free, demand, spent) = counts.bind(now - DEMAND).bind(now - DAY).fetch_one(&self.0).await?;
        Ok(Stock { free, demand, spent })
    }

    /// Does nothing for a deposit that is known.
    pub(crate) async fn add_deposit(&self, id: u32, key: &[u8; 32], price: u64) -> Result<()> {
        let mut change = self.begin().await?;
        let adding = query("INSERT OR IGNORE INTO deposit VALUES (?, ?, 1)").bind(id).bind(&key[..]);
        if adding.execute(&mut *change).await?.rows_affected() == 1 {
            expense(price).execute(&mut *change).await?;
        }
        Ok(change.commit().await?)
    }

    pub(crate) async fn add_expense(&self, amount: u64) -> Result<()> {
        Ok(expense(amount).execute(&self.0).await.map(drop)?)
    }
}

fn expense(amount: u64) -> sqlx::query::Query<'static, Sqlite, sqlx::sqlite::SqliteArguments<'static>> {
    query("INSERT INTO expense VALUES (?, ?)").bind(machine_time()).bind(i64::try_from(amount).unwrap_or(i64::MAX))
}
