//! Who turns an epoch, and what is recorded of it (`docs/protocol/epochs.md` §1, §2).

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Decimal};

use super::{
    BlockHeight, EpochId, EpochState, NodeId, NodeRewarding, NodeRewardingParameters, RewardedSetParams,
    RewardingParams, RoleAssignment,
};

/// Who may turn epochs, and how long they wait for each other.
#[cw_serde]
pub struct Rewarders {
    /// A cw4 group, whose voting members are the rewarders. Without one, or while nobody in it votes, the rewarding
    /// validator is the only one.
    pub group: Option<Addr>,
    /// Seconds that each rewarder waits longer than the one before it: 1 to 3600.
    pub stagger_secs: u64,
    /// Seconds for which nobody can take a transition from the rewarder that holds it: 1 to 3600.
    pub term_secs: u64,
}

impl Default for Rewarders {
    fn default() -> Self {
        Self { group: None, stagger_secs: 20, term_secs: 120 }
    }
}

/// The rewarder that performs a transition.
#[cw_serde]
pub struct Holder {
    /// Its account.
    pub rewarder: Addr,
    /// When it took the transition, in Unix seconds.
    pub since: u64,
    /// The block in which it did. The hash of this block seeds the choice of roles.
    pub height: BlockHeight,
    /// SHA-256 of the epoch sheet that it goes by, in hex.
    pub sheet: String,
}

/// When a rewarder may take the transition.
#[cw_serde]
pub struct Turn {
    /// Its account.
    pub rewarder: Addr,
    /// From this block time on, in Unix seconds.
    pub from: u64,
}

/// Where the transition out of the current epoch stands, at one height.
#[cw_serde]
pub struct EpochTransition {
    /// The block of this answer.
    pub height: BlockHeight,
    /// Its time, in Unix seconds.
    pub now: u64,
    /// The current epoch, counted since the contract began.
    pub epoch: EpochId,
    /// When its time is over, in Unix seconds.
    pub epoch_end: u64,
    /// How far the transition has come.
    pub state: EpochState,
    /// Who performs it; absent before it begins, and where `begin_epoch_transition` began it.
    pub holder: Option<Holder>,
    /// All rewarders, in the order in which they may begin it or take it over.
    pub turns: Vec<Turn>,
}

/// A step of a transition, as the contract reports it. With these, a transition can be checked after the chain has pruned
/// its state.
#[cw_serde]
pub enum EpochRecord {
    /// A rewarder took the transition. The steps that follow are its own.
    Taken {
        /// Who, when, and by which sheet.
        holder: Holder,
        /// The parameters of rewarding, with the budget that the contract can pay for this epoch.
        params: RewardingParams,
        /// Over how many epochs operating costs are spread.
        epochs_in_interval: u32,
    },
    /// A node was rewarded.
    Rewarded {
        /// The node.
        node_id: NodeId,
        /// What the rewarder said of it.
        given: NodeRewardingParameters,
        /// Absent if it got nothing.
        earned: Option<Earned>,
    },
    /// A role was assigned.
    Assigned {
        /// The role and its nodes.
        assignment: RoleAssignment,
        /// The places that there were.
        sizes: RewardedSetParams,
    },
}

/// A node's reward for one epoch.
#[cw_serde]
pub struct Earned {
    /// Its stake before, and its costs within the ranges that the contract allows.
    pub before: NodeRewarding,
    /// For its operator, in base units.
    pub operator: Decimal,
    /// For its delegators together, in base units.
    pub delegates: Decimal,
}
