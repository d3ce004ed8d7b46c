//! Deposits (`docs/protocol/quorum-contracts.md` §3.4), and what others or later payments add to them (§15.1).

use cosmwasm_std::{Addr, Coin, DepsMut, Env, Event, MessageInfo, Response, StdError, StdResult, Storage, Uint128};
use nym_contracts_common::decode_signing_key;

use crate::constants::events;
use crate::error::ContractError;
use crate::state::{
    CONFIG, CUSTOM_PRICE_AMOUNTS, CUSTOM_PRICE_DEPOSITS, DEFAULT_PRICE_AMOUNTS, DEFAULT_PRICE_DEPOSITS, DEPOSIT_TERMS,
    DEPOSITS, FORFEITED, NEXT_DEPOSIT, POOL_COUNTERS, REDUCED_DEPOSITS, REVIVED, SUBSIDIES, SUPPLEMENTS,
    save_deposit_key,
};
use crate::types::{DepositId, DepositTerms};
use crate::worth::{has_lapsed, was_price_just_now, worth_of};

/// Takes a deposit for the key that will sign for it.
#[inline(never)]
pub(crate) fn deposit(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    identity_key: &str,
) -> Result<Response, ContractError> {
    let default = CONFIG.load(deps.storage)?.deposit_amount;
    let amount = cw_utils::must_pay(info, &default.denom)?;
    let received = Coin { denom: default.denom.clone(), amount };
    let reduced = REDUCED_DEPOSITS.may_load(deps.storage, &info.sender)?;
    let by_proxy = reduced.is_some();
    let worth = if received == default || was_price_just_now(deps.storage, amount, env.block.time)? {
        count_default(deps.storage, &received)?;
        amount
    } else {
        match reduced {
            Some(reduced) if received == reduced => {
                draw_subsidy(deps.storage, &info.sender, &default, amount)?;
                count_custom(deps.storage, &info.sender, &received)?;
                default.amount
            }
            reduced => return Err(ContractError::WrongAmount { received, required: reduced.unwrap_or(default) }),
        }
    };
    POOL_COUNTERS.update(deps.storage, |mut counters| -> StdResult<_> {
        counters.total_deposited = sum(&counters.total_deposited, &received)?;
        Ok(counters)
    })?;

    // With any other key the deposit would be lost.
    let key = decode_signing_key(identity_key)?;
    let deposit_id = NEXT_DEPOSIT.load(deps.storage)?;
    let next = deposit_id.checked_add(1).ok_or_else(|| StdError::generic_err("all numbers of deposits are used"))?;
    NEXT_DEPOSIT.save(deps.storage, &next)?;
    save_deposit_key(deps.storage, deposit_id, &key);
    DEPOSIT_TERMS.save(deps.storage, deposit_id, &DepositTerms { worth, by_proxy })?;
    let event = Event::new(events::DEPOSITED_FUNDS).add_attribute(events::DEPOSIT_ID, deposit_id.to_string());
    Ok(Response::new().add_event(event).set_data(deposit_id.to_be_bytes()))
}

fn count_default(storage: &mut dyn Storage, amount: &Coin) -> StdResult<()> {
    DEFAULT_PRICE_DEPOSITS.update(storage, |count| StdResult::Ok(count + 1))?;
    DEFAULT_PRICE_AMOUNTS.update(storage, |total| sum(&total, amount))?;
    Ok(())
}

fn count_custom(storage: &mut dyn Storage, account: &Addr, amount: &Coin) -> StdResult<()> {
    CUSTOM_PRICE_DEPOSITS.update(storage, account, |count| StdResult::Ok(count.unwrap_or_default() + 1))?;
    CUSTOM_PRICE_AMOUNTS.update(storage, account, |total| match total {
        Some(total) => sum(&total, amount),
        None => Ok(amount.clone()),
    })?;
    Ok(())
}

/// Adds to a deposit at a reduced price what the others pay themselves: its tickets are redeemed like theirs.
fn draw_subsidy(storage: &mut dyn Storage, account: &Addr, default: &Coin, paid: Uint128) -> Result<(), ContractError> {
    let needed = default.amount.saturating_sub(paid);
    let left = SUBSIDIES.may_load(storage, account)?.unwrap_or_default();
    let Ok(rest) = left.checked_sub(needed) else {
        let coin = |amount| Coin { denom: default.denom.clone(), amount };
        return Err(ContractError::SubsidyUsedUp { address: account.clone(), left: coin(left), needed: coin(needed) });
    };
    SUBSIDIES.save(storage, account, &rest)?;
    supplement(storage, needed)?;
    Ok(())
}

fn supplement(storage: &mut dyn Storage, amount: Uint128) -> StdResult<()> {
    let before = SUPPLEMENTS.may_load(storage)?.unwrap_or_default();
    SUPPLEMENTS.save(storage, &before.checked_add(amount)?)
}

/// Pays towards the reduced price of an account. It is kept for that account alone, so that nobody with a price of their
/// own, and no admin who gives them one, can spend it.
#[inline(never)]
pub(crate) fn pay_subsidy(deps: DepsMut, info: &MessageInfo, address: &str) -> Result<Response, ContractError> {
    let account = deps.api.addr_validate(address)?;
    let denom = CONFIG.load(deps.storage)?.deposit_amount.denom;
    let amount = cw_utils::must_pay(info, &denom)?;
    let before = SUBSIDIES.may_load(deps.storage, &account)?.unwrap_or_default();
    SUBSIDIES.save(deps.storage, &account, &before.checked_add(amount).map_err(StdError::from)?)?;
    let event = Event::new(events::SUBSIDY)
        .add_attribute(events::ADDRESS, account)
        .add_attribute(events::AMOUNT, Coin { denom, amount }.to_string());
    Ok(Response::new().add_event(event))
}

/// Brings a deposit from before a rise of the price, or one that has lapsed, to what a new one costs.
#[inline(never)]
pub(crate) fn top_up(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    deposit_id: DepositId,
) -> Result<Response, ContractError> {
    if !DEPOSITS.has(deps.storage, deposit_id) {
        return Err(ContractError::NoSuchDeposit { deposit_id });
    }
    if let Some(forfeited) = FORFEITED.may_load(deps.storage, deposit_id)? {
        let height = forfeited.forfeited_at_height;
        return Err(ContractError::AlreadyForfeited { deposit_id, height });
    }
    let price = CONFIG.load(deps.storage)?.deposit_amount;
    let missing = price.amount.saturating_sub(worth_of(deps.storage, deposit_id, env.block.time)?);
    if missing.is_zero() {
        return Err(ContractError::NothingMissing { deposit_id });
    }
    let amount = cw_utils::must_pay(info, &price.denom)?;
    let coin = |amount| Coin { denom: price.denom.clone(), amount };
    if amount != missing {
        return Err(ContractError::WrongAmount { received: coin(amount), required: coin(missing) });
    }
    supplement(deps.storage, amount)?;
    if has_lapsed(deps.storage, deposit_id, env.block.time)? {
        REVIVED.save(deps.storage, deposit_id, &env.block.time)?;
    }
    let by_proxy = DEPOSIT_TERMS.may_load(deps.storage, deposit_id)?.is_some_and(|terms| terms.by_proxy);
    DEPOSIT_TERMS.save(deps.storage, deposit_id, &DepositTerms { worth: price.amount, by_proxy })?;
    let event = Event::new(events::TOPPED_UP)
        .add_attribute(events::DEPOSIT_ID, deposit_id.to_string())
        .add_attribute(events::AMOUNT, coin(amount).to_string());
    Ok(Response::new().add_event(event))
}

/// Both are of the denomination of prices, which never changes.
pub(crate) fn sum(one: &Coin, other: &Coin) -> StdResult<Coin> {
    Ok(Coin { denom: one.denom.clone(), amount: one.amount.checked_add(other.amount)? })
}
