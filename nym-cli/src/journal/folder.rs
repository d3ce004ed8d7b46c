//! The journal on disk: `sent.log` has every hash, and `unfinished/` a file for each payment without a printed result.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use nym_files::{FileError, FolderFormat, failed, folder_of, format_time, owner_only, write_private};
use nyxd_client::{SignedTransaction, machine_time};
use serde::{Deserialize, Serialize};

use super::Intent;
use crate::Receipt;
use crate::output::say;

const VARIABLE: &str = "NYM_CLI_FOLDER";
const FORMAT: FolderFormat = FolderFormat::new("nym-cli", 1);
const UNFINISHED: &str = "unfinished";
/// Bytes of `sent.log` above which it replaces `sent.log.1`.
const LOG_LIMIT: u64 = 1 << 20;

/// A signed transaction and its purpose.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) intent: Intent,
    /// When it was signed, in Unix seconds.
    pub(crate) time: i64,
    pub(crate) signed: SignedTransaction,
    /// Of a bulk transaction that succeeded: the node may have pruned its block when the table is resumed.
    pub(crate) receipt: Option<Receipt>,
}

/// Where records are kept.
pub(crate) struct Folder {
    path: PathBuf,
    /// All of these are read, since another run may have found another one writable.
    candidates: Vec<PathBuf>,
}

impl Folder {
    /// `$NYM_CLI_FOLDER`, which has to work; otherwise a folder in the home folder, a temporary one, or none.
    pub(super) fn open() -> Result<Option<Self>, FileError> {
        if let Some(path) = configured() {
            prepare(&path)?;
            return Ok(Some(Self { candidates: vec![path.clone()], path }));
        }
        let home = in_home();
        let (path, temporary) = match usable(home.as_ref())? {
            Some(path) => (Some(path), temporary(false)),
            None => {
                let temporary = temporary(true);
                (usable(temporary.as_ref())?, temporary)
            }
        };
        let Some(path) = path else {
            say(&format!(
                "warning: there is no writable folder to record transactions in, so repeating this command after an \
                 interruption can pay twice: set {VARIABLE}"
            ));
            return Ok(None);
        };
        Ok(Some(Self { path, candidates: home.into_iter().chain(temporary).collect() }))
    }

    /// For reading only: nothing is created.
    pub(super) fn existing() -> Result<Option<Self>, FileError> {
        let candidates: Vec<_> =
            configured().map_or_else(|| in_home().into_iter().chain(temporary(false)).collect(), |path| vec![path]);
        let Some(path) = candidates.iter().find(|path| path.join(UNFINISHED).is_dir()).cloned() else {
            return Ok(None);
        };
        FORMAT.check(&path)?;
        Ok(Some(Self { path, candidates }))
    }

    /// The folder of nym-cli that outlasts a reboot. It may not exist yet.
    pub(crate) fn permanent() -> Option<PathBuf> {
        configured().or_else(in_home)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The records whose key starts with a prefix, by sequence.
    pub(crate) fn records(&self, prefix: &str) -> Result<Vec<(Entry, Record)>, FileError> {
        let mut found = Vec::new();
        for candidate in &self.candidates {
            let folder = candidate.join(UNFINISHED);
            let files = match fs::read_dir(&folder) {
                Err(_) if *candidate != self.path => continue,
                files => files.map_err(failed("read", &folder))?,
            };
            for file in files {
                let name = file.map_err(failed("read", &folder))?.file_name();
                if name.to_str().is_some_and(|name| name.starts_with(prefix) && name.ends_with(".json")) {
                    let entry = Entry { path: folder.join(name), lock: None };
                    found.extend(entry.read()?.map(|record| (entry, record)));
                }
            }
        }
        found.sort_by_key(|(_, record)| record.signed.sequence);
        Ok(found)
    }

    /// Stores a record. It is locked before it gets its name, so no other process takes it for abandoned.
    pub(super) fn add(&self, record: &Record) -> Result<Entry, FileError> {
        let path = self.path.join(UNFINISHED).join(format!("{}-{}.json", record.intent.key, record.signed.hash));
        let write = || -> io::Result<File> {
            let mut file = tempfile::NamedTempFile::new_in(folder_of(&path))?;
            file.as_file().lock()?;
            file.write_all(&serde_json::to_vec(record)?)?;
            file.as_file().sync_all()?;
            let file = file.persist(&path)?;
            File::open(folder_of(&path))?.sync_all()?;
            Ok(file)
        };
        let file = write().map_err(failed("write", &path))?;
        // A bulk command has one lock for all its records.
        Ok(Entry { path, lock: record.intent.rows.is_empty().then_some(file) })
    }

    pub(super) fn log(&self, signed: &SignedTransaction) -> Result<(), FileError> {
        let path = self.path.join("sent.log");
        if fs::metadata(&path).is_ok_and(|file| file.len() > LOG_LIMIT) {
            let _another_run_may_be_first = fs::rename(&path, path.with_extension("log.1"));
        }
        let SignedTransaction { chain_id, sender, hash, .. } = signed;
        let line = format!("{} {chain_id} {sender} {hash}\n", format_time(machine_time()));
        let mut file = owner_only().create(true).append(true).open(&path).map_err(failed("write", &path))?;
        file.write_all(line.as_bytes()).and_then(|()| file.sync_data()).map_err(failed("write", &path))
    }
}

/// The file of a record.
pub(crate) struct Entry {
    path: PathBuf,
    lock: Option<File>,
}

impl Entry {
    /// Takes the record over. False if another process holds it or has finished it.
    pub(super) fn claim(&mut self) -> Result<bool, FileError> {
        // NFS locks only files that are open for writing.
        let file = match File::options().append(true).open(&self.path).or_else(|_| File::open(&self.path)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            file => file.map_err(failed("read", &self.path))?,
        };
        match file.try_lock() {
            Ok(()) => self.lock = Some(file),
            Err(TryLockError::WouldBlock) => return Ok(false),
            Err(TryLockError::Error(error)) => return Err(failed("lock", &self.path)(error)),
        }
        self.path.try_exists().map_err(failed("read", &self.path))
    }

    /// Leaves a locked record as it is, because a replaced file would lose its lock.
    pub(super) fn add_receipt(&self, receipt: &Receipt) -> Result<(), FileError> {
        let Some(record) = self.read()?.filter(|record| self.lock.is_none() && record.receipt.is_none()) else {
            return Ok(());
        };
        let json = serde_json::to_vec(&Record { receipt: Some(receipt.clone()), ..record });
        write_private(&self.path, &json.map_err(|error| failed("write", &self.path)(error.into()))?)
    }

    pub(crate) fn remove(self) -> Result<(), FileError> {
        match fs::remove_file(&self.path).and_then(|()| File::open(folder_of(&self.path))?.sync_all()) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.map_err(failed("remove", &self.path)),
        }
    }

    fn read(&self) -> Result<Option<Record>, FileError> {
        let json = match fs::read(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            json => json.map_err(failed("read", &self.path))?,
        };
        serde_json::from_slice(&json).map(Some).map_err(|error| {
            let advice = "look up the hash at the end of its name with `nym-cli tx get`, then delete it";
            failed("read", &self.path)(io::Error::other(format!("the record is damaged ({error}): {advice}")))
        })
    }
}

/// The folder if it is writable. One of a newer version is an error: it may hold payments that this version cannot see.
fn usable(path: Option<&PathBuf>) -> Result<Option<PathBuf>, FileError> {
    match path.map(|path| prepare(path)) {
        Some(Ok(())) => Ok(path.cloned()),
        Some(Err(error)) if matches!(error.source.kind(), ErrorKind::Unsupported | ErrorKind::InvalidData) => {
            Err(error)
        }
        _ => Ok(None),
    }
}

fn configured() -> Option<PathBuf> {
    std::env::var_os(VARIABLE).filter(|path| !path.is_empty()).map(PathBuf::from)
}

fn in_home() -> Option<PathBuf> {
    std::env::home_dir().filter(|home| home.is_dir()).map(|home| home.join(".nym/nym-cli"))
}

fn prepare(path: &Path) -> Result<(), FileError> {
    FORMAT.record(path)?;
    let records = path.join(UNFINISHED);
    let probe = fs::create_dir_all(&records).and_then(|()| tempfile::tempfile_in(&records));
    probe.and_then(|mut probe| probe.write_all(b"\n")).map_err(failed("write", &records))
}

/// This user's folder among the temporary files. One that others can write to could hold forged records.
#[cfg(unix)]
fn temporary(create: bool) -> Option<PathBuf> {
    use std::os::unix::fs::{DirBuilderExt, MetadataExt};
    let user = tempfile::tempfile().ok()?.metadata().ok()?.uid();
    let path = std::env::temp_dir().join(format!("nym-cli-{user}"));
    if create {
        let _may_exist = fs::DirBuilder::new().mode(0o700).create(&path);
    }
    let found = fs::symlink_metadata(&path).ok()?;
    (found.is_dir() && found.uid() == user && found.mode() & 0o022 == 0).then_some(path)
}

#[cfg(not(unix))]
fn temporary(_create: bool) -> Option<PathBuf> {
    Some(std::env::temp_dir().join("nym-cli"))
}
