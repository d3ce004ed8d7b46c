//! The stage of a restore, and the exchange of a server's files for the staged ones.
//!
//! The backup is copied to a stage and checked there. Then a journal lists the renames that exchange the entries of each part of
//! the folder. Each rename stays inside one part, because a part may be a volume of its own. Removing the journal commits the
//! restore: whoever finds one undoes its renames.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fmt::Display;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Component, Path, PathBuf};

use nym_files::{FileError, create_private, failed, folder_of, read};

use crate::backup::{check_hashes, copy_private, create_private_folder, sync_folder};
use crate::table::{Rule, Table};

/// The work folder in each part. That of the first part also holds the staged copy, and is locked while a restore runs.
pub(crate) const STAGE: &str = ".restoring";
/// The same for a dry run, which keeps no other command waiting.
pub(crate) const TRIAL_STAGE: &str = ".restoring.trial";
/// In the first part. It is outside the stage so that it is seen also by a user who cannot enter that.
pub(crate) const JOURNAL: &str = ".restoring.journal";
/// In a stage: the backup in the layout of a server's folder, a part's new entries, and its earlier ones.
const COPY: &str = "copy";
const INCOMING: &str = "incoming";
const OUTGOING: &str = "outgoing";
/// In the first stage: the number in the name for the earlier files.
const NUMBER: &str = "number";

/// The names of the folders whose entries a restore exchanges. The first has the most data, and `""` is the folder itself.
pub type Parts = &'static [&'static str];

/// A restore that is under way. Unless it is committed, dropping it leaves the folder as it was.
#[derive(Debug)]
pub struct Restoration {
    backup: PathBuf,
    site: Site,
    /// The folders that were missing, the innermost first.
    created: Vec<PathBuf>,
    _lock: Option<File>,
}

/// A server's folder, and the name of the stage in it.
#[derive(Debug)]
struct Site {
    folder: PathBuf,
    parts: Parts,
    stage: &'static str,
}

/// A rename. Both paths are relative to the server's folder.
#[derive(Debug, PartialEq, Eq)]
struct Move {
    from: PathBuf,
    to: PathBuf,
}

/// Undoes a restore that was killed, or completes it if it was committed, and removes its files. A command calls this before it
/// looks at a server's folder.
///
/// # Errors
/// A restore is running, or the folder is still partly restored.
pub fn undo_interrupted_restore(folder: &Path, parts: Parts) -> Result<(), FileError> {
    let trial = Site { folder: folder.to_owned(), parts, stage: TRIAL_STAGE };
    if let Ok(Some(_lock)) = trial.lock() {
        let _tried_again = trial.clear();
    }
    let site = Site { stage: STAGE, ..trial };
    let lock = site.lock()?;
    if exists(&site.journal()) {
        site.undo()?;
        tracing::warn!("a restore of {} was interrupted, so the earlier files are back in use", folder.display());
    }
    if lock.is_some() {
        for place in site.recorded_name().map(|name| site.collect_earlier(&name)).unwrap_or_default() {
            tracing::warn!(
                "a restore was interrupted after it had taken effect: the earlier files are in {}",
                place.display()
            );
        }
        let _tried_again = site.clear();
    }
    Ok(())
}

impl Restoration {
    /// Creates an empty stage, and the server's folder if it is missing. A dry run cannot be committed.
    pub(crate) fn begin(backup: &Path, folder: &Path, parts: Parts, is_dry_run: bool) -> Result<Self, FileError> {
        let folder = std::path::absolute(folder).map_err(failed("use", folder))?;
        undo_interrupted_restore(&folder, parts)?;
        let site = Site { folder, parts, stage: if is_dry_run { TRIAL_STAGE } else { STAGE } };
        let stage = site.stage_of(parts[0]);
        site.check_path(&stage)?;
        let mut created: Vec<_> = parts.iter().map(|part| site.folder.join(part)).collect();
        created.extend(site.folder.ancestors().map(Path::to_owned));
        created.retain(|folder| !exists(folder));
        let stage = site.folder.join(stage);
        create_private_folder(&stage).inspect_err(|_| remove_empty(&created))?;
        let restoration = Self { backup: backup.to_owned(), _lock: site.lock()?, site, created };
        let copy = restoration.staged();
        // What an earlier restore has left, and could not be removed, must not become part of this one.
        fs::create_dir(&copy).map_err(failed("create", &copy))?;
        parts.iter().try_for_each(|part| create_private_folder(&copy.join(part)))?;
        Ok(restoration)
    }

    /// The staged copy, which is laid out as the server's folder will be.
    pub fn staged(&self) -> PathBuf {
        self.site.folder.join(self.site.stage_of(self.site.parts[0])).join(COPY)
    }

    /// Copies the saved files of the backup, which is only read, and compares the copies with its hashes. Returns whether it has any.
    ///
    /// # Errors
    /// The backup is damaged, or the system's.
    pub fn copy(&self, table: &Table) -> Result<bool, FileError> {
        for part in self.site.parts {
            let (from, to) = (self.backup.join(part), self.staged().join(part));
            for name in table.contents(part, &from)? {
                if table.rules(part, &name).contains(&Rule::Saved) {
                    copy_private(&from.join(&name), &to.join(&name))?;
                }
            }
        }
        check_hashes(&self.backup, &self.staged())
    }

    /// Lets those of the server's kept files stay that the backup lacks and `is_wanted` accepts. The staged copy gets a link to each,
    /// so that its checks see the folder as it will be. Returns the links.
    pub(crate) fn keep(
        &self,
        table: &Table,
        is_wanted: impl Fn(&OsStr) -> bool,
    ) -> Result<BTreeSet<PathBuf>, FileError> {
        let part = self.site.parts[0];
        let (live, staged) = (self.site.folder.join(part), self.staged().join(part));
        let mut names = table.contents(part, &live)?;
        names.retain(|name| table.rules(part, name).contains(&Rule::Kept) && is_wanted(name));
        names.retain(|name| !exists(&staged.join(name)) && !exists(&staged.join(table.main_file(part, name))));
        for name in &names {
            symlink(live.join(name), staged.join(name)).map_err(failed("keep", &live.join(name)))?;
        }
        Ok(names.iter().map(|name| staged.join(name)).collect())
    }

    /// The error for a staged copy that has failed a check. It names the files as the backup does.
    pub fn refusal(&self, reason: impl Display) -> FileError {
        let reason = format!("{reason:#}").replace(&format!("{}/", self.staged().display()), "");
        let reason = format!("the server could not start with it: {reason}");
        failed("restore", &self.backup)(io::Error::new(ErrorKind::InvalidData, reason))
    }

    /// Exchanges the server's files for the staged ones, and returns the folders that now hold the earlier files. `give_to_owner` is
    /// called before the first rename, because the server's user must be able to undo what root has begun.
    pub(crate) fn commit(self, table: &Table, give_to_owner: impl FnOnce()) -> Result<Vec<PathBuf>, FileError> {
        let site = &self.site;
        assert_eq!(site.stage, STAGE, "a dry run is not committed");
        let number = site.free_number();
        let replaced = replaced_name(number);
        let mut moves = Vec::new();
        for part in site.parts {
            moves.extend(self.prepare(part, table, &replaced)?);
        }
        let (draft, journal) = (site.folder.join(site.stage_of(site.parts[0])).join(JOURNAL), site.journal());
        create_private(&draft.with_file_name(NUMBER), number.to_string().as_bytes())?;
        create_private(&draft, &encode(&moves))?;
        give_to_owner();
        site.sync(&moves)?;
        fs::rename(&draft, &journal).map_err(failed("write", &journal))?;
        sync_folder(folder_of(&journal))?;

        moves.iter().try_for_each(|step| site.rename(&step.from, &step.to))?;
        site.sync(&moves)?;
        fs::remove_file(&journal).map_err(failed("remove", &journal))?;
        if let Err(error) = sync_folder(folder_of(&journal)) {
            tracing::warn!(%error, "the files are restored, but may not be on the disk yet");
        }
        Ok(site.collect_earlier(&replaced))
    }

    /// Brings a part's new entries onto its volume, and returns its renames.
    fn prepare(&self, part: &str, table: &Table, replaced: &str) -> Result<Vec<Move>, FileError> {
        let (site, staged) = (&self.site, self.staged().join(part));
        if !part.is_empty() && site.folder.join(part).is_symlink() {
            // What it leads to may be shared with other programs, so the link itself is replaced.
            let copy = site.stage_of(site.parts[0]).join(COPY).join(part);
            let aside = format!("{replaced}.{part}");
            return Ok(vec![Move { from: part.into(), to: aside.into() }, Move { from: copy, to: part.into() }]);
        }
        let (live, stage) = (Path::new(part), site.stage_of(part));
        let (incoming, outgoing) = (stage.join(INCOMING), stage.join(OUTGOING));
        let (kept, new): (Vec<_>, Vec<_>) =
            table.contents(part, &staged)?.into_iter().partition(|name| staged.join(name).is_symlink());
        let mut earlier = table.contents(part, &site.folder.join(part))?;
        earlier.retain(|name| !kept.contains(name));

        site.check_path(&outgoing)?;
        create_private_folder(&site.folder.join(&outgoing))?;
        match fs::rename(&staged, site.folder.join(&incoming)) {
            Err(error) if error.kind() == ErrorKind::CrossesDevices => {
                copy_private(&staged, &site.folder.join(&incoming))?;
            }
            moved => moved.map_err(failed("move", &staged))?,
        }
        let mut moves: Vec<_> =
            earlier.iter().map(|name| Move { from: live.join(name), to: outgoing.join(name) }).collect();
        moves.extend(new.iter().map(|name| Move { from: incoming.join(name), to: live.join(name) }));
        moves.extend((!earlier.is_empty()).then(|| Move { from: outgoing, to: live.join(replaced) }));
        Ok(moves)
    }
}

impl Drop for Restoration {
    fn drop(&mut self) {
        if self.site.stage == STAGE
            && exists(&self.site.journal())
            && let Err(error) = self.site.undo()
        {
            tracing::error!(%error, "the folder is partly restored; the server's next start puts the earlier files back");
            return;
        }
        let _removed_by_the_next_command = self.site.clear();
        remove_empty(&self.created);
    }
}

impl Site {
    /// Relative to the server's folder.
    fn stage_of(&self, part: &str) -> PathBuf {
        Path::new(part).join(self.stage)
    }

    fn journal(&self) -> PathBuf {
        self.folder.join(self.parts[0]).join(JOURNAL)
    }

    /// `None` if there is no stage that this user can open. On a file system without locks it stays unlocked.
    fn lock(&self) -> Result<Option<File>, FileError> {
        let stage = self.folder.join(self.stage_of(self.parts[0]));
        let Some(opened) = stage.is_dir().then(|| File::open(&stage).ok()).flatten() else { return Ok(None) };
        match opened.try_lock() {
            Err(TryLockError::WouldBlock) => {
                let reason = "a restore is running there: wait until it has ended";
                Err(failed("use", &self.folder)(io::Error::new(ErrorKind::ResourceBusy, reason)))
            }
            _ => Ok(Some(opened)),
        }
    }

    /// Reverses the renames that were made. It can itself be interrupted and repeated.
    fn undo(&self) -> Result<(), FileError> {
        let journal = self.journal();
        let moves = read(&journal)?.map(|bytes| decode(&bytes)).unwrap_or_default();
        for Move { from, to } in moves.iter().rev() {
            // An earlier file also takes the place of one that a program has created since.
            let is_earlier = folder_of(to).ends_with(OUTGOING);
            if self.has(to)? && (is_earlier || !self.has(from)?) {
                self.rename(to, from)?;
            }
        }
        self.sync(&moves)?;
        fs::remove_file(&journal).map_err(failed("remove", &journal))?;
        sync_folder(folder_of(&journal))
    }

    /// Removes the stages, unless one still holds a file of the server's. The locked one goes last.
    fn clear(&self) -> Result<(), FileError> {
        for stage in self.parts.iter().rev().map(|part| self.stage_of(part)) {
            if self.check_path(&stage).is_ok() && self.has(&stage)? {
                if self.has(&stage.join(OUTGOING))? {
                    let outgoing = self.folder.join(&stage).join(OUTGOING);
                    fs::remove_dir(&outgoing).map_err(failed("remove", &outgoing))?;
                }
                let stage = self.folder.join(stage);
                fs::remove_dir_all(&stage).map_err(failed("remove", &stage))?;
            }
        }
        Ok(())
    }

    fn has(&self, path: &Path) -> Result<bool, FileError> {
        let path = self.folder.join(path);
        match path.symlink_metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            found => found.map(|_| true).map_err(failed("examine", &path)),
        }
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), FileError> {
        self.check_path(from)?;
        self.check_path(to)?;
        let from = self.folder.join(from);
        fs::rename(&from, self.folder.join(to)).map_err(failed("move", &from))
    }

    /// Root restores into a folder that another user can change, so it moves nothing that is outside the folder or behind a link.
    fn check_path(&self, path: &Path) -> Result<(), FileError> {
        let refused = |path: &Path, reason| Err(failed("replace", &self.folder.join(path))(io::Error::other(reason)));
        if !path.components().all(|component| matches!(component, Component::Normal(_))) {
            return refused(path, "it is outside the server's folder");
        }
        let mut folders = path.ancestors().skip(1).filter(|folder| !folder.as_os_str().is_empty());
        match folders.find(|folder| self.folder.join(folder).is_symlink()) {
            Some(link) => refused(link, "it is a link: put the folder itself there"),
            None => Ok(()),
        }
    }

    /// Makes the names durable in all folders that the renames touch.
    fn sync(&self, moves: &[Move]) -> Result<(), FileError> {
        let paths = moves.iter().flat_map(|step| [&step.from, &step.to]);
        let folders: BTreeSet<_> = paths.flat_map(|path| path.ancestors().skip(1)).collect();
        // The server's folder may be on a read-only file system that cannot be synced, if no rename touches it.
        let is_touched =
            |folder: &Path| !folder.as_os_str().is_empty() || moves.iter().any(|step| step.to.parent() == Some(folder));
        let folders = folders.into_iter().filter(|folder| is_touched(folder)).map(|folder| self.folder.join(folder));
        folders.filter(|folder| folder.is_dir()).try_for_each(|folder| sync_folder(&folder))
    }

    /// The name that the restore of this stage has chosen for the earlier files. Nothing has that name before the commit.
    fn recorded_name(&self) -> Option<String> {
        let text = read(&self.folder.join(self.stage_of(self.parts[0])).join(NUMBER)).ok()??;
        Some(replaced_name(str::from_utf8(&text).ok()?.parse().ok()?))
    }

    /// For the name of the earlier files.
    fn free_number(&self) -> u32 {
        let is_free = |number: &u32| {
            let name = &replaced_name(*number);
            let places = |part: &&str| [name.into(), Path::new(part).join(name), format!("{name}.{part}").into()];
            !self.parts.iter().flat_map(places).any(|place: PathBuf| exists(&self.folder.join(place)))
        };
        (1_u32..).find(is_free).expect("some number is free")
    }

    /// Moves `PART/replaced-N` to `replaced-N/PART`, unless the part is a volume of its own.
    fn collect_earlier(&self, replaced: &str) -> Vec<PathBuf> {
        let (common, mut places) = (self.folder.join(replaced), Vec::new());
        for part in self.parts.iter().filter(|part| !part.is_empty()) {
            let from = Path::new(part).join(replaced);
            let place = self.folder.join(&from);
            if exists(&place)
                && (create_private_folder(&common).is_err()
                    || self.rename(&from, &Path::new(replaced).join(part)).is_err())
            {
                places.push(place);
            }
        }
        let _not_empty = fs::remove_dir(&common);
        exists(&common).then_some(common).into_iter().chain(places).collect()
    }
}

fn replaced_name(number: u32) -> String {
    format!("replaced-{number}")
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

fn remove_empty(folders: &[PathBuf]) {
    for folder in folders {
        let _in_use = fs::remove_dir(folder);
    }
}

/// Each path ends with a zero byte.
fn encode(moves: &[Move]) -> Vec<u8> {
    let paths = moves.iter().flat_map(|step| [&step.from, &step.to]);
    paths.flat_map(|path| [path.as_os_str().as_bytes(), b"\0"]).flatten().copied().collect()
}

fn decode(journal: &[u8]) -> Vec<Move> {
    let paths: Vec<_> = journal.split(|byte| *byte == 0).map(|path| Path::new(OsStr::from_bytes(path))).collect();
    paths.chunks_exact(2).map(|pair| Move { from: pair[0].to_owned(), to: pair[1].to_owned() }).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_files::write_private;

    use super::*;
    use crate::table::Rule::{Database, Kept, Saved};
    use crate::table::Rules;

    const PARTS: Parts = &["data", "config"];

    fn table() -> Table {
        let rows: [(&str, Rules); 2] = [("a.db", &[Saved, Kept, Database]), ("b.db", &[Saved, Kept, Database])];
        Table::new(&[Saved]).with_part("data", Path::new(""), &rows).with_part("config", Path::new(""), &rows)
    }

    fn restore(backup: &Path, folder: &Path) -> Result<Vec<PathBuf>, FileError> {
        let restoration = Restoration::begin(backup, folder, PARTS, false)?;
        restoration.copy(&table())?;
        restoration.keep(&table(), |_| true)?;
        restoration.commit(&table(), || {})
    }

    #[test]
    fn a_restore_keeps_what_the_backup_lacks_and_mixes_no_databases() {
        let (folder, backup) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (data, earlier) = (folder.path().join("data"), folder.path().join("replaced-1"));
        for name in ["key", "a.db", "a.db-wal", "b.db", "b.db-wal"] {
            write_private(&data.join(name), b"live").unwrap();
        }
        write_private(&backup.path().join("data/a.db"), b"saved").unwrap();
        assert_eq!(restore(backup.path(), folder.path()).unwrap(), std::slice::from_ref(&earlier));

        assert_eq!(table().contents("data", &data).unwrap(), ["a.db", "b.db", "b.db-wal"]);
        assert_eq!(fs::read(data.join("a.db")).unwrap(), b"saved");
        assert!(earlier.join("data/key").exists() && !data.join(STAGE).exists() && !data.join("b.db").is_symlink());
    }

    #[test]
    fn a_running_restore_is_not_undone_and_a_dry_run_stops_no_other_command() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path().join("new/server");
        for is_dry_run in [false, true] {
            let restoration = Restoration::begin(Path::new("backup"), &folder, PARTS, is_dry_run).unwrap();
            assert_eq!(undo_interrupted_restore(&folder, PARTS).is_ok(), is_dry_run);
            assert!(
                Restoration::begin(Path::new("backup"), &folder, PARTS, is_dry_run).is_err()
                    && restoration.staged().exists()
            );
            drop(restoration);
            assert!(!folder_of(&folder).exists());
        }
    }

    #[test]
    fn nothing_behind_a_link_or_outside_the_folder_is_moved() {
        let root = tempfile::tempdir().unwrap();
        let [other, backup, folder] = ["other", "backup", "server"].map(|name| root.path().join(name));
        write_private(&other.join("file"), b"foreign").unwrap();
        write_private(&backup.join("config/file"), b"saved").unwrap();
        fs::create_dir(&folder).unwrap();
        symlink(&other, folder.join("data")).unwrap();
        assert!(restore(&backup, &folder).unwrap_err().to_string().contains("it is a link"));

        fs::rename(folder.join("data"), folder.join("config")).unwrap();
        restore(&backup, &folder).unwrap();
        assert_eq!(fs::read(folder.join("config/file")).unwrap(), b"saved");

        for to in ["../other/file", "replaced-1.config/file"] {
            let journal = encode(&[Move { from: "data/file".into(), to: to.into() }]);
            write_private(&folder.join("data").join(JOURNAL), &journal).unwrap();
            assert!(undo_interrupted_restore(&folder, PARTS).is_err(), "{to}");
        }
        assert_eq!(fs::read(other.join("file")).unwrap(), b"foreign");
    }
}
