//! The responses of `/v1/history` (`docs/protocol/history.md` §4).
//!
//! Amounts are base units of the mix denom, written as strings. Times are Unix seconds, and dates are UTC days such as `2026-12-31`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use crate::kind::MovementKind;

/// Which blocks the server has read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Coverage {
    /// The base denom of all amounts.
    pub denom: String,
    /// The first block.
    pub first_height: i64,
    /// Its time. Nothing is known of earlier times.
    pub first_time: i64,
    /// The last block.
    pub height: i64,
    /// Its time.
    pub time: i64,
    /// The last block whose state was compared with the chain's. It is null until the backfill has ended.
    pub checked_height: Option<i64>,
    /// How many values have ever differed from the chain's.
    pub differences: i64,
    /// Blocks in between that no RPC node had any more.
    pub gaps: Vec<Gap>,
}

/// The blocks after one, up to and including another, are missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Gap {
    /// The last block that was read before.
    pub from_height: i64,
    /// Its time.
    pub from_time: i64,
    /// The block with whose state the history continues.
    pub to_height: i64,
    /// Its time.
    pub to_time: i64,
}

/// What an account owns, or a change of that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Holdings {
    /// In the bank module.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub balance: i128,
    /// In the vesting contract, locked or not.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub vesting: i128,
    /// Pledged, delegated or queued for that, and payments that the mixnet contract could not make.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub staked: i128,
    /// Earned and not yet paid out.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub rewards: i128,
}

/// A row of a statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Movement {
    /// The block's time. For a day's earnings it is the end of that day, or the time of the last block.
    pub time: i64,
    /// Null for a day's earnings.
    pub height: Option<i64>,
    /// What happened.
    pub kind: MovementKind,
    /// The same in plain words, such as "Undelegated from node 2".
    pub description: String,
    /// The node that the stake is on, or that the payee of tickets owns.
    pub node_id: Option<u32>,
    /// The other account of a transfer.
    pub counterparty: Option<String>,
    /// The signed amount to show, without the fee. It is negative for what goes to another account or to a node.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub amount: i128,
    /// The transaction's fee, in the first of the payer's rows.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub fee: i128,
    /// Rewards that this row pays out or adds to the stake.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub reward: i128,
    /// The change of each holding, with the fee.
    pub change: Holdings,
    /// The transaction's hash.
    pub transaction: Option<String>,
    /// The transaction's memo. Anybody can choose this text.
    pub memo: Option<String>,
}

/// A page of an account's rows. The opening totals and the changes on all pages add up to the last page's closing totals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Statement {
    /// Its address.
    pub account: String,
    /// The first day, within the coverage.
    #[schema(format = Date)]
    pub since: String,
    /// The last day, within the coverage.
    #[schema(format = Date)]
    pub until: String,
    /// At the start of `since`. If that is the first day of the history, these are zero and `opening` rows follow.
    pub opening: Holdings,
    /// At the end of `until`, or after the last block.
    pub closing: Holdings,
    /// The time of the account's first `correction` row from `since` on, even after `until`. Earlier rows may be wrong.
    pub corrected_at: Option<i64>,
    /// A page can be empty although another follows.
    pub rows: Vec<Movement>,
    /// The `cursor` of the next page.
    pub next: Option<String>,
    /// What the server has read.
    pub coverage: Coverage,
}

/// The days that [`LowestStakes`] looks back.
pub const LOWEST_STAKE_DAYS: u16 = 30;

/// The stake that nodes have had without interruption.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LowestStakes {
    /// The first day whose end counts: 30 days ago, or the first day of the history if that is later.
    #[schema(format = Date)]
    pub since: String,
    /// The nodes that have been bonded since then, by ascending ID. All others count as 0.
    pub nodes: Vec<LowestStake>,
    /// What the server has read.
    pub coverage: Coverage,
}

/// A node's lowest stake at the end of a day, or now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct LowestStake {
    /// Which node.
    pub node_id: u32,
    /// Pledged and delegated, with unpaid rewards. It is not capped at saturation.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub stake: i128,
}

/// A page of figures, oldest first. Days and epochs of which nothing is known are left out.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Series<T> {
    /// At most 366 days or 1,000 epochs.
    pub rows: Vec<T>,
    /// The `cursor` of the next page.
    pub next: Option<String>,
    /// What the server has read.
    pub coverage: Coverage,
}

/// A node's stake at the end of a period, and its rewards in that period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeFigures {
    /// The operator's stake, with unpaid rewards.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub pledged: i128,
    /// The delegators' stake, with unpaid rewards.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub delegated: i128,
    /// How many delegations there are.
    pub delegations: i64,
    /// What the operator earned.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub operator_reward: i128,
    /// What the delegators earned.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub delegator_reward: i128,
}

/// A day of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeDay {
    /// The day.
    #[schema(format = Date)]
    pub date: String,
    /// Present if only a part of the day is covered, as with today.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
    /// Its figures.
    #[serde(flatten)]
    pub figures: NodeFigures,
    /// The fraction by which a delegation grew on this day. It is null without delegations, or if the start is unknown.
    pub growth: Option<f32>,
    /// Epochs that ended on this day, by the node's role: `mix`, `entry`, `exit`, `standby` or `unknown`.
    pub roles: std::collections::BTreeMap<String, i64>,
    /// The tickets that its owner was paid for. It is null if they were not recorded on this day, and instead of 0 if a
    /// payout went to an account without a node, since the chain does not say which node has served that.
    #[serde(default)]
    pub tickets: Option<i64>,
    /// What was paid for them.
    #[serde(default, with = "optional_amount")]
    #[schema(value_type = Option<String>)]
    pub ticket_income: Option<i128>,
}

/// Who was paid for tickets in the last 30 UTC days, today included.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TicketIncomes {
    /// The first day. It is later if the server has recorded fewer days.
    #[schema(format = Date)]
    pub since: String,
    /// The highest income first.
    pub nodes: Vec<TicketIncome>,
    /// What the server has read.
    pub coverage: Coverage,
}

/// What a node's owner was paid for tickets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TicketIncome {
    /// Null for the sum of the payees that owned no node.
    pub node_id: Option<u32>,
    /// How many.
    pub tickets: i64,
    /// What was paid for them.
    #[serde(with = "amount")]
    #[schema(value_type = String)]
    pub ticket_income: i128,
}

/// An epoch in which a node had a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeEpoch {
    /// Counted from the network's start.
    pub epoch: i64,
    /// When the node was rewarded.
    pub time: i64,
    /// `mix`, `entry`, `exit`, `standby` or `unknown`.
    pub role: String,
    /// Its figures.
    #[serde(flatten)]
    pub figures: NodeFigures,
}

/// The sums over all nodes, and the tickets of a period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkFigures {
    /// Bonded nodes.
    pub nodes: i64,
    /// Stake and rewards.
    #[serde(flatten)]
    pub sums: NodeFigures,
    /// Nodes with a role in a mix layer. It is null until the history has seen roles being assigned.
    pub mixnodes: Option<i64>,
    /// The same for entry gateways.
    pub entries: Option<i64>,
    /// The same for exit gateways.
    pub exits: Option<i64>,
    /// Deposits for ticketbooks.
    pub ticketbooks: i64,
    /// Tickets that gateways were paid for.
    pub tickets: i64,
}

/// A day of the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkDay {
    /// The day.
    #[schema(format = Date)]
    pub date: String,
    /// Present if only a part of the day is covered, as with today.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
    /// Its figures.
    #[serde(flatten)]
    pub figures: NetworkFigures,
}

/// An epoch of the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NetworkEpoch {
    /// Counted from the network's start.
    pub epoch: i64,
    /// When it ended.
    pub time: i64,
    /// Its figures.
    #[serde(flatten)]
    pub figures: NetworkFigures,
}

impl Holdings {
    /// In the order of the fields.
    pub fn parts(self) -> [i128; 4] {
        [self.balance, self.vesting, self.staked, self.rewards]
    }

    /// All of them together.
    pub fn total(self) -> i128 {
        self.parts().into_iter().sum()
    }
}

impl std::ops::Add for Holdings {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            balance: self.balance + other.balance,
            vesting: self.vesting + other.vesting,
            staked: self.staked + other.staked,
            rewards: self.rewards + other.rewards,
        }
    }
}

/// Only 64 bits are read, so that sums cannot overflow.
mod amount {
    use serde::{Deserialize as _, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(amount: &i128, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(amount)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i128, D::Error> {
        String::deserialize(deserializer)?.parse::<i64>().map(i128::from).map_err(de::Error::custom)
    }
}

mod optional_amount {
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer, de};

    pub(super) fn serialize<S: Serializer>(amount: &Option<i128>, serializer: S) -> Result<S::Ok, S::Error> {
        amount.map(|amount| amount.to_string()).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<i128>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        text.map(|text| text.parse::<i64>().map(i128::from)).transpose().map_err(de::Error::custom)
    }
}
