//! What the mixnet contract says of stakes that it has given back (`docs/protocol/quorum-contracts.md` §7.5).
//!
//! For an account that there is, nothing here fails but for coins that are missing or of another denomination.

use cosmwasm_std::{Coin, DepsMut, Env, Event, MessageInfo, Order, Response, StdError, StdResult, Storage, Uint128};
use nym_mixnet_contract::types::NodeId;

use crate::accounts::{self, ensure_some};
use crate::error::ContractError;
use crate::events;
use crate::standing::{Standing, delegated, pledge};
use crate::state::{BALANCES, DELEGATED, DELEGATIONS, GATEWAY_PLEDGES, MIXNET, PLEDGES, WITHDRAWN};
use crate::types::{Account, AccountId};

/// What came.
#[derive(Clone, Copy)]
pub(crate) enum Returned {
    Reward,
    Delegation { mix_id: NodeId },
    Pledge,
}

/// Adds what came to an owner's balance, and takes what it was from the stakes.
#[inline(never)]
pub(crate) fn returned(
    deps: DepsMut,
    info: &MessageInfo,
    owner: &str,
    amount: &Coin,
    what: Returned,
    event: &str,
) -> Result<Response, ContractError> {
    let account = tracked(&deps, info, owner)?;
    let (id, storage) = (account.storage_key, deps.storage);
    ensure_some(storage, amount)?;
    if info.funds != std::slice::from_ref(amount) {
        return Err(StdError::generic_err(format!("{amount} must come with this message")).into());
    }
    match what {
        Returned::Reward => {}
        Returned::Delegation { mix_id } => {
            remove_delegations(storage, id, mix_id, amount.amount)?;
        }
        Returned::Pledge => reduce_pledge(storage, id, amount.amount)?,
    }
    let balance = BALANCES.may_load(storage, id)?.unwrap_or_default();
    BALANCES.save(storage, id, &balance.saturating_add(amount.amount))?;
    Ok(Response::new().add_event(Event::new(event)))
}

/// Notes that a stake is the owner's own now, as if it had been withdrawn. Refused while that would unlock anything.
#[inline(never)]
pub(crate) fn migrated(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    owner: &str,
    mix_id: Option<NodeId>,
) -> Result<Response, ContractError> {
    let account = tracked(&deps, info, owner)?;
    let (id, storage) = (account.storage_key, deps.storage);
    let stake = match mix_id {
        Some(mix_id) => remove_delegations(storage, id, mix_id, Uint128::MAX)?,
        None => {
            let pledged = pledge(storage, id)?.map_or(Uint128::zero(), |pledge| pledge.amount.amount);
            reduce_pledge(storage, id, pledged)?;
            pledged
        }
    };
    let standing = Standing::of(storage, &account, env.block.time)?;
    let amount = standing.locked().saturating_sub(standing.balance);
    if !amount.is_zero() {
        return Err(ContractError::StakeIsVesting { amount });
    }
    WITHDRAWN.save(storage, id, &standing.withdrawn.saturating_add(stake))?;
    Ok(Response::new().add_event(Event::new(events::TRACK_MIGRATION)))
}

fn tracked(deps: &DepsMut, info: &MessageInfo, owner: &str) -> Result<Account, ContractError> {
    if info.sender != MIXNET.load(deps.storage)? {
        return Err(ContractError::NotMixnetContract { sender: info.sender.clone() });
    }
    accounts::of(deps.storage, &deps.api.addr_validate(owner)?)
}

/// Takes at most this much from what is delegated to a node, the latest first, and returns how much it was. A delegation
/// that came back whole brings at least as much as it was made with; one that never began brings exactly that, and an older
/// one stays.
fn remove_delegations(storage: &mut dyn Storage, id: AccountId, mix_id: NodeId, amount: Uint128) -> StdResult<Uint128> {
    let delegations = DELEGATIONS.prefix((id, mix_id)).range(storage, None, None, Order::Descending);
    let delegations = delegations.collect::<StdResult<Vec<_>>>()?;
    let sum = delegated(storage, id)?;
    let mut left = amount;
    for (time, there) in delegations {
        let taken = there.min(left);
        left = left.saturating_sub(taken);
        if taken == there {
            DELEGATIONS.remove(storage, (id, mix_id, time));
        } else {
            DELEGATIONS.save(storage, (id, mix_id, time), &there.saturating_sub(taken))?;
        }
    }
    let removed = amount.saturating_sub(left);
    DELEGATED.save(storage, id, &sum.saturating_sub(removed))?;
    Ok(removed)
}

/// Takes at most this much from the pledge, however the node was bonded. One that came back whole brings at least as much as
/// is left of it.
fn reduce_pledge(storage: &mut dyn Storage, id: AccountId, amount: Uint128) -> StdResult<()> {
    for pledges in [PLEDGES, GATEWAY_PLEDGES] {
        let Some(mut pledge) = pledges.may_load(storage, id)? else { continue };
        let left = pledge.amount.amount.saturating_sub(amount);
        if left.is_zero() {
            pledges.remove(storage, id);
        } else {
            pledge.amount.amount = left;
            pledges.save(storage, id, &pledge)?;
        }
    }
    Ok(())
}
