//! Files that survive a crash: written beside their place, synced, then renamed over it.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
#[cfg(unix)]
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use tempfile::{Builder, NamedTempFile, PersistError, TempPath};
use zeroize::Zeroizing;

use crate::{FileLock, Kind};

/// The system refuses something with a file.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {path}: {source}{}", remedy(.path, .source))]
pub struct FileError {
    /// What was tried, as a verb.
    pub action: &'static str,
    /// The file or folder.
    pub path: PathBuf,
    /// The system's words.
    pub source: io::Error,
}

/// What to append to the system's words.
fn remedy(path: &Path, error: &io::Error) -> String {
    if error.kind() != ErrorKind::PermissionDenied || error.raw_os_error().is_none() {
        return String::new();
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;

        // The usual cause is a file that root has made in another user's folder.
        let mut found = path.ancestors().filter_map(|path| Some((path, path.metadata().ok()?))).peekable();
        if found.peek().is_some_and(|(_, nearest)| nearest.uid() == 0)
            && let Some((folder, owner)) = found.find(|(_, owner)| owner.uid() != 0)
        {
            let (user, group, folder) = (owner.uid(), owner.gid(), folder.to_string_lossy());
            return format!(
                ": it is root's, so run `chown -R --from=0 {user}:{group} {}` as root",
                crate::shell_word(&folder)
            );
        }
    }
    #[cfg(not(unix))]
    let _ = path;
    ": run this as the file's owner, or change that with `chown`".to_owned()
}

/// For `map_err`: names what was tried, and the file.
pub fn failed(action: &'static str, path: &Path) -> impl Fn(io::Error) -> FileError + Copy {
    move |source| FileError { action, path: path.to_owned(), source }
}

/// To open a file that only its owner may read if it is made now.
pub fn owner_only() -> OpenOptions {
    with_mode(0o600)
}

fn with_mode(mode: u32) -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    options.mode(mode);
    #[cfg(not(unix))]
    let _ = mode;
    options
}

/// The content of a file that a program wrote, `None` if there is no such file.
///
/// # Errors
/// Any other failure.
pub fn read(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, FileError> {
    if_found(fs::read(path).map(Zeroizing::new), path)
}

/// The text of a file that people may edit, `None` if there is no such file.
///
/// # Errors
/// Any other failure of [`Kind::read_text`].
pub fn read_text(path: &Path, kind: Kind) -> Result<Option<Zeroizing<String>>, FileError> {
    if_found(kind.read_text(path), path)
}

fn if_found<T>(content: io::Result<T>, path: &Path) -> Result<Option<T>, FileError> {
    match content {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        content => content.map(Some).map_err(failed("read", path)),
    }
}

/// Writes a file that only its owner may read, and makes its folder if need be. After a crash the file is as it was or as it
/// should be.
///
/// # Errors
/// The file is as it was.
pub fn write_private(path: &Path, content: &[u8]) -> Result<(), FileError> {
    replace(path, content, 0o600).map_err(failed("write", path))
}

/// As [`write_private`], for everybody to read.
///
/// # Errors
/// As [`write_private`].
pub fn write_public(path: &Path, content: &[u8]) -> Result<(), FileError> {
    replace(path, content, 0o644).map_err(failed("write", path))
}

fn replace(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    let folder = folder_of(path);
    fs::create_dir_all(folder)?;
    // The temporary file has a fixed name, so that the next write removes a secret that a crash has left. Writers take turns.
    let _lock = FileLock::wait_for_folder(folder)?;
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(".new");
    let beside = path.with_file_name(name);
    // A leftover of a crash may have another mode.
    match fs::remove_file(&beside) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let beside = NamedTempFile::from_parts(new_file(&beside, mode)?, TempPath::try_from_path(beside)?);
    commit(beside, content, path, NamedTempFile::persist)
}

fn new_file(path: &Path, mode: u32) -> io::Result<File> {
    with_mode(mode).write(true).create_new(true).open(path)
}

/// Fills a temporary file and renames it. It is removed if that fails.
fn commit<'a>(
    mut beside: NamedTempFile,
    content: &[u8],
    path: &'a Path,
    persist: fn(NamedTempFile, &'a Path) -> Result<File, PersistError>,
) -> io::Result<()> {
    tracing::trace!(file = %path.display(), "syncing");
    beside.as_file_mut().write_all(content)?;
    beside.as_file().sync_all()?;
    persist(beside, path)?;
    // The rename itself is durable once the folder is.
    File::open(folder_of(path))?.sync_all()
}

/// Writes a file that only its owner may read and that was not there before. When this returns, it is on disk. After a crash it
/// is whole or missing.
///
/// # Errors
/// Also if there is a file already: nothing is overwritten.
pub fn create_private(path: &Path, content: &[u8]) -> Result<(), FileError> {
    let create = || {
        // A random name, because the folder may hold a user's files and have other writers.
        let beside = Builder::new().make_in(folder_of(path), |name| new_file(name, 0o600))?;
        commit(beside, content, path, NamedTempFile::persist_noclobber)
    };
    create().map_err(failed("write", path))
}

/// The folder that holds a file: `.` for a bare name.
pub fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Overwrites a file with zeros and removes it; one that is not there is as good as wiped. Storage that copies on write may
/// keep the old blocks all the same.
///
/// # Errors
/// It may be there still, whole or in part.
pub fn wipe(path: &Path) -> Result<(), FileError> {
    let wiped = OpenOptions::new().write(true).open(path).and_then(|mut file| {
        let length = usize::try_from(file.metadata()?.len()).unwrap_or(0);
        tracing::trace!(file = %path.display(), "syncing");
        file.write_all(&vec![0; length])?;
        file.sync_all()?;
        fs::remove_file(path)
    });
    match wiped {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        wiped => wiped.map_err(failed("wipe", path)),
    }
}

/// For files that people make themselves: secrets belong in files that only their owner can read.
pub fn warn_if_others_can_read(path: &Path) {
    #[cfg(unix)]
    if fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o077 != 0) {
        tracing::warn!("others can read {}: run `chmod 600` on it", path.display());
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn concurrent_writers_all_succeed_and_leave_a_whole_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = &folder.path().join("key.pub");
        std::thread::scope(|threads| {
            for byte in 0..8 {
                threads.spawn(move || {
                    write_public(path, &[byte; 4096]).unwrap();
                    let content = fs::read(path).unwrap();
                    assert_eq!(content, [content[0]; 4096]);
                });
            }
        });
    }

    #[test]
    fn a_permission_error_names_chown() {
        let error = |code| failed("read", Path::new("key.pem"))(io::Error::from_raw_os_error(code)).to_string();
        let (denied, missing) = (error(13), error(2));
        assert!(denied.contains("`chown") && !missing.contains("chown"), "{denied}; {missing}");
    }

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn secrets_are_for_their_owner_and_replaced_whole() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("deep/key.pem");
        assert!(read(&path).unwrap().is_none());
        write_private(&path, b"one, which is longer").unwrap();
        // A leftover that everybody may read must not lend its mode.
        fs::write(path.with_file_name("key.pem.new"), b"leftover").unwrap();
        write_private(&path, b"two").unwrap();
        assert_eq!(**read(&path).unwrap().unwrap(), *b"two");
        assert_eq!(mode(&path), 0o600);
    }

    #[test]
    fn a_new_file_takes_no_other_files_place() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key.pem");
        create_private(&path, b"one").unwrap();
        let error = create_private(&path, b"two").unwrap_err().to_string();
        assert!(error.starts_with(&format!("cannot write {}: ", path.display())), "{error}");
        assert_eq!(fs::read(&path).unwrap(), b"one");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        assert_eq!(mode(&path), 0o600);
    }

    #[test]
    fn what_is_wiped_is_overwritten_before_it_is_gone() {
        let folder = tempfile::tempdir().unwrap();
        let (path, other_name) = (folder.path().join("key.pem"), folder.path().join("link.pem"));
        write_private(&path, b"secret").unwrap();
        fs::hard_link(&path, &other_name).unwrap();
        wipe(&path).unwrap();
        wipe(&path).unwrap();
        assert!(!path.exists());
        assert_eq!(fs::read(&other_name).unwrap(), [0; 6]);
    }
}
