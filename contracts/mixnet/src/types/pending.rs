//! Requests that wait for the end of the epoch or of the interval
//! (`docs/protocol/mixnet-contract.md` §8.5).
//!
//! The aliases read what the reference has queued for mixnodes before a migration.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};

use super::{
    ActiveSetUpdate, BlockHeight, EpochEventId, IntervalEventId, IntervalRewardingParamsUpdate, NodeCostParams, NodeId,
};

/// A request that waits for the end of the epoch.
#[cw_serde]
pub struct PendingEpochEvent {
    /// Place in the queue.
    pub id: EpochEventId,
    /// The request.
    pub event: PendingEpochEventData,
}

/// When a request was made, and what it asks for.
#[cw_serde]
pub struct PendingEpochEventData {
    /// Block of the request.
    pub created_at: BlockHeight,
    /// What it asks for.
    #[cfg_attr(target_arch = "wasm32", serde(deserialize_with = "crate::msg::tree::via_tree"))]
    pub kind: PendingEpochEventKind,
}

/// A request that is executed at the end of the epoch.
#[cw_serde]
pub enum PendingEpochEventKind {
    /// Add stake to a node.
    Delegate {
        /// Account that delegates.
        owner: Addr,
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// What it adds; the contract holds it already.
        amount: Coin,
        /// The vesting contract, where it acts for the owner.
        proxy: Option<Addr>,
    },
    /// Take all of an account's stake from a node.
    Undelegate {
        /// Account that had delegated.
        owner: Addr,
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// The vesting contract, where it acts for the owner.
        proxy: Option<Addr>,
    },
    /// Add to a pledge.
    #[serde(alias = "mixnode_pledge_more")]
    NymNodePledgeMore {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// What is added; the contract holds it already.
        amount: Coin,
    },
    /// Take from a pledge.
    #[serde(alias = "mixnode_decrease_pledge")]
    NymNodeDecreasePledge {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// What is taken.
        decrease_by: Coin,
    },
    /// Leave the network.
    #[serde(alias = "unbond_mixnode")]
    UnbondNymNode {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
    },
    /// Divide the rewarded set anew.
    UpdateActiveSet {
        /// The new split.
        update: ActiveSetUpdate,
    },
}

/// A request that its sender can take back while it waits.
#[cw_serde]
#[derive(Copy, Eq)]
pub enum QueuedRequest {
    /// The change of a pledge.
    PledgeChange,
    /// The change of what an operator keeps.
    CostParamsChange,
    /// Leaving the network.
    Unbonding,
    /// Coins that are not delegated yet.
    Delegation {
        /// The node.
        node_id: NodeId,
    },
    /// The return of a delegation.
    Undelegation {
        /// The node.
        node_id: NodeId,
    },
}

/// A request that waits for the end of the interval.
#[cw_serde]
pub struct PendingIntervalEvent {
    /// Place in the queue.
    pub id: IntervalEventId,
    /// The request.
    pub event: PendingIntervalEventData,
}

/// When a request was made, and what it asks for.
#[cw_serde]
pub struct PendingIntervalEventData {
    /// Block of the request.
    pub created_at: BlockHeight,
    /// What it asks for.
    #[cfg_attr(target_arch = "wasm32", serde(deserialize_with = "crate::msg::tree::via_tree"))]
    pub kind: PendingIntervalEventKind,
}

/// A request that is executed at the end of the interval.
#[cw_serde]
pub enum PendingIntervalEventKind {
    /// Change what an operator keeps.
    #[serde(alias = "change_mix_cost_params")]
    ChangeNymNodeCostParams {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// What it keeps from then on.
        new_costs: NodeCostParams,
    },
    /// Change the parameters of rewarding.
    UpdateRewardingParams {
        /// The changes.
        update: IntervalRewardingParamsUpdate,
    },
    /// Change the length of intervals and epochs.
    UpdateIntervalConfig {
        /// Epochs of an interval.
        epochs_in_interval: u32,
        /// Seconds of an epoch.
        epoch_duration_secs: u64,
    },
}
