//! The account's stake with its queued requests, and the actions that bring it to a table's targets. Amounts are in base
//! units. Vesting delegations are left out: they are not this account's to change.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use nym_mixnet_contract::types::{EpochEventId, NodeId, PendingEpochEventKind};
use nyxd_client::AccountId;
use nyxd_client::mixnet::Mixnet;

use super::Targets;
use crate::CliError;
use crate::mixnet::moves;

/// For each node, what is sent about it, in order. A move belongs to the node that the stake leaves.
pub(super) type Actions = BTreeMap<NodeId, Vec<Action>>;

#[derive(Debug, PartialEq)]
pub(super) enum Action {
    /// Refunds this amount at once.
    CancelDelegation(u128),
    CancelUndelegation,
    CancelMove(EpochEventId),
    Undelegate,
    UndelegatePart(u128),
    Redelegate(NodeId, u128),
    Delegate(u128),
}

#[derive(Clone, Default)]
pub(super) struct Stakes {
    nodes: BTreeMap<NodeId, Stake>,
    /// In the order of the queue.
    moves: Vec<Move>,
    /// The minimum delegation; `None` if the contract has no moves.
    minimum: Option<u128>,
}

/// The stake on one node, without moves.
#[derive(Clone, Default)]
struct Stake {
    standing: u128,
    /// Requests in order: an amount to add, or `None` to undelegate.
    queued: Vec<Option<u128>>,
}

#[derive(Clone, Copy)]
struct Move {
    id: EpochEventId,
    from: NodeId,
    to: Option<NodeId>,
    /// Without the rewards that a whole redelegation takes along.
    amount: u128,
    is_whole: bool,
    /// How many of the target's requests are queued before it.
    behind: usize,
}

impl Stakes {
    pub(super) async fn read(mixnet: &Mixnet, account: &AccountId) -> Result<Self, CliError> {
        let mut stakes = Self::default();
        let mut delegations = mixnet.delegator_delegations(account);
        while let Some(delegation) = delegations.try_next().await? {
            if delegation.proxy.is_none() {
                stakes.nodes.entry(delegation.node_id).or_default().standing = delegation.amount.amount.u128();
            }
        }
        let mut requests = Vec::new();
        for event in mixnet.delegator_pending_events(account).await? {
            let (node_id, amount) = match event.event.kind {
                PendingEpochEventKind::Delegate { node_id, amount, proxy: None, .. } => {
                    (node_id, Some(amount.amount.u128()))
                }
                PendingEpochEventKind::Undelegate { node_id, proxy: None, .. } => (node_id, None),
                _ => continue,
            };
            requests.push((event.id, node_id, amount));
        }
        let mut pending = Vec::new();
        if moves::are_supported(mixnet).await? {
            let minimum = mixnet.state_params().await?.delegations_params.minimum_delegation;
            stakes.minimum = Some(minimum.map_or(1, |minimum| minimum.amount.u128().max(1)));
            pending = moves::pending(mixnet, Some(account)).await?;
        }
        let mut requests = requests.into_iter().peekable();
        for queued in pending {
            while let Some((_, node_id, amount)) = requests.next_if(|request| request.0 < queued.event_id) {
                stakes.nodes.entry(node_id).or_default().queued.push(amount);
            }
            let (from, to, is_whole) = (queued.node_id, queued.to_node_id, queued.amount.is_none());
            let amount = queued.amount.map_or_else(|| stakes.after_epoch(from), |amount| amount.amount.u128());
            let behind = to.map_or(0, |to| stakes.stake(to).queued.len());
            stakes.moves.push(Move { id: queued.event_id, from, to, amount, is_whole, behind });
        }
        for (_, node_id, amount) in requests {
            stakes.nodes.entry(node_id).or_default().queued.push(amount);
        }
        Ok(stakes)
    }

    /// The plans to try, the best first. Only the first one knows of moves, and upstream's contract cannot cancel.
    pub(super) fn plans(&self, targets: &Targets) -> Result<Vec<Actions>, CliError> {
        let best = self.minimum.map(|minimum| self.clone().with_moves(targets, minimum)).transpose();
        let mut plans = Vec::from_iter(best.map_err(|node| {
            CliError::Refused(format!(
                "the table conflicts with your queued redelegation from node {node}: wait for the end of the epoch, or run \
                 `nym-cli mixnet delegators cancel redelegate --mix-id {node}`"
            ))
        })?);
        if self.moves.is_empty() {
            for may_cancel in [true, false] {
                let changing = targets.iter().filter(|(node, (wanted, _))| self.after_epoch(**node) != *wanted);
                let actions =
                    changing.map(|(node, (wanted, _))| (*node, self.stake(*node).actions(*wanted, may_cancel)));
                plans.push(actions.collect());
            }
        }
        Ok(plans)
    }

    pub(super) fn after_epoch(&self, node: NodeId) -> u128 {
        let stake = self.stake(node);
        let mut amount = stake.after_epoch();
        // An undelegation at the source ends its moves; a later one at the target takes along what has arrived.
        for queued in self.moves.iter().filter(|queued| queued.to == Some(node) && !self.is_leaving(queued.from)) {
            if stake.queued.iter().skip(queued.behind).all(Option::is_some) {
                amount = amount.saturating_add(queued.amount);
            }
        }
        if self.is_leaving(node) { amount } else { amount.saturating_sub(self.outgoing(node)) }
    }

    fn stake(&self, node: NodeId) -> Stake {
        self.nodes.get(&node).cloned().unwrap_or_default()
    }

    fn is_leaving(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|stake| stake.queued.contains(&None))
    }

    fn outgoing(&self, node: NodeId) -> u128 {
        self.moves.iter().filter(|queued| queued.from == node).fold(0, |sum, queued| sum.saturating_add(queued.amount))
    }

    /// Frees what nodes have too much, gives it to those that have too little, and pays only the rest from the balance.
    /// The error is the source of a queued redelegation that makes this impossible.
    fn with_moves(mut self, targets: &Targets, minimum: u128) -> Result<Actions, NodeId> {
        let mut actions = Actions::new();
        self.cancel_obstacles(targets, &mut actions);
        // For each node, what is free and not yet given away, and its redelegations.
        let mut freed = BTreeMap::<NodeId, (u128, Vec<Action>)>::new();
        for (&node, &(wanted, _)) in targets {
            while self.after_epoch(node) > wanted && self.cancel_newest(node, &mut actions) {}
            let surplus = self.after_epoch(node).saturating_sub(wanted);
            if surplus == 0 {
                continue;
            }
            let rest = self.stake(node).standing.checked_sub(self.outgoing(node).saturating_add(surplus));
            let is_blocked =
                self.is_leaving(node) || self.moves.iter().any(|other| other.from == node && other.is_whole);
            if !is_blocked && surplus >= minimum && rest.is_some_and(|rest| rest == 0 || rest >= minimum) {
                freed.insert(node, (surplus, Vec::new()));
            } else if let Some(queued) = self.moves.iter().find(|queued| self.prevents_leaving(queued, node, targets)) {
                return Err(queued.from);
            } else {
                self.nodes.entry(node).or_default().queued.push(None);
                actions.entry(node).or_default().push(Action::Undelegate);
            }
        }
        for (&node, &(wanted, _)) in targets {
            let mut need = wanted.saturating_sub(self.after_epoch(node));
            // Stake that arrived before this node's undelegation would leave with it.
            for (free, redelegations) in freed.values_mut().filter(|_| !self.is_leaving(node)) {
                // What is still needed afterwards must make a delegation too.
                let amount = if *free >= need { need } else { (*free).min(need.saturating_sub(minimum)) };
                // And what is left must be enough to undelegate.
                let amount =
                    if (1..minimum).contains(&(*free - amount)) { amount.saturating_sub(minimum) } else { amount };
                if amount >= minimum {
                    redelegations.push(Action::Redelegate(node, amount));
                    *free -= amount;
                    need -= amount;
                }
            }
            if need > 0 {
                actions.entry(node).or_default().push(Action::Delegate(need));
            }
        }
        for (node, (free, redelegations)) in freed {
            let is_all = redelegations.is_empty() && self.outgoing(node) == 0 && targets[&node].0 == 0;
            let own = actions.entry(node).or_default();
            // This comes first, so that less than the minimum never remains between two messages.
            if free > 0 {
                own.push(if is_all { Action::Undelegate } else { Action::UndelegatePart(free) });
            }
            own.extend(redelegations);
        }
        // A whole redelegation takes what the node has at its place in the queue, and other requests change that amount.
        let is_changed = |node| !self.is_leaving(node) && actions.get(&node).is_some_and(|own| !own.is_empty());
        match self.moves.iter().find(|queued| queued.is_whole && is_changed(queued.from)) {
            Some(queued) => Err(queued.from),
            None => Ok(actions),
        }
    }

    /// An undelegation would end a move to a node that the table does not list, or finds nothing before a move arrives.
    fn prevents_leaving(&self, queued: &Move, node: NodeId, targets: &Targets) -> bool {
        let is_to_unlisted = queued.from == node && queued.to.is_some_and(|to| !targets.contains_key(&to));
        let is_first_stake = queued.to == Some(node) && self.stake(node).standing == 0;
        !self.is_leaving(queued.from) && (is_to_unlisted || is_first_stake)
    }

    /// Cancels undelegations and moves that go further than the table. A move to or from a node that it does not list stays.
    fn cancel_obstacles(&mut self, targets: &Targets, actions: &mut Actions) {
        for (&node, &(wanted, _)) in targets {
            if wanted > 0 && self.is_leaving(node) && self.after_epoch(node) != wanted {
                // They have lapsed, and must not come back to life.
                while let Some(index) = self.moves.iter().rposition(|queued| queued.from == node) {
                    actions.entry(node).or_default().push(Action::CancelMove(self.moves.remove(index).id));
                }
                while self.is_leaving(node) && self.cancel_newest(node, actions) {}
            }
        }
        while let Some(index) = self.moves.iter().rposition(|queued| self.overshoots(queued, targets)) {
            let Move { id, from, .. } = self.moves.remove(index);
            actions.entry(from).or_default().push(Action::CancelMove(id));
        }
    }

    fn overshoots(&self, queued: &Move, targets: &Targets) -> bool {
        let order = |node: NodeId| targets.get(&node).map(|(wanted, _)| self.after_epoch(node).cmp(wanted));
        match (order(queued.from), queued.to.map(order)) {
            (Some(source), None) => source.is_lt(),
            (Some(source), Some(Some(target))) => source.is_lt() || target.is_gt(),
            _ => false,
        }
    }

    /// Whether there was a delegation or undelegation that could be cancelled.
    fn cancel_newest(&mut self, node: NodeId, actions: &mut Actions) -> bool {
        let stake = self.nodes.entry(node).or_default();
        let Some(action) = stake.can_cancel().then(|| stake.cancel_newest()).flatten() else { return false };
        actions.entry(node).or_default().push(action);
        for queued in self.moves.iter_mut().filter(|queued| queued.to == Some(node)) {
            queued.behind = queued.behind.min(stake.queued.len());
        }
        true
    }
}

impl Stake {
    fn after_epoch(&self) -> u128 {
        self.queued.iter().fold(self.standing, |stake, request| request.map_or(0, |added| stake.saturating_add(added)))
    }

    /// The contract keeps a delegation, an undelegation and one more request. Longer queues are from before a migration.
    fn can_cancel(&self) -> bool {
        let after_first = self.queued.iter().skip(usize::from(matches!(self.queued.first(), Some(Some(_)))));
        matches!(after_first.collect::<Vec<_>>()[..], [] | [None] | [None, _])
    }

    fn cancel_newest(&mut self) -> Option<Action> {
        Some(match self.queued.pop()? {
            None if !self.queued.contains(&None) => Action::CancelUndelegation,
            // A second undelegation holds the place of a delegation, and is cancelled as one.
            request => Action::CancelDelegation(request.unwrap_or(0)),
        })
    }

    /// Without moves: cancels the requests that are in the way, newest first, and queues the rest. A standing delegation
    /// returns only as a whole.
    fn actions(mut self, wanted: u128, may_cancel: bool) -> Vec<Action> {
        let may_cancel = may_cancel && self.can_cancel();
        let mut actions = Vec::new();
        while may_cancel
            && (self.after_epoch() > wanted || (wanted >= self.standing && self.queued.contains(&None)))
            && let Some(action) = self.cancel_newest()
        {
            actions.push(action);
        }
        if self.after_epoch() > wanted {
            self.queued.push(None);
            actions.push(Action::Undelegate);
        }
        if self.after_epoch() < wanted {
            actions.push(Action::Delegate(wanted - self.after_epoch()));
        }
        actions
    }
}

#[cfg(test)]
mod tests {
    use super::Action::{
        CancelDelegation, CancelMove, CancelUndelegation, Delegate, Redelegate, Undelegate, UndelegatePart,
    };
    use super::{Actions, Move, Stake, Stakes, Targets};

    #[test]
    fn queued_requests_are_cancelled_before_new_ones_are_made() {
        for (standing, queued, wanted, actions) in [
            (100, vec![], 150, vec![Delegate(50)]),
            (100, vec![], 40, vec![Undelegate, Delegate(40)]),
            (100, vec![], 0, vec![Undelegate]),
            (0, vec![Some(100)], 60, vec![CancelDelegation(100), Delegate(60)]),
            (100, vec![Some(9)], 40, vec![CancelDelegation(9), Undelegate, Delegate(40)]),
            (100, vec![None, Some(1)], 100, vec![CancelDelegation(1), CancelUndelegation]),
            (100, vec![None, Some(1)], 40, vec![Delegate(39)]),
            (100, vec![Some(9), None, None], 110, vec![CancelDelegation(0), CancelUndelegation, Delegate(1)]),
            (100, vec![Some(9), Some(9)], 100, vec![Undelegate, Delegate(100)]),
        ] {
            assert_eq!(Stake { standing, queued }.actions(wanted, true), actions);
        }
        assert_eq!(Stake { standing: 100, queued: vec![None] }.actions(100, false), [Delegate(100)]);
    }

    /// Node 1 has 100 and the minimum is 10. A queued move goes from node 1 to node 2.
    #[test]
    fn freed_stake_is_used_before_the_balance_and_queued_moves_count() {
        for (moved, wanted, actions) in [
            (None, [40, 0], vec![(1, vec![UndelegatePart(60)])]),
            (None, [0, 0], vec![(1, vec![Undelegate])]),
            (None, [0, 95], vec![(1, vec![UndelegatePart(15), Redelegate(2, 85)]), (2, vec![Delegate(10)])]),
            (None, [40, 90], vec![(1, vec![Redelegate(2, 60)]), (2, vec![Delegate(30)])]),
            (None, [40, 65], vec![(1, vec![UndelegatePart(15), Redelegate(2, 45)]), (2, vec![Delegate(20)])]),
            (None, [95, 0], vec![(1, vec![Undelegate, Delegate(95)])]),
            (Some(60), [40, 60], vec![]),
            (Some(60), [40, 90], vec![(2, vec![Delegate(30)])]),
            (Some(60), [100, 0], vec![(1, vec![CancelMove(7)])]),
            (Some(60), [40, 20], vec![(1, vec![CancelMove(7), UndelegatePart(40), Redelegate(2, 20)])]),
            (Some(60), [0, 60], vec![(1, vec![UndelegatePart(40)])]),
        ] {
            let moved = moved.map(|amount| Move { id: 7, from: 1, to: Some(2), amount, is_whole: false, behind: 0 });
            let nodes = [(1, Stake { standing: 100, queued: Vec::new() })].into();
            let stakes = Stakes { nodes, moves: Vec::from_iter(moved), minimum: Some(10) };
            let targets = Targets::from([(1, (wanted[0], None)), (2, (wanted[1], None))]);
            assert_eq!(stakes.with_moves(&targets, 10), Ok(Actions::from_iter(actions)), "{wanted:?}");
        }
    }

    #[test]
    fn a_table_that_conflicts_with_a_redelegation_is_refused() {
        let queued = |id, to, amount, is_whole| Move { id, from: 1, to, amount, is_whole, behind: 0 };
        for (added, moves, row) in [
            (vec![Some(50)], vec![queued(7, Some(2), 150, true)], (1, 20)),
            (vec![], vec![queued(7, None, 30, false), queued(8, Some(2), 70, true)], (1, 30)),
            (vec![], vec![queued(7, Some(2), 60, false)], (1, 35)),
            (vec![], vec![queued(7, Some(2), 60, false)], (2, 20)),
        ] {
            let nodes = [(1, Stake { standing: 100, queued: added })].into();
            let stakes = Stakes { nodes, moves, minimum: Some(10) };
            assert_eq!(stakes.with_moves(&Targets::from([(row.0, (row.1, None))]), 10), Err(1), "{row:?}");
        }
    }
}
