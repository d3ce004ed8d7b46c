//! The version of the database's schema, and migration to the current one.

use std::borrow::Cow;
use std::io::{self, ErrorKind};
use std::path::Path;

use nym_files::{FileError, failed};
use sqlx::migrate::{Migration, MigrationType, Migrator};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection, SqlStr, SqliteConnection};

use super::{Result, deposits};

/// Changes of the schema, in the order in which they are made.
/// Databases hold a checksum of each, so a released file must not change, not even in its comments.
pub(super) const SCHEMA: [(i64, &str, &str); 12] = [
    (1, "first", include_str!("schema.sql")),
    (2, "evidence", include_str!("evidence.sql")),
    (3, "tickets", include_str!("tickets.sql")),
    (4, "deposits", include_str!("deposits.sql")),
    (5, "payments", include_str!("payments.sql")),
    (6, "payouts", include_str!("payouts.sql")),
    (7, "revocations", include_str!("revocations.sql")),
    (8, "presenters", include_str!("presenters.sql")),
    (9, "erasure", include_str!("erasure.sql")),
    (10, "proofs", include_str!("proofs.sql")),
    (11, "pages", include_str!("pages.sql")),
    (12, "requests", include_str!("requests.sql")),
];

const VERSION: i64 = SCHEMA[SCHEMA.len() - 1].0;

/// Upstream numbers its migrations by date and time, from this one on.
const FIRST_OF_UPSTREAM: i64 = 20_210_722_120_000;

/// Whether upstream's nym-api has made the database.
pub(super) async fn is_upstreams(path: &Path) -> bool {
    // Without the write-ahead log, since reading that changes the index beside it. Only a new file has nothing else.
    let in_file = version_in(SqliteConnectOptions::new().filename(path).read_only(true).immutable(true)).await;
    match in_file {
        Ok(version) => version >= FIRST_OF_UPSTREAM,
        Err(_) => stored_version(path).await.is_ok_and(|version| version >= FIRST_OF_UPSTREAM),
    }
}

/// Refuses a database with a newer schema, without changing it.
pub(crate) async fn check_version(path: &Path) -> Result<(), FileError> {
    match stored_version(path).await {
        Ok(found) if found > VERSION => {
            let reason = format!(
                "it has format version {found}, and this release reads up to version {VERSION}: install a newer release, \
                 or restore a backup from before the upgrade"
            );
            Err(failed("open", path)(io::Error::new(ErrorKind::Unsupported, reason)))
        }
        // A file that is missing, empty or in need of recovery is dealt with when it is opened for writing.
        _ => Ok(()),
    }
}

/// Whether a write-ahead log lies beside the database.
pub(super) fn has_log(path: &Path) -> io::Result<bool> {
    let mut log = path.canonicalize()?.into_os_string();
    log.push("-wal");
    Ok(Path::new(&log).exists())
}

async fn stored_version(path: &Path) -> sqlx::Result<i64> {
    // A read-only connection would create a missing write-ahead log; an immutable one would ignore an existing log.
    let options = SqliteConnectOptions::new().filename(path).read_only(true).immutable(!has_log(path)?);
    version_in(options).await
}

async fn version_in(options: SqliteConnectOptions) -> sqlx::Result<i64> {
    let mut connection = options.connect().await?;
    let version = sqlx::query_scalar("SELECT MAX(version) FROM _sqlx_migrations").fetch_one(&mut connection).await;
    connection.close().await?;
    version
}

/// Applies all missing changes in one transaction: after a failure the earlier release can still open the database.
pub(super) async fn run(connection: &mut SqliteConnection) -> Result<()> {
    let mut transaction = connection.begin().await?;
    // The compiler cannot prove that the future of `Migrator::run` is `Send` for a borrowed connection.
    migrator(&SCHEMA).run_direct(None, &mut *transaction, false).await.map_err(sqlx::Error::from)?;
    deposits::hash_former_requests(&mut transaction).await?;
    Ok(transaction.commit().await?)
}

pub(super) fn migrator(schema: &[(i64, &'static str, &'static str)]) -> Migrator {
    let migration = |(version, name, statements): &(i64, &'static str, &'static str)| {
        Migration::new(*version, Cow::Borrowed(*name), MigrationType::Simple, SqlStr::from_static(statements), false)
    };
    Migrator::with_migrations(schema.iter().map(migration).collect())
}
