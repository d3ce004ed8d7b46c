//! What delegators do with their stake.

use std::cmp::Reverse;
use std::fmt;

use cosmwasm_std::{Coin, Uint128, coin};
use futures::TryStreamExt;
use nym_history::nodes::CostRise;
use nym_mixnet_contract::events;
use nym_mixnet_contract::msg::{DelegationReward, ExecuteMsg, PendingMove};
use nym_mixnet_contract::types::{Delegation, NodeId, PendingEpochEvent, PendingEpochEventKind};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Execution, Ledger, SigningClient, Terms};
use serde::Serialize;

use super::costs::{self, warn_of_rises};
use super::moments::{OVERDUE_EXITS, epoch_end, exit_time, is_in_transition, send};
use super::moves;
use super::names::NodeNames;
use super::operators::{claimed, in_display_units, nothing_to_claim};
use crate::fleet::Outcome;
use crate::journal::once;
use crate::output::{for_people, progress, say, table};
use crate::{CliError, Done, Receipt, Session};

/// Delegations that one transaction claims for.
const MAX_CLAIMS: usize = 100;
const VESTING_UNDELEGATE: &str = "yours is of vesting tokens: use `nym-cli mixnet delegators undelegate-vesting`";
const VESTING_CLAIM: &str = "yours is of vesting tokens: use `nym-cli mixnet delegators rewards vesting-claim`";

/// Delegates at the end of the epoch; base units of the mix denom.
///
/// # Errors
/// What the contract refuses.
pub async fn delegate(
    session: &Session,
    transactions: &Mixnet<SigningClient>,
    node_id: NodeId,
    amount: u128,
) -> Result<Done, CliError> {
    warn_of_rises(transactions, &[node_id]).await;
    moves::warn_of_redelegations(transactions, node_id, |queued| queued.amount.is_none()).await;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let (client, what) = (transactions.ledger(), format!("delegate {coin} to node {node_id}"));
    let sent = once(session, client, what, send(|| transactions.delegate(node_id, coin.clone()))).await?;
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
/// What the contract refuses.
pub(crate) async fn claim_rewards(transactions: &Mixnet<SigningClient>, node_id: NodeId) -> Result<Outcome, CliError> {
    ensure_executed(transactions, node_id, VESTING_CLAIM).await?;
    let delegator = transactions.ledger().address();
    let earned = transactions.pending_delegator_reward(delegator, node_id).await?;
    if !earned.node_still_fully_bonded {
        return Err(CliError::Leaving(format!(
            "node {node_id} has left or is leaving: `nym-cli mixnet delegators undelegate --mix-id {node_id}` pays back stake and \
             rewards"
        )));
    }
    if earned.amount_earned.is_some_and(|earned| earned.amount.is_zero()) {
        return Err(nothing_to_claim(transactions).await);
    }
    let sent = send(|| transactions.withdraw_delegator_reward(node_id)).await?;
    Ok(claimed(&sent, events::WITHDRAW_DELEGATOR_REWARD))
}

/// Pays out the rewards of the account's own delegations in one transaction, the largest first.
pub(crate) async fn claim_all_rewards(transactions: &Mixnet<SigningClient>) -> Result<Outcome, CliError> {
    let standing = with_rewards(transactions, transactions.ledger().address()).await?;
    if standing.is_empty() {
        if let Some(queued) = pending_requests(transactions, transactions.ledger().address()).await?.first() {
            ensure_executed(transactions, queued.node_id, VESTING_CLAIM).await?;
        }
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
    Ok(claimed(&sent, events::WITHDRAW_DELEGATOR_REWARD))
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
#[derive(Serialize)]
pub struct Delegations {
    /// The account.
    pub delegator: String,
    /// Delegations that stand, with what they have earned since the last payout.
    pub delegations: Vec<StandingDelegation>,
    /// Requests that wait, in order.
    pub pending: Vec<PendingRequest>,
    pending_moves: Vec<PendingMove>,
    cost_rises: Vec<CostRise>,
    #[serde(skip)]
    names: NodeNames,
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
        let mut rows = self.rows();
        if rows.is_empty() {
            return f.write_str("No delegations");
        }
        let row = |node: String, amount: String, what: String| [node, amount, "-".to_owned(), String::new(), what];
        for queued in &self.pending_moves {
            let lapses = self.pending.iter().any(|request| request.undelegates(queued.node_id));
            let what = match queued.to_node_id {
                Some(to) if lapses => format!("not moved to node {to}, because all is undelegated"),
                Some(to) => format!("moved to node {to} at the end of the epoch"),
                None => "undelegated at the end of the epoch".to_owned(),
            };
            let amount = queued.amount.as_ref().map_or_else(|| "all".to_owned(), for_people);
            rows.push(row(queued.node_id.to_string(), amount, what));
        }
        for rise in &self.cost_rises {
            let node = rise.node_id.to_string();
            let what = format!("{} at the end of the interval", costs::describe(rise));
            let is_free =
                |cells: &[String; 5]| cells[0].split(' ').next() == Some(node.as_str()) && cells[4].is_empty();
            match rows.iter().position(is_free) {
                Some(index) => rows[index][4] = what,
                None => rows.push(row(node, "-".to_owned(), what)),
            }
        }
        for [node, ..] in &mut rows {
            let node_id = node.split(' ').next().and_then(|id| id.parse().ok());
            node.extend(node_id.map(|node_id| self.names.suffix(node_id)));
        }
        f.write_str(&table(&["Node Id", "Amount", "Reward", "Since block", "Pending"], rows))
    }
}

impl Delegations {
    pub(crate) async fn read(session: &Session, delegator: &AccountId) -> Result<Self, CliError> {
        let mixnet = session.mixnet()?;
        let (listed, names) = tokio::join!(Box::pin(Self::from_chain(&mixnet, delegator)), NodeNames::read(session));
        Ok(Self { names, ..listed? })
    }

    async fn from_chain(mixnet: &Mixnet, delegator: &AccountId) -> Result<Self, CliError> {
        let (delegations, pending, pending_moves) = tokio::try_join!(
            with_rewards(mixnet, delegator),
            pending_requests(mixnet, delegator),
            moves::pending(mixnet, Some(delegator)),
        )?;
        let mut nodes: Vec<_> = delegations.iter().map(|standing| standing.delegation.node_id).collect();
        nodes.extend(pending.iter().map(|request| request.node_id));
        nodes.extend(pending_moves.iter().filter_map(|queued| queued.to_node_id));
        let is_leaving = pending.iter().any(|request| request.amount.is_none())
            || pending_moves.iter().any(|queued| queued.to_node_id.is_none());
        let is_overdue = async { if is_leaving { moves::is_an_exit_overdue(mixnet).await } else { Ok(false) } };
        let (is_overdue, cost_rises) = tokio::try_join!(is_overdue, costs::rises(mixnet, &nodes))?;
        if is_overdue {
            progress(OVERDUE_EXITS);
        }
        let names = NodeNames::default();
        Ok(Self { delegator: delegator.to_string(), delegations, pending, pending_moves, cost_rises, names })
    }

    fn rows(&self) -> Vec<[String; 5]> {
        let node =
            |node_id: NodeId, is_vesting: bool| format!("{node_id}{}", if is_vesting { " (vesting)" } else { "" });
        let standing = self.delegations.iter().map(|standing| {
            let record = &standing.delegation;
            let reward = standing.pending_reward.as_ref().map(for_people);
            [
                node(record.node_id, record.proxy.is_some()),
                for_people(&record.amount),
                reward.unwrap_or_else(|| "-".into()),
                record.height.to_string(),
                if standing.node_left { "node left: undelegate to get it back".into() } else { String::new() },
            ]
        });
        let pending = self.pending.iter().map(|request| {
            let (amount, what) = match &request.amount {
                Some(amount) => (for_people(amount), "added at the end of the epoch"),
                None => ("all".into(), "undelegated at the end of the epoch"),
            };
            [node(request.node_id, request.proxy.is_some()), amount, "-".into(), String::new(), what.into()]
        });
        standing.chain(pending).collect()
    }
}

pub(crate) async fn with_rewards(
    queries: &Mixnet<impl Ledger>,
    delegator: &AccountId,
) -> Result<Vec<StandingDelegation>, CliError> {
    let standing = |reward: DelegationReward| StandingDelegation {
        delegation: reward.delegation,
        pending_reward: reward.amount_earned,
        node_left: !reward.node_still_fully_bonded,
    };
    Ok(queries.delegator_rewards(delegator).await?.into_iter().map(standing).collect())
}

pub(crate) async fn pending_requests(
    queries: &Mixnet<impl Ledger>,
    delegator: &AccountId,
) -> Result<Vec<PendingRequest>, CliError> {
    let request = |queued: PendingEpochEvent| match queued.event.kind {
        PendingEpochEventKind::Delegate { node_id, amount, proxy, .. } => {
            Some(PendingRequest { node_id, amount: Some(amount), proxy: proxy.map(String::from) })
        }
        PendingEpochEventKind::Undelegate { node_id, proxy, .. } => {
            Some(PendingRequest { node_id, amount: None, proxy: proxy.map(String::from) })
        }
        _ => None,
    };
    Ok(queries.delegator_pending_events(delegator).await?.into_iter().filter_map(request).collect())
}

/// Whether an undelegation, whole or in part, waits for the end of the epoch. A failed query counts as no.
pub(crate) async fn is_undelegating(mixnet: &Mixnet, delegator: &AccountId) -> bool {
    let (whole, parts) = tokio::join!(pending_requests(mixnet, delegator), moves::pending(mixnet, Some(delegator)));
    whole.is_ok_and(|requests| requests.iter().any(|request| request.undelegates(request.node_id)))
        || parts.is_ok_and(|parts| parts.iter().any(|queued| queued.to_node_id.is_none()))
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

/// What `delegate-multi` did.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MultiDelegation {
    /// Every node whose delegation changes at the end of the epoch.
    pub changes: Vec<Change>,
    /// The transactions, in order.
    pub transactions: Vec<Receipt>,
    /// The base unit of the amounts.
    pub denom: String,
}

impl fmt::Display for MultiDelegation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.changes.is_empty() {
            return f.write_str("all delegations already match their targets: nothing was sent");
        }
        for change in &self.changes {
            let [present, wanted] =
                [change.present, change.wanted].map(|amount| for_people(&Coin::new(amount, &self.denom)));
            writeln!(f, "node {}: {present} becomes {wanted} at the end of the epoch", change.node_id)?;
        }
        let lines: Vec<_> = self.transactions.iter().map(Receipt::to_string).collect();
        f.write_str(&lines.join("\n"))
    }
}
