//! The node's keys and their files (5.6).

mod services;

use std::fs;
use std::path::Path;

use ed25519_dalek::SigningKey;
use nym_files::{ED25519, KeyKind, X25519, create_private, write_public};
use nym_packets::SecretKey;
use rand::rngs::OsRng;
use rand::{CryptoRng, RngCore};
pub(crate) use services::{ServiceKeys, WIREGUARD};
use zeroize::Zeroizing;

use crate::packet_keys::PacketKeys;
use crate::{ExitAddresses, NodeError, NodeFiles};

const IDENTITY_FILE: &str = "ed25519_identity";
const LINK_FILE: &str = "x25519_noise";

/// Who a node is, and what it unwraps packets with.
#[derive(Debug)]
pub struct NodeKeys {
    pub(crate) identity: SigningKey,
    /// For encrypted links (2.2).
    pub(crate) link: SecretKey,
    pub(crate) packet_keys: PacketKeys,
    pub(crate) services: ServiceKeys,
}

impl NodeKeys {
    /// New keys, which end with the node.
    pub fn generate(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let mut seed = Zeroizing::new([0; 32]);
        rng.fill_bytes(&mut *seed);
        Self::of(SigningKey::from_bytes(&seed))
    }

    /// The keys of a node that has an identity already.
    pub fn of(identity: SigningKey) -> Self {
        let services = ServiceKeys::derived(identity.clone());
        Self { identity, link: SecretKey::generate(&mut OsRng), packet_keys: PacketKeys::default(), services }
    }

    /// The public key for links to the node.
    pub fn link_key(&self) -> [u8; 32] {
        self.link.public_key().to_bytes()
    }

    /// Where the node's exits are reached if it runs them. Their keys follow from its identity, unless upstream's program
    /// has left some in files.
    pub fn exit_addresses(&self) -> ExitAddresses {
        ExitAddresses::with(&self.services)
    }

    /// The public key of its VPN, if it runs one.
    pub fn wireguard_key(&self) -> [u8; 32] {
        nym_exits::tunnels::PublicKey::from(&crate::vpn::wireguard_secret(&self.services)).to_bytes()
    }

    /// The keys of a folder; those that are missing are made.
    ///
    /// # Errors
    /// Files that cannot be read or written, files that hold something else, and a folder in a newer format.
    pub fn load_or_create(folder: &Path, rng: &mut (impl RngCore + CryptoRng)) -> Result<Self, NodeError> {
        Self::open(&NodeFiles::new(folder), rng)
    }

    /// The same for files that may lie elsewhere.
    ///
    /// # Errors
    /// As [`Self::load_or_create`], and a key that is named and missing.
    pub fn open(files: &NodeFiles, rng: &mut (impl RngCore + CryptoRng)) -> Result<Self, NodeError> {
        let folder = files.folder();
        crate::FOLDER_FORMAT.check(folder)?;
        fs::create_dir_all(folder).map_err(nym_files::failed("create", folder))?;
        for (name, kind) in [(IDENTITY_FILE, ED25519), (LINK_FILE, X25519)] {
            if !files.is_named(name) && !files.path(name).exists() {
                // Any 32 bytes are a secret of both kinds.
                let mut secret = Zeroizing::new([0; 32]);
                rng.fill_bytes(&mut *secret);
                create_private(&files.path(name), kind.private_pem(&secret).as_bytes())?;
            }
        }
        let keys = Self::read(files)?;
        publish(&files.path(&format!("{IDENTITY_FILE}.pub")), ED25519, keys.identity.verifying_key().as_bytes())?;
        publish(&files.path(&format!("{LINK_FILE}.pub")), X25519, &keys.link_key())?;
        Ok(keys)
    }

    /// The keys that are there. Writes nothing.
    ///
    /// # Errors
    /// Files that are missing, cannot be read or hold something else.
    pub fn read(files: &NodeFiles) -> Result<Self, NodeError> {
        let identity = SigningKey::from_bytes(&*ED25519.read_private(&files.path(IDENTITY_FILE))?);
        let link = SecretKey::from_bytes(*X25519.read_private(&files.path(LINK_FILE))?);
        let services = ServiceKeys::read(identity.clone(), files)?;
        Ok(Self { identity, link, packet_keys: PacketKeys::load(files)?, services })
    }

    /// Erases a stopped node's Sphinx keys, damaged ones too. Its next start generates new ones.
    ///
    /// # Errors
    /// A file that cannot be erased.
    pub fn erase_packet_keys(files: &NodeFiles) -> Result<(), NodeError> {
        PacketKeys::erase(files)
    }

    /// The public packet keys, each with the rotation that it serves, the current one first.
    pub fn packet_keys(&self) -> Vec<(u32, [u8; 32])> {
        self.packet_keys.all().iter().map(|key| (key.rotation, key.secret.public_key().to_bytes())).collect()
    }
}

/// Compares secrets, in a time that does not tell how much of it was right.
pub(crate) fn is_same(given: &[u8], expected: &[u8]) -> bool {
    let difference = given.iter().zip(expected).fold(0, |difference, (one, other)| difference | (one ^ other));
    given.len() == expected.len() && difference == 0
}

/// Writes a public key, unless it is there already.
fn publish(file: &Path, kind: KeyKind, key: &[u8; 32]) -> Result<(), NodeError> {
    if !kind.read_public(file).is_ok_and(|known| known == *key) {
        write_public(file, kind.public_pem(key).as_bytes())?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn a_node_is_the_same_after_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let load = || {
            let keys = NodeKeys::load_or_create(folder.path(), &mut OsRng).unwrap();
            (keys.identity, keys.link.public_key())
        };
        let first = load();
        let [kept, damaged] = [IDENTITY_FILE, LINK_FILE].map(|name| folder.path().join(name).with_extension("pub"));
        let pem = fs::read(&damaged).unwrap();
        fs::write(&damaged, "").unwrap();
        fs::File::open(&kept).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(load(), first);
        assert_eq!(fs::metadata(kept).unwrap().modified().unwrap(), std::time::UNIX_EPOCH);
        assert_eq!(fs::read(damaged).unwrap(), pem);
    }
}
