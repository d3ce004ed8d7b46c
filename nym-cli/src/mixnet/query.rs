//! What anybody may ask about the network. Answers come from the contract.

use std::fmt;

use cosmwasm_std::Decimal;
use futures::TryStreamExt;
use nym_files::{format_span, format_time};
use nym_mixnet_contract::msg::{CurrentIntervalResponse, PendingMove};
use nym_mixnet_contract::types::{
    Delegation, EpochState, EpochStatus, NodeId, PendingEpochEvent, PendingEpochEventKind, PendingIntervalEvent,
    PendingIntervalEventKind, RewardingParams, Role,
};
use nyxd_client::mixnet::{Mixnet, RewardedSet};
use nyxd_client::{AccountId, Ledger};
use serde::Serialize;

use super::moments::{epoch_end, interval_end};
use super::moves;
use super::names::NodeNames;
use super::overview::describe_costs;
use crate::CliError;
use crate::output::{for_people, table};

/// Which nodes are asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeKind {
    /// All that are bonded.
    Any,
    /// Those in a mixing layer in this epoch.
    Mixnodes,
    /// Those that are entry or exit gateways in this epoch.
    Gateways,
}

impl NodeKind {
    pub(super) fn includes(self, role: Option<Role>) -> bool {
        match self {
            Self::Any => true,
            Self::Mixnodes => matches!(role, Some(Role::Layer1 | Role::Layer2 | Role::Layer3)),
            Self::Gateways => matches!(role, Some(Role::EntryGateway | Role::ExitGateway)),
        }
    }
}

/// The current interval and epoch.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Epoch {
    /// Interval and epoch.
    #[serde(flatten)]
    pub interval: CurrentIntervalResponse,
    /// The state of the epoch.
    pub status: EpochStatus,
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let interval = &self.interval.interval;
        let now = self.interval.current_blocktime;
        writeln!(
            f,
            "epoch {} ({} of {} in interval {})",
            interval.current_epoch_absolute_id(),
            interval.current_epoch_id() + 1,
            interval.epochs_in_interval(),
            interval.interval_id()
        )?;
        let ends = |left: i64| match left {
            ..=0 => "has ended and is waiting to be advanced".to_owned(),
            _ => format!("ends in {}, at {}", format_span(left), format_time(left.saturating_add_unsigned(now))),
        };
        let length = format_span(interval.epoch_length().as_secs());
        writeln!(f, "the epoch {}; each lasts {length}", ends(interval.seconds_until_epoch_end(now)))?;
        write!(f, "the interval {}", ends(interval.seconds_until_interval_end(now)))?;
        match &self.status.state {
            EpochState::InProgress => Ok(()),
            state => write!(f, "\n{} is advancing the epoch: {state}", self.status.being_advanced_by),
        }
    }
}

/// The current interval and epoch.
///
/// # Errors
/// When the node does not answer.
pub async fn epoch(queries: &Mixnet<impl Ledger>) -> Result<Epoch, CliError> {
    let (interval, status) = tokio::try_join!(queries.current_interval(), queries.epoch_status())?;
    Ok(Epoch { interval, status })
}

/// Parameters of rewarding.
///
/// # Errors
/// When the node does not answer.
pub async fn rewarding_params(queries: &Mixnet<impl Ledger>) -> Result<RewardingParams, CliError> {
    Ok(queries.rewarding_params().await?)
}

pub(crate) fn rewarding_params_table(params: &RewardingParams, shown: impl Fn(Decimal) -> String) -> String {
    let interval = &params.interval;
    let set = &params.rewarded_set;
    let rows = [
        ("reward pool", shown(interval.reward_pool)),
        ("staking supply", shown(interval.staking_supply)),
        ("staking supply scale factor", interval.staking_supply_scale_factor.to_string()),
        ("epoch reward budget", shown(interval.epoch_reward_budget)),
        ("stake saturation point", shown(interval.stake_saturation_point)),
        ("sybil resistance", interval.sybil_resistance.to_string()),
        ("active set work factor", interval.active_set_work_factor.to_string()),
        ("interval pool emission", interval.interval_pool_emission.to_string()),
        ("entry gateways", set.entry_gateways.to_string()),
        ("exit gateways", set.exit_gateways.to_string()),
        ("mixnodes", set.mixnodes.to_string()),
        ("standby", set.standby.to_string()),
    ];
    table(&["Parameter", "Value"], rows.map(|(name, value)| [name.to_owned(), value]))
}

pub(crate) fn rewarded_set_text(set: &RewardedSet, names: &NodeNames) -> String {
    let rows = set.by_role().map(|(role, nodes)| {
        let ids: Vec<_> = nodes.iter().map(|node_id| names.label(*node_id)).collect();
        [role.to_string(), nodes.len().to_string(), ids.join(", ")]
    });
    format!("epoch {}\n{}", set.epoch_id, table(&["Role", "Nodes", "Node Ids"], rows))
}

/// Everything that waits for the end of the epoch or the interval, in order.
#[derive(Serialize)]
pub(crate) struct Queue {
    epoch_events: Vec<PendingEpochEvent>,
    interval_events: Vec<PendingIntervalEvent>,
    pending_moves: Vec<PendingMove>,
}

impl Queue {
    pub(crate) async fn read(mixnet: &Mixnet) -> Result<Self, CliError> {
        let (epoch_events, interval_events, pending_moves) = tokio::join!(
            mixnet.pending_epoch_events().try_collect::<Vec<PendingEpochEvent>>(),
            mixnet.pending_interval_events().try_collect::<Vec<PendingIntervalEvent>>(),
            moves::pending(mixnet, None),
        );
        Ok(Self { epoch_events: epoch_events?, interval_events: interval_events?, pending_moves: pending_moves? })
    }
}

/// A line for each request, under the moment at which it counts.
pub(crate) async fn pending_events_text(mixnet: &Mixnet<impl Ledger>, queue: &Queue, names: &NodeNames) -> String {
    let mut lines = Vec::new();
    let mut requests: Vec<_> =
        queue.epoch_events.iter().map(|event| (event.id, epoch_request(&event.event.kind, names))).collect();
    requests.extend(queue.pending_moves.iter().map(|queued| (queued.event_id, move_request(queued, names))));
    requests.sort_unstable();
    if !requests.is_empty() {
        lines.push(format!("{}:", epoch_end(mixnet).await));
        lines.extend(requests.iter().map(|(_, request)| format!("  {request}")));
    }
    if !queue.interval_events.is_empty() {
        lines.push(format!("{}:", interval_end(mixnet).await));
        lines.extend(queue.interval_events.iter().map(|event| match &event.event.kind {
            PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs } => {
                format!("  node {} keeps {}", names.label(*node_id), describe_costs(new_costs))
            }
            other => format!("  {}", named(other)),
        }));
    }
    if lines.is_empty() { "no requests are pending".to_owned() } else { lines.join("\n") }
}

fn epoch_request(kind: &PendingEpochEventKind, names: &NodeNames) -> String {
    let node = |node_id: &NodeId| names.label(*node_id);
    match kind {
        PendingEpochEventKind::Delegate { owner, node_id, amount, .. } => {
            format!("{owner} delegates {} to node {}", for_people(amount), node(node_id))
        }
        PendingEpochEventKind::Undelegate { owner, node_id, .. } => {
            format!("{owner} undelegates from node {}", node(node_id))
        }
        PendingEpochEventKind::NymNodePledgeMore { node_id, amount } => {
            format!("the pledge of node {} grows by {}", node(node_id), for_people(amount))
        }
        PendingEpochEventKind::NymNodeDecreasePledge { node_id, decrease_by } => {
            format!("the pledge of node {} shrinks by {}", node(node_id), for_people(decrease_by))
        }
        PendingEpochEventKind::UnbondNymNode { node_id } => format!("node {} unbonds", node(node_id)),
        other => named(other),
    }
}

fn move_request(queued: &PendingMove, names: &NodeNames) -> String {
    let PendingMove { owner, node_id, to_node_id, amount, .. } = queued;
    let amount = amount.as_ref().map_or_else(|| "all".to_owned(), for_people);
    let from = names.label(*node_id);
    match to_node_id {
        Some(to) => format!("{owner} moves {amount} from node {from} to node {}", names.label(*to)),
        None => format!("{owner} undelegates {amount} from node {from}"),
    }
}

/// A request with more values than a line holds, by its name in the contract.
fn named(kind: &impl Serialize) -> String {
    let json = serde_json::to_value(kind).unwrap_or_default();
    let name = json.as_object().and_then(|members| members.keys().next()).map_or("a request", String::as_str);
    format!("{} (-o json has the values)", name.replace('_', " "))
}

/// Whose delegations are asked for.
#[derive(Clone, Debug)]
pub enum Whose {
    /// Everybody's.
    All,
    /// Those to one node.
    Node(NodeId),
    /// Those of one account.
    Delegator(AccountId),
}

/// Delegations that stand.
///
/// # Errors
/// When the node does not answer.
pub async fn delegations(queries: &Mixnet<impl Ledger>, whose: &Whose) -> Result<Vec<Delegation>, CliError> {
    let list = match whose {
        Whose::All => queries.all_delegations(),
        Whose::Node(node_id) => queries.node_delegations(*node_id),
        Whose::Delegator(delegator) => queries.delegator_delegations(delegator),
    };
    Ok(list.try_collect().await?)
}

pub(crate) fn delegations_table(delegations: &[Delegation], names: &NodeNames) -> String {
    let rows = delegations.iter().map(|delegation| {
        [
            names.label(delegation.node_id),
            delegation.owner.to_string(),
            for_people(&delegation.amount),
            delegation.height.to_string(),
        ]
    });
    table(&["Node Id", "Delegator", "Amount", "Since block"], rows)
}
