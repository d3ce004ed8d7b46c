//! The table by which clients weigh their hops: the floors, and each bonded node's stake (`docs/protocol/hops.md` §1).

use cosmwasm_std::{DepsMut, MessageInfo, Order, Response, StdResult, Storage, Uint128};
use cw_storage_plus::Bound;

use crate::directory;
use crate::error::ContractError;
use crate::state::{ADMIN, REWARDING, REWARDING_PARAMS};
use crate::types::NodeId;

/// The floors as the next table begins with them. Absent until they are set.
const FLOORS_KEY: &[u8] = b"stake_floors";
/// The next epoch's table, while its roles are awaited.
const NEXT_KEY: &[u8] = b"next_stakes";
/// Base units in the table's unit.
const TOKEN: u128 = 1_000_000;
/// A node list holds no more. The limit keeps the table's gas within a block, however many nodes are bonded.
const MAX_NODES: usize = 20_000;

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
        push(&mut encoded, floor.u128().div_ceil(TOKEN));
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
    let after = |node_id: NodeId| REWARDING.range(storage, Some(Bound::exclusive(node_id)), None, Order::Ascending);
    let (mut records, mut previous) = (after(0), 0);
    for node_id in directory::bonded(storage).take(MAX_NODES) {
        let node = match records.next().transpose()? {
            Some((found, node)) if found == node_id => node,
            _ => {
                records = after(node_id);
                REWARDING.load(storage, node_id)?
            }
        };
        push(&mut table, (node_id - previous).into());
        push(&mut table, node.operator.saturating_add(node.delegates).min(saturation).to_uint_floor().u128() / TOKEN);
        previous = node_id;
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
