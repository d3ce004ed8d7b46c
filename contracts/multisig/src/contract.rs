//! The entry points.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Deps, DepsMut, Env, MessageInfo, Reply, Response, StdResult, to_json_binary};
use cw_utils::nonpayable;
use cw3::Vote;
use cw3_flex_multisig::msg::{InstantiateMsg as StockInstantiateMsg, QueryMsg as StockQueryMsg};
use cw3_flex_multisig::state::CONFIG as STOCK_CONFIG;
use cw3_flex_multisig::{ContractError as StockError, contract as stock};
use nym_contracts_common::{check_and_bump_contract_version, store_build_information};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION};
use crate::error::{GovernanceError, MultisigError};
use crate::msg::{AnyExecuteMsg, ExecuteMsg, InstantiateMsg, MigrateMsg, QueryMsg, SudoMsg};
use crate::propose::{calls_only, propose};
use crate::state::{CONFIG, Config, EXPIRY_SINCE, INDEXED_FROM, MIXNET, PROPOSALS};
use crate::{execution, governance, keys, payouts, pending};

/// Sets the group, the contracts that may propose, and the voting rules.
///
/// # Errors
/// When an address is not one, the group is no group, or the threshold is out of range.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, MultisigError> {
    let ecash = deps.api.addr_validate(&msg.coconut_bandwidth_contract_address)?;
    let dkg = deps.api.addr_validate(&msg.coconut_dkg_contract_address)?;
    let published = StockInstantiateMsg {
        group_addr: msg.group_addr,
        threshold: msg.threshold,
        max_voting_period: msg.max_voting_period,
        executor: msg.executor,
        proposal_deposit: msg.proposal_deposit,
    };
    let response = stock::instantiate(deps.branch(), env, info, published)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    let config = Config::new(STOCK_CONFIG.load(deps.storage)?, ecash, dkg);
    CONFIG.save(deps.storage, &config)?;
    EXPIRY_SINCE.save(deps.storage, &0)?;
    INDEXED_FROM.save(deps.storage, &0)?;
    store_build_information(deps.storage, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))?;
    admit_mixnet(deps, msg.mixnet_contract_address.as_deref())?;
    Ok(response)
}

/// Executes any message.
///
/// # Errors
/// When the sender has no right to send it, or the proposal's status or delay forbids it.
pub fn execute_any(
    mut deps: DepsMut,
    env: Env,
    info: MessageInfo,
    msg: AnyExecuteMsg,
) -> Result<Response, GovernanceError> {
    if !matches!(msg, AnyExecuteMsg::Propose { .. }) {
        nonpayable(&info).map_err(|error| MultisigError::Stock(error.into()))?;
    }
    match msg {
        AnyExecuteMsg::Propose { title, description, msgs, latest } => {
            let delay = governance::delay_of_admin_action(deps.storage, &env, &msgs)?;
            let is_to_itself = calls_only(&info.sender, &msgs);
            let response = propose(deps.branch(), &env, &info, title, description, msgs, latest)?;
            if !is_to_itself {
                return Err(GovernanceError::NotToItself);
            }
            if let Some(delay) = delay {
                governance::schedule_latest(deps, &env, delay)?;
            }
            Ok(response)
        }
        AnyExecuteMsg::Vote { proposal_id, vote } => {
            let info = MessageInfo { sender: keys::voter(deps.as_ref(), info.sender, proposal_id)?, ..info };
            let response = cast(deps.branch(), &env, info, proposal_id, vote)?;
            payouts::enqueue_if_passed(deps.storage, &env, proposal_id)?;
            governance::note_vote(deps, &env, proposal_id)?;
            Ok(response)
        }
        AnyExecuteMsg::Execute { proposal_id } => {
            let last = execution::before_execution(deps.as_ref(), &env, proposal_id)?;
            payouts::take_turn(deps.branch(), &env, proposal_id)?;
            let response = execute(deps.branch(), env.clone(), info, ExecuteMsg::Execute { proposal_id })?;
            pending::update(deps.storage, &env.block, proposal_id)?;
            Ok(response.add_messages(last))
        }
        AnyExecuteMsg::Close { proposal_id } => {
            let response = match execution::close_if_lapsed(deps.branch(), &env, &info.sender, proposal_id)? {
                Some(closed) => closed,
                None => execute(deps.branch(), env.clone(), info, ExecuteMsg::Close { proposal_id })?,
            };
            governance::note_closing(deps.storage, &env, proposal_id)?;
            Ok(response)
        }
        AnyExecuteMsg::MemberChangedHook(hook) => Ok(execute(deps, env, info, ExecuteMsg::MemberChangedHook(hook))?),
        AnyExecuteMsg::ProposeGovernance { description, msgs } => {
            let member = keys::governor(deps.as_ref(), info.sender)?;
            governance::propose(deps, &env, member, description, msgs)
        }
        AnyExecuteMsg::UpdateRules { voting_period_secs, delay_secs, threshold } => {
            governance::update_rules(deps, &env, &info.sender, (voting_period_secs, delay_secs), threshold)
        }
        AnyExecuteMsg::Cancel { proposal_id } => governance::cancel(deps, &env, &info.sender, proposal_id),
        AnyExecuteMsg::EnsureGovernable {} => governance::ensure_governable(deps.as_ref()),
        AnyExecuteMsg::SetGovernanceKey { member, key } => keys::set(deps, &env, info.sender, &member, key.as_deref()),
        AnyExecuteMsg::SetRpcEndpoints { urls } => governance::set_rpc_endpoints(deps, &env, &info.sender, &urls),
        AnyExecuteMsg::AdvancePayouts {} => payouts::advance(deps, env, info),
        AnyExecuteMsg::IndexProposals {} => {
            pending::index_earlier(deps.storage, &env.block)?;
            Ok(Response::new().add_attribute("action", "index_proposals"))
        }
    }
}

/// Takes the failure of a payout that `advance_payouts` has executed. The reply's id is the proposal's.
///
/// # Errors
/// When there is no such proposal.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn reply(deps: DepsMut, _env: Env, reply: Reply) -> StdResult<Response> {
    payouts::note_failure(deps.storage, reply.id)
}

/// Records a ballot. An abstention stays out of the tally, where cw3 would let it lower the threshold.
#[inline(never)]
fn cast(
    mut deps: DepsMut,
    env: &Env,
    info: MessageInfo,
    proposal_id: u64,
    vote: Vote,
) -> Result<Response, MultisigError> {
    let unchanged = (vote == Vote::Abstain).then(|| PROPOSALS.load(deps.storage, proposal_id)).transpose()?;
    let mut response = execute(deps.branch(), env.clone(), info, ExecuteMsg::Vote { proposal_id, vote })?;
    if let Some(proposal) = unchanged {
        PROPOSALS.save(deps.storage, proposal_id, &proposal)?;
        response.attributes.retain(|attribute| attribute.key != "status");
        response = response.add_attribute("status", format!("{:?}", proposal.status));
    }
    Ok(response)
}

/// Executes a message of the chain's governance.
///
/// # Errors
/// When an address is malformed, or a governance key is in use.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn sudo(deps: DepsMut, env: Env, msg: SudoMsg) -> Result<Response, GovernanceError> {
    let SudoMsg::ReplaceMembers { remove, add } = msg;
    keys::replace_members(deps, &env, remove, add)
}

/// Exports [`execute_any`] under the name that chains call.
#[cfg(all(feature = "entry-points", target_arch = "wasm32"))]
mod export {
    use super::{AnyExecuteMsg, DepsMut, Env, GovernanceError, MessageInfo, Response};

    #[cosmwasm_std::entry_point]
    fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: AnyExecuteMsg) -> Result<Response, GovernanceError> {
        super::execute_any(deps, env, info, msg)
    }
}

/// Proposes, votes, executes or closes, without the rules of governance. Chains call [`execute_any`].
///
/// # Errors
/// When the sender has no right to, or the proposal's status forbids it.
#[inline(never)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, MultisigError> {
    match msg {
        ExecuteMsg::Propose { title, description, msgs, latest } => {
            propose(deps, &env, &info, title, description, msgs, latest)
        }
        published @ (ExecuteMsg::Vote { .. }
        | ExecuteMsg::Execute { .. }
        | ExecuteMsg::Close { .. }
        | ExecuteMsg::MemberChangedHook(_)) => {
            // The published contract would keep them.
            nonpayable(&info).map_err(StockError::from)?;
            Ok(stock::execute(deps, env, info, published)?)
        }
    }
}

/// Answers proposals, votes, voters, the threshold and the configuration.
///
/// # Errors
/// When what is asked for does not exist.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> StdResult<Binary> {
    let published = match msg {
        QueryMsg::Config {} => return to_json_binary(&CONFIG.load(deps.storage)?),
        QueryMsg::PendingProposals { start_after, limit, with_votes } => {
            return to_json_binary(&pending::page(deps, &env.block, start_after, limit, with_votes == Some(true))?);
        }
        QueryMsg::ProposalDetails { proposal_id, with_votes } => {
            return to_json_binary(&pending::details(deps, &env.block, proposal_id, with_votes == Some(true))?);
        }
        QueryMsg::Threshold {} => StockQueryMsg::Threshold {},
        QueryMsg::Proposal { proposal_id } => StockQueryMsg::Proposal { proposal_id },
        QueryMsg::ListProposals { start_after, limit } => StockQueryMsg::ListProposals { start_after, limit },
        QueryMsg::ReverseProposals { start_before, limit } => StockQueryMsg::ReverseProposals { start_before, limit },
        QueryMsg::Vote { proposal_id, voter } => StockQueryMsg::Vote { proposal_id, voter },
        QueryMsg::ListVotes { proposal_id, start_after, limit } => {
            StockQueryMsg::ListVotes { proposal_id, start_after, limit }
        }
        QueryMsg::Voter { address } => StockQueryMsg::Voter { address },
        QueryMsg::ListVoters { start_after, limit } => StockQueryMsg::ListVoters { start_after, limit },
    };
    stock::query(deps, env, published)
}

/// Replaces the contracts that may propose, indexes the pending proposals and refreshes the build information, after checking
/// that the stored contract is this one and not newer.
///
/// # Errors
/// When it is another contract or a newer version, or an address is not one.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, env: Env, msg: MigrateMsg) -> Result<Response, MultisigError> {
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))?;
    if !EXPIRY_SINCE.exists(deps.storage) {
        EXPIRY_SINCE.save(deps.storage, &env.block.time.seconds())?;
    }
    pending::index_earlier(deps.storage, &env.block)?;
    let mut config = CONFIG.load(deps.storage)?;
    config.coconut_bandwidth_addr = deps.api.addr_validate(&msg.coconut_bandwidth_address)?;
    config.coconut_dkg_addr = deps.api.addr_validate(&msg.coconut_dkg_address)?;
    CONFIG.save(deps.storage, &config)?;
    admit_mixnet(deps, msg.mixnet_contract_address.as_deref())?;
    Ok(Response::new())
}

fn admit_mixnet(deps: DepsMut, address: Option<&str>) -> StdResult<()> {
    address.map_or(Ok(()), |address| MIXNET.save(deps.storage, &deps.api.addr_validate(address)?))
}
