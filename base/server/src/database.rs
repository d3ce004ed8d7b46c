//! Reading another program's SQLite database without touching it. Even a read-only connection writes to the files beside it.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use nym_files::{FileError, failed, owner_only};

/// The database file, and its write-ahead log.
const SUFFIXES: [&str; 2] = ["", "-wal"];
const COPY: &str = "copy.sqlite";

/// A text that changes whenever the database does.
///
/// # Errors
/// If the database is missing or cannot be examined.
pub fn database_stamp(database: &Path) -> Result<String, FileError> {
    let mut stamp = String::new();
    for file in files(database, SUFFIXES)? {
        let metadata = fs::metadata(&file).map_err(failed("read", &file))?;
        let modified = metadata.modified().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        stamp += &format!("{} bytes at {};", metadata.len(), modified.unwrap_or_default().as_nanos());
    }
    Ok(stamp)
}

/// Checks the header and the length of a database file, which need not exist.
pub(crate) fn check_sqlite(database: &Path) -> Result<(), FileError> {
    use std::io::Read as _;

    let length = |file: &Path| file.metadata().map_or(0, |found| found.len());
    // A write-ahead log can hold any page, and so can the journal of an interrupted transaction.
    if length(database) == 0 || files(database, ["-wal", "-journal"])?.iter().any(|log| length(log) > 0) {
        return Ok(());
    }
    let mut header = Vec::new();
    fs::File::open(database)
        .and_then(|file| file.take(100).read_to_end(&mut header))
        .map_err(failed("read", database))?;
    if header.len() == 100 && header.starts_with(b"SQLite format 3\0") {
        let number =
            |from: usize, to: usize| header[from..to].iter().fold(0_u64, |sum, byte| sum * 256 + u64::from(*byte));
        // The number of pages counts only if the two change counters are equal.
        if number(24, 28) != number(92, 96) || length(database) >= number(16, 18) * number(28, 32) {
            return Ok(());
        }
    }
    let reason = "it is truncated or no SQLite database: restore it from a backup";
    Err(failed("use", database)(io::Error::new(ErrorKind::InvalidData, reason)))
}

/// A copy of a database in a folder of its own, for its owner only. Dropping it removes the folder.
#[derive(Debug)]
pub struct DatabaseCopy(PathBuf);

impl DatabaseCopy {
    /// Replaces `folder`, which a killed process may have left.
    ///
    /// # Errors
    /// Also if the database changes meanwhile, because the copy may then be inconsistent.
    pub fn new(database: &Path, folder: PathBuf) -> Result<Self, FileError> {
        let before = database_stamp(database)?;
        drop(Self(folder.clone()));
        fs::create_dir(&folder).map_err(failed("create", &folder))?;
        let made = Self(folder);
        for (file, suffix) in files(database, SUFFIXES)?.iter().zip(SUFFIXES) {
            let copy = made.0.join(format!("{COPY}{suffix}"));
            let mut to = owner_only().write(true).create_new(true).open(&copy).map_err(failed("create", &copy))?;
            fs::File::open(file).and_then(|mut from| io::copy(&mut from, &mut to)).map_err(failed("copy", file))?;
        }
        if database_stamp(database)? != before {
            let reason = io::Error::new(ErrorKind::ResourceBusy, "another program is writing to it: stop that first");
            return Err(failed("copy", database)(reason));
        }
        Ok(made)
    }

    /// The file to open.
    pub fn path(&self) -> PathBuf {
        self.0.join(COPY)
    }
}

impl Drop for DatabaseCopy {
    fn drop(&mut self) {
        // What stays is removed before the next copy.
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn files(database: &Path, suffixes: [&str; 2]) -> Result<Vec<PathBuf>, FileError> {
    let database = database.canonicalize().map_err(failed("read", database))?;
    let named = suffixes.map(|suffix| {
        let mut name = database.clone().into_os_string();
        name.push(suffix);
        PathBuf::from(name)
    });
    Ok(named.into_iter().filter(|file| file.exists()).collect())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[test]
    fn a_short_file_is_damaged_unless_a_log_or_a_journal_can_complete_it() {
        for suffix in ["-wal", "-journal"] {
            let folder = tempfile::tempdir().unwrap();
            let database = folder.path().join("db");
            fs::write(&database, b"SQLite format 3\0").unwrap();
            assert!(check_sqlite(&database).unwrap_err().to_string().contains("truncated"));
            fs::write(folder.path().join(format!("db{suffix}")), b"pages").unwrap();
            check_sqlite(&database).unwrap();
        }
    }
}
