//! What goes to the multisig, and what is remembered of it.

use cosmwasm_std::{
    Addr, Deps, DepsMut, Env, MessageInfo, Response, StdError, StdResult, SubMsg, Timestamp, to_json_string,
};
use cw3::Status;
use nym_contracts_common::admin_actions::{ADMIN_ACTION_SECS, changes_of, ensure_current};
use nym_contracts_common::handover::OFFERED_ADMIN;
use nym_contracts_common::quorum::{Proposed, proposal_status, propose, to_itself};

use crate::constants::{ADMIN_PROPOSAL_TITLE, events};
use crate::contract::execute;
use crate::error::ContractError;
use crate::msg::{AdminAction, ExecuteMsg};
use crate::prices::ensure_possible;
use crate::state::{ADMIN, CONFIG, MULTISIG, PENDING_PROPOSAL, PendingProposal};
use crate::types::{ProposalId, ProposalKind};

/// The number of the only reply that is asked for.
pub(crate) const PROPOSAL_REPLY: u64 = 1;

/// The multisig contract.
pub(crate) fn multisig(deps: Deps) -> StdResult<Addr> {
    MULTISIG.get(deps)?.ok_or_else(|| StdError::generic_err("no multisig contract is set"))
}

/// Where a proposal stands now.
pub(crate) fn status(deps: Deps, env: &Env, proposal_id: ProposalId) -> StdResult<Status> {
    proposal_status(deps.querier, &multisig(deps)?, &env.block, proposal_id)
}

/// Whether an account is a voting member of the group.
pub(crate) fn is_member(deps: Deps, account: &Addr) -> StdResult<bool> {
    let group = CONFIG.load(deps.storage)?.group_addr;
    Ok(group.is_voting_member(&deps.querier, account, None)?.is_some())
}

/// Refuses all but voting members of the group.
pub(crate) fn ensure_member(deps: Deps, sender: &Addr) -> Result<(), ContractError> {
    if is_member(deps, sender)? { Ok(()) } else { Err(ContractError::NotInGroup { sender: sender.clone() }) }
}

/// Sends a proposal to the multisig. The response has no attributes: clients look for those of the multisig in the
/// first `wasm` event (`docs/protocol/quorum-contracts.md` §1.2).
pub(crate) fn send(deps: DepsMut, proposed: Proposed, pending: &PendingProposal) -> Result<Response, ContractError> {
    PENDING_PROPOSAL.save(deps.storage, pending)?;
    let message = propose(&multisig(deps.as_ref())?, proposed)?;
    Ok(Response::new().add_submessage(SubMsg::reply_on_success(message, PROPOSAL_REPLY)))
}

/// The answer about a proposal that was made before.
pub(crate) fn made_before(proposal_id: ProposalId) -> Response {
    Response::new().add_attribute(events::PROPOSAL_ID, proposal_id.to_string()).set_data(proposal_id.to_be_bytes())
}

/// Proposes what only the admin may do, when the admin is the multisig or is to become it.
#[inline(never)]
pub(crate) fn propose_admin_action(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    action: AdminAction,
) -> Result<Response, ContractError> {
    ensure_member(deps.as_ref(), &info.sender)?;
    let acts = match action {
        AdminAction::AcceptAdmin {} => OFFERED_ADMIN.may_load(deps.storage)?,
        _ => ADMIN.get(deps.as_ref())?,
    };
    if acts != Some(multisig(deps.as_ref())?) {
        return Err(ContractError::AdminIsNotTheMultisig);
    }
    ensure_possible_action(deps.as_ref(), &action)?;
    let description = to_json_string(&action)?;
    let changes = changes_of(deps.storage, &action.matter())?;
    let until = env.block.time.plus_seconds(ADMIN_ACTION_SECS);
    let message = to_itself(env, &ExecuteMsg::CarryOutAdminAction { action, changes, until })?;
    let proposed = Proposed { title: ADMIN_PROPOSAL_TITLE, description, message, latest: None };
    send(deps, proposed, &PendingProposal::Plain { kind: ProposalKind::AdminAction })
}

/// Refuses texts that are no addresses and no prices: nobody could carry them out, and everybody would have to read them.
fn ensure_possible_action(deps: Deps, action: &AdminAction) -> Result<(), ContractError> {
    let (address, price) = match action {
        AdminAction::UpdateAdmin { admin } => (Some(admin), None),
        AdminAction::OfferAdmin { admin } => (admin.as_ref(), None),
        AdminAction::AcceptAdmin {} => (None, None),
        AdminAction::UpdateDefaultDepositValue { new_deposit } => (None, Some(new_deposit)),
        AdminAction::SetReducedDepositPrice { address, deposit } => (Some(address), Some(deposit)),
        AdminAction::RemoveReducedDepositPrice { address } => (Some(address), None),
    };
    if let Some(address) = address {
        deps.api.addr_validate(address)?;
    }
    if let Some(price) = price {
        ensure_possible(deps.storage, &CONFIG.load(deps.storage)?.deposit_amount.denom, price)?;
    }
    Ok(())
}

/// Does what was voted for, as if the admin had sent it.
#[inline(never)]
pub(crate) fn carry_out_admin_action(
    deps: DepsMut,
    env: &Env,
    info: MessageInfo,
    action: AdminAction,
    changes: u64,
    until: Timestamp,
) -> Result<Response, ContractError> {
    ensure_current(deps.storage, env.block.time, &action.matter(), changes, until)?;
    execute(deps, env.clone(), info, action.into())
}
