//! Secret shares as PEM files (`docs/protocol/nym-api.md` §1.3): `u64 BE epoch ‖ secret key`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use nym_ecash::SecretKeyAuth;
use nym_files::{failed, pem, wipe, write_private};
use zeroize::Zeroizing;

use super::KeyError;

const LABEL: &str = "ECASH KEY WITH EPOCH";
/// The tag of upstream's shares from before ticketbooks. They sign nothing any more.
const OBSOLETE_LABEL: &str = "COCONUT KEY WITH EPOCH";
const ARCHIVED: &str = ".archived";

/// All secrets at and beside `key_file`, by epoch. Of two for one epoch the one at `key_file` counts.
pub(super) fn load_secrets(key_file: &Path) -> Result<BTreeMap<u64, SecretKeyAuth>, KeyError> {
    let mut files = secret_files(key_file)?;
    files.sort_by_key(|path| path == key_file);
    let mut secrets = BTreeMap::new();
    for path in files {
        let (epoch_id, secret) = read(&path)?;
        if let Some(other) = secrets.insert(epoch_id, secret)
            && secrets.get(&epoch_id) != Some(&other)
        {
            let kept = path.display();
            tracing::warn!(
                epoch_id,
                "there are two shares of this epoch: {kept} is used; move it away to use the other"
            );
        }
    }
    Ok(secrets)
}

/// Stores at `to` the secrets at and beside `from` that are of later epochs than any there. Damaged ones are left out.
pub(crate) fn copy_newer_secrets(from: &Path, to: &Path) -> Result<(), KeyError> {
    let latest = load_secrets(to)?.into_keys().next_back();
    let mut files = secret_files(from)?;
    files.sort_by_key(|path| path == from);
    let secrets: BTreeMap<_, _> = files.iter().filter_map(|path| read(path).ok()).collect();
    let mut newer = secrets.iter().filter(|(epoch_id, _)| Some(**epoch_id) > latest);
    newer.try_for_each(|(epoch_id, secret)| store_secret(to, *epoch_id, secret))
}

/// Wipes the secret of an epoch, wherever it is kept.
pub(super) fn wipe_secret(key_file: &Path, epoch_id: u64) -> Result<(), KeyError> {
    for path in secret_files(key_file)? {
        if read(&path)?.0 == epoch_id {
            wipe(&path)?;
        }
    }
    Ok(())
}

/// `key_file` and superseded ones beside it.
fn secret_files(key_file: &Path) -> Result<Vec<PathBuf>, KeyError> {
    let mut files = Vec::new();
    let (Some(folder), Some(name)) = (key_file.parent(), key_file.file_name().and_then(|name| name.to_str())) else {
        return Ok(files);
    };
    let entries = match std::fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(files),
        Err(error) => return Err(failed("list", folder)(error).into()),
    };
    for entry in entries.flatten() {
        let file_name = entry.file_name();
        let Some(file_name) = file_name.to_str() else { continue };
        let archived = file_name.starts_with("epoch-") && file_name.ends_with(&format!("-{name}{ARCHIVED}"));
        if archived && is_obsolete(&entry.path()) {
            tracing::warn!("{} is a share of an obsolete kind, and is not used", entry.path().display());
        } else if file_name == name || archived {
            files.push(entry.path());
        }
    }
    Ok(files)
}

fn is_obsolete(path: &Path) -> bool {
    nym_files::Kind::Key.read_bytes(path).is_ok_and(|text| pem::decode(OBSOLETE_LABEL, &text).is_ok())
}

/// Writes `key_file`; another key in its place is renamed first. A second key of one epoch belongs to another chain, asked by
/// mistake: the first may still be needed.
pub(super) fn store_secret(key_file: &Path, epoch_id: u64, secret: &SecretKeyAuth) -> Result<(), KeyError> {
    if key_file.exists() {
        let (superseded, held) = read(key_file)?;
        if superseded != epoch_id || held != *secret {
            let archive = archive_of(key_file, superseded);
            std::fs::rename(key_file, &archive).map_err(failed("archive the superseded key to", &archive))?;
        }
    }
    let mut bytes = Zeroizing::new(epoch_id.to_be_bytes().to_vec());
    bytes.extend(Zeroizing::new(secret.to_bytes()).iter());
    Ok(write_private(key_file, pem::encode(LABEL, &bytes).as_bytes())?)
}

/// A place that is free.
fn archive_of(key_file: &Path, epoch_id: u64) -> PathBuf {
    let name = key_file.file_name().and_then(|name| name.to_str()).unwrap_or("key.pem");
    let place = |counted: String| key_file.with_file_name(format!("epoch-{epoch_id}{counted}-{name}{ARCHIVED}"));
    let others = (2..).map(|count| format!("-{count}"));
    let mut places = std::iter::once(String::new()).chain(others).map(place);
    places.find(|place| !place.exists()).expect("some number is free")
}

fn read(path: &Path) -> Result<(u64, SecretKeyAuth), KeyError> {
    let damaged = |reason: String| KeyError::Damaged { path: path.to_owned(), reason };
    let text = nym_files::Kind::Key.read_bytes(path).map_err(failed("read", path))?;
    let bytes = pem::decode(LABEL, &text).map_err(damaged)?;
    let (epoch, key) = bytes.split_first_chunk::<8>().ok_or_else(|| damaged("the file is truncated".into()))?;
    let key = SecretKeyAuth::from_bytes(key).map_err(|error| damaged(error.to_string()))?;
    Ok((u64::from_be_bytes(*epoch), key))
}
