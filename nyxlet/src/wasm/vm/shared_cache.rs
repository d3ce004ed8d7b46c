//! Compiled contracts that the processes of one test run share, in the folder that `NYM_WASM_CACHE` names.
//!
//! Each code has a subfolder with the files that the machine wrote for it. It appears by a rename, so it is complete. The modules
//! are machine code that is trusted, like those in a chain's home.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use cosmwasm_vm_std::Checksum;

/// Smaller code compiles in a moment, and random tests upload thousands of those.
const MIN_WASM_BYTES: usize = 64 << 10;

/// The place of one code in the shared folder.
pub(super) struct Entry {
    folder: PathBuf,
    name: String,
}

impl Entry {
    /// `None` if code of this size is not shared, or none is.
    pub(super) fn of(checksum: &Checksum, wasm_bytes: usize) -> Option<Self> {
        let shared = std::env::var_os("NYM_WASM_CACHE").filter(|folder| !folder.is_empty())?;
        (wasm_bytes >= MIN_WASM_BYTES).then(|| Self::within(Path::new(&shared), checksum))
    }

    fn within(shared: &Path, checksum: &Checksum) -> Self {
        let name = checksum.to_hex();
        Self { folder: shared.join(&name), name }
    }

    /// Whether some process has checked and compiled the code.
    pub(super) fn exists(&self) -> bool {
        self.folder.is_dir()
    }

    /// Gives the code's files to the machine with this folder.
    pub(super) fn copy_to(&self, machine: &Path) -> io::Result<()> {
        self.copy(&self.folder, machine)
    }

    /// Takes them from a machine that has stored the code. It fails if another process was faster.
    pub(super) fn fill_from(&self, machine: &Path) -> io::Result<()> {
        static COUNTER: AtomicU64 = AtomicU64::new(0);
        let number = COUNTER.fetch_add(1, Ordering::Relaxed);
        let partial = self.folder.with_extension(format!("{}-{number}", std::process::id()));
        let filled = self.copy(machine, &partial).and_then(|()| fs::rename(&partial, &self.folder));
        filled.inspect_err(|_| drop(fs::remove_dir_all(&partial)))
    }

    fn copy(&self, from: &Path, to: &Path) -> io::Result<()> {
        for entry in fs::read_dir(from)? {
            let entry = entry?;
            let (source, target) = (entry.path(), to.join(entry.file_name()));
            if entry.file_type()?.is_dir() {
                self.copy(&source, &target)?;
            } else if source.file_stem().is_some_and(|stem| *stem == *self.name) {
                // A query may be loading the file that is there.
                let partial = to.join("partial");
                fs::create_dir_all(to)?;
                fs::copy(&source, &partial)?;
                fs::rename(&partial, &target)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::super::engine::Engine;
    use super::*;

    #[test]
    fn a_machine_gets_the_files_of_one_code_from_another() {
        let folders = tempfile::tempdir().unwrap();
        let [first, second, shared] = ["first", "second", "shared"].map(|name| folders.path().join(name));
        let wasm = |pages: u32| {
            let exports =
                ["interface_version_8", "allocate", "deallocate"].map(|name| format!("(func (export {name:?}))"));
            wat::parse_str(format!("(module (memory {pages}) {})", exports.concat())).unwrap()
        };
        let engine = Engine::open(&first).unwrap();
        let [wanted, other] = [1, 2].map(|pages| engine.store_code(&wasm(pages), u64::MAX, true).result.unwrap());
        let entry = Entry::within(&shared, &wanted);
        assert!(!entry.exists());
        entry.fill_from(&first).unwrap();
        assert!(entry.exists() && entry.fill_from(&first).is_err());

        let engine = Engine::open(&second).unwrap();
        entry.copy_to(&second).unwrap();
        assert_eq!(engine.code(&wanted).unwrap(), wasm(1));
        assert!(engine.code(&other).is_err());
    }
}
