//! One digest of everything that routing needs from the chain (`docs/protocol/topology.md` §2).
//!
//! Bonds are the leaves of a Merkle tree by node id, so one change rewrites three hashes. Readers compute the same with [`digest`].

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, HexBinary, Order, StdResult, Storage, to_json_vec};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::roles::active_nodes;
use crate::stake_table;
use crate::state::{INTERVAL, KEY_ROTATION, REWARDING, bonds};
use crate::types::{Interval, KeyRotationState, NodeId, NymNode, Role, RoleAssignment};

/// Storage key of the [`Commitment`], in JSON.
pub const COMMITMENT_KEY: &[u8] = b"directory";
/// Storage key of the approved score table, in raw bytes. Absent without one.
pub const SCORES_KEY: &[u8] = b"directory_scores";
/// Storage key of this epoch's table of stakes, in raw bytes (`docs/protocol/hops.md` §1). Absent before contract 1.8.0.
pub const STAKES_KEY: &[u8] = b"directory_stakes";
/// Storage key of this epoch's [`DescriptionProposal`]s, as a JSON list. Absent without any.
pub const DESCRIPTION_PROPOSALS_KEY: &[u8] = b"description_proposals";
/// Storage key of the hash of the descriptions that are approved for the next epoch, in raw bytes. Absent until then.
pub const NEXT_DESCRIPTIONS_KEY: &[u8] = b"next_descriptions";

/// The digest of roles and scores, the hash of this epoch's descriptions if any were approved, and the hash of its stakes.
const ROLES_KEY: &[u8] = b"directory_roles";
/// Followed by a level and an index.
const TREE_KEY: &[u8] = b"directory_tree";
/// Each inner node has up to 2^5 children.
const FANOUT_BITS: u32 = 5;
/// The highest stored level. The digest covers all its nodes.
const TOP: u8 = 2;

/// A SHA-256 hash.
pub type Hash = [u8; 32];

/// What a client reads from the chain in each epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Commitment {
    /// The current epoch.
    pub interval: Interval,
    /// When packet keys change.
    pub key_rotation: KeyRotationState,
    /// The [`digest`] of bonds, roles and scores.
    pub digest: HexBinary,
    /// The hash of the node descriptions that the rewarders approved for this epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub descriptions: Option<HexBinary>,
    /// The SHA-256 of this epoch's table of stakes. Absent before contract 1.8.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stakes: Option<HexBinary>,
}

/// A list of node descriptions that a rewarder has proposed for the next epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DescriptionProposal {
    /// SHA-256 of the list.
    pub hash: HexBinary,
    /// Who has approved it, the proposer first.
    pub approvals: Vec<Addr>,
}

/// The digest that the contract has for these bonds, these roles in the order of assignment, and this score table.
#[must_use]
pub fn digest(bonds: &BTreeMap<NodeId, NymNode>, roles: &[RoleAssignment], scores: &[u8]) -> Hash {
    let mut hashes: Vec<(u32, Hash)> = bonds.iter().map(|(id, node)| (*id, leaf(*id, node))).collect();
    for level in 1..=TOP {
        let parent = |children: &[(u32, Hash)]| {
            let joined: Vec<u8> = children.iter().flat_map(|(_, hash)| *hash).collect();
            (children[0].0 >> FANOUT_BITS, hash(level, &[&joined]))
        };
        hashes = hashes.chunk_by(|a, b| a.0 >> FANOUT_BITS == b.0 >> FANOUT_BITS).map(parent).collect();
    }
    let top: Vec<u8> = hashes.iter().flat_map(|(_, hash)| *hash).collect();
    hash(TOP + 1, &[&roles_digest(roles, scores), &top])
}

/// Writes scores from 0 to 100 as pairs of bytes: the distance from the previous node id, and the score. A pair with the score
/// 255 only adds to the distance.
#[must_use]
pub fn encode_scores(scores: &BTreeMap<NodeId, u8>) -> Vec<u8> {
    let (mut table, mut previous) = (Vec::new(), 0);
    for (&node_id, &score) in scores {
        while node_id - previous > u32::from(u8::MAX) {
            table.extend([u8::MAX, u8::MAX]);
            previous += u32::from(u8::MAX);
        }
        table.extend([(node_id - previous).to_be_bytes()[3], score.min(100)]);
        previous = node_id;
    }
    table
}

/// Reads what [`encode_scores`] wrote.
#[must_use]
pub fn decode_scores(table: &[u8]) -> BTreeMap<NodeId, u8> {
    let mut node_id: NodeId = 0;
    let entries = table.chunks_exact(2).map(|pair| {
        node_id = node_id.saturating_add(pair[0].into());
        (node_id, pair[1])
    });
    entries.filter(|(_, score)| *score <= 100).collect()
}

pub(crate) fn roles_digest(roles: &[RoleAssignment], scores: &[u8]) -> Hash {
    let mut lists = Vec::new();
    for assignment in roles {
        lists.extend_from_slice(&(assignment.nodes.len() as u64).to_be_bytes());
        for node_id in &assignment.nodes {
            lists.extend_from_slice(&node_id.to_be_bytes());
        }
    }
    hash(TOP + 2, &[&lists, scores])
}

pub(crate) fn save_scores(storage: &mut dyn Storage, scores: &[u8]) {
    save(storage, SCORES_KEY, Some(scores).filter(|scores| !scores.is_empty()));
}

/// Follows a change of these bonds, given by ascending id.
#[inline(never)]
pub(crate) fn commit_bonds(storage: &mut dyn Storage, node_ids: &[NodeId]) -> StdResult<()> {
    for &node_id in node_ids {
        let leaf = bonds().may_load(storage, node_id)?.map(|bond| leaf(node_id, &bond.node));
        save(storage, &tree_key(0, node_id), leaf.as_ref().map(Hash::as_slice));
    }
    for level in 1..=TOP {
        let mut previous = None;
        for index in node_ids.iter().map(|node_id| node_id >> (FANOUT_BITS * u32::from(level))) {
            if previous.replace(index) != Some(index) {
                let (first, end) = (index << FANOUT_BITS, (index + 1).saturating_mul(1 << FANOUT_BITS));
                let children = joined(storage, &tree_key(level - 1, first), &tree_key(level - 1, end));
                match children.is_empty() {
                    true => storage.remove(&tree_key(level, index)),
                    false => storage.set(&tree_key(level, index), &hash(level, &[&children])),
                }
            }
        }
    }
    commit(storage)
}

/// Follows a new epoch.
#[inline(never)]
pub(crate) fn commit_roles(storage: &mut dyn Storage) -> StdResult<()> {
    let descriptions = storage.get(NEXT_DESCRIPTIONS_KEY).unwrap_or_default();
    storage.remove(NEXT_DESCRIPTIONS_KEY);
    storage.remove(DESCRIPTION_PROPOSALS_KEY);
    let stakes = stake_table::take(storage)?;
    save_roles(storage, &descriptions, &stakes)
}

/// The first bonded node after this one. Leaves are much cheaper to read than bonds.
pub(crate) fn next_bonded(storage: &dyn Storage, node_id: NodeId) -> Option<NodeId> {
    let (start, end) = (tree_key(0, node_id.checked_add(1)?), tree_key(1, 0));
    let (key, _) = storage.range(Some(&start), Some(&end), Order::Ascending).next()?;
    key.last_chunk().copied().map(NodeId::from_be_bytes)
}

fn save_roles(storage: &mut dyn Storage, descriptions: &[u8], stakes: &[u8]) -> StdResult<()> {
    let mut roles = Vec::new();
    for role in Role::IN_ORDER_OF_ASSIGNMENT {
        roles.push(RoleAssignment { role, nodes: active_nodes(storage, role)? });
    }
    let scores = storage.get(SCORES_KEY).unwrap_or_default();
    storage.set(STAKES_KEY, stakes);
    storage.set(ROLES_KEY, &[&roles_digest(&roles, &scores), descriptions, &Sha256::digest(stakes)].concat());
    commit(storage)
}

/// Writes the [`Commitment`]. In the middle of a first migration the roles are still missing, and it waits for them.
#[inline(never)]
pub(crate) fn commit(storage: &mut dyn Storage) -> StdResult<()> {
    let Some(stored) = storage.get(ROLES_KEY) else { return Ok(()) };
    let (roles, rest) = stored.split_at(size_of::<Hash>());
    let (descriptions, stakes) = rest.split_at(rest.len().saturating_sub(size_of::<Hash>()));
    let top = joined(storage, &tree_key(TOP, 0), &tree_key(TOP + 1, 0));
    let commitment = Commitment {
        interval: INTERVAL.load(storage)?,
        key_rotation: KEY_ROTATION.load(storage)?,
        digest: hash(TOP + 1, &[roles, &top]).into(),
        descriptions: (!descriptions.is_empty()).then(|| descriptions.into()),
        stakes: Some(stakes.into()),
    };
    storage.set(COMMITMENT_KEY, &to_json_vec(&commitment)?);
    Ok(())
}

/// Builds the tree and the table of stakes for a contract whose earlier code had none.
#[inline(never)]
pub(crate) fn rebuild(storage: &mut dyn Storage) -> StdResult<()> {
    // Every bonded node has stakes.
    let mut node_ids = Vec::new();
    for key in REWARDING.keys_raw(storage, None, None, Order::Ascending) {
        node_ids.extend(key.try_into().ok().map(NodeId::from_be_bytes));
    }
    commit_bonds(storage, &node_ids)?;
    if !KEY_ROTATION.exists(storage) {
        return Ok(());
    }
    let mut stored = storage.get(ROLES_KEY).unwrap_or_default();
    let stakes = match storage.get(STAKES_KEY) {
        Some(stakes) => {
            stored.truncate(stored.len().saturating_sub(size_of::<Hash>()));
            stakes
        }
        None => stake_table::build(storage)?,
    };
    save_roles(storage, stored.get(size_of::<Hash>()..).unwrap_or_default(), &stakes)
}

fn leaf(node_id: NodeId, node: &NymNode) -> Hash {
    let port = node.custom_http_port.map_or(u32::MAX, u32::from);
    let (identity, host) = (node.identity_key.as_bytes(), node.host.as_bytes());
    hash(0, &[&node_id.to_be_bytes(), &port.to_be_bytes(), &(identity.len() as u64).to_be_bytes(), identity, host])
}

#[inline(never)]
fn hash(tag: u8, parts: &[&[u8]]) -> Hash {
    let mut hasher = Sha256::new_with_prefix([tag]);
    for part in parts {
        hasher.update(part);
    }
    hasher.finalize().into()
}

fn tree_key(level: u8, index: u32) -> Vec<u8> {
    [TREE_KEY, &[level], &index.to_be_bytes()].concat()
}

/// The values of a range of keys, one after another.
fn joined(storage: &dyn Storage, start: &[u8], end: &[u8]) -> Vec<u8> {
    let mut joined = Vec::new();
    for (_, hash) in storage.range(Some(start), Some(end), Order::Ascending) {
        joined.extend_from_slice(&hash);
    }
    joined
}

/// Reading costs a tenth of writing, and a migration finds most values unchanged.
fn save(storage: &mut dyn Storage, key: &[u8], value: Option<&[u8]>) {
    match value {
        _ if storage.get(key).as_deref() == value => {}
        Some(value) => storage.set(key, value),
        None => storage.remove(key),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::MockStorage;
    use cosmwasm_std::{coin, from_json};
    use rand::rngs::StdRng;
    use rand::{Rng as _, SeedableRng as _};

    use super::*;
    use crate::types::NymNodeBond;

    #[test]
    fn the_stored_digest_follows_every_change_of_the_bonds() {
        let (mut storage, mut random, mut nodes) = (MockStorage::new(), StdRng::seed_from_u64(1), BTreeMap::new());
        INTERVAL.save(&mut storage, &Interval::beginning(9, std::time::Duration::from_secs(9), 0).unwrap()).unwrap();
        KEY_ROTATION.save(&mut storage, &KeyRotationState { validity_epochs: 3, initial_epoch_id: 0 }).unwrap();
        crate::roles::initialise(&mut storage).unwrap();
        save_roles(&mut storage, &[], &[0; 3]).unwrap();
        let roles = Role::IN_ORDER_OF_ASSIGNMENT.map(|role| RoleAssignment { role, nodes: Vec::new() });
        let mut previous = digest(&nodes, &roles, &[]);
        for step in 0..300 {
            // Around the borders of both levels.
            let node_id: NodeId = [30, 1022, 70_000][step % 3] + random.gen_range(0..4);
            if random.gen_bool(0.5) && nodes.remove(&node_id).is_some() {
                bonds().remove(&mut storage, node_id).unwrap();
            } else {
                let name = node_id.to_string();
                let node = NymNode { host: step.to_string(), custom_http_port: None, identity_key: name.clone() };
                nodes.insert(node_id, node.clone());
                let (owner, original_pledge) = (Addr::unchecked(name), coin(1, "unym"));
                let bond =
                    NymNodeBond { node_id, owner, original_pledge, bonding_height: 1, is_unbonding: false, node };
                bonds().save(&mut storage, node_id, &bond).unwrap();
            }
            commit_bonds(&mut storage, &[node_id]).unwrap();
            let stored: Commitment = from_json(storage.get(COMMITMENT_KEY).unwrap()).unwrap();
            let expected = digest(&nodes, &roles, &[]);
            assert!(stored.digest == expected && expected != previous, "step {step}");
            previous = expected;
        }
    }

    #[test]
    fn scores_survive_gaps_between_node_ids() {
        let scores = BTreeMap::from([(1, 100), (2, 0), (257, 50), (513, 7), (9000, 99)]);
        let table = encode_scores(&scores);
        assert_eq!(table[..10], [1, 100, 1, 0, 255, 50, 255, 255, 1, 7]);
        assert_eq!(decode_scores(&table), scores);
    }
}
