//! `nym-node backup` and `nym-node restore`.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use ed25519_dalek::VerifyingKey;
use nym_files::{FileError, FileLock, failed, folder_of};
use nym_node::NodeFiles;
use nym_program::Format;
use nym_server::{
    Damage, Mode, NewBackup, OwnerGuard, Restorable, Restoration, Rule, Rules, SERVER_PARTS, ServerFolder, Table,
    copy_private,
};
use serde_json::json;

use super::files::{CONFIG_PATH, table, usual_table};
use super::identity::{IDENTITY_FILE, identity};
use super::payment::{ADDRESS_FILE, MNEMONIC_FILE};
use super::start_checks::{self, CLIENTS_FILE, LOCK_FILE};
use super::{Instance, run};

/// Bytes of the client database that are in memory while it is checked.
const CHECK_CACHE: usize = 16 << 20;

#[derive(Debug, Args)]
pub(super) struct Backup {
    #[command(flatten)]
    instance: Instance,
    /// Destination directory; must be empty or not exist
    backup: PathBuf,
    /// Leave out the client database, so that a gateway can keep running. After a restore, its clients lose their bandwidth
    #[arg(long)]
    without_clients: bool,
}

#[derive(Debug, Args)]
pub(super) struct Restore {
    #[command(flatten)]
    instance: Instance,
    /// Directory created by `nym-node backup`
    backup: PathBuf,
    /// Replace the stopped node in the folder; its files move to `replaced-NUMBER` there
    #[arg(long)]
    replace: bool,
    /// Check the backup in a temporary copy, and change nothing; the node may be running
    #[arg(long)]
    dry_run: bool,
}

/// A node's part in a restore.
struct Node {
    /// The identity in the backup.
    key: VerifyingKey,
    /// The data folder that is replaced.
    data: PathBuf,
}

impl Backup {
    pub(super) fn run(self, output: Format) -> anyhow::Result<()> {
        let (data, file, to) =
            (self.instance.data()?, self.instance.config_file()?, std::path::absolute(&self.backup)?);
        let settings = start_checks::load(folder_of(&data), &file)?;
        identity(&settings.files)?;
        let is_inside = to.starts_with(&data) || to.starts_with(folder_of(&data).join("config"));
        let taken = || refused("write", &to, "choose an empty folder outside the node's config and data");
        ensure!(!is_inside, taken());
        let lock = FileLock::try_new(&data.join(LOCK_FILE))?;
        ensure!(
            lock.is_some() || self.without_clients || !data.join(CLIENTS_FILE).exists(),
            "the client database of a running gateway cannot be copied: stop the node, or pass --without-clients"
        );
        let is_omitted = |name: &OsStr, rules: Rules| {
            (lock.is_none() && rules.contains(&Rule::Volatile))
                || (self.without_clients && name.to_string_lossy().starts_with("clients."))
        };
        let (backup, files) = (NewBackup::begin(&to)?.ok_or_else(taken)?, table(&settings.files, &file));
        backup.copy(&files, is_omitted)?;
        copy_private(&file, &backup.config_file())?;
        backup.finish()?;
        files.log_others();
        if let Err(Damage { reason, .. }) = start_checks::check_copy(&to) {
            anyhow::bail!("the files are copied, but a restore may refuse them, so keep the earlier backups: {reason}");
        }
        output.print(
            format!(
                "copied {} to {}\nit contains the node's secret keys: encrypt it",
                folder_of(&data).display(),
                to.display()
            ),
            &json!({ "folder": to.to_string_lossy() }),
        );
        Ok(())
    }
}

impl Restore {
    pub(super) async fn run(self, output: Format) -> anyhow::Result<()> {
        let file = self.instance.config_file()?;
        let folder = file.ancestors().nth(2).filter(|_| file.ends_with(CONFIG_PATH));
        let folder = folder.context("a backup is restored to a node's folder: pass it with --folder")?;
        let _owner = OwnerGuard::new(folder, &SERVER_PARTS);
        let (saved, saved_file) = (NodeFiles::new(self.backup.join("data")), self.backup.join(CONFIG_PATH));
        if !saved_file.try_exists().map_err(failed("read", &saved_file))? || !saved.path(IDENTITY_FILE).exists() {
            let reason =
                "it lacks config/config.toml or data/ed25519_identity, so it is damaged, or not a backup of a node";
            return Err(refused("restore", &self.backup, reason).into());
        }
        nym_node::FOLDER_FORMAT.check(saved.folder())?;
        let node = Node { key: identity(&saved)?.verifying_key(), data: folder.join("data") };
        let restored = nym_server::restore(&node, &self.backup, folder, Mode::of(self.replace, self.dry_run)).await?;

        let identity = bs58::encode(node.key).into_string();
        let folder = folder.to_string_lossy();
        let earlier: Vec<_> = restored.earlier.iter().map(|place| place.to_string_lossy()).collect();
        let mut text = match self.dry_run {
            true => format!(
                "{identity} can be restored to {folder}, with --replace if that holds a node; nothing was changed"
            ),
            false => format!("restored {identity} to {folder}\nnever run two copies of a node"),
        };
        if !earlier.is_empty() {
            text += &format!("\nthe earlier files are in {}: delete them once the node works", earlier.join(" and "));
        }
        let json = json!({
            "identity": identity,
            "folder": folder,
            "replaced": earlier.first(),
            "replaced_folders": earlier,
            "has_hashes": restored.has_hashes,
            "dry_run": self.dry_run,
        });
        output.print(text, &json);
        Ok(())
    }
}

impl Restorable for Node {
    type Error = anyhow::Error;

    fn table(&self) -> Table {
        usual_table(&self.data)
    }

    fn check_vacant(&self) -> anyhow::Result<()> {
        let folder = folder_of(&self.data);
        let is_vacant = !folder.join(CONFIG_PATH).exists() && self.table().contents("data", &self.data)?.is_empty();
        ensure!(is_vacant, refused("restore to", folder, "it holds a node: stop that, and pass --replace"));
        Ok(())
    }

    fn lock(&self) -> anyhow::Result<Option<FileLock>> {
        self.data.join(LOCK_FILE).exists().then(|| run::lock(&self.data)).transpose()
    }

    async fn fill(&self, restoration: &Restoration) -> anyhow::Result<bool> {
        let staged = restoration.staged();
        let has_hashes = restoration.copy(&self.table())?;
        if !has_hashes {
            check_clients(&staged.join("data").join(CLIENTS_FILE)).map_err(|error| restoration.refusal(error))?;
        }
        // The inventory also tells that the paths in an upstream node's configuration mean this copy.
        record_files(&staged);
        Ok(has_hashes)
    }

    fn keeps(&self, staged: &Path, name: &OsStr) -> bool {
        let is_same_node = identity(&NodeFiles::new(&self.data)).ok().is_none_or(|own| own.verifying_key() == self.key);
        // The two files of an account come from one side.
        let account = [MNEMONIC_FILE, ADDRESS_FILE];
        let has_account = account.iter().any(|file| staged.join("data").join(file).exists());
        is_same_node && !(has_account && account.iter().any(|file| name == *file))
    }

    async fn check(&self, staged: &Path, _has_hashes: bool) -> Result<(), Damage> {
        start_checks::check_copy(staged)
    }

    fn finish(&self, staged: &Path) -> anyhow::Result<()> {
        record_files(staged);
        Ok(())
    }
}

/// Adds the files of a staged copy to its inventory.
fn record_files(staged: &Path) {
    let data = staged.join("data");
    usual_table(&data).record(&ServerFolder::new(&data, Some(&staged.join(CONFIG_PATH))));
}

/// Compares every page of a staged client database with its checksum.
fn check_clients(file: &Path) -> anyhow::Result<()> {
    if !file.exists() {
        return Ok(());
    }
    // redb panics at some kinds of damage.
    let checked =
        std::panic::catch_unwind(|| redb::Builder::new().set_cache_size(CHECK_CACHE).open(file)?.check_integrity());
    let checked = checked.map_err(|_| anyhow!("it cannot be read")).and_then(|checked| Ok(checked?));
    checked.map(drop).with_context(|| format!("{} is damaged", file.display()))
}

fn refused(action: &'static str, path: &Path, reason: &'static str) -> FileError {
    failed(action, path)(io::Error::other(reason))
}
