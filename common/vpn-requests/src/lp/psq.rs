//! The second round of the handshake, by libcrux: both sides prove their X25519 keys and agree on the session's.

use libcrux_ml_kem::mlkem768::MlKem768PublicKey;
use libcrux_psq::handshake::builders::{CiphersuiteBuilder, PrincipalBuilder};
use libcrux_psq::handshake::ciphersuites::CiphersuiteName;
use libcrux_psq::handshake::types::{Authenticator, DHPublicKey};
use libcrux_psq::{Channel, IntoSession};
use rand::rngs::SysRng;

use super::keys::pair_of;
use super::session::Session;
use super::{Carrier, Keys, PublicKeys, Version};
use crate::{Error, Result, StaticSecret};

pub(super) const REQUEST_LEN: usize = 1247;
pub(super) const RESPONSE_LEN: usize = 70;
const SUITE: CiphersuiteName = CiphersuiteName::X25519_MLKEM768_X25519_AESGCM128_HKDFSHA256;
const CONTEXT: &str = "SESSION-CONTEXT";

pub(super) async fn initiate(
    version: Version,
    carrier: &mut impl Carrier,
    own: &StaticSecret,
    gateway: &PublicKeys,
    kem: &MlKem768PublicKey,
    seed: &[u8; 16],
) -> Result<Session> {
    let (own, gateway) = (pair_of(own), DHPublicKey::from_bytes(&gateway.x25519));
    let suite = CiphersuiteBuilder::new(SUITE)
        .longterm_x25519_keys(&own)
        .peer_longterm_x25519_pk(&gateway)
        .peer_longterm_mlkem_pk(kem)
        .build_initiator_ciphersuite()
        .map_err(failed)?;
    let [context, outer, inner] = [CONTEXT, "AAD-INIT-OUTER", "AAD-INIT-INNER"].map(|name| label(version, name));
    let mut initiator = PrincipalBuilder::new(SysRng)
        .context(&context)
        .outer_aad(&outer)
        .inner_aad(&inner)
        .build_registration_initiator(suite)
        .map_err(failed)?;
    let mut request = vec![0; REQUEST_LEN];
    initiator.write_message(&[], &mut request).map_err(failed)?;
    let response = carrier.exchange(&request, Some(RESPONSE_LEN)).await?;
    initiator.read_message(&response, &mut [0; RESPONSE_LEN]).map_err(failed)?;
    session(version, initiator, &own.pk, kem, seed)
}

/// The session, the client's key, and the response.
pub(super) fn respond(
    version: Version,
    keys: &Keys,
    request: &[u8],
    seed: &[u8; 16],
) -> Result<(Session, DHPublicKey, Vec<u8>)> {
    let suite = CiphersuiteBuilder::new(SUITE)
        .longterm_x25519_keys(&keys.pair)
        .longterm_mlkem_encapsulation_key(keys.kem.public_key())
        .longterm_mlkem_decapsulation_key(keys.kem.private_key())
        .build_responder_ciphersuite()
        .map_err(failed)?;
    let [context, outer] = [CONTEXT, "AAD-RESP"].map(|name| label(version, name));
    let mut responder =
        PrincipalBuilder::new(SysRng).context(&context).outer_aad(&outer).build_responder(suite).map_err(failed)?;
    responder.read_message(request, &mut [0; REQUEST_LEN]).map_err(failed)?;
    let Some(Authenticator::Dh(client)) = responder.initiator_authenticator() else {
        return Err(Error::Handshake("the client sent no X25519 key"));
    };
    let mut response = vec![0; RESPONSE_LEN];
    responder.write_message(&[], &mut response).map_err(failed)?;
    Ok((session(version, responder, &client, keys.kem.public_key(), seed)?, client, response))
}

fn label(version: Version, name: &str) -> Vec<u8> {
    format!("NYM-PQ-{name}-V{}", version as u8).into_bytes()
}

fn session(
    version: Version,
    side: impl IntoSession,
    client: &DHPublicKey,
    kem: &MlKem768PublicKey,
    seed: &[u8; 16],
) -> Result<Session> {
    let material = [&[0][..], client.as_ref(), kem.as_slice(), seed].concat();
    let [a, b, c, d, ..] = blake3::derive_key("LP_PEER_CONFIG_RECEIVER_INDEX_DERIVATION_V1", &material);
    let transport = side.into_session().and_then(|mut session| session.transport_channel()).map_err(failed)?;
    Ok(Session::new(version, [a, b, c, d], transport))
}

fn failed<E>(_: E) -> Error {
    Error::Handshake("its second round is not authentic")
}
