//! Accounts: how they are made, whose they are, and what their owners take out.

use cosmwasm_std::{
    Addr, BankMsg, Coin, Deps, DepsMut, Env, Event, MessageInfo, Response, Storage, Timestamp, Uint128,
};

use crate::constants::{LAST_SECOND, MAXIMUM_PERIODS};
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::standing::Standing;
use crate::state::{ACCOUNTS, ADMIN, BALANCES, DELEGATED, DENOM, LAST_ACCOUNT, WITHDRAWN};
use crate::types::{Account, PledgeCap, VestingPeriod, VestingSpecification};

/// Makes an account of the coin that was sent.
#[inline(never)]
pub(crate) fn create(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    owner: &str,
    staking_address: Option<&str>,
    specification: VestingSpecification,
    pledge_cap: Option<PledgeCap>,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let owner_address = deps.api.addr_validate(owner)?;
    if ACCOUNTS.has(deps.storage, owner_address.clone()) {
        return Err(ContractError::AccountAlreadyExists { address: owner_address });
    }
    let staking_address = staking_address.map(|address| staker(deps.as_ref(), address)).transpose()?;
    let denom = DENOM.load(deps.storage)?;
    let coin = Coin { amount: cw_utils::must_pay(info, &denom)?, denom };
    let periods = schedule(env, specification, &coin)?;
    let storage_key = LAST_ACCOUNT.may_load(deps.storage)?.unwrap_or_default().saturating_add(1);
    let start = periods.first().map_or(0, |period| period.start_time);
    let account = Account {
        owner_address,
        staking_address,
        start_time: Timestamp::from_seconds(start),
        periods,
        coin,
        storage_key,
        pledge_cap,
    };
    LAST_ACCOUNT.save(deps.storage, &storage_key)?;
    ACCOUNTS.save(deps.storage, account.owner_address.clone(), &account)?;
    BALANCES.save(deps.storage, storage_key, &account.coin.amount)?;
    DELEGATED.save(deps.storage, storage_key, &Uint128::zero())?;
    let mut event = Event::new(events::NEW_ACCOUNT)
        .add_attribute(attributes::OWNER, account.owner_address)
        .add_attribute(attributes::AMOUNT, account.coin.to_string());
    if let Some(address) = account.staking_address {
        event = event.add_attribute(attributes::STAKING_ADDRESS, address);
    }
    Ok(Response::new().add_event(event.add_attribute(attributes::START_TIME, start.to_string())))
}

/// The periods of a schedule, of which each vests something.
fn schedule(env: &Env, given: VestingSpecification, coin: &Coin) -> Result<Vec<VestingPeriod>, ContractError> {
    let (count, seconds) = (given.num_periods(), given.period_seconds());
    let start_time = given.start_time.unwrap_or(env.block.time.seconds());
    if count == 0 || count > MAXIMUM_PERIODS {
        return Err(ContractError::InvalidPeriods { given: count, most: MAXIMUM_PERIODS });
    }
    let end = seconds.checked_mul(count).and_then(|length| length.checked_add(start_time));
    if seconds == 0 || end.is_none_or(|end| end > LAST_SECOND) {
        return Err(ContractError::InvalidPeriodLength { start_time, seconds });
    }
    if coin.amount.u128() < u128::from(count) {
        return Err(ContractError::MinVestingFunds { sent: coin.clone(), periods: count });
    }
    // None of it leaves its range, since the end does not.
    Ok((0..count)
        .map(|number| VestingPeriod { start_time: start_time + number * seconds, period_seconds: seconds })
        .collect())
}

/// An address that may stake for somebody: one with an account of its own is probably a mistake.
fn staker(deps: Deps, address: &str) -> Result<Addr, ContractError> {
    let address = deps.api.addr_validate(address)?;
    if ACCOUNTS.has(deps.storage, address.clone()) {
        return Err(ContractError::StakingAccountExists { address });
    }
    Ok(address)
}

/// The account of an owner.
pub(crate) fn of(storage: &dyn Storage, owner: &Addr) -> Result<Account, ContractError> {
    ACCOUNTS
        .may_load(storage, owner.clone())?
        .ok_or_else(|| ContractError::NoAccountForAddress { address: owner.clone() })
}

/// Pays coins that are not locked to the owner.
#[inline(never)]
pub(crate) fn withdraw(deps: DepsMut, env: &Env, info: &MessageInfo, amount: Coin) -> Result<Response, ContractError> {
    let account = of(deps.storage, &info.sender)?;
    ensure_some(deps.storage, &amount)?;
    let standing = Standing::of(deps.storage, &account, env.block.time)?;
    let spendable = standing.spendable();
    if amount.amount > spendable {
        return Err(ContractError::InsufficientSpendable { spendable, amount });
    }
    let left = standing.balance.saturating_sub(amount.amount);
    BALANCES.save(deps.storage, account.storage_key, &left)?;
    let withdrawn = standing.withdrawn.saturating_add(amount.amount);
    WITHDRAWN.save(deps.storage, account.storage_key, &withdrawn)?;
    let event = Event::new(events::WITHDRAWAL)
        .add_attribute(attributes::OWNER, &info.sender)
        .add_attribute(attributes::AMOUNT, amount.to_string())
        .add_attribute(attributes::REMAINING, Coin { amount: left, denom: amount.denom.clone() }.to_string());
    let payment = BankMsg::Send { to_address: info.sender.to_string(), amount: vec![amount] };
    Ok(Response::new().add_message(payment).add_event(event))
}

/// Gives the sender's account to somebody who has none. The mixnet contract would still name the old owner of what is
/// staked, and what comes back would find nobody. The staking address goes: it may be the old owner's.
#[inline(never)]
pub(crate) fn transfer(deps: DepsMut, env: &Env, info: &MessageInfo, to: &str) -> Result<Response, ContractError> {
    let account = of(deps.storage, &info.sender)?;
    let to = deps.api.addr_validate(to)?;
    if ACCOUNTS.has(deps.storage, to.clone()) {
        return Err(ContractError::AccountAlreadyExists { address: to });
    }
    let staked = Standing::of(deps.storage, &account, env.block.time)?.staked();
    if !staked.is_zero() {
        let amount = Coin { amount: staked, denom: account.coin.denom };
        return Err(ContractError::StakedTokens { amount });
    }
    ACCOUNTS.remove(deps.storage, info.sender.clone());
    ACCOUNTS.save(
        deps.storage,
        to.clone(),
        &Account { owner_address: to.clone(), staking_address: None, ..account },
    )?;
    Ok(transferred(info.sender.as_str(), to.as_str()))
}

/// Changes who may delegate for the sender.
#[inline(never)]
pub(crate) fn update_staking_address(
    deps: DepsMut,
    info: &MessageInfo,
    to: Option<&str>,
) -> Result<Response, ContractError> {
    let account = of(deps.storage, &info.sender)?;
    let to = to.map(|address| staker(deps.as_ref(), address)).transpose()?;
    let name = |address: &Option<Addr>| address.as_ref().map_or("none", Addr::as_str).to_owned();
    let response = transferred(&name(&account.staking_address), &name(&to));
    ACCOUNTS.save(deps.storage, info.sender.clone(), &Account { staking_address: to, ..account })?;
    Ok(response)
}

fn transferred(from: &str, to: &str) -> Response {
    let event = Event::new(events::OWNERSHIP_TRANSFER);
    Response::new().add_event(event.add_attribute(attributes::FROM, from).add_attribute(attributes::TO, to))
}

/// Changes how much of an account may be staked.
#[inline(never)]
pub(crate) fn update_cap(
    deps: DepsMut,
    info: &MessageInfo,
    owner: &str,
    cap: PledgeCap,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let owner = deps.api.addr_validate(owner)?;
    let account = of(deps.storage, &owner)?;
    ACCOUNTS.save(deps.storage, owner, &Account { pledge_cap: Some(cap), ..account })?;
    Ok(Response::new())
}

/// The coin is of the kind that vests, and there is something of it.
pub(crate) fn ensure_some(storage: &dyn Storage, coin: &Coin) -> Result<(), ContractError> {
    let expected = DENOM.load(storage)?;
    if coin.denom != expected {
        return Err(ContractError::WrongDenom { received: coin.denom.clone(), expected });
    }
    if coin.amount.is_zero() {
        return Err(ContractError::EmptyAmount);
    }
    Ok(())
}
