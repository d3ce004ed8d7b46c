//! The owner of a reserved payment, and whether that client still lives (`docs/protocol/spent-tickets.md` §9).
//!
//! An owner locks an empty file beside the store. The system ends that lock with the process, and a copy of the store has none.

use std::path::PathBuf;
use std::sync::Arc;

use nym_files::FileLock;
use rand::Rng as _;
use rand::rngs::OsRng;

use crate::spent::Checks;
use crate::{Result, Store, TicketbookError};

/// The owner of one reservation. It lives until it is dropped.
#[derive(Debug)]
pub(super) struct Owner {
    /// The 32 bytes of the client's key, followed by random ones.
    pub(super) name: Vec<u8>,
    lock: Lock,
}

#[derive(Debug)]
enum Lock {
    File { path: PathBuf, _held: FileLock },
    Memory(Arc<Checks>),
}

impl Owner {
    pub(super) fn new(store: &Store, client: &[u8; 32]) -> Result<Self> {
        loop {
            if let Some(owner) = Self::try_new(store, &[client.as_slice(), &OsRng.r#gen::<[u8; 16]>()].concat())? {
                return Ok(owner);
            }
        }
    }

    /// One of these owners that has ended. An earlier run of `client` comes first, because the gateway knows its payment.
    pub(super) fn find_ended(store: &Store, mut names: Vec<Vec<u8>>, client: &[u8; 32]) -> Result<Option<Vec<u8>>> {
        names.sort_by_key(|name| !name.starts_with(client));
        for name in names {
            if Self::try_new(store, &name)?.is_some() {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }

    /// `None` while another owner of this name lives.
    fn try_new(store: &Store, name: &[u8]) -> Result<Option<Self>> {
        let random = bs58::encode(name.get(32..).unwrap_or_default()).into_string();
        let lock = match store.file_beside(&format!("payment-{random}.lock")) {
            Some(path) => {
                let failed = |error| TicketbookError::File { path: path.clone(), reason: std::io::Error::other(error) };
                FileLock::try_new(&path).map_err(failed)?.map(|held| Lock::File { path, _held: held })
            }
            None => store.checks.owners.lock().insert(name.to_vec()).then(|| Lock::Memory(store.checks.clone())),
        };
        Ok(lock.map(|lock| Self { name: name.to_vec(), lock }))
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        match &self.lock {
            // No name is given twice, so a missing file means the same as an unlocked one.
            Lock::File { path, .. } => drop(std::fs::remove_file(path)),
            Lock::Memory(checks) => drop(checks.owners.lock().remove(&self.name)),
        }
    }
}
