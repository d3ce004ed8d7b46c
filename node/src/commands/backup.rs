//! `nym-node backup` and `nym-node restore`.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use nym_files::{FileError, FileLock, failed, folder_of};
use nym_node::NodeFiles;
use nym_program::Format;
use nym_server::{
    NewBackup, OwnerGuard, Restoration, Rule, Rules, SERVER_PARTS, ServerFolder, copy_private, repair_ownership,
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
        if let Err(error) = start_checks::check_copy(&to, &to.join(CONFIG_PATH)) {
            tracing::warn!("a restore may refuse this backup, so keep the earlier ones: {error:#}");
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
    pub(super) fn run(self, output: Format) -> anyhow::Result<()> {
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
        let key = identity(&saved)?.verifying_key();

        let restoration = Restoration::begin(folder, &SERVER_PARTS, self.dry_run)?;
        let data = folder.join("data");
        let files = usual_table(&data);
        if !self.replace && !self.dry_run && (file.exists() || !files.contents("data", &data)?.is_empty()) {
            return Err(refused("restore to", folder, "it holds a node: stop that, and pass --replace").into());
        }
        let _lock = (!self.dry_run && data.join(LOCK_FILE).exists()).then(|| run::lock(&data)).transpose()?;
        let is_same_node = identity(&NodeFiles::new(&data)).ok().is_none_or(|own| own.verifying_key() == key);
        let has_hashes = self.stage(&restoration, is_same_node)?;
        let earlier = match self.dry_run {
            true => Vec::new(),
            false => restoration.commit(&files, || repair_ownership(folder, &SERVER_PARTS))?,
        };

        let (identity, folder) = (bs58::encode(key).into_string(), folder.to_string_lossy());
        let earlier: Vec<_> = earlier.iter().map(|place| place.to_string_lossy()).collect();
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
            "has_hashes": has_hashes,
            "dry_run": self.dry_run,
        });
        output.print(text, &json);
        Ok(())
    }

    /// Fills the staged copy and checks it. Returns whether the backup has a list of hashes.
    fn stage(&self, restoration: &Restoration, is_same_node: bool) -> Result<bool, FileError> {
        let stage = restoration.staged();
        let (data, file) = (stage.join("data"), stage.join(CONFIG_PATH));
        let files = usual_table(&data);
        let has_hashes = restoration.copy_from(&self.backup, &files)?;
        let refusal = |error: anyhow::Error| restoration.refusal(&self.backup, format!("{error:#}"));
        if !has_hashes {
            check_clients(&data.join(CLIENTS_FILE)).map_err(refusal)?;
        }
        // The inventory also tells that the paths in an upstream node's configuration mean this copy.
        let record = || files.record(&ServerFolder::new(&data, Some(file.as_path())));
        record();
        // The two files of an account come from one side.
        let account = [MNEMONIC_FILE, ADDRESS_FILE];
        let has_account = account.iter().any(|name| data.join(name).exists());
        restoration.keep(&files, |name| is_same_node && !(has_account && account.iter().any(|file| name == *file)))?;
        while let Err(error) = start_checks::check_copy(&stage, &file) {
            let Some(link) = kept_file_in(&format!("{error:#}"), &data) else { return Err(refusal(error)) };
            let name = link.file_name().unwrap_or_default().display();
            tracing::warn!(
                "the backup lacks data/{name}, and the node's own is damaged: it goes with the earlier files"
            );
            fs::remove_file(&link).map_err(failed("remove", &link))?;
        }
        record();
        Ok(has_hashes)
    }
}

/// The link in the staged `data`, to one of the node's own files, that an error names.
fn kept_file_in(error: &str, data: &Path) -> Option<PathBuf> {
    let entries = data.read_dir().ok()?.flatten().map(|entry| entry.path());
    // One name can be the beginning of another, which sorts after it.
    entries.filter(|path| path.is_symlink() && error.contains(&*path.to_string_lossy())).max()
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
