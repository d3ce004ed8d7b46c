//! The entry points: from the published messages to leases.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Deps, DepsMut, Env, MessageInfo, Response, to_json_binary};
use nym_contracts_common::administration::{accept_admin, offer_admin};
use nym_contracts_common::{
    BUILD_INFORMATION, MigrationError, check_and_bump_contract_version, store_build_information,
};
use nym_leases::ContractError;
use nym_leases::queries::{by_id, by_index, in_force, one_in_force, page, per_page, signing_nonce};
use nym_leases::state::{ADMIN, BY_ADDRESS, BY_OWNER, DEPOSIT, TERM_DAYS};
use nym_leases::transactions::{self, begin, delete, renew, sweep, update_deposit};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION};
use crate::msg::{
    ConfigResponse, ExecuteMsg, InstantiateMsg, MigrateMsg, PagedServicesListResponse, QueryMsg, ServicesListResponse,
};
use crate::types::{NymAddress, Service, ServiceDetails};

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

/// Enters, renews and removes services.
///
/// # Errors
/// [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    let now = env.block.time.seconds();
    match msg {
        ExecuteMsg::Announce { service, owner_signature } => begin(deps, &env, info, service, &owner_signature),
        ExecuteMsg::Renew { id } => renew::<ServiceDetails>(deps.storage, now, &info, id),
        _ if !info.funds.is_empty() => Err(ContractError::UnexpectedFunds),
        ExecuteMsg::DeleteId { service_id } => {
            let lease = by_id::<ServiceDetails>(deps.storage, service_id)?;
            delete(deps.storage, now, &info.sender, &[lease])
        }
        ExecuteMsg::DeleteNymAddress { nym_address: NymAddress::Address(address) } => {
            let mut own = by_index::<ServiceDetails>(deps.storage, &BY_ADDRESS, &address)?;
            own.retain(|lease| lease.owner == info.sender);
            delete(deps.storage, now, &info.sender, &own)
        }
        ExecuteMsg::Sweep { ids } => sweep::<ServiceDetails>(deps.storage, now, &ids),
        ExecuteMsg::UpdateDepositRequired { deposit_required } => update_deposit(deps, &info.sender, &deposit_required),
        ExecuteMsg::OfferAdmin { admin } => offer_admin(&ADMIN, deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => accept_admin(&ADMIN, deps, info),
    }
}

/// Answers questions.
///
/// # Errors
/// [`ContractError::NotFound`] where one service is asked for that is not in force.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    let (storage, now) = (deps.storage, env.block.time.seconds());
    let one = |lease| one_in_force::<ServiceDetails, Service>(lease, now);
    let list = |leases| to_json_binary(&ServicesListResponse { services: in_force::<ServiceDetails, _>(leases, now) });
    let answer = match msg {
        QueryMsg::ServiceId { service_id } => to_json_binary(&one(by_id(storage, service_id)?)?),
        QueryMsg::ByAnnouncer { announcer } => {
            list(by_index(storage, &BY_OWNER, deps.api.addr_validate(&announcer)?.as_str())?)
        }
        QueryMsg::ByNymAddress { nym_address: NymAddress::Address(address) } => {
            list(by_index(storage, &BY_ADDRESS, &address)?)
        }
        QueryMsg::All { limit, start_after } => {
            let page = page::<ServiceDetails>(storage, now, start_after, limit)?;
            to_json_binary(&PagedServicesListResponse {
                services: in_force(page.leases.into_iter().map(|standing| standing.lease), now),
                per_page: per_page(limit),
                start_next_after: page.start_next_after,
            })
        }
        QueryMsg::Leases { limit, start_after } => {
            to_json_binary(&page::<ServiceDetails>(storage, now, start_after, limit)?)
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
