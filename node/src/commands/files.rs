//! The table of a node's files.

use std::path::Path;

use nym_files::folder_of;
use nym_node::NodeFiles;
use nym_server::Rule::{Database, Identifying, Kept, Pinned, Recorded, Saved, Volatile, Written};
use nym_server::{INVENTORY_FILE, NETWORK_FILE, Rules, SETTINGS_FILE, Table};

use super::identity::IDENTITY_FILE;
use super::payment::{ADDRESS_FILE, MNEMONIC_FILE};
use super::settings::extra_file;
use super::start_checks::{CLIENTS_FILE, LOCK_FILE};
use super::upstream;

/// The configuration, relative to the node's folder.
pub(super) const CONFIG_PATH: &str = "config/config.toml";
pub(super) const CONFIG_FILE: &str = "config.toml";
pub(super) const EXTRA_FILE: &str = "config.extra.toml";
pub(super) const LINK_FILE: &str = "x25519_noise";

const CONFIG: [(&str, Rules); 3] =
    [(CONFIG_FILE, &[Saved, Recorded]), (EXTRA_FILE, &[Saved, Recorded]), ("config.inventory", &[Saved])];

const DATA: [(&str, Rules); 27] = [
    (IDENTITY_FILE, &[Saved, Recorded, Identifying]),
    (LINK_FILE, &[Saved, Recorded, Identifying]),
    // The account may be younger than the backup.
    (MNEMONIC_FILE, &[Saved, Kept, Recorded]),
    (ADDRESS_FILE, &[Saved, Kept]),
    ("cosmos_mnemonic.replaced", &[Saved]),
    (CLIENTS_FILE, &[Saved, Kept, Recorded, Written, Identifying]),
    ("clients.earnings.json", &[Saved, Identifying]),
    // Upstream's program has written these.
    ("clients.sqlite", &[Saved, Database, Identifying]),
    ("x25519_sphinx_primary", &[Saved, Identifying]),
    ("x25519_sphinx_secondary", &[Saved, Identifying]),
    // With an incomplete journal, a Sphinx key would let packets be replayed.
    ("x25519_sphinx_*", &[Saved, Volatile, Kept, Identifying]),
    ("seen_packets_*", &[Saved, Volatile, Kept, Written]),
    // The public keys, and the keys of an upstream node's services.
    ("ed25519_*", &[Saved, Identifying]),
    ("x25519_*", &[Saved, Identifying]),
    ("description.toml", &[Saved]),
    ("node.version", &[Saved]),
    ("announced_version", &[Saved]),
    ("detected_ips.json", &[Saved]),
    ("endpoints.json", &[Saved]),
    ("exit_policy.json", &[Saved]),
    (nym_server::relative_paths::FILE, &[Saved]),
    ("topology.json", &[Saved]),
    ("topology.trust.json", &[Saved]),
    (INVENTORY_FILE, &[Saved]),
    (SETTINGS_FILE, &[Saved]),
    (NETWORK_FILE, &[Saved, Kept]),
    (LOCK_FILE, &[Pinned, Written]),
];

/// The files of the node whose configuration is `file`. An operator's own files, such as an exit policy, are saved too.
pub(super) fn table(files: &NodeFiles, file: &Path) -> Table {
    // The folder of a file that --config-file names may hold anything, so the table does not list it.
    let config = if file.ends_with(CONFIG_PATH) { folder_of(file) } else { Path::new("") };
    let mut table = Table::new(&[Saved]).with_part("data", files.folder(), &DATA).with_part("config", config, &CONFIG);
    table.place("config", CONFIG_FILE, file);
    table.place("config", EXTRA_FILE, &extra_file(file));
    // An upstream node's configuration can put its keys elsewhere.
    for name in upstream::usual_names() {
        table.place("data", name, &files.path(name));
    }
    table
}

/// The same for a node with all files in their usual places in `data`.
pub(super) fn usual_table(data: &Path) -> Table {
    table(&NodeFiles::new(data), &folder_of(data).join(CONFIG_PATH))
}
