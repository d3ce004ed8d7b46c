//! Files that root creates in the folder of a service.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use nix::libc::{ELOOP, O_NOFOLLOW, O_NONBLOCK};

/// The times of files come from a coarser clock than the system's.
const CLOCK_SLACK: Duration = Duration::from_secs(2);

/// Gives what root has written in `config` and `data` since `started` to the owner of `folder`, whose service could not read it
/// otherwise. For other users it does nothing.
///
/// # Errors
/// When a file cannot be listed or changed. The message names the remedy.
pub fn give_to_folder_owner(folder: &Path, started: SystemTime) -> io::Result<()> {
    let opened = File::open(folder)?;
    let owner = opened.metadata()?;
    if owner.uid() == 0 || !nix::unistd::geteuid().is_root() {
        return Ok(());
    }
    let remedy = |path: &Path| format!("run `chown -RH {}:{} {}`", owner.uid(), owner.gid(), crate::quoted(path));
    for part in ["config", "data"] {
        let path = folder.join(part);
        if path.is_symlink() {
            tracing::warn!("a link is not followed, so the new files behind it are root's: {}", remedy(&path));
        }
        give(&path_of(&opened).join(part), &owner, started - CLOCK_SLACK)
            .map_err(|error| io::Error::new(error.kind(), format!("{error}: {}", remedy(&path))))?;
    }
    Ok(())
}

/// The folder's owner can swap its entries at any time, so each is opened once, and no link is followed.
fn give(path: &Path, owner: &fs::Metadata, since: SystemTime) -> io::Result<()> {
    let file = match File::options().read(true).custom_flags(O_NOFOLLOW | O_NONBLOCK).open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound || error.raw_os_error() == Some(ELOOP) => return Ok(()),
        opened => opened?,
    };
    let found = file.metadata()?;
    if found.is_dir() {
        fs::read_dir(path_of(&file))?.try_for_each(|entry| give(&entry?.path(), owner, since))?;
    }
    // A file with a second name may be one from outside the folder.
    if found.uid() == 0 && found.modified()? >= since && (found.is_dir() || found.nlink() == 1) {
        fchown(&file, Some(owner.uid()), Some(owner.gid()))?;
    }
    Ok(())
}

fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}
