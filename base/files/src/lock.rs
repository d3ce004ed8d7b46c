//! One user of a folder at a time.

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::{FileError, failed, owner_only};

/// Keeps others, of this process too, from locking the same file until it is dropped or the process ends. After a `fork`
/// without `exec` the first copy that is dropped unlocks for both: a daemon locks after it has forked.
#[derive(Debug)]
pub struct FileLock(File);

impl FileLock {
    /// Locks a file, which is made if it is not there. `None` if somebody else has locked it.
    ///
    /// # Errors
    /// The file cannot be opened, or its file system has no locks.
    pub fn try_new(path: &Path) -> Result<Option<Self>, FileError> {
        let file = owner_only().create(true).append(true).open(path).map_err(failed("open", path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(failed("lock", path)(error)),
        }
    }

    /// Takes turns with others that read and then replace this file. It makes the folder, and `FILE.lock` in it.
    ///
    /// # Errors
    /// Those cannot be made.
    pub fn wait_beside(path: &Path) -> Result<Self, FileError> {
        let (folder, lock) = (crate::folder_of(path), path.with_added_extension("lock"));
        std::fs::create_dir_all(folder).map_err(failed("make", folder))?;
        Ok(Self::wait(owner_only().create(true).append(true).open(&lock).map_err(failed("open", &lock))?))
    }

    pub(crate) fn wait_for_folder(path: &Path) -> io::Result<Self> {
        File::open(path).map(Self::wait)
    }

    /// Goes on without the lock if the file system has none, or if some other program keeps the file locked.
    fn wait(file: File) -> Self {
        let deadline = Instant::now() + Duration::from_secs(10);
        while matches!(file.try_lock(), Err(TryLockError::WouldBlock)) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(1));
        }
        Self(file)
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // Closing is not enough: a program that another thread is just starting has a copy of the descriptor.
        let _ends_with_the_last_copy = self.0.unlock();
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn a_lock_ends_when_it_is_dropped_whoever_has_a_copy_of_its_descriptor() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lock");
        let lock = FileLock::try_new(&path).unwrap().unwrap();
        assert!(FileLock::try_new(&path).unwrap().is_none());
        let _of_a_child = lock.0.try_clone().unwrap();
        drop(lock);
        assert!(FileLock::try_new(&path).unwrap().is_some());
    }
}
