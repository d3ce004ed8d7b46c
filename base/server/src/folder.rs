//! What the folder of a server knows of itself: the files that it has had, its network, and whether it has moved.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use nym_files::{FileError, failed, folder_of, read, write_private};

use crate::stage::JOURNAL;

/// Lists, one name in a line, the files that a start must not create again.
pub const INVENTORY_FILE: &str = "inventory";
/// Lists, one name in a line, the settings that are not at their defaults.
pub const SETTINGS_FILE: &str = "chosen-settings";
/// The env file of the network that the server was last started on.
pub const NETWORK_FILE: &str = "saved-network.env";

/// The payload of a [`FileError`]'s source for a file that the server has had. It names the file that gives it up.
#[derive(Debug, thiserror::Error)]
#[error(
    "it is missing or empty, but this server has had it: restore it from a backup, or create the file {} to give it up",
    .0.display()
)]
pub struct Lost(PathBuf);

/// The records of a server's folder. A failure to write them is logged, so that a full disk prevents no start.
#[derive(Clone, Debug)]
pub struct ServerFolder {
    data: PathBuf,
    /// One in the data folder and one beside the settings, so that each survives the loss of the other.
    inventories: Vec<PathBuf>,
}

impl ServerFolder {
    /// Touches no file.
    pub fn new(data: &Path, settings_file: Option<&Path>) -> Self {
        let mut inventories = vec![data.join(INVENTORY_FILE)];
        inventories.extend(settings_file.map(|file| file.with_extension(INVENTORY_FILE)));
        Self { data: data.to_owned(), inventories }
    }

    /// Whether the inventory lists this name.
    pub fn has_had(&self, name: &str) -> bool {
        self.listed().contains(name)
    }

    /// Earlier releases kept no inventory, so `is_implied` tells from other files whether the server has had this one.
    ///
    /// # Errors
    /// The server has had the file, it is missing or empty, and the operator has not given it up. Also if a restore
    /// is exchanging the files, so that nobody can tell.
    pub fn check_not_lost(&self, name: &str, path: &Path, is_implied: impl FnOnce() -> bool) -> Result<(), FileError> {
        if self.data.join(JOURNAL).exists() {
            let reason = "a restore has not ended: wait for it, or start the server to undo it";
            return Err(failed("use", &self.data)(io::Error::new(ErrorKind::ResourceBusy, reason)));
        }
        let waiver = self.waiver(name);
        if !is_missing(path) || waiver.exists() || !(self.has_had(name) || is_implied()) {
            return Ok(());
        }
        Err(failed("use", path)(io::Error::new(ErrorKind::NotFound, Lost(waiver))))
    }

    /// Adds those of these files that exist to the inventory.
    pub fn record(&self, files: &[(&str, &Path)]) {
        let mut names = self.listed();
        for (name, _) in files.iter().filter(|(_, path)| !is_missing(path)) {
            names.insert((*name).to_owned());
            let _absent = fs::remove_file(self.waiver(name));
        }
        let text: String = names.iter().flat_map(|name| [name.as_str(), "\n"]).collect();
        for file in &self.inventories {
            // The settings may be on a read-only file system.
            if let Err(error) = update(file, &text) {
                tracing::debug!(%error, "the inventory is not updated");
            }
        }
    }

    /// Records the names of the settings that are not at their defaults.
    pub fn record_settings(&self, names: &[String]) {
        if let Err(error) = update(&self.data.join(SETTINGS_FILE), &names.join("\n")) {
            tracing::debug!(%error, "the names of the settings are not recorded");
        }
    }

    /// The recorded settings that are not among these.
    pub fn settings_beyond(&self, names: &[String]) -> Vec<String> {
        let Ok(text) = nym_files::Kind::Settings.read_text(&self.data.join(SETTINGS_FILE)) else { return Vec::new() };
        text.split_whitespace().map(str::to_owned).filter(|name| !names.contains(name)).collect()
    }

    /// Empties the inventory, for a new server in this folder.
    pub fn forget(&self) {
        for file in &self.inventories {
            let _absent = fs::remove_file(file);
        }
    }

    /// The saved env file, if there is one.
    pub fn saved_network(&self) -> Option<PathBuf> {
        Some(self.data.join(NETWORK_FILE)).filter(|file| !is_missing(file))
    }

    /// Saves the text of an env file.
    pub fn save_network(&self, text: &str) {
        if let Err(error) = update(&self.data.join(NETWORK_FILE), text) {
            tracing::warn!(%error, "the network is not saved, so other commands need --config-env-file");
        }
    }

    fn listed(&self) -> BTreeSet<String> {
        let texts = self.inventories.iter().filter_map(|file| nym_files::Kind::Settings.read_text(file).ok());
        texts.flat_map(|text| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>()).collect()
    }

    fn waiver(&self, name: &str) -> PathBuf {
        self.data.join(format!("{name}.lost"))
    }
}

/// What it means that a server's settings name a file outside its data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Location {
    /// The file is meant as it is named.
    AsNamed,
    /// The folder was moved or copied, so its own file of that name counts.
    Moved,
    /// The file is in another server's folder, and this folder has no copy that is known to be current.
    Shared,
}

/// What can be seen of the folder that holds the named file's `data` folder.
#[derive(Clone, Copy, Debug)]
enum Origin {
    Gone,
    /// It has a `config/config.toml` of its own.
    Server,
    /// Such as another disk.
    Other,
}

impl Location {
    /// Of the file `named`, for the server whose own data folder is `data`.
    pub fn of(named: &Path, data: &Path) -> Self {
        let former = folder_of(named);
        let is_own = former.canonicalize().is_ok_and(|former| data.canonicalize().is_ok_and(|data| data == former));
        if is_own || former == data || !named.is_absolute() || !former.ends_with("data") {
            return Self::AsNamed;
        }
        let origin = match folder_of(former) {
            folder if matches!(folder.try_exists(), Ok(false)) => Origin::Gone,
            // The folder of a server is often closed to other users.
            folder if folder.join("config/config.toml").try_exists().unwrap_or(true) => Origin::Server,
            _ => Origin::Other,
        };
        let has_copy = named.file_name().is_some_and(|name| data.join(name).exists());
        // An earlier release, which wrote no inventory, may have run in this copy and kept its data in the original.
        let is_current = data.join(INVENTORY_FILE).exists() || last_change(former) <= last_change(data);
        Self::decide(origin, has_copy, is_current)
    }

    fn decide(origin: Origin, has_copy: bool, is_current: bool) -> Self {
        match origin {
            Origin::Gone if has_copy => Self::Moved,
            Origin::Server if has_copy && is_current => Self::Moved,
            Origin::Server => Self::Shared,
            Origin::Gone | Origin::Other => Self::AsNamed,
        }
    }
}

fn last_change(folder: &Path) -> Option<std::time::SystemTime> {
    let entries = fs::read_dir(folder).ok()?.filter_map(|entry| entry.ok()?.metadata().ok());
    entries.filter(fs::Metadata::is_file).filter_map(|file| file.modified().ok()).max()
}

/// Any other failure is left to whoever reads the file.
fn is_missing(path: &Path) -> bool {
    path.metadata()
        .map_or_else(|error| error.kind() == ErrorKind::NotFound, |found| found.is_file() && found.len() == 0)
}

fn update(file: &Path, text: &str) -> Result<(), FileError> {
    let is_same = read(file).is_ok_and(|known| known.is_some_and(|known| known.as_slice() == text.as_bytes()));
    if is_same { Ok(()) } else { write_private(file, text.as_bytes()) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn a_recorded_file_is_lost_until_it_is_back_or_given_up() {
        let folder = tempfile::tempdir().unwrap();
        let (data, settings) = (folder.path().join("data"), folder.path().join("config/config.toml"));
        let (server, key) = (ServerFolder::new(&data, Some(settings.as_path())), data.join("key"));
        let is_lost = || server.check_not_lost("key", &key, || false).is_err();
        assert!(!is_lost() && server.check_not_lost("key", &key, || true).is_err());
        write_private(&key, b"secret").unwrap();
        server.record(&[("key", key.as_path())]);
        assert!(!is_lost());
        fs::write(&key, "").unwrap();
        assert!(is_lost());
        fs::remove_dir_all(&data).unwrap();
        server.record(&[("key", key.as_path())]);
        assert!(is_lost());

        fs::write(data.join("key.lost"), "").unwrap();
        assert!(!is_lost());
        write_private(&key, b"another").unwrap();
        server.record(&[("key", key.as_path())]);
        fs::remove_file(&key).unwrap();
        assert!(is_lost(), "a waiver counts once");
    }

    #[test]
    fn a_copy_uses_its_own_files_unless_they_are_stale_or_were_put_elsewhere() {
        let root = tempfile::tempdir().unwrap();
        let (old, data) = (root.path().join("old"), root.path().join("new/data"));
        let (named, own) = (old.join("data/key"), data.join("key"));
        assert_eq!(Location::of(&named, &data), Location::AsNamed);
        write_private(&own, b"secret").unwrap();
        assert_eq!(Location::of(&named, &data), Location::Moved);
        assert_eq!(Location::of(&own, &data), Location::AsNamed);

        write_private(&named, b"secret").unwrap();
        fs::File::open(&own).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(Location::of(&named, &data), Location::AsNamed, "another disk");
        write_private(&old.join("config/config.toml"), b"").unwrap();
        assert_eq!(Location::of(&named, &data), Location::Shared);
        fs::File::open(&named).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(Location::of(&named, &data), Location::Moved);
    }
}
