//! What the linked SQLite can do safely. Our programs lock a current one, but an application's lock file may choose an old one.

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions as _, Connection as _};

/// Before this version, a write that meets another connection's checkpoint can lose commits or corrupt the file. SQLite's
/// documentation of the write-ahead log calls this the WAL-reset bug.
const WAL_RESET_FIXED: [u32; 3] = [3, 51, 3];

/// The version of the SQLite in this program, such as `3.46.0`.
///
/// # Errors
/// If SQLite cannot be used at all.
pub async fn linked_version() -> sqlx::Result<String> {
    let mut connection = SqliteConnectOptions::new().in_memory(true).connect().await?;
    let version = sqlx::query_scalar("SELECT sqlite_version()").fetch_one(&mut connection).await?;
    connection.close().await?;
    Ok(version)
}

/// How many of the `wanted` connections may write to one file with a write-ahead log.
pub fn max_writers(version: &str, wanted: u32) -> u32 {
    let numbers: Result<Vec<u32>, _> = version.split('.').map(str::parse).collect();
    if numbers.is_ok_and(|numbers| numbers[..] >= WAL_RESET_FIXED[..]) { wanted } else { 1 }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    /// sqlx accepts old versions too, so only this test notices a lock file that goes back.
    #[tokio::test]
    async fn our_programs_link_an_sqlite_without_the_wal_reset_bug() {
        let version = linked_version().await.unwrap();
        assert_eq!(max_writers(&version, 4), 4, "SQLite is {version}: run `cargo update libsqlite3-sys`");
    }

    #[test]
    fn an_old_or_unknown_version_gets_one_writer() {
        for version in ["3.46.0", "3.51.2", "3.9.9", "3.51", "3.54.x", ""] {
            assert_eq!(max_writers(version, 4), 1, "{version}");
        }
        for version in ["3.51.3", "3.51.10", "3.54.1", "3.100.0", "4.0.0"] {
            assert_eq!(max_writers(version, 4), 4, "{version}");
        }
    }
}
