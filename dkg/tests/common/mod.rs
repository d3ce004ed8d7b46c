//! Parties of ceremonies, shared by the integration tests.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::sync::OnceLock;

use nym_dkg::{Base, Binding, Ceremony, Dealing, KeyPair, NodeIndex, PublicKey, Receivers, Registration, Session};
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::SeedableRng;

/// The account that all parties register with: a key is proven for its account, whoever else has it.
const ACCOUNT: &str = "n1signer";

pub fn rng(seed: u8) -> ChaCha20Rng {
    ChaCha20Rng::from_seed([seed; 32])
}

pub fn node(index: u64) -> NodeIndex {
    NodeIndex::new(index).unwrap()
}

/// The key generation of the tests.
pub fn session() -> Session {
    Session::new("nyx", "n1dkg", 5)
}

/// The place of a single dealing.
pub fn place() -> Binding {
    session().dealing_of(node(3), 0)
}

/// Eight key pairs, generated once per test program.
pub fn key_pairs() -> &'static [KeyPair] {
    static PAIRS: OnceLock<Vec<KeyPair>> = OnceLock::new();
    PAIRS.get_or_init(|| {
        let mut rng = rng(77);
        (0..8).map(|_| KeyPair::generate(&session().key_of(ACCOUNT), &mut rng)).collect()
    })
}

/// The first `n` key pairs under uneven indices 3, 5, 7, ….
pub fn parties(n: usize) -> (Receivers, Vec<(NodeIndex, &'static KeyPair)>) {
    let parties: Vec<_> = (1u64..).zip(&key_pairs()[..n]).map(|(i, pair)| (node(2 * i + 1), pair)).collect();
    let receivers = Receivers::new(parties.iter().map(|(index, pair)| (*index, public(pair)))).unwrap();
    (receivers, parties)
}

pub fn public(pair: &KeyPair) -> PublicKey {
    pair.public.key()
}

/// The ceremony of parties that have registered.
pub fn ceremony(parties: &[(NodeIndex, &KeyPair)], threshold: usize, key_size: usize, base: Option<Base>) -> Ceremony {
    let keys: Vec<_> = parties.iter().map(|(index, pair)| (index.get(), pair.public.to_base58())).collect();
    let registrations = keys.iter().map(|(node, key)| Registration { node: *node, account: ACCOUNT, key });
    let ceremony = Ceremony::new(session(), registrations, threshold, key_size, base).unwrap();
    assert_eq!(ceremony.refused(), []);
    ceremony
}

/// Dealings as they are read from the chain.
pub fn on_chain(dealings: &[Dealing]) -> Vec<Option<Vec<u8>>> {
    dealings.iter().map(|dealing| Some(dealing.to_bytes())).collect()
}
