//! Messages about stakes that [`super::ExecuteMsg`] and [`super::QueryMsg`] cannot take, because programs match on those
//! exhaustively (`docs/protocol/mixnet-contract.md` §3.7, §3.8).

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::{Addr, Coin, Uint128};

use crate::types::{BlockHeight, EpochEventId, NodeId};

/// Messages about stakes.
#[cw_serde]
#[non_exhaustive]
pub enum StakeMsg {
    /// Execute a queued undelegation, pledge reduction or unbonding whose deadline has passed. Anyone may send it, in every state.
    CompleteExit {
        /// Its ID in `get_pending_epoch_events` or `get_pending_moves`.
        event_id: EpochEventId,
    },
    /// Withdraw a part of a delegation at the end of the epoch, with all its rewards. It is accepted in every state.
    UndelegatePart {
        /// The node.
        node_id: NodeId,
        /// What is taken from the delegated amount.
        amount: Coin,
    },
    /// Move stake to another node at the end of the epoch. If that node has left by then, the stake stays where it is.
    Redelegate {
        /// The node that has the stake.
        node_id: NodeId,
        /// The node that gets it.
        to_node_id: NodeId,
        /// What is taken from the delegated amount; the rewards are then paid out. If it is absent, the whole delegation moves
        /// with its rewards.
        amount: Option<Coin>,
    },
    /// Cancel a queued `undelegate_part` or `redelegate` of the sender.
    CancelMove {
        /// Its ID in `get_pending_moves`.
        event_id: EpochEventId,
    },
    /// Set the least stake that clients demand of each hop, in base units, from the next epoch on. 0 demands nothing. Admin only.
    UpdateStakeFloors {
        /// Of each mix layer.
        layer: Uint128,
        /// Of all entry gateways.
        entry: Uint128,
        /// Of all exits.
        exit: Uint128,
    },
}

/// Queries about stakes.
#[cw_serde]
#[derive(QueryResponses)]
#[non_exhaustive]
pub enum StakeQuery {
    /// The exit that has waited longest.
    #[returns(Option<QueuedExit>)]
    GetOldestExit {},
    /// The queued `undelegate_part` and `redelegate` requests, which `get_pending_epoch_events` leaves out.
    #[returns(PendingMovesResponse)]
    GetPendingMoves {
        /// Only those of this account, ordered by node. Otherwise all, in the order of the queue.
        owner: Option<String>,
        /// `start_next_after` of the page before.
        start_after: Option<(NodeId, EpochEventId)>,
        /// Page size: 50 by default, at most 100.
        limit: Option<u32>,
    },
    /// The seconds for which epochs have been ending, without the time in which the chain was halted.
    #[returns(u64)]
    GetUptime {},
}

/// A queued undelegation, pledge reduction or unbonding.
#[cw_serde]
#[non_exhaustive]
pub struct QueuedExit {
    /// Its ID in `get_pending_epoch_events` or `get_pending_moves`.
    pub event_id: EpochEventId,
    /// The block time of the request, in Unix seconds.
    pub requested_at: u64,
    /// The block time from which `complete_exit` executes it.
    pub deadline: u64,
}

/// A queued partial undelegation or redelegation.
#[cw_serde]
#[non_exhaustive]
pub struct PendingMove {
    /// Its place in the epoch queue.
    pub event_id: EpochEventId,
    /// The block of the request.
    pub created_at: BlockHeight,
    /// The delegator.
    pub owner: Addr,
    /// The node that has the stake.
    pub node_id: NodeId,
    /// The node that gets it; absent if it returns to the owner.
    pub to_node_id: Option<NodeId>,
    /// What is taken from the delegated amount; absent if the whole delegation moves with its rewards.
    pub amount: Option<Coin>,
}

/// A page of queued moves.
#[cw_serde]
#[non_exhaustive]
pub struct PendingMovesResponse {
    /// The moves.
    pub moves: Vec<PendingMove>,
    /// Where the next page begins; absent if this page is empty.
    pub start_next_after: Option<(NodeId, EpochEventId)>,
}
