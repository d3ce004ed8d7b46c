//! The table of a server's files. The checks of a start, backups and restores all read it, so a new file is one more row.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use nym_files::{FileError, folder_of};

use crate::backup::{WAIVERS, entries};
use crate::database::check_sqlite;
use crate::folder::ServerFolder;
use crate::stage::{JOURNAL, STAGE, TRIAL_STAGE};

/// How a file is treated. A file without any rule is not backed up, and a restore moves it aside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rule {
    /// It goes into a backup, and comes back with a restore.
    Saved,
    /// A copy is safe only if it was taken while the server was stopped.
    Volatile,
    /// It stays in use after a restore, if the backup has no file of its name.
    Kept,
    /// A restore does not touch it, and it does not make a folder a server's.
    Pinned,
    /// The inventory lists it once it exists, so that its loss is noticed.
    Recorded,
    /// The server opens it for writing, so a start checks that it may.
    Written,
    /// It is an SQLite database. The row also covers the files that SQLite keeps beside it.
    Database,
    /// It shows that the folder has had an identity key.
    Identifying,
}

/// The rules of one row.
pub type Rules = &'static [Rule];

/// The folder that `mkfs` puts on a new disk.
pub(crate) const LOST_AND_FOUND: &str = "lost+found";

/// The first rows of every part.
const COMMON: [(&str, Rules); 9] = [
    (STAGE, &[Rule::Pinned]),
    (TRIAL_STAGE, &[Rule::Pinned]),
    (JOURNAL, &[Rule::Pinned]),
    ("replaced-*", &[Rule::Pinned]),
    (LOST_AND_FOUND, &[Rule::Pinned]),
    // Temporary files.
    ("*.new", &[Rule::Pinned]),
    (".tmp*", &[Rule::Pinned]),
    (".import", &[Rule::Pinned]),
    (WAIVERS, &[Rule::Saved, Rule::Kept]),
];
const DATABASE_SUFFIXES: [&str; 4] = ["", "-wal", "-shm", "-journal"];

/// All files of one server.
#[derive(Clone, Debug)]
pub struct Table {
    pub(crate) parts: Vec<Part>,
    others: Rules,
}

/// One folder of a server, such as `data`.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    /// Its name in a backup.
    pub(crate) name: &'static str,
    folder: PathBuf,
    rows: Vec<Row>,
}

#[derive(Clone, Debug)]
struct Row {
    /// Its name in a backup. A `*` stands for any text.
    name: String,
    /// Where this server has it, which its settings may put outside the part's folder.
    path: PathBuf,
    rules: Rules,
}

/// A file or folder that exists.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) name: OsString,
    pub(crate) path: PathBuf,
    pub(crate) rules: Rules,
}

impl Table {
    /// `others` are the rules for files that have no row, such as an operator's own.
    pub fn new(others: Rules) -> Self {
        Self { parts: Vec::new(), others }
    }

    /// Adds a part, which this server has in `folder`. A row is a name in that folder or an absolute path, and a `*` in its file
    /// name stands for any text. The first row that matches a name counts.
    #[must_use]
    pub fn with_part(mut self, name: &'static str, folder: &Path, rows: &[(impl AsRef<Path>, Rules)]) -> Self {
        let row = |path: &Path, rules| Row {
            name: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
            path: folder.join(path),
            rules,
        };
        let common = COMMON.into_iter().map(|(name, rules)| row(Path::new(name), rules));
        let rows = common.chain(rows.iter().map(|(path, rules)| row(path.as_ref(), *rules))).collect();
        self.parts.push(Part { name, folder: folder.to_owned(), rows });
        self
    }

    /// Notes that this server has the file `name` of a part at `path`.
    pub fn place(&mut self, part: &str, name: &str, path: &Path) {
        let rules = self.rules(part, name);
        for part in self.parts.iter_mut().filter(|known| known.name == part) {
            part.rows.retain(|row| row.name != name);
            part.rows.insert(0, Row { name: name.to_owned(), path: path.to_owned(), rules });
        }
    }

    /// The rules for a name in a part.
    pub fn rules(&self, part: &str, name: impl AsRef<OsStr>) -> Rules {
        self.row(part, name.as_ref()).map_or(self.others, |row| row.rules)
    }

    /// The fixed names of the server's files, with SQLite's.
    pub fn names(&self) -> Vec<String> {
        let names = self.parts.iter().flat_map(|part| &part.rows).flat_map(Row::patterns);
        names.filter(|name| !name.contains('*') && name != LOST_AND_FOUND).collect()
    }

    /// The files with this rule that exist. A folder that cannot be listed has none.
    pub fn paths(&self, rule: Rule) -> Vec<PathBuf> {
        let found = self.parts.iter().flat_map(|part| self.found(part).unwrap_or_default());
        found.filter(|file| file.rules.contains(&rule)).map(|file| file.path).collect()
    }

    /// The names in `folder` that would not be pinned in this part.
    ///
    /// # Errors
    /// The folder cannot be listed.
    pub fn contents(&self, part: &str, folder: &Path) -> Result<Vec<OsString>, FileError> {
        let mut names = entries(folder)?;
        names.retain(|name| !self.rules(part, name).contains(&Rule::Pinned));
        names.sort();
        Ok(names)
    }

    /// The databases, without the files beside them. They need not exist.
    pub fn databases(&self) -> Vec<&Path> {
        self.rows_with(Rule::Database).map(|row| row.path.as_path()).collect()
    }

    /// Checks the header and the length of each database that the server writes to.
    ///
    /// # Errors
    /// SQLite would refuse one.
    pub fn check_databases(&self) -> Result<(), FileError> {
        let mut written = self.rows_with(Rule::Database).filter(|row| row.rules.contains(&Rule::Written));
        written.try_for_each(|row| check_sqlite(&row.path))
    }

    /// Adds the recorded files that exist to the server's inventory.
    pub fn record(&self, server: &ServerFolder) {
        let files: Vec<_> = self.rows_with(Rule::Recorded).map(|row| (row.name.as_str(), row.path.as_path())).collect();
        server.record(&files);
    }

    /// Logs each file that has no row, and what a backup does with it.
    pub fn log_others(&self) {
        let action = if self.others.contains(&Rule::Saved) { "includes" } else { "omits" };
        for part in &self.parts {
            for name in entries(&part.folder).unwrap_or_default() {
                if self.row(part.name, &name).is_none() {
                    let path = part.folder.join(name);
                    tracing::info!("{} is not one of the server's own files; the backup {action} it", path.display());
                }
            }
        }
    }

    /// The name of the database that a file of SQLite's belongs to, or else the file's own.
    pub(crate) fn main_file<'a>(&'a self, part: &str, name: &'a OsStr) -> &'a OsStr {
        let database = self.row(part, name).filter(|row| row.rules.contains(&Rule::Database));
        database.map_or(name, |row| OsStr::new(&row.name))
    }

    /// The files of a part, wherever this server has them.
    pub(crate) fn found(&self, part: &Part) -> Result<Vec<Found>, FileError> {
        let is_elsewhere = |row: &Row| row.path != part.folder.join(&row.name);
        let mut found = Vec::new();
        for name in entries(&part.folder)? {
            if !self.row(part.name, &name).is_some_and(is_elsewhere) {
                found.push(Found { path: part.folder.join(&name), rules: self.rules(part.name, &name), name });
            }
        }
        for row in part.rows.iter().filter(|row| is_elsewhere(row)) {
            found.extend(row.found()?);
        }
        Ok(found)
    }

    fn row(&self, part: &str, name: &OsStr) -> Option<&Row> {
        self.parts.iter().find(|known| known.name == part)?.rows.iter().find(|row| row.matches(name))
    }

    fn rows_with(&self, rule: Rule) -> impl Iterator<Item = &Row> {
        self.parts.iter().flat_map(|part| &part.rows).filter(move |row| row.rules.contains(&rule))
    }
}

impl Row {
    fn suffixes(&self) -> &'static [&'static str] {
        if self.rules.contains(&Rule::Database) { &DATABASE_SUFFIXES } else { &[""] }
    }

    fn patterns(&self) -> impl Iterator<Item = String> {
        self.suffixes().iter().map(|suffix| format!("{}{suffix}", self.name))
    }

    fn matches(&self, name: &OsStr) -> bool {
        let name = name.to_string_lossy();
        self.suffixes().iter().any(|suffix| name.strip_suffix(suffix).is_some_and(|rest| matches(&self.name, rest)))
    }

    fn found(&self) -> Result<Vec<Found>, FileError> {
        let rules = self.rules;
        if self.name.contains('*') {
            let folder = folder_of(&self.path);
            let names = entries(folder)?.into_iter().filter(|name| self.matches(name));
            return Ok(names.map(|name| Found { path: folder.join(&name), name, rules }).collect());
        }
        let files = self.suffixes().iter().map(|suffix| {
            let mut path = self.path.clone().into_os_string();
            path.push(suffix);
            Found { name: format!("{}{suffix}", self.name).into(), path: path.into(), rules }
        });
        // Whoever reads a file reports why it cannot be examined.
        Ok(files.filter(|file| file.path.try_exists().unwrap_or(true)).collect())
    }
}

/// Whether a name fits a pattern, in which `*` stands for any text.
pub(crate) fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    (0..=name.len()).filter_map(|skipped| name.get(skipped..)).any(|end| matches(rest, end))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_files::write_private;

    use super::Rule::{Database, Kept, Pinned, Saved};
    use super::*;

    #[test]
    fn the_first_matching_row_counts_and_a_placed_file_is_found_under_its_usual_name() {
        let root = tempfile::tempdir().unwrap();
        let (data, elsewhere) = (root.path().join("data"), root.path().join("other.db"));
        let rows: [(&str, Rules); 3] = [("a.db", &[Database]), ("a.*", &[Kept]), ("*key*", &[Saved])];
        let mut table = Table::new(&[]).with_part("data", &data, &rows);
        let expected: [(&str, Rules); 6] = [
            ("a.db-wal", &[Database]),
            ("a.db-other", &[Kept]),
            ("key", &[Saved]),
            ("é-key.old", &[Saved]),
            ("key.new", &[Pinned]),
            ("ke", &[]),
        ];
        for (name, rules) in expected {
            assert_eq!(table.rules("data", name), rules, "{name}");
        }

        for file in [data.join("a.db"), elsewhere.clone(), root.path().join("other.db-wal")] {
            write_private(&file, b"content").unwrap();
        }
        table.place("data", "a.db", &elsewhere);
        let found = table.found(&table.parts[0]).unwrap();
        assert_eq!(found.iter().map(|file| &file.name).collect::<Vec<_>>(), ["a.db", "a.db-wal"]);
        assert_eq!(found[0].path, elsewhere);
    }
}
