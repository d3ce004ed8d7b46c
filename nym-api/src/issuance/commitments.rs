//! Merkle trees over issued ticketbooks, one per expiration date (`docs/protocol/crypto.md` §7).

use std::collections::HashMap;

use nym_ecash::{EcashDay, EcashError, MerkleProof, MerkleTree};
use parking_lot::Mutex;

use crate::storage::{Result, Storage};

/// The trees; leaves are in the database, so these are rebuilt at the start.
#[derive(Debug, Default)]
pub(crate) struct Commitments {
    trees: Mutex<HashMap<EcashDay, Tree>>,
}

#[derive(Debug, Default)]
struct Tree {
    /// With their deposits.
    leaves: Vec<Leaf>,
    /// `None` until somebody asks after the last insertion.
    built: Option<MerkleTree>,
}

type Leaf = (u32, [u8; 32]);

impl Tree {
    /// Leaves are ordered by deposit. The order of issuance would let a relay mark its client with a purchase of its own.
    fn build(&mut self) -> (&[Leaf], &MerkleTree) {
        let tree = self.built.get_or_insert_with(|| {
            self.leaves.sort_unstable();
            MerkleTree::from_leaves(self.leaves.iter().map(|(_, hash)| *hash))
        });
        (&self.leaves, tree)
    }
}

/// What is published of a date.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Commitment {
    /// Deposits in order of their leaves, from the one that was asked for.
    pub(crate) deposits: Vec<u32>,
    /// The root.
    pub(crate) root: Option<[u8; 32]>,
}

impl Commitments {
    pub(crate) async fn restore(storage: &Storage) -> Result<Self> {
        let mut trees = HashMap::new();
        for date in storage.expiration_dates().await? {
            trees.insert(date, Tree { leaves: storage.leaves(date).await?, built: None });
        }
        Ok(Self { trees: Mutex::new(trees) })
    }

    /// Adds a leaf that is stored.
    pub(crate) fn insert(&self, expiration: EcashDay, deposit: u32, leaf: [u8; 32]) {
        let mut trees = self.trees.lock();
        let tree = trees.entry(expiration).or_default();
        tree.leaves.push((deposit, leaf));
        tree.built = None;
    }

    /// The root, with at most `limit` deposits from a leaf on.
    pub(crate) fn of(&self, expiration: EcashDay, from: usize, limit: usize) -> Commitment {
        let mut trees = self.trees.lock();
        let Some((leaves, tree)) = trees.get_mut(&expiration).map(Tree::build) else {
            return Commitment { deposits: Vec::new(), root: None };
        };
        Commitment {
            deposits: leaves.iter().skip(from).take(limit).map(|(deposit, _)| *deposit).collect(),
            root: tree.root(),
        }
    }

    /// A proof for those of the deposits that have a leaf.
    pub(crate) fn prove(&self, expiration: EcashDay, deposits: &[u32]) -> std::result::Result<MerkleProof, EcashError> {
        let mut trees = self.trees.lock();
        let (leaves, tree) =
            trees.get_mut(&expiration).ok_or(EcashError::Merkle("no ticketbook of this date was issued here"))?.build();
        let position = |deposit: &u32| leaves.binary_search_by_key(deposit, |(deposit, _)| *deposit).ok();
        tree.prove(&Vec::from_iter(deposits.iter().filter_map(position)))
    }

    pub(crate) fn forget_before(&self, day: EcashDay) {
        self.trees.lock().retain(|date, _| *date >= day);
    }
}
