//! Changes of a pledge and of what an operator keeps.

use cosmwasm_std::{Coin, DepsMut, Env, Event, Response, StdResult, Storage, Uint128, to_json_string};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::nodes::{bond_of, ensure_allowed_costs, ensure_no_pledge_change, pending_changes};
use crate::queue::{ensure_epoch_in_progress, push_epoch_event, replace_interval_event};
use crate::state::{PENDING_CHANGES, STATE, TOTALS};
use crate::types::{
    ContractState, ContractStateParams, EpochEventId, NodeCostParams, NodeId, NymNodeBond, PendingEpochEventKind,
    PendingIntervalEventKind,
};
use crate::vesting::Party;
use crate::{exits, funds, payments};

/// The most bonded nodes: a monitor's report holds no more.
pub(crate) const MAX_BONDS: u32 = 10_000;
/// The minimum pledge doubles at this number of bonded nodes, and again after each step.
const FIRST_DOUBLING: u32 = 5_000;
const DOUBLING_STEP: u32 = 400;

/// The minimum pledge, which rises as the list of nodes fills. With a fixed one, whoever could pay it [`MAX_BONDS`] times could keep
/// everybody else out.
#[inline(never)]
pub(crate) fn minimum_pledge(storage: &dyn Storage, state: &ContractState) -> StdResult<Coin> {
    let above = TOTALS.load(storage)?.nodes.min(MAX_BONDS).checked_sub(FIRST_DOUBLING);
    let (base, doublings) =
        (&state.params.operators_params.minimum_pledge, above.map_or(0, |above| above / DOUBLING_STEP + 1));
    Ok(Coin::new(base.amount.saturating_mul((1_u32 << doublings).into()), &base.denom))
}

/// Answers `get_state_params`, with the minimum pledge that applies now.
pub(crate) fn current_params(storage: &dyn Storage) -> StdResult<ContractStateParams> {
    let mut state = STATE.load(storage)?;
    state.params.operators_params.minimum_pledge = minimum_pledge(storage, &state)?;
    Ok(state.params)
}

/// Queues an addition to the sender's pledge.
#[inline(never)]
pub(crate) fn pledge_more(deps: DepsMut, env: &Env, party: &Party) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    let bond = changeable_bond(deps.storage, party)?;
    let amount = funds::pledge_increase(&party.funds, &bond.original_pledge.denom)?;
    let node_id = bond.node_id;
    payments::receive(deps.storage, amount.amount)?;
    let kind = PendingEpochEventKind::NymNodePledgeMore { node_id, amount: amount.clone() };
    let id = push_epoch_event(deps.storage, env, kind)?;
    note_pledge_change(deps.storage, node_id, id)?;
    let event = pending_event(events::PENDING_PLEDGE_INCREASE, node_id, &amount);
    Ok(Response::new().add_event(party.report(event, node_id, &amount, Uint128::zero())))
}

/// Queues a reduction of the sender's pledge, which is an exit.
#[inline(never)]
pub(crate) fn decrease_pledge(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    decrease_by: Coin,
) -> Result<Response, ContractError> {
    let bond = changeable_bond(deps.storage, party)?;
    let minimum = minimum_pledge(deps.storage, &STATE.load(deps.storage)?)?;
    funds::ensure_denom(&decrease_by, &bond.original_pledge.denom)?;
    if decrease_by.amount.is_zero() {
        return Err(ContractError::ZeroCoinAmount);
    }
    if bond.original_pledge.amount.saturating_sub(decrease_by.amount) < minimum.amount {
        let current = bond.original_pledge;
        return Err(ContractError::InvalidPledgeReduction { current, decrease_by, minimum });
    }
    let node_id = bond.node_id;
    let kind = PendingEpochEventKind::NymNodeDecreasePledge { node_id, decrease_by: decrease_by.clone() };
    let id = exits::push(deps.storage, env, kind)?;
    note_pledge_change(deps.storage, node_id, id)?;
    Ok(Response::new().add_event(pending_event(events::PENDING_PLEDGE_DECREASE, node_id, &decrease_by)))
}

/// Queues a change of what the sender keeps as an operator. It takes the place of one that waits already: only the last
/// would count, and a queue that grows with every message could be filled by one operator.
#[inline(never)]
pub(crate) fn update_cost_params(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    new_costs: NodeCostParams,
) -> Result<Response, ContractError> {
    ensure_allowed_costs(&STATE.load(deps.storage)?, &new_costs)?;
    ensure_epoch_in_progress(deps.storage)?;
    let bond = bond_of(deps.storage, party)?;
    bond.ensure_not_unbonding()?;
    let node_id = bond.node_id;
    let costs = to_json_string(&new_costs)?;
    let kind = PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs };
    let mut changes = pending_changes(deps.storage, node_id)?;
    changes.cost_params_change = Some(replace_interval_event(deps.storage, env, changes.cost_params_change, kind)?);
    PENDING_CHANGES.save(deps.storage, node_id, &changes)?;
    Ok(Response::new().add_event(
        Event::new(events::PENDING_COST_PARAMS_UPDATE)
            .add_attribute(attributes::NODE_ID, node_id.to_string())
            .add_attribute(attributes::UPDATED_COST_PARAMS, costs),
    ))
}

/// The sender's node, whose pledge may be changed now.
fn changeable_bond(storage: &dyn Storage, party: &Party) -> Result<NymNodeBond, ContractError> {
    let bond = bond_of(storage, party)?;
    bond.ensure_not_unbonding()?;
    ensure_no_pledge_change(storage, bond.node_id)?;
    Ok(bond)
}

fn note_pledge_change(storage: &mut dyn Storage, node_id: NodeId, id: EpochEventId) -> StdResult<()> {
    let mut changes = pending_changes(storage, node_id)?;
    changes.pledge_change = Some(id);
    PENDING_CHANGES.save(storage, node_id, &changes)
}

fn pending_event(name: &str, node_id: NodeId, amount: &Coin) -> Event {
    Event::new(name)
        .add_attribute(attributes::NODE_ID, node_id.to_string())
        .add_attribute(attributes::AMOUNT, amount.to_string())
}
