//! Coins that come with a message.

use cosmwasm_std::{Coin, Uint128};

use crate::constants::TOKEN_SUPPLY;
use crate::error::ContractError;

/// Nothing was sent: what a message does not need would be gone.
pub(crate) fn none(funds: &[Coin]) -> Result<(), ContractError> {
    match funds {
        [] => Ok(()),
        [coin, ..] => Err(ContractError::UnexpectedFunds { received: coin.clone() }),
    }
}

/// The pledge that was sent: one coin of the kind `denom`, at least the amount of `minimum`.
pub(crate) fn pledge(funds: &[Coin], denom: &str, minimum: &Coin) -> Result<Coin, ContractError> {
    let pledge = one_coin(funds, denom)?.ok_or(ContractError::NoBondFound)?;
    if pledge.amount < minimum.amount {
        return Err(ContractError::InsufficientPledge { received: pledge, minimum: minimum.clone() });
    }
    Ok(pledge)
}

/// What was sent to enlarge a pledge: one coin of the pledge's kind.
pub(crate) fn pledge_increase(funds: &[Coin], denom: &str) -> Result<Coin, ContractError> {
    one_coin(funds, denom)?.ok_or(ContractError::NoBondFound)
}

/// What was sent to be delegated: one coin of the kind `denom`, at least the amount of `minimum`.
pub(crate) fn delegation(funds: &[Coin], denom: &str, minimum: Option<&Coin>) -> Result<Coin, ContractError> {
    let delegation = one_coin(funds, denom)?.ok_or(ContractError::EmptyDelegation)?;
    match minimum {
        Some(minimum) if delegation.amount < minimum.amount => {
            Err(ContractError::InsufficientDelegation { received: delegation, minimum: minimum.clone() })
        }
        _ => Ok(delegation),
    }
}

/// The only coin, if it is of the kind `denom`; `None` when nothing was sent.
fn one_coin(funds: &[Coin], denom: &str) -> Result<Option<Coin>, ContractError> {
    let coin = match funds {
        [] => return Ok(None),
        [coin] => coin,
        _ => return Err(ContractError::MultipleDenoms),
    };
    ensure_denom(coin, denom)?;
    // Checked when it comes in: what waits in a queue must not fail when its turn comes.
    ensure_existing(coin.amount)?;
    Ok(Some(coin.clone()).filter(|coin| !coin.amount.is_zero()))
}

/// The coin is of the kind `denom`.
pub(crate) fn ensure_denom(coin: &Coin, denom: &str) -> Result<(), ContractError> {
    if coin.denom != denom {
        return Err(ContractError::WrongDenom { received: coin.denom.clone(), expected: denom.to_owned() });
    }
    Ok(())
}

/// There are that many base units.
pub(crate) fn ensure_existing(amount: Uint128) -> Result<(), ContractError> {
    let supply = Uint128::new(TOKEN_SUPPLY);
    if amount > supply {
        return Err(ContractError::AmountAboveSupply { amount, supply });
    }
    Ok(())
}
