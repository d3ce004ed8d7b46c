//! Who receives shares: the registered dealers whose encryption keys hold up (`docs/protocol/crypto.md` §8.3, §11.6).

use std::collections::HashMap;
use std::sync::OnceLock;

use nym_curve::{Comb, G1, G1Affine};

use crate::{DkgError, NodeIndex, PublicKey, PublicKeyWithProof, Session};

/// The receivers of a ceremony, ascending by node index, with distinct indices and, except among upstream's signers, distinct keys.
///
/// A receiver's position in this list, not in the list of everyone who registered, is the row of its ciphertexts.
#[derive(Clone, Debug, Default)]
pub struct Receivers {
    indices: Vec<NodeIndex>,
    keys: Vec<G1Affine>,
    /// The same keys with tables for secret multiples, built by the first dealing: 20 KiB each.
    tables: OnceLock<Vec<Comb<G1>>>,
    /// As in the session that they were admitted to.
    pub(crate) is_lenient: bool,
}

impl PartialEq for Receivers {
    fn eq(&self, other: &Self) -> bool {
        self.indices == other.indices && self.keys == other.keys
    }
}

impl Eq for Receivers {}

/// What a dealer has registered on chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Registration<'a> {
    /// Its node index.
    pub node: u64,
    /// Its account.
    pub account: &'a str,
    /// Base58 of its encryption key with proof.
    pub key: &'a str,
}

/// A registration that is left out, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The index it was registered under.
    pub node: u64,
    /// What is wrong with it.
    pub reason: DkgError,
}

impl Receivers {
    /// From keys that are known to be good.
    ///
    /// # Errors
    /// [`DkgError::DuplicateNode`], [`DkgError::DuplicateKey`].
    pub fn new(members: impl IntoIterator<Item = (NodeIndex, PublicKey)>) -> Result<Self, DkgError> {
        let mut members: Vec<_> = members.into_iter().collect();
        members.sort_by_key(|(index, _)| *index);
        let mut receivers = Self::default();
        let mut holders = HashMap::with_capacity(members.len());
        for (index, key) in members {
            receivers.push(index, key, &mut holders)?;
        }
        Ok(receivers)
    }

    /// From the registrations on chain. Those that cannot be used are returned by name; the others go on.
    ///
    /// Of two nodes with one key the lower index keeps it. Only owners who share their secret can come to that, as the key
    /// must be proven for either account; in format 1 it takes a copy of what the other has registered.
    pub fn admit<'a>(
        session: &Session,
        registrations: impl IntoIterator<Item = Registration<'a>>,
    ) -> (Self, Vec<Refused>) {
        let mut registrations: Vec<_> = registrations.into_iter().collect();
        registrations.sort_by_key(|registration| registration.node);
        let mut receivers = Self { is_lenient: session.is_lenient, ..Self::default() };
        let mut holders = HashMap::with_capacity(registrations.len());
        let mut refused = Vec::new();
        for Registration { node, account, key } in registrations {
            let admitted = NodeIndex::new(node).and_then(|index| {
                let registered = PublicKeyWithProof::read_base58(key, session.is_lenient)?;
                registered.verify(&session.key_of(account))?;
                receivers.push(index, registered.key(), &mut holders)
            });
            if let Err(reason) = admitted {
                refused.push(Refused { node, reason });
            }
        }
        (receivers, refused)
    }

    fn push(
        &mut self,
        index: NodeIndex,
        key: PublicKey,
        holders: &mut HashMap<[u8; 48], NodeIndex>,
    ) -> Result<(), DkgError> {
        if self.indices.last() == Some(&index) {
            return Err(DkgError::DuplicateNode(index));
        }
        if let Some(holder) = holders.get(&key.point().to_bytes()).filter(|_| !self.is_lenient) {
            return Err(DkgError::DuplicateKey { node: index, holder: *holder });
        }
        holders.insert(key.point().to_bytes(), index);
        self.indices.push(index);
        self.keys.push(*key.point());
        Ok(())
    }

    /// Number of receivers n.
    pub fn len(&self) -> usize {
        self.indices.len()
    }

    /// Whether there is no receiver.
    pub fn is_empty(&self) -> bool {
        self.indices.is_empty()
    }

    /// The node indices, ascending.
    pub fn indices(&self) -> &[NodeIndex] {
        &self.indices
    }

    /// The row of a receiver's ciphertexts.
    ///
    /// # Errors
    /// [`DkgError::UnknownReceiver`].
    pub fn position(&self, node: NodeIndex) -> Result<usize, DkgError> {
        self.indices.binary_search(&node).map_err(|_| DkgError::UnknownReceiver(node))
    }

    /// y_1..y_n in the same order.
    pub(crate) fn keys(&self) -> &[G1Affine] {
        &self.keys
    }

    pub(crate) fn tables(&self) -> &[Comb<G1>] {
        self.tables.get_or_init(|| self.keys.iter().map(|key| Comb::new(*key)).collect())
    }

    /// Refuses thresholds outside 1..=n.
    pub(crate) fn check_threshold(&self, threshold: usize) -> Result<(), DkgError> {
        if self.is_empty() {
            return Err(DkgError::NoReceivers);
        }
        if (1..=self.len()).contains(&threshold) {
            Ok(())
        } else {
            Err(DkgError::Threshold { threshold, receivers: self.len() })
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]
mod tests {
    use rand_chacha::ChaCha20Rng;
    use rand_chacha::rand_core::SeedableRng;

    use super::*;
    use crate::KeyPair;

    #[test]
    fn bad_registrations_are_named_and_do_not_shift_the_others() {
        let mut rng = ChaCha20Rng::from_seed([3; 32]);
        let session = Session::new("nyx", "n1dkg", 1);
        let keys: Vec<KeyPair> =
            ["a", "b", "c"].iter().map(|account| KeyPair::generate(&session.key_of(account), &mut rng)).collect();
        let texts: Vec<String> = keys.iter().map(|pair| pair.public.to_base58()).collect();
        let mut forged = keys[2].public.to_bytes();
        forged[100] ^= 1;
        let forged = bs58::encode(forged).into_string();

        let registrations = [
            (9, "b", texts[1].as_str()),
            (2, "c", forged.as_str()),
            (5, "a", &texts[0]),
            (0, "c", &texts[2]),
            (7, "a", &texts[0]),
            (9, "c", &texts[2]),
            (3, "c", "l"),
            (1, "thief", &texts[0]),
        ]
        .map(|(node, account, key)| Registration { node, account, key });
        let (receivers, refused) = Receivers::admit(&session, registrations);
        let node = |index| NodeIndex::new(index).unwrap();
        assert_eq!(receivers.indices(), [node(5), node(9)]);
        assert_eq!(receivers.position(node(9)), Ok(1));
        assert_eq!(receivers.position(node(7)), Err(DkgError::UnknownReceiver(node(7))));
        assert_eq!(
            refused,
            [
                Refused { node: 0, reason: DkgError::ZeroIndex },
                Refused { node: 1, reason: DkgError::KeyProof },
                Refused { node: 2, reason: DkgError::KeyProof },
                Refused { node: 3, reason: DkgError::NotBase58 },
                Refused { node: 7, reason: DkgError::DuplicateKey { node: node(7), holder: node(5) } },
                Refused { node: 9, reason: DkgError::DuplicateNode(node(9)) },
            ]
        );
        assert_eq!(
            Receivers::new([(node(1), keys[0].public.key()), (node(1), keys[1].public.key())]),
            Err(DkgError::DuplicateNode(node(1)))
        );
    }
}
