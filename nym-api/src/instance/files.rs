//! The table of a signer's files, and what a start checks in them.

use std::path::{Path, PathBuf};

use nym_files::folder_of;
use nym_server::Rule::{Database, Kept, Pinned, Recorded, Saved, Written};
use nym_server::{INVENTORY_FILE, NETWORK_FILE, Rules, SPARE_FILE, ServerFolder, Table};

use super::config_file;
use crate::config::{Config, ConfigError, Options};
use crate::keys::Generations;
use crate::node::{OWN_NODE_FILE, TRUST_FILE};

/// Our database and the stamp of its import, in a folder whose configured database is upstream's.
const OWN_DATABASE: &str = "signer.sqlite";
pub(super) const IMPORT_STAMP: &str = "signer.imported";
pub(super) const HISTORY_DATABASE: &str = "history.sqlite";
const OPTIONS_FILE: &str = "options.toml";

const CONFIG: [(&str, Rules); 3] =
    [("config.toml", &[Saved, Recorded]), ("nym-api-config.version", &[Saved]), ("config.inventory", &[])];

/// The files beside the database whose names are fixed.
const DATA: [(&str, Rules); 14] = [
    ("upstream_quorum", &[Saved]),
    (nym_server::relative_paths::FILE, &[Saved]),
    ("nym-api.version", &[Saved]),
    (INVENTORY_FILE, &[Saved]),
    (OWN_NODE_FILE, &[Saved]),
    (TRUST_FILE, &[Saved]),
    (IMPORT_STAMP, &[Saved]),
    // The backups of earlier releases lack these.
    (NETWORK_FILE, &[Saved, Kept]),
    (HISTORY_DATABASE, &[Saved, Kept, Database]),
    ("scores", &[Saved, Kept]),
    ("epochs", &[Saved, Kept]),
    // With an old copy of these, a signer would pay twice.
    ("monitor_*", &[Kept]),
    ("validator_rewards.json*", &[Kept]),
    (SPARE_FILE, &[Pinned]),
];

/// The files of the signer with this configuration. Without its `folder`, the table does not know where `config.toml` is.
pub fn table(folder: Option<&Path>, config: &Config) -> Table {
    let (base, signer) = (&config.base.storage_paths, &config.ecash_signer.storage_paths);
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let copies = |path: &Path, pattern: &str| {
        path.with_file_name(pattern.replace("NAME", &path.file_name().unwrap_or_default().to_string_lossy()))
    };
    let [options, history, monitor_tickets, share_backup] = Options::files(config);
    let named: [(PathBuf, Rules); 17] = [
        (options, &[Saved, Recorded]),
        (history, &[Saved]),
        (monitor_tickets, &[Saved]),
        (share_backup, &[Saved]),
        (database(config).with_extension("lock"), &[Pinned, Written]),
        (own_database(config), &[Saved, Database, Written]),
        (database(config).to_owned(), &[Saved, Database]),
        (base.private_identity_key_file.clone(), &[Saved, Recorded]),
        (copies(&base.private_identity_key_file, "NAME.*.replaced"), &[]),
        (base.public_identity_key_file.clone(), &[Saved]),
        // The share in service and the archived ones.
        (copies(&signer.ecash_key_path, "*NAME*"), &[Saved]),
        (config.dkg_folder(), &[Saved]),
        (base.persistent_cache_directory.clone(), &[Saved]),
        // Only upstream's program uses these three.
        (signer.dkg_persistent_state_path.clone(), &[]),
        (signer.decryption_key_path.clone(), &[]),
        (signer.public_key_with_proof_path.clone(), &[]),
        (config.network_monitor.ticketbooks.clone(), &[Kept, Database]),
    ];
    let named =
        named.into_iter().filter(|(path, _)| path.file_name().is_some()).map(|(path, rules)| (absolute(&path), rules));
    let rows: Vec<_> = named.chain(DATA.map(|(name, rules)| (name.into(), rules))).collect();
    let settings = folder.map(|folder| absolute(&folder.join("config"))).unwrap_or_default();
    Table::new(&[])
        .with_part("data", &absolute(folder_of(database(config))), &rows)
        .with_part("config", &settings, &CONFIG)
}

/// Checks the options' file, the key shares and the database, as a start and a restore do. It changes nothing.
pub fn check_data(folder: &Path, config: &Config) -> anyhow::Result<()> {
    let options = server_folder(folder, config).check_not_lost(OPTIONS_FILE, &Options::file(config), || false);
    options.map_err(ConfigError::File)?;
    Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &config.generations_file())?;
    Ok(table(Some(folder), config).check_databases()?)
}

/// The records of a signer's folder.
pub fn server_folder(folder: &Path, config: &Config) -> ServerFolder {
    ServerFolder::new(folder_of(database(config)), Some(config_file(folder).as_path()))
}

/// The database that the signer writes to. Once upstream's is imported, that is only read.
pub fn own_database(config: &Config) -> PathBuf {
    let imported = Some(database(config).with_file_name(OWN_DATABASE)).filter(|file| file.exists());
    imported.unwrap_or_else(|| database(config).to_owned())
}

/// The database that the configuration names.
pub fn database(config: &Config) -> &Path {
    &config.node_status_api.storage_paths.database_path
}
