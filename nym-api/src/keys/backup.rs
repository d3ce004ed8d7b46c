//! The share backup: a second folder that has every key share from the moment it is made. Shares change with each resharing, so a
//! nightly backup alone would restore a signer without the one that counts.

use std::path::{Path, PathBuf};

use nym_files::{failed, write_private};

use super::{Generations, KeyError, files};

/// Holds the identity key of the signer whose shares are in the folder.
const OWNER_FILE: &str = "owner";

#[derive(Debug)]
pub(super) struct Backup {
    key_file: PathBuf,
    identity: String,
    has_failed: bool,
}

/// Shares do not say whose they are, so the first signer that uses a folder marks it.
fn claim(file: &Path, identity: &str) -> Result<(), KeyError> {
    match std::fs::read_to_string(file) {
        Ok(owner) if owner.trim() == identity => Ok(()),
        Ok(_) => {
            let reason = "it names another signer: give this one a folder of its own, or delete the file if its identity was replaced";
            Err(failed("accept", file)(std::io::Error::other(reason)).into())
        }
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(write_private(file, identity.as_bytes())?),
        Err(error) => Err(failed("read", file)(error).into()),
    }
}

impl Generations {
    /// Uses this folder from now on, and takes the shares from it that are missing here.
    pub(crate) fn back_up_in(&self, folder: &Path, identity: String) {
        let name = self.shared.key_file.file_name().unwrap_or("coconut.pem".as_ref());
        *self.shared.backup.lock() = Some(Backup { key_file: folder.join(name), identity, has_failed: false });
        self.update_backup();
    }

    /// Returns whether no share lacks a copy. A failure stops nothing: a share without a copy is better than none.
    pub(crate) fn update_backup(&self) -> bool {
        let mut backup = self.shared.backup.lock();
        let Some(Backup { key_file, identity, has_failed }) = &mut *backup else {
            return self.shared.state.read().secrets.is_empty();
        };
        let updated = claim(&key_file.with_file_name(OWNER_FILE), identity).and_then(|()| self.synchronise(key_file));
        if let (Err(error), false) = (&updated, *has_failed) {
            tracing::warn!(%error, "cannot update the share backup; retrying");
        }
        *has_failed = updated.is_err();
        updated.is_ok()
    }

    fn synchronise(&self, key_file: &Path) -> Result<(), KeyError> {
        let copies = files::load_secrets(key_file)?;
        let is_missing = |epoch_id: u64| self.secret(epoch_id).is_none() && !self.has_ended(epoch_id);
        for (epoch_id, secret) in copies.iter().filter(|(epoch_id, _)| is_missing(**epoch_id)) {
            self.keep_secret(*epoch_id, secret)?;
            tracing::info!(epoch_id, "restored a key share from the share backup");
        }
        let held = self.shared.state.read().secrets.clone();
        for (epoch_id, secret) in held.iter().filter(|(epoch_id, secret)| copies.get(epoch_id) != Some(secret)) {
            files::store_secret(key_file, *epoch_id, secret)?;
        }
        // The copy follows the original, which is erased only once the chain and the clock both say so.
        let mut erased = copies.keys().filter(|epoch_id| !held.contains_key(epoch_id) && self.has_ended(**epoch_id));
        erased.try_for_each(|epoch_id| files::wipe_secret(key_file, *epoch_id))
    }
}
