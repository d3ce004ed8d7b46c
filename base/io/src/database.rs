//! What the users of databases share. Every wait for a server's database has a deadline. A disk that hangs then fails requests,
//! instead of stopping their tasks.
//!
//! The database is not interrupted: a write that has timed out may still be stored, as after a crash before its confirmation.

#[cfg(feature = "sqlx")]
mod location;
#[cfg(feature = "sqlite")]
mod pool;
#[cfg(feature = "sqlx")]
mod version;

use std::io;
use std::time::Duration;

use futures::future::BoxFuture;
#[cfg(feature = "sqlx")]
pub use location::{server_options, temporary_files_pragma, warn_of_network_file_system};
#[cfg(feature = "sqlite")]
pub use pool::Pool;
#[cfg(feature = "sqlx")]
pub use version::{linked_version, max_writers};

/// Empties SQLite's write-ahead log. It reads first: a connection that has created the database and has not read since would open the
/// log only inside the checkpoint, and wait there for its own read lock.
pub const CHECKPOINT: &str = "SELECT 1 FROM sqlite_schema LIMIT 0; PRAGMA wal_checkpoint(TRUNCATE)";
/// Longer than the waits for a connection and for SQLite's locks together, whose errors say more.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// A limit is counted in so many parts. A pause of the whole process, however long, then uses up only one of them.
const PARTS: u32 = 4;

/// Waits for work on a database, and drops it after `limit`.
///
/// # Errors
/// [`io::ErrorKind::TimedOut`].
pub fn within<'a, T: Send + 'a>(
    limit: Duration,
    work: impl Future<Output = T> + Send + 'a,
) -> BoxFuture<'a, io::Result<T>> {
    let mut work: BoxFuture<'a, T> = Box::pin(work);
    Box::pin(async move {
        for _ in 0..PARTS {
            let Ok(output) = tokio::time::timeout(limit / PARTS, &mut work).await else { continue };
            return Ok(output);
        }
        let reason = format!("no answer within {} s: check the disk or the database server", limit.as_secs());
        Err(io::Error::new(io::ErrorKind::TimedOut, reason))
    })
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn work_that_hangs_times_out() {
        let waited = within(TIMEOUT, std::future::pending::<()>()).await;
        assert!(waited.is_err_and(|error| error.kind() == io::ErrorKind::TimedOut));
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_of_the_process_is_no_timeout() {
        let (answer, work) = oneshot::channel();
        let mut waiting = within(TIMEOUT, work);
        assert!(futures::poll!(&mut waiting).is_pending());
        tokio::time::advance(10 * TIMEOUT).await;
        assert!(futures::poll!(&mut waiting).is_pending());
        assert!(answer.send(7).is_ok() && matches!(waiting.await, Ok(Ok(7))));
    }
}
