//! The format version of a client's folder.

use std::path::Path;

use nym_files::{FolderFormat, folder_of};

use crate::Result;

/// Covers the keys, the registrations and the reply blocks. The ticketbook store and the topology cache are also used
/// outside such folders, so they carry their own versions.
const FORMAT: FolderFormat = FolderFormat::new("client", 1);

/// Refuses a file in a folder of a newer format.
pub(super) fn check(file: &Path) -> Result<()> {
    FORMAT.check(folder_of(file))?;
    Ok(())
}

/// A folder without a version file has version 1 too, so a full disk need not stop the client.
pub(super) fn record(file: &Path) {
    if let Err(error) = FORMAT.record(folder_of(file)) {
        tracing::warn!(%error, "cannot record the format version of the client's folder");
    }
}
