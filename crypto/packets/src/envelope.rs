//! The client's own layer of encryption around a fragment (4.3).
//!
//! 32 bytes in front say where the key comes from: an ephemeral X25519 key, or the digest of the key that came with a
//! reply block. Nothing here is authenticated beyond what Sphinx does: who controls the recipient's gateway can change
//! messages.

use std::fmt;

use rand::{CryptoRng, RngCore};
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

use crate::agreement::agreed_key;
use crate::error::take;
use crate::sphinx::stream;
use crate::{PacketError, PublicKey, SecretKey, X25519_LEN};

/// What cover packets carry instead of a fragment.
const COVER: &[u8] = b"The cake is a lie!";

/// The key that comes with a reply block and encrypts the reply's fragment.
#[derive(Clone, PartialEq, Eq, Zeroize, ZeroizeOnDrop)]
pub struct ReplyKey([u8; Self::LEN]);

/// What stands in front of a reply: the owner of the reply block finds its key by it.
pub type ReplyKeyDigest = [u8; 32];

impl ReplyKey {
    /// Bytes of a key.
    pub const LEN: usize = 16;

    /// A new key.
    pub fn generate(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let mut key = [0; Self::LEN];
        rng.fill_bytes(&mut key);
        Self(key)
    }

    /// Takes the bytes that came with a reply block.
    pub const fn from_bytes(bytes: [u8; Self::LEN]) -> Self {
        Self(bytes)
    }

    /// The key's bytes.
    pub const fn as_bytes(&self) -> &[u8; Self::LEN] {
        &self.0
    }

    /// What the reply will begin with.
    pub fn digest(&self) -> ReplyKeyDigest {
        *blake3::hash(&self.0).as_bytes()
    }

    /// Encrypts a fragment of a reply.
    pub fn seal(&self, fragment: &[u8]) -> Vec<u8> {
        sealed(&self.digest(), &self.0, fragment)
    }
}

impl fmt::Debug for ReplyKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ReplyKey(..)")
    }
}

/// Encrypts a fragment for the owner of an encryption key.
pub fn seal(fragment: &[u8], recipient: &PublicKey, rng: &mut (impl RngCore + CryptoRng)) -> Vec<u8> {
    let ephemeral = SecretKey::generate(rng);
    sealed(&ephemeral.public_key().to_bytes(), &agreed_key(&ephemeral, recipient, &[]), fragment)
}

/// What cover packets of a size carry, encrypted for the sender itself.
///
/// # Errors
/// Ack packets carry no messages.
pub fn seal_cover(
    size: crate::PacketSize,
    own_key: &PublicKey,
    rng: &mut (impl RngCore + CryptoRng),
) -> Result<Vec<u8>, PacketError> {
    let mut content = [COVER, &[crate::padding::END_MARKER]].concat();
    content.resize(size.fragment_len()?, 0);
    Ok(seal(&content, own_key, rng))
}

/// The decrypted content of a packet for a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Opened {
    /// A fragment of a message, for the reassembler.
    Fragment(Vec<u8>),
    /// Nothing: the packet was sent to be seen.
    Cover,
}

/// Decrypts what the gateway has delivered, except for acks.
///
/// `take_reply_key` removes and returns the reply key with a digest; if there is none, the message is for `own_key`.
///
/// # Errors
/// Messages too short to hold a key.
pub fn open(
    delivered: &[u8],
    own_key: &SecretKey,
    take_reply_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
) -> Result<Opened, PacketError> {
    let (origin, ciphertext) = take::<X25519_LEN>(delivered, "message")?;
    let key = match take_reply_key(origin) {
        Some(key) => Zeroizing::new(key.0),
        None => agreed_key(own_key, &PublicKey::from_bytes(*origin), &[]),
    };
    let mut content = ciphertext.to_vec();
    stream(&key, &[0; 16], &mut content);
    Ok(if content.starts_with(COVER) { Opened::Cover } else { Opened::Fragment(content) })
}

fn sealed(origin: &[u8; X25519_LEN], key: &[u8; 16], fragment: &[u8]) -> Vec<u8> {
    let mut sealed = [origin, fragment].concat();
    stream(key, &[0; 16], &mut sealed[X25519_LEN..]);
    sealed
}
