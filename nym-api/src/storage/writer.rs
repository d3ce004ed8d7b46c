//! The one task that writes: group commit (see the parent module).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::BoxFuture;
use nym_admission::holding;
use nym_io::database::{TIMEOUT, within};
use sqlx::query::Query;
use sqlx::sqlite::SqliteArguments;
use sqlx::{Connection, Sqlite, SqliteConnection};
use tokio::sync::{Mutex, mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::{Result, Storage, StorageError};
use crate::tasks::{self, Output};

/// Writes that may wait; beyond it callers wait for a place.
const QUEUE: usize = 1024;
/// Writes in one transaction.
const GROUP: usize = 256;

type Work = Box<dyn for<'c> FnOnce(&'c mut SqliteConnection) -> BoxFuture<'c, Result<Output>> + Send>;

/// One write: runs inside the group's transaction, and is told what became of that.
struct Job {
    work: Option<Work>,
    /// Whether it has a savepoint, so that its failure harms no other write.
    is_isolated: bool,
    outcome: Option<Result<Output>>,
    answer: oneshot::Sender<Result<Output>>,
}

impl Job {
    /// Whether it worked.
    async fn run(&mut self, connection: &mut SqliteConnection) -> bool {
        let Some(work) = self.work.take() else { return false };
        self.outcome.insert(work(connection).await).is_ok()
    }

    fn finish(self, committed: &sqlx::Result<()>) {
        let answer = match (self.outcome, committed) {
            (Some(Err(own)), _) => Err(own),
            (_, Err(error)) => Err(StorageError::Statement(error.to_string())),
            (outcome, Ok(())) => outcome.unwrap_or(Err(StorageError::Stopping)),
        };
        // Whoever asked may have hung up; what is stored stays stored.
        let _ = self.answer.send(answer);
    }
}

/// The way to the task that writes; gone once the store closes.
type Jobs = mpsc::Sender<Job>;

#[derive(Clone)]
pub(super) struct Writer {
    jobs: Arc<Mutex<Option<Jobs>>>,
    task: Arc<Mutex<Option<tokio::task::JoinHandle<()>>>>,
    has_failed: Arc<AtomicBool>,
    ended: CancellationToken,
}

impl Storage {
    /// Returns when the task that writes has ended. Only closing the database should cause that.
    pub(crate) async fn writer_ended(self) {
        self.writer.ended.cancelled().await;
    }
}

impl std::fmt::Debug for Writer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Writer")
    }
}

impl Writer {
    pub(super) fn spawn(connection: SqliteConnection) -> Self {
        let (sender, receiver) = mpsc::channel(QUEUE);
        let has_failed = Arc::<AtomicBool>::default();
        let ended = CancellationToken::new();
        let task = tasks::spawn(holding(ended.clone().drop_guard(), serve(connection, receiver, has_failed.clone())));
        Self { jobs: Arc::new(Mutex::new(Some(sender))), task: Arc::new(Mutex::new(Some(task))), has_failed, ended }
    }

    /// Whether a commit has failed since the last call.
    pub(super) fn take_failure(&self) -> bool {
        self.has_failed.swap(false, Ordering::Relaxed)
    }

    /// Runs one statement; returns the number of rows that it changed, once they are on disk.
    pub(super) async fn execute(&self, query: Query<'static, Sqlite, SqliteArguments>) -> Result<u64> {
        self.write(move |connection| Box::pin(async move { Ok(query.execute(connection).await?.rows_affected()) }))
            .await
    }

    /// Runs `work` in a transaction; returns once that is on disk.
    pub(super) async fn write<T: Send + 'static>(
        &self,
        work: impl for<'c> FnOnce(&'c mut SqliteConnection) -> BoxFuture<'c, Result<T>> + Send + 'static,
    ) -> Result<T> {
        self.write_erased(Box::new(|connection| erase(work(connection))), true).await.map(tasks::downcast)
    }

    /// The same for frequent writes that fail only if the database does: their failure is that of the whole transaction. They
    /// need no savepoint, for which SQLite would copy every page that they change.
    pub(super) async fn write_unisolated<T: Send + 'static>(
        &self,
        work: impl for<'c> FnOnce(&'c mut SqliteConnection) -> BoxFuture<'c, Result<T>> + Send + 'static,
    ) -> Result<T> {
        self.write_erased(Box::new(|connection| erase(work(connection))), false).await.map(tasks::downcast)
    }

    /// Not generic, so that it is compiled once for all writes.
    async fn write_erased(&self, work: Work, is_isolated: bool) -> Result<Output> {
        let (answer, outcome) = oneshot::channel();
        let sender = self.jobs.lock().await.clone().ok_or(StorageError::Stopping)?;
        let job = Job { work: Some(work), is_isolated, outcome: None, answer };
        let written = within(TIMEOUT, async move {
            sender.send(job).await.ok()?;
            drop(sender);
            outcome.await.ok()
        });
        written.await.map_err(sqlx::Error::Io)?.ok_or(StorageError::Stopping)?
    }

    /// Ends the task once everything queued is written.
    pub(super) async fn close(&self) {
        self.jobs.lock().await.take();
        // A panic of the task was reported where it happened.
        if let Some(task) = self.task.lock().await.take()
            && let Err(error) = within(TIMEOUT, task).await
        {
            tracing::warn!(%error, "queued writes may not have reached the database");
        }
    }
}

fn erase<T: Send + 'static>(write: BoxFuture<'_, Result<T>>) -> BoxFuture<'_, Result<Output>> {
    Box::pin(async move { Ok(Box::new(write.await?) as Output) })
}

async fn serve(mut connection: SqliteConnection, mut jobs: mpsc::Receiver<Job>, has_failed: Arc<AtomicBool>) {
    let (mut group, mut is_reported) = (Vec::new(), false);
    while jobs.recv_many(&mut group, GROUP).await > 0 {
        let committed = transact(&mut connection, &mut group, &mut jobs).await;
        if let Err(error) = &committed {
            has_failed.store(true, Ordering::Relaxed);
            if !is_reported {
                tracing::error!(%error, "a database commit failed; nothing is stored until one succeeds");
            }
            // It fails where SQLite has ended the transaction by itself.
            let _ = execute(&mut connection, "ROLLBACK").await;
        }
        is_reported = committed.is_err();
        group.drain(..).for_each(|job| job.finish(&committed));
    }
    if let Err(error) = connection.close().await {
        tracing::warn!(%error, "the database was not closed cleanly");
    }
}

/// All in one transaction, which writes that arrive meanwhile join. After some failures, such as a full disk, SQLite undoes the
/// whole transaction: then the savepoint is gone, and no further write may run without it.
async fn transact(
    connection: &mut SqliteConnection,
    group: &mut Vec<Job>,
    arriving: &mut mpsc::Receiver<Job>,
) -> sqlx::Result<()> {
    let mut has_savepoint = false;
    for position in 0..GROUP {
        if position == group.len() {
            group.extend(arriving.try_recv().ok());
        }
        let Some(job) = group.get_mut(position) else { break };
        match (position, job.is_isolated) {
            (0, true) => execute(connection, "BEGIN IMMEDIATE; SAVEPOINT one").await?,
            (0, false) => execute(connection, "BEGIN IMMEDIATE").await?,
            (_, true) if has_savepoint => execute(connection, "RELEASE one; SAVEPOINT one").await?,
            (_, true) => execute(connection, "SAVEPOINT one").await?,
            (_, false) => {}
        }
        has_savepoint |= job.is_isolated;
        if !job.run(connection).await {
            if let (false, Some(Err(error))) = (job.is_isolated, &job.outcome) {
                return Err(sqlx::Error::Io(std::io::Error::other(error.to_string())));
            }
            execute(connection, "ROLLBACK TO one").await?;
        }
    }
    execute(connection, "COMMIT").await
}

/// Each call wakes the connection's thread, however many statements it has.
async fn execute(connection: &mut SqliteConnection, statements: &'static str) -> sqlx::Result<()> {
    sqlx::query(statements).execute(connection).await.map(drop)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use futures::future::join_all;

    use super::*;

    /// Which of these writes work if they come at once, and what the table holds then. A comment marks those without a savepoint.
    async fn together(writes: [&'static str; 3]) -> (Vec<bool>, Vec<i64>) {
        let writer = Writer::spawn(SqliteConnection::connect("sqlite::memory:").await.unwrap());
        let write = |statements: &'static str| {
            let work: Work = Box::new(move |db| erase(Box::pin(async move { Ok(execute(db, statements).await?) })));
            writer.write_erased(work, !statements.starts_with("/* unisolated */"))
        };
        write("CREATE TABLE t (n INTEGER UNIQUE)").await.unwrap();
        // On a test's single thread all are queued before the task sees the first.
        let worked = join_all(writes.map(write)).await.iter().map(Result::is_ok).collect();
        write("INSERT INTO t VALUES (9)").await.unwrap();
        let rows = writer.write(|db| {
            Box::pin(async move { Ok(sqlx::query_scalar("SELECT n FROM t ORDER BY n").fetch_all(db).await?) })
        });
        (worked, rows.await.unwrap())
    }

    #[tokio::test]
    async fn a_panic_of_the_task_is_noticed() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        assert!(futures::poll!(Box::pin(storage.clone().writer_ended())).is_pending());
        storage.writer.write::<()>(|_| panic!("planted")).await.unwrap_err();
        test_support::in_time(storage.writer_ended()).await;
    }

    #[tokio::test]
    async fn a_write_that_fails_leaves_nothing_and_harms_no_other() {
        let [first, last] = ["INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (3)"];
        let twice = "INSERT INTO t VALUES (2); INSERT INTO t VALUES (2)";
        assert_eq!(together([first, twice, last]).await, (vec![true, false, true], vec![1, 3, 9]));
        assert_eq!(together([twice, first, twice]).await, (vec![false, true, false], vec![1, 9]));
    }

    #[tokio::test]
    async fn a_write_without_a_savepoint_survives_the_failure_of_others_and_fails_with_all() {
        let [first, last] = ["/* unisolated */ INSERT INTO t VALUES (1)", "/* unisolated */ INSERT INTO t VALUES (3)"];
        let twice = "INSERT INTO t VALUES (2); INSERT INTO t VALUES (2)";
        assert_eq!(together([first, twice, last]).await, (vec![true, false, true], vec![1, 3, 9]));
        assert_eq!(together([twice, first, twice]).await, (vec![false, true, false], vec![1, 9]));
        assert_eq!(together(["INSERT INTO t VALUES (2)", first, first]).await, (vec![false; 3], vec![9]));
    }

    #[tokio::test]
    async fn nothing_is_stored_of_a_group_whose_transaction_sqlite_has_ended() {
        let ends = "INSERT OR ROLLBACK INTO t VALUES (1)";
        let outcome = together(["INSERT INTO t VALUES (1)", ends, "INSERT INTO t VALUES (3)"]).await;
        assert_eq!(outcome, (vec![false; 3], vec![9]));
    }

    #[tokio::test]
    async fn a_write_that_hangs_fails_and_so_do_those_behind_it() {
        let writer = Writer::spawn(SqliteConnection::connect("sqlite::memory:").await.unwrap());
        tokio::time::pause();
        for _ in 0..2 {
            let error = writer.write::<()>(|_| Box::pin(std::future::pending())).await.unwrap_err();
            assert!(error.to_string().contains("no answer within"), "{error}");
        }
        writer.close().await;
    }
}
