//! The bank at height 0, and as another chain can begin with it.

use std::collections::BTreeMap;

use cosmos_sdk_proto::cosmos::bank::v1beta1::{DenomUnit, Metadata, Params};

use super::Coin;
use super::send::send_coins;
use super::state::{self, balance, set_balance, set_metadata, set_params, set_send_enabled, set_supply};
use crate::address;
use crate::app::{Context, Genesis};
use crate::app_state::{BankState, LoadedBalance};
use crate::error::{ExecResult, Root};
use crate::store::StoreKey;

/// The account of what validators have bonded.
const BONDED_POOL: &str = "bonded_tokens_pool";

pub(super) fn write(ctx: &Context, genesis: &Genesis) -> ExecResult<()> {
    let loaded = genesis.state.as_ref().map(|state| &state.bank);
    let default_send_enabled = loaded.is_none_or(|bank| bank.default_send_enabled);
    #[allow(deprecated, reason = "the field is part of the message")]
    let params = Params { send_enabled: Vec::new(), default_send_enabled };
    set_params(ctx, &params)?;
    for (denom, enabled) in loaded.iter().flat_map(|bank| &bank.send_enabled) {
        set_send_enabled(ctx, denom, *enabled)?;
    }

    let mut supply = BTreeMap::<String, u128>::new();
    let of_state = loaded.iter().flat_map(|bank| &bank.balances).map(|one| (&one.address, &one.coins));
    let funded = genesis.accounts.iter().map(|account| (&account.address, &account.coins));
    for (text, coins) in of_state.chain(funded) {
        let invalid = |error: &str| Root::InvalidCoins.wrap(format!("genesis account {text}: {error}"));
        let owner = address::decode(text).map_err(|error| invalid(&error))?;
        for (denom, amount) in coins {
            let too_much = || invalid("the supply does not fit 128 bits");
            let sum = supply.entry(denom.clone()).or_default();
            *sum = sum.checked_add(*amount).ok_or_else(too_much)?;
            // An account of the loaded state may be funded as well.
            let held = balance(ctx, &owner, denom)?;
            set_balance(ctx, &owner, denom, held.checked_add(*amount).ok_or_else(too_much)?)?;
        }
    }
    for (denom, amount) in supply {
        set_supply(ctx, &denom, amount)?;
    }
    for bond in genesis.state.iter().flat_map(|state| &state.bonds) {
        let coins = [Coin { denom: bond.denom.clone(), amount: bond.amount }];
        send_coins(ctx, &bond.account, &address::module(BONDED_POOL), &coins)?;
    }
    match loaded {
        Some(bank) => bank.metadata.iter().try_for_each(|metadata| set_metadata(ctx, metadata)),
        None => default_metadata().iter().try_for_each(|metadata| set_metadata(ctx, metadata)),
    }
}

/// What the denoms of a new chain are called.
pub fn default_metadata() -> Vec<Metadata> {
    vec![metadata("unym", "nym"), metadata("unyx", "nyx")]
}

pub(super) fn export(ctx: &Context) -> ExecResult<BankState> {
    let kv = ctx.kv(StoreKey::Bank);
    let switches = kv.collect(&[state::SEND_ENABLED_PREFIX], |denom, on| Ok((state::text(denom)?, !on.is_empty())))?;
    let balances = state::balances_of_all(ctx)?;
    let balances = balances.chunk_by(|one, next| one.0 == next.0).map(|held| LoadedBalance {
        address: address::encode(&held[0].0),
        coins: held.iter().map(|(_, coin)| (coin.denom.clone(), coin.amount)).collect(),
    });
    Ok(BankState {
        default_send_enabled: state::params(ctx)?.default_send_enabled,
        send_enabled: switches.into_iter().collect(),
        balances: balances.collect(),
        metadata: kv.collect(&[state::METADATA_PREFIX], |_, stored| state::decode_metadata(stored))?,
    })
}

/// The metadata of a denom with a display unit of 10^6 base units.
fn metadata(base: &str, display: &str) -> Metadata {
    let unit = |denom: &str, exponent| DenomUnit { denom: denom.into(), exponent, aliases: Vec::new() };
    Metadata {
        description: format!("The {display} token"),
        denom_units: vec![unit(base, 0), unit(display, 6)],
        base: base.into(),
        display: display.into(),
        name: display.to_uppercase(),
        symbol: display.to_uppercase(),
        uri: String::new(),
        uri_hash: String::new(),
    }
}
