//! X25519 keys (RFC 7748) and the products that Sphinx makes of them.

#[cfg(target_arch = "x86_64")]
#[macro_use]
mod inversion;
#[cfg(target_arch = "x86_64")]
mod avx2;
#[cfg(target_arch = "x86_64")]
mod encoding;
#[cfg(target_arch = "x86_64")]
mod engine;
#[cfg(target_arch = "x86_64")]
mod ifma;
mod multiplication;
#[cfg(target_arch = "x86_64")]
mod s2n;

use std::fmt;

pub(crate) use multiplication::{Factor, Point, Product, multiply, multiply_all};
use rand::{CryptoRng, RngCore};
use zeroize::{Zeroize, ZeroizeOnDrop};

/// Bytes of a key.
pub(crate) const X25519_LEN: usize = 32;

/// An X25519 public key: a node's Sphinx key or a client's encryption key.
///
/// Every 32 bytes are one, as RFC 7748 has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PublicKey([u8; X25519_LEN]);

impl PublicKey {
    /// Takes the key's bytes.
    pub const fn from_bytes(bytes: [u8; X25519_LEN]) -> Self {
        Self(bytes)
    }

    /// The key's bytes.
    pub const fn to_bytes(self) -> [u8; X25519_LEN] {
        self.0
    }

    /// The key's bytes, borrowed.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

/// An X25519 secret key. Wiped when dropped, never printed.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub struct SecretKey([u8; X25519_LEN]);

impl SecretKey {
    /// A new key.
    pub fn generate(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        let mut bytes = [0; X25519_LEN];
        rng.fill_bytes(&mut bytes);
        Self(bytes)
    }

    /// Takes 32 bytes, which are clamped when they are used.
    pub const fn from_bytes(bytes: [u8; X25519_LEN]) -> Self {
        Self(bytes)
    }

    /// The bytes as they were given, for the key file.
    pub const fn as_bytes(&self) -> &[u8; X25519_LEN] {
        &self.0
    }

    /// The public key of this secret.
    pub fn public_key(&self) -> PublicKey {
        PublicKey(multiply(&Point::base(), self.factor()))
    }

    /// What the two owners of the keys share (Diffie-Hellman).
    pub fn shared_with(&self, key: &PublicKey) -> [u8; X25519_LEN] {
        multiply(&Point::new(key.0), self.factor())
    }

    /// What others' keys are multiplied by.
    pub(crate) fn factor(&self) -> Factor {
        Factor::Clamped(self.0)
    }
}

impl fmt::Debug for SecretKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SecretKey(..)")
    }
}
