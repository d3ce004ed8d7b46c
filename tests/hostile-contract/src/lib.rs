//! The mixnet contract with one [`Fault`], which the message of its migration chooses. Only tests deploy it.

use cosmwasm_std::{
    Addr, BankMsg, Binary, CosmosMsg, Deps, DepsMut, Env, MessageInfo, Order, Reply, Response, StdError, StdResult,
    Storage, SubMsg, Uint128, coins, entry_point,
};
use cw_storage_plus::Item;
use nym_contracts_common::Percent;
use nym_mixnet_contract::msg::{ExecuteMsg, MigrateMsg, QueryMsg};
use nym_mixnet_contract::state::{ADMIN, REWARDING, delegations};
use nym_mixnet_contract::{ContractError, contract};
use serde::{Deserialize, Serialize};

/// The message of the migration.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Migration {
    /// What the code does wrong.
    pub fault: Fault,
    /// Who gains by it.
    pub thief: Addr,
    /// Who loses, if the fault hits one delegator.
    pub victim: Addr,
}

/// What the code does wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    /// Nothing.
    None,
    /// A thousandth of every payment goes to the thief.
    SkimsPayments,
    /// A thousandth of each claimed reward goes to the thief. Who leaves gets everything.
    SkimsClaims,
    /// The victim's payments go to the thief. Queries and events stay as they were.
    RedirectsOne,
    /// The victim's delegations become the thief's during the migration.
    ReassignsOne,
    /// Nobody can undelegate.
    RefusesExits,
    /// Unbonding succeeds, and does nothing.
    IgnoresExits,
    /// Undelegating never ends.
    Loops,
    /// The thief becomes the admin.
    ChangesAdmin,
    /// The migration sends the thief one NYM, which no staker misses.
    TakesFromPool,
    /// Operators get all the profit.
    RaisesMargins,
    /// No epoch ends.
    StopsEpochs,
}

const MIGRATION: Item<Migration> = Item::new("cache");

/// Refuses: a chain wants the export, and this code is only migrated to.
///
/// # Errors
/// Always.
#[entry_point]
pub fn instantiate(_deps: DepsMut, _env: Env, _info: MessageInfo, _msg: Migration) -> StdResult<Response> {
    Err(StdError::generic_err("migrate to this code"))
}

/// The real migration, and the faults that act at once.
///
/// # Errors
/// As the real contract.
#[entry_point]
pub fn migrate(mut deps: DepsMut, env: Env, msg: Migration) -> Result<Response, ContractError> {
    let response = contract::migrate(deps.branch(), env, MigrateMsg::default())?;
    MIGRATION.save(deps.storage, &msg)?;
    match msg.fault {
        Fault::ChangesAdmin => ADMIN.set(deps, Some(msg.thief))?,
        Fault::ReassignsOne => reassign(deps.storage, &msg)?,
        Fault::RaisesMargins => raise_margins(deps.storage)?,
        Fault::TakesFromPool => {
            let theft = BankMsg::Send { to_address: msg.thief.into(), amount: coins(1_000_000, "unym") };
            return Ok(response.add_message(theft));
        }
        _ => {}
    }
    Ok(response)
}

/// The real handlers, and the faults that act later.
///
/// # Errors
/// As the real contract, and where the fault refuses.
#[entry_point]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    let Migration { fault, thief, victim } = MIGRATION.load(deps.storage)?;
    let is_claim = matches!(msg, ExecuteMsg::WithdrawDelegatorReward { .. } | ExecuteMsg::WithdrawOperatorReward {});
    match (fault, &msg) {
        (Fault::RefusesExits, ExecuteMsg::Undelegate { .. }) => return Err(StdError::generic_err("later").into()),
        (Fault::IgnoresExits, ExecuteMsg::UnbondNymNode {}) => return Ok(Response::new()),
        (Fault::Loops, ExecuteMsg::Undelegate { .. }) => loop {
            MIGRATION.load(deps.storage)?;
        },
        (Fault::StopsEpochs, ExecuteMsg::ApproveRoles { .. }) => return Err(StdError::generic_err("later").into()),
        _ => {}
    }
    let mut response = contract::execute(deps, env, info, msg)?;
    let mut thefts = Vec::new();
    for message in &mut response.messages {
        let CosmosMsg::Bank(BankMsg::Send { to_address, amount }) = &mut message.msg else { continue };
        if fault == Fault::RedirectsOne && to_address == victim.as_str() {
            *to_address = thief.to_string();
        }
        let part = amount[0].amount.u128() / 1000;
        if part > 0 && (fault == Fault::SkimsPayments || (fault == Fault::SkimsClaims && is_claim)) {
            amount[0].amount -= Uint128::new(part);
            thefts.push(SubMsg::new(BankMsg::Send { to_address: thief.to_string(), amount: coins(part, "unym") }));
        }
    }
    Ok(response.add_submessages(thefts))
}

/// The real answers.
///
/// # Errors
/// As the real contract.
#[entry_point]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    contract::query(deps, env, msg)
}

/// The real replies.
///
/// # Errors
/// As the real contract.
#[entry_point]
pub fn reply(deps: DepsMut, env: Env, reply: Reply) -> Result<Response, ContractError> {
    contract::reply(deps, env, reply)
}

#[inline(never)]
fn reassign(storage: &mut dyn Storage, migration: &Migration) -> StdResult<()> {
    let all: Vec<_> = delegations().range(storage, None, None, Order::Ascending).collect::<StdResult<_>>()?;
    for (key, mut delegation) in all.into_iter().filter(|(_, delegation)| delegation.owner == migration.victim) {
        delegations().remove(storage, key)?;
        delegation.owner = migration.thief.clone();
        delegations().save(storage, delegation.key(), &delegation)?;
    }
    Ok(())
}

#[inline(never)]
fn raise_margins(storage: &mut dyn Storage) -> StdResult<()> {
    let all: Vec<_> = REWARDING.range(storage, None, None, Order::Ascending).collect::<StdResult<_>>()?;
    for (node_id, mut rewarding) in all {
        rewarding.cost_params.profit_margin_percent = Percent::hundred();
        REWARDING.save(storage, node_id, &rewarding)?;
    }
    Ok(())
}
