//! The first round of the handshake: the client fetches the KEM key, of which the directory has only a digest.

use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{ChaCha20Poly1305, KeyInit};
use libcrux_ml_kem::mlkem768::{self, MlKem768PublicKey};
use x25519_dalek::SharedSecret;
use zeroize::Zeroizing;

use super::{Keys, PublicKeys, Role, VERSION};
use crate::{Error, PublicKey, Result, StaticSecret};

pub(super) const REQUEST_LEN: usize = 91;
pub(super) const RESPONSE_LEN: usize = 1207;

/// Version 1 and the message's number; one-way and the sender's role.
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

pub(super) fn ask(gateway: &PublicKeys, wish: Wish) -> Result<(Asked, Vec<u8>)> {
    let secret = StaticSecret::from(rand::random::<[u8; 32]>());
    let ephemeral = PublicKey::from(&secret).to_bytes();
    let [to_gateway, to_client] = seals(&secret.diffie_hellman(&gateway.x25519.into()), &ephemeral, &gateway.x25519)?;
    let flags = match wish.role {
        Role::Entry => 0,
        Role::Exit => EXIT | 1,
    };
    let frame = [&ASKING[..], &SUITE, &[flags], &rand::random::<[u8; 3]>(), &wish.seed].concat();
    let request = [&ephemeral[..], &masked_version(&ephemeral, &gateway.x25519), &to_gateway.close(&frame)].concat();
    Ok((Asked { to_client, digest: gateway.kem_digest }, request))
}

pub(super) fn answer(keys: &Keys, request: &[u8]) -> Result<(Wish, Vec<u8>)> {
    let own = keys.public().x25519;
    // One hash tells a scanner from a client, before any multiplication.
    let (ephemeral, sealed) = request
        .split_first_chunk()
        .and_then(|(ephemeral, rest)| Some((ephemeral, rest.strip_prefix(&masked_version(ephemeral, &own))?)))
        .ok_or(Error::Handshake("it is meant for another gateway, or of another version"))?;
    let [to_gateway, to_client] = seals(&keys.secret.diffie_hellman(&(*ephemeral).into()), ephemeral, &own)?;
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

fn masked_version(ephemeral: &[u8; 32], gateway: &[u8; 32]) -> [u8; 16] {
    let mut masked = [0; 16];
    let input = [&b"NYM_MASKED_BYTE_V1"[..], ephemeral, gateway, &[0xff, VERSION]].concat();
    blake3::Hasher::new().update(&input).finalize_xof().fill(&mut masked);
    masked
}

/// Towards the gateway, and towards the client.
fn seals(shared: &SharedSecret, ephemeral: &[u8; 32], gateway: &[u8; 32]) -> Result<[Seal; 2]> {
    if !shared.was_contributory() {
        return Err(Error::Handshake("a key is of small order"));
    }
    let masked = masked_version(ephemeral, gateway);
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
