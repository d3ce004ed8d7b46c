//! The files of Sphinx keys (2.6). Ours are numbered by rotation. In a folder of upstream's, its two files hold copies, so that
//! its program can take over again.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_files::{failed, pem, wipe, write_private};
use nym_packets::SecretKey;
use zeroize::Zeroizing;

use super::PacketKey;
use crate::{NodeError, NodeFiles};

const TAG: &str = "X25519 SPHINX PRIVATE KEY";
const PREFIX: &str = "x25519_sphinx_";

pub(super) fn numbered(folder: &Path, rotation: u32) -> PathBuf {
    folder.join(format!("{PREFIX}{rotation}"))
}

/// The primary and the secondary file.
pub(super) fn of_upstream(node: &NodeFiles) -> Option<[PathBuf; 2]> {
    Some([node.of_upstream("x25519_sphinx_primary")?, node.path("x25519_sphinx_secondary")])
}

/// Upstream's come last: if one differs from ours for its rotation, upstream's program has run since and announced it.
pub(super) fn all(node: &NodeFiles) -> Result<Vec<PathBuf>, NodeError> {
    let (folder, mut files) = (node.folder(), Vec::new());
    for entry in fs::read_dir(folder).map_err(failed("list", folder))? {
        let entry = entry.map_err(failed("list", folder))?;
        let number = entry.file_name().to_str().and_then(|name| name.strip_prefix(PREFIX)?.parse::<u32>().ok());
        files.extend(number.map(|_| entry.path()));
    }
    files.extend(["secondary", "primary"].map(|name| node.path(&format!("{PREFIX}{name}"))));
    Ok(files)
}

/// The rotation and its key; `None` if there is no such file.
pub(super) fn read(path: &Path) -> Result<Option<(u32, SecretKey)>, NodeError> {
    let Some(text) = nym_files::read(path)? else { return Ok(None) };
    let key = pem::decode(TAG, &text).and_then(|content| {
        let parts = content.split_first_chunk().and_then(|(rotation, key)| {
            Some((u32::from_be_bytes(*rotation), SecretKey::from_bytes(key.try_into().ok()?)))
        });
        parts.ok_or_else(|| format!("it holds {} bytes, not 36", content.len()))
    });
    key.map(Some).map_err(|reason| NodeError::PacketKey { path: path.to_owned(), reason })
}

pub(super) fn encode(rotation: u32, secret: &SecretKey) -> Zeroizing<String> {
    pem::encode(TAG, &Zeroizing::new([&rotation.to_be_bytes(), secret.as_bytes().as_slice()].concat()))
}

/// Makes the first key upstream's primary one, and the next or else the previous one its secondary.
pub(super) fn copy_for_upstream(keys: &[Arc<PacketKey>], [primary, secondary]: &[PathBuf; 2]) -> Result<(), NodeError> {
    // First, because a key may so far be only in a file that is replaced below.
    for key in keys {
        key.file.iter().try_for_each(|file| store(file, key))?;
    }
    let Some(current) = keys.first() else { return Ok(()) };
    store(primary, current)?;
    let find = |rotation: Option<u32>| keys.iter().find(|key| Some(key.rotation) == rotation);
    match find(current.rotation.checked_add(1)).or_else(|| find(current.rotation.checked_sub(1))) {
        Some(other) => store(secondary, other),
        None => Ok(wipe(secondary)?),
    }
}

pub(super) fn holds(path: &Path, key: &PacketKey) -> bool {
    let is_same =
        |(rotation, secret): (u32, SecretKey)| rotation == key.rotation && secret.as_bytes() == key.secret.as_bytes();
    read(path).ok().flatten().is_some_and(is_same)
}

/// Replaces a file's key in one step, and then overwrites the earlier one on the disk.
fn store(path: &Path, key: &PacketKey) -> Result<(), NodeError> {
    if holds(path, key) {
        return Ok(());
    }
    // A link must stay one.
    let path = &path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let (earlier, text) = (fs::OpenOptions::new().write(true).open(path), encode(key.rotation, &key.secret));
    write_private(path, text.as_bytes())?;
    if let Ok(mut earlier) = earlier {
        earlier.write_all(&vec![0; 2 * text.len()]).and_then(|()| earlier.sync_all()).map_err(failed("wipe", path))?;
    }
    Ok(())
}
