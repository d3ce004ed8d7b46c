//! Keys as text (RFC 7468): a tag, and the bytes in base64. The frame is made here, since the tags of published files have
//! hyphens, which `pem-rfc7468` does not write or read.

use std::path::{Path, PathBuf};

use base64ct::{Base64, Encoding};
use zeroize::Zeroizing;

use crate::{FileError, Kind, failed};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const DASHES: &str = "-----";
/// Bytes in a line of 64 letters.
const LINE: usize = 48;

/// Identity keys of nodes, clients and signers.
pub const ED25519: KeyKind = KeyKind("ED25519");
/// Encryption keys of clients and nodes.
pub const X25519: KeyKind = KeyKind("X25519");

/// A kind of key pairs whose halves are 32 bytes each, kept in files of their own (`docs/protocol/crypto.md` §12).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyKind(&'static str);

/// Why a key file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// It cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// It holds something else.
    #[error("{path} holds no {kind} key: {reason}; restore it from a backup")]
    Content {
        /// The file.
        path: PathBuf,
        /// The kind of key that is wanted.
        kind: String,
        /// What is wrong. The content is not repeated.
        reason: String,
    },
}

impl KeyKind {
    /// A private key as the text of its file, to be written by [`crate::write_private`] or [`crate::create_private`].
    pub fn private_pem(self, key: &[u8; 32]) -> Zeroizing<String> {
        encode(&self.private_tag(), key)
    }

    /// A public key as the text of its file.
    pub fn public_pem(self, key: &[u8; 32]) -> String {
        encode(&self.public_tag(), key).to_string()
    }

    /// Reads a private key.
    ///
    /// # Errors
    /// [`KeyFileError`].
    pub fn read_private(self, path: &Path) -> Result<Zeroizing<[u8; 32]>, KeyFileError> {
        self.read(path, &self.private_tag())
    }

    /// Reads a public key.
    ///
    /// # Errors
    /// [`KeyFileError`].
    pub fn read_public(self, path: &Path) -> Result<[u8; 32], KeyFileError> {
        self.read(path, &self.public_tag()).map(|key| *key)
    }

    fn private_tag(self) -> String {
        format!("{} PRIVATE KEY", self.0)
    }

    fn public_tag(self) -> String {
        format!("{} PUBLIC KEY", self.0)
    }

    fn read(self, path: &Path, tag: &str) -> Result<Zeroizing<[u8; 32]>, KeyFileError> {
        let text = Kind::Key.read_bytes(path).map_err(failed("read", path))?;
        let key = decode(tag, &text).and_then(|bytes| {
            let key = <[u8; 32]>::try_from(bytes.as_slice()).map(Zeroizing::new);
            key.map_err(|_| format!("it holds {} bytes, a key has 32", bytes.len()))
        });
        key.map_err(|reason| KeyFileError::Content { path: path.to_owned(), kind: self.0.to_lowercase(), reason })
    }
}

/// Bytes under a tag.
pub fn encode(tag: &str, bytes: &[u8]) -> Zeroizing<String> {
    // Room for all, so that no copy is left behind by growing.
    let mut text = Zeroizing::new(String::with_capacity(2 * (tag.len() + bytes.len()) + 40));
    text.extend([BEGIN, tag, DASHES, "\n"]);
    for line in bytes.chunks(LINE) {
        text.extend([&Zeroizing::new(Base64::encode_string(line)), "\n"]);
    }
    text.extend([END, tag, DASHES, "\n"]);
    text
}

/// The bytes under a tag. A text with two keys is refused: it does not say which one is meant.
///
/// # Errors
/// What is wrong with the text, which is not repeated.
pub fn decode(tag: &str, text: &[u8]) -> Result<Zeroizing<Vec<u8>>, String> {
    let text = Kind::Key.text_from(text).map_err(|error| format!("it is not a PEM file ({error})"))?;
    let (found, bytes) = only_block(&text).ok_or_else(|| format!("it is not a PEM file with the tag {tag}"))?;
    if found == tag { Ok(bytes) } else { Err(format!("its tag is {found:.80}, not {tag}")) }
}

fn only_block(text: &str) -> Option<(&str, Zeroizing<Vec<u8>>)> {
    let (_, rest) = text.split_once(BEGIN).filter(|(_, rest)| !rest.contains(BEGIN))?;
    // A broken first line must not make the key a part of the tag, which errors show.
    let tag = rest.lines().next()?.trim_end().strip_suffix(DASHES).filter(|tag| !tag.contains(DASHES))?;
    let (body, _) = rest[tag.len() + DASHES.len()..].split_once(&[END, tag, DASHES].concat())?;
    let mut letters = Zeroizing::new(String::with_capacity(body.len()));
    letters.extend(body.split_whitespace());
    Some((tag, Zeroizing::new(Base64::decode_vec(&letters).ok()?)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn key_files_have_the_published_form() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key.pem");
        let key = std::array::from_fn(|index| u8::try_from(index).unwrap());
        for (kind, name) in [(ED25519, "ED25519"), (X25519, "X25519")] {
            let pem = |half| {
                let body = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
                format!("-----BEGIN {name} {half} KEY-----\n{body}\n-----END {name} {half} KEY-----\n")
            };
            assert_eq!(*kind.private_pem(&key), pem("PRIVATE"));
            assert_eq!(kind.public_pem(&key), pem("PUBLIC"));
            std::fs::write(&path, pem("PUBLIC")).unwrap();
            assert_eq!(kind.read_public(&path).unwrap(), key);
            // Other tools end lines as PEM's first definition did.
            std::fs::write(&path, pem("PRIVATE").replace('\n', "\r\n")).unwrap();
            assert_eq!(*kind.read_private(&path).unwrap(), key);
        }
    }

    #[test]
    fn other_files_are_refused_without_showing_them() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key.pem");
        for (contents, reason) in [
            ("hello", "it is not a PEM file"),
            (&ED25519.private_pem(&[0; 32]).repeat(2), "it is not a PEM file"),
            ("-----BEGIN KEY\nAAEC-----\n-----END KEY\nAAEC-----\n", "it is not a PEM file"),
            ("-----BEGIN ED25519 PRIVATE KEY-----\nAAEC\n", "it is not a PEM file"),
            ("-----BEGIN X25519 PRIVATE KEY-----\nAAEC\n-----END X25519 PRIVATE KEY-----\n", "its tag is X25519"),
            ("-----BEGIN ED25519 PRIVATE KEY-----\nAAEC\n-----END ED25519 PRIVATE KEY-----\n", "it holds 3 bytes"),
        ] {
            std::fs::write(&path, contents).unwrap();
            let error = ED25519.read_private(&path).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{} holds no ed25519 key: {reason}", path.display())), "{error}");
            assert!(!error.contains("AAEC"), "{error}");
        }
        let missing = ED25519.read_private(&folder.path().join("none")).unwrap_err();
        assert!(matches!(missing, KeyFileError::File(_)), "{missing}");
    }
}
