//! A disk that can be full, and that forgets at a power cut what was written and not synchronised. Names of files are always kept.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Mutex;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};

use super::threads::{Moment, reach};

#[derive(Default)]
pub struct Disk {
    /// Every write fails.
    pub is_full: AtomicBool,
    /// The same for synchronisations too, while a killed program's destructors run.
    pub is_detached: AtomicBool,
    /// The bytes of all writes.
    pub written: AtomicU64,
    /// By inode.
    unsynchronised: Mutex<BTreeMap<u64, Undo>>,
}

/// What brings a file back to its last synchronisation.
struct Undo {
    file: File,
    length: u64,
    overwritten: Vec<(u64, Vec<u8>)>,
}

impl Disk {
    /// Call it from another machine, after this one's threads have ended.
    pub fn lose_unsynchronised_writes(&self) {
        let files = std::mem::take(&mut *self.unsynchronised.lock().unwrap());
        for Undo { file, length, overwritten } in files.into_values() {
            overwritten.iter().rev().for_each(|(offset, bytes)| file.write_all_at(bytes, *offset).unwrap());
            file.set_len(length).unwrap();
        }
    }

    /// Notes a write that is about to happen. False if it has to fail.
    pub(super) fn admit(&self, descriptor: c_int, offset: Option<u64>, count: usize) -> bool {
        let Some((inode, length)) = regular_file(descriptor) else { return true };
        reach(Moment::Write);
        if self.is_full.load(SeqCst) || self.is_detached.load(SeqCst) {
            return false;
        }
        self.written.fetch_add(count as u64, SeqCst);
        let open = || File::options().read(true).write(true).open(format!("/proc/self/fd/{descriptor}")).unwrap();
        let mut files = self.unsynchronised.lock().unwrap();
        let undo = files.entry(inode).or_insert_with(|| Undo { file: open(), length, overwritten: Vec::new() });
        // SAFETY: it only reads the descriptor's position.
        let offset = offset.unwrap_or_else(|| unsafe { libc::lseek(descriptor, 0, libc::SEEK_CUR) }.cast_unsigned());
        if offset < undo.length {
            let mut bytes = vec![0; count];
            let read = undo.file.read_at(&mut bytes, offset).unwrap();
            bytes.truncate(read);
            undo.overwritten.push((offset, bytes));
        }
        true
    }

    /// False if it has to fail.
    pub(super) fn synchronise(&self, descriptor: c_int) -> bool {
        let Some((inode, _)) = regular_file(descriptor) else { return true };
        reach(Moment::Write);
        if self.is_detached.load(SeqCst) {
            return false;
        }
        self.unsynchronised.lock().unwrap().remove(&inode);
        reach(Moment::Synchronised);
        true
    }
}

/// Its inode and length. Standard output and error are not on the disk.
fn regular_file(descriptor: c_int) -> Option<(u64, u64)> {
    // SAFETY: the structure is plain data.
    let mut status: libc::stat = unsafe { std::mem::zeroed() };
    // SAFETY: it writes only to that structure.
    let is_known = descriptor > 2 && unsafe { libc::fstat(descriptor, &raw mut status) } == 0;
    (is_known && status.st_mode & libc::S_IFMT == libc::S_IFREG)
        .then_some((status.st_ino, status.st_size.cast_unsigned()))
}
