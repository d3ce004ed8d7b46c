//! The ed25519 identity in its two PEM files (`docs/protocol/nym-api.md` §1.3).

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_files::{ED25519, FileError, KeyFileError, failed, write_private, write_public};
use nym_program::{Check, Verdict};
use nyxd_client::dkg::Dkg;
use nyxd_client::{AccountId, QueryClient};
use rand::rngs::OsRng;

use crate::config::BasePaths;

/// Why there is no identity.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// A file cannot be read or written, or holds something else.
    #[error(transparent)]
    File(#[from] KeyFileError),
    /// The secret file is gone, and others know the key that was in it.
    #[error(
        "{path} is missing: restore it from a backup, or create and register a new key with `nym-api identity \
         replace`; until then other signers reject this signer's messages"
    )]
    Lost {
        /// The file.
        path: PathBuf,
    },
}

impl From<FileError> for IdentityError {
    fn from(error: FileError) -> Self {
        Self::File(error.into())
    }
}

/// Reads the identity, or makes one for a signer that is new. Others know that of one which has a database.
///
/// # Errors
/// [`IdentityError`].
pub fn open(paths: &BasePaths, database: &Path) -> Result<SigningKey, IdentityError> {
    if database.exists() { load(paths) } else { load_or_create(paths) }
}

/// Reads the identity, or makes one.
///
/// # Errors
/// [`IdentityError`].
pub fn load_or_create(paths: &BasePaths) -> Result<SigningKey, IdentityError> {
    match load(paths) {
        Err(IdentityError::Lost { .. }) => create(paths),
        loaded => loaded,
    }
}

/// Reads the identity.
///
/// # Errors
/// [`IdentityError::Lost`] if there is none, and as the files have it.
pub fn load(paths: &BasePaths) -> Result<SigningKey, IdentityError> {
    let path = &paths.private_identity_key_file;
    match ED25519.read_private(path) {
        Err(KeyFileError::File(error)) if error.source.kind() == ErrorKind::NotFound => {
            Err(IdentityError::Lost { path: path.clone() })
        }
        seed => Ok(seed.map(|seed| SigningKey::from_bytes(&seed))?),
    }
}

/// Makes a new identity. One that is there is kept beside it, under a name that ends in `.replaced`.
///
/// # Errors
/// [`IdentityError::File`].
pub fn create(paths: &BasePaths) -> Result<SigningKey, IdentityError> {
    let (path, public) = (&paths.private_identity_key_file, &paths.public_identity_key_file);
    if path.exists() {
        set_aside(path).map_err(failed("set aside", path))?;
    }
    let key = SigningKey::generate(&mut OsRng);
    write_private(path, ED25519.private_pem(key.as_bytes()).as_bytes())?;
    write_public(public, ED25519.public_pem(key.verifying_key().as_bytes()).as_bytes())?;
    Ok(key)
}

/// Renames a file to the first free name for what was replaced.
fn set_aside(path: &Path) -> std::io::Result<()> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mut names = (1_u32..).map(|number| path.with_file_name(format!("{name}.{number}.replaced")));
    let free = names.find(|name| !name.exists()).expect("numbers do not end before files do");
    std::fs::rename(path, free)
}

/// Whether the chain has the same key: others verify with that.
pub async fn check(queries: &QueryClient, dkg_contract: &AccountId, account: &AccountId, key: &VerifyingKey) -> Check {
    let own = bs58::encode(key.as_bytes()).into_string();
    let dealer = Dkg::new(queries.clone(), dkg_contract.clone()).dealer(account).await;
    let (result, detail) = match dealer.map(|dealer| dealer.details) {
        Ok(Some(dealer)) if dealer.ed25519_identity == own => {
            (Verdict::Good, format!("{own} is registered on the chain"))
        }
        Ok(Some(dealer)) => {
            let known = dealer.ed25519_identity;
            let advice = "restore the key from a backup, or run `nym-api identity register`";
            (Verdict::Bad, format!("the chain has {known} registered, but this signer uses {own}: {advice}"))
        }
        Ok(None) => (Verdict::Good, format!("{own} will be registered at the next key generation")),
        Err(error) => (Verdict::Bad, error.to_string()),
    };
    Check::new("identity", result, detail)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn a_new_identity_keeps_the_old_one_beside_it() {
        let folder = tempfile::tempdir().unwrap();
        let paths = crate::Config::in_folder("one", folder.path()).base.storage_paths;
        assert!(matches!(load(&paths), Err(IdentityError::Lost { .. })));
        let first = load_or_create(&paths).unwrap();
        assert_eq!(load(&paths).unwrap(), first);
        let (second, third) = (create(&paths).unwrap(), create(&paths).unwrap());
        assert_eq!(load_or_create(&paths).unwrap(), third);
        for (number, replaced) in [(1, first), (2, second)] {
            let kept = folder.path().join(format!("data/private_identity.pem.{number}.replaced"));
            assert_eq!(*ED25519.read_private(&kept).unwrap(), replaced.to_bytes());
        }
    }
}
