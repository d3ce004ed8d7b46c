//! Which nodes are to be rewarded, and for how much work (`docs/protocol/epochs.md` §2).

use cosmwasm_std::{StdResult, Storage};

use super::formula::work_factors;
use crate::error::ContractError;
use crate::roles::{active_metadata, active_nodes};
use crate::state::WORK_DUE;
use crate::types::{NodeId, RewardedSetMetadata, RewardedSetParams, RewardingParams, Role, WorkFactor};

/// The nodes of the rewarded set above `after`, by ascending number, each with the work of its role.
///
/// Any set has an answer, however absurd: a node that stands in it twice counts in its first role, and parameters that
/// give no work factors give no work.
#[inline(never)]
pub(crate) fn work_due(
    storage: &dyn Storage,
    params: &RewardingParams,
    after: NodeId,
) -> StdResult<Vec<(NodeId, WorkFactor)>> {
    let sizes = params.rewarded_set.at_least(&sizes_of(&active_metadata(storage)?));
    let factors = work_factors(params.interval.active_set_work_factor, &sizes);
    let mut due: Vec<(NodeId, WorkFactor)> = Vec::new();
    for role in Role::IN_ORDER_OF_ASSIGNMENT {
        let work = factors.map(|work| if role.is_active() { work.active } else { work.standby }).unwrap_or_default();
        for node_id in active_nodes(storage, role)?.into_iter().filter(|node_id| *node_id > after) {
            if let Err(place) = due.binary_search_by_key(&node_id, |(listed, _)| *listed) {
                due.insert(place, (node_id, work));
            }
        }
    }
    Ok(due)
}

/// Writes down what is due, so that each reward reads one short entry instead of six lists.
pub(crate) fn note_work_due(storage: &mut dyn Storage, params: &RewardingParams, mut after: NodeId) -> StdResult<()> {
    for next in work_due(storage, params, after)? {
        WORK_DUE.save(storage, after, &next)?;
        after = next.0;
    }
    Ok(())
}

/// Refuses any reward but the one that is due after this node. Returns whether anything was written down: it is not where
/// `begin_epoch_transition` began.
pub(super) fn settle(
    storage: &mut dyn Storage,
    after: NodeId,
    given: (NodeId, WorkFactor),
) -> Result<bool, ContractError> {
    let Some((node_id, work)) = WORK_DUE.may_load(storage, after)? else { return Ok(false) };
    if given != (node_id, work) {
        return Err(ContractError::OtherRewardDue { node_id, work });
    }
    WORK_DUE.remove(storage, after);
    Ok(true)
}

pub(super) fn sizes_of(set: &RewardedSetMetadata) -> RewardedSetParams {
    let count = |role| set.of(role).num_nodes;
    RewardedSetParams {
        entry_gateways: count(Role::EntryGateway),
        exit_gateways: count(Role::ExitGateway),
        mixnodes: count(Role::Layer1) + count(Role::Layer2) + count(Role::Layer3),
        standby: count(Role::Standby),
    }
}
