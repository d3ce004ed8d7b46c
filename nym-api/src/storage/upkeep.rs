//! What keeps the file in order: how much waits in it, giving back what was deleted, and copies of it.

use std::path::Path;
use std::time::Duration;

use nym_io::database::{Pool, server_options, temporary_files_pragma};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqliteConnection};

use super::migration::has_log;
use super::{Result, Storage, StorageError, create_private};

/// Free pages are kept until they are more than one in so many: what is deleted today is needed again tomorrow.
const KEPT_FREE: i64 = 20;
/// A commit writes every page that it changes, and one ticket changes about a dozen. A smaller size than this would make the
/// trees deeper, and save the disk nothing, because that writes blocks of 4,096 bytes.
const PAGE_SIZE: u32 = 1024;
/// Pages given back in one transaction, so that nobody waits long behind it.
const PAGES_AT_ONCE: i64 = 1000;
/// Longest file, in bytes, that is rewritten at its opening.
const REWRITTEN: i64 = 1 << 30;

/// What waits for the quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    /// Votes that are decided and not cast.
    pub votes: i64,
    /// Double spenders and deposits that are not decided on.
    pub accusations: i64,
}

impl Storage {
    /// How much waits for the quorum.
    ///
    /// # Errors
    /// Of the database.
    pub async fn backlog(&self) -> Result<Backlog> {
        let (votes, accusations) = sqlx::query_as(
            "SELECT (SELECT COUNT(*) FROM redemption WHERE state = 0),
                (SELECT COUNT(*) FROM double_spend WHERE settled = 0)
                + (SELECT COUNT(*) FROM forfeit_evidence WHERE settled = 0)",
        )
        .fetch_one(&self.pool)
        .await?;
        Ok(Backlog { votes, accusations })
    }

    /// Whether a write succeeds now, and none has failed since the last call.
    pub(crate) async fn takes_writes(&self) -> bool {
        let probe = sqlx::query("UPDATE own_memory SET probes = probes + 1");
        let is_written = self.writer.execute(probe).await.is_ok();
        !self.writer.take_failure() && is_written
    }

    /// Makes the file shorter where much of it is free. Returns how many pages went.
    ///
    /// # Errors
    /// Of the database.
    pub async fn give_back_space(&self) -> Result<i64> {
        let before = self.free_pages().await?;
        let mut free = before;
        while free > self.pages().await? / KEPT_FREE {
            let statement = format!("PRAGMA incremental_vacuum({PAGES_AT_ONCE})");
            self.writer.execute(sqlx::query(AssertSqlSafe(statement))).await?;
            let left = self.free_pages().await?;
            if left >= free {
                // A file that was too long to be rewritten cannot shrink.
                break;
            }
            free = left;
        }
        Ok(before - free)
    }

    async fn free_pages(&self) -> Result<i64> {
        pragma(&self.pool, "PRAGMA freelist_count").await
    }

    async fn pages(&self) -> Result<i64> {
        pragma(&self.pool, "PRAGMA page_count").await
    }
}

async fn pragma(pool: &Pool, question: &'static str) -> Result<i64> {
    Ok(sqlx::query_scalar(question).fetch_one(pool).await?)
}

/// Gives a new file, or one of an earlier release, small pages and the ability to shrink. That rewrites it once, if the disk
/// has room. A file that is not rewritten works too, but grows and writes more.
pub(super) async fn set_layout(database: &Path) -> sqlx::Result<()> {
    let mut connection = server_options(database).disable_statement_logging().connect().await?;
    let question = format!(
        "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size, pragma_auto_vacuum
         WHERE page_size <> {PAGE_SIZE} OR auto_vacuum = 0"
    );
    let free = nym_server::free_space(nym_files::folder_of(database));
    match sqlx::query_scalar::<_, i64>(AssertSqlSafe(question)).fetch_optional(&mut connection).await? {
        None => {}
        Some(bytes) if bytes > REWRITTEN => tracing::info!(
            bytes,
            "the database is too large to be rewritten in place: stop the signer, back it up and restore it, so that it \
             writes less"
        ),
        Some(bytes) if let Some(free) = free.filter(|free| *free < space_for_rewrite(bytes)) => tracing::warn!(
            "the database is not rewritten, so it writes more than it needs to: that takes {} MB of free space, and {} MB \
             are free; make room, and restart",
            space_for_rewrite(bytes).div_ceil(1_000_000),
            free / 1_000_000
        ),
        Some(bytes) => {
            if bytes > 0 {
                tracing::info!(
                    bytes,
                    "rewriting the database with smaller pages: no port is open until that has ended"
                );
            }
            // The size of pages cannot change while there is a write-ahead log.
            let rewrite = format!(
                "PRAGMA journal_mode = DELETE; PRAGMA page_size = {PAGE_SIZE}; PRAGMA auto_vacuum = INCREMENTAL; VACUUM"
            );
            match sqlx::query(AssertSqlSafe(rewrite)).execute(&mut connection).await {
                Ok(_) if bytes == 0 => {}
                Ok(_) => tracing::info!("the database is rewritten"),
                Err(error) => {
                    tracing::warn!(%error, "the database was not rewritten, so it writes more than it needs to")
                }
            }
        }
    }
    connection.close().await
}

/// A copy and a journal, which together were measured at up to 2.3 times the file.
fn space_for_rewrite(bytes: i64) -> u64 {
    bytes.unsigned_abs() * 5 / 2
}

/// Writes a copy of a database that others may be using, as it is at one moment.
///
/// # Errors
/// [`StorageError::Open`] for the database, or [`StorageError::Copy`].
pub async fn copy(database: &Path, to: &Path) -> Result<()> {
    let unopened = |reason: String| StorageError::Open { path: database.to_owned(), reason };
    let failed = |reason: String| StorageError::Copy { path: to.to_owned(), reason };
    super::check_version(database).await.map_err(|error| unopened(error.source.to_string()))?;
    let text = to.to_str().ok_or_else(|| failed("the path is not valid UTF-8".into()))?;
    // What is written into an empty file keeps its mode.
    create_private(to).map_err(|error| failed(error.to_string()))?;
    let mut connection = open_for_copy(database, to).await.map_err(|error| unopened(error.to_string()))?;
    if let Err(error) = sqlx::query("VACUUM INTO ?").bind(text).execute(&mut connection).await {
        return Err(failed(
            error.as_database_error().map_or_else(|| error.to_string(), |cause| cause.message().to_owned()),
        ));
    }
    sqlx::Connection::close(connection).await?;
    std::fs::File::open(to).and_then(|file| file.sync_all()).map_err(|error| failed(error.to_string()))
}

/// A connection that changes nothing in `database`.
async fn open_for_copy(database: &Path, to: &Path) -> sqlx::Result<SqliteConnection> {
    let (name, value) = temporary_files_pragma(to);
    // A writable connection would checkpoint a log when it closes, and a read-only one would leave a new log behind.
    let options = SqliteConnectOptions::new().filename(database).read_only(has_log(database)?);
    let mut connection = options.pragma(name, value).busy_timeout(Duration::from_secs(60)).connect().await?;
    // Only on a file that has pages and cannot shrink is this setting no write. It then applies to the copy.
    let question = "SELECT page_count > 0 AND auto_vacuum = 0 FROM pragma_page_count, pragma_auto_vacuum";
    if sqlx::query_scalar(question).fetch_one(&mut connection).await? {
        sqlx::query("PRAGMA auto_vacuum = INCREMENTAL").execute(&mut connection).await?;
    }
    // So does this one. The history is written in batches, and keeps its pages.
    let has_tickets = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'verified_tickets')";
    if sqlx::query_scalar(has_tickets).fetch_one(&mut connection).await? {
        sqlx::query(AssertSqlSafe(format!("PRAGMA page_size = {PAGE_SIZE}"))).execute(&mut connection).await?;
    }
    Ok(connection)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;
    use crate::storage::migration::{SCHEMA, migrator};

    const INCREMENTAL: i64 = 2;

    #[tokio::test]
    async fn what_is_deleted_is_given_back_also_by_files_of_earlier_releases() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db.sqlite");
        let options = SqliteConnectOptions::new().filename(&path).create_if_missing(true);
        let mut old = options.connect().await.unwrap();
        sqlx::query("CREATE TABLE something (of_earlier INTEGER)").execute(&mut old).await.unwrap();
        sqlx::Connection::close(old).await.unwrap();

        let storage = Storage::open(&path).await.unwrap();
        let many = "INSERT INTO partial_coin_index_signatures
            WITH RECURSIVE epochs(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM epochs WHERE id < 4000)
            SELECT id, zeroblob(4000) FROM epochs";
        sqlx::query(many).execute(&storage.pool).await.unwrap();
        let full = storage.pages().await.unwrap();
        assert!(full > 4000);
        assert_eq!(storage.give_back_space().await.unwrap(), 0, "nothing is free");
        sqlx::query("DELETE FROM partial_coin_index_signatures").execute(&storage.pool).await.unwrap();
        assert!(storage.give_back_space().await.unwrap() > 3000);
        assert!(storage.pages().await.unwrap() < full / 4);
        storage.close().await;
        assert!(std::fs::metadata(&path).unwrap().len() < 4_000_000);
    }

    async fn number(database: &Path, question: &'static str) -> i64 {
        let mut connection = SqliteConnectOptions::new().filename(database).connect().await.unwrap();
        let number = sqlx::query_scalar(question).fetch_one(&mut connection).await.unwrap();
        sqlx::Connection::close(connection).await.unwrap();
        number
    }

    #[tokio::test]
    async fn large_pages_become_small_in_a_copy_and_at_the_first_opening_that_has_the_file_to_itself() {
        let folder = tempfile::tempdir().unwrap();
        let [path, copied] = ["db.sqlite", "copy.sqlite"].map(|name| folder.path().join(name));
        let options = SqliteConnectOptions::new().filename(&path).create_if_missing(true);
        let mut old = options.pragma("auto_vacuum", "2").pragma("journal_mode", "WAL").connect().await.unwrap();
        migrator(&SCHEMA[..10]).run(&mut old).await.unwrap();
        let ticket = crate::test_ticket();
        let (serial, bytes) = (ticket.payment.serial_numbers()[0], ticket.to_bytes());
        let split = "INSERT INTO provider (id, identity, last_spent) VALUES (1, x'09', '2026-11-24');
            INSERT INTO verified_tickets VALUES (1, substr($1, -84), $2, '2026-11-24', 0, 1, 1, NULL, NULL);
            INSERT INTO spent_shard VALUES (2461369, 0, 7), (2461369, 1, 8), (2461371, 0, 9);
            UPDATE own_memory SET records = 5;
            INSERT INTO payment_start VALUES (1, substr($1, 1, 1009));
            INSERT INTO payment_end VALUES (1, substr($1, 1010, length($1) - 1009 - 84))";
        sqlx::query(split).bind(bytes).bind(&serial[..]).execute(&mut old).await.unwrap();
        copy(&path, &copied).await.unwrap();
        assert_eq!(number(&copied, "PRAGMA page_size").await, 1024);

        let page_size_when_opened = async |path: &Path| {
            let storage = Storage::open(path).await.unwrap();
            assert_eq!(storage.spending(&serial).await.unwrap().unwrap().data, ticket);
            assert_eq!(storage.records().await.unwrap(), 5);
            let size = pragma(&storage.pool, "PRAGMA page_size").await.unwrap();
            storage.close().await;
            size
        };
        assert_eq!(page_size_when_opened(&path).await, 4096);
        old.close().await.unwrap();
        assert_eq!((page_size_when_opened(&path).await, page_size_when_opened(&copied).await), (1024, 1024));

        let storage = Storage::open(&path).await.unwrap();
        assert_eq!(storage.remove_payments(i64::MAX).await.unwrap(), 1);
        assert_eq!(pragma(&storage.pool, "SELECT COUNT(*) FROM payment_end").await.unwrap(), 0);
        storage.close().await;
    }

    #[tokio::test]
    async fn new_connections_and_copies_neither_write_nor_wait_for_the_writer() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("db.sqlite");
        let storage = Storage::open(&path).await.unwrap();
        let pool = storage.pool.without_deadline();
        let _write_lock = pool.begin_with("BEGIN IMMEDIATE").await.unwrap();
        let log = || std::fs::read(folder.path().join("db.sqlite-wal")).unwrap();
        let before = log();

        let impatient = pool.connect_options().as_ref().clone().busy_timeout(Duration::ZERO);
        let mut reader = impatient.connect().await.unwrap();
        let mode: i64 = sqlx::query_scalar("PRAGMA auto_vacuum").fetch_one(&mut reader).await.unwrap();
        assert_eq!(mode, INCREMENTAL, "a new file can shrink");
        copy(&path, &folder.path().join("copy.sqlite")).await.unwrap();
        assert!(log() == before, "the log has changed");
    }

    #[tokio::test]
    async fn a_copy_can_shrink_and_leaves_its_source_unchanged() {
        let files = |folder: &Path| -> std::collections::BTreeMap<_, _> {
            let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
            // Readers rebuild the index of a log.
            let kept = paths.filter(|path| !path.to_string_lossy().ends_with("-shm"));
            kept.map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
        };
        for mode in ["NONE", "INCREMENTAL"] {
            for (journal, has_crashed) in [("DELETE", false), ("WAL", false), ("WAL", true)] {
                let [running, crashed, copies] = [(); 3].map(|()| tempfile::tempdir().unwrap());
                let options = SqliteConnectOptions::new().filename(running.path().join("db")).create_if_missing(true);
                let options = options.pragma("auto_vacuum", mode).pragma("journal_mode", journal);
                let mut writer = options.connect().await.unwrap();
                sqlx::query("CREATE TABLE kept AS SELECT 7 AS value").execute(&mut writer).await.unwrap();
                for (path, content) in files(running.path()) {
                    std::fs::write(crashed.path().join(path.file_name().unwrap()), content).unwrap();
                }
                sqlx::Connection::close(writer).await.unwrap();

                let source = if has_crashed { crashed.path() } else { running.path() };
                let before = files(source);
                let to = copies.path().join("db");
                copy(&source.join("db"), &to).await.unwrap();
                assert!(files(source) == before, "{mode}, {journal}, crashed: {has_crashed}");
                assert_eq!(number(&to, "SELECT value FROM kept").await, 7);
                assert_eq!(number(&to, "PRAGMA auto_vacuum").await, INCREMENTAL);
            }
        }
    }
}
