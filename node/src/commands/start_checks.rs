//! What a start checks before it uses the network, and what it records in the folder for the next one.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use nym_files::settings::SettingsError;
use nym_files::{FileError, KeyFileError, folder_of};
use nym_network::Network;
use nym_node::{Earnings, NodeError, NodeFiles, NodeKeys};
use nym_server::{Damage, Lost, Rule, SERVER_PARTS, ServerFolder, check_access, repair_ownership};
use nyxd_client::ClientError;
use tracing::subscriber::{NoSubscriber, with_default};

use super::files::{CONFIG_FILE, CONFIG_PATH, EXTRA_FILE, LINK_FILE, table, usual_table};
use super::identity::{IDENTITY_FILE, identity};
use super::network::NetworkArguments;
use super::payment::{Accounts, InvalidFile, check_account};
use super::settings::{Settings, description, extra_file};
use super::{Missing, data_folder};

pub(super) const LOCK_FILE: &str = "lock";
pub(super) const CLIENTS_FILE: &str = "clients.redb";

/// The context of a mistake that the arguments of `run` can correct.
#[derive(Debug, thiserror::Error)]
#[error("the saved settings cannot start this node")]
struct SavedSettings;

/// Does all checks of a start that need no network. It changes and logs nothing, and the node may be running.
///
/// `folder` is the one that holds `data`, and `file` the configuration. Both are absolute.
pub(super) fn check_start(folder: &Path, file: &Path, choice: &NetworkArguments) -> anyhow::Result<()> {
    with_default(NoSubscriber::default(), || {
        let settings = load(folder, file)?;
        check_files(folder, file, &settings)?;
        check_settings(settings, choice).context(SavedSettings)
    })
}

/// Checks all files of a backup or a staged copy. A start's arguments may change the modes and the other settings, so those are left.
pub(super) fn check_copy(folder: &Path) -> Result<(), Damage> {
    let file = folder.join(CONFIG_PATH);
    let checked = with_default(NoSubscriber::default(), || {
        let settings = load(folder, &file)?;
        check_files(folder, &file, &settings)?;
        check_gateway_files(&settings)
    });
    checked.map_err(|error| Damage { file: file_at_fault(&error).cloned(), reason: format!("{error:#}") })
}

fn file_at_fault(error: &anyhow::Error) -> Option<&PathBuf> {
    match (error.downcast_ref(), error.downcast_ref(), error.downcast_ref()) {
        (Some(NodeError::PacketKey { path, .. } | NodeError::Clients { path, .. }), _, _)
        | (Some(NodeError::Key(KeyFileError::File(FileError { path, .. }))), _, _)
        | (_, Some(FileError { path, .. }), _)
        | (_, _, Some(InvalidFile::Mnemonic(path) | InvalidFile::Address(path))) => Some(path),
        _ => None,
    }
}

/// Whether an error of [`check_start`] is about a stored file that is lost or damaged, which a restore would bring back.
pub(super) fn is_lost_or_damaged(error: &anyhow::Error) -> bool {
    // The settings also name files that are not the node's.
    let is_own_file = !error.is::<SavedSettings>();
    error.chain().any(|cause| {
        let system = cause.downcast_ref::<io::Error>();
        system.and_then(io::Error::get_ref).is_some_and(|payload| payload.is::<Lost>())
            || (is_own_file && system.is_some_and(|error| error.kind() == ErrorKind::InvalidData))
            || matches!(cause.downcast_ref(), Some(KeyFileError::Content { .. }))
            || matches!(cause.downcast_ref(), Some(ClientError::Mnemonic { .. }))
            || matches!(
                cause.downcast_ref(),
                Some(NodeError::Key(KeyFileError::Content { .. }) | NodeError::PacketKey { .. })
            )
    })
}

/// For `run`, which may create a node, and which checks the settings again with its arguments.
pub(super) fn before_start(data: &Path, file: &Path, is_init: bool, denies_init: bool) -> anyhow::Result<()> {
    let (folder, server) = (folder_of(data), ServerFolder::new(data, Some(file)));
    repair_ownership(folder, &SERVER_PARTS);
    if is_init && !has_keys(data) {
        server.forget();
    }
    // `check_new_settings` decides whether the arguments may replace the file.
    if !denies_init && matches!(file.try_exists(), Ok(false)) && (has_keys(data) || server.has_had(IDENTITY_FILE)) {
        return check_files(folder, file, &Settings { files: NodeFiles::new(data), ..Settings::default() });
    }
    let Err(error) = check_start(folder, file, &NetworkArguments::default()) else { return Ok(()) };
    match error.downcast_ref::<Missing>() {
        Some(Missing::Node(_) | Missing::Identity(_)) => Ok(()),
        _ if error.is::<SavedSettings>() => Ok(()),
        _ => Err(error),
    }
}

/// For a node that has keys but no settings file, as in a container that keeps only `data`. Refuses settings that have a default
/// where the node had a value of its own. `--init-only` may drop all but the payee, since a script may edit the file afterwards.
pub(super) fn check_new_settings(
    mut settings: Settings,
    network: Option<&Network>,
    file: &Path,
    is_init: bool,
) -> anyhow::Result<()> {
    if !has_keys(settings.files.folder()) {
        return Ok(());
    }
    network.into_iter().for_each(|network| settings.follow(network));
    let server = ServerFolder::new(settings.files.folder(), Some(file));
    let dropped = server.settings_beyond(&settings.chosen()?);
    if dropped.iter().any(|name| !is_init || name == "gateway_tasks.payee") {
        let context = || format!("these options would reset {}", dropped.join(", "));
        server.check_not_lost(CONFIG_FILE, file, || true).with_context(context)?;
    }
    tracing::warn!(
        "{} is missing, so the mode, the payee and all else come from these options or the defaults",
        file.display()
    );
    if !dropped.is_empty() {
        tracing::warn!("these settings are reset: {}", dropped.join(", "));
    }
    Ok(())
}

/// Refuses to replace an identity that is lost. A configuration that was prepared for a new node gets one.
pub(super) fn check_identity(settings: &Settings, file: &Path, denies_init: bool) -> anyhow::Result<()> {
    let (data, identity) = (settings.files.folder(), settings.files.path(IDENTITY_FILE));
    if !matches!(identity.try_exists(), Ok(false)) {
        return Ok(());
    }
    let is_recorded = ServerFolder::new(data, Some(file)).has_had(IDENTITY_FILE);
    let has_run = settings.review.is_upstream || has_keys(data) || is_recorded;
    ensure!(!has_run && !denies_init, Missing::Identity(identity));
    tracing::warn!("{} has no keys yet: creating a new node for its configuration", data.display());
    Ok(())
}

/// Refuses a lost Noise key, which [`NodeKeys::open`] would replace.
pub(super) fn check_link_key(files: &NodeFiles) -> Result<(), KeyFileError> {
    let is_published = || files.path(&format!("{LINK_FILE}.pub")).exists();
    Ok(ServerFolder::new(files.folder(), None).check_not_lost(LINK_FILE, &files.path(LINK_FILE), is_published)?)
}

/// Records what the folder has now, and its network. `saved` are the settings in `file`.
pub(super) fn record(saved: &Settings, file: &Path, network: Option<&Network>) {
    let (files, server) = (&saved.files, ServerFolder::new(saved.files.folder(), Some(file)));
    if let Ok(names) = saved.chosen() {
        server.record_settings(&names);
    }
    table(files, file).record(&server);
    if let Some(network) = network {
        // An operator's own variables may be secrets.
        let mut network = network.clone();
        network.other_variables.retain(|name, _| name == nym_node::directory::CONTRACT_VARIABLE);
        server.save_network(&network.to_env_text());
    }
}

/// Records the client database, which a gateway creates as it starts.
pub(super) fn record_clients(data: &Path, file: &Path) {
    ServerFolder::new(data, Some(file)).record(&[(CLIENTS_FILE, data.join(CLIENTS_FILE).as_path())]);
}

/// Whether the client database is gone. That prevents no start.
pub(super) fn has_lost_clients(data: &Path) -> bool {
    ServerFolder::new(data, None).check_not_lost(CLIENTS_FILE, &data.join(CLIENTS_FILE), || false).is_err()
}

/// The stored settings, unless a file of them is lost.
pub(super) fn load(folder: &Path, file: &Path) -> anyhow::Result<Settings> {
    let data = data_folder(file)?;
    let server = ServerFolder::new(&data, Some(file));
    // A node may have had an empty file from its first start on.
    let has_run = || !usual_table(&data).paths(Rule::Volatile).is_empty();
    server.check_not_lost(CONFIG_FILE, file, || !file.exists() && has_run())?;
    server.check_not_lost(EXTRA_FILE, &extra_file(file), || false)?;
    ensure!(!matches!(file.try_exists(), Ok(false)), Missing::Node(folder.to_owned()));
    let settings = Settings::load(file, &data)?;
    if !settings.review.obstacles.is_empty() {
        bail!(SettingsError::Syntax { path: file.to_owned(), reason: settings.review.obstacles.join("; ") });
    }
    Ok(settings)
}

fn check_files(folder: &Path, file: &Path, settings: &Settings) -> anyhow::Result<()> {
    let files = &settings.files;
    let mut written = vec![files.folder().to_owned()];
    written.extend(table(files, file).paths(Rule::Written));
    written.retain(|path| settings.modes.entry || !path.ends_with(CLIENTS_FILE));
    check_access(folder, &written)?;

    let identity_file = files.path(IDENTITY_FILE);
    ensure!(!matches!(identity_file.try_exists(), Ok(false)), Missing::Identity(identity_file));
    identity(files)?;
    check_link_key(files)?;
    // An identity that was put into a new folder gets its Noise key at the first start.
    if files.path(LINK_FILE).exists() {
        NodeKeys::read(files)?;
    }
    description(files)?;
    Ok(())
}

fn check_settings(mut settings: Settings, choice: &NetworkArguments) -> anyhow::Result<()> {
    let network = choice.of(&settings)?;
    network.iter().for_each(|network| settings.follow(network));
    settings.adapt_modes();
    if let Err(error) = settings.exits().and_then(|_| settings.vpn()).and_then(|_| settings.vpn_options()) {
        // The network that a start names may have a policy.
        if network.is_some() || !error.is::<Missing>() {
            return Err(error);
        }
    }
    Accounts::of(&settings, None)?;
    if settings.modes.entry {
        check_gateway_files(&settings)?;
    }
    settings.config().map(drop)
}

fn check_gateway_files(settings: &Settings) -> anyhow::Result<()> {
    check_account(settings)?;
    Ok(Earnings::read(&settings.files.path(CLIENTS_FILE)).map(drop)?)
}

fn has_keys(data: &Path) -> bool {
    !usual_table(data).paths(Rule::Identifying).is_empty()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::fs;
    use std::os::unix::fs::{MetadataExt, chown};

    use super::*;
    use crate::commands::payment::{ADDRESS_FILE, MNEMONIC_FILE};

    #[test]
    fn only_a_client_database_that_the_node_has_had_is_lost() {
        let folder = tempfile::tempdir().unwrap();
        let (data, file) = (folder.path(), folder.path().join(CLIENTS_FILE));
        record_clients(data, &data.join(CONFIG_FILE));
        assert!(!has_lost_clients(data));
        fs::write(&file, "clients").unwrap();
        record_clients(data, &data.join(CONFIG_FILE));
        assert!(!has_lost_clients(data));
        fs::remove_file(&file).unwrap();
        assert!(has_lost_clients(data));
    }

    #[test]
    fn the_check_of_a_copy_returns_each_damaged_file_that_a_restore_can_keep() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().join("data");
        Settings::default().store(&folder.path().join(CONFIG_PATH)).unwrap();
        NodeKeys::load_or_create(&data, &mut rand::rngs::OsRng).unwrap();
        for name in [MNEMONIC_FILE, ADDRESS_FILE, CLIENTS_FILE, "x25519_sphinx_0"] {
            let file = data.join(name);
            for content in [b"damaged".as_slice(), &[0; 4096]] {
                fs::write(&file, content).unwrap();
                assert_eq!(check_copy(folder.path()).unwrap_err().file.as_ref(), Some(&file));
            }
            fs::remove_file(file).unwrap();
            check_copy(folder.path()).unwrap();
        }
    }

    #[test]
    fn each_damaged_file_is_named_and_root_sees_what_the_owner_cannot_read() {
        let folder = tempfile::tempdir().unwrap();
        let (folder, data) = (folder.path(), folder.path().join("data"));
        let file = folder.join("config/config.toml");
        Settings::default().store(&file).unwrap();
        NodeKeys::load_or_create(&data, &mut rand::rngs::OsRng).unwrap();
        check_start(folder, &file, &NetworkArguments::default()).unwrap();
        for name in [IDENTITY_FILE, LINK_FILE, MNEMONIC_FILE, CLIENTS_FILE, "description.toml", "x25519_sphinx_0"] {
            let (path, content) = (data.join(name), fs::read(data.join(name)));
            fs::write(&path, "damaged ".repeat(1024)).unwrap();
            let error = check_start(folder, &file, &NetworkArguments::default()).unwrap_err();
            assert!(format!("{error:#}").contains(name), "{name}: {error:#}");
            // The others have remedies of their own.
            assert_eq!(is_lost_or_damaged(&error), ![CLIENTS_FILE, "description.toml"].contains(&name), "{name}");
            content.map_or_else(|_| fs::remove_file(&path), |content| fs::write(&path, content)).unwrap();
        }

        // Only root can give a folder away.
        if folder.metadata().unwrap().uid() == 0 && chown(folder, Some(65534), Some(65534)).is_ok() {
            let found = nym_server::health::observe::files(folder).detail;
            assert!(found.contains("chown -RH 65534 "), "{found}");
            before_start(&data, &file, false, false).unwrap();
            assert_eq!(data.join(IDENTITY_FILE).metadata().unwrap().uid(), 65534);
        }
    }
}
