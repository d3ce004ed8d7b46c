//! The entry points.

use std::net::{IpAddr, SocketAddr};

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{
    Addr, Binary, Deps, DepsMut, Env, MessageInfo, Order, Response, StdResult, Storage, to_json_binary,
};
use cw_controllers::Admin;
use cw_storage_plus::{Bound, Map};
use nym_contracts_common::administration::{accept_admin, offer_admin, update_admin};
use nym_contracts_common::{
    MigrationError, check_and_bump_contract_version, decode_identity_key, page_limit, store_build_information,
};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION};
use crate::msg::{
    Agent, Agents, ExecuteMsg, ExitPolicy, InstantiateMsg, MigrateMsg, Orchestrator, Orchestrators, QueryMsg,
};
use crate::{AGENTS_PAGE, ContractError, EXIT_POLICY, MAX_PORT_RANGES, MOST_AGENTS, MOST_ORCHESTRATORS, Ports};

const ADMIN: Admin = Admin::new("contract-admin");
const ORCHESTRATORS: Map<&Addr, Orchestrator> = Map::new("authorised-orchestrators");
/// By [`key_of`] their address.
const AGENTS: Map<Vec<u8>, Agent> = Map::new("authorised-network-monitors");

/// Sets the admin and the first orchestrator.
///
/// # Errors
/// When the address is none.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    ADMIN.set(deps.branch(), Some(info.sender.clone()))?;
    execute(deps, env, info, ExecuteMsg::AuthoriseNetworkMonitorOrchestrator { address: msg.orchestrator_address })
}

/// Changes the admin or a list. No orchestrator can touch another's agents, so none can blind the others.
///
/// # Errors
/// [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    if !info.funds.is_empty() {
        return Err(ContractError::Funds);
    }
    let (sender, authorised_at) = (&info.sender, env.block.time);
    match msg {
        ExecuteMsg::UpdateAdmin { admin } => return update_admin(&ADMIN, deps, info, &admin),
        ExecuteMsg::OfferAdmin { admin } => return offer_admin(&ADMIN, deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => return accept_admin(&ADMIN, deps, info),
        ExecuteMsg::AuthoriseNetworkMonitorOrchestrator { address } => {
            ADMIN.assert_admin(deps.as_ref(), sender)?;
            let address = deps.api.addr_validate(&address)?;
            add_orchestrator(deps.storage, &Orchestrator { address, identity_key: None, authorised_at })?;
        }
        ExecuteMsg::RevokeNetworkMonitorOrchestrator { address } => {
            ADMIN.assert_admin(deps.as_ref(), sender)?;
            let address = deps.api.addr_validate(&address)?;
            ORCHESTRATORS.remove(deps.storage, &address);
            remove_agents(deps.storage, &address)?;
        }
        ExecuteMsg::UpdateOrchestratorIdentityKey { key } => {
            let own = Orchestrator { identity_key: Some(checked(key)?), ..orchestrator(deps.storage, sender)? };
            ORCHESTRATORS.save(deps.storage, sender, &own)?;
        }
        ExecuteMsg::AuthoriseNetworkMonitor { mixnet_address, bs58_x25519_noise, noise_version } => {
            let (authorised_by, bs58_x25519_noise) = (sender.clone(), checked(bs58_x25519_noise)?);
            let agent = Agent { mixnet_address, authorised_by, authorised_at, bs58_x25519_noise, noise_version };
            add_agent(deps.storage, &agent)?;
        }
        ExecuteMsg::RevokeNetworkMonitor { address } => {
            if !ADMIN.is_admin(deps.as_ref(), sender)? {
                may_change(deps.storage, sender, address)?;
            }
            AGENTS.remove(deps.storage, key_of(address));
        }
        ExecuteMsg::RevokeAllNetworkMonitors if ADMIN.is_admin(deps.as_ref(), sender)? => AGENTS.clear(deps.storage),
        ExecuteMsg::RevokeAllNetworkMonitors => {
            orchestrator(deps.storage, sender)?;
            remove_agents(deps.storage, sender)?;
        }
        ExecuteMsg::UpdateExitPolicy { open, close } => {
            ADMIN.assert_admin(deps.as_ref(), sender)?;
            update_exit_policy(deps.storage, &open.try_into()?, &close.try_into()?)?;
        }
    }
    Ok(Response::new())
}

/// Answers who is listed.
///
/// # Errors
/// When storage cannot be read.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, _env: Env, msg: QueryMsg) -> StdResult<Binary> {
    match msg {
        QueryMsg::Admin {} => to_json_binary(&ADMIN.query_admin(deps)?),
        QueryMsg::NetworkMonitorOrchestrators {} => {
            to_json_binary(&Orchestrators { authorised: orchestrators(deps.storage)? })
        }
        QueryMsg::NetworkMonitorAgents { start_next_after, limit } => {
            let authorised = agents(deps.storage, start_next_after, page_limit(limit, AGENTS_PAGE.0, AGENTS_PAGE.1))?;
            let start_next_after = authorised.last().map(|last| last.mixnet_address);
            to_json_binary(&Agents { authorised, start_next_after })
        }
        QueryMsg::ExitPolicy {} => {
            to_json_binary(&ExitPolicy { ports: EXIT_POLICY.may_load(deps.storage)?.map(String::from) })
        }
    }
}

/// Refreshes the build information.
///
/// # Errors
/// When the stored contract is another one, or newer.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, _env: Env, MigrateMsg {}: MigrateMsg) -> Result<Response, MigrationError> {
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}

fn update_exit_policy(storage: &mut dyn Storage, open: &Ports, close: &Ports) -> Result<(), ContractError> {
    let both = open.among(close);
    if !both.is_empty() {
        return Err(ContractError::OpenedAndClosed(both));
    }
    let ports = EXIT_POLICY.may_load(storage)?.unwrap_or_default().with(open).without(close);
    if ports.ranges().len() > MAX_PORT_RANGES {
        return Err(ContractError::TooManyRanges);
    }
    Ok(EXIT_POLICY.save(storage, &ports)?)
}

fn add_orchestrator(storage: &mut dyn Storage, new: &Orchestrator) -> Result<(), ContractError> {
    if ORCHESTRATORS.has(storage, &new.address) {
        return Ok(());
    }
    if orchestrators(storage)?.len() >= MOST_ORCHESTRATORS {
        return Err(ContractError::TooManyOrchestrators);
    }
    Ok(ORCHESTRATORS.save(storage, &new.address, new)?)
}

fn add_agent(storage: &mut dyn Storage, new: &Agent) -> Result<(), ContractError> {
    may_change(storage, &new.authorised_by, new.mixnet_address)?;
    let (key, own) = (key_of(new.mixnet_address), agents_of(storage, &new.authorised_by)?);
    if own.len() >= MOST_AGENTS && !own.contains(&key) {
        return Err(ContractError::TooManyAgents);
    }
    Ok(AGENTS.save(storage, key, new)?)
}

fn remove_agents(storage: &mut dyn Storage, of: &Addr) -> StdResult<()> {
    agents_of(storage, of)?.into_iter().for_each(|key| AGENTS.remove(storage, key));
    Ok(())
}

/// The sender is an orchestrator, and the address free or its own.
fn may_change(storage: &dyn Storage, sender: &Addr, address: SocketAddr) -> Result<(), ContractError> {
    orchestrator(storage, sender)?;
    match AGENTS.may_load(storage, key_of(address))? {
        Some(agent) if agent.authorised_by != sender => Err(ContractError::OthersAgent(agent.authorised_by)),
        _ => Ok(()),
    }
}

fn orchestrator(storage: &dyn Storage, account: &Addr) -> Result<Orchestrator, ContractError> {
    ORCHESTRATORS.may_load(storage, account)?.ok_or_else(|| ContractError::NoOrchestrator(account.clone()))
}

fn orchestrators(storage: &dyn Storage) -> StdResult<Vec<Orchestrator>> {
    ORCHESTRATORS.range_raw(storage, None, None, Order::Ascending).map(|entry| Ok(entry?.1)).collect()
}

fn agents(storage: &dyn Storage, after: Option<SocketAddr>, limit: usize) -> StdResult<Vec<Agent>> {
    let start = after.map(|after| Bound::exclusive(key_of(after)));
    AGENTS.range_raw(storage, start, None, Order::Ascending).take(limit).map(|entry| Ok(entry?.1)).collect()
}

fn agents_of(storage: &dyn Storage, orchestrator: &Addr) -> StdResult<Vec<Vec<u8>>> {
    let own = agents(storage, None, usize::MAX)?.into_iter().filter(|agent| agent.authorised_by == orchestrator);
    Ok(own.map(|agent| key_of(agent.mixnet_address)).collect())
}

/// One key for all spellings of an address, in the order of addresses.
fn key_of(address: SocketAddr) -> Vec<u8> {
    let port = address.port().to_be_bytes();
    match address.ip().to_canonical() {
        IpAddr::V4(ip) => [&[4][..], &ip.octets(), &port].concat(),
        IpAddr::V6(ip) => [&[6][..], &ip.octets(), &port].concat(),
    }
}

fn checked(key: String) -> Result<String, ContractError> {
    decode_identity_key(&key).map_err(|_| ContractError::Key)?;
    Ok(key)
}
