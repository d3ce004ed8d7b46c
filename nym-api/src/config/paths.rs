//! Where a signer's files are. `config.toml` names them by absolute paths, which is how upstream's program and our earlier releases
//! need them. So the paths of a folder that was moved or copied are corrected when they are read.

use std::path::{Path, PathBuf};

use nym_files::{Kind, failed, folder_of, settings, write_private};
use nym_server::Location;
use nym_server::relative_paths::RelativePaths;
use toml::{Table, Value};
use zeroize::Zeroizing;

use super::{Config, ConfigError, Options};

/// The section that each of the [`storage_paths`] is in, with its earlier name.
const SECTIONS: [&[&str]; 8] = [BASE, BASE, BASE, &["node_status_api"], SIGNER, SIGNER, SIGNER, SIGNER];
const BASE: &[&str] = &["base"];
const SIGNER: &[&str] = &["ecash_signer", "coconut_signer"];

/// The files that `init` puts into `data`.
pub(crate) fn storage_paths(config: &mut Config) -> [&mut PathBuf; 8] {
    let [storage @ .., _env_file, _ticketbooks] = all_paths(config);
    storage
}

fn all_paths(config: &mut Config) -> [&mut PathBuf; 10] {
    let (base, signer) = (&mut config.base.storage_paths, &mut config.ecash_signer.storage_paths);
    [
        &mut base.persistent_cache_directory,
        &mut base.private_identity_key_file,
        &mut base.public_identity_key_file,
        &mut config.node_status_api.storage_paths.database_path,
        &mut signer.dkg_persistent_state_path,
        &mut signer.ecash_key_path,
        &mut signer.decryption_key_path,
        &mut signer.public_key_with_proof_path,
        &mut config.base.network_env_file,
        &mut config.network_monitor.ticketbooks,
    ]
}

/// Fills in the paths that `file` leaves out, makes relative ones absolute, and corrects those that name its folder's earlier place.
pub(super) fn resolve(config: &mut Config, file: &Path, written: &Table) {
    let Some(folder) = folder_with(file) else { return };
    let mut usual = Config::in_folder("", &folder);
    for ((path, usual), names) in storage_paths(config).into_iter().zip(storage_paths(&mut usual)).zip(SECTIONS) {
        // Without its section a path is the default instance's, where an earlier release may have put the file.
        let is_unused_default = !names.iter().any(|name| written.contains_key(*name)) && !folder_of(path).exists();
        if path.as_os_str().is_empty() || is_unused_default {
            *path = std::mem::take(usual);
        }
    }
    RelativePaths::resolve(&folder.join("data"), all_paths(config)).warn(file);
    follow_move(config, &folder);
    let database = &config.node_status_api.storage_paths.database_path;
    if Location::of(database, &folder.join("data")) == Location::Shared {
        tracing::warn!(
            "this signer uses the files in {}, of which its own folder has no current copy: do not delete them, or stop the \
             signer and copy them to {} first",
            folder_of(database).display(),
            folder.join("data").display()
        );
    }
}

/// Records where the relative paths in `file` and in the options of its `config` lead.
pub(crate) fn record_relative(file: &Path, config: &Config) {
    if let (Some(folder), Ok(mut written)) = (folder_with(file), settings::read::<Config>(file)) {
        RelativePaths::resolve(&folder.join("data"), all_paths(&mut written)).record();
    }
    if let Ok(mut options) = Options::read(config) {
        options.resolve_paths(config).record();
    }
}

/// Saves the corrected paths of a folder that was moved, and leaves the rest of the file as it is.
pub(crate) fn save_move(file: &Path) -> Result<(), ConfigError> {
    let Some(folder) = folder_with(file) else { return Ok(()) };
    let moves = follow_move(&mut settings::read::<Config>(file)?, &folder);
    if moves.is_empty() {
        return Ok(());
    }
    let mut text = Kind::Settings.read_text(file).map_err(failed("read", file))?;
    for (from, to) in &moves {
        let to = Value::String(to.to_string_lossy().into_owned()).to_string();
        for quote in ['"', '\''] {
            text = Zeroizing::new(text.replace(&format!("{quote}{}{quote}", from.display()), &to));
        }
    }
    // A link must stay one.
    write_private(&file.canonicalize().map_err(failed("read", file))?, text.as_bytes())?;
    tracing::info!("the folder has moved, so the paths in {} were corrected", file.display());
    Ok(())
}

fn folder_with(file: &Path) -> Option<PathBuf> {
    let file = std::path::absolute(file).ok().filter(|file| file.ends_with("config/config.toml"))?;
    file.ancestors().nth(2).map(Path::to_owned)
}

/// Returns each path that was changed, as it was and as it is.
fn follow_move(config: &mut Config, folder: &Path) -> Vec<(PathBuf, PathBuf)> {
    let data = folder.join("data");
    let witnesses = [
        &config.node_status_api.storage_paths.database_path,
        &config.base.storage_paths.private_identity_key_file,
        &config.ecash_signer.storage_paths.ecash_key_path,
    ];
    let moved = witnesses.into_iter().find(|path| Location::of(path, &data) == Location::Moved);
    let Some(former) = moved.and_then(|path| path.ancestors().nth(2)).map(Path::to_owned) else { return Vec::new() };
    let mut moves = Vec::new();
    let mut follow = |path: &mut PathBuf| {
        let Ok(rest) = path.strip_prefix(&former) else { return };
        let to = folder.join(rest);
        if rest.starts_with("data") || to.exists() {
            moves.push((std::mem::replace(path, to.clone()), to));
        }
    };
    for path in all_paths(config) {
        follow(path);
    }
    moves
}
