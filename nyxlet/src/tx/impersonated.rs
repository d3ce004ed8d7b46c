//! Accounts that anybody may send for.

use std::collections::BTreeSet;

use parking_lot::RwLock;

/// The addresses whose transactions pass with any key and any signature. Sequence and fee count as ever. This is a
/// setting of the running process and no part of the state.
#[derive(Default)]
pub struct Impersonated(RwLock<BTreeSet<Vec<u8>>>);

impl Impersonated {
    /// The most at one time.
    pub const MOST: usize = 10_000;

    /// Adds an address; `false` where there is no room.
    #[must_use]
    pub fn add(&self, address: &[u8]) -> bool {
        let mut addresses = self.0.write();
        if addresses.len() < Self::MOST {
            addresses.insert(address.to_vec());
        }
        addresses.contains(address)
    }

    /// Has the address sign for itself again, also what waits already.
    pub fn remove(&self, address: &[u8]) {
        self.0.write().remove(address);
    }

    /// All of them, in bech32.
    pub fn list(&self) -> Vec<String> {
        self.0.read().iter().map(|address| crate::address::encode(address)).collect()
    }

    /// Those of `signers` that are impersonated now.
    pub(super) fn among<'a>(&self, signers: &'a [Vec<u8>]) -> Vec<&'a [u8]> {
        let addresses = self.0.read();
        signers.iter().map(Vec::as_slice).filter(|signer| addresses.contains(*signer)).collect()
    }
}
