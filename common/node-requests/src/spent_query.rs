//! A client's query whether the ticket that it is about to spend was spent before (`docs/protocol/spent-tickets.md` §8).
//!
//! It is encrypted to the gateway's identity, because a serial number would tell an observer whose ticket the signers get.

use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use nym_packets::{PublicKey, SecretKey, SessionKey};
use rand::{CryptoRng, RngCore};

/// Where a gateway takes the query, on its port for clients.
pub const SPENT_QUERY_PATH: &str = "/api/v1/spent-ticket";

const SALT: &[u8; 16] = b"nym spent query1";
const REQUEST_NONCE: [u8; SessionKey::NONCE_LEN] = [0; SessionKey::NONCE_LEN];

/// What a client wants to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketQuery {
    /// The ticket's serial number.
    pub serial: [u8; 48],
    /// Random bytes, if the client wants attestations. They keep the gateway from using earlier ones.
    pub challenge: Option<[u8; 32]>,
}

/// What has come of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TicketStatus {
    /// The gateway knows the ticket as spent.
    Spent,
    /// The gateway does not, and these signers confirm that.
    Unspent(Vec<Attestation>),
    /// The gateway cannot tell, or has never answered such a query.
    Unknown,
    /// The gateway has answered before, but not now. Whoever floods it or the client's connection can cause this.
    Unanswered,
}

/// A signer's statement that it has no record of a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attestation {
    /// The signer's Ed25519 identity.
    pub signer: [u8; 32],
    /// Its signature of the serial number and the challenge.
    pub signature: Signature,
}

impl Attestation {
    /// Signs the statement.
    pub fn new(signer: &SigningKey, serial: &[u8; 48], challenge: &[u8; 32]) -> Self {
        Self { signer: signer.verifying_key().to_bytes(), signature: signer.sign(&Self::message(serial, challenge)) }
    }

    /// Whether it was made for this ticket and this challenge.
    pub fn is_valid(&self, serial: &[u8; 48], challenge: &[u8; 32]) -> bool {
        VerifyingKey::from_bytes(&self.signer)
            .is_ok_and(|key| key.verify_strict(&Self::message(serial, challenge), &self.signature).is_ok())
    }

    fn message(serial: &[u8; 48], challenge: &[u8; 32]) -> Vec<u8> {
        [b"nym unspent ticket 1".as_slice(), serial, challenge].concat()
    }
}

/// The key of one query, on either side.
#[derive(Debug)]
pub struct SpentQuery(SessionKey);

impl SpentQuery {
    /// The client's side, and the body of its request.
    pub fn new(gateway: &VerifyingKey, query: TicketQuery, rng: &mut (impl RngCore + CryptoRng)) -> (Self, Vec<u8>) {
        let secret = SecretKey::generate(rng);
        let key = SessionKey::agree(&secret, &PublicKey::from_bytes(gateway.to_montgomery().to_bytes()), SALT);
        let plaintext: Vec<u8> = query.serial.into_iter().chain(query.challenge.into_iter().flatten()).collect();
        let request = [&secret.public_key().to_bytes()[..], &key.encrypt_with(&REQUEST_NONCE, &plaintext)].concat();
        (Self(key), request)
    }

    /// The gateway's side, and the query. `None` if the request is malformed or for another gateway.
    pub fn open(identity: &SigningKey, request: &[u8]) -> Option<(Self, TicketQuery)> {
        let (public, ciphertext) = request.split_first_chunk()?;
        let key = SessionKey::agree(
            &SecretKey::from_bytes(identity.to_scalar_bytes()),
            &PublicKey::from_bytes(*public),
            SALT,
        );
        let plaintext = key.decrypt(&REQUEST_NONCE, ciphertext).ok()?;
        let (serial, challenge) = plaintext.split_first_chunk()?;
        Some((Self(key), TicketQuery { serial: *serial, challenge: challenge.try_into().ok() }))
    }

    /// The body of the response, if the gateway can tell. Its nonce is random, because a replayed request has the same key.
    pub fn respond(&self, status: &TicketStatus, rng: &mut (impl RngCore + CryptoRng)) -> Option<Vec<u8>> {
        let encode = |attestation: &Attestation| attestation.signer.into_iter().chain(attestation.signature.to_bytes());
        let plaintext: Vec<u8> = match status {
            TicketStatus::Spent => vec![1],
            TicketStatus::Unspent(attestations) => {
                [0].into_iter().chain(attestations.iter().flat_map(encode)).collect()
            }
            TicketStatus::Unknown | TicketStatus::Unanswered => return None,
        };
        let (nonce, ciphertext) = self.0.encrypt(&plaintext, rng);
        Some([&nonce[..], &ciphertext].concat())
    }

    /// What the gateway has answered. `None` if the response is not from it.
    pub fn status(&self, response: &[u8]) -> Option<TicketStatus> {
        let (nonce, ciphertext) = response.split_at_checked(SessionKey::NONCE_LEN)?;
        let decode = |bytes: &[u8]| {
            let (signer, signature) = bytes.split_first_chunk()?;
            Some(Attestation { signer: *signer, signature: Signature::from_slice(signature).ok()? })
        };
        match &self.0.decrypt(nonce, ciphertext).ok()?[..] {
            [1] => Some(TicketStatus::Spent),
            [0, rest @ ..] => rest.chunks(32 + 64).map(decode).collect::<Option<_>>().map(TicketStatus::Unspent),
            _ => None,
        }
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
        for challenge in [None, Some([8; 32])] {
            let ticket = TicketQuery { serial: [0; 48], challenge };
            let (query, request) = SpentQuery::new(&gateway.verifying_key(), ticket, rng);
            assert!(SpentQuery::open(&SigningKey::from_bytes(&[2; 32]), &request).is_none());
            assert!(SpentQuery::open(&gateway, &request[..31]).is_none());
            let (opened, received) = SpentQuery::open(&gateway, &request).unwrap();
            assert_eq!(received, ticket);
            let attestations = vec![Attestation::new(&gateway, &[7; 48], &[8; 32]); 2];
            for status in [TicketStatus::Spent, TicketStatus::Unspent(vec![]), TicketStatus::Unspent(attestations)] {
                assert_eq!(query.status(&opened.respond(&status, rng).unwrap()), Some(status));
            }
            assert_eq!(query.status(&[&REQUEST_NONCE, &request[32..]].concat()), None, "a reflected request");
        }
    }
}
