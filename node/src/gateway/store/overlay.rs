//! A redb backend that reads a file and keeps its changes in memory. It is meant for the few pages that a repair writes.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use redb::StorageBackend;

#[derive(Debug)]
pub(super) struct Overlay {
    file: File,
    /// Oldest first. The lock also guards the file's position.
    pub(super) edits: Arc<Mutex<Vec<Edit>>>,
}

#[derive(Debug)]
pub(super) enum Edit {
    Write { at: u64, data: Vec<u8> },
    SetLen(u64),
}

impl Overlay {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { file: File::open(path)?, edits: Arc::default() })
    }
}

impl StorageBackend for Overlay {
    fn len(&self) -> io::Result<u64> {
        Ok(self.edits.lock().iter().fold(self.file.metadata()?.len(), |len, edit| match edit {
            Edit::Write { at, data } => len.max(at + data.len() as u64),
            Edit::SetLen(len) => *len,
        }))
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        if offset.saturating_add(out.len() as u64) > self.len()? {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let (edits, mut file) = (self.edits.lock(), &self.file);
        file.seek(SeekFrom::Start(offset))?;
        file.chain(io::repeat(0)).read_exact(out)?;
        let distance = |from: u64, to: u64| usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX);
        for edit in edits.iter() {
            match edit {
                Edit::Write { at, data } => {
                    let target = out.get_mut(distance(offset, *at)..).unwrap_or_default();
                    let source = data.get(distance(*at, offset)..).unwrap_or_default();
                    let overlap = target.len().min(source.len());
                    target[..overlap].copy_from_slice(&source[..overlap]);
                }
                Edit::SetLen(len) => out.get_mut(distance(offset, *len)..).unwrap_or_default().fill(0),
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.edits.lock().push(Edit::SetLen(len));
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, at: u64, data: &[u8]) -> io::Result<()> {
        self.edits.lock().push(Edit::Write { at, data: data.to_vec() });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_see_the_edits_and_the_file_does_not() -> io::Result<()> {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, b"abcdef")?;
        let overlay = Overlay::open(file.path())?;
        overlay.write(0, b"12")?;
        overlay.set_len(4)?;
        overlay.write(7, b"34")?;
        let mut read = [9; 7];
        overlay.read(1, &mut read)?;
        assert_eq!((&read, overlay.len()?), (b"2cd\0\0\x003", 9));
        assert!(overlay.read(3, &mut read).is_err());
        assert_eq!(std::fs::read(&file)?, b"abcdef");
        Ok(())
    }
}
