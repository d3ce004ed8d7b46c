//! Reading the contracts' storage and the bank's balances. The layout is the same in upstream's contracts and in all releases.

use std::collections::BTreeMap;

use cosmrs::proto::cosmos::bank::v1beta1::{QueryDenomOwnersRequest, QueryDenomOwnersResponse};
use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{QueryAllContractStateRequest, QueryAllContractStateResponse};
use cosmwasm_std::storage_keys::to_length_prefixed;
use cosmwasm_std::{Coin, Decimal, Uint128};
use nym_mixnet_contract::state::legacy;
use nym_mixnet_contract::types::{Delegation, NodeRewarding, Payment, PendingEpochEventData, PendingEpochEventKind};
use nyxd_client::QueryClient;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::missing;
use crate::stakes::{Costs, Key, NO_NODE, Node, Position, Stakes, signed};
use crate::{Contracts, Result};

/// wasmd gives at most 100 entries of a contract at once.
const ENTRIES_PER_PAGE: u64 = 100;
const BALANCES_PER_PAGE: u64 = 1000;
/// Entries of one map of a contract.
const MAX_ENTRIES: usize = 1_000_000;

/// What the bonds of nodes, legacy mixnodes and legacy gateways have in common.
#[derive(Deserialize)]
struct Bond {
    owner: String,
    #[serde(alias = "pledge_amount")]
    original_pledge: Coin,
    proxy: Option<String>,
}

#[derive(Deserialize)]
struct VestingAccount {
    owner_address: String,
    storage_key: u32,
}

/// `chain` is fixed to one height.
pub(crate) async fn stakes(chain: &QueryClient, contracts: &Contracts) -> Result<Stakes> {
    let (mixnet, mut stakes) = (contracts.mixnet.as_str(), Stakes::default());
    let proxies = entries::<String>(chain, mixnet, "bond_proxies").await?;
    for namespace in ["nn", legacy::MIXNODES] {
        for (id, bond) in entries::<Bond>(chain, mixnet, namespace).await? {
            let key = Key::operator(number(&id), &bond.owner, bond.proxy.is_some() || proxies.contains_key(&id));
            stakes
                .set_position(&key, Position { principal: signed(bond.original_pledge.amount), ..Position::default() });
        }
    }
    for (id, node) in entries::<NodeRewarding>(chain, mixnet, "mnr").await? {
        let operator = stakes.operator(number(&id)).map_or(Decimal::zero(), |_| node.operator);
        stakes.costs.insert(number(&id), Costs::from(&node.cost_params));
        stakes.set_node(number(&id), Node { operator, ..node.into() });
    }
    for delegation in entries::<Delegation>(chain, mixnet, "dl").await?.into_values() {
        let key = Key::delegator(delegation.node_id, delegation.owner.as_str(), delegation.proxy.is_some());
        let (principal, unit_reward) = (signed(delegation.amount.amount), delegation.cumulative_reward_ratio);
        stakes.set_position(&key, Position { principal, queued: 0, unit_reward });
    }
    for (key, coin) in queued(chain, mixnet, &stakes).await? {
        stakes.positions.entry(key).or_default().queued += signed(coin.amount);
    }
    if !contracts.vesting.is_empty() {
        let balances = entries::<Uint128>(chain, &contracts.vesting, "blc").await?;
        for account in entries::<VestingAccount>(chain, &contracts.vesting, "acc").await?.into_values() {
            let balance = balances.get(account.storage_key.to_be_bytes().as_slice());
            stakes.vesting.insert(account.owner_address, balance.copied().map_or(0, signed));
        }
    }
    Ok(stakes)
}

/// A page of balances, and the key of the next, which is empty after the last.
pub(crate) async fn balances(
    chain: &QueryClient,
    contracts: &Contracts,
    key: Vec<u8>,
) -> Result<(Vec<(String, i128)>, Vec<u8>)> {
    let request = QueryDenomOwnersRequest { denom: contracts.denom.clone(), pagination: page(key, BALANCES_PER_PAGE) };
    let page: QueryDenomOwnersResponse = chain.service("/cosmos.bank.v1beta1.Query/DenomOwners", &request).await?;
    let next = page.pagination.filter(|_| !page.denom_owners.is_empty()).map(|page| page.next_key).unwrap_or_default();
    let owners = page.denom_owners.into_iter().filter(|owner| contracts.is_recorded(&owner.address));
    Ok((owners.filter_map(|owner| Some((owner.address, signed(owner.balance?.amount.parse().ok()?)))).collect(), next))
}

/// The coins in the contract that earn nothing.
async fn queued(chain: &QueryClient, mixnet: &str, stakes: &Stakes) -> Result<Vec<(Key, Coin)>> {
    let mut queued = Vec::new();
    for request in entries::<PendingEpochEventData>(chain, mixnet, "pee").await?.into_values() {
        queued.extend(match request.kind {
            PendingEpochEventKind::Delegate { owner, node_id, amount, proxy } => {
                Some((Key::delegator(node_id, owner.as_str(), proxy.is_some()), amount))
            }
            PendingEpochEventKind::NymNodePledgeMore { node_id, amount } => stakes.operator(node_id).zip(Some(amount)),
            _ => None,
        });
    }
    for bond in entries::<Bond>(chain, mixnet, legacy::GATEWAYS).await?.into_values() {
        queued.push((Key::operator(NO_NODE, &bond.owner, bond.proxy.is_some()), bond.original_pledge));
    }
    for (owner, coins) in entries::<Vec<Coin>>(chain, mixnet, "unpaid").await? {
        queued.extend(
            coins.into_iter().map(|coin| (Key::delegator(NO_NODE, &String::from_utf8_lossy(&owner), false), coin)),
        );
    }
    for payment in entries::<Payment>(chain, mixnet, "unpaid_vested").await?.into_values() {
        queued.push((Key::delegator(NO_NODE, payment.owner.as_str(), true), payment.amount));
    }
    Ok(queued)
}

/// One map of a contract, by the keys without their namespace.
async fn entries<T: DeserializeOwned>(
    chain: &QueryClient,
    contract: &str,
    namespace: &str,
) -> Result<BTreeMap<Vec<u8>, T>> {
    let (prefix, what) = (to_length_prefixed(namespace.as_bytes()), || format!("the map {namespace} of {contract}"));
    let (mut key, mut entries) = (prefix.clone(), BTreeMap::new());
    while key.starts_with(&prefix) {
        let request =
            QueryAllContractStateRequest { address: contract.to_owned(), pagination: page(key, ENTRIES_PER_PAGE) };
        let page: QueryAllContractStateResponse =
            chain.service("/cosmwasm.wasm.v1.Query/AllContractState", &request).await?;
        let known = entries.len();
        for model in page.models {
            let Some(key) = model.key.strip_prefix(prefix.as_slice()) else { break };
            entries.insert(key.to_vec(), serde_json::from_slice(&model.value).map_err(|error| missing(what(), error))?);
        }
        if entries.len() > MAX_ENTRIES {
            return Err(missing(what(), "it has over a million entries"));
        }
        key = page.pagination.filter(|_| entries.len() > known).map(|page| page.next_key).unwrap_or_default();
    }
    Ok(entries)
}

fn page(key: Vec<u8>, limit: u64) -> Option<PageRequest> {
    Some(PageRequest { key, limit, ..PageRequest::default() })
}

fn number(key: &[u8]) -> u32 {
    key.try_into().map_or(NO_NODE, u32::from_be_bytes)
}
