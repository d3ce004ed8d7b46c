//! What a restart must not forget: the marks of packets in a file, 8 bytes each.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use nym_files::owner_only;

/// Packets of a file: 1.1 GiB. Then it takes the place of the one before, so that two files remember as many as the filter.
const MOST: u64 = 145_000_000;

/// The file of a key.
pub(crate) struct Journal {
    path: PathBuf,
    /// None once the key is gone.
    file: Option<File>,
    marks: u64,
}

impl Journal {
    /// Opens a journal and reads what is in it. What a crash has left half written is cut off.
    pub(crate) fn open(path: PathBuf, mut restore: impl FnMut(u64)) -> io::Result<Self> {
        let mut marks = 0;
        for path in [&before(&path), &path] {
            marks = 0;
            let mut reader = match File::open(path) {
                Ok(file) => BufReader::with_capacity(1 << 20, file),
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(error),
            };
            let mut mark = [0; 8];
            loop {
                match reader.read_exact(&mut mark) {
                    Ok(()) => restore(u64::from_le_bytes(mark)),
                    Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
                    Err(error) => return Err(error),
                }
                marks += 1;
            }
        }
        let file = append(&path)?;
        if file.metadata()?.len() != marks * 8 {
            file.set_len(marks * 8)?;
        }
        Ok(Self { path, file: Some(file), marks })
    }

    /// Writes marks down. After an error some of them may be missing, and the next ones are written all the same.
    pub(crate) fn append(&mut self, marks: &[u64]) -> io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        if self.marks >= MOST {
            fs::rename(&self.path, before(&self.path))?;
            *file = append(&self.path)?;
            self.marks = 0;
        }
        let bytes: Vec<u8> = marks.iter().flat_map(|mark| mark.to_le_bytes()).collect();
        if let Err(error) = file.write_all(&bytes) {
            file.set_len(self.marks * 8)?;
            return Err(error);
        }
        self.marks += marks.len() as u64;
        Ok(())
    }

    /// Returns once everything is on the disk itself, where it survives a loss of power.
    pub(crate) fn sync(&self) -> io::Result<()> {
        self.file.as_ref().map_or(Ok(()), File::sync_data)
    }

    /// Removes it, and writes nothing any more.
    pub(crate) fn remove(&mut self) {
        if self.file.take().is_some() {
            Self::remove_files(&self.path);
        }
    }

    /// Removes the files of a journal that nobody has opened.
    pub(crate) fn remove_files(path: &Path) {
        for path in [&before(path), path] {
            match fs::remove_file(path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    tracing::warn!(path = %path.display(), %error, "cannot remove an obsolete replay journal");
                }
                _ => {}
            }
        }
    }
}

fn append(path: &Path) -> io::Result<File> {
    owner_only().append(true).create(true).open(path)
}

fn before(path: &Path) -> PathBuf {
    path.with_extension("before")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn what_was_written_is_read_also_behind_half_a_mark() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("seen");
        let read = || {
            let mut marks = Vec::new();
            (Journal::open(path.clone(), |mark| marks.push(mark)).unwrap(), marks)
        };
        let (mut journal, marks) = read();
        assert!(marks.is_empty());
        journal.append(&[1, 2]).unwrap();
        append(&path).unwrap().write_all(&[9; 5]).unwrap();
        let (mut journal, marks) = read();
        assert_eq!(marks, [1, 2]);
        journal.append(&[3]).unwrap();
        // As if it was full.
        journal.marks = MOST;
        journal.append(&[4]).unwrap();
        let (mut journal, marks) = read();
        assert_eq!(marks, [1, 2, 3, 4]);

        journal.remove();
        journal.append(&[5]).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}
