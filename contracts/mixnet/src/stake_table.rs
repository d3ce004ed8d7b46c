//! The table by which clients weigh their hops: the floors, and each bonded node's stake (`docs/protocol/hops.md` §1).

use std::collections::BTreeMap;

use cosmwasm_std::{DepsMut, MessageInfo, Order, Response, StdResult, Storage, Uint128};
use cw_storage_plus::Bound;

use crate::constants::NYM;
use crate::directory;
use crate::error::ContractError;
use crate::state::{ADMIN, REWARDING, REWARDING_PARAMS};
use crate::types::NodeId;

/// The floors as the next table begins with them. Absent until they are set.
const FLOORS_KEY: &[u8] = b"stake_floors";
/// The next epoch's table, while its roles are awaited.
const NEXT_KEY: &[u8] = b"next_stakes";

/// Sets the floors of a layer, of entries and of exits, from the next table on.
#[inline(never)]
pub(crate) fn update_floors(
    deps: DepsMut,
    info: &MessageInfo,
    floors: [Uint128; 3],
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let mut encoded = Vec::new();
    for floor in floors {
        push(&mut encoded, floor.u128().div_ceil(NYM));
    }
    deps.storage.set(FLOORS_KEY, &encoded);
    Ok(Response::new())
}

/// Writes the next table once the epoch's requests are executed. The approval that begins the epoch could not pay for it: its
/// sender's dry run does not know that it will be the deciding one.
pub(crate) fn prepare(storage: &mut dyn Storage) -> StdResult<()> {
    let table = build(storage)?;
    storage.set(NEXT_KEY, &table);
    Ok(())
}

/// The table of an epoch that begins.
pub(crate) fn take(storage: &mut dyn Storage) -> StdResult<Vec<u8>> {
    let prepared = storage.get(NEXT_KEY);
    storage.remove(NEXT_KEY);
    prepared.map_or_else(|| build(storage), Ok)
}

/// The table of the stakes as they are now.
#[inline(never)]
pub(crate) fn build(storage: &dyn Storage) -> StdResult<Vec<u8>> {
    let saturation = REWARDING_PARAMS.load(storage)?.interval.stake_saturation_point;
    let mut table = storage.get(FLOORS_KEY).unwrap_or_else(|| vec![0; 3]);
    // A range costs half as much as single reads. It also has the nodes that have left with delegations, whose number has no
    // limit, so it begins anew behind each run of them.
    let (mut next, mut previous) = (Some(0), 0);
    while let Some(first) = next.take() {
        for record in REWARDING.range(storage, Some(Bound::inclusive(first)), None, Order::Ascending) {
            let (node_id, node) = record?;
            if node.operator.is_zero() {
                next = directory::next_bonded(storage, node_id);
                break;
            }
            let stake = node.operator.saturating_add(node.delegates).min(saturation);
            push(&mut table, (node_id - previous).into());
            push(&mut table, stake.to_uint_floor().u128() / NYM);
            previous = node_id;
        }
    }
    Ok(table)
}

/// Appends a number in LEB128. None is written with more than 32 bits, so that every reader can add them up.
#[inline(never)]
fn push(table: &mut Vec<u8>, number: u128) {
    let mut rest = u32::try_from(number).unwrap_or(u32::MAX);
    while rest >= 0x80 {
        table.push(rest.to_le_bytes()[0] | 0x80);
        rest >>= 7;
    }
    table.push(rest.to_le_bytes()[0]);
}

/// Reads a table: the floors of a layer, of the entries and of the exits, and each node's stake, all in NYM. `None` if the
/// table is empty or malformed.
#[must_use]
pub fn decode(table: &[u8]) -> Option<([u64; 3], BTreeMap<NodeId, u64>)> {
    let number = |digits: &[u8]| {
        let is_whole = digits.len() <= 5 && digits.last().is_some_and(|last| *last < 0x80);
        is_whole.then(|| digits.iter().rev().fold(0, |number: u64, digit| number << 7 | u64::from(digit & 0x7f)))
    };
    let numbers: Vec<u64> = table.split_inclusive(|byte| *byte < 0x80).map(number).collect::<Option<_>>()?;
    let (floors, nodes) = numbers.split_first_chunk()?;
    let mut node_id: NodeId = 0;
    let mut stakes = BTreeMap::new();
    for pair in nodes.chunks(2) {
        node_id = node_id.checked_add(pair[0].try_into().ok()?)?;
        stakes.insert(node_id, *pair.get(1)?);
    }
    Some((*floors, stakes))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::cell::Cell;
    use std::time::Duration;

    use cosmwasm_std::testing::MockStorage;
    use cosmwasm_std::{Decimal, Record, coin, from_json};
    use nym_contracts_common::Percent;
    use sha2::{Digest as _, Sha256};

    use super::*;
    use crate::directory::{COMMITMENT_KEY, Commitment};
    use crate::state::{INTERVAL, KEY_ROTATION};
    use crate::types::{Interval, KeyRotationState, NodeCostParams, NodeRewarding};

    /// Counts the records that are read, which is what a table's gas follows.
    struct Counting(MockStorage, Cell<usize>);

    impl Storage for Counting {
        fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
            self.1.update(|count| count + 1);
            self.0.get(key)
        }

        fn range<'a>(
            &'a self,
            start: Option<&[u8]>,
            end: Option<&[u8]>,
            order: Order,
        ) -> Box<dyn Iterator<Item = Record> + 'a> {
            Box::new(self.0.range(start, end, order).inspect(|_| self.1.update(|count| count + 1)))
        }

        fn set(&mut self, key: &[u8], value: &[u8]) {
            self.0.set(key, value);
        }

        fn remove(&mut self, key: &[u8]) {
            self.0.remove(key);
        }
    }

    fn set_params(storage: &mut dyn Storage) {
        let params = r#"{"interval":{"reward_pool":"1","staking_supply":"1","staking_supply_scale_factor":"1","epoch_reward_budget":"1",
            "stake_saturation_point":"200000000","sybil_resistance":"0.3","active_set_work_factor":"10","interval_pool_emission":"0.02"},
            "rewarded_set":{"entry_gateways":1,"exit_gateways":1,"mixnodes":3,"standby":0}}"#;
        REWARDING_PARAMS.save(storage, &from_json(params).unwrap()).unwrap();
    }

    /// The table's nodes and the records that were read for it, if these of so many nodes are still bonded.
    fn built(nodes: NodeId, is_bonded: fn(NodeId) -> bool) -> (usize, usize) {
        let mut storage = Counting(MockStorage::new(), Cell::new(0));
        set_params(&mut storage);
        let costs = NodeCostParams { profit_margin_percent: Percent::zero(), interval_operating_cost: coin(0, "unym") };
        let node = NodeRewarding::bonded(costs, &coin(100 * NYM, "unym"), 0).unwrap();
        for node_id in 1..=nodes {
            let operator = if is_bonded(node_id) { node.operator } else { Decimal::zero() };
            REWARDING.save(&mut storage, node_id, &NodeRewarding { operator, ..node.clone() }).unwrap();
            if is_bonded(node_id) {
                storage.set(&[&b"directory_tree\0"[..], &node_id.to_be_bytes()].concat(), &[0; 32]);
            }
        }
        let table = build(&storage).unwrap();
        (decode(&table).unwrap().1.values().filter(|stake| **stake == 100).count(), storage.1.get())
    }

    #[test]
    fn a_table_is_three_floors_and_pairs_of_distance_and_stake() {
        assert_eq!(
            decode(&[0, 0xac, 2, 5, 1, 100, 0xab, 2, 0xff, 0xff, 0xff, 0xff, 0x0f]),
            Some(([0, 300, 5], BTreeMap::from([(1, 100), (300, u32::MAX.into())])))
        );
        let too_long = [0, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0];
        let beyond_the_ids = [0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f, 1, 1, 1];
        for malformed in [&[][..], &[0, 0], &[0, 0, 0, 1], &[0, 0, 0, 1, 0x80], &too_long, &beyond_the_ids] {
            assert_eq!(decode(malformed), None, "{malformed:?}");
        }
    }

    #[test]
    fn its_cost_follows_the_bonded_nodes_however_many_have_left() {
        assert_eq!(built(5000, |node_id| node_id % 1000 == 0), (5, 2 + 3 * 5));
        assert_eq!(built(1000, |_| true), (1000, 2 + 1000));
    }

    #[test]
    fn a_migration_adds_the_table_and_keeps_the_approved_descriptions() {
        for descriptions in [None, Some([7; 32])] {
            let mut storage = MockStorage::new();
            set_params(&mut storage);
            INTERVAL.save(&mut storage, &Interval::beginning(9, Duration::from_secs(9), 0).unwrap()).unwrap();
            KEY_ROTATION.save(&mut storage, &KeyRotationState { validity_epochs: 3, initial_epoch_id: 0 }).unwrap();
            crate::roles::initialise(&mut storage).unwrap();
            // As version 1.7 has stored it.
            storage.set(
                b"directory_roles",
                &Vec::from_iter([Some([1; 32]), descriptions].into_iter().flatten().flatten()),
            );
            for _ in 0..2 {
                directory::rebuild(&mut storage).unwrap();
                let stored: Commitment = from_json(storage.get(COMMITMENT_KEY).unwrap()).unwrap();
                assert_eq!(stored.descriptions, descriptions.map(Into::into));
                assert_eq!(stored.stakes.unwrap(), Sha256::digest([0; 3]).to_vec());
            }
        }
    }
}
