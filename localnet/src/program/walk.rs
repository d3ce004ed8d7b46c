//! The walk: from an empty chain to nodes that earn, every step read back from the chain.

use futures::TryStreamExt;
use nym_epochs::{EpochError, Transition};
use nym_mixnet_contract::rewards::RewardDistribution;
use nym_mixnet_contract::types::{Delegation, Earned, NodeId, NodeRewarding, NymNodeDetails};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Transaction};

use crate::accounts::Account;
use crate::chain::DENOM;
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::words::nym;

/// An operator and its delegator take their rewards: the balance rises by exactly that.
pub async fn withdraw(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { chain, mixnet, .. } = network;
    let mut wrong = Vec::new();
    let (operator, delegator) = earners(network).await?;
    let transactions = network.mixnet_of(operator);
    let earned = mixnet.pending_operator_reward(&operator.address).await?.amount_earned;
    let own = earned.map_or(0, |coin| coin.amount.u128());
    let before = chain.balance(&operator.address).await?;
    let sent = transactions.withdraw_operator_reward().await?;
    compare("the operator", before + own - fee(&sent)?, chain.balance(&operator.address).await?, &mut wrong);

    let node_id = node_of(mixnet, operator).await?;
    let transactions = network.mixnet_of(delegator);
    let earned = mixnet.pending_delegator_reward(&delegator.address, node_id).await?.amount_earned;
    let theirs = earned.map_or(0, |coin| coin.amount.u128());
    let before = chain.balance(&delegator.address).await?;
    let sent = transactions.withdraw_delegator_reward(node_id).await?;
    compare("the delegator", before + theirs - fee(&sent)?, chain.balance(&delegator.address).await?, &mut wrong);

    if own == 0 || theirs == 0 {
        wrong.push(format!("nothing to withdraw: the operator earned {own}{DENOM}, the delegator {theirs}{DENOM}"));
    }
    Ok(((), Outcome::of(&wrong, format!("operator {}, delegator {}", nym(own), nym(theirs)))))
}

/// The first operator whose delegator has earned something, or else the first of all: of many nodes not each has had a role.
async fn earners(network: &Localnet) -> Result<(&Account, &Account), LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    for (operator, delegator) in accounts.operators.iter().zip(accounts.delegators.iter().cycle()) {
        let reward = mixnet.pending_delegator_reward(&delegator.address, node_of(mixnet, operator).await?).await?;
        if reward.amount_earned.is_some_and(|earned| !earned.amount.is_zero()) {
            return Ok((operator, delegator));
        }
    }
    Ok((&accounts.operators[0], &accounts.delegators[0]))
}

/// What is owed to those who leave, seen before the epoch that pays it.
pub struct Leaving {
    node_id: NodeId,
    operator: AccountId,
    delegator: AccountId,
    operator_before: u128,
    delegator_before: u128,
    delegation: Delegation,
    stake: NodeRewarding,
}

/// The last node's operator unbonds, its delegator undelegates; both wait for the end of the epoch.
pub async fn leave(network: &Localnet) -> Result<(Leaving, Outcome), LocalnetError> {
    let Localnet { chain, accounts, mixnet, .. } = network;
    let index = accounts.operators.len() - 1;
    let operator = &accounts.operators[index];
    let delegator = &accounts.delegators[index % accounts.delegators.len()];
    let node_id = node_of(mixnet, operator).await?;
    let delegation = mixnet
        .delegation(node_id, &delegator.address)
        .await?
        .delegation
        .ok_or_else(|| LocalnetError::Epoch(format!("{} has no delegation to node {node_id}", delegator.role)))?;
    network.update_record(|record| record.last_node_returns = Some(true))?;
    network.mixnet_of(delegator).undelegate(node_id).await?;
    network.mixnet_of(operator).unbond_node().await?;

    let mut wrong = Vec::new();
    if !mixnet.node(node_id).await?.is_some_and(|node| node.bond_information.is_unbonding) {
        wrong.push(format!("node {node_id} is not unbonding"));
    }
    let stake = mixnet.node_rewarding(node_id).await?;
    let leaving = Leaving {
        node_id,
        operator: operator.address.clone(),
        delegator: delegator.address.clone(),
        operator_before: chain.balance(&operator.address).await?,
        delegator_before: chain.balance(&delegator.address).await?,
        delegation,
        stake: stake.ok_or_else(|| LocalnetError::Epoch(format!("node {node_id} has no stake")))?,
    };
    Ok((leaving, Outcome::of(&wrong, format!("node {node_id} unbonds at the end of the epoch"))))
}

/// After the turn: stake and rewards are back, to the unit, and the node is gone.
pub async fn left(network: &Localnet, leaving: &Leaving, turn: &Transition) -> Result<((), Outcome), LocalnetError> {
    let Localnet { chain, mixnet, .. } = network;
    let node_id = leaving.node_id;
    let mut wrong = Vec::new();
    let mut after = leaving.stake.clone();
    let earned = turn.rewards().find(|reward| reward.node_id == node_id).and_then(|reward| reward.earned.as_ref());
    if let Some(&Earned { operator, delegates, .. }) = earned {
        after.earn(RewardDistribution { operator, delegates }, turn.epoch).map_err(EpochError::from)?;
    }
    let owed = after.undelegate(&leaving.delegation).map_err(EpochError::from)?.u128();
    let delegator_got = chain.balance(&leaving.delegator).await? - leaving.delegator_before;
    compare("the delegator", owed, delegator_got, &mut wrong);
    // What rounding left of the delegators' share has moved to the operator.
    let operator_got = chain.balance(&leaving.operator).await? - leaving.operator_before;
    compare("the operator", after.operator.to_uint_floor().u128(), operator_got, &mut wrong);

    if mixnet.node(node_id).await?.is_some() || mixnet.unbonded_node(node_id).await?.is_none() {
        wrong.push(format!("node {node_id} is still bonded"));
    }
    let detail = format!("operator got {}, delegator {}", nym(operator_got), nym(delegator_got));
    Ok(((), Outcome::of(&wrong, detail)))
}

fn compare(who: &str, expected: u128, seen: u128, wrong: &mut Vec<String>) {
    if expected != seen {
        wrong.push(format!("{who} should have {expected}{DENOM} and has {seen}{DENOM}"));
    }
}

async fn node_of(mixnet: &Mixnet, operator: &Account) -> Result<NodeId, LocalnetError> {
    mixnet
        .owned_node(&operator.address)
        .await?
        .map(|node| node.bond_information.node_id)
        .ok_or_else(|| LocalnetError::Epoch(format!("{} owns no node", operator.role)))
}

/// What the sender paid for the transaction, by its events.
fn fee(sent: &Transaction) -> Result<u128, LocalnetError> {
    let fee = sent.attribute("tx", "fee")?;
    fee.strip_suffix(DENOM)
        .and_then(|amount| amount.parse().ok())
        .ok_or_else(|| LocalnetError::Epoch(format!("unexpected transaction fee '{fee}'")))
}

/// Nodes as they stand, for the screen.
pub async fn nodes(mixnet: &Mixnet) -> Result<Vec<NymNodeDetails>, LocalnetError> {
    Ok(mixnet.nodes_detailed().try_collect().await?)
}
