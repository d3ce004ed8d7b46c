//! Nodes that get another owner or another identity, with everything that is staked on them
//! (`docs/protocol/mixnet-contract.md` §3.6).

use cosmwasm_std::{DepsMut, Env, Event, MessageInfo, Order, Response, StdResult, Storage, Uint128};
use cw_storage_plus::{Bound, KeyDeserialize};
use nym_contracts_common::{IdentityKey, MessageSignature, decode_identity_key};

use crate::constants::NODE_OFFER_SECS;
use crate::directory;
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::msg::{NodeOffer, PagedNodeOffersResponse};
use crate::nodes::{Documents, bond_of, ensure_signed, find_bond_of_owner};
use crate::signing::SigningPayload;
use crate::state::{NODE_OFFER_ENDS, NODE_OFFERS, REWARDING, STATE, bonds};
use crate::types::{NodeId, NymNode, NymNodeBond};
use crate::vesting::Party;

/// Offers the sender's node to an account, instead of any that it was offered to before, or to nobody any more.
#[inline(never)]
pub(crate) fn offer_node(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    to: Option<&str>,
) -> Result<Response, ContractError> {
    // A pledge of the vesting contract goes back to it, whoever has the node.
    let bond = bond_of(deps.storage, &Party::from(info))?;
    match to {
        Some(to) => {
            NODE_OFFERS.save(deps.storage, bond.node_id, &deps.api.addr_validate(to)?)?;
            start_offer(deps.storage, env, bond.node_id)?;
        }
        None => end_offer(deps.storage, bond.node_id),
    }
    Ok(Response::new())
}

fn start_offer(storage: &mut dyn Storage, env: &Env, node_id: NodeId) -> StdResult<()> {
    NODE_OFFER_ENDS.save(storage, node_id, &env.block.time.seconds().saturating_add(NODE_OFFER_SECS))
}

/// Removes a node's offer, if it has one.
#[inline(never)]
pub(crate) fn end_offer(storage: &mut dyn Storage, node_id: NodeId) {
    NODE_OFFERS.remove(storage, node_id);
    NODE_OFFER_ENDS.remove(storage, node_id);
}

/// Lets the offers that were stored without an end last as long as new ones.
#[inline(never)]
pub(crate) fn migrate_offers(storage: &mut dyn Storage, env: &Env) -> StdResult<()> {
    for key in NODE_OFFERS.keys_raw(storage, None, None, Order::Ascending).collect::<Vec<_>>() {
        let node_id = NodeId::from_vec(key)?;
        if bonds().has(storage, node_id) && !NODE_OFFER_ENDS.has(storage, node_id) {
            start_offer(storage, env, node_id)?;
        }
    }
    Ok(())
}

/// A page of the offers that have not expired.
#[inline(never)]
pub(crate) fn offers(
    storage: &dyn Storage,
    env: &Env,
    start_after: Option<NodeId>,
    limit: usize,
) -> StdResult<PagedNodeOffersResponse> {
    let keys = NODE_OFFER_ENDS.keys_raw(storage, start_after.map(Bound::exclusive), None, Order::Ascending);
    let mut page = Vec::new();
    for key in keys {
        if page.len() == limit {
            break;
        }
        page.extend(open_offer(storage, env, NodeId::from_vec(key)?)?);
    }
    let start_next_after = page.last().map(|offer| offer.node_id);
    Ok(PagedNodeOffersResponse { offers: page, start_next_after })
}

fn open_offer(storage: &dyn Storage, env: &Env, node_id: NodeId) -> StdResult<Option<NodeOffer>> {
    let until = NODE_OFFER_ENDS.may_load(storage, node_id)?.unwrap_or(0);
    if until <= env.block.time.seconds() {
        return Ok(None);
    }
    Ok(NODE_OFFERS.may_load(storage, node_id)?.map(|to| NodeOffer { node_id, to, until }))
}

/// Makes the sender the owner of a node that it was offered: pledge, rewards and whatever waits for the node are its own.
#[inline(never)]
pub(crate) fn accept_node(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    node_id: NodeId,
) -> Result<Response, ContractError> {
    let owner = info.sender.clone();
    if open_offer(deps.storage, env, node_id)?.is_none_or(|offer| offer.to != owner) {
        return Err(ContractError::NodeNotOffered { node_id, address: owner });
    }
    let old = bonds().may_load(deps.storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?;
    old.ensure_not_unbonding()?;
    if let Some(owned) = find_bond_of_owner(deps.storage, &owner)? {
        return Err(ContractError::AlreadyOwnsNymNode { owner, node_id: owned.node_id });
    }
    end_offer(deps.storage, node_id);
    let new = NymNodeBond { owner, ..old.clone() };
    bonds().replace(deps.storage, node_id, Some(&new), Some(&old))?;
    let event = Event::new(events::NYM_NODE_HANDOVER)
        .add_attribute(attributes::NODE_ID, node_id.to_string())
        .add_attribute(attributes::FROM, old.owner)
        .add_attribute(attributes::OWNER, &new.owner);
    Ok(Response::new().add_event(Party::own(new.owner).report(event, node_id, &new.original_pledge, Uint128::zero())))
}

/// Gives the sender's node another identity, which has signed the same as if it were bonded anew.
#[inline(never)]
pub(crate) fn update_identity_key(
    deps: DepsMut,
    party: &Party,
    identity_key: IdentityKey,
    signature: &MessageSignature,
) -> Result<Response, ContractError> {
    // No coins move, so the owner may also where the vesting contract has pledged.
    let old = find_bond_of_owner(deps.storage, &party.owner)?
        .ok_or_else(|| ContractError::NoAssociatedNodeBond { owner: party.owner.clone() })?;
    old.ensure_not_unbonding()?;
    let public_key = decode_identity_key(&identity_key)?;
    let new = NymNodeBond { node: NymNode { identity_key, ..old.node.clone() }, ..old.clone() };
    // The costs as questions tell them: who signs knows no others.
    let limits = STATE.load(deps.storage)?.params.operators_params;
    let (costs, node) = (limits.applied_to(REWARDING.load(deps.storage, old.node_id)?).cost_params, new.node.clone());
    let (owner, pledge) = (party.owner.clone(), old.original_pledge.clone());
    let documents: Documents =
        Box::new(|nonce| SigningPayload::nym_node_bonding(nonce, owner, pledge, node, costs).into_plaintexts());
    ensure_signed(deps.storage, deps.api, &party.owner, &public_key, signature, documents)?;
    // The indices refuse an identity that another node has.
    bonds().replace(deps.storage, old.node_id, Some(&new), Some(&old))?;
    directory::commit_bonds(deps.storage, &[old.node_id])?;
    Ok(Response::new().add_event(
        Event::new(events::NYM_NODE_IDENTITY_UPDATE)
            .add_attribute(attributes::NODE_ID, old.node_id.to_string())
            .add_attribute(attributes::FROM, old.node.identity_key)
            .add_attribute(attributes::IDENTITY, new.node.identity_key),
    ))
}
