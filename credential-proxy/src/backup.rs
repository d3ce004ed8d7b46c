//! Backups of the database. A backup gets its name only when it is complete, because an empty file opens as a new database.
//!
//! A backup is one file, so its hash is in a line after the last page, where SQLite and earlier releases do not look. The line also
//! has the change counter of SQLite's header, which shows when an operator has edited the backup with SQLite.

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

use clap::Args;
use nym_files::{FileLock, failed, folder_of};
use nym_program::{Exit, Format};
use nym_server::{Damage, Mode, Parts, Restorable, Restoration, Restored, Table, copy_private, sha256};
use serde_json::json;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};
use tempfile::{NamedTempFile, TempDir};

use crate::database::{self, Database};
use crate::error::{Error, Result};
use crate::service::{LOCK_FILE, lock};
use crate::start_checks::{FILES, PARTS, check_start, table};

/// Where SQLite's header has the change counter.
const COUNTER_OFFSET: u64 = 24;
/// The length of the line with the hash: `\nchanges COUNTER sha256 HASH\n`, with 8 and 64 hexadecimal digits.
const HASH_LINE_BYTES: usize = 90;

#[derive(Args)]
pub(crate) struct Restore {
    /// A file that `backup` wrote
    file: PathBuf,
    /// Replace the folder's database, which moves to `replaced-NUMBER` there
    #[arg(long)]
    replace: bool,
    /// Check the backup in a temporary copy, and change nothing; the proxy may be running
    #[arg(long)]
    dry_run: bool,
}

/// A proxy's part in a restore.
struct Proxy<'a> {
    backup: &'a Path,
    folder: &'a Path,
}

impl Restore {
    /// Makes the backup the database of a proxy that is not running.
    pub(crate) async fn run(&self, folder: &Path, output: Format) -> Result<()> {
        File::open(&self.file).map_err(failed("read", &self.file))?;
        let proxy = Proxy { backup: &self.file, folder };
        let Restored { earlier, has_hashes } =
            nym_server::restore(&proxy, &self.file, folder, Mode::of(self.replace, self.dry_run)).await?;

        let (file, folder) = (self.file.display(), folder.to_string_lossy());
        let earlier = earlier.first().map(|place| place.to_string_lossy());
        let text = match &earlier {
            _ if self.dry_run => format!("{file} can be restored to {folder}; nothing was changed"),
            Some(earlier) => format!("restored {file} to {folder}; the earlier files are in {earlier}"),
            None => format!("restored {file} to {folder}"),
        };
        let json = json!({"folder": folder, "replaced": earlier, "has_hashes": has_hashes, "dry_run": self.dry_run});
        output.print(text, &json);
        Ok(())
    }
}

impl Restorable for Proxy<'_> {
    type Error = Error;
    const PARTS: Parts = PARTS;

    fn table(&self) -> Table {
        table(self.folder)
    }

    fn check_vacant(&self) -> Result<()> {
        if !self.folder.join(database::FILE).exists() {
            return Ok(());
        }
        let advice = "stop its proxy, and pass --replace";
        Err(Error::setup(Exit::Input, format_args!("{} has a database: {advice}", self.folder.display())))
    }

    fn lock(&self) -> Result<Option<FileLock>> {
        self.folder.join(LOCK_FILE).exists().then(|| lock(self.folder)).transpose()
    }

    async fn fill(&self, restoration: &Restoration) -> Result<bool> {
        let file = self.backup.display();
        let copy = restoration.staged().join(database::FILE);
        copy_private(self.backup, &copy)?;
        let matches_hash = if copy.exists() { take_hash(&copy).map_err(failed("check", self.backup))? } else { None };
        if matches_hash == Some(false) || !is_complete(&copy).await.unwrap_or(false) {
            return Err(Error::setup(Exit::Input, format_args!("{file} is damaged or no backup of a proxy")));
        }
        if matches_hash.is_none() {
            tracing::warn!(
                "{file} is of an earlier release or was edited, so it has no hash and some damage cannot be found"
            );
        }
        Ok(matches_hash.is_some())
    }

    /// A file that gives up the lost database must not outlast its return.
    fn keeps(&self, _staged: &Path, _name: &OsStr) -> bool {
        false
    }

    async fn check(&self, staged: &Path, _has_hashes: bool) -> Result<(), Damage> {
        Ok(check_start(staged)?)
    }

    fn owned(&self) -> &[&str] {
        &FILES
    }
}

async fn is_complete(file: &Path) -> sqlx::Result<bool> {
    let mut connection = SqliteConnectOptions::new().filename(file).read_only(true).immutable(true).connect().await?;
    sqlx::query("SELECT count(*) FROM book_order").execute(&mut connection).await?;
    let verdict: String = sqlx::query_scalar("PRAGMA integrity_check(1)").fetch_one(&mut connection).await?;
    connection.close().await?;
    Ok(verdict == "ok")
}

/// The start of the line with the hash, for the database as it is now.
fn hash_label(file: &File) -> io::Result<String> {
    let mut counter = [0; 4];
    file.read_exact_at(&mut counter, COUNTER_OFFSET)?;
    Ok(format!("\nchanges {:08x} sha256 ", u32::from_be_bytes(counter)))
}

fn append_hash(path: &Path) -> io::Result<()> {
    let mut file = File::options().read(true).append(true).open(path)?;
    let line = format!("{}{}\n", hash_label(&file)?, sha256(&file)?);
    file.write_all(line.as_bytes())?;
    file.sync_all()
}

/// Removes the line with the hash, and returns whether the database matches it. `None` if there is none for this state.
fn take_hash(path: &Path) -> io::Result<Option<bool>> {
    let file = File::options().read(true).write(true).open(path)?;
    let length = file.metadata()?.len().saturating_sub(HASH_LINE_BYTES as u64);
    if length < COUNTER_OFFSET {
        return Ok(None);
    }
    let mut line = [0; HASH_LINE_BYTES];
    file.read_exact_at(&mut line, length)?;
    let Some(hash) = line.strip_prefix(hash_label(&file)?.as_bytes()) else { return Ok(None) };
    let is_same = hash == format!("{}\n", sha256((&file).take(length))?).as_bytes();
    file.set_len(length)?;
    file.sync_all()?;
    Ok(Some(is_same))
}

impl Database {
    /// Writes a consistent copy to a new file that only its owner may read.
    pub(crate) async fn back_up(&self, file: &Path) -> Result<()> {
        let (folder, write_error) = (folder_of(file), failed("write", file));
        if file.symlink_metadata().is_ok() {
            return Err(write_error(io::Error::new(ErrorKind::AlreadyExists, "File exists")).into());
        }
        // The scratch folder also holds SQLite's journal. Its path is absolute, so SQLite cannot read it as a URI.
        let scratch = TempDir::with_prefix_in(".incomplete-", folder).map_err(write_error)?;
        // A umask may remove the permission to enter it. Some file systems have no modes.
        let _unsupported = fs::set_permissions(&scratch, Permissions::from_mode(0o700));
        let copy = NamedTempFile::new_in(&scratch).map_err(write_error)?;
        // The cast allows a path that is not UTF-8.
        sqlx::query("VACUUM INTO CAST(? AS TEXT)")
            .bind(copy.path().as_os_str().as_bytes())
            .execute(self.0.without_deadline())
            .await
            .map_err(|error| {
                Error::setup(Exit::Other, format_args!("cannot back up to {}: {error}", file.display()))
            })?;
        append_hash(copy.path()).map_err(write_error)?;
        copy.persist_noclobber(file).map_err(|refused| write_error(refused.error))?;
        Ok(File::open(folder).and_then(|folder| folder.sync_all()).map_err(write_error)?)
    }
}
