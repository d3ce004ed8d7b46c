//! The entry points: from the published messages to leases.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Deps, DepsMut, Env, MessageInfo, Response, Storage, to_json_binary};
use nym_contracts_common::administration::{accept_admin, offer_admin};
use nym_contracts_common::{
    BUILD_INFORMATION, MigrationError, check_and_bump_contract_version, store_build_information,
};
use nym_leases::queries::{by_claim, by_id, by_index, in_force, one_in_force, page, per_page, signing_nonce};
use nym_leases::state::{ADMIN, BY_ADDRESS, BY_OWNER, DEPOSIT, TERM_DAYS};
use nym_leases::transactions::{self, begin, delete, renew, sweep, update_deposit};
use nym_leases::{ContractError, Lease, Subject};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION};
use crate::msg::{
    ConfigResponse, ExecuteMsg, InstantiateMsg, MigrateMsg, NamesListResponse, PagedNamesListResponse, QueryMsg,
};
use crate::types::{NameDetails, RegisteredName, outline};

const PACKAGE: &str = env!("CARGO_PKG_NAME");

/// Sets the admin, the deposit and the term.
///
/// # Errors
/// When deposit or term are zero.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    deps: DepsMut,
    _env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, PACKAGE, CONTRACT_VERSION)?;
    transactions::instantiate(deps, &info, &msg)
}

/// Enters, renews and removes names.
///
/// # Errors
/// [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    let now = env.block.time.seconds();
    match msg {
        ExecuteMsg::Register { name, owner_signature } => begin(deps, &env, info, name, &owner_signature),
        ExecuteMsg::Renew { id } => renew::<NameDetails>(deps.storage, now, &info, id),
        _ if !info.funds.is_empty() => Err(ContractError::UnexpectedFunds),
        ExecuteMsg::DeleteId { name_id } => {
            let lease = by_id::<NameDetails>(deps.storage, name_id)?;
            delete(deps.storage, now, &info.sender, &[lease])
        }
        ExecuteMsg::DeleteName { name } => {
            let lease = by_name(deps.storage, &name)?;
            delete(deps.storage, now, &info.sender, &[lease])
        }
        ExecuteMsg::Sweep { ids } => sweep::<NameDetails>(deps.storage, now, &ids),
        ExecuteMsg::UpdateDepositRequired { deposit_required } => update_deposit(deps, &info.sender, &deposit_required),
        ExecuteMsg::OfferAdmin { admin } => offer_admin(&ADMIN, deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => accept_admin(&ADMIN, deps, info),
    }
}

/// Answers questions.
///
/// # Errors
/// [`ContractError::NotFound`] where one name is asked for that is not in force.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    let (storage, now) = (deps.storage, env.block.time.seconds());
    let one = |lease| one_in_force::<NameDetails, RegisteredName>(lease, now);
    let list = |leases| to_json_binary(&NamesListResponse { names: in_force::<NameDetails, _>(leases, now) });
    let answer = match msg {
        QueryMsg::NameId { name_id } => to_json_binary(&one(by_id(storage, name_id)?)?),
        QueryMsg::ByOwner { owner } => list(by_index(storage, &BY_OWNER, deps.api.addr_validate(&owner)?.as_str())?),
        QueryMsg::ByName { name } => to_json_binary(&one(by_name(storage, &name)?)?),
        QueryMsg::ByAddress { address } => list(by_index(storage, &BY_ADDRESS, &address.to_string())?),
        QueryMsg::All { limit, start_after } => {
            let page = page::<NameDetails>(storage, now, start_after, limit)?;
            to_json_binary(&PagedNamesListResponse {
                names: in_force(page.leases.into_iter().map(|standing| standing.lease), now),
                per_page: per_page(limit),
                start_next_after: page.start_next_after,
            })
        }
        QueryMsg::Leases { limit, start_after } => {
            to_json_binary(&page::<NameDetails>(storage, now, start_after, limit)?)
        }
        QueryMsg::SigningNonce { address } => to_json_binary(&signing_nonce(deps, &address)?),
        QueryMsg::Config {} => to_json_binary(&ConfigResponse { deposit_required: DEPOSIT.load(storage)? }),
        QueryMsg::TermDays {} => to_json_binary(&TERM_DAYS.load(storage)?),
        QueryMsg::Admin {} => to_json_binary(&ADMIN.query_admin(deps)?),
        QueryMsg::GetContractVersion {} => to_json_binary(&BUILD_INFORMATION.load(storage)?),
        QueryMsg::GetCw2ContractVersion {} => to_json_binary(&cw2::get_contract_version(storage)?),
    };
    Ok(answer?)
}

/// Refreshes the build information.
///
/// # Errors
/// When the stored contract is another one, newer, or of another storage layout.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, _env: Env, MigrateMsg {}: MigrateMsg) -> Result<Response, MigrationError> {
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    // A contract of this name without terms keeps its deposits where this code would never find them.
    TERM_DAYS.load(deps.storage)?;
    store_build_information(deps.storage, PACKAGE, CONTRACT_VERSION)?;
    Ok(Response::new())
}

/// The lease of exactly this name, not of one that looks like it.
fn by_name(storage: &dyn Storage, name: &str) -> Result<Lease<NameDetails>, ContractError> {
    let holder = by_claim::<NameDetails>(storage, &outline(name)?)?;
    holder.filter(|lease| lease.subject.name == name).ok_or(ContractError::NotFound(NameDetails::NOUN))
}
