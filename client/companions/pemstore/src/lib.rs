//! What programs written for the published SDK call of `nym-pemstore` (`docs/protocol/clients-and-exit.md` 2.8).

pub mod traits;

use std::io::{Error, ErrorKind, Result};
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use traits::{PemStorableKey, PemStorableKeyPair};
use zeroize::Zeroizing;

/// Bytes in a line of 64 letters (RFC 7468 2).
const LINE: usize = 48;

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
    let (text, tag) = (Zeroizing::new(std::fs::read(file)?), T::pem_type());
    let invalid = |reason: String| Error::new(ErrorKind::InvalidData, reason);
    let bytes = decode(tag, &text).ok_or_else(|| invalid(format!("it is no PEM file with the tag {tag}")))?;
    T::from_bytes(&bytes).map_err(|error| invalid(error.to_string()))
}

/// Writes a key, whole or not at all, for its owner only. **A file that is there is replaced.**
///
/// # Errors
/// The file or its folder cannot be made.
pub fn store_key<T: PemStorableKey, P: AsRef<Path>>(key: &T, file: P) -> Result<()> {
    file.as_ref().parent().map_or(Ok(()), std::fs::create_dir_all)?;
    let text = encode(T::pem_type(), &Zeroizing::new(key.to_bytes()));
    nym_keyfiles::write_private(file.as_ref(), text.as_bytes()).map_err(Error::other)
}

/// Published tags have hyphens, which the PEM library of `nym-keyfiles` does not write or read.
fn encode(tag: &str, bytes: &[u8]) -> Zeroizing<String> {
    // Room for all, so that no copy is left behind by growing.
    let mut text = Zeroizing::new(String::with_capacity(2 * (tag.len() + bytes.len()) + 40));
    text.extend(["-----BEGIN ", tag, "-----\n"]);
    for line in bytes.chunks(LINE) {
        BASE64_STANDARD.encode_string(line, &mut text);
        text.push('\n');
    }
    text.extend(["-----END ", tag, "-----\n"]);
    text
}

fn decode(tag: &str, text: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let (_, rest) = std::str::from_utf8(text).ok()?.split_once(&format!("-----BEGIN {tag}-----"))?;
    let (body, _) = rest.split_once(&format!("-----END {tag}-----"))?;
    let mut letters = Zeroizing::new(String::with_capacity(body.len()));
    letters.extend(body.split_ascii_whitespace());
    BASE64_STANDARD.decode(&*letters).ok().map(Zeroizing::new)
}
