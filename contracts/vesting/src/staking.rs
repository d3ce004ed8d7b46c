//! What accounts stake, vested or not: each message goes on to the mixnet contract in the owner's name
//! (`docs/protocol/quorum-contracts.md` §7.4).

use cosmwasm_std::{
    Coin, DepsMut, Env, Event, MessageInfo, Order, Response, StdResult, Storage, Uint128, WasmMsg, to_json_binary,
};
use cw_storage_plus::Map;
use nym_mixnet_contract::msg::{DelegatorOnBehalf, ExecuteMsg as MixnetMsg, OnBehalf};
use nym_mixnet_contract::types::NodeId;

use crate::accounts::{self, ensure_some};
use crate::constants::MAXIMUM_DELEGATIONS_TO_A_NODE;
use crate::error::ContractError;
use crate::events;
use crate::standing::{Standing, delegated, pledge};
use crate::state::{BALANCES, DELEGATED, DELEGATIONS, GATEWAY_PLEDGES, MIXNET, PLEDGES};
use crate::types::{Account, AccountId, PledgeData};

/// Delegates for the sender, or for whom it stakes.
#[inline(never)]
pub(crate) fn delegate(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    mix_id: NodeId,
    amount: Coin,
    on_behalf_of: Option<&str>,
) -> Result<Response, ContractError> {
    let account = delegating(&deps, info, on_behalf_of)?;
    take(deps.storage, env, &account, &amount)?;
    let (id, now) = (account.storage_key, env.block.time.seconds());
    let others = DELEGATIONS.prefix((id, mix_id)).keys(deps.storage, None, None, Order::Ascending);
    let others = others.collect::<StdResult<Vec<u64>>>()?;
    if others.len() >= MAXIMUM_DELEGATIONS_TO_A_NODE && !others.contains(&now) {
        let (owner, cap) = (account.owner_address, MAXIMUM_DELEGATIONS_TO_A_NODE);
        return Err(ContractError::TooManyDelegations { owner, account_id: id, mix_id, cap });
    }
    let sum = delegated(deps.storage, id)?.saturating_add(amount.amount);
    DELEGATED.save(deps.storage, id, &sum)?;
    let there = DELEGATIONS.may_load(deps.storage, (id, mix_id, now))?.unwrap_or_default();
    DELEGATIONS.save(deps.storage, (id, mix_id, now), &there.saturating_add(amount.amount))?;
    let message = MixnetMsg::DelegateToMixnodeOnBehalf(DelegatorOnBehalf {
        mix_id,
        delegate: account.owner_address.into_string(),
    });
    forward(deps.storage, &message, Some(amount), Some(events::DELEGATION))
}

/// Asks a delegation back for the sender, or for whom it stakes.
#[inline(never)]
pub(crate) fn undelegate(
    deps: DepsMut,
    info: &MessageInfo,
    mix_id: NodeId,
    on_behalf_of: Option<&str>,
) -> Result<Response, ContractError> {
    let account = delegating(&deps, info, on_behalf_of)?;
    let delegations = DELEGATIONS.prefix((account.storage_key, mix_id));
    if delegations.keys_raw(deps.storage, None, None, Order::Ascending).next().is_none() {
        return Err(ContractError::NoSuchDelegation { owner: account.owner_address, mix_id });
    }
    let message = MixnetMsg::UndelegateFromMixnodeOnBehalf(DelegatorOnBehalf {
        mix_id,
        delegate: account.owner_address.into_string(),
    });
    forward(deps.storage, &message, None, Some(events::UNDELEGATION))
}

/// The account that the sender may delegate for.
fn delegating(deps: &DepsMut, info: &MessageInfo, on_behalf_of: Option<&str>) -> Result<Account, ContractError> {
    let Some(owner) = on_behalf_of else {
        return accounts::of(deps.storage, &info.sender);
    };
    let account = accounts::of(deps.storage, &deps.api.addr_validate(owner)?)?;
    if account.staking_address.as_ref() != Some(&info.sender) {
        let (address, owner) = (info.sender.clone(), account.owner_address);
        return Err(ContractError::InvalidStakingAccount { address, owner });
    }
    Ok(account)
}

/// Bonds a node with the message that `message` makes for the owner.
#[inline(never)]
pub(crate) fn bond(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    amount: Coin,
    as_gateway: bool,
    message: impl FnOnce(String) -> MixnetMsg,
) -> Result<Response, ContractError> {
    let account = accounts::of(deps.storage, &info.sender)?;
    let (id, owner) = (account.storage_key, info.sender.clone());
    if pledge(deps.storage, id)?.is_some() {
        return Err(ContractError::AlreadyBonded { owner });
    }
    take(deps.storage, env, &account, &amount)?;
    let (pledges, event) =
        if as_gateway { (GATEWAY_PLEDGES, events::GATEWAY_BONDING) } else { (PLEDGES, events::MIXNODE_BONDING) };
    pledges.save(deps.storage, id, &PledgeData { amount: amount.clone(), block_time: env.block.time })?;
    forward(deps.storage, &message(owner.into_string()), Some(amount), Some(event))
}

/// Adds to the sender's pledge.
#[inline(never)]
pub(crate) fn pledge_more(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    amount: Coin,
) -> Result<Response, ContractError> {
    let account = accounts::of(deps.storage, &info.sender)?;
    let (pledges, mut pledged) = bonded(deps.storage, &account)?;
    take(deps.storage, env, &account, &amount)?;
    pledged.amount.amount = pledged.amount.amount.saturating_add(amount.amount);
    pledges.save(deps.storage, account.storage_key, &pledged)?;
    let message = MixnetMsg::PledgeMoreOnBehalf(OnBehalf { owner: info.sender.to_string() });
    forward(deps.storage, &message, Some(amount), Some(events::PLEDGE_MORE))
}

/// Asks a part of the sender's pledge back.
#[inline(never)]
pub(crate) fn decrease_pledge(deps: DepsMut, info: &MessageInfo, amount: Coin) -> Result<Response, ContractError> {
    let (_, pledged) = bonded(deps.storage, &accounts::of(deps.storage, &info.sender)?)?;
    ensure_some(deps.storage, &amount)?;
    if amount.amount >= pledged.amount.amount {
        return Err(ContractError::InvalidBondPledgeReduction { current: pledged.amount, decrease_by: amount });
    }
    let message = MixnetMsg::DecreasePledgeOnBehalf { owner: info.sender.to_string(), decrease_by: amount };
    forward(deps.storage, &message, None, Some(events::PLEDGE_DECREASE))
}

/// Lets the sender's node leave.
#[inline(never)]
pub(crate) fn unbond(
    deps: DepsMut,
    info: &MessageInfo,
    message: impl FnOnce(String) -> MixnetMsg,
    event: &str,
) -> Result<Response, ContractError> {
    bonded(deps.storage, &accounts::of(deps.storage, &info.sender)?)?;
    forward(deps.storage, &message(info.sender.to_string()), None, Some(event))
}

/// Hands on what changes nothing here, for an account that there is.
#[inline(never)]
pub(crate) fn hand_on(
    deps: DepsMut,
    info: &MessageInfo,
    message: impl FnOnce(String) -> MixnetMsg,
    event: Option<&str>,
) -> Result<Response, ContractError> {
    accounts::of(deps.storage, &info.sender)?;
    forward(deps.storage, &message(info.sender.to_string()), None, event)
}

/// Where an account's pledge is kept, and what it is.
type Pledge = (Map<AccountId, PledgeData>, PledgeData);

fn bonded(storage: &dyn Storage, account: &Account) -> Result<Pledge, ContractError> {
    for pledges in [PLEDGES, GATEWAY_PLEDGES] {
        if let Some(pledge) = pledges.may_load(storage, account.storage_key)? {
            return Ok((pledges, pledge));
        }
    }
    Err(ContractError::NoBondFound { owner: account.owner_address.clone() })
}

/// Takes a stake from the account's balance, if its cap allows that.
fn take(storage: &mut dyn Storage, env: &Env, account: &Account, amount: &Coin) -> Result<(), ContractError> {
    ensure_some(storage, amount)?;
    let standing = Standing::of(storage, account, env.block.time)?;
    let (current, cap) = (standing.staked().saturating_add(amount.amount), account.cap());
    if current > cap {
        return Err(ContractError::LockedPledgeCapReached { current, cap });
    }
    let balance = standing.balance;
    let left: Result<Uint128, _> = balance.checked_sub(amount.amount);
    let left = left.map_err(|_| ContractError::InsufficientBalance { balance, amount: amount.clone() })?;
    Ok(BALANCES.save(storage, account.storage_key, &left)?)
}

fn forward(
    storage: &dyn Storage,
    message: &MixnetMsg,
    amount: Option<Coin>,
    event: Option<&str>,
) -> Result<Response, ContractError> {
    let contract_addr = MIXNET.load(storage)?.into_string();
    let message =
        WasmMsg::Execute { contract_addr, msg: to_json_binary(message)?, funds: amount.into_iter().collect() };
    Ok(Response::new().add_message(message).add_events(event.map(Event::new)))
}
