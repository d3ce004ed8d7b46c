//! Sheets and audits on disk: a folder for each epoch.

use std::fs;
use std::path::PathBuf;

use nym_files::{FileError, write_private};
use nym_io::disk::blocking;
use nym_mixnet_contract::types::EpochId;

use crate::{Audit, Sheet};

/// The file of an epoch's audit.
const AUDIT: &str = "audit";

/// A rewarder's own sheets, its copies of the others', and what it found of each epoch.
#[derive(Clone, Debug)]
pub struct Archive {
    folder: PathBuf,
}

impl Archive {
    /// Epochs that are kept: 30 days of hours, as the monitors' reports.
    pub const EPOCHS: u32 = 720;

    /// The archive in this folder, which is made when something is written.
    pub fn at(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// The sheet with this hash; `None` if it is missing or damaged.
    pub async fn sheet(&self, epoch: EpochId, hash: &str) -> Option<Sheet> {
        Sheet::from_bytes(&self.sheet_bytes(epoch, hash).await?, hash)
    }

    /// The same unchecked, for those who check it themselves.
    pub async fn sheet_bytes(&self, epoch: EpochId, hash: &str) -> Option<Vec<u8>> {
        // It comes from outside and becomes part of a path.
        if hash.bytes().all(|digit| digit.is_ascii_hexdigit()) { self.read(epoch, hash).await } else { None }
    }

    /// Keeps a sheet of the transition out of `epoch`.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn keep_sheet(&self, epoch: EpochId, sheet: &Sheet) -> Result<(), FileError> {
        self.write(epoch, &sheet.hash(), sheet.to_bytes()).await
    }

    /// The audit of an epoch; `None` if it is missing or damaged.
    pub async fn audit(&self, epoch: EpochId) -> Option<Audit> {
        serde_json::from_slice(&self.audit_bytes(epoch).await?).ok()
    }

    /// The same as JSON.
    pub async fn audit_bytes(&self, epoch: EpochId) -> Option<Vec<u8>> {
        self.read(epoch, AUDIT).await
    }

    /// Keeps an audit instead of an earlier one of its epoch.
    ///
    /// # Errors
    /// When it cannot be written.
    pub async fn keep_audit(&self, audit: &Audit) -> Result<(), FileError> {
        self.write(audit.epoch, AUDIT, serde_json::to_vec(audit).expect("an audit has a JSON form")).await
    }

    async fn read(&self, epoch: EpochId, name: &str) -> Option<Vec<u8>> {
        let file = self.file(epoch, name);
        blocking(move || fs::read(file).ok()).await
    }

    /// Whatever is written pushes out what is too old.
    async fn write(&self, epoch: EpochId, name: &str, bytes: Vec<u8>) -> Result<(), FileError> {
        let archive = self.clone();
        let file = self.file(epoch, name);
        blocking(move || {
            archive.prune(epoch);
            write_private(&file, &bytes)
        })
        .await
    }

    fn prune(&self, epoch: EpochId) {
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            let kept = entry.file_name().to_str().and_then(|name| name.parse::<EpochId>().ok());
            if kept.is_some_and(|kept| epoch.saturating_sub(kept) >= Self::EPOCHS)
                && let Err(error) = fs::remove_dir_all(entry.path())
            {
                tracing::warn!(%error, folder = %entry.path().display(), "an old epoch cannot be removed");
            }
        }
    }

    fn file(&self, epoch: EpochId, name: &str) -> PathBuf {
        self.folder.join(epoch.to_string()).join(format!("{name}.json"))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[tokio::test]
    async fn sheets_are_found_by_their_hash_until_they_are_too_old() {
        let folder = tempfile::tempdir().unwrap();
        let archive = Archive::at(folder.path().join("epochs"));
        let sheet = |epoch| Sheet { epoch, height: 1, reports: Vec::new(), nodes: [].into() };
        let epochs = [0, 1, Archive::EPOCHS];
        for epoch in epochs {
            archive.keep_sheet(epoch, &sheet(epoch)).await.unwrap();
        }
        for epoch in epochs {
            assert_eq!(archive.sheet(epoch, &sheet(epoch).hash()).await.is_some(), epoch > 0);
        }
        let hash = sheet(1).hash();
        assert_eq!(archive.sheet_bytes(1, &format!("../1/{hash}")).await, None);
        fs::write(archive.file(1, &hash), sheet(2).to_bytes()).unwrap();
        assert_eq!(archive.sheet(1, &hash).await, None);
    }
}
