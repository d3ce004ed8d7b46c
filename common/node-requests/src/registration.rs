//! How a new client and a gateway agree on a key and prove their identities to each other (3.5).

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use nym_packets::{Identity, PublicKey, SecretKey, SessionKey};
use rand::{CryptoRng, RngCore};

use crate::GatewayProtocolError;

/// The gateway's last message: the client is registered.
pub const REGISTERED: [u8; 1] = [1];

const KEY_LEN: usize = 32;
const SALT_LEN: usize = 16;
/// Identity, ephemeral key, salt.
const HELLO_LEN: usize = 2 * KEY_LEN + SALT_LEN;
/// A signature, encrypted, with its nonce.
const PROOF_LEN: usize = Signature::BYTE_SIZE + 16 + SessionKey::NONCE_LEN;

/// The client's side.
#[derive(Debug)]
pub struct ClientRegistration {
    identity: SigningKey,
    gateway: VerifyingKey,
    ephemeral: SecretKey,
    salt: [u8; SALT_LEN],
}

impl ClientRegistration {
    /// Makes message 1.
    pub fn begin(
        identity: &SigningKey,
        gateway: VerifyingKey,
        rng: &mut (impl RngCore + CryptoRng),
    ) -> (Self, Vec<u8>) {
        let ephemeral = SecretKey::generate(rng);
        let mut salt = [0; SALT_LEN];
        rng.fill_bytes(&mut salt);
        let hello = [identity.verifying_key().as_bytes(), &ephemeral.public_key().to_bytes(), salt.as_slice()].concat();
        (Self { identity: identity.clone(), gateway, ephemeral, salt }, hello)
    }

    /// Takes message 2 and makes message 3. The key is good once the gateway has sent [`REGISTERED`].
    ///
    /// # Errors
    /// Messages of another gateway than the one that was meant.
    pub fn finish(
        self,
        answer: &[u8],
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<(SessionKey, Vec<u8>), GatewayProtocolError> {
        let answer: &[u8; KEY_LEN + PROOF_LEN] = exactly(answer, 2)?;
        let (theirs, proof) = answer.split_first_chunk().expect("the answer begins with a key");
        let own = self.ephemeral.public_key();
        let key = SessionKey::agree(&self.ephemeral, &PublicKey::from_bytes(*theirs), &self.salt);
        verify(proof, &key, &self.gateway, &[*theirs, own.to_bytes()])?;
        let proof = prove(&self.identity, &key, &[own.to_bytes(), *theirs], rng);
        Ok((key, proof))
    }
}

/// The gateway's side.
#[derive(Debug)]
pub struct GatewayRegistration {
    client: VerifyingKey,
    key: SessionKey,
    /// What the client has to sign: its ephemeral key, then the gateway's.
    ephemeral: [[u8; KEY_LEN]; 2],
}

impl GatewayRegistration {
    /// Takes message 1 and makes message 2.
    ///
    /// # Errors
    /// Messages of another length, identities that are no keys.
    pub fn answer(
        identity: &SigningKey,
        hello: &[u8],
        rng: &mut (impl RngCore + CryptoRng),
    ) -> Result<(Self, Vec<u8>), GatewayProtocolError> {
        let hello: &[u8; HELLO_LEN] = exactly(hello, 1)?;
        let (client, rest) = hello.split_first_chunk().expect("it begins with the identity");
        let (theirs, salt) = rest.split_first_chunk().expect("the ephemeral key follows");
        let salt = salt.try_into().expect("the salt is the rest");
        let client = VerifyingKey::from_bytes(client).map_err(|_| GatewayProtocolError::Identity)?;
        let ephemeral = SecretKey::generate(rng);
        let own = ephemeral.public_key().to_bytes();
        let key = SessionKey::agree(&ephemeral, &PublicKey::from_bytes(*theirs), salt);
        let answer = [own.as_slice(), &prove(identity, &key, &[own, *theirs], rng)].concat();
        Ok((Self { client, key, ephemeral: [*theirs, own] }, answer))
    }

    /// Takes message 3: who is registered, and the key.
    ///
    /// # Errors
    /// Proof of another identity than the one in message 1.
    pub fn finish(self, proof: &[u8]) -> Result<(Identity, SessionKey), GatewayProtocolError> {
        let proof: &[u8; PROOF_LEN] = exactly(proof, 3)?;
        verify(proof, &self.key, &self.client, &self.ephemeral)?;
        let client = Identity::from_bytes(self.client.to_bytes()).map_err(|_| GatewayProtocolError::Identity)?;
        Ok((client, self.key))
    }
}

/// A signature of the ephemeral keys, the signer's first, under the new key.
fn prove(
    identity: &SigningKey,
    key: &SessionKey,
    ephemeral: &[[u8; KEY_LEN]; 2],
    rng: &mut (impl RngCore + CryptoRng),
) -> Vec<u8> {
    let signature = identity.sign(ephemeral.as_flattened());
    let (nonce, ciphertext) = key.encrypt(&signature.to_bytes(), rng);
    [ciphertext.as_slice(), &nonce].concat()
}

fn verify(
    proof: &[u8],
    key: &SessionKey,
    identity: &VerifyingKey,
    ephemeral: &[[u8; KEY_LEN]; 2],
) -> Result<(), GatewayProtocolError> {
    let (ciphertext, nonce) = proof.split_at(proof.len().saturating_sub(SessionKey::NONCE_LEN));
    let signature = Signature::from_slice(&key.decrypt(nonce, ciphertext)?);
    let verified = signature.and_then(|signature| identity.verify_strict(ephemeral.as_flattened(), &signature));
    verified.map_err(|_| GatewayProtocolError::Signature)
}

fn exactly<const N: usize>(message: &[u8], number: u8) -> Result<&[u8; N], GatewayProtocolError> {
    let wrong_length = GatewayProtocolError::HandshakeLength { number, expected: N, got: message.len() };
    message.try_into().map_err(|_| wrong_length)
}
