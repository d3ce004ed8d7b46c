//! Nodes that get another owner or another identity, with everything that is staked on them
//! (`docs/protocol/mixnet-contract.md` §3.6).

use cosmwasm_std::{DepsMut, Event, MessageInfo, Response, Uint128};
use nym_contracts_common::{IdentityKey, MessageSignature, decode_identity_key};

use crate::directory;
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::nodes::{Documents, bond_of, ensure_signed, find_bond_of_owner};
use crate::signing::SigningPayload;
use crate::state::{NODE_OFFERS, REWARDING, STATE, bonds};
use crate::types::{NodeId, NymNode, NymNodeBond};
use crate::vesting::Party;

/// Offers the sender's node to an account, instead of any that it was offered to before, or to nobody any more.
#[inline(never)]
pub(crate) fn offer_node(deps: DepsMut, info: &MessageInfo, to: Option<&str>) -> Result<Response, ContractError> {
    // A pledge of the vesting contract goes back to it, whoever has the node.
    let bond = bond_of(deps.storage, &Party::from(info))?;
    match to {
        Some(to) => NODE_OFFERS.save(deps.storage, bond.node_id, &deps.api.addr_validate(to)?)?,
        None => NODE_OFFERS.remove(deps.storage, bond.node_id),
    }
    Ok(Response::new())
}

/// Makes the sender the owner of a node that it was offered: pledge, rewards and whatever waits for the node are its own.
#[inline(never)]
pub(crate) fn accept_node(deps: DepsMut, info: &MessageInfo, node_id: NodeId) -> Result<Response, ContractError> {
    let owner = info.sender.clone();
    if NODE_OFFERS.may_load(deps.storage, node_id)?.as_ref() != Some(&owner) {
        return Err(ContractError::NodeNotOffered { node_id, address: owner });
    }
    let old = bonds().may_load(deps.storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?;
    old.ensure_not_unbonding()?;
    if let Some(owned) = find_bond_of_owner(deps.storage, &owner)? {
        return Err(ContractError::AlreadyOwnsNymNode { owner, node_id: owned.node_id });
    }
    NODE_OFFERS.remove(deps.storage, node_id);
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
