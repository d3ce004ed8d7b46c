//! What proofs are bound to (`docs/protocol/crypto.md` §8.11): a key or a dealing counts only for the account or dealer
//! that made it, in the key generation that it was made for.

use sha2::{Digest, Sha256};

use crate::NodeIndex;

const DOMAIN: &[u8] = b"NYM_DKG_FORMAT_2";
const KEY: u8 = 1;
const DEALING: u8 = 2;

/// One key generation, as the proofs of its keys and dealings name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Session {
    digest: Option<[u8; 32]>,
    /// Whether copies and identity points count.
    pub(crate) is_lenient: bool,
}

impl Session {
    /// Format 1, in which the published crate (1.21) proves: nothing is bound, so that whoever sees a key or a dealing can
    /// hand it in as its own. All parties of a key generation must speak the same format.
    pub const FORMAT_1: Self = Self { digest: None, is_lenient: false };

    /// Format 1 among upstream's signers. They count copied keys and dealings, and identity points. Whoever left those out
    /// would derive another key than they do. They also draw other challenges for the proof of chunking.
    #[doc(hidden)]
    pub const UPSTREAM: Self = Self { digest: None, is_lenient: true };

    /// The attempt number `epoch` under a contract of a chain.
    pub fn new(chain_id: &str, contract: &str, epoch: u64) -> Self {
        let mut digest = Sha256::new_with_prefix(DOMAIN);
        for text in [chain_id, contract] {
            digest.update((text.len() as u64).to_be_bytes());
            digest.update(text);
        }
        digest.update(epoch.to_be_bytes());
        Self { digest: Some(digest.finalize().into()), is_lenient: false }
    }

    /// For the encryption key that an account registers. It has no node index yet when it proves that it can decrypt.
    pub fn key_of(&self, account: &str) -> Binding {
        self.bind(KEY, &[account.as_bytes()])
    }

    /// For a dealer's dealing of a key component.
    pub fn dealing_of(&self, dealer: NodeIndex, component: usize) -> Binding {
        self.bind(DEALING, &[&dealer.get().to_be_bytes(), &(component as u64).to_be_bytes()])
    }

    fn bind(&self, kind: u8, parts: &[&[u8]]) -> Binding {
        let digest = self.digest.map(|session| {
            let mut digest = Sha256::new_with_prefix(session).chain_update([kind]);
            parts.iter().for_each(|part| digest.update(part));
            digest.finalize().into()
        });
        Binding { digest, discards_challenges: *self != Self::UPSTREAM }
    }
}

/// Of no chain: what is proven for it counts in no key generation.
impl Default for Session {
    fn default() -> Self {
        Self::new("", "", 0)
    }
}

/// Whose key or dealing it is, and in which key generation: hashed before everything else that a proof's first challenge
/// hashes.
///
/// Transcripts of format 1 are whole numbers of group elements long. These 32 bytes make every transcript of format 2
/// another length, so that a proof of one format is none of the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Binding {
    digest: Option<[u8; 32]>,
    /// Whether the oracle skips half of its stream. Upstream's signers do not, from nym-api 1.1.90 on.
    pub(crate) discards_challenges: bool,
}

impl Binding {
    /// Of [`Session::FORMAT_1`]: none.
    pub const FORMAT_1: Self = Self { digest: None, discards_challenges: true };

    pub(crate) fn as_bytes(&self) -> &[u8] {
        self.digest.as_ref().map_or(&[], |binding| binding)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]
mod tests {
    use super::*;

    #[test]
    fn everything_that_tells_keys_and_dealings_apart_is_bound() {
        let node = |index| NodeIndex::new(index).unwrap();
        let here = Session::new("nyx", "n1dkg", 7);
        let bindings = [
            here.key_of("n1one"),
            here.key_of("n1two"),
            here.dealing_of(node(1), 0),
            here.dealing_of(node(1), 1),
            here.dealing_of(node(2), 0),
            Session::new("nyx", "n1dkg", 8).key_of("n1one"),
            Session::new("nyx", "n1other", 7).key_of("n1one"),
            Session::new("nyxn", "1dkg", 7).key_of("n1one"),
            Session::FORMAT_1.key_of("n1one"),
        ];
        for (place, binding) in bindings.iter().enumerate() {
            assert!(!bindings[..place].contains(binding), "binding {place} is that of another");
        }
        assert_eq!(Session::FORMAT_1.dealing_of(node(1), 0), Binding::FORMAT_1);
        assert!(Binding::FORMAT_1.as_bytes().is_empty());
    }

    /// Derived from `docs/protocol/crypto.md` §8.11 with another implementation of SHA-256.
    #[test]
    fn bindings_are_those_of_the_specification() {
        let session = Session::new("nyx", "n1dkg", 7);
        assert_eq!(
            hex::encode(session.key_of("n1one").as_bytes()),
            "e5a374c099f4ba9b19a268d2b9d7ff5e839c5e8ac97e3230989d6815bf683e9f"
        );
        assert_eq!(
            hex::encode(session.dealing_of(NodeIndex::new(3).unwrap(), 4).as_bytes()),
            "606fbb5e042f65bc78b421f3d184ab6828a0d8e1672b173a82bf2f072c9d664a"
        );
    }
}
