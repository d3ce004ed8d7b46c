//! Keeps the folder of a service usable when root runs a command in it.
//!
//! The command stays root, because it may need root's files or ports. Only the service's entries are given
//! away, and only in a folder that belongs to another user than root.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

use nix::errno::Errno;
use nix::libc::{O_NOFOLLOW, O_PATH};
use nix::unistd::{AccessFlags, access, getegid, geteuid};
use nym_files::{FileError, failed};
use nym_program::quoted;

/// The entries of a node's or a signer's folder.
pub const SERVER_PARTS: [&str; 2] = ["data", "config"];

/// In seconds. The times of files come from a coarser clock than the system's.
const CLOCK_SLACK: u64 = 2;
/// Between two passes while a command runs, since it may be killed.
const INTERVAL: Duration = Duration::from_secs(5);

/// Gives the files that root writes to the folder's owner: regularly, and when it is dropped.
#[derive(Debug)]
pub struct OwnerGuard(Option<(Sender<()>, JoinHandle<()>)>);

impl OwnerGuard {
    /// For other users than root it does nothing.
    pub fn new(folder: &Path, parts: &'static [&'static str]) -> Self {
        let Some((_, owner)) = open_as_root(folder) else { return Self(None) };
        for link in parts.iter().map(|part| folder.join(part)).filter(|path| path.is_symlink()) {
            let remedy = remedy(owner.uid(), owner.gid(), &link);
            tracing::warn!("a link is not followed, so any new files behind it are root's: {remedy}");
        }
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let (folder, since) = (folder.to_owned(), now.saturating_sub(CLOCK_SLACK).cast_signed());
        let (stop, stopped) = mpsc::channel::<()>();
        let thread = thread::spawn(move || {
            let is_new = |_: &str, found: &Metadata| found.ctime() >= since;
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let _tried_again = give(&folder, parts, is_new);
            }
            if let Err(error) = give(&folder, parts, is_new) {
                tracing::warn!("some new files are root's ({error}): {}", remedy(owner.uid(), owner.gid(), &folder));
            }
        });
        Self(Some((stop, thread)))
    }
}

impl Drop for OwnerGuard {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            let _panicked = thread.join();
        }
    }
}

/// Gives root's earlier files to the folder's owner, if that user could not start the service with them.
pub fn repair_ownership(folder: &Path, parts: &[&str]) {
    // Root can run the service in any case, and `doctor` reports what is left.
    let _failed = give(folder, parts, is_unusable);
}

/// Checks that this user can change those of the `written` files and folders that exist. Changes nothing.
///
/// # Errors
/// It names the first that cannot be changed, and the `chown` command.
pub fn check_access(folder: &Path, written: &[PathBuf]) -> Result<(), FileError> {
    for path in written {
        if access(path.as_path(), AccessFlags::R_OK | AccessFlags::W_OK) == Err(Errno::EACCES) {
            let target = if path.starts_with(folder) { folder } else { path.as_path() };
            let remedy = remedy(geteuid().as_raw(), getegid().as_raw(), target);
            let reason = format!("this user may not change it: if the service is this user's, {remedy}");
            return Err(failed("use", path)(io::Error::other(reason)));
        }
    }
    Ok(())
}

fn remedy(user: u32, group: u32, path: &Path) -> String {
    format!("run `chown -RH {user}:{group} {}` as root", quoted(path))
}

/// Root may own settings that the service only reads.
fn is_unusable(part: &str, found: &Metadata) -> bool {
    found.mode() & 0o044 == 0 || (found.is_dir() && part != "config")
}

fn open_as_root(folder: &Path) -> Option<(File, Metadata)> {
    let opened = File::open(folder).ok()?;
    let owner = opened.metadata().ok()?;
    (geteuid().is_root() && owner.uid() != 0).then_some((opened, owner))
}

fn give(folder: &Path, parts: &[&str], is_due: impl Fn(&str, &Metadata) -> bool) -> io::Result<()> {
    let Some((opened, owner)) = open_as_root(folder) else { return Ok(()) };
    for part in parts {
        walk(&path_of(&opened).join(part), &mut |path, found| {
            if is_due(part, found) { chown(path, Some(owner.uid()), Some(owner.gid())) } else { Ok(()) }
        })?;
    }
    Ok(())
}

/// Visits what belongs to root. The folder's owner can swap its entries at any time, so each is opened once, and no link is
/// followed.
fn walk(path: &Path, visit: &mut dyn FnMut(&Path, &Metadata) -> io::Result<()>) -> io::Result<()> {
    // Closing a descriptor without `O_PATH` would release this process's locks on an SQLite file.
    let file = match File::options().read(true).custom_flags(O_PATH | O_NOFOLLOW).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        opened => opened?,
    };
    let (path, found) = (path_of(&file), file.metadata()?);
    if found.is_dir() {
        for entry in fs::read_dir(&path)? {
            walk(&entry?.path(), visit)?;
        }
    }
    // A file with a second name may be one from outside the folder.
    if found.uid() == 0 && (found.is_dir() || (found.is_file() && found.nlink() == 1)) {
        visit(&path, &found)?;
    }
    Ok(())
}

fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}
