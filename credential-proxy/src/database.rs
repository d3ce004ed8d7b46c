//! The proxy's SQLite file, and the deposits in it. Every method is one transaction, and is on disk when it returns.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::Duration;

use nym_files::{FileError, FolderFormat, failed, owner_only};
use nym_io::database::{Pool, server_options, warn_of_network_file_system};
use nym_program::Exit;
use nym_server::ServerFolder;
use nyxd_client::machine_time;
use sqlx::sqlite::{SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{Sqlite, query, query_as, query_scalar};

use crate::error::{Error, Result};
use crate::service::PURCHASES_FILE;

pub(crate) const FILE: &str = "proxy.db";
/// Format 2 adds start heights, which an earlier release would ignore. A folder of format 1 keeps that format.
const FORMAT: FolderFormat = FolderFormat::new("credential-proxy", 2);
pub(crate) const VERSION_FILE: &str = "credential-proxy.version";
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

/// Only a new database gets this table. One of format 1 does not know when it began, and a guess could refuse a paid transfer.
const START_HEIGHTS: &str = "CREATE TABLE IF NOT EXISTS start_height (wallet TEXT, chain TEXT, height INTEGER NOT NULL, PRIMARY KEY (wallet, chain)) STRICT";

#[derive(Clone, Debug)]
pub(crate) struct Database(pub(crate) Pool);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Stock {
    pub(crate) free: u32,
    /// Orders that wait for a deposit.
    pub(crate) demand: u32,
    /// In the last 24 hours.
    pub(crate) spent: u64,
}

/// Refuses a newer format, and a folder that has lost its database. Writes nothing.
pub(crate) fn check_folder(folder: &Path) -> Result<(), FileError> {
    FORMAT.check(folder)?;
    let has_run = || [VERSION_FILE, PURCHASES_FILE].iter().any(|name| folder.join(name).exists());
    ServerFolder::new(folder, None).check_not_lost(FILE, &folder.join(FILE), has_run)
}

impl Database {
    /// Makes the folder and the file, for their owner alone, if they are not there.
    pub(crate) async fn open(folder: &Path) -> Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(failed("make", folder))?;
        check_folder(folder)?;
        let file = folder.join(FILE);
        if file.metadata().is_ok_and(|metadata| metadata.len() == 0) {
            tracing::warn!(
                "{} is empty and becomes a new database: if it came from a backup, stop the proxy and restore another",
                file.display()
            );
        }
        owner_only().create(true).append(true).open(&file).map_err(failed("write", &file))?;
        warn_of_network_file_system(&file);
        let options = server_options(&file).journal_mode(SqliteJournalMode::Wal);
        let options = options.synchronous(SqliteSynchronous::Full).busy_timeout(Duration::from_secs(10));
        let pool = SqlitePoolOptions::new().max_connections(1).test_before_acquire(false).connect_with(options).await?;
        let database = Self(Pool::new(pool));
        if !database.has_table("payment").await? {
            sqlx::raw_sql(START_HEIGHTS).execute(&database.0).await?;
        }
        if database.has_table("start_height").await? {
            FORMAT.record(folder)?;
        }
        sqlx::raw_sql(TABLES).execute(&database.0).await?;
        ServerFolder::new(folder, None).record(&[(FILE, file.as_path())]);
        Ok(database)
    }

    pub(crate) async fn has_table(&self, name: &str) -> Result<bool> {
        Ok(query_scalar("SELECT count(*) > 0 FROM sqlite_schema WHERE name = ?").bind(name).fetch_one(&self.0).await?)
    }

    /// Returns their ids and keys.
    pub(crate) async fn first_and_last_deposit(&self) -> Result<Vec<(u32, Vec<u8>)>> {
        let ends =
            "SELECT id, key FROM deposit WHERE id IN ((SELECT min(id) FROM deposit), (SELECT max(id) FROM deposit))";
        Ok(query_as(ends).fetch_all(&self.0).await?)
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

    /// Fails for a known id with another key, so that the caller keeps that key.
    pub(crate) async fn check_deposit(&self, id: u32, key: &[u8; 32]) -> Result<()> {
        let other = query("SELECT 1 FROM deposit WHERE id = ? AND key != ?").bind(id).bind(&key[..]);
        if other.fetch_optional(&self.0).await?.is_some() {
            return Err(Error::setup(
                Exit::Network,
                format_args!(
                    "the folder already has a deposit {id} with another key: check the network and its RPC endpoints, then stop the proxy and move purchases.db* out of the folder; keep those files, which hold the new key"
                ),
            ));
        }
        Ok(())
    }

    /// Does nothing for a deposit that is known.
    pub(crate) async fn add_deposit(&self, id: u32, key: &[u8; 32], price: u64) -> Result<()> {
        self.0
            .with_transaction(|mut change| async move {
                let adding = query("INSERT OR IGNORE INTO deposit VALUES (?, ?, 1)").bind(id).bind(&key[..]);
                if adding.execute(&mut *change).await?.rows_affected() == 0 {
                    change.rollback().await?;
                    return self.check_deposit(id, key).await;
                }
                expense(price).execute(&mut *change).await?;
                Ok(change.commit().await?)
            })
            .await
    }

    /// Returns the id for [`Self::remove_expense`].
    pub(crate) async fn add_expense(&self, amount: u64) -> Result<i64> {
        Ok(expense(amount).execute(&self.0).await?.last_insert_rowid())
    }

    pub(crate) async fn remove_expense(&self, id: i64) -> Result<()> {
        Ok(query("DELETE FROM expense WHERE rowid = ?").bind(id).execute(&self.0).await.map(drop)?)
    }
}

fn expense(amount: u64) -> sqlx::query::Query<'static, Sqlite, sqlx::sqlite::SqliteArguments> {
    query("INSERT INTO expense VALUES (?, ?)").bind(machine_time()).bind(i64::try_from(amount).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[tokio::test]
    async fn a_known_deposit_is_accepted_only_with_its_own_key() {
        let folder = tempfile::tempdir().unwrap();
        let database = Database::open(folder.path()).await.unwrap();
        for (key, is_accepted) in [(1, true), (1, true), (2, false)] {
            assert_eq!(database.add_deposit(7, &[key; 32], 75).await.is_ok(), is_accepted);
        }
        let stock = database.stock().await.unwrap();
        assert_eq!((stock.free, stock.spent), (1, 75));
    }
}
