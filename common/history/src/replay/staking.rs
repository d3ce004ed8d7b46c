//! The mixnet contract's events about pledges and delegations.
//!
//! Amounts that leave the contract are computed, because upstream's events and those of earlier releases do not state them.
//! Nor do those say whether stake is held through the vesting contract: that follows from who pays, or is paid.

#[cfg(test)]
mod tests;

use cosmwasm_std::Decimal;
use nym_mixnet_contract::events;
use nym_mixnet_contract::events::attributes::{
    ACCOUNT, AMOUNT, DELEGATION_TARGET, DELEGATOR, ERROR_MESSAGE, MIX_ID, NODE, NODE_ID, OWNER, PRINCIPAL, PROXY,
    REWARD,
};
use nym_mixnet_contract::types::NodeId;
use serde_json::Value;

use super::{Message, Replay};
use crate::MovementKind::{self, *};
use crate::stakes::{Key, NO_NODE, Node, Position, decimal};
use crate::{Event, Holdings};

/// Events that only upstream's contract has.
const MIXNODE_UNBONDING: &str = "v2_mixnode_unbonding";
const GATEWAY_UNBONDING: &str = "v2_gateway_unbonding";
const GATEWAY_MIGRATION: &str = "v2_gateway_migration";
const DELEGATION_MIGRATION: &str = "migrate-vested-delegation";

const BATCH_CONVERSION: &str = "admin_batch_migrate_vested_delegations";

impl Replay {
    /// `None` if the event contradicts the replayed state.
    pub(super) fn apply_staking_event(&mut self, name: &str, event: &Event, message: &mut Message<'_>) -> Option<()> {
        if name == events::NODE_REWARDING || event.text(ERROR_MESSAGE).is_some() {
            return Some(());
        }
        let node: Option<NodeId> = [NODE, NODE_ID, MIX_ID, DELEGATION_TARGET].iter().find_map(|key| event.parse(key));
        let account = [ACCOUNT, DELEGATOR, OWNER].iter().find_map(|key| event.text(key));
        let [amount, principal, reward] = [AMOUNT, PRINCIPAL, REWARD].map(|key| event.coin(key, &self.contracts.denom));
        let operator = node.and_then(|node| self.stakes.operator(node));
        let is_vested = event.text(ACCOUNT).map(|_| event.text(PROXY).is_some());
        let delegation = |fits: &dyn Fn(&Key) -> bool| {
            let key = Key::delegator(node?, account?, is_vested.unwrap_or(false));
            Some(if is_vested.is_some() { key } else { self.own_or_vested(key, message, fits) })
        };
        let queue = |_: &mut Node, position: &mut Position| amount.map(|amount| position.queued += amount);
        let dequeue = |_: &mut Node, position: &mut Position| position.dequeue(amount?);
        match name {
            events::NYM_NODE_BONDING => {
                let key = Key::operator(node?, account?, self.is_paid_by_vesting(account?, amount?, message)?);
                self.stake(&key, Bonded, message, |node, position| node.pledge(position, amount?))
            }
            events::PENDING_PLEDGE_INCREASE => self.stake(&operator?, PledgeIncreased, message, queue),
            events::PLEDGE_INCREASE => self.stake(&operator?, PledgeIncreased, message, |node, position| {
                position.dequeue(amount?).and(node.pledge(position, amount?))
            }),
            events::PLEDGE_DECREASE => {
                self.stake(&operator?, PledgeDecreased, message, |node, position| node.pledge(position, -amount?))
            }
            events::WITHDRAW_OPERATOR_REWARD => self.stake(&operator?, Claimed, message, |node, position| {
                decimal(position.principal).map(|pledge| node.operator = pledge)
            }),
            events::NYM_NODE_UNBONDING | MIXNODE_UNBONDING => {
                self.stake(&operator?, Unbonded, message, |node, position| {
                    (node.operator, *position) = (Decimal::zero(), Position::default());
                    Some(())
                })
            }
            events::NYM_NODE_HANDOVER => {
                self.move_position(&operator?, &Key::operator(node?, account?, false), HandedOver)
            }

            events::PENDING_DELEGATION => {
                let key = Key::delegator(node?, account?, self.is_paid_by_vesting(account?, amount?, message)?);
                self.stake(&key, Delegated, message, queue)
            }
            events::DELEGATION if amount.is_some() => {
                let queued = |key: &Key| self.stakes.position(key).queued;
                let exact = delegation(&|key| Some(queued(key)) == amount).filter(|key| Some(queued(key)) == amount);
                let key = exact.or_else(|| delegation(&|key| Some(queued(key)) >= amount))?;
                self.stake(&key, Compounded, message, |node, position| {
                    position.dequeue(amount?).and(node.delegate(position, amount?))
                })
            }
            events::DELEGATION => {
                self.refund(&delegation(&|key| self.stakes.position(key).queued > 0)?, principal, message)
            }
            events::UNDELEGATION => {
                // In practice only payments to the vesting contract fail.
                let is_paid = |key: &Key| {
                    let worth = self.stakes.value(key).total() - self.stakes.position(key).queued;
                    key.is_vested || message.open().any(|(_, to, paid)| to == key.account && paid == worth)
                };
                let key = delegation(&|key| self.stakes.position(key).principal > 0 && is_paid(key))?;
                self.stake(&key, Undelegated, message, |node, position| node.undelegate(position).map(drop))
            }
            events::WITHDRAW_DELEGATOR_REWARD => {
                let key = delegation(&|key| {
                    self.stakes.position(key).principal > 0 && Some(self.stakes.value(key).rewards) == amount
                })?;
                self.stake(&key, Claimed, message, |node, position| node.withdraw(position, 0))
            }
            events::PARTIAL_UNDELEGATION => {
                self.stake(&delegation(&|_| true)?, Undelegated, message, |node, position| {
                    node.withdraw(position, principal?)
                })
            }
            events::REDELEGATION => {
                let (from, to) =
                    (delegation(&|_| true)?, Key::delegator(event.parse(DELEGATION_TARGET)?, account?, false));
                let left = self.change(&from, |node, position| node.withdraw(position, principal?))?;
                self.settle(&from, RedelegatedFrom, left, -left.total() - amount?, message);
                self.change(&to, queue).map(|arrived| self.push_stake(&to, RedelegatedTo, arrived))
            }

            events::REFUND => {
                let (key, queued) = (delegation(&|_| true)?, |key: &Key| Some(self.stakes.position(key).queued));
                let is_pledge = match &message.request {
                    Value::Null => queued(&key) != principal,
                    request => request["cancel_request"]["request"] == "pledge_change",
                };
                let key = operator
                    .filter(|pledge| is_pledge && pledge.account == key.account && queued(pledge) == principal)
                    .unwrap_or(key);
                message.is_reported = true;
                self.refund(&key, principal, message)
            }
            events::WITHDRAW_UNPAID => {
                let key = self.own_or_vested(Key::delegator(NO_NODE, account?, false), message, &|_| true);
                self.stake(&key, PaymentReleased, message, dequeue)
            }
            events::VESTED_STAKE_MIGRATION => {
                let key = delegation(&|_| true)?;
                let is_pledge = message.request.get("migrate_vested_mix_node").is_some()
                    || reward == Some(0) && Some(self.stakes.position(&key).principal) != principal;
                message.is_reported = true;
                self.convert(&if is_pledge { operator? } else { key }, !is_pledge)
            }
            DELEGATION_MIGRATION => {
                message.is_reported = true;
                // The event names no owner. Those that come earlier in a batch are converted already.
                let key =
                    named_delegations(message)?.into_iter().find(|key| Some(key.node) == node && self.holds(key))?;
                self.convert(&key, event.parse("existing_liquid")?)
            }
            GATEWAY_UNBONDING => self.stake(&Key::operator(NO_NODE, account?, false), Unbonded, message, dequeue),
            GATEWAY_MIGRATION => {
                let key = Key::operator(node?, account?, false);
                self.move_position(&Key::operator(NO_NODE, account?, false), &key, Converted)?;
                let pledge = self.stakes.position(&key).queued;
                self.stake(&key, Converted, message, |node, position| {
                    position.dequeue(pledge).and(node.pledge(position, pledge))
                })
            }
            _ => Some(()),
        }
    }

    /// Refunds and conversions for which contracts before 1.7.0 emit no event.
    pub(super) fn apply_unreported(&mut self, message: &mut Message<'_>) -> Option<()> {
        let Some((name, fields)) = request(message).filter(|_| !message.is_reported) else { return Some(()) };
        let owner = owner(message, name, fields)?;
        let pledge = || self.stakes.positions.keys().find(|key| key.is_operator && key.account == owner).cloned();
        let is_paid = message.open().any(|(from, to, _)| from == self.contracts.mixnet && to == owner);
        match name {
            "cancel_request" | "undelegate" | "undelegate_from_mixnode" if is_paid => {
                let node = named_node(fields).or_else(|| named_node(&fields["request"]["delegation"]));
                self.refund(&node.map(|node| Key::delegator(node, owner, false)).or_else(pledge)?, None, message)
            }
            "migrate_vested_mix_node" | "admin_migrate_vested_mix_node" => self.convert(&pledge()?, false),
            "migrate_vested_delegation" | "admin_migrate_vested_delegation" | BATCH_CONVERSION => {
                // Upstream's contract accepts a delegation that does not exist, and changes nothing.
                named_delegations(message)?
                    .iter()
                    .try_for_each(|key| if self.holds(key) { self.convert(key, true) } else { Some(()) })
            }
            _ => Some(()),
        }
    }

    fn holds(&self, key: &Key) -> bool {
        self.stakes.position(key).principal > 0
    }

    /// Changes a position. Its owner pays, or is paid, the difference in its value.
    fn stake(
        &mut self,
        key: &Key,
        kind: MovementKind,
        message: &mut Message<'_>,
        change: impl FnOnce(&mut Node, &mut Position) -> Option<()>,
    ) -> Option<()> {
        let change = self.change(key, change)?;
        self.settle(key, kind, change, -change.total(), message)
    }

    /// Writes the row of a change together with the transfer of `paid`, which is negative if the owner pays.
    fn settle(
        &mut self,
        key: &Key,
        kind: MovementKind,
        mut change: Holdings,
        paid: i128,
        message: &mut Message<'_>,
    ) -> Option<()> {
        let (mixnet, holder) = (self.contracts.mixnet.as_str(), self.holder(key));
        let sides = if paid < 0 { (holder, mixnet) } else { (mixnet, holder) };
        let is_settled = paid == 0 || message.explain(&key.account, sides, paid.abs()).is_some();
        if is_settled {
            *(if key.is_vested { &mut change.vesting } else { &mut change.balance }) = paid;
        }
        self.push_stake(key, kind, change);
        if is_settled {
            return Some(());
        }
        let key = Key::delegator(NO_NODE, &key.account, key.is_vested);
        let held = self.change(&key, |_, position| (paid > 0).then(|| position.queued += paid))?;
        self.push_stake(&key, PaymentHeld, held);
        // A payment to the vesting contract waits behind a failed one without an event.
        (key.is_vested || message.events.iter().any(|event| event.kind.ends_with(events::FAILED_PAYMENT))).then_some(())
    }

    /// Without an `amount`, it is that of the next payment to the owner, or all that is queued if the payment has failed.
    fn refund(&mut self, key: &Key, amount: Option<i128>, message: &mut Message<'_>) -> Option<()> {
        let payment = message.open().find(|(from, to, _)| *from == self.contracts.mixnet && *to == self.holder(key));
        let amount = amount.or(payment.map(|(.., amount)| amount));
        self.stake(key, Refunded, message, |_, position| position.dequeue(amount.unwrap_or(position.queued)))
    }

    /// Makes vested stake the owner's own. If it `merges`, the rewards of both delegations become stake.
    fn convert(&mut self, vested: &Key, merges: bool) -> Option<()> {
        let own = Key { is_vested: false, ..vested.clone() };
        if !merges {
            return self.move_position(vested, &own, Converted);
        }
        let left = self.change(vested, |node, position| node.undelegate(position).map(drop))?;
        let arrived = self.change(&own, |node, position| node.delegate(position, -left.total()))?;
        self.push_stake(&own, Compounded, left + arrived);
        Some(())
    }

    fn move_position(&mut self, from: &Key, to: &Key, kind: MovementKind) -> Option<()> {
        let (moved, first) = (*self.stakes.positions.get(from)?, self.batch.rows.len());
        for (key, new) in [
            (from, Position::default()),
            (to, Position { queued: moved.queued + self.stakes.position(to).queued, ..moved }),
        ] {
            let change = self.change(key, |_, position| {
                *position = new;
                Some(())
            })?;
            self.push_stake(key, kind, change);
        }
        for row in &mut self.batch.rows[first..] {
            row.counterparty = [&from.account, &to.account].into_iter().find(|owner| **owner != row.account).cloned();
        }
        Some(())
    }

    /// Of an account's two delegations to a node, the one that `fits`, or else the one for which the contract pays next.
    fn own_or_vested(&self, own: Key, message: &Message<'_>, fits: &dyn Fn(&Key) -> bool) -> Key {
        let vested = Key { is_vested: true, ..own.clone() };
        let payee = || message.open().find(|(from, ..)| *from == self.contracts.mixnet).map(|(_, to, _)| to);
        if fits(&vested) && (!fits(&own) || payee() != Some(&own.account)) { vested } else { own }
    }

    fn is_paid_by_vesting(&self, account: &str, amount: i128, message: &Message<'_>) -> Option<bool> {
        let payers = message.open().filter(|(_, to, paid)| *to == self.contracts.mixnet && *paid == amount);
        let payer = payers.map(|(from, ..)| from).find(|from| *from == account || *from == self.contracts.vesting)?;
        Some(payer != account)
    }

    /// The account that the coins of a position come from and go to.
    fn holder<'a>(&'a self, key: &'a Key) -> &'a str {
        if key.is_vested { &self.contracts.vesting } else { &key.account }
    }
}

/// The name and the fields of a message to the mixnet contract.
fn request<'a>(message: &'a Message<'_>) -> Option<(&'a str, &'a Value)> {
    message.request.as_object()?.iter().next().map(|(name, fields)| (name.as_str(), fields))
}

/// Whose stake a request is about. Contracts ignore unknown fields, so only the admin's messages can name another.
fn owner<'a>(message: &'a Message<'_>, name: &str, fields: &'a Value) -> Option<&'a str> {
    fields["owner"].as_str().filter(|_| name.starts_with("admin_")).or(message.sender.as_deref())
}

fn named_node(fields: &Value) -> Option<NodeId> {
    fields["node_id"].as_u64().or(fields["mix_id"].as_u64())?.try_into().ok()
}

/// The vested delegations that a message asks to convert, in their order.
fn named_delegations(message: &Message<'_>) -> Option<Vec<Key>> {
    let (name, fields) = request(message)?;
    let entries = if name == BATCH_CONVERSION { fields["entries"].as_array()? } else { std::slice::from_ref(fields) };
    entries.iter().map(|entry| Some(Key::delegator(named_node(entry)?, owner(message, name, entry)?, true))).collect()
}
