//! Prices (`docs/protocol/quorum-contracts.md` §3.2, §15.1).

use cosmwasm_std::{Coin, DepsMut, Env, MessageInfo, Order, Response, Storage, Uint128};
use nym_contracts_common::admin_actions::changed;

use crate::constants::{FALL_SECS, LARGEST_FALL, TICKETBOOK_SIZE};
use crate::error::ContractError;
use crate::msg::{DEFAULT_PRICE, reduced_price_of};
use crate::state::{ADMIN, CONFIG, EXPECTED_INVARIANTS, LAST_FALL, PAST_PRICES, REDUCED_DEPOSITS};
use crate::types::PastPrice;
use crate::worth::{end_older_rate, paid_per_ticketbook, remember_fall, replace_price};

/// Changes the default price. It stays above every reduced one, or the reduced ones would no longer be reductions.
#[inline(never)]
pub(crate) fn update_default(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    new_deposit: Coin,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let mut config = CONFIG.load(deps.storage)?;
    ensure_possible(deps.storage, &config.deposit_amount.denom, &new_deposit)?;
    for entry in REDUCED_DEPOSITS.range(deps.storage, None, None, Order::Ascending) {
        let (address, reduced) = entry?;
        if reduced.amount >= new_deposit.amount {
            return Err(ContractError::DefaultPriceNotHigher { new: new_deposit, reduced, address });
        }
    }
    note_fall(deps.storage, env, &new_deposit)?;
    let mut past = PAST_PRICES.may_load(deps.storage)?.unwrap_or_default();
    replace_price(&mut past, config.deposit_amount.amount, new_deposit.amount, env.block.time);
    PAST_PRICES.save(deps.storage, &past)?;
    if new_deposit.amount > config.deposit_amount.amount {
        end_older_rate(deps.storage, env.block.time)?;
    }
    let text = new_deposit.to_string();
    config.deposit_amount = new_deposit;
    changed(deps.storage, DEFAULT_PRICE)?;
    CONFIG.save(deps.storage, &config)?;
    Ok(Response::new().add_attribute("updated_deposit", text))
}

/// Whoever means NYM and writes base units makes all unspent tickets worthless for five weeks, and raising the price
/// again does not help. That takes more than one message, and more than a day: falls that follow each other sooner count as
/// one, so that people see what happens.
fn note_fall(storage: &mut dyn Storage, env: &Env, new: &Coin) -> Result<(), ContractError> {
    let now = env.block.time;
    let worth = paid_per_ticketbook(storage, now)?;
    let before = match LAST_FALL.may_load(storage)? {
        Some(fall) if fall.until.plus_seconds(FALL_SECS) > now => worth.max(fall.amount),
        _ => worth,
    };
    let least = before.u128().div_ceil(LARGEST_FALL).max(u128::from(TICKETBOOK_SIZE));
    if new.amount.u128() < least {
        let least = Coin { denom: new.denom.clone(), amount: Uint128::new(least) };
        return Err(ContractError::PriceFallsTooFar { new: new.clone(), least });
    }
    if new.amount < worth {
        LAST_FALL.save(storage, &PastPrice { amount: before, until: now })?;
        remember_fall(storage, worth, now)?;
    }
    Ok(())
}

/// Gives an account a lower price.
#[inline(never)]
pub(crate) fn set_reduced(
    deps: DepsMut,
    info: &MessageInfo,
    address: &str,
    deposit: Coin,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let account = deps.api.addr_validate(address)?;
    ensure_reduced(deps.storage, &deposit)?;
    REDUCED_DEPOSITS.save(deps.storage, &account, &deposit)?;
    changed(deps.storage, &reduced_price_of(account.as_str()))?;
    Ok(Response::new()
        .add_attribute("action", "set_reduced_deposit_price")
        .add_attribute("address", account)
        .add_attribute("deposit", deposit.to_string()))
}

/// Takes an account's lower price away.
#[inline(never)]
pub(crate) fn remove_reduced(deps: DepsMut, info: &MessageInfo, address: &str) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let address = deps.api.addr_validate(address)?;
    if !REDUCED_DEPOSITS.has(deps.storage, &address) {
        return Err(ContractError::NoReducedPrice { address });
    }
    REDUCED_DEPOSITS.remove(deps.storage, &address);
    changed(deps.storage, &reduced_price_of(address.as_str()))?;
    Ok(Response::new().add_attribute("action", "remove_reduced_deposit_price").add_attribute("address", address))
}

/// Whether `deposit` can be a reduced price.
pub(crate) fn ensure_reduced(storage: &dyn Storage, deposit: &Coin) -> Result<(), ContractError> {
    let default = CONFIG.load(storage)?.deposit_amount;
    ensure_possible(storage, &default.denom, deposit)?;
    if deposit.amount >= default.amount {
        return Err(ContractError::ReducedPriceNotLower { received: deposit.clone(), default });
    }
    Ok(())
}

/// A price is in the denomination of all prices, and no ticket is free.
pub(crate) fn ensure_possible(storage: &dyn Storage, denom: &str, price: &Coin) -> Result<(), ContractError> {
    let stored = EXPECTED_INVARIANTS.load(storage)?.ticket_book_size;
    if stored != TICKETBOOK_SIZE {
        return Err(ContractError::TicketbookSizeChanged { stored, compiled: TICKETBOOK_SIZE });
    }
    if price.denom != denom {
        return Err(ContractError::WrongPriceDenom { received: price.denom.clone(), expected: denom.to_owned() });
    }
    if price.amount.u128() < u128::from(TICKETBOOK_SIZE) {
        return Err(ContractError::PriceBelowTicketbookSize { received: price.clone(), size: TICKETBOOK_SIZE });
    }
    Ok(())
}
