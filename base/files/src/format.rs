//! The format version of a data folder.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
#[cfg(unix)]
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::{FileError, failed, write_public};

/// Bytes of a version file that are read.
const LONGEST: u64 = 64;

/// The format of the files that one program keeps in a folder. The file `NAME.version` there holds its number.
///
/// A program calls [`check`](Self::check) before it writes anything, then migrates, then calls [`record`](Self::record). An
/// interrupted migration therefore runs again, so each of its steps must be atomic and safe to repeat.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FolderFormat {
    name: &'static str,
    version: u32,
}

impl FolderFormat {
    /// `version` is the one that this program writes, and the newest that it reads.
    pub const fn new(name: &'static str, version: u32) -> Self {
        Self { name, version }
    }

    /// The folder's version. A folder without a version file has version 1. Writes nothing.
    ///
    /// # Errors
    /// Of the kind [`ErrorKind::Unsupported`] if the folder is newer than this program, and [`ErrorKind::InvalidData`] if the
    /// version file is damaged.
    pub fn check(&self, folder: &Path) -> Result<u32, FileError> {
        Ok(self.recorded(folder)?.unwrap_or(1))
    }

    /// Records that the folder has this program's version. Creates the folder if it is missing.
    ///
    /// # Errors
    /// As [`check`](Self::check), or if the file cannot be written.
    pub fn record(&self, folder: &Path) -> Result<(), FileError> {
        if self.recorded(folder)? == Some(self.version) {
            return Ok(());
        }
        write_public(&self.file(folder), format!("{}\n", self.version).as_bytes())?;
        // Whatever the umask: if root writes the file, the service must still read it. Some file systems have no modes.
        #[cfg(unix)]
        let _unsupported = fs::set_permissions(self.file(folder), PermissionsExt::from_mode(0o644));
        Ok(())
    }

    fn file(&self, folder: &Path) -> PathBuf {
        folder.join(format!("{}.version", self.name))
    }

    fn recorded(&self, folder: &Path) -> Result<Option<u32>, FileError> {
        let (path, mut content) = (self.file(folder), Vec::new());
        match File::open(&path).and_then(|file| file.take(LONGEST).read_to_end(&mut content)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(failed("read", &path))?,
        };
        let Self { name, version } = *self;
        match String::from_utf8_lossy(&content).trim_start_matches('\u{feff}').trim().parse::<u32>() {
            Ok(found) if found > version => {
                let reason = format!(
                    "its {name} data has format version {found}, and this release reads up to version {version}: \
                     install a newer release, or restore a backup from before the upgrade"
                );
                Err(failed("open", folder)(io::Error::new(ErrorKind::Unsupported, reason)))
            }
            Ok(found @ 1..) => Ok(Some(found)),
            _ => {
                let reason = "it does not hold a format version: restore it from a backup";
                Err(failed("read", &path)(io::Error::new(ErrorKind::InvalidData, reason)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    const SECOND: FolderFormat = FolderFormat::new("test", 2);

    #[test]
    fn a_folder_has_version_one_until_another_is_recorded() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(SECOND.check(folder.path()).unwrap(), 1);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        std::thread::scope(|threads| {
            for _ in 0..8 {
                threads.spawn(|| SECOND.record(folder.path()).unwrap());
            }
        });
        assert_eq!(SECOND.check(folder.path()).unwrap(), 2);
    }

    #[test]
    fn a_newer_or_damaged_version_is_refused_and_kept() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("test.version");
        for (text, kind) in [
            ("3\r\n", ErrorKind::Unsupported),
            ("", ErrorKind::InvalidData),
            ("0", ErrorKind::InvalidData),
            ("two", ErrorKind::InvalidData),
        ] {
            fs::write(&file, text).unwrap();
            assert_eq!(SECOND.check(folder.path()).unwrap_err().source.kind(), kind);
            assert_eq!(SECOND.record(folder.path()).unwrap_err().source.kind(), kind);
            assert_eq!(fs::read_to_string(&file).unwrap(), text);
        }
    }
}
