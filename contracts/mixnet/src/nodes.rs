//! Nodes: how they are bonded, changed, and how they leave.

use cosmwasm_std::{Addr, Api, Coin, DepsMut, Env, Event, Response, StdResult, Storage, Uint128};
use nym_contracts_common::{ED25519_SIGNATURE_LENGTH, MessageSignature, Percent, decode_identity_key};

use crate::constants::{DEFAULT_OPERATING_COST, DEFAULT_PROFIT_MARGIN, MAXIMUM_HOST_LENGTH};
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::pledges::{MAX_BONDS, minimum_pledge};
use crate::signing::SigningPayload;
use crate::state::{
    BOND_PROXIES, INTERVAL, LAST_EPOCH_EVENT, LAST_NODE_ID, NONCES, PENDING_CHANGES, STATE, TOTALS, UNBONDING, bonds,
};
use crate::types::{
    ContractState, Gateway, MixNode, NodeConfigUpdate, NodeCostParams, NodeId, NodeRewarding, Nonce, NymNode,
    NymNodeBond, PendingEpochEventKind, PendingNodeChanges,
};
use crate::vesting::Party;
use crate::{directory, exits, funds, payments, stakes};

/// Bonds a node with the coin that was sent.
#[inline(never)]
pub(crate) fn bond_nym_node(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    node: NymNode,
    cost_params: NodeCostParams,
    signature: &MessageSignature,
) -> Result<Response, ContractError> {
    let signed = (node.clone(), cost_params.clone());
    let payload: Payload = Box::new(|nonce, sender, pledge| {
        SigningPayload::nym_node_bonding(nonce, sender, pledge, signed.0, signed.1).into_plaintexts()
    });
    bond(deps, env, party, node, cost_params, signature, payload)
}

/// Bonds a mixnode as a nym-node (`docs/protocol/mixnet-contract.md` §5.2).
#[inline(never)]
pub(crate) fn bond_mixnode(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    mix_node: MixNode,
    cost_params: NodeCostParams,
    signature: &MessageSignature,
) -> Result<Response, ContractError> {
    let node = NymNode {
        host: mix_node.host.clone(),
        custom_http_port: Some(mix_node.http_api_port),
        identity_key: mix_node.identity_key.clone(),
    };
    let signed_costs = cost_params.clone();
    let payload: Payload = Box::new(|nonce, sender, pledge| {
        SigningPayload::mixnode_bonding(nonce, sender, pledge, mix_node, signed_costs).into_plaintexts()
    });
    bond(deps, env, party, node, cost_params, signature, payload)
}

/// Bonds a gateway as a nym-node (`docs/protocol/mixnet-contract.md` §5.2).
#[inline(never)]
pub(crate) fn bond_gateway(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    gateway: Gateway,
    signature: &MessageSignature,
) -> Result<Response, ContractError> {
    let node =
        NymNode { host: gateway.host.clone(), custom_http_port: None, identity_key: gateway.identity_key.clone() };
    let cost_params = default_costs(deps.storage)?;
    let payload: Payload = Box::new(|nonce, sender, pledge| {
        SigningPayload::gateway_bonding(nonce, sender, pledge, gateway).into_plaintexts()
    });
    bond(deps, env, party, node, cost_params, signature, payload)
}

/// What the operator of a gateway keeps, who was never asked.
pub(crate) fn default_costs(storage: &dyn Storage) -> StdResult<NodeCostParams> {
    Ok(NodeCostParams {
        profit_margin_percent: Percent::new(DEFAULT_PROFIT_MARGIN).expect("the default margin is a fifth"),
        interval_operating_cost: Coin {
            denom: STATE.load(storage)?.rewarding_denom,
            amount: Uint128::new(DEFAULT_OPERATING_COST),
        },
    })
}

/// What a node may have signed, by nonce, sender and pledge. Boxed, so that there is one `bond` for all forms.
type Payload = Box<dyn FnOnce(Nonce, Addr, Coin) -> StdResult<[Vec<u8>; 2]>>;

/// The order of these checks is the specified one (`docs/protocol/mixnet-contract.md` §3.3).
#[inline(never)]
fn bond(
    deps: DepsMut,
    env: &Env,
    party: &Party,
    node: NymNode,
    cost_params: NodeCostParams,
    signature: &MessageSignature,
    payload: Payload,
) -> Result<Response, ContractError> {
    ensure_allowed_host(&node.host)?;
    let public_key = decode_identity_key(&node.identity_key)?;
    let state = STATE.load(deps.storage)?;
    if TOTALS.load(deps.storage)?.nodes >= MAX_BONDS {
        return Err(ContractError::TooManyNodes { maximum: MAX_BONDS });
    }
    let pledge = funds::pledge(&party.funds, &state.rewarding_denom, &minimum_pledge(deps.storage, &state)?)?;
    ensure_allowed_costs(&state, &cost_params)?;
    if let Some(owned) = find_bond_of_owner(deps.storage, &party.owner)? {
        let owner = party.owner.clone();
        return Err(ContractError::AlreadyOwnsNymNode { owner, node_id: owned.node_id });
    }

    let (owner, signed_pledge) = (party.owner.clone(), pledge.clone());
    let documents: Documents = Box::new(|nonce| payload(nonce, owner, signed_pledge));
    ensure_signed(deps.storage, deps.api, &party.owner, &public_key, signature, documents)?;
    payments::receive(deps.storage, pledge.amount)?;

    let bond = NymNodeBond {
        node_id: next_node_id(deps.storage)?,
        owner: party.owner.clone(),
        original_pledge: pledge,
        bonding_height: env.block.height,
        is_unbonding: false,
        node,
    };
    save_new(deps.storage, &bond, cost_params)?;
    if let Some(proxy) = &party.proxy {
        BOND_PROXIES.save(deps.storage, bond.node_id, proxy)?;
    }
    Ok(Response::new().add_event(
        Event::new(events::NYM_NODE_BONDING)
            .add_attribute(attributes::NODE_ID, bond.node_id.to_string())
            .add_attribute(attributes::IDENTITY, bond.node.identity_key)
            .add_attribute(attributes::OWNER, bond.owner)
            .add_attribute(attributes::AMOUNT, bond.original_pledge.to_string()),
    ))
}

/// What a node may have signed, by nonce.
pub(crate) type Documents<'a> = Box<dyn FnOnce(Nonce) -> StdResult<[Vec<u8>; 2]> + 'a>;

/// The node has signed for the owner, who uses up a nonce.
#[inline(never)]
pub(crate) fn ensure_signed(
    storage: &mut dyn Storage,
    api: &dyn Api,
    owner: &Addr,
    public_key: &[u8],
    signature: &MessageSignature,
    documents: Documents,
) -> Result<(), ContractError> {
    let nonce = NONCES.may_load(storage, owner.clone())?.unwrap_or_default();
    let documents = documents(nonce)?;
    let length = signature.as_bytes().len();
    if length != ED25519_SIGNATURE_LENGTH {
        return Err(ContractError::MalformedEd25519Signature { length });
    }
    // The engine's verifier fails on wrong lengths only, and both are right.
    let is_signed = |document: &Vec<u8>| api.ed25519_verify(document, signature.as_bytes(), public_key) == Ok(true);
    if !documents.iter().any(is_signed) {
        return Err(ContractError::InvalidEd25519Signature { nonce });
    }
    Ok(NONCES.save(storage, owner.clone(), &nonce.saturating_add(1))?)
}

/// A number that no node has had.
pub(crate) fn next_node_id(storage: &mut dyn Storage) -> Result<NodeId, ContractError> {
    let last = LAST_NODE_ID.may_load(storage)?.unwrap_or_default();
    let next = last
        .checked_add(1)
        .ok_or_else(|| ContractError::InconsistentState { comment: "all node numbers have been given".to_owned() })?;
    LAST_NODE_ID.save(storage, &next)?;
    Ok(next)
}

fn save_new(storage: &mut dyn Storage, bond: &NymNodeBond, cost_params: NodeCostParams) -> Result<(), ContractError> {
    let epoch = INTERVAL.load(storage)?.current_epoch_absolute_id();
    let rewarding = NodeRewarding::bonded(cost_params, &bond.original_pledge, epoch)?;
    // The indices refuse a second node of the same identity.
    bonds().save(storage, bond.node_id, bond)?;
    directory::commit_bonds(storage, &[bond.node_id])?;
    stakes::save(storage, bond.node_id, &rewarding)?;
    stakes::count_nodes(storage, 1)?;
    PENDING_CHANGES.save(storage, bond.node_id, &PendingNodeChanges::default())?;
    Ok(())
}

/// Marks the sender's node as leaving; it goes at the end of the epoch.
#[inline(never)]
pub(crate) fn unbond_nym_node(deps: DepsMut, env: &Env, party: &Party) -> Result<Response, ContractError> {
    let bond = bond_of(deps.storage, party)?;
    bond.ensure_not_unbonding()?;
    if exits::can_cancel(deps.storage, party)? {
        ensure_no_pledge_change(deps.storage, bond.node_id)?;
    }
    let node_id = bond.node_id;
    let response = queue_unbonding(deps.storage, env, bond)?;
    let request = LAST_EPOCH_EVENT.load(deps.storage)?;
    UNBONDING.save(deps.storage, node_id, &request)?;
    Ok(response)
}

/// Marks a node as leaving at the end of the epoch.
#[inline(never)]
pub(crate) fn queue_unbonding(
    storage: &mut dyn Storage,
    env: &Env,
    bond: NymNodeBond,
) -> Result<Response, ContractError> {
    let leaving = NymNodeBond { is_unbonding: true, ..bond.clone() };
    bonds().replace(storage, bond.node_id, Some(&leaving), Some(&bond))?;
    exits::push(storage, env, PendingEpochEventKind::UnbondNymNode { node_id: bond.node_id })?;
    Ok(Response::new().add_event(
        Event::new(events::PENDING_NYM_NODE_UNBONDING)
            .add_attribute(attributes::NODE_ID, bond.node_id.to_string())
            .add_attribute(attributes::IDENTITY, bond.node.identity_key)
            .add_attribute(attributes::OWNER, bond.owner),
    ))
}

/// Changes how the sender's node is reached.
#[inline(never)]
pub(crate) fn update_node_config(
    deps: DepsMut,
    party: &Party,
    update: NodeConfigUpdate,
) -> Result<Response, ContractError> {
    let old = bond_of(deps.storage, party)?;
    old.ensure_not_unbonding()?;
    let mut new = old.clone();
    if let Some(host) = update.host {
        ensure_allowed_host(&host)?;
        new.node.host = host;
    }
    if update.custom_http_port.is_some() {
        new.node.custom_http_port = update.custom_http_port;
    }
    if update.restore_default_http_port {
        new.node.custom_http_port = None;
    }
    bonds().replace(deps.storage, old.node_id, Some(&new), Some(&old))?;
    directory::commit_bonds(deps.storage, &[old.node_id])?;
    Ok(Response::new())
}

/// Everybody who reads the list of nodes reads this, and a chain limits what a question may cost: few long ones would
/// keep everybody from reading the list.
pub(crate) fn ensure_allowed_host(host: &str) -> Result<(), ContractError> {
    if host.len() > MAXIMUM_HOST_LENGTH {
        return Err(ContractError::HostTooLong { length: host.len(), maximum: MAXIMUM_HOST_LENGTH });
    }
    // Each takes six characters in an answer.
    if host.chars().any(char::is_control) {
        return Err(ContractError::MalformedHost);
    }
    Ok(())
}

/// Profit margin and operating cost are within the ranges that the admin has set, the cost in the coins that rewards
/// are paid in.
pub(crate) fn ensure_allowed_costs(state: &ContractState, costs: &NodeCostParams) -> Result<(), ContractError> {
    funds::ensure_denom(&costs.interval_operating_cost, &state.rewarding_denom)?;
    let limits = &state.params.operators_params;
    let margin = costs.profit_margin_percent;
    if !limits.profit_margin.contains(margin) {
        let range = limits.profit_margin;
        return Err(ContractError::ProfitMarginOutsideRange { provided: margin, range });
    }
    let cost = costs.interval_operating_cost.amount;
    if !limits.interval_operating_cost.contains(cost) {
        let range = limits.interval_operating_cost;
        return Err(ContractError::OperatingCostOutsideRange { provided: cost, range });
    }
    Ok(())
}

/// No change of the node's pledge is queued.
pub(crate) fn ensure_no_pledge_change(storage: &dyn Storage, node_id: NodeId) -> Result<(), ContractError> {
    match pending_changes(storage, node_id)?.pledge_change {
        Some(pending_event_id) => Err(ContractError::PendingPledgeChange { pending_event_id }),
        None => Ok(()),
    }
}

/// What is queued for a node.
pub(crate) fn pending_changes(storage: &dyn Storage, node_id: NodeId) -> StdResult<PendingNodeChanges> {
    Ok(PENDING_CHANGES.may_load(storage, node_id)?.unwrap_or_default())
}

/// The node that an account has bonded, if any.
pub(crate) fn find_bond_of_owner(storage: &dyn Storage, owner: &Addr) -> StdResult<Option<NymNodeBond>> {
    Ok(bonds().idx.owner.item(storage, owner.clone())?.map(|(_, bond)| bond))
}

/// The node that a party has bonded. Its pledge goes back the way it came, so only there does anybody dispose of it.
pub(crate) fn bond_of(storage: &dyn Storage, party: &Party) -> Result<NymNodeBond, ContractError> {
    let owner = &party.owner;
    let bond = find_bond_of_owner(storage, owner)?
        .ok_or_else(|| ContractError::NoAssociatedNodeBond { owner: owner.clone() })?;
    match (BOND_PROXIES.may_load(storage, bond.node_id)?, &party.proxy) {
        (bonded, acting) if bonded.as_ref() == acting.as_ref() => Ok(bond),
        (Some(proxy), _) => Err(ContractError::BondedThroughVesting { node_id: bond.node_id, proxy }),
        (None, _) => Err(ContractError::NotBondedThroughVesting { node_id: bond.node_id }),
    }
}

/// The node is bonded and stays.
pub(crate) fn ensure_bonded(storage: &dyn Storage, node_id: NodeId) -> Result<(), ContractError> {
    bonds().may_load(storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?.ensure_not_unbonding()
}

/// Whether the node is bonded and stays.
pub(crate) fn is_bonded(storage: &dyn Storage, node_id: NodeId) -> StdResult<bool> {
    Ok(bonds().may_load(storage, node_id)?.is_some_and(|bond| !bond.is_unbonding))
}

impl NymNodeBond {
    pub(crate) fn ensure_not_unbonding(&self) -> Result<(), ContractError> {
        if self.is_unbonding {
            return Err(ContractError::NodeIsUnbonding { node_id: self.node_id });
        }
        Ok(())
    }
}
