//! What a hop and the sender derive from the secret that they share (1.3).

use aes::Aes128;
use ctr::cipher::{KeyIvInit, StreamCipher};
use hkdf::Hkdf;
use hmac::{Hmac, Mac};
use sha2::Sha256;
use zeroize::{Zeroize, ZeroizeOnDrop, Zeroizing};

const INFO: &[u8] =
    b"Dwste mou enan moxlo arketa makru kai ena upomoxlio gia na ton topothetisw kai tha kinisw thn gh.";
const PAYLOAD_SALT: &[u8] = b"sphinx-payload-key-V01-CS01-HKDF:SHA256-SALT";
const PAYLOAD_INFO: &[u8] = b"sphinx-payload-key-V01-CS01-HKDF:SHA256-INFO";

/// Bytes of a header's authentication code, which is half an HMAC-SHA256.
pub(crate) const MAC_LEN: usize = 16;
/// Bytes of the seed that a payload key is expanded from.
pub(crate) const SEED_LEN: usize = 16;
/// Bytes of a payload key.
pub(crate) const PAYLOAD_KEY_LEN: usize = 192;

/// A payload key: the four keys of the wide-block cipher.
pub(crate) type PayloadKey = [u8; PAYLOAD_KEY_LEN];

/// The 288 bytes that one shared secret is expanded to.
#[derive(Clone, Zeroize, ZeroizeOnDrop)]
pub(crate) struct HopSecrets([u8; 288]);

impl HopSecrets {
    /// Expands the X25519 result of a node's key and a header's first element.
    pub(crate) fn expand(shared: &[u8; 32]) -> Self {
        let mut secrets = Self([0; 288]);
        Hkdf::<Sha256>::new(None, shared).expand(INFO, &mut secrets.0).expect("nine hashes are no more than 255");
        secrets
    }

    /// XORs the keystream of the routing information onto `bytes`, from its start.
    pub(crate) fn apply_stream(&self, bytes: &mut [u8]) {
        stream(self.part(0), &[0; 16], bytes);
    }

    /// Authentication code over the encrypted routing information.
    pub(crate) fn mac(&self, routing: &[u8]) -> [u8; MAC_LEN] {
        let mut mac = Hmac::<Sha256>::new_from_slice(self.part::<16>(16)).expect("HMAC takes keys of any length");
        mac.update(routing);
        let full = mac.finalize().into_bytes();
        std::array::from_fn(|index| full[index])
    }

    /// The key that versions up to 258 encrypt the payload with.
    pub(crate) fn full_payload_key(&self) -> &PayloadKey {
        self.part(32)
    }

    /// The seed of the key that later versions encrypt the payload with.
    pub(crate) fn payload_seed(&self) -> &[u8; SEED_LEN] {
        self.part(32)
    }

    /// What the header's element is multiplied by on its way to the next hop.
    pub(crate) fn blinding(&self) -> &[u8; 32] {
        self.part(224)
    }

    /// What tells a packet from all others that the node has seen.
    pub(crate) fn replay_tag(&self) -> &[u8; 32] {
        self.part(256)
    }

    fn part<const N: usize>(&self, at: usize) -> &[u8; N] {
        self.0[at..].first_chunk().expect("the parts lie within the 288 bytes")
    }
}

/// Expands a seed to the payload key of versions from 259 on.
pub(crate) fn payload_key(seed: &[u8; SEED_LEN]) -> Zeroizing<PayloadKey> {
    let mut key = Zeroizing::new([0; PAYLOAD_KEY_LEN]);
    Hkdf::<Sha256>::new(Some(PAYLOAD_SALT), seed)
        .expand(PAYLOAD_INFO, &mut *key)
        .expect("six hashes are no more than 255");
    key
}

/// XORs AES-128-CTR keystream onto `bytes`.
pub(crate) fn stream(key: &[u8; 16], iv: &[u8; 16], bytes: &mut [u8]) {
    ctr::Ctr64BE::<Aes128>::new(key.into(), iv.into()).apply_keystream(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sphinx::lioness::{Keyed, decrypt, encrypt};

    fn vectors() -> serde_json::Value {
        serde_json::from_str(include_str!("../../../../docs/protocol/vectors/sphinx.json")).expect("JSON")
    }

    fn bytes(value: &serde_json::Value) -> Vec<u8> {
        hex::decode(value.as_str().expect("text")).expect("hex")
    }

    #[test]
    fn secrets_and_seeds_are_expanded_as_the_vectors_say() {
        let vectors = vectors();
        for vector in vectors["key_expansion"].as_array().expect("a list") {
            let shared = bytes(&vector["shared_secret"]).try_into().expect("32 bytes");
            assert_eq!(HopSecrets::expand(&shared).0.to_vec(), bytes(&vector["expanded"]));
        }
        for vector in vectors["payload_key"].as_array().expect("a list") {
            let seed = bytes(&vector["seed"]).try_into().expect("16 bytes");
            assert_eq!(payload_key(&seed).to_vec(), bytes(&vector["key"]));
        }
    }

    /// All vectors together, whose lengths differ.
    #[test]
    fn blocks_are_encrypted_as_the_vectors_say() {
        let vectors = vectors();
        let vectors = vectors["lioness"].as_array().expect("a list");
        let blocks = |text: &str| vectors.iter().map(|vector| bytes(&vector[text])).collect::<Vec<_>>();
        let mut processed = blocks("plaintext");
        let mut keyed: Vec<_> = blocks("key")
            .into_iter()
            .zip(&mut processed)
            .map(|(key, block)| Keyed { key: Zeroizing::new(key.try_into().expect("192 bytes")), block })
            .collect();
        encrypt(&mut keyed);
        assert!(keyed.iter().zip(blocks("ciphertext")).all(|(keyed, expected)| *keyed.block == expected));
        decrypt(&mut keyed);
        assert_eq!(processed, blocks("plaintext"));
    }
}
