//! What the contract tells the vesting contract (`docs/protocol/quorum-contracts.md` §7.1).

use cosmwasm_schema::cw_serde;
use cosmwasm_std::Coin;

use crate::types::NodeId;

/// Messages to the vesting contract. Coins that a message names come with it, so that both arrive or neither does.
#[cw_serde]
pub enum TrackingMsg {
    /// A delegation came back with its rewards, or coins that could not be delegated.
    TrackUndelegation {
        /// Account that had delegated.
        owner: String,
        /// The node.
        mix_id: NodeId,
        /// What came back.
        amount: Coin,
    },
    /// A pledge came back with its rewards.
    TrackUnbondMixnode {
        /// Account that had bonded the node.
        owner: String,
        /// What came back.
        amount: Coin,
    },
    /// A part of a pledge came back.
    TrackDecreasePledge {
        /// Account that has bonded the node.
        owner: String,
        /// What came back.
        amount: Coin,
    },
    /// Rewards were paid out.
    TrackReward {
        /// What was paid.
        amount: Coin,
        /// Account that earned it.
        address: String,
    },
    /// A pledge is the account's own now.
    TrackMigratedMixnode {
        /// The account.
        owner: String,
    },
    /// A delegation is the account's own now.
    TrackMigratedDelegation {
        /// The account.
        owner: String,
        /// The node.
        mix_id: NodeId,
    },
}
