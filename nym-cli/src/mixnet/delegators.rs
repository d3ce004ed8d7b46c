//! What delegators do with their stake.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use cosmwasm_std::{Coin, Uint128, coin};
use futures::future::try_join_all;
use futures::{FutureExt, TryStreamExt};
use nym_mixnet_contract::events;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{Delegation, NodeId, PendingEpochEventKind};
use nym_network::ChainDetails;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Execution, Ledger, SigningClient, Terms};
use serde::Serialize;

use super::costs::warn_of_rises;
use super::moments::{epoch_end, exit_time, is_in_transition, send};
use super::operators::{Claimed, in_display_units, nothing_to_claim};
use crate::bulk::{delegations, log};
use crate::journal::once;
use crate::output::{display_amount, say, table};
use crate::{CliError, Done, Receipt};

/// Delegations that one transaction claims for.
const MAX_CLAIMS: usize = 100;
const CONCURRENT_QUERIES: usize = 8;
const VESTING_UNDELEGATE: &str = "yours is of vesting tokens: use `nym-cli mixnet delegators undelegate-vesting`";
const VESTING_CLAIM: &str = "yours is of vesting tokens: use `nym-cli mixnet delegators rewards vesting-claim`";

/// Delegates at the end of the epoch; base units of the mix denom.
///
/// # Errors
/// What the contract refuses.
pub async fn delegate(transactions: &Mixnet<SigningClient>, node_id: NodeId, amount: u128) -> Result<Done, CliError> {
    warn_of_rises(transactions, &[node_id]).await;
    super::moves::warn_of_redelegations(transactions, node_id, |queued| queued.amount.is_none()).await;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let (client, what) = (transactions.ledger(), format!("delegate {coin} to node {node_id}"));
    let sent = once(client, what, send(|| transactions.delegate(node_id, coin.clone()))).await?;
    let (amount, when) = (in_display_units(transactions, amount), epoch_end(transactions).await);
    let source = format!("paid from your own balance ({})", client.address());
    Ok(Done::new(format!("{amount} are delegated to node {node_id} {when}, and earn from then on; {source}"), &sent))
}

/// Takes back all of a delegation at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn undelegate(transactions: &Mixnet<SigningClient>, node_id: NodeId) -> Result<Done, CliError> {
    // During a transition a queued delegation cannot be cancelled, so the contract takes this request instead.
    if standing(transactions, node_id, VESTING_UNDELEGATE).await? == Standing::Queued
        && !is_in_transition(transactions).await
    {
        return Err(not_begun(transactions, node_id).await);
    }
    let sent = send(|| transactions.undelegate(node_id)).await?;
    let when = exit_time(transactions).await;
    Ok(Done::new(format!("your delegation to node {node_id} is returned {when}, with its rewards"), &sent))
}

/// Pays out the rewards of a delegation.
///
/// # Errors
/// [`CliError::Refused`] when there are none, and what the contract refuses.
pub async fn claim_rewards(transactions: &Mixnet<SigningClient>, node_id: NodeId) -> Result<Claimed, CliError> {
    ensure_executed(transactions, node_id, VESTING_CLAIM).await?;
    let delegator = transactions.ledger().address();
    let earned = transactions.pending_delegator_reward(delegator, node_id).await?;
    if !earned.node_still_fully_bonded {
        return Err(CliError::Refused(format!(
            "node {node_id} has left or is leaving: `nym-cli mixnet delegators undelegate --mix-id {node_id}` pays back stake and \
             rewards"
        )));
    }
    if earned.amount_earned.is_some_and(|earned| earned.amount.is_zero()) {
        return Err(nothing_to_claim(transactions).await);
    }
    let sent = send(|| transactions.withdraw_delegator_reward(node_id)).await?;
    Ok(Claimed::of(transactions, &sent, events::WITHDRAW_DELEGATOR_REWARD))
}

/// Pays out the rewards of the account's own delegations in one transaction, the largest first.
pub(crate) async fn claim_all_rewards(transactions: &Mixnet<SigningClient>) -> Result<Claimed, CliError> {
    let standing = with_rewards(transactions, transactions.ledger().address()).await?;
    if standing.is_empty() {
        let what = format!("a delegation of {}", transactions.ledger().address());
        return Err(CliError::NotFound {
            what,
            hint: "operators claim with `nym-cli mixnet operators nymnode rewards claim`",
        });
    }
    let mut claims = Vec::new();
    for StandingDelegation { delegation, pending_reward, node_left } in standing {
        let node_id = delegation.node_id;
        match pending_reward.filter(|earned| !earned.amount.is_zero()) {
            None => {}
            Some(_) if delegation.proxy.is_some() => say(&format!("node {node_id} is left out; {VESTING_CLAIM}")),
            Some(_) if node_left => say(&format!("node {node_id} has left or is leaving: undelegate from it")),
            Some(earned) => claims.push((Reverse(earned.amount), node_id)),
        }
    }
    if claims.is_empty() {
        return Err(nothing_to_claim(transactions).await);
    }
    claims.sort_unstable();
    let claim = |&(_, node_id): &(Reverse<Uint128>, NodeId)| {
        Execution::new(transactions.address(), &ExecuteMsg::WithdrawDelegatorReward { node_id }, Vec::new())
    };
    let messages = claims.iter().take(MAX_CLAIMS).map(claim).collect::<Result<_, _>>()?;
    let sent =
        Ledger::execute(transactions.ledger(), messages, "withdrawing delegator rewards", Terms::default()).await?;
    if claims.len() > MAX_CLAIMS {
        say(&format!("{} smaller rewards remain: run this again for them", claims.len() - MAX_CLAIMS));
    }
    Ok(Claimed::of(transactions, &sent, events::WITHDRAW_DELEGATOR_REWARD))
}

/// How far the account's own delegation to a node has come.
#[derive(PartialEq)]
enum Standing {
    Executed,
    /// It begins with the next epoch. Until then the contract knows of none, which is not how its owner sees it.
    Queued,
}

/// Fails unless the account's own delegation to the node has begun.
pub(super) async fn ensure_executed(
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
    vesting_hint: &'static str,
) -> Result<(), CliError> {
    match standing(mixnet, node_id, vesting_hint).await? {
        Standing::Executed => Ok(()),
        Standing::Queued => Err(not_begun(mixnet, node_id).await),
    }
}

async fn not_begun(mixnet: &Mixnet<SigningClient>, node_id: NodeId) -> CliError {
    let when = epoch_end(mixnet).await;
    CliError::Refused(format!("your delegation to node {node_id} begins {when}: try again then"))
}

async fn standing(
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
    vesting_hint: &'static str,
) -> Result<Standing, CliError> {
    let delegator = mixnet.ledger().address();
    if mixnet.delegation(node_id, delegator).await?.delegation.is_some() {
        return Ok(Standing::Executed);
    }
    let (own, vesting): (Vec<_>, Vec<_>) = pending_requests(mixnet, delegator)
        .await?
        .into_iter()
        .filter(|request| request.node_id == node_id)
        .partition(|request| request.proxy.is_none());
    if !own.is_empty() {
        return Ok(Standing::Queued);
    }
    let standing: Vec<Delegation> = mixnet.delegator_delegations(delegator).try_collect().await?;
    let is_vesting = !vesting.is_empty() || standing.iter().any(|delegation| delegation.node_id == node_id);
    let hint = if is_vesting { vesting_hint } else { "`nym-cli mixnet delegators list` shows yours" };
    Err(CliError::NotFound { what: format!("a delegation of {delegator} to node {node_id}"), hint })
}

/// An account's stake: what is delegated, and what waits for the end of the epoch.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Delegations {
    /// The account.
    pub delegator: String,
    /// Delegations that stand, with what they have earned since the last payout.
    pub delegations: Vec<StandingDelegation>,
    /// Requests that wait, in order.
    pub pending: Vec<PendingRequest>,
    /// Digits between base and display unit.
    #[serde(skip)]
    pub exponent: u32,
}

/// A delegation that stands.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct StandingDelegation {
    /// The contract's record.
    #[serde(flatten)]
    pub delegation: Delegation,
    /// What a payout would pay.
    pub pending_reward: Option<Coin>,
    /// Whether its node has left or is leaving: then it earns nothing more.
    pub node_left: bool,
}

/// A request that waits for the end of the epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PendingRequest {
    /// The node.
    pub node_id: NodeId,
    /// What will be added; nothing means that all is taken back.
    pub amount: Option<Coin>,
    /// The vesting contract, where it acts for the account.
    pub proxy: Option<String>,
}

impl PendingRequest {
    /// Whether it takes back all of the account's own delegation to this node.
    pub(super) fn undelegates(&self, node_id: NodeId) -> bool {
        self.node_id == node_id && self.amount.is_none() && self.proxy.is_none()
    }
}

impl fmt::Display for Delegations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.delegations.is_empty() && self.pending.is_empty() {
            return f.write_str("No delegations");
        }
        f.write_str(&table(&Self::HEADS, self.rows()))
    }
}

impl Delegations {
    pub(super) const HEADS: [&'static str; 5] = ["Node Id", "Amount", "Reward", "Since block", "Pending"];

    pub(super) fn rows(&self) -> Vec<[String; 5]> {
        let node =
            |node_id: NodeId, is_vesting: bool| format!("{node_id}{}", if is_vesting { " (vesting)" } else { "" });
        let standing = self.delegations.iter().map(|standing| {
            let record = &standing.delegation;
            let reward = standing.pending_reward.as_ref().map(|reward| display_amount(reward, self.exponent));
            [
                node(record.node_id, record.proxy.is_some()),
                display_amount(&record.amount, self.exponent),
                reward.unwrap_or_else(|| "-".into()),
                record.height.to_string(),
                if standing.node_left { "node left: undelegate to get it back".into() } else { String::new() },
            ]
        });
        let pending = self.pending.iter().map(|request| {
            let (amount, what) = match &request.amount {
                Some(amount) => (display_amount(amount, self.exponent), "added at the end of the epoch"),
                None => ("all".into(), "undelegated at the end of the epoch"),
            };
            [node(request.node_id, request.proxy.is_some()), amount, "-".into(), String::new(), what.into()]
        });
        standing.chain(pending).collect()
    }
}

/// An account's stake.
///
/// # Errors
/// When the node does not answer.
pub async fn list(queries: &Mixnet, delegator: &AccountId) -> Result<Delegations, CliError> {
    Ok(Delegations {
        delegator: delegator.to_string(),
        delegations: with_rewards(queries, delegator).await?,
        pending: pending_requests(queries, delegator).await?,
        exponent: queries.ledger().config().chain.mix_denom.display_exponent,
    })
}

async fn with_rewards(
    queries: &Mixnet<impl Ledger>,
    delegator: &AccountId,
) -> Result<Vec<StandingDelegation>, CliError> {
    let standing: Vec<Delegation> = queries.delegator_delegations(delegator).try_collect().await?;
    let mut delegations = Vec::with_capacity(standing.len());
    for batch in standing.chunks(CONCURRENT_QUERIES) {
        let queries = Vec::from_iter(batch.iter().map(|delegation| queries.pending_reward_of(delegation)));
        for (delegation, reward) in batch.iter().cloned().zip(try_join_all(queries).await?) {
            let node_left = !reward.node_still_fully_bonded;
            delegations.push(StandingDelegation { delegation, pending_reward: reward.amount_earned, node_left });
        }
    }
    Ok(delegations)
}

pub(crate) async fn pending_requests(
    queries: &Mixnet<impl Ledger>,
    delegator: &AccountId,
) -> Result<Vec<PendingRequest>, CliError> {
    let mut requests = Vec::new();
    let mut events = queries.pending_epoch_events();
    while let Some(event) = events.try_next().await? {
        match event.event.kind {
            PendingEpochEventKind::Delegate { owner, node_id, amount, proxy }
                if owner.as_str() == delegator.as_ref() =>
            {
                requests.push(PendingRequest { node_id, amount: Some(amount), proxy: proxy.map(String::from) });
            }
            PendingEpochEventKind::Undelegate { owner, node_id, proxy } if owner.as_str() == delegator.as_ref() => {
                requests.push(PendingRequest { node_id, amount: None, proxy: proxy.map(String::from) });
            }
            _ => {}
        }
    }
    Ok(requests)
}

/// Reads wanted delegations from a table of node number and amount. One without a unit counts display units.
///
/// # Errors
/// [`CliError::Row`] with the line that cannot be used.
pub fn read_wanted(path: &Path, chain: &ChainDetails) -> Result<BTreeMap<NodeId, u128>, CliError> {
    Ok(delegations::read(path, chain, None)?.into_iter().map(|(node_id, (amount, _))| (node_id, amount)).collect())
}

/// A step from the present delegations to the wanted ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Change {
    /// The node.
    pub node_id: NodeId,
    /// What there is, requests that wait included.
    pub present: Uint128,
    /// What there will be.
    pub wanted: Uint128,
}

/// What [`delegate_multi`] did.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MultiDelegation {
    /// Every node whose delegation changes at the end of the epoch.
    pub changes: Vec<Change>,
    /// The transactions, in order.
    pub transactions: Vec<Receipt>,
    /// The base unit of the amounts.
    pub denom: String,
    /// Digits between base and display unit.
    #[serde(skip)]
    pub exponent: u32,
}

impl fmt::Display for MultiDelegation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.changes.is_empty() {
            return f.write_str("all delegations already match their targets: nothing was sent");
        }
        for change in &self.changes {
            let [present, wanted] = [change.present, change.wanted]
                .map(|amount| display_amount(&Coin::new(amount, &self.denom), self.exponent));
            writeln!(f, "node {}: {present} becomes {wanted} at the end of the epoch", change.node_id)?;
        }
        let lines: Vec<_> = self.transactions.iter().map(Receipt::to_string).collect();
        f.write_str(&lines.join("\n"))
    }
}

/// Brings the account's delegations to the wanted amounts, in base units: nodes that are not named stay, a node with
/// amount 0 is left. Stake that one node loses is redelegated to those that gain. Contracts before 1.7.0 only give back a
/// delegation as a whole, so there less means taking all back and delegating anew. Queued requests that are in the way
/// are cancelled.
///
/// # Errors
/// What the contract refuses; [`CliError::Unfinished`] where transactions before the failing one have taken effect.
pub async fn delegate_multi(
    transactions: &Mixnet<SigningClient>,
    wanted: &BTreeMap<NodeId, u128>,
    memo: &str,
) -> Result<MultiDelegation, CliError> {
    let targets = wanted.iter().map(|(node_id, amount)| (*node_id, (*amount, None))).collect();
    delegations::apply(transactions, &targets, memo).boxed().await
}

/// Adds what was done to the end of a table: node, amount before, amount wanted.
///
/// # Errors
/// [`CliError::File`] when it cannot be written; the transactions have happened all the same.
pub fn append_changes(done: &MultiDelegation, path: &Path) -> Result<(), CliError> {
    let hashes: Vec<_> = done.transactions.iter().map(|receipt| receipt.transaction_hash.as_str()).collect();
    let rows: Vec<_> = done
        .changes
        .iter()
        .map(|change| {
            vec![change.node_id.to_string(), change.present.to_string(), change.wanted.to_string(), hashes.join(" ")]
        })
        .collect();
    log::append(path, &rows)
}
