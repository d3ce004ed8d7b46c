//! A client's query whether the ticket that it is about to spend was spent before (`docs/protocol/spent-tickets.md` §8).
//!
//! It is encrypted to the gateway's identity, because a serial number would tell an observer whose ticket the signers get.

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_packets::{PublicKey, SecretKey, SessionKey};
use rand::{CryptoRng, RngCore};

/// Where a gateway takes the query, on its port for clients.
pub const SPENT_QUERY_PATH: &str = "/api/v1/spent-ticket";

const SALT: &[u8; 16] = b"nym spent query1";
const REQUEST_NONCE: [u8; SessionKey::NONCE_LEN] = [0; SessionKey::NONCE_LEN];

/// The key of one query, on either side.
#[derive(Debug)]
pub struct SpentQuery(SessionKey);

impl SpentQuery {
    /// The client's side, and the body of its request.
    pub fn new(gateway: &VerifyingKey, serial: &[u8; 48], rng: &mut (impl RngCore + CryptoRng)) -> (Self, Vec<u8>) {
        let secret = SecretKey::generate(rng);
        let key = SessionKey::agree(&secret, &PublicKey::from_bytes(gateway.to_montgomery().to_bytes()), SALT);
        let request = [&secret.public_key().to_bytes()[..], &key.encrypt_with(&REQUEST_NONCE, serial)].concat();
        (Self(key), request)
    }

    /// The gateway's side, and the serial number. `None` if the request is malformed or for another gateway.
    pub fn open(identity: &SigningKey, request: &[u8]) -> Option<(Self, [u8; 48])> {
        let (public, ciphertext) = request.split_first_chunk()?;
        let key = SessionKey::agree(
            &SecretKey::from_bytes(identity.to_scalar_bytes()),
            &PublicKey::from_bytes(*public),
            SALT,
        );
        let serial = key.decrypt(&REQUEST_NONCE, ciphertext).ok()?.try_into().ok()?;
        Some((Self(key), serial))
    }

    /// The body of the response. It is randomised, so that replaying a request does not show when the answer changes.
    pub fn respond(&self, is_spent: bool, rng: &mut (impl RngCore + CryptoRng)) -> Vec<u8> {
        let (nonce, ciphertext) = self.0.encrypt(&[is_spent.into()], rng);
        [&nonce[..], &ciphertext].concat()
    }

    /// What the gateway has answered. `None` if the response is not from it.
    pub fn is_spent(&self, response: &[u8]) -> Option<bool> {
        let (nonce, ciphertext) = response.split_at_checked(SessionKey::NONCE_LEN)?;
        let [answer] = self.0.decrypt(nonce, ciphertext).ok()?[..] else { return None };
        Some(answer != 0)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use rand::SeedableRng as _;

    use super::*;

    #[test]
    fn only_the_gateway_reads_and_answers_a_query() {
        let (gateway, rng) = (SigningKey::from_bytes(&[1; 32]), &mut rand::rngs::StdRng::seed_from_u64(1));
        let (query, request) = SpentQuery::new(&gateway.verifying_key(), &[7; 48], rng);
        assert!(SpentQuery::open(&SigningKey::from_bytes(&[2; 32]), &request).is_none());
        assert!(SpentQuery::open(&gateway, &request[..31]).is_none());
        let (opened, serial) = SpentQuery::open(&gateway, &request).unwrap();
        assert_eq!(serial, [7; 48]);
        assert_eq!([true, false].map(|answer| query.is_spent(&opened.respond(answer, rng))), [Some(true), Some(false)]);
        assert_eq!(query.is_spent(&[&REQUEST_NONCE, &request[32..]].concat()), None, "a reflected request");
    }
}
