//! The share backup: a second folder that has every key share from the moment it is made. Shares change with each resharing, so a
//! nightly backup alone would restore a signer without the one that counts.

use std::path::{Path, PathBuf};

use super::{Generations, KeyError, files};

#[derive(Debug)]
pub(super) struct Backup {
    key_file: PathBuf,
    has_failed: bool,
}

impl Generations {
    /// Uses this folder from now on, and takes the shares from it that are missing here.
    pub(crate) fn back_up_in(&self, folder: &Path) {
        let name = self.shared.key_file.file_name().unwrap_or("coconut.pem".as_ref());
        *self.shared.backup.lock() = Some(Backup { key_file: folder.join(name), has_failed: false });
        self.update_backup();
    }

    /// Returns whether no share lacks a copy. A failure stops nothing: a share without a copy is better than none.
    pub(crate) fn update_backup(&self) -> bool {
        let mut backup = self.shared.backup.lock();
        let Some(Backup { key_file, has_failed }) = &mut *backup else {
            return self.shared.state.read().secrets.is_empty();
        };
        let updated = self.synchronise(key_file);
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
