//! The store: one SQLite file that only its owner can read. It keeps purchases under way, ticketbooks with their counts of
//! spent tickets, and the quorum's public signatures and keys by epoch.
//!
//! Every method is one transaction, and what it returns is on disk. Several programs may use one file at a time.

mod bookmarks;
mod books;
mod by_index;
mod emergency;
mod globals;
mod orders;
mod plans;
mod published;
mod purchases;
mod refusals;
mod shared_key;
mod stamp;
mod unanswered;

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(crate) use bookmarks::{BookKey, book_key};
pub use books::{HeldTicketbook, Reservation};
pub use emergency::Emergency;
pub use globals::Kept;
use nym_ecash::EcashDay;
use nym_io::database::{linked_version, max_writers, warn_of_network_file_system};
use parking_lot::Mutex;
pub use plans::Expected;
pub(crate) use plans::{Plan, Transfer, time_in};
pub use purchases::{Purchase, SentDeposit, Stage};
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteSynchronous};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Row, SqliteConnection, SqlitePool};

use crate::public_data::PublicData;
use crate::spent::Checks;
use crate::{Result, TicketbookError};

/// Version of the tables. A table that earlier releases can ignore, such as `bookmark`, does not raise it. Without `plan`,
/// a held purchase is a deposit that may come until its last block, so they never pay for it again.
const VERSION: i64 = 3;
/// How long a write waits for another program's.
const BUSY: Duration = Duration::from_secs(10);
/// Each of them may write.
const CONNECTIONS: u32 = 4;
/// Temporary data is at most a few times as large as the store, and contains its secrets. A client may also have no folder for it.
const TEMP_STORE: &str = "MEMORY";

/// Dates are Unix seconds of their midnight; secrets are raw bytes, which is why the file is 0600. `used` is what counts:
/// tickets below it are gone, whatever the packed ticketbook says.
const TABLES: &str = "
CREATE TABLE IF NOT EXISTS purchase (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    ticket_type INTEGER NOT NULL,
    expiration INTEGER NOT NULL,
    user_secret BLOB NOT NULL,
    deposit_key BLOB NOT NULL,
    request BLOB NOT NULL,
    request_info BLOB NOT NULL,
    last_block INTEGER,
    latest_deposit_before INTEGER,
    deposit_id INTEGER,
    asked INTEGER NOT NULL DEFAULT 0,
    missed_at INTEGER,
    second INTEGER NOT NULL DEFAULT 0
) STRICT;
CREATE TABLE IF NOT EXISTS share (
    purchase INTEGER NOT NULL REFERENCES purchase(id) ON DELETE CASCADE,
    epoch INTEGER NOT NULL,
    signer INTEGER NOT NULL,
    signature BLOB NOT NULL,
    PRIMARY KEY (purchase, epoch, signer)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS ticketbook (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    fingerprint BLOB NOT NULL UNIQUE,
    data BLOB NOT NULL,
    revision INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    ticket_type INTEGER NOT NULL,
    expiration INTEGER NOT NULL,
    total INTEGER NOT NULL,
    used INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS coin_index_signatures (
    epoch INTEGER PRIMARY KEY,
    data BLOB NOT NULL,
    revision INTEGER NOT NULL,
    verified INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS expiration_date_signatures (
    epoch INTEGER NOT NULL,
    expiration INTEGER NOT NULL,
    data BLOB NOT NULL,
    revision INTEGER NOT NULL,
    verified INTEGER NOT NULL,
    PRIMARY KEY (epoch, expiration)
) STRICT;
CREATE TABLE IF NOT EXISTS emergency_credential (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    kind TEXT NOT NULL,
    content BLOB NOT NULL,
    expiry INTEGER,
    UNIQUE (kind, content)
) STRICT;
CREATE TABLE IF NOT EXISTS master_verification_key (
    epoch INTEGER PRIMARY KEY,
    data BLOB NOT NULL,
    revision INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS unanswered (
    provider BLOB NOT NULL,
    ticket_type INTEGER NOT NULL,
    day INTEGER NOT NULL,
    data BLOB NOT NULL,
    PRIMARY KEY (provider, ticket_type)
) STRICT;
CREATE TABLE IF NOT EXISTS payment_by_index (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    ticketbook INTEGER NOT NULL REFERENCES ticketbook(id) ON DELETE CASCADE,
    ticket INTEGER NOT NULL,
    provider BLOB NOT NULL,
    data BLOB NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS proxy_order (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    account TEXT NOT NULL,
    ticket_type INTEGER NOT NULL,
    expiration INTEGER NOT NULL,
    user_secret BLOB NOT NULL,
    deposit_key BLOB NOT NULL,
    request BLOB NOT NULL,
    request_info BLOB NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS bookmark (
    book BLOB NOT NULL,
    signer BLOB NOT NULL,
    day INTEGER NOT NULL,
    position INTEGER NOT NULL,
    head BLOB NOT NULL,
    entries INTEGER NOT NULL,
    next_ticket INTEGER NOT NULL,
    PRIMARY KEY (book, signer, day)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS stamp (
    ticketbook INTEGER PRIMARY KEY REFERENCES ticketbook(id) ON DELETE CASCADE,
    total INTEGER NOT NULL,
    stamp TEXT
) STRICT;
CREATE TABLE IF NOT EXISTS shared_key (
    contract TEXT PRIMARY KEY
) STRICT;
CREATE TABLE IF NOT EXISTS own_contract (
    contract TEXT PRIMARY KEY
) STRICT;
CREATE TABLE IF NOT EXISTS plan (
    purchase INTEGER PRIMARY KEY REFERENCES purchase(id) ON DELETE CASCADE,
    is_kept INTEGER NOT NULL,
    placeholder INTEGER,
    stamp TEXT,
    sender TEXT,
    sequence INTEGER,
    rounds INTEGER,
    due INTEGER,
    length INTEGER,
    is_long INTEGER,
    pause INTEGER
) STRICT;
CREATE TABLE IF NOT EXISTS first_use (
    ticketbook INTEGER PRIMARY KEY REFERENCES ticketbook(id) ON DELETE CASCADE,
    due INTEGER NOT NULL,
    length INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS transfer (
    account TEXT PRIMARY KEY,
    sequence INTEGER NOT NULL,
    hashes TEXT NOT NULL,
    due INTEGER NOT NULL,
    length INTEGER NOT NULL,
    pause INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS gateway_refusal (
    gateway BLOB NOT NULL,
    ticket_type INTEGER NOT NULL,
    day INTEGER NOT NULL,
    count INTEGER NOT NULL,
    PRIMARY KEY (gateway, ticket_type)
) STRICT;
";

/// From version 1, whose deposits had no last block: they count as ones whose last block is long past. What is not there
/// may be paid for anew, and its key is kept.
const FROM_1: &str = "
ALTER TABLE purchase RENAME COLUMN broadcast_at TO last_block;
ALTER TABLE purchase ADD COLUMN missed_at INTEGER;
UPDATE purchase SET last_block = 0 WHERE last_block IS NOT NULL;
";

const FROM_2: &str = "ALTER TABLE purchase ADD COLUMN second INTEGER NOT NULL DEFAULT 0";

/// A store of ticketbooks. Clones share its connections.
#[derive(Clone, Debug)]
pub struct Store {
    pool: SqlitePool,
    /// Memory lasts as long as a connection to it, and the pool drops one whose user is cancelled or whose runtime ends.
    _anchor: Option<Arc<Mutex<SqliteConnection>>>,
    /// What was used last of each epoch. Decoding it costs more than a payment, and what is verified never changes.
    pub(crate) decoded: Arc<Mutex<HashMap<u64, Arc<PublicData>>>>,
    pub(crate) checks: Arc<Checks>,
    /// The ends of the stored waits by the monotonic clock, under their `due`.
    timers: Arc<Mutex<HashMap<i64, Instant>>>,
    /// The purchases whose deposit this run has looked for before its time.
    looked_for: Arc<Mutex<HashSet<i64>>>,
    /// None for a store in memory.
    stamp_file: Option<PathBuf>,
}

impl Store {
    /// Opens a file, making it (mode 0600) where there is none.
    ///
    /// # Errors
    /// A file that cannot be made or protected, is no database, is one of a later version, or is the published client's.
    pub async fn open(path: &Path) -> Result<Self> {
        Self::in_file(path, false).await
    }

    /// The same for a client whose file it is: one of the published client is taken over with all that it holds, and that
    /// client cannot use it any more.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub async fn open_or_take_over(path: &Path) -> Result<Self> {
        Self::in_file(path, true).await
    }

    async fn in_file(path: &Path, may_take_over: bool) -> Result<Self> {
        protect(path).map_err(|reason| TicketbookError::File { path: path.into(), reason })?;
        if let Some(found) = stored_version(path).await {
            check_version(found)?;
        }
        warn_of_network_file_system(path);
        let version = linked_version().await.map_err(TicketbookError::database("open"))?;
        let options = SqliteConnectOptions::new()
            .filename(path)
            .pragma("temp_store", TEMP_STORE)
            .journal_mode(SqliteJournalMode::Wal)
            // A count of spent tickets must survive a power cut before its payment leaves.
            .synchronous(SqliteSynchronous::Full)
            .busy_timeout(BUSY)
            .foreign_keys(true);
        let pool = SqlitePoolOptions::new()
            .max_connections(max_writers(&version, CONNECTIONS))
            // SQLite 3.54 can lose this process's lock on the file if the last connection closes while another opens.
            .idle_timeout(None)
            .max_lifetime(None)
            .connect_with(options)
            .await
            .map_err(TicketbookError::database("open"))?;
        let stamp_file =
            Some(companion(path, "-stamp").map_err(|reason| TicketbookError::File { path: path.into(), reason })?);
        let store = Self {
            pool,
            stamp_file,
            _anchor: None,
            decoded: Arc::default(),
            checks: Arc::default(),
            timers: Arc::default(),
            looked_for: Arc::default(),
        };
        store.prepare_tables(may_take_over).await?;
        Ok(store)
    }

    /// A store that is gone with the program. It works with one connection, since those to memory do not wait for each other.
    ///
    /// # Errors
    /// When SQLite cannot be used at all.
    pub async fn in_memory() -> Result<Self> {
        let failed = || TicketbookError::database("open");
        // This name gives a new database each time, which all connections with these options share.
        let options = "sqlite::memory:".parse::<SqliteConnectOptions>().map_err(failed())?.foreign_keys(true);
        let options = options.pragma("temp_store", TEMP_STORE);
        let anchor = options.connect().await.map_err(failed())?;
        let pool = SqlitePoolOptions::new()
            .max_connections(1)
            .idle_timeout(None)
            .max_lifetime(None)
            .connect_with(options)
            .await
            .map_err(failed())?;
        let store = Self {
            pool,
            stamp_file: None,
            _anchor: Some(Arc::new(Mutex::new(anchor))),
            decoded: Arc::default(),
            checks: Arc::default(),
            timers: Arc::default(),
            looked_for: Arc::default(),
        };
        store.prepare_tables(false).await?;
        Ok(store)
    }

    /// Brings everything into the one file and ends all connections, so that it can be moved or copied.
    pub async fn close(self) {
        // The last connection does the same when it ends, but several that end at once leave it to each other.
        self.checkpoint().await;
        self.pool.close().await;
    }

    /// Also follows each new ticketbook: programs exit without closing the store, and a backup may leave out the `-wal` file.
    pub(crate) async fn checkpoint(&self) {
        if self.stamp_file.is_none() {
            return;
        }
        let reason = match sqlx::query_scalar::<_, i64>(nym_io::database::CHECKPOINT).fetch_one(&self.pool).await {
            Ok(0) => return,
            Ok(_) => "it is busy".to_owned(),
            Err(error) => error.to_string(),
        };
        tracing::warn!("cannot checkpoint the ticketbook store; keep its -wal file with it: {reason}");
    }

    /// Whether nobody loses anything with this store: it has no ticketbook with tickets left, no purchase under way, and
    /// no key of a deposit that may still turn up.
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn is_worthless(&self) -> Result<bool> {
        let is_idle = self.purchases().await?.is_empty() && self.orders(None).await?.is_empty();
        Ok(is_idle
            && !self.has_unclaimed_transfer().await?
            && self.ticketbooks().await?.iter().all(|held| held.left() == 0))
    }

    async fn prepare_tables(&self, may_take_over: bool) -> Result<()> {
        let failed = || TicketbookError::database("create or migrate its tables");
        // The lock is taken before the version is read, so that two programs do not both bring the tables up to date.
        let mut change = self.pool.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let row = sqlx::query("PRAGMA user_version").fetch_one(&mut *change).await.map_err(failed())?;
        let found: i64 = row.try_get(0).map_err(failed())?;
        check_version(found)?;
        let is_published = published::is_there(&mut change).await?;
        if is_published && !may_take_over {
            return Err(TicketbookError::PublishedStore);
        }
        if is_published {
            published::set_aside(&mut change).await?;
        }
        if found == 1 {
            sqlx::raw_sql(FROM_1).execute(&mut *change).await.map_err(failed())?;
        }
        if found == 1 || found == 2 {
            sqlx::raw_sql(FROM_2).execute(&mut *change).await.map_err(failed())?;
        }
        sqlx::raw_sql(TABLES).execute(&mut *change).await.map_err(failed())?;
        if is_published {
            published::take_over(&mut change).await?;
        }
        // SQLite would write the same value again.
        if found != VERSION {
            let raise = AssertSqlSafe(format!("PRAGMA user_version = {VERSION}"));
            sqlx::raw_sql(raise).execute(&mut *change).await.map_err(failed())?;
        }
        change.commit().await.map_err(failed())
    }
}

/// Reads the version without changing the database. A writable connection would set the journal mode, and checkpoint when it
/// closes. Failures are left to that connection, which reads the version again under its lock.
async fn stored_version(path: &Path) -> Option<i64> {
    // Unless the file is opened as immutable, even a reader creates the write-ahead log.
    let has_log = companion(path, "-wal").is_ok_and(|log| log.exists());
    let options = SqliteConnectOptions::new().filename(path).read_only(true).immutable(!has_log).busy_timeout(BUSY);
    let mut connection = options.connect().await.ok()?;
    let version = sqlx::query_scalar("PRAGMA user_version").fetch_one(&mut connection).await;
    connection.close().await.ok()?;
    version.ok()
}

/// The file beside the store whose name ends with `suffix`.
fn companion(path: &Path, suffix: &str) -> std::io::Result<PathBuf> {
    let mut name = path.canonicalize()?.into_os_string();
    name.push(suffix);
    Ok(name.into())
}

fn check_version(found: i64) -> Result<()> {
    if found > VERSION { Err(TicketbookError::StoreVersion { found, known: VERSION }) } else { Ok(()) }
}

/// The file exists afterwards and only its owner can read it; SQLite gives its companions the same mode.
///
/// A file that is there is not opened: closing it would give up the locks of all connections that this process has to it. Another
/// program would then remove their journal as unused, with the counts of spent tickets in it.
fn protect(path: &Path) -> std::io::Result<()> {
    // Nor may another thread connect to a new file before it is closed here.
    static MAKING: Mutex<()> = Mutex::new(());
    let _alone = MAKING.lock();
    if !path.try_exists()? {
        nym_files::owner_only().write(true).create(true).truncate(false).open(path)?;
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        let found = std::fs::metadata(path)?;
        if found.is_file() && found.permissions().mode() & 0o077 != 0 {
            tracing::warn!("{} was readable by other users: changed its mode to 0600", path.display());
            std::fs::set_permissions(path, PermissionsExt::from_mode(0o600))?;
        }
    }
    Ok(())
}

/// SQLite has signed integers only; epochs and indices stay far below their end.
fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

fn unsigned(row: &sqlx::sqlite::SqliteRow, column: &'static str) -> Result<u64> {
    let number: i64 = value(row, column)?;
    u64::try_from(number).map_err(|_| TicketbookError::Corrupt { what: column, reason: format!("it is {number}") })
}

fn day(row: &sqlx::sqlite::SqliteRow, column: &'static str) -> Result<EcashDay> {
    let seconds: i64 = value(row, column)?;
    EcashDay::containing(seconds).map_err(TicketbookError::corrupt(column))
}

fn value<'r, T>(row: &'r sqlx::sqlite::SqliteRow, column: &'static str) -> Result<T>
where
    T: sqlx::Decode<'r, sqlx::Sqlite> + sqlx::Type<sqlx::Sqlite>,
{
    row.try_get(column).map_err(|reason| TicketbookError::Corrupt { what: column, reason: reason.to_string() })
}

fn array<const N: usize>(row: &sqlx::sqlite::SqliteRow, column: &'static str) -> Result<[u8; N]> {
    let bytes: &[u8] = value(row, column)?;
    bytes.try_into().map_err(|_| TicketbookError::Corrupt {
        what: column,
        reason: format!("it has {} bytes, not {N}", bytes.len()),
    })
}
