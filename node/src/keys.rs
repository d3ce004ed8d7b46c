//! The node's keys and their files (5.6).

use std::fs;
use std::path::Path;

use ed25519_dalek::SigningKey;
use nym_keyfiles::{ED25519, KeyKind, X25519, create_private, write_public};
use nym_packets::SecretKey;
use rand::rngs::OsRng;
use rand::{CryptoRng, RngCore};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::packet_keys::PacketKeys;
use crate::{ExitAddresses, NodeError};

const IDENTITY_FILE: &str = "ed25519_identity";
const LINK_FILE: &str = "x25519_noise";

/// Who a node is, and what it unwraps packets with.
#[derive(Debug)]
pub struct NodeKeys {
    pub(crate) identity: SigningKey,
    /// For encrypted links (2.2).
    pub(crate) link: SecretKey,
    pub(crate) packet_keys: PacketKeys,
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
        Self { identity, link: SecretKey::generate(&mut OsRng), packet_keys: PacketKeys::default() }
    }

    /// The public key for links to the node.
    pub fn link_key(&self) -> [u8; 32] {
        self.link.public_key().to_bytes()
    }

    /// Where the node's exits are reached if it runs them. Their keys follow from its identity.
    pub fn exit_addresses(&self) -> ExitAddresses {
        ExitAddresses::of(&self.identity)
    }

    /// The public key of its VPN, if it runs one.
    pub fn wireguard_key(&self) -> [u8; 32] {
        nym_tunnels::PublicKey::from(&crate::vpn::wireguard_secret(&self.identity)).to_bytes()
    }

    /// The keys of a folder; those that are missing are made.
    ///
    /// # Errors
    /// Files that cannot be read or written, files that hold something else, and a folder in a newer format.
    pub fn load_or_create(folder: &Path, rng: &mut (impl RngCore + CryptoRng)) -> Result<Self, NodeError> {
        crate::FOLDER_FORMAT.check(folder)?;
        fs::create_dir_all(folder).map_err(nym_keyfiles::failed("create", folder))?;
        let (identity_file, link_file) = (folder.join(IDENTITY_FILE), folder.join(LINK_FILE));
        let identity = SigningKey::from_bytes(&*secret(&identity_file, ED25519, rng)?);
        publish(&identity_file, &ED25519.public_pem(identity.verifying_key().as_bytes()))?;
        let link = SecretKey::from_bytes(*secret(&link_file, X25519, rng)?);
        publish(&link_file, &X25519.public_pem(&link.public_key().to_bytes()))?;
        Ok(Self { identity, link, packet_keys: PacketKeys::load(folder)? })
    }

    /// The public packet keys, each with the rotation that it serves, the current one first.
    pub fn packet_keys(&self) -> Vec<(u32, [u8; 32])> {
        self.packet_keys.all().iter().map(|key| (key.rotation, key.secret.public_key().to_bytes())).collect()
    }
}

/// A secret that follows from a node's identity, so that there is no further file to keep. It is made of the seed, which even the
/// discrete logarithm of the public key does not give away.
pub(crate) fn derive(identity: &SigningKey, purpose: &str) -> Zeroizing<[u8; 32]> {
    Zeroizing::new(
        Sha256::new_with_prefix(format!("nym-node {purpose}")).chain_update(identity.as_bytes()).finalize().into(),
    )
}

/// Compares secrets, in a time that does not tell how much of it was right.
pub(crate) fn is_same(given: &[u8], expected: &[u8]) -> bool {
    let difference = given.iter().zip(expected).fold(0, |difference, (one, other)| difference | (one ^ other));
    given.len() == expected.len() && difference == 0
}

/// Writes the public key beside a private one, unless it is there already.
fn publish(private_file: &Path, pem: &str) -> Result<(), NodeError> {
    let file = private_file.with_extension("pub");
    if !matches!(nym_keyfiles::read(&file), Ok(Some(known)) if known.as_slice() == pem.as_bytes()) {
        write_public(&file, pem.as_bytes())?;
    }
    Ok(())
}

/// The secret of a file, which is made if there is none. Any 32 bytes are a secret of both kinds.
fn secret(file: &Path, kind: KeyKind, rng: &mut (impl RngCore + CryptoRng)) -> Result<Zeroizing<[u8; 32]>, NodeError> {
    if !file.exists() {
        let mut secret = Zeroizing::new([0; 32]);
        rng.fill_bytes(&mut *secret);
        create_private(file, kind.private_pem(&secret).as_bytes())?;
    }
    Ok(kind.read_private(file)?)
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
