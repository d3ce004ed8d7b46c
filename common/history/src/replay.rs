//! Turning blocks into rows (`docs/protocol/history.md` §1). This does no I/O.

mod comparison;
mod costs;
mod epochs;
mod message;
mod payments;
mod staking;

use cosmrs::AccountId;
use message::Message;
use nym_mixnet_contract::types::NodeId;
use nym_network::NymNetworkDetails;
use sha2::{Digest as _, Sha256};

use crate::batch::{Batch, NodeChange, Progress, Row};
use crate::period::day_of;
use crate::stakes::{Key, NO_NODE, Node, Position, Stakes};
use crate::{Block, Coverage, HistoryError, Holdings, MovementKind, NetworkFigures, Result, Transaction};

/// Rows after which a commit is due.
const MAX_BATCH: usize = 10_000;
/// Characters of a memo that are kept.
const MAX_MEMO: usize = 256;

/// The addresses that matter to the history. That of a missing contract is empty.
#[derive(Clone, Debug)]
pub struct Contracts {
    pub(crate) denom: String,
    pub(crate) mixnet: String,
    pub(crate) vesting: String,
    ecash: String,
    fee_collector: String,
    distribution: String,
}

/// The contracts' state after some block, and the rows that are not stored yet.
#[derive(Debug)]
pub struct Replay {
    pub(crate) contracts: Contracts,
    pub(crate) progress: Progress,
    pub(crate) stakes: Stakes,
    pub(crate) batch: Batch,
    /// Commits so far, by which a second writer is noticed.
    pub(crate) commits: i64,
}

impl Contracts {
    /// `None` if the network has no mixnet contract.
    pub fn of(network: &NymNetworkDetails) -> Option<Self> {
        let (chain, contracts) = (&network.chain_details, &network.contracts);
        let module = |name: &str| {
            Some(AccountId::new(&chain.bech32_account_prefix, &Sha256::digest(name)[..20]).ok()?.to_string())
        };
        Some(Self {
            denom: chain.mix_denom.base.clone(),
            mixnet: contracts.mixnet_contract_address.clone()?,
            vesting: contracts.vesting_contract_address.clone().unwrap_or_default(),
            ecash: contracts.ecash_contract_address.clone().unwrap_or_default(),
            fee_collector: module("fee_collector")?,
            distribution: module("distribution")?,
        })
    }

    /// All fees pass through two accounts of the chain, whose rows would be most of the table.
    pub(crate) fn is_recorded(&self, account: &str) -> bool {
        account != self.fee_collector && account != self.distribution
    }
}

impl Replay {
    /// Applies the block after the last one. The first must not be later than the contracts' creation.
    ///
    /// # Errors
    /// [`HistoryError::Unusable`] if it does not follow the last one.
    pub fn apply(&mut self, block: &Block) -> Result<()> {
        if self.height() == 0 {
            self.progress.epoch = Some(NetworkFigures::default());
        } else if block.height != self.height() + 1 || block.parent != self.progress.hash {
            return Err(HistoryError::Unusable(format!(
                "block {} does not follow the stored one; if the chain was reset or reverted, delete the database",
                block.height
            )));
        }
        self.move_to(block);
        block.transactions.iter().for_each(|transaction| self.apply_transaction(transaction));
        Ok(())
    }

    /// Whether enough rows have gathered for a commit.
    pub fn is_commit_due(&self) -> bool {
        self.batch.rows.len() + self.batch.node_epochs.len() >= MAX_BATCH
    }

    pub(crate) fn height(&self) -> i64 {
        self.progress.coverage.height
    }

    pub(crate) fn take_batch(&mut self) -> Batch {
        self.record_day();
        std::mem::take(&mut self.batch)
    }

    fn day(&self) -> i64 {
        day_of(self.progress.coverage.time)
    }

    fn move_to(&mut self, block: &Block) {
        self.progress.tickets_after.get_or_insert(self.progress.coverage.time);
        if self.height() == 0 {
            let (denom, first_height, first_time) = (self.contracts.denom.clone(), block.height, block.time);
            self.progress.coverage = Coverage { denom, first_height, first_time, ..Coverage::default() };
            (self.progress.mixnet, self.progress.is_check_due) = (self.contracts.mixnet.clone(), true);
        } else if day_of(block.time) > self.day() {
            self.record_day();
            (self.progress.day, self.progress.is_check_due) = (NetworkFigures::default(), true);
        }
        let coverage = &mut self.progress.coverage;
        (coverage.height, coverage.time) = (block.height, block.time.max(coverage.time));
        self.progress.hash.clone_from(&block.hash);
        self.progress.costs_since.get_or_insert(block.time);
    }

    fn apply_transaction(&mut self, transaction: &Transaction) {
        let (first, mut fee) = (self.batch.rows.len(), None);
        for events in transaction.events.chunk_by(|one, next| one.message_index() == next.message_index()) {
            let call = events[0].message_index().and_then(|index| transaction.calls.get(index)?.as_ref());
            let mut message = Message::new(events, call, &self.contracts);
            fee = fee.or_else(|| message.take_fee(&self.contracts));
            self.apply_message(&mut message);
        }
        if let Some((payer, fee)) = fee {
            let kind = if transaction.has_failed { MovementKind::Failed } else { MovementKind::Fee };
            let row = match self.batch.rows[first..].iter().position(|row| row.account == payer) {
                Some(at) => &mut self.batch.rows[first + at],
                None => self.push(payer, kind, Holdings::default()),
            };
            (row.fee, row.change.balance) = (fee, row.change.balance - fee);
        }
        // PostgreSQL refuses a zero byte in text.
        let memo: String = transaction.memo.replace('\0', "\u{fffd}").chars().take(MAX_MEMO).collect();
        for row in &mut self.batch.rows[first..] {
            row.hash.clone_from(&transaction.hash);
            row.memo = (!memo.is_empty() && (row.fee > 0 || row.kind.is_transfer())).then(|| memo.clone());
        }
    }

    fn apply_message(&mut self, message: &mut Message<'_>) {
        for event in message.events {
            // Any contract can emit these names, but only the chain sets the address.
            let Some((name, contract)) = event.kind.strip_prefix("wasm-").zip(event.text("_contract_address")) else {
                continue;
            };
            let applied = if contract == self.contracts.mixnet {
                self.apply_cost_event(name, event, message);
                self.apply_epoch_event(name, event, message).and(self.apply_staking_event(name, event, message))
            } else if contract == self.contracts.vesting {
                self.apply_vesting_event(name, event, message)
            } else if contract == self.contracts.ecash {
                self.apply_ecash_event(name, event, message)
            } else {
                Some(())
            };
            if applied.is_none() {
                self.note_difference(format_args!("the event {name} does not fit the replayed state"));
            }
        }
        if self.apply_unreported(message).is_none() {
            self.note_difference(format_args!("a message to the mixnet contract does not fit the replayed state"));
        }
        self.apply_transfers(message);
    }

    fn push(&mut self, account: &str, kind: MovementKind, change: Holdings) -> &mut Row {
        if change.vesting != 0 {
            *self.stakes.vesting.entry(account.to_owned()).or_default() += change.vesting;
        }
        self.progress.last_row += 1;
        let (Coverage { height, time, .. }, id) = (&self.progress.coverage, self.progress.last_row);
        self.batch.rows.push_mut(Row {
            account: account.to_owned(),
            time: *time,
            id,
            height: *height,
            kind,
            node: None,
            is_vested: false,
            counterparty: None,
            change,
            fee: 0,
            hash: None,
            memo: None,
        })
    }

    /// A row about a position, unless nothing has changed.
    fn push_stake(&mut self, key: &Key, kind: MovementKind, change: Holdings) {
        if change != Holdings::default() {
            let row = self.push(&key.account, kind, change);
            (row.node, row.is_vested) = (Some(key.node).filter(|node| *node != NO_NODE), key.is_vested);
        }
    }

    /// Changes a position and its node, and returns the change of the position's value. After a failure nothing has changed.
    fn change(&mut self, key: &Key, change: impl FnOnce(&mut Node, &mut Position) -> Option<()>) -> Option<Holdings> {
        let (before, mut node, mut position) =
            (self.stakes.value(key), self.stakes.node(key.node), self.stakes.position(key));
        change(&mut node, &mut position)?;
        if key.node != NO_NODE {
            self.set_node(key.node, node);
        }
        self.stakes.set_position(key, position);
        Some(self.record_position(key, before))
    }

    fn record_position(&mut self, key: &Key, before: Holdings) -> Holdings {
        let (after, day) = (self.stakes.value(key), self.day());
        let change =
            Holdings { staked: after.staked - before.staked, rewards: after.rewards - before.rewards, ..after };
        let (position, rewards) = self.batch.positions.entry((key.clone(), day)).or_default();
        (*position, *rewards) = (self.stakes.position(key), *rewards + change.rewards);
        change
    }

    fn set_node(&mut self, id: NodeId, node: Node) -> &mut NodeChange {
        self.stakes.set_node(id, node);
        let change = self.batch.nodes.entry((id, self.day())).or_default();
        change.node = node;
        change
    }
}
