//! The table of a proxy's files, and what a start checks in them before it uses the network.

use std::path::Path;
use std::sync::LazyLock;

use nym_files::FileError;
use nym_server::Rule::{Database, Pinned, Recorded, Saved, Written};
use nym_server::{
    INVENTORY_FILE, NETWORK_FILE, Parts, Rules, SPARE_FILE, Table, check_access, undo_interrupted_restore,
};

use crate::database;
use crate::service::{LOCK_FILE, PURCHASES_FILE};

/// A proxy has its files in the folder itself.
pub(crate) const PARTS: Parts = &[""];

const ROWS: [(&str, Rules); 8] = [
    (database::FILE, &[Saved, Recorded, Database, Written]),
    (PURCHASES_FILE, &[Database, Written]),
    ("purchases.db-stamp", &[Written]),
    (database::VERSION_FILE, &[]),
    (INVENTORY_FILE, &[Pinned]),
    (NETWORK_FILE, &[Pinned]),
    (SPARE_FILE, &[Pinned]),
    (LOCK_FILE, &[Pinned, Written]),
];

/// The names in the table, which root gives to the folder's owner.
pub(crate) static FILES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    static NAMES: LazyLock<Vec<String>> = LazyLock::new(|| table(Path::new("")).names());
    NAMES.iter().map(String::as_str).collect()
});

/// The folder may also hold an operator's own files, which stay as they are.
pub(crate) fn table(folder: &Path) -> Table {
    Table::new(&[Pinned]).with_part(PARTS[0], folder, &ROWS)
}

/// Undoes an interrupted restore, and does all checks of the folder that a start does. The proxy may be running. The wallet and the
/// other settings are not in the folder: `Proxy::open` checks them.
pub(crate) fn check_start(folder: &Path) -> Result<(), FileError> {
    undo_interrupted_restore(folder, PARTS)?;
    let (files, mut written) = (table(folder), vec![folder.to_owned()]);
    written.extend(files.paths(Written));
    check_access(folder, &written)?;
    database::check_folder(folder)?;
    files.check_databases()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::*;

    #[test]
    fn a_lost_or_truncated_database_is_named_and_a_new_folder_passes() {
        let folder = tempfile::tempdir().unwrap();
        let (folder, file) = (folder.path(), folder.path().join(database::FILE));
        check_start(folder).unwrap();
        let whole = std::fs::read("tests/released/d1cf9e44/proxy.db").unwrap();
        std::fs::write(folder.join(database::VERSION_FILE), "2\n").unwrap();
        let error = || check_start(folder).unwrap_err().to_string();
        assert!(error().contains("proxy.db: it is missing or empty") && !file.exists(), "{}", error());
        for length in [0, 50, whole.len() / 2] {
            std::fs::write(&file, &whole[..length]).unwrap();
            assert!(error().contains("proxy.db") && error().contains("restore"), "{length}: {}", error());
        }
        std::fs::write(&file, whole).unwrap();
        check_start(folder).unwrap();
    }
}
