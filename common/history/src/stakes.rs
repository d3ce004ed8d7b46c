//! The state of the mixnet and vesting contracts, as far as it concerns money.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, Coin, Decimal, Uint128};
use nym_mixnet_contract::constants::UNIT_DELEGATION;
use nym_mixnet_contract::types::{Delegation, NodeCostParams, NodeId, NodeRewarding};

use crate::{Holdings, NodeFigures};

/// Stands for the node of payments that have failed, and of the pledges of upstream's legacy gateways.
pub(crate) const NO_NODE: NodeId = 0;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Stakes {
    pub(crate) nodes: BTreeMap<NodeId, Node>,
    pub(crate) positions: BTreeMap<Key, Position>,
    /// What the vesting contract holds for each owner.
    pub(crate) vesting: BTreeMap<String, i128>,
    pub(crate) costs: BTreeMap<NodeId, Costs>,
}

/// A node's profit margin, and its operating cost for an interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Costs {
    pub(crate) margin: Decimal,
    /// The operator chooses it, so it need not fit 63 bits.
    pub(crate) cost: Uint128,
}

/// Identifies a pledge or a delegation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    pub(crate) node: NodeId,
    pub(crate) is_operator: bool,
    pub(crate) account: String,
    pub(crate) is_vested: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Position {
    pub(crate) principal: i128,
    /// Paid in, and earning nothing yet.
    pub(crate) queued: i128,
    /// The node's, when a delegation's reward was last taken out.
    pub(crate) unit_reward: Decimal,
}

/// The sums of the contract's [`NodeRewarding`]. `operator` is zero once the node has left.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Node {
    pub(crate) operator: Decimal,
    pub(crate) delegates: Decimal,
    pub(crate) unit_reward: Decimal,
    pub(crate) delegations: u32,
}

impl Stakes {
    pub(crate) fn node(&self, node: NodeId) -> Node {
        self.nodes.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn position(&self, key: &Key) -> Position {
        self.positions.get(key).copied().unwrap_or_default()
    }

    pub(crate) fn operator(&self, node: NodeId) -> Option<Key> {
        self.positions
            .range(Key::operator(node, "", false)..)
            .next()
            .map(|(key, _)| key)
            .filter(|key| key.node == node)
            .cloned()
    }

    /// The node that an account has bonded.
    pub(crate) fn node_of(&self, account: &str) -> Option<NodeId> {
        let is_owned = |node: &NodeId| {
            [false, true]
                .into_iter()
                .any(|is_vested| self.position(&Key::operator(*node, account, is_vested)).principal > 0)
        };
        self.nodes.keys().copied().find(is_owned)
    }

    /// The stake and the reward that the contract would pay for a position.
    pub(crate) fn value(&self, key: &Key) -> Holdings {
        let (node, position) = (self.node(key.node), self.position(key));
        let rewards = match position.principal {
            0 => 0,
            pledge if key.is_operator => floor(node.operator) - pledge,
            _ => node.rewarding().accrued(&position.delegation()).map_or(0, floor),
        };
        Holdings { staked: position.principal + position.queued, rewards, ..Holdings::default() }
    }

    pub(crate) fn set_node(&mut self, id: NodeId, node: Node) {
        if node.has_stake() {
            self.nodes.insert(id, node);
        } else {
            self.nodes.remove(&id);
        }
    }

    pub(crate) fn set_position(&mut self, key: &Key, position: Position) {
        if position == Position::default() {
            self.positions.remove(key);
        } else {
            self.positions.insert(key.clone(), position);
        }
    }
}

impl Key {
    pub(crate) fn operator(node: NodeId, account: &str, is_vested: bool) -> Self {
        Self { node, is_operator: true, account: account.to_owned(), is_vested }
    }

    pub(crate) fn delegator(node: NodeId, account: &str, is_vested: bool) -> Self {
        Self { is_operator: false, ..Self::operator(node, account, is_vested) }
    }
}

impl Position {
    pub(crate) fn dequeue(&mut self, amount: i128) -> Option<()> {
        (amount <= self.queued).then(|| self.queued -= amount)
    }

    fn delegation(&self) -> Delegation {
        let (owner, amount) = (Addr::unchecked(""), Coin::new(self.principal.unsigned_abs(), ""));
        Delegation {
            owner,
            node_id: NO_NODE,
            cumulative_reward_ratio: self.unit_reward,
            amount,
            height: 0,
            proxy: None,
        }
    }
}

/// These do what the contract does, and give `None` where it would fail.
impl Node {
    pub(crate) fn has_stake(&self) -> bool {
        !self.operator.is_zero() || self.delegations > 0
    }

    pub(crate) fn figures(&self) -> NodeFigures {
        let (pledged, delegated) = (floor(self.operator), floor(self.delegates));
        NodeFigures { pledged, delegated, delegations: self.delegations.into(), ..NodeFigures::default() }
    }

    /// Changes the pledge by a signed amount.
    pub(crate) fn pledge(&mut self, position: &mut Position, amount: i128) -> Option<()> {
        position.principal += amount;
        let size = Uint128::new(amount.unsigned_abs());
        self.update(|node| if amount < 0 { node.decrease_pledge(size) } else { node.increase_pledge(size) })
    }

    /// The delegation's reward becomes stake too.
    pub(crate) fn delegate(&mut self, position: &mut Position, amount: i128) -> Option<()> {
        let earlier = if position.principal > 0 { self.undelegate(position)? } else { 0 };
        (position.principal, position.unit_reward) = (amount + earlier, self.unit_reward);
        self.update(|node| node.add_delegation(position.principal.unsigned_abs().into()))
    }

    /// Returns the delegation with its reward.
    pub(crate) fn undelegate(&mut self, position: &mut Position) -> Option<i128> {
        let (delegation, has_left) =
            ((position.principal > 0).then(|| position.delegation())?, self.operator.is_zero());
        let whole = self.update(|node| node.undelegate(&delegation))?;
        *position = Position { queued: position.queued, ..Position::default() };
        if has_left {
            self.operator = Decimal::zero();
        }
        Some(signed(whole))
    }

    /// Takes out the delegation's reward and `part` of its principal.
    pub(crate) fn withdraw(&mut self, position: &mut Position, part: i128) -> Option<()> {
        if part >= position.principal {
            return self.undelegate(position).map(drop);
        }
        self.update(|node| node.withdraw_delegator_reward(&mut position.delegation()))?;
        self.delegates = self.delegates.checked_sub(decimal(part)?).ok()?;
        (position.principal, position.unit_reward) = (position.principal - part, self.unit_reward);
        Some(())
    }

    pub(crate) fn update<T, E>(&mut self, change: impl FnOnce(&mut NodeRewarding) -> Result<T, E>) -> Option<T> {
        let mut node = self.rewarding();
        let result = change(&mut node).ok()?;
        *self = Self::from(node);
        Some(result)
    }

    fn rewarding(&self) -> NodeRewarding {
        NodeRewarding {
            cost_params: NodeCostParams {
                profit_margin_percent: Default::default(),
                interval_operating_cost: Coin::default(),
            },
            operator: self.operator,
            delegates: self.delegates,
            total_unit_reward: self.unit_reward,
            unit_delegation: UNIT,
            last_rewarded_epoch: 0,
            unique_delegations: self.delegations,
        }
    }
}

impl From<&NodeCostParams> for Costs {
    fn from(costs: &NodeCostParams) -> Self {
        Self { margin: costs.profit_margin_percent.value(), cost: costs.interval_operating_cost.amount }
    }
}

impl From<NodeRewarding> for Node {
    fn from(node: NodeRewarding) -> Self {
        let NodeRewarding { operator, delegates, total_unit_reward, unique_delegations, .. } = node;
        Self { operator, delegates, unit_reward: total_unit_reward, delegations: unique_delegations }
    }
}

/// The delegation whose reward is a node's unit reward.
pub(crate) const UNIT: Decimal = Decimal::raw(UNIT_DELEGATION * 10_u128.pow(Decimal::DECIMAL_PLACES));

pub(crate) fn floor(amount: Decimal) -> i128 {
    signed(amount.to_uint_floor())
}

/// Limited to 64 bits, so that sums cannot overflow. The store refuses anything that large.
pub(crate) fn signed(amount: Uint128) -> i128 {
    u64::try_from(amount.u128()).unwrap_or(u64::MAX).into()
}

pub(crate) fn decimal(amount: i128) -> Option<Decimal> {
    Decimal::from_atomics(u128::try_from(amount).ok()?, 0).ok()
}
