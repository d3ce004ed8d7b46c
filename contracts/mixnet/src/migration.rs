//! Storage of the reference, and of earlier releases, becomes that of this code (`docs/protocol/mixnet-contract.md` §5.3).
//!
//! Mixnodes and gateways become nym-nodes all at once. Were some left for later, an epoch in between would not find the nodes
//! that its queue speaks of. History holds no coins and has no bound, so each migration takes a part of it.

use cosmwasm_std::{Addr, Coin, Env, Order, Response, StdResult, Storage, from_json};
use cw_storage_plus::{KeyDeserialize, Map};
use nym_contracts_common::{IdentityKey, decode_identity_key};
use serde::Deserialize;

use crate::error::ContractError;
use crate::execution::settle_with_operator;
use crate::msg::tree::ViaTree;
use crate::nodes::{default_costs, ensure_allowed_host, find_bond_of_owner, next_node_id};
use crate::state::{
    BOND_PROXIES, EPOCH_EVENTS, INTERVAL, INTERVAL_EVENTS, PENDING_CHANGES, REWARDING, STATE, TOTALS, bonds, legacy,
    unbonded,
};
use crate::types::{
    BlockHeight, NodeId, NodeRewarding, NymNode, NymNodeBond, PendingEpochEventKind, PendingIntervalEventKind,
    PendingNodeChanges, UnbondedMixNode, UnbondedNymNode,
};
use crate::{payments, stakes};

/// Unbonded mixnodes, and entries of each old index, that one migration takes.
const HISTORY_AT_ONCE: usize = 500;

/// Converts what is there to convert. The attribute `complete` says whether nothing is left for another migration.
#[inline(never)]
pub(crate) fn convert(storage: &mut dyn Storage, env: &Env) -> Result<Response, ContractError> {
    // Code that keeps the totals has let nothing long in.
    if !TOTALS.exists(storage) {
        stakes::add_up(storage)?;
        shorten_texts(storage)?;
    }
    payments::count(storage)?;
    let mut response = Response::new();
    for (key, stored) in drain(storage, legacy::MIXNODES, usize::MAX) {
        let changes = take(storage, legacy::PENDING_CHANGES, &key).map(from_json).transpose()?.unwrap_or_default();
        adopt(storage, env, NodeId::from_vec(key)?, from_json::<ViaTree<_>>(stored)?.0, changes, &mut response)?;
    }
    for (identity, stored) in drain(storage, legacy::GATEWAYS, usize::MAX) {
        let ViaTree::<OldBond>(gateway) = from_json(stored)?;
        let node_id = open_account(storage, &identity, &gateway.original_pledge)?;
        adopt(storage, env, node_id, gateway, PendingNodeChanges::default(), &mut response)?;
    }
    for (key, stored) in drain(storage, legacy::UNBONDED, HISTORY_AT_ONCE) {
        let ViaTree(UnbondedMixNode { identity_key, owner, unbonding_height, .. }) = from_json(stored)?;
        let node_id = NodeId::from_vec(key)?;
        unbonded().save(storage, node_id, &UnbondedNymNode { identity_key, node_id, owner, unbonding_height })?;
    }
    let mut complete = keys(storage, legacy::UNBONDED, 1).is_empty();
    for namespace in legacy::INDICES.into_iter().chain([legacy::PENDING_CHANGES, legacy::GATEWAY_IDS]) {
        drain(storage, namespace, HISTORY_AT_ONCE);
        complete &= keys(storage, namespace, 1).is_empty();
    }
    Ok(response.add_attribute("complete", if complete { "true" } else { "false" }))
}

/// The reference takes hosts and denominations of costs of any length, and a few long ones make lists unreadable.
#[inline(never)]
fn shorten_texts(storage: &mut dyn Storage) -> StdResult<()> {
    // Every bonded node has stakes.
    for key in REWARDING.keys_raw(storage, None, None, Order::Ascending).collect::<Vec<_>>() {
        let node_id = NodeId::from_vec(key)?;
        let mut node = REWARDING.load(storage, node_id)?;
        if shorten_denom(storage, &mut node.cost_params.interval_operating_cost)? {
            stakes::save(storage, node_id, &node)?;
        }
        if let Some(mut bond) =
            bonds().may_load(storage, node_id)?.filter(|bond| ensure_allowed_host(&bond.node.host).is_err())
        {
            bond.node.host.clear();
            bonds().save(storage, node_id, &bond)?;
        }
    }
    for key in INTERVAL_EVENTS.keys_raw(storage, None, None, Order::Ascending).collect::<Vec<_>>() {
        let id = u32::from_vec(key)?;
        let Some(mut event) = INTERVAL_EVENTS.may_load(storage, id)? else { continue };
        let PendingIntervalEventKind::ChangeNymNodeCostParams { new_costs, .. } = &mut event.kind else { continue };
        if shorten_denom(storage, &mut new_costs.interval_operating_cost)? {
            INTERVAL_EVENTS.save(storage, id, &event)?;
        }
    }
    Ok(())
}

/// Tells whether it was longer than a chain allows. Rewards read only the amount.
fn shorten_denom(storage: &dyn Storage, cost: &mut Coin) -> StdResult<bool> {
    let is_long = cost.denom.len() > 128;
    if is_long {
        cost.denom = STATE.load(storage)?.rewarding_denom;
    }
    Ok(is_long)
}

/// What is kept of a mixnode's bond or, under the aliases, of a gateway's. One type for both: each costs kilobytes of wasm.
#[derive(Deserialize)]
struct OldBond {
    owner: Addr,
    #[serde(alias = "pledge_amount")]
    original_pledge: Coin,
    #[serde(alias = "gateway")]
    mix_node: OldNode,
    proxy: Option<Addr>,
    #[serde(alias = "block_height")]
    bonding_height: BlockHeight,
    #[serde(default)]
    is_unbonding: bool,
}

#[derive(Deserialize)]
struct OldNode {
    host: String,
    http_api_port: Option<u16>,
    identity_key: IdentityKey,
}

/// Gives a gateway the number and the stake that mixnodes have already. It earns for the epoch in progress.
#[inline(never)]
fn open_account(storage: &mut dyn Storage, identity: &[u8], pledge: &Coin) -> Result<NodeId, ContractError> {
    let node_id = match take(storage, legacy::GATEWAY_IDS, identity) {
        Some(stored) => from_json(stored)?,
        None => next_node_id(storage)?,
    };
    let rewarded = INTERVAL.load(storage)?.current_epoch_absolute_id().saturating_sub(1);
    let node = NodeRewarding::bonded(default_costs(storage)?, pledge, rewarded)?;
    stakes::save(storage, node_id, &node)?;
    payments::receive(storage, pledge.amount)?;
    Ok(node_id)
}

/// Bonds an old node as a nym-node. One that cannot be one leaves, and its operator is paid.
#[inline(never)]
fn adopt(
    storage: &mut dyn Storage,
    env: &Env,
    node_id: NodeId,
    old: OldBond,
    changes: PendingNodeChanges,
    response: &mut Response,
) -> Result<(), ContractError> {
    let OldBond { owner, original_pledge, mix_node, proxy, bonding_height, is_unbonding } = old;
    let OldNode { mut host, http_api_port, identity_key } = mix_node;
    if ensure_allowed_host(&host).is_err() {
        host.clear();
    }
    let node = NymNode { host, custom_http_port: http_api_port, identity_key };
    let bond = NymNodeBond { node_id, owner, original_pledge, bonding_height, is_unbonding, node };
    if let Some(proxy) = proxy {
        BOND_PROXIES.save(storage, node_id, &proxy)?;
    }
    if has_a_place(storage, &bond)? {
        bonds().save(storage, node_id, &bond)?;
        PENDING_CHANGES.save(storage, node_id, &changes)?;
        return Ok(stakes::count_nodes(storage, 1)?);
    }
    add_queued_pledge(storage, node_id, changes)?;
    let settled = settle_with_operator(storage, env, env.block.height, &bond)?;
    response.messages.extend(settled.payment);
    response.events.extend(settled.event);
    Ok(())
}

/// The reference has an index of identities for each kind of node, so one key can be bonded three times.
fn has_a_place(storage: &dyn Storage, bond: &NymNodeBond) -> StdResult<bool> {
    Ok(decode_identity_key(&bond.node.identity_key).is_ok()
        && bonds().idx.identity_key.item(storage, bond.node.identity_key.clone())?.is_none()
        && find_bond_of_owner(storage, &bond.owner)?.is_none())
}

/// Coins that wait to be pledged go back with the pledge: at the end of the epoch nobody would know whose they are.
fn add_queued_pledge(
    storage: &mut dyn Storage,
    node_id: NodeId,
    changes: PendingNodeChanges,
) -> Result<(), ContractError> {
    let Some(id) = changes.pledge_change else { return Ok(()) };
    if let Some(PendingEpochEventKind::NymNodePledgeMore { amount, .. }) =
        EPOCH_EVENTS.may_load(storage, id)?.map(|event| event.kind)
    {
        let mut node = REWARDING.load(storage, node_id)?;
        node.increase_pledge(amount.amount)?;
        stakes::save(storage, node_id, &node)?;
    }
    EPOCH_EVENTS.remove(storage, id);
    Ok(())
}

/// Removes the first entries of a namespace, and returns their keys and values.
fn drain(storage: &mut dyn Storage, namespace: &'static str, most: usize) -> Vec<(Vec<u8>, Vec<u8>)> {
    let keys = keys(storage, namespace, most);
    keys.into_iter().filter_map(|key| take(storage, namespace, &key).map(|stored| (key, stored))).collect()
}

#[inline(never)]
fn keys(storage: &dyn Storage, namespace: &'static str, most: usize) -> Vec<Vec<u8>> {
    Map::<&[u8], ()>::new(namespace).keys_raw(storage, None, None, Order::Ascending).take(most).collect()
}

fn take(storage: &mut dyn Storage, namespace: &'static str, key: &[u8]) -> Option<Vec<u8>> {
    let path = Map::<&[u8], ()>::new(namespace).key(key);
    let stored = storage.get(&path);
    storage.remove(&path);
    stored
}
