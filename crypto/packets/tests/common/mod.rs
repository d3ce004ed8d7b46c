//! Vectors, and randomness that a vector prescribes.

use std::time::Duration;

use nym_packets::{Destination, HeaderPlan, Hop, NodeAddress, PublicKey, SecretKey, Version};
use rand::{CryptoRng, RngCore};
use serde_json::Value;
use sha2::{Digest, Sha256};

/// A file of `docs/protocol/vectors`.
pub fn vectors(name: &str) -> Value {
    let path = format!("{}/../../docs/protocol/vectors/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text"))
}

pub fn bytes(value: &Value) -> Vec<u8> {
    hex::decode(text(value)).unwrap()
}

pub fn array<const N: usize>(value: &Value) -> [u8; N] {
    bytes(value).try_into().unwrap()
}

pub fn number(value: &Value) -> usize {
    value.as_u64().unwrap().try_into().unwrap()
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

pub fn sha256(bytes: &[u8]) -> [u8; 32] {
    Sha256::digest(bytes).into()
}

/// Gives the bytes that it was made of, then panics.
pub struct Prescribed(std::vec::IntoIter<u8>);

impl Prescribed {
    pub fn new(parts: &[&[u8]]) -> Self {
        Self(parts.concat().into_iter())
    }
}

impl RngCore for Prescribed {
    fn next_u32(&mut self) -> u32 {
        let mut bytes = [0; 4];
        self.fill_bytes(&mut bytes);
        u32::from_le_bytes(bytes)
    }

    fn next_u64(&mut self) -> u64 {
        let mut bytes = [0; 8];
        self.fill_bytes(&mut bytes);
        u64::from_le_bytes(bytes)
    }

    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        bytes.iter_mut().for_each(|byte| *byte = self.0.next().expect("the vector prescribes enough bytes"));
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), rand::Error> {
        self.fill_bytes(bytes);
        Ok(())
    }
}

impl CryptoRng for Prescribed {}

/// The route that `sphinx.json` describes and the other files refer to.
pub struct Route {
    pub secrets: Vec<SecretKey>,
    pub hops: Vec<Hop>,
    pub destination: Destination,
    padding: Vec<u8>,
}

impl Route {
    pub fn of_vectors() -> Self {
        let route = &vectors("sphinx")["route"];
        let hop = |index: usize| Hop {
            address: NodeAddress::split_from(&bytes(&route["addresses"][index])).unwrap().0,
            key: PublicKey::from_bytes(array(&route["node_public_keys"][index])).into(),
            delay: Duration::from_nanos(route["delays_ns"][index].as_u64().unwrap()),
        };
        Self {
            secrets: list(&route["node_secrets"]).iter().map(|secret| SecretKey::from_bytes(array(secret))).collect(),
            hops: (0..4).map(hop).collect(),
            destination: Destination { address: array(&route["destination"]), identifier: array(&route["identifier"]) },
            padding: bytes(&route["final_block_padding"]),
        }
    }

    pub fn plan(&self, hops: usize, version: Version) -> HeaderPlan<'_> {
        HeaderPlan { route: &self.hops[..hops], destination: self.destination, version }
    }

    /// What a header with this secret draws from its randomness.
    pub fn randomness(&self, hops: usize, secret: &Value) -> Vec<u8> {
        [&bytes(secret), &self.padding[..300 - 60 * (hops - 1) - 52]].concat()
    }
}
