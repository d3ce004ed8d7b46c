//! What has a file of its own.

use nym_client_core::ed25519::{self, Ed25519RecoveryError};
use nym_client_core::gateways::SharedSymmetricKey;
use nym_client_core::x25519::{self, KeyRecoveryError};
use nym_packets::{AckKey, PacketError};

/// A key.
pub trait PemStorableKey: Sized {
    /// Why bytes are none.
    type Error: std::error::Error;

    /// What stands behind `BEGIN`.
    fn pem_type() -> &'static str;

    /// Its bytes.
    fn to_bytes(&self) -> Vec<u8>;

    /// Reads them.
    fn from_bytes(bytes: &[u8]) -> Result<Self, Self::Error>;
}

/// Two halves.
pub trait PemStorableKeyPair {
    /// The private one.
    type PrivatePemKey: PemStorableKey;
    /// The public one.
    type PublicPemKey: PemStorableKey;

    /// The private one.
    fn private_key(&self) -> &Self::PrivatePemKey;

    /// The public one.
    fn public_key(&self) -> &Self::PublicPemKey;

    /// Puts them together.
    fn from_keys(private_key: Self::PrivatePemKey, public_key: Self::PublicPemKey) -> Self;
}

macro_rules! key {
    ($key:ty, $tag:literal, $read:ident, $error:ty) => {
        impl PemStorableKey for $key {
            type Error = $error;

            fn pem_type() -> &'static str {
                $tag
            }

            fn to_bytes(&self) -> Vec<u8> {
                self.as_bytes().to_vec()
            }

            fn from_bytes(bytes: &[u8]) -> Result<Self, $error> {
                Self::$read(bytes)
            }
        }
    };
}

macro_rules! pair {
    ($curve:ident) => {
        impl PemStorableKeyPair for $curve::KeyPair {
            type PrivatePemKey = $curve::PrivateKey;
            type PublicPemKey = $curve::PublicKey;

            fn private_key(&self) -> &$curve::PrivateKey {
                self.private_key()
            }

            fn public_key(&self) -> &$curve::PublicKey {
                self.public_key()
            }

            fn from_keys(private_key: $curve::PrivateKey, public_key: $curve::PublicKey) -> Self {
                (private_key, public_key).into()
            }
        }
    };
}

key!(ed25519::PrivateKey, "ED25519 PRIVATE KEY", from_bytes, Ed25519RecoveryError);
key!(ed25519::PublicKey, "ED25519 PUBLIC KEY", from_bytes, Ed25519RecoveryError);
key!(x25519::PrivateKey, "X25519 PRIVATE KEY", from_bytes, KeyRecoveryError);
key!(x25519::PublicKey, "X25519 PUBLIC KEY", from_bytes, KeyRecoveryError);
key!(AckKey, "AES-128-CTR ACKNOWLEDGEMENTS KEY", try_from_bytes, PacketError);
key!(SharedSymmetricKey, "AES-256-GCM-SIV GATEWAY SHARED KEY", try_from_bytes, PacketError);
pair!(ed25519);
pair!(x25519);
