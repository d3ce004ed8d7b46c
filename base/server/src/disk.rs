//! The space on a service's disk.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// A file of zeros in a server's folder. It only holds space, so it may be deleted at any time.
pub const SPARE_FILE: &str = "spare-space";
const SPARE_LENGTH: u64 = 8 * BYTES_FOR_A_START;
const BYTES_FOR_A_START: u64 = 1_000_000;

/// The bytes that a user other than root may still write to the file system of `path`, if the system tells.
pub fn free_space(path: &Path) -> Option<u64> {
    let disk = nix::sys::statvfs::statvfs(path).ok()?;
    #[allow(clippy::useless_conversion, reason = "their types differ between systems")]
    let (blocks, length) = (u64::from(disk.blocks_available()), u64::from(disk.fragment_size()));
    Some(blocks.saturating_mul(length))
}

/// For a start, before any database is opened. SQLite cannot open one on a full disk, so this releases a part of the spare space.
pub fn make_room_for_start(folder: &Path) {
    if free_space(folder).is_some_and(|free| free < BYTES_FOR_A_START) {
        tracing::warn!("the disk of {} is full, so writes fail and a later start may: make room", folder.display());
        if let Err(error) = release_spare(folder) {
            tracing::warn!(%error, "there is no spare space to release");
        }
    }
}

/// For a start that has succeeded. It takes spare space in `folder` if there is room.
pub fn keep_spare_space(folder: &Path) {
    if free_space(folder).is_some_and(|free| free > 2 * SPARE_LENGTH)
        && let Err(error) = fill_spare(folder)
    {
        tracing::warn!(%error, "cannot keep spare space in {}", folder.display());
    }
}

fn open_spare(folder: &Path, creates: bool) -> io::Result<(File, u64)> {
    let mut options = OpenOptions::new();
    options.append(true).create(creates).mode(0o600).custom_flags(nix::libc::O_NOFOLLOW);
    let file = options.open(folder.join(SPARE_FILE))?;
    let length = file.metadata()?.len();
    Ok((file, length))
}

fn release_spare(folder: &Path) -> io::Result<()> {
    let (file, length) = open_spare(folder, false)?;
    file.set_len(length.saturating_sub(BYTES_FOR_A_START))
}

fn fill_spare(folder: &Path) -> io::Result<()> {
    let (mut file, length) = open_spare(folder, true)?;
    io::copy(&mut io::repeat(0).take(SPARE_LENGTH.saturating_sub(length)), &mut file).map(drop)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[test]
    fn each_start_on_a_full_disk_releases_spare_space_and_one_with_room_takes_it_back() {
        let folder = tempfile::tempdir().unwrap();
        let lengths = [fill_spare, release_spare, release_spare, fill_spare].map(|step| {
            step(folder.path()).unwrap();
            folder.path().join(SPARE_FILE).metadata().unwrap().len() / BYTES_FOR_A_START
        });
        assert_eq!(lengths, [8, 7, 6, 8]);
    }
}
