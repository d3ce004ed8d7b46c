//! A gateway's keys, and what the directory says of them (5.2).

use libcrux_ml_kem::mlkem768::{self, MlKem768KeyPair};
use libcrux_psq::handshake::types::{DHKeyPair, DHPrivateKey};
use zeroize::Zeroizing;

use crate::{PublicKey, StaticSecret};

/// A gateway's secrets: X25519 and ML-KEM-768.
pub struct Keys {
    pub(super) secret: StaticSecret,
    pub(super) pair: DHKeyPair,
    pub(super) kem: MlKem768KeyPair,
    public: PublicKeys,
}

/// What a client must know of a gateway beforehand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicKeys {
    /// Its X25519 key.
    pub x25519: [u8; 32],
    /// BLAKE3 of its ML-KEM-768 key, which it sends in the handshake.
    pub kem_digest: [u8; 32],
}

/// Of the ML-KEM-768 key, by every hash that a client may choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the members are the names of the hashes")]
pub struct Digests {
    pub blake3: [u8; 32],
    pub shake128: [u8; 32],
    pub shake256: [u8; 32],
    /// SHA3-256, which is what published peers mean by this name.
    pub sha256: [u8; 32],
}

impl Keys {
    /// Always the same for one seed.
    pub fn from_seed(seed: &[u8; 32]) -> Self {
        let mut stream = blake3::Hasher::new_derive_key("nym lewes protocol keys v1").update(seed).finalize_xof();
        let (mut for_x25519, mut for_kem) = (Zeroizing::new([0; 32]), Zeroizing::new([0; 64]));
        stream.fill(&mut *for_x25519);
        stream.fill(&mut *for_kem);
        Self::new(StaticSecret::from(*for_x25519), mlkem768::generate_key_pair(*for_kem))
    }

    /// From an X25519 secret and an ML-KEM-768 decapsulation key as FIPS 203 encodes it; `None` if that is invalid.
    pub fn from_secrets(x25519: &[u8; 32], kem: &[u8]) -> Option<Self> {
        // The encapsulation key follows the secret vector.
        let kem = MlKem768KeyPair::from(kem.try_into().ok()?, kem.get(1152..1152 + 1184)?.try_into().ok()?);
        mlkem768::portable::validate_private_key_only(kem.private_key())
            .then(|| Self::new(StaticSecret::from(*x25519), kem))
    }

    fn new(secret: StaticSecret, kem: MlKem768KeyPair) -> Self {
        let public =
            PublicKeys { x25519: PublicKey::from(&secret).to_bytes(), kem_digest: blake3::hash(kem.pk()).into() };
        Self { pair: pair_of(&secret), secret, kem, public }
    }

    /// For clients.
    pub fn public(&self) -> PublicKeys {
        self.public
    }

    /// For the directory's record.
    pub fn digests(&self) -> Digests {
        let key = self.kem.pk();
        Digests {
            blake3: self.public.kem_digest,
            shake128: libcrux_sha3::shake128(key),
            shake256: libcrux_sha3::shake256(key),
            sha256: libcrux_sha3::sha256(key),
        }
    }
}

/// The same key for libcrux, which wants it clamped beforehand (RFC 7748, 5).
pub(super) fn pair_of(secret: &StaticSecret) -> DHKeyPair {
    let mut bytes = Zeroizing::new(secret.to_bytes());
    bytes[0] &= 0xf8;
    bytes[31] = (bytes[31] & 0x7f) | 0x40;
    DHPrivateKey::from_bytes(&bytes).expect("every clamped scalar is a key").into()
}
