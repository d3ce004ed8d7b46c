//! Governance keys: accounts that cast a member's manual votes, so that the key on its server casts only the automatic ones
//! (`docs/protocol/governance.md` §4).

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, CosmosMsg, Deps, DepsMut, Env, Response, StdResult, Storage, WasmMsg, from_json};
use cw4::Member;
use nym_contracts_common::quorum::to_itself;

use crate::error::GovernanceError;
use crate::governance::is_own_or_admin;
use crate::msg::{AnyExecuteMsg, NewMember};
use crate::state::{CONFIG, GOVERNANCE_KEYS, KEY_OWNERS, PROPOSALS, SCHEDULES};

/// The proposals that `nym-api` can verify. A vote on any other needs the governance key.
#[cw_serde]
enum Automatic {
    VerifyVerificationKeyShare {},
    RedeemTickets {},
    PayForTickets {},
    PayForTicketsTo {},
    PayForDatedTickets {},
    AddToBlacklist {},
    ForfeitDeposit {},
}

/// The member whose vote on a proposal the sender casts.
#[inline(never)]
pub(crate) fn voter(deps: Deps, sender: Addr, proposal_id: u64) -> Result<Addr, GovernanceError> {
    if GOVERNANCE_KEYS.has(deps.storage, &sender) && is_automatic(deps.storage, proposal_id)? {
        return Ok(sender);
    }
    governor(deps, sender)
}

/// The member for whom the sender governs: the owner of this governance key, or else the sender itself.
#[inline(never)]
pub(crate) fn governor(deps: Deps, sender: Addr) -> Result<Addr, GovernanceError> {
    if let Some(key) = GOVERNANCE_KEYS.may_load(deps.storage, &sender)? {
        return Err(GovernanceError::NeedsGovernanceKey { key });
    }
    match KEY_OWNERS.may_load(deps.storage, &sender)? {
        // Otherwise a member could take the vote of a future one, by naming it as its key.
        Some(member) if !is_member(deps, &sender)? => Ok(member),
        _ => Ok(sender),
    }
}

/// Names the governance key of a member, or removes it.
#[inline(never)]
pub(crate) fn set(
    deps: DepsMut,
    env: &Env,
    sender: Addr,
    member: &str,
    key: Option<&str>,
) -> Result<Response, GovernanceError> {
    let member = deps.api.addr_validate(member)?;
    if !is_own_or_admin(deps.as_ref(), env, &sender)? {
        if governor(deps.as_ref(), sender)? != member {
            return Err(GovernanceError::NeedsVote);
        }
        if !is_member(deps.as_ref(), &member)? {
            return Err(GovernanceError::NotAMember);
        }
        if let Some(key) = key.map(Addr::unchecked)
            && let Some(owner) = KEY_OWNERS.may_load(deps.storage, &key)?
            && owner != member
            && is_member(deps.as_ref(), &owner)?
        {
            return Err(GovernanceError::KeyInUse { key });
        }
    }
    store(deps, &member, key)?;
    let attributes = [("action", "set_governance_key"), ("member", member.as_str()), ("key", key.unwrap_or("none"))];
    Ok(Response::new().add_attributes(attributes))
}

/// Changes the members by a vote of the validators, which restores a quorum that can no longer pass a proposal.
#[inline(never)]
pub(crate) fn replace_members(
    mut deps: DepsMut,
    env: &Env,
    remove: Vec<String>,
    add: Vec<NewMember>,
) -> Result<Response, GovernanceError> {
    #[cw_serde]
    enum GroupMsg {
        UpdateMembers { remove: Vec<String>, add: Vec<Member> },
    }
    for NewMember { addr, governance_key } in &add {
        let member = deps.api.addr_validate(addr)?;
        store(deps.branch(), &member, governance_key.as_deref())?;
    }
    let add = add.into_iter().map(|NewMember { addr, .. }| Member { addr, weight: 1 }).collect();
    let group = CONFIG.load(deps.storage)?.group_addr.addr();
    let update = cosmwasm_std::wasm_execute(group, &GroupMsg::UpdateMembers { remove, add }, vec![])?;
    let messages = [update, to_itself(env, &AnyExecuteMsg::EnsureGovernable {})?];
    Ok(Response::new().add_attribute("action", "replace_members").add_messages(messages))
}

/// The key is taken from its earlier owner, whose account still cannot govern. Otherwise a member could block a proposal by naming the
/// key in it as its own.
#[inline(never)]
fn store(deps: DepsMut, member: &Addr, key: Option<&str>) -> Result<(), GovernanceError> {
    if let Some(old) = GOVERNANCE_KEYS.may_load(deps.storage, member)? {
        GOVERNANCE_KEYS.remove(deps.storage, member);
        if KEY_OWNERS.may_load(deps.storage, &old)?.as_ref() == Some(member) {
            KEY_OWNERS.remove(deps.storage, &old);
        }
    }
    let Some(key) = key else { return Ok(()) };
    let key = deps.api.addr_validate(key)?;
    if key == *member || GOVERNANCE_KEYS.has(deps.storage, &key) || is_member(deps.as_ref(), &key)? {
        return Err(GovernanceError::KeyInUse { key });
    }
    GOVERNANCE_KEYS.save(deps.storage, member, &key)?;
    Ok(KEY_OWNERS.save(deps.storage, &key, member)?)
}

#[inline(never)]
fn is_member(deps: Deps, account: &Addr) -> StdResult<bool> {
    Ok(CONFIG.load(deps.storage)?.group_addr.is_member(&deps.querier, account, None)?.is_some())
}

/// A member's proposal is never automatic, whatever its message is.
#[inline(never)]
fn is_automatic(storage: &dyn Storage, proposal_id: u64) -> StdResult<bool> {
    let messages = PROPOSALS.load(storage, proposal_id)?.msgs;
    let [CosmosMsg::Wasm(WasmMsg::Execute { msg, .. })] = messages.as_slice() else { return Ok(false) };
    Ok(!SCHEDULES.has(storage, proposal_id) && from_json::<Automatic>(msg).is_ok())
}
