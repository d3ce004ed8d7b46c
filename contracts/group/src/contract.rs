//! The entry points.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Deps, DepsMut, Env, MessageInfo, Response, StdError, StdResult};
use cw4_group::ContractError;
pub use cw4_group::contract::{
    create, execute_update_members, query_list_members, query_member, query_total_weight, update_members,
};
use cw4_group::msg::ExecuteMsg as StockExecuteMsg;
use cw4_group::state::ADMIN;
use nym_contracts_common::handover::{self, OFFERED_ADMIN};
use nym_contracts_common::{MigrationError, check_and_bump_contract_version, store_build_information};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION};
use crate::msg::{ExecuteMsg, InstantiateMsg, MigrateMsg, QueryMsg};

/// Sets the admin and the first members.
///
/// # Errors
/// When a member is named twice, an address is not one, or the weights overflow.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    store_build_information(deps.storage, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))?;
    let response = cw4_group::contract::instantiate(deps.branch(), env, info, msg)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    Ok(response)
}

/// Changes the admin, the members or the hooks.
///
/// # Errors
/// When the sender is not the admin or was not asked to be it, the change is impossible, or coins come along.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    if !info.funds.is_empty() {
        return Err(refused("this contract takes no coins: send the message without any"));
    }
    let published = match msg {
        ExecuteMsg::UpdateAdmin { admin } => {
            OFFERED_ADMIN.remove(deps.storage);
            StockExecuteMsg::UpdateAdmin { admin }
        }
        ExecuteMsg::UpdateMembers { remove, add } => StockExecuteMsg::UpdateMembers { remove, add },
        ExecuteMsg::AddHook { addr } => StockExecuteMsg::AddHook { addr },
        ExecuteMsg::RemoveHook { addr } => StockExecuteMsg::RemoveHook { addr },
        ExecuteMsg::OfferAdmin { admin } => {
            ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
            return Ok(handover::offer_admin(deps, &info.sender, admin.as_deref())?);
        }
        ExecuteMsg::AcceptAdmin {} => {
            let accepted = handover::accept_admin(deps.storage, &info.sender).map_err(refused)?;
            ADMIN.set(deps, Some(info.sender))?;
            return Ok(accepted);
        }
    };
    cw4_group::contract::execute(deps, env, info, published)
}

/// The published errors have no variant for what the published contract does not know.
fn refused(reason: impl ToString) -> ContractError {
    StdError::generic_err(reason.to_string()).into()
}

/// Answers who is a member, with which weight, now or at a height.
///
/// # Errors
/// When an address is not one.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> StdResult<Binary> {
    cw4_group::contract::query(deps, env, msg)
}

/// Refreshes the build information after checking that the stored contract is this one and not
/// newer.
///
/// # Errors
/// When it is another contract or a newer version.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, _env: Env, MigrateMsg {}: MigrateMsg) -> Result<Response, MigrationError> {
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))?;
    Ok(Response::new())
}
