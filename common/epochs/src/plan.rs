//! What a rewarder does next: a pure function of one answer of the contract.

use nym_mixnet_contract::types::{EpochState, EpochTransition, NodeId};

/// Seconds after the turn of the last rewarder at which one acts that reaches no node.
const LAST_RESORT: u64 = 30;

/// One transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Begin the transition, or take it over.
    Take,
    /// Reward nodes above this number.
    Reward { after: NodeId },
    /// Execute queued requests.
    Reconcile,
    /// Assign all roles.
    Assign,
}

/// What a rewarder knows of itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Own<'a> {
    pub(crate) account: &'a str,
    /// Whether it is the holder and has the sheet that it committed to. Without that sheet it waits for a turn like all others.
    pub(crate) holds: bool,
    /// Whether any node has described itself to it. If none has, its own line is likely down, and the others go first.
    pub(crate) sees_nodes: bool,
}

/// `None` while it has to wait.
pub(crate) fn next_action(facts: &EpochTransition, own: Own<'_>) -> Option<Action> {
    match facts.state {
        EpochState::Rewarding { last_rewarded, .. } if own.holds => Some(Action::Reward { after: last_rewarded }),
        EpochState::ReconcilingEvents if own.holds => Some(Action::Reconcile),
        EpochState::RoleAssignment { .. } if own.holds => Some(Action::Assign),
        _ => {
            let turn = facts.turns.iter().find(|turn| turn.rewarder.as_str() == own.account)?;
            let from = if own.sees_nodes { turn.from } else { facts.turns.last()?.from.saturating_add(LAST_RESORT) };
            (facts.now >= from).then_some(Action::Take)
        }
    }
}
