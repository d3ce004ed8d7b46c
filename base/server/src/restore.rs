//! The order of a restore, which is the same for all servers.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use nym_files::{FileError, FileLock, failed};

use crate::{Parts, Restoration, SERVER_PARTS, Table, repair_ownership};

/// What a restore may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// It needs a folder without a server.
    New,
    /// It replaces a stopped server.
    Replace,
    /// It does all checks and changes nothing. The server may be running.
    DryRun,
}

/// Why a server could not start with a copy of its folder.
#[derive(Debug)]
pub struct Damage {
    /// The file at fault. A restore can do without a [kept](crate::Rule::Kept) file only if this names it.
    pub file: Option<PathBuf>,
    /// For the operator.
    pub reason: String,
}

/// What a restore has done.
#[derive(Debug)]
pub struct Restored {
    /// The folders that hold the earlier files.
    pub earlier: Vec<PathBuf>,
    /// Whether the backup has hashes.
    pub has_hashes: bool,
}

/// One server's part in [`restore`], which calls these methods in their order. `staged` is laid out as the server's folder.
pub trait Restorable {
    /// The server's own error.
    type Error: From<FileError>;
    /// The folders whose entries are exchanged.
    const PARTS: Parts = &SERVER_PARTS;

    /// The server's files.
    fn table(&self) -> Table;

    /// Refuses a folder that holds a server.
    fn check_vacant(&self) -> Result<(), Self::Error>;

    /// Refuses a running server, and keeps one from starting. `None` if none has run in the folder.
    fn lock(&self) -> Result<Option<FileLock>, Self::Error>;

    /// Copies the backup to the stage, and checks that it is whole. Returns whether it has hashes.
    fn fill(&self, restoration: &Restoration) -> impl Future<Output = Result<bool, Self::Error>>;

    /// Whether a [kept](crate::Rule::Kept) file that the backup lacks belongs with the backup's files.
    fn keeps(&self, _staged: &Path, _name: &OsStr) -> bool {
        true
    }

    /// Checks the staged copy as a start would. It has links to the kept files, which a running server may be using.
    fn check(&self, staged: &Path, has_hashes: bool) -> impl Future<Output = Result<(), Damage>>;

    /// Completes the checked copy.
    fn finish(&self, _staged: &Path) -> Result<(), Self::Error> {
        Ok(())
    }

    /// The entries of the folder that root gives to the folder's owner.
    fn owned(&self) -> &[&str] {
        Self::PARTS
    }
}

impl From<FileError> for Damage {
    fn from(error: FileError) -> Self {
        Self { reason: error.to_string(), file: Some(error.path) }
    }
}

impl Mode {
    /// By the flags `--replace` and `--dry-run`.
    pub fn of(replaces: bool, is_dry_run: bool) -> Self {
        match (is_dry_run, replaces) {
            (true, _) => Self::DryRun,
            (false, true) => Self::Replace,
            (false, false) => Self::New,
        }
    }
}

/// Puts a backup in the place of a server's files, all or nothing.
///
/// # Errors
/// The folder is as it was.
pub async fn restore<S: Restorable>(
    server: &S,
    backup: &Path,
    folder: &Path,
    mode: Mode,
) -> Result<Restored, S::Error> {
    let restoration = Restoration::begin(backup, folder, S::PARTS, mode == Mode::DryRun)?;
    if mode == Mode::New {
        server.check_vacant()?;
    }
    let _lock = if mode == Mode::DryRun { None } else { server.lock()? };
    let has_hashes = server.fill(&restoration).await?;

    let staged = restoration.staged();
    let table = server.table();
    let mut links = restoration.keep(&table, |name| server.keeps(&staged, name))?;
    while let Err(Damage { file, reason }) = server.check(&staged, has_hashes).await {
        let link = file.and_then(|file| links.take(&file)).ok_or_else(|| restoration.refusal(reason))?;
        let name = link.strip_prefix(&staged).unwrap_or(&link).display();
        tracing::warn!("the backup lacks {name}, and the server's own is damaged: it goes with the earlier files");
        fs::remove_file(&link).map_err(failed("remove", &link))?;
    }
    server.finish(&staged)?;

    let earlier = match mode {
        Mode::DryRun => Vec::new(),
        Mode::New | Mode::Replace => restoration.commit(&table, || repair_ownership(folder, server.owned()))?,
    };
    Ok(Restored { earlier, has_hashes })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::io;

    use nym_files::write_private;

    use super::*;
    use crate::Rule::{Kept, Saved};
    use crate::Rules;

    const NAMES: [&str; 3] = ["key", "kept", "kept-too"];

    /// Each reason names all files, so that only the value tells which one is damaged.
    struct Sample {
        root: tempfile::TempDir,
    }

    impl Sample {
        fn new(files: &[(&str, &str)]) -> Self {
            let sample = Self { root: tempfile::tempdir().unwrap() };
            for (name, content) in files {
                write_private(&sample.path(name), content.as_bytes()).unwrap();
            }
            sample
        }

        fn path(&self, name: &str) -> PathBuf {
            self.root.path().join(name)
        }

        fn contents(&self, folder: &str) -> [String; 3] {
            NAMES.map(|name| fs::read_to_string(self.path(folder).join("data").join(name)).unwrap_or_default())
        }

        async fn restore(&self, mode: Mode) -> Result<Restored, FileError> {
            restore(self, &self.path("backup"), &self.path("server"), mode).await
        }
    }

    impl Restorable for Sample {
        type Error = FileError;

        fn table(&self) -> Table {
            let rows: [(&str, Rules); 1] = [("kept*", &[Saved, Kept])];
            Table::new(&[Saved]).with_part("data", Path::new(""), &rows).with_part("config", Path::new(""), &rows)
        }

        fn check_vacant(&self) -> Result<(), FileError> {
            Err(failed("use", self.root.path())(io::ErrorKind::AlreadyExists.into()))
        }

        fn lock(&self) -> Result<Option<FileLock>, FileError> {
            let busy = || failed("use", self.root.path())(io::ErrorKind::ResourceBusy.into());
            FileLock::try_new(&self.path("lock"))?.ok_or_else(busy).map(Some)
        }

        async fn fill(&self, restoration: &Restoration) -> Result<bool, FileError> {
            restoration.copy(&self.table())
        }

        async fn check(&self, staged: &Path, _: bool) -> Result<(), Damage> {
            let files = NAMES.map(|name| staged.join("data").join(name));
            match files.iter().find(|file| fs::read(file).is_ok_and(|content| content == b"damaged")) {
                Some(file) => Err(Damage { file: Some(file.clone()), reason: format!("one of {files:?}") }),
                None => Ok(()),
            }
        }
    }

    #[tokio::test]
    async fn only_the_damaged_one_of_the_kept_files_goes_with_the_earlier_files() {
        let sample = Sample::new(&[
            ("backup/data/key", "saved"),
            ("server/data/key", "live"),
            ("server/data/kept", "damaged"),
            ("server/data/kept-too", "live"),
        ]);
        let restored = sample.restore(Mode::Replace).await.unwrap();
        assert_eq!(restored.earlier, [sample.path("server/replaced-1")]);
        assert_eq!(sample.contents("server"), ["saved", "", "live"]);
        assert_eq!(sample.contents("server/replaced-1"), ["live", "damaged", ""]);
    }

    #[tokio::test]
    async fn a_damaged_file_of_the_backup_is_refused() {
        let sample = Sample::new(&[("backup/data/kept", "damaged"), ("server/data/kept", "live")]);
        let error = sample.restore(Mode::Replace).await.unwrap_err();
        assert_eq!(error.path, sample.path("backup"));
        assert_eq!(error.source.kind(), io::ErrorKind::InvalidData);
        assert_eq!(sample.contents("server"), ["", "live", ""]);
    }

    #[tokio::test]
    async fn a_running_server_allows_only_a_dry_run() {
        let sample = Sample::new(&[("backup/data/key", "saved"), ("server/data/kept", "damaged")]);
        let _running = sample.lock().unwrap();
        assert_eq!(sample.restore(Mode::New).await.unwrap_err().source.kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(sample.restore(Mode::Replace).await.unwrap_err().source.kind(), io::ErrorKind::ResourceBusy);
        assert!(sample.restore(Mode::DryRun).await.unwrap().earlier.is_empty());
        assert_eq!(sample.contents("server"), ["", "damaged", ""]);
    }
}
