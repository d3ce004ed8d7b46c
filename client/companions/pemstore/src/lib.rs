//! What programs written for the published SDK call of `nym-pemstore` (`docs/protocol/clients-and-exit.md` 2.8).

pub mod traits;

use std::io::{Error, ErrorKind, Result};
use std::path::{Path, PathBuf};

use nym_files::pem;
use traits::{PemStorableKey, PemStorableKeyPair};
use zeroize::Zeroizing;

/// The two files of a pair.
#[derive(Clone, Debug, Default)]
#[allow(missing_docs, reason = "the names say it")]
pub struct KeyPairPath {
    pub private_key_path: PathBuf,
    pub public_key_path: PathBuf,
}

impl KeyPairPath {
    /// The private one first.
    pub fn new<P: AsRef<Path>>(private: P, public: P) -> Self {
        Self { private_key_path: private.as_ref().to_owned(), public_key_path: public.as_ref().to_owned() }
    }
}

/// Reads both halves.
///
/// # Errors
/// As [`load_key`].
pub fn load_keypair<T: PemStorableKeyPair>(files: &KeyPairPath) -> Result<T> {
    Ok(T::from_keys(load_key(&files.private_key_path)?, load_key(&files.public_key_path)?))
}

/// Writes both halves.
///
/// # Errors
/// As [`store_key`].
pub fn store_keypair<T: PemStorableKeyPair>(pair: &T, files: &KeyPairPath) -> Result<()> {
    store_key(pair.private_key(), &files.private_key_path)?;
    store_key(pair.public_key(), &files.public_key_path)
}

/// Reads a key.
///
/// # Errors
/// The system's, or [`ErrorKind::InvalidData`] for a file with something else.
pub fn load_key<T: PemStorableKey, P: AsRef<Path>>(file: P) -> Result<T> {
    let (text, tag) = (nym_files::Kind::Key.read_bytes(file.as_ref())?, T::pem_type());
    let invalid = |reason: String| Error::new(ErrorKind::InvalidData, reason);
    let bytes = pem::decode(tag, &text).map_err(invalid)?;
    T::from_bytes(&bytes).map_err(|error| invalid(error.to_string()))
}

/// Writes a key, whole or not at all, for its owner only. **A file that is there is replaced.**
///
/// # Errors
/// The file or its folder cannot be made.
pub fn store_key<T: PemStorableKey, P: AsRef<Path>>(key: &T, file: P) -> Result<()> {
    file.as_ref().parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let text = pem::encode(T::pem_type(), &Zeroizing::new(key.to_bytes()));
    nym_files::write_private(file.as_ref(), text.as_bytes()).map_err(Error::other)
}
