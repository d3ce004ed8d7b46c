//! The first round of the handshake: the client fetches the KEM key, of which the directory has only a digest.

use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{ChaCha20Poly1305, KeyInit};
use libcrux_ml_kem::mlkem768::{self, MlKem768PublicKey};
use x25519_dalek::SharedSecret;
use zeroize::Zeroizing;

use super::{Keys, PublicKeys, Role, Version};
use crate::{Error, PublicKey, Result, StaticSecret};

/// The start of a request: the ephemeral key and the masked version.
pub(super) const HEAD_LEN: usize = 48;
/// The sealed frame that ends it.
const FRAME_LEN: u8 = 43;
pub(super) const RESPONSE_LEN: usize = 1207;

/// The frame's own version, always 1, and the message's number; one-way and the sender's role.
const ASKING: [u8; 2] = [0x10, 0];
const ANSWERING: [u8; 2] = [0x11, 1];
const ML_KEM: u8 = 1;
/// With BLAKE3 of 32 bytes and Ed25519; a reserved byte.
const SUITE: [u8; 5] = [ML_KEM, 0, 0, 0, 0];
const HOP: u8 = 0x0f;
const EXIT: u8 = 0x10;
const FROM_NODE: u8 = 0x20;

/// What the client says of the session.
#[derive(Clone, Copy)]
pub(super) struct Wish {
    pub(super) role: Role,
    /// Of the index that every packet begins with.
    pub(super) seed: [u8; 16],
}

/// A client that waits for the key.
pub(super) struct Asked {
    to_client: Seal,
    digest: [u8; 32],
}

pub(super) fn request_len(version: Version) -> usize {
    HEAD_LEN + length_field(version).len() + usize::from(FRAME_LEN)
}

/// The version of the request that starts with `head`. Hashes tell a scanner from a client, before any multiplication.
pub(super) fn version_of(keys: &Keys, head: &[u8]) -> Result<Version> {
    let own = keys.public().x25519;
    let is_masked = |version: &Version| {
        head.split_first_chunk().is_some_and(|(ephemeral, masked)| masked == masked_version(*version, ephemeral, &own))
    };
    let found = [Version::V2, Version::V1].into_iter().find(is_masked);
    found.ok_or(Error::Handshake("it is meant for another gateway, or of another version"))
}

pub(super) fn ask(version: Version, gateway: &PublicKeys, wish: Wish) -> Result<(Asked, Vec<u8>)> {
    let secret = StaticSecret::from(rand::random::<[u8; 32]>());
    let ephemeral = PublicKey::from(&secret).to_bytes();
    let shared = secret.diffie_hellman(&gateway.x25519.into());
    let [to_gateway, to_client] = seals(version, &shared, &ephemeral, &gateway.x25519)?;
    let flags = match wish.role {
        Role::Entry => 0,
        Role::Exit => EXIT | 1,
    };
    let frame = [&ASKING[..], &SUITE, &[flags], &rand::random::<[u8; 3]>(), &wish.seed].concat();
    let masked = masked_version(version, &ephemeral, &gateway.x25519);
    let request = [&ephemeral[..], &masked, length_field(version), &to_gateway.close(&frame)].concat();
    Ok((Asked { to_client, digest: gateway.kem_digest }, request))
}

/// `rest` follows a `head` of this version.
pub(super) fn answer(version: Version, keys: &Keys, head: &[u8], rest: &[u8]) -> Result<(Wish, Vec<u8>)> {
    // Only the request of a node, which brings its own KEM key, has another length.
    let Some((ephemeral, sealed)) = head.first_chunk::<32>().zip(rest.strip_prefix(length_field(version))) else {
        return Err(Error::Handshake("it is not a client's key request"));
    };
    let shared = keys.secret.diffie_hellman(&(*ephemeral).into());
    let [to_gateway, to_client] = seals(version, &shared, ephemeral, &keys.public().x25519)?;
    let frame = to_gateway.open(sealed)?;
    let rest = frame.strip_prefix(&ASKING).and_then(|rest| <[u8; 25]>::try_from(rest).ok());
    let Some([kem, hash @ 0..=3, hash_length @ (0 | 16..), 0, _, flags, _, _, _, seed @ ..]) = rest else {
        return Err(Error::Handshake("it is not a client's key request"));
    };
    if kem != ML_KEM {
        return Err(Error::Handshake("only ML-KEM-768 is offered"));
    }
    let role = match (flags & (EXIT | FROM_NODE), flags & HOP) {
        (0, 0..HOP) => Role::Entry,
        (EXIT, 1..) => Role::Exit,
        _ => return Err(Error::Handshake("it asks for neither an entry nor an exit")),
    };
    let frame = [&ANSWERING[..], &[kem, hash, hash_length, 0, 0], keys.kem.pk()].concat();
    Ok((Wish { role, seed }, to_client.close(&frame)))
}

impl Asked {
    pub(super) fn key(self, response: &[u8]) -> Result<MlKem768PublicKey> {
        let frame = self.to_client.open(response)?;
        frame
            .strip_prefix(&ANSWERING)
            .and_then(|rest| rest.strip_prefix(&SUITE))
            .filter(|key| blake3::hash(key) == self.digest)
            .and_then(|key| MlKem768PublicKey::try_from(key).ok())
            .filter(mlkem768::validate_public_key)
            .ok_or(Error::Handshake("the gateway's KEM key is not the one in the directory"))
    }
}

/// What stands between a request's head and its frame.
fn length_field(version: Version) -> &'static [u8] {
    match version {
        Version::V1 => &[],
        Version::V2 => &[FRAME_LEN, 0, 0, 0],
    }
}

fn masked_version(version: Version, ephemeral: &[u8; 32], gateway: &[u8; 32]) -> [u8; 16] {
    let mut masked = [0; 16];
    let input = [&b"NYM_MASKED_BYTE_V1"[..], ephemeral, gateway, &[0xff, version as u8]].concat();
    blake3::Hasher::new().update(&input).finalize_xof().fill(&mut masked);
    masked
}

/// Towards the gateway, and towards the client.
fn seals(version: Version, shared: &SharedSecret, ephemeral: &[u8; 32], gateway: &[u8; 32]) -> Result<[Seal; 2]> {
    if !shared.was_contributory() {
        return Err(Error::Handshake("a key is of small order"));
    }
    let masked = masked_version(version, ephemeral, gateway);
    let material =
        Zeroizing::new([&shared.as_bytes()[..], &masked, b"CARRIER_V1_KKT_V1_KDF", ephemeral, gateway].concat());
    Ok(["CARRIER_V1_KDF_TX", "CARRIER_V1_KDF_RX"]
        .map(|context| Seal(ChaCha20Poly1305::new(&blake3::derive_key(context, &material).into()))))
}

/// A key for one message.
struct Seal(ChaCha20Poly1305);

impl Seal {
    const NONCE: [u8; 12] = [0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0];
    const AAD: &[u8] = b"kkt-carrier-v1";

    fn close(self, msg: &[u8]) -> Vec<u8> {
        self.0.encrypt(&Self::NONCE.into(), Payload { msg, aad: Self::AAD }).expect("a frame is below 256 GB")
    }

    fn open(self, msg: &[u8]) -> Result<Vec<u8>> {
        let frame = self.0.decrypt(&Self::NONCE.into(), Payload { msg, aad: Self::AAD });
        frame.map_err(|_| Error::Handshake("its first round is not authentic"))
    }
}
