//! Rewards and roles, and the network's figures.

use nym_mixnet_contract::events::{self, attributes};
use nym_mixnet_contract::rewards::RewardDistribution;
use nym_mixnet_contract::types::{EpochRecord, NodeId, Role, RoleAssignment};
use serde::Deserialize as _;

use super::{Message, Replay};
use crate::batch::ROLES;
use crate::stakes::floor;
use crate::{Event, NetworkEpoch, NetworkFigures, NodeEpoch, NodeFigures};

impl Replay {
    pub(super) fn apply_epoch_event(&mut self, name: &str, event: &Event, message: &Message<'_>) -> Option<()> {
        match name {
            events::NODE_REWARDING => return self.reward(event),
            events::ROLE_ASSIGNMENT => {
                let named = event.text(attributes::ROLE)?;
                let role = Role::IN_ORDER_OF_ASSIGNMENT.into_iter().find(|role| role.to_string() == named)?;
                let count = &mut self.progress.next_roles.get_or_insert_default().counts[index_of(role)];
                *count.get_or_insert(0) += i64::from(event.parse::<u32>(attributes::NODE_COUNT)?);
                // A sole rewarder leaves no record, so only its message names the nodes.
                if let Ok(assignment) = RoleAssignment::deserialize(&message.request["assign_roles"]["assignment"]) {
                    self.assign(&assignment);
                }
            }
            events::ADVANCE_EPOCH => {
                let epoch = i64::from(event.parse::<u32>(attributes::NEW_CURRENT_EPOCH)?) - 1;
                if let Some(figures) = self.progress.epoch.replace(NetworkFigures::default()) {
                    let (time, figures) = (self.progress.coverage.time, self.with_stakes(figures));
                    self.batch.epochs.push(NetworkEpoch { epoch, time, figures });
                }
                if let Some(roles) = self.progress.next_roles.take() {
                    self.progress.roles = roles;
                }
                self.progress.is_check_due = true;
            }
            _ => {
                let record = event.text(attributes::RECORD).filter(|record| record.starts_with(r#"{"assigned""#));
                if let Some(Ok(EpochRecord::Assigned { assignment, .. })) = record.map(serde_json::from_str) {
                    self.assign(&assignment);
                }
            }
        }
        Some(())
    }

    /// Adds something to the figures of the day and of the epoch.
    pub(super) fn count(&mut self, add: impl Fn(&mut NetworkFigures)) {
        self.progress.epoch.iter_mut().chain([&mut self.progress.day]).for_each(add);
    }

    pub(super) fn record_day(&mut self) {
        self.batch.days.insert(self.day(), self.with_stakes(self.progress.day));
    }

    /// The event states the delegators' stake before the reward, so even a backfill is checked in every epoch.
    fn reward(&mut self, event: &Event) -> Option<()> {
        let (id, epoch): (NodeId, u32) =
            (event.parse(attributes::NODE_ID)?, event.parse(attributes::INTERVAL_DETAILS)?);
        let reward = event.parse(attributes::OPERATOR_REWARD).zip(event.parse(attributes::DELEGATES_REWARD));
        let (Some(mut node), (operator, delegates)) = (self.stakes.nodes.get(&id).copied(), reward.unwrap_or_default())
        else {
            return reward.is_none().then_some(());
        };
        let replayed = (node.delegates, node.unit_reward);
        let stated = event
            .parse(attributes::PRIOR_DELEGATES)
            .zip(event.parse(attributes::PRIOR_UNIT_REWARD))
            .unwrap_or(replayed);
        (node.delegates, node.unit_reward) = stated;
        node.update(|node| node.earn(RewardDistribution { operator, delegates }, epoch))?;

        let (operator_reward, delegator_reward) = (floor(operator), floor(delegates));
        let role = self.progress.roles.by_node.get(&id).copied().unwrap_or(usize::MAX).min(ROLES.len() - 1);
        let day = self.set_node(id, node);
        day.operator_reward += operator_reward;
        day.delegator_reward += delegator_reward;
        day.epochs[role] += 1;
        self.count(|figures| {
            figures.sums.operator_reward += operator_reward;
            figures.sums.delegator_reward += delegator_reward;
        });
        let (time, figures) =
            (self.progress.coverage.time, NodeFigures { operator_reward, delegator_reward, ..node.figures() });
        self.batch
            .node_epochs
            .push((id, NodeEpoch { epoch: epoch.into(), time, role: ROLES[role].to_owned(), figures }));
        (stated == replayed).then_some(())
    }

    fn assign(&mut self, RoleAssignment { role, nodes }: &RoleAssignment) {
        self.progress
            .next_roles
            .get_or_insert_default()
            .by_node
            .extend(nodes.iter().map(|node| (*node, index_of(*role))));
    }

    fn with_stakes(&self, mut figures: NetworkFigures) -> NetworkFigures {
        [figures.mixnodes, figures.entries, figures.exits, _] = self.progress.roles.counts;
        for node in self.stakes.nodes.values().map(|node| node.figures()) {
            figures.nodes += i64::from(node.pledged > 0);
            figures.sums.pledged += node.pledged;
            figures.sums.delegated += node.delegated;
            figures.sums.delegations += node.delegations;
        }
        figures
    }
}

/// In [`ROLES`].
fn index_of(role: Role) -> usize {
    match role {
        Role::Layer1 | Role::Layer2 | Role::Layer3 => 0,
        Role::EntryGateway => 1,
        Role::ExitGateway => 2,
        Role::Standby => 3,
    }
}
