//! The keys of upstream's `config.toml` that are none of our settings: where its files are, and what cannot be honoured (5.6).

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use nym_files::settings::Unknown;
use nym_files::shorten;
use nym_node::NodeFiles;
use nym_server::Location;
use toml::{Table, Value};

use super::identity::IDENTITY_FILE;

/// Keys that name a file which this node uses, with its usual name.
const FILES: [(&str, &str); 19] = [
    ("storage_paths.description", "description.toml"),
    ("storage_paths.keys.private_ed25519_identity_key_file", "ed25519_identity"),
    ("storage_paths.keys.public_ed25519_identity_key_file", "ed25519_identity.pub"),
    ("storage_paths.keys.primary_x25519_sphinx_key_file", "x25519_sphinx_primary"),
    ("storage_paths.keys.secondary_x25519_sphinx_key_file", "x25519_sphinx_secondary"),
    ("storage_paths.keys.private_x25519_noise_key_file", "x25519_noise"),
    ("storage_paths.keys.public_x25519_noise_key_file", "x25519_noise.pub"),
    ("storage_paths.keys.private_x25519_lp_key_file", "x25519_lp"),
    ("storage_paths.keys.private_mlkem768_lp_key_file", "mlkem768"),
    ("wireguard.storage_paths.private_diffie_hellman_key_file", "x25519_wg_dh"),
    ("gateway_tasks.storage_paths.clients_storage", "clients.sqlite"),
    ("gateway_tasks.storage_paths.cosmos_mnemonic", "cosmos_mnemonic"),
    ("storage_paths.cosmos_mnemonic", "cosmos_mnemonic"),
    ("service_providers.storage_paths.network_requester.private_ed25519_identity_key_file", "ed25519_nr_identity"),
    ("service_providers.storage_paths.network_requester.private_x25519_diffie_hellman_key_file", "x25519_nr_dh"),
    ("service_providers.storage_paths.ip_packet_router.private_ed25519_identity_key_file", "ed25519_ipr_identity"),
    ("service_providers.storage_paths.ip_packet_router.private_x25519_diffie_hellman_key_file", "x25519_ipr_dh"),
    ("service_providers.storage_paths.authenticator.private_ed25519_identity_key_file", "ed25519_auth_identity"),
    ("service_providers.storage_paths.authenticator.private_x25519_diffie_hellman_key_file", "x25519_auth_dh"),
];
/// Those of the files that a configuration need not name. Release 1.47 has no authenticator.
const OPTIONAL_FILES: [&str; 4] = ["description.toml", "clients.sqlite", "ed25519_auth_identity", "x25519_auth_dh"];
const BRIDGE_KEY: &str = "gateway_tasks.storage_paths.bridge_client_params";
/// Endings of keys that name a file which this node does not need and leaves alone.
const UNNEEDED_FILES: [&str; 6] = [
    "clients_storage",
    "stats_storage",
    "ack_key_file",
    "reply_surb_database",
    "gateway_registrations",
    "mceliece_lp_key_file",
];
/// Keys whose usual value says what this node does anyway. For another value: whether it stops the start, and why.
const FIXED: [(&str, &str, bool, &str); 12] = [
    ("wireguard.private_ipv4", "10.1.0.1", false, TUNNEL),
    ("wireguard.private_ipv6", "fc01::1", false, TUNNEL),
    ("wireguard.private_network_prefix_v4", "16", false, TUNNEL),
    ("wireguard.private_network_prefix_v6", "112", false, TUNNEL),
    ("wireguard.announced_metadata_port", "51830", false, TUNNEL),
    ("lp.announce_data_port", "0", false, "nothing uses that port"),
    ("gateway_tasks.upgrade_mode.enabled", "false", false, "clients need tickets also while the chain is upgraded"),
    ("lp.debug.use_mock_ecash", "false", true, "for a VPN without tickets, pass --wireguard-free"),
    ("gateway_tasks.debug.zk_nym_tickets.revocation_bandwidth_penalty", "10", true, "the penalty is always 10"),
    (
        "gateway_tasks.debug.zk_nym_tickets.minimum_api_quorum",
        "0.7",
        true,
        "the key's threshold of signers confirms a ticket",
    ),
    ("service_providers.network_requester.debug.enabled", "true", true, EXITS),
    ("service_providers.ip_packet_router.debug.enabled", "true", true, EXITS),
];
/// Keys of our section `mixnet` that upstream's later releases have in their section `nyx`.
pub(super) const CHAIN_KEYS: [&str; 2] = ["nyxd_urls", "nyxd_fallback_urls"];
/// Words in the names of keys that can restrict exits or access, or concern secrets or money.
const GUARDED_WORDS: &str = "access allow allowed auth block blocked deny enforce exit fee key keys mnemonic modes \
     passphrase password payee policy providers proxy reject require secret token";
const TUNNEL: &str = "tunnels always use 10.1.0.1/16, fc01::1/112 and port 51830";
const EXITS: &str = "choose the exits with --exits";
/// Characters of a key that are shown.
const LONGEST_KEY: usize = 300;

/// What a configuration has beyond our settings.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Review {
    /// Upstream's program has written it, and refuses keys that it does not know.
    pub(super) is_upstream: bool,
    /// Settings about exits, access, keys or money that cannot be honoured.
    pub(super) obstacles: Vec<String>,
    pub(super) warnings: Vec<String>,
    /// The attestation URL and the attester's key.
    pub(super) upgrade_mode: Option<(String, String)>,
    /// The parameters of the bridge in front of it.
    pub(super) bridge_file: Option<PathBuf>,
    /// Unknown keys that seem to name a secret's file.
    unknown_secrets: Vec<String>,
}

impl Review {
    /// Goes through the `unknown` keys of the file with this content, and puts those that name files into `files`.
    pub(super) fn of(written: &Table, unknown: &[Unknown], files: &mut NodeFiles) -> Self {
        let text = |key: &str| Some(lookup(written, key)?.as_str()?.to_owned());
        let attester = text("gateway_tasks.upgrade_mode.attester_public_key");
        let mut review = Self {
            is_upstream: written.contains_key("storage_paths"),
            upgrade_mode: text("gateway_tasks.upgrade_mode.attestation_url").zip(attester),
            ..Self::default()
        };
        // The end of the data folder's path when upstream's program made it.
        let home = Path::new(&text("id").unwrap_or_default()).join("data");
        for key in unknown {
            match lookup(written, &key.name).filter(|_| review.is_upstream) {
                Some(value) => leaves(&key.name, value, &mut |name, value| review.judge(name, value, &home, files)),
                None => review.warnings.push(key.to_string()),
            }
        }
        // A secret of something that this node lacks does no harm. But one that it needs may have moved there.
        let is_named = |file: &str| FILES.iter().any(|(key, usual)| *usual == file && lookup(written, key).is_some());
        let unnamed = usual_names().find(|file| !OPTIONAL_FILES.contains(file) && !is_named(file));
        for key in std::mem::take(&mut review.unknown_secrets) {
            match unnamed {
                Some(file) => review.obstacles.push(format!(
                    "{key} is unknown to this release, and no known key names the file {file}: upgrade this program, or \
                     if the folder is older than upstream's nym-node {}, let that update it",
                    nym_node::COMPATIBLE_RELEASE
                )),
                None => review.warnings.push(format!("{key} has no effect: this node needs no such file")),
            }
        }
        review
    }

    fn judge(&mut self, key: &str, value: &Value, home: &Path, files: &mut NodeFiles) {
        let (last, shown) = (key.rsplit('.').next().unwrap_or(key), shorten(key, LONGEST_KEY));
        let is_path = key.contains("storage_paths.");
        if let Some((_, usual)) = FILES.iter().find(|(known, _)| *known == key) {
            match value.as_str().filter(|path| !path.is_empty()) {
                Some(path) => files.set(usual, self.locate(Path::new(path), usual, home, files.folder())),
                None => self.obstacles.push(format!("{key} must be the path of a file")),
            }
        } else if let Some((_, usual, stops, reason)) = FIXED.iter().find(|(known, ..)| *known == key) {
            match (plain(value) == *usual, stops) {
                (true, _) => {}
                (false, true) => self.obstacles.push(format!("{key} cannot be honoured, so remove it: {reason}")),
                (false, false) => self.warnings.push(format!("{key} has no effect: {reason}")),
            }
        } else if key == BRIDGE_KEY {
            self.bridge_file = value.as_str().filter(|path| !path.is_empty()).map(PathBuf::from);
        } else if ["id", "lp.data_bind_address", "nyx.nyxd_websocket_url"].contains(&key)
            || key.strip_prefix("nyx.").is_some_and(|key| CHAIN_KEYS.contains(&key))
            || key.starts_with("gateway_tasks.upgrade_mode.attest")
            || is_path && (last.starts_with("public_") || UNNEEDED_FILES.iter().any(|end| last.ends_with(end)))
        {
            // Nothing is lost without these.
        } else if is_path && (last.contains("key") || last.contains("mnemonic")) {
            self.unknown_secrets.push(shown.into_owned());
        } else if is_guarded(if is_path { last } else { key }) && !["", "[]"].contains(&plain(value).as_str()) {
            self.obstacles.push(format!(
                "{shown} is unknown to this release, and may concern exits, access, keys or money: upgrade this \
                 program, or comment it out"
            ));
        } else if last == "current_bloomfilters_directory" {
            self.warnings.push(format!("{shown} has no effect: this node keeps its own replay filter"));
        } else {
            self.warnings.push(format!("{shown} has no effect: this node has no such setting"));
        }
    }

    /// The paths in a folder that was moved, copied or restored still lead to its earlier place.
    fn locate(&mut self, named: &Path, usual: &str, home: &Path, data: &Path) -> PathBuf {
        let (Some(former), Some(name)) = (named.parent(), named.file_name()) else { return named.to_owned() };
        let is_gone = |path: &Path| matches!(path.try_exists(), Ok(false));
        let has_moved = (former.ends_with(home) && is_gone(former))
            || Location::of(&former.join(IDENTITY_FILE), data) == Location::Moved;
        let name = if has_moved {
            name
        } else if is_gone(named) && data.join(usual).exists() {
            // A backup has every file under its usual name.
            std::ffi::OsStr::new(usual)
        } else {
            return named.to_owned();
        };
        let warning = format!("the files that were in {} are taken from {}", former.display(), data.display());
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
        data.join(name)
    }
}

/// The usual names of the files that a configuration can put elsewhere.
pub(super) fn usual_names() -> impl Iterator<Item = &'static str> {
    BTreeSet::from(FILES.map(|(_, name)| name)).into_iter()
}

/// The keys that name a file which this node uses.
pub(super) fn path_keys() -> impl Iterator<Item = &'static str> {
    FILES.into_iter().map(|(key, _)| key).chain([BRIDGE_KEY])
}

/// The value of a key that is written with its sections.
pub(super) fn lookup<'t>(table: &'t Table, key: &str) -> Option<&'t Value> {
    let mut parts = key.split('.');
    let first = table.get(parts.next()?)?;
    parts.try_fold(first, |value, part| value.get(part))
}

/// Visits every key below `name` that is no section.
pub(super) fn leaves(name: &str, value: &Value, visit: &mut dyn FnMut(&str, &Value)) {
    match value {
        Value::Table(table) => table.iter().for_each(|(key, value)| leaves(&format!("{name}.{key}"), value, visit)),
        _ => visit(name, value),
    }
}

/// Whether the node must not run without knowing what this key means. Upstream keeps its tuning in `debug` sections.
fn is_guarded(key: &str) -> bool {
    let has = |wanted: &str| key.split(['.', '_']).any(|word| word == wanted);
    !has("debug") && GUARDED_WORDS.split(' ').any(has)
}

/// Without quotes, and without a fraction of zero.
fn plain(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Float(number) => number.to_string(),
        other => other.to_string(),
    }
}
