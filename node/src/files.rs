//! Where a node's files are (5.6). Upstream's `config.toml` can name another place for each.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A node's data folder, and the files that lie elsewhere.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeFiles {
    folder: PathBuf,
    /// By the name that each has in the folder.
    named: BTreeMap<String, PathBuf>,
}

impl NodeFiles {
    /// All files in this folder, under their usual names.
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self { folder: folder.into(), named: BTreeMap::new() }
    }

    /// Puts the file that is usually called `name` at `path`. A key that is named like this is never generated or derived.
    pub fn set(&mut self, name: &str, path: PathBuf) {
        self.named.insert(name.to_owned(), path);
    }

    /// The data folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where the file is that is usually called `name`.
    pub fn path(&self, name: &str) -> PathBuf {
        self.named.get(name).cloned().unwrap_or_else(|| self.folder.join(name))
    }

    /// The same for a file that only upstream's program creates; `None` if it is neither named nor there.
    pub(crate) fn of_upstream(&self, name: &str) -> Option<PathBuf> {
        Some(self.path(name)).filter(|path| self.is_named(name) || path.exists())
    }

    pub(crate) fn is_named(&self, name: &str) -> bool {
        self.named.contains_key(name)
    }
}
