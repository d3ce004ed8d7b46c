//! Backups of a node or a signer. One is laid out as the server's folder, has a list of its files with their hashes, and is complete
//! once it has `config/config.toml`.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use nym_files::{FileError, failed, folder_of, owner_only, write_private};
use sha2::{Digest, Sha256};

use crate::SERVER_PARTS;
use crate::table::{LOST_AND_FOUND, Rule, Rules, Table, matches};

/// The list of hashes, in the format of `sha256sum`. Earlier releases wrote none, and ignore it.
const HASHES_FILE: &str = "SHA256SUMS";
const MAX_HASHES_BYTES: u64 = 256 << 20;
const CONFIG_FILE: &str = "config/config.toml";
const DRAFT_CONFIG_FILE: &str = "config/config.incomplete";
/// The files with which an operator gives up a lost one. They may be added to a backup, so the list leaves them out.
pub(crate) const WAIVERS: &str = "*.lost";
/// Links are followed, so they could form a loop.
const MAX_DEPTH: usize = 16;

/// A backup that is being written. It holds secrets, so dropping it removes it unless it is finished.
#[derive(Debug)]
pub struct NewBackup {
    folder: PathBuf,
    is_finished: bool,
}

impl NewBackup {
    /// `None` if the folder is not empty.
    ///
    /// # Errors
    /// The system's.
    pub fn begin(folder: &Path) -> Result<Option<Self>, FileError> {
        if entries(folder)?.iter().any(|name| name != LOST_AND_FOUND) {
            return Ok(None);
        }
        let backup = Self { folder: folder.to_owned(), is_finished: false };
        SERVER_PARTS.iter().try_for_each(|part| create_private_folder(&folder.join(part)))?;
        Ok(Some(backup))
    }

    /// Copies the table's saved files, except `config.toml` and those whose name and rules `is_omitted` accepts.
    ///
    /// # Errors
    /// The system's.
    pub fn copy(&self, table: &Table, is_omitted: impl Fn(&OsStr, Rules) -> bool) -> Result<(), FileError> {
        for part in &table.parts {
            for file in table.found(part)? {
                let to = Path::new(part.name).join(&file.name);
                if file.rules.contains(&Rule::Saved)
                    && !is_omitted(&file.name, file.rules)
                    && to != Path::new(CONFIG_FILE)
                {
                    copy_private(&file.path, &self.folder.join(to))?;
                }
            }
        }
        Ok(())
    }

    /// Where the configuration has to be written.
    pub fn config_file(&self) -> PathBuf {
        self.folder.join(DRAFT_CONFIG_FILE)
    }

    /// Writes the list of hashes, and then gives the configuration its name.
    ///
    /// # Errors
    /// The system's.
    pub fn finish(mut self) -> Result<(), FileError> {
        let lines = hash_lines(&self.folder)?.into_iter().map(|line| match line.strip_suffix(DRAFT_CONFIG_FILE) {
            Some(hash) => format!("{hash}{CONFIG_FILE}\n"),
            None => line + "\n",
        });
        write_private(&self.folder.join(HASHES_FILE), lines.collect::<String>().as_bytes())?;
        SERVER_PARTS.iter().try_for_each(|part| sync_folder(&self.folder.join(part)))?;
        let config = self.folder.join(CONFIG_FILE);
        fs::rename(self.config_file(), &config).map_err(failed("write", &config))?;
        sync_folder(folder_of(&config))?;
        self.is_finished = true;
        Ok(())
    }
}

impl Drop for NewBackup {
    fn drop(&mut self) {
        if !self.is_finished {
            for part in SERVER_PARTS {
                let _absent = fs::remove_dir_all(self.folder.join(part));
            }
            let _absent = fs::remove_file(self.folder.join(HASHES_FILE));
        }
    }
}

/// Checks that a copy of a backup has exactly the files of the backup's list. Returns whether there is a list.
pub(crate) fn check_hashes(backup: &Path, copy: &Path) -> Result<bool, FileError> {
    let (file, mut text) = (backup.join(HASHES_FILE), Vec::new());
    if !file.try_exists().map_err(failed("read", &file))? {
        tracing::warn!(
            "{} does not exist, as in backups of earlier releases, so some damage cannot be found",
            file.display()
        );
        return Ok(false);
    }
    if file.is_file() {
        let read = File::open(&file).and_then(|opened| opened.take(MAX_HASHES_BYTES).read_to_end(&mut text));
        read.map_err(failed("read", &file))?;
    }
    let Some(difference) = difference(&String::from_utf8_lossy(&text), &hash_lines(copy)?) else { return Ok(true) };
    let advice =
        format!("copy the backup again or take another; if you have changed it on purpose, delete its {HASHES_FILE}");
    Err(failed("restore", backup)(io::Error::new(ErrorKind::InvalidData, format!("{difference}: {advice}"))))
}

/// The first difference between a list and the lines of the files that were found.
fn difference(list: &str, found: &[String]) -> Option<String> {
    fn name(line: &str) -> &str {
        line.split_once("  ").map_or("", |(_, name)| name)
    }
    let listed: BTreeSet<_> = list.lines().collect();
    let found: BTreeSet<_> = found.iter().map(String::as_str).collect();
    let line = *listed.difference(&found).chain(found.difference(&listed)).next()?;
    let has_name = |lines: &BTreeSet<&str>| lines.iter().any(|other| name(other) == name(line));
    let shown = nym_files::shorten(name(line), 300);
    Some(match (has_name(&listed), has_name(&found)) {
        _ if shown.is_empty() => format!("{HASHES_FILE} is damaged"),
        (true, true) => format!("{shown} does not match its hash in {HASHES_FILE}"),
        (true, false) => format!("{shown} is missing, but {HASHES_FILE} lists it"),
        (false, _) => format!("{shown} is not listed in {HASHES_FILE}"),
    })
}

/// The lines that `sha256sum` prints for the files in the parts of a folder, which has no links.
fn hash_lines(folder: &Path) -> Result<Vec<String>, FileError> {
    let mut pending: Vec<_> = SERVER_PARTS.map(PathBuf::from).into();
    let mut lines = Vec::new();
    while let Some(name) = pending.pop() {
        let (path, text) = (folder.join(&name), name.to_string_lossy());
        if path.is_dir() {
            let mut names = entries(&path)?;
            names.sort();
            pending.extend(names.iter().rev().map(|entry| name.join(entry)));
        } else if !matches(WAIVERS, &text) {
            let hash = File::open(&path).and_then(sha256).map_err(failed("read", &path))?;
            let escaped = text.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r");
            lines.push(format!("{}{hash}  {escaped}", if escaped == text { "" } else { "\\" }));
        }
    }
    Ok(lines)
}

/// The SHA-256 hash of all that can be read, in hexadecimal.
///
/// # Errors
/// The reader's.
pub fn sha256(content: impl Read) -> io::Result<String> {
    let mut hasher = Sha256::new();
    io::copy(&mut io::BufReader::with_capacity(1 << 16, content), &mut hasher)?;
    Ok(format!("{:x}", hasher.finalize()))
}

/// The names in a folder; none if there is no such folder.
pub(crate) fn entries(folder: &Path) -> Result<Vec<OsString>, FileError> {
    let found: io::Result<Vec<OsString>> =
        fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.file_name())).collect());
    match found {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        found => found.map_err(failed("list", folder)),
    }
}

/// Creates a folder and its parents, for their owner only.
pub(crate) fn create_private_folder(path: &Path) -> Result<(), FileError> {
    let mut builder = fs::DirBuilder::new();
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path).map_err(failed("create", path))
}

/// Copies a file or a whole folder, for its owner only and with the files' modification times, which imports compare. What is
/// missing is skipped, because a running server deletes files.
///
/// # Errors
/// A part of it may have been copied.
pub fn copy_private(from: &Path, to: &Path) -> Result<(), FileError> {
    copy_within(from, to, MAX_DEPTH)
}

/// As [`copy_private`], but a file that `to` already has stays.
///
/// # Errors
/// A part of it may have been copied.
pub fn copy_missing(from: &Path, to: &Path) -> Result<(), FileError> {
    if from.is_dir() && to.is_dir() {
        entries(from)?.iter().try_for_each(|name| copy_missing(&from.join(name), &to.join(name)))?;
        return sync_folder(to);
    }
    if to.exists() { Ok(()) } else { copy_private(from, to) }
}

fn copy_within(from: &Path, to: &Path, depth: usize) -> Result<(), FileError> {
    check_link(from, to)?;
    if from.is_dir() {
        let depth = depth.checked_sub(1).ok_or_else(|| failed("copy", from)(io::Error::other("it contains itself")))?;
        let names = entries(from)?;
        create_private_folder(to)?;
        names.iter().try_for_each(|name| copy_within(&from.join(name), &to.join(name), depth))?;
        return sync_folder(to);
    }
    let opened = from.metadata().and_then(|found| found.is_file().then(|| File::open(from)).transpose());
    let mut source = match opened {
        Ok(Some(source)) => source,
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(failed("read", from)(error)),
        _ => return Ok(()),
    };
    // Only a file that is created now is certainly no link.
    let _absent = fs::remove_file(to);
    let mut copy = owner_only().write(true).create_new(true).open(to).map_err(failed("write", to))?;
    io::copy(&mut source, &mut copy).map_err(failed("write", to))?;
    let _unsupported = source.metadata().and_then(|found| copy.set_modified(found.modified()?));
    copy.sync_all().map_err(failed("write", to))
}

/// A restore gives every file to the service's user. So a copy into a folder of root's follows that user's links only to that user's
/// files.
fn check_link(from: &Path, to: &Path) -> Result<(), FileError> {
    use std::os::unix::fs::MetadataExt as _;

    let owners = [from.symlink_metadata(), from.metadata(), nym_files::folder_of(to).metadata()];
    match owners.map(|found| found.map(|found| found.uid()).ok()) {
        [Some(link), Some(target), Some(0)] if link != 0 && link != target => Err(failed("copy", from)(
            io::Error::other("it is a link to another user's file: run this as the link's owner"),
        )),
        _ => Ok(()),
    }
}

/// Makes the names in a folder durable.
pub(crate) fn sync_folder(folder: &Path) -> Result<(), FileError> {
    File::open(folder).and_then(|opened| opened.sync_all()).map_err(failed("write", folder))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use std::os::unix::fs::{lchown, symlink};
    use std::process::Command;

    use super::*;

    #[test]
    fn sha256sum_accepts_the_list_and_an_unfinished_backup_is_removed() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        fs::create_dir(folder.join(LOST_AND_FOUND)).unwrap();
        let begin = || {
            let backup = NewBackup::begin(folder).unwrap().unwrap();
            for file in [backup.config_file(), folder.join("data/deep/a  b"), folder.join("data/c\\d\ne")] {
                write_private(&file, b"content").unwrap();
            }
            backup
        };
        drop(begin());
        assert_eq!(entries(folder).unwrap(), [LOST_AND_FOUND]);

        begin().finish().unwrap();
        let checked =
            Command::new("sha256sum").args(["--strict", "-c", HASHES_FILE]).current_dir(folder).output().unwrap();
        assert!(checked.status.success(), "{checked:?}");
        assert_eq!(String::from_utf8_lossy(&checked.stdout).matches(": OK").count(), 3);
        assert!(check_hashes(folder, folder).unwrap() && NewBackup::begin(folder).unwrap().is_none());
        write_private(&folder.join("data/db-wal"), b"added").unwrap();
        assert!(check_hashes(folder, folder).unwrap_err().to_string().contains("data/db-wal is not listed"));
    }

    #[test]
    fn links_lead_no_foreign_file_into_a_backup() {
        let root = tempfile::tempdir().unwrap();
        let [other, data, copy] = ["other", "data", "copy"].map(|name| root.path().join(name));
        write_private(&other.join("a.db"), b"foreign").unwrap();
        symlink(&other, &data).unwrap();
        copy_private(&data, &copy).unwrap();
        // Only root can give a link away.
        if lchown(&data, Some(65534), None).is_ok() {
            assert!(copy_private(&data, &copy).is_err());
        }
    }
}
