//! Messages about stakes that [`super::ExecuteMsg`] and [`super::QueryMsg`] cannot take, because programs match on those
//! exhaustively (`docs/protocol/mixnet-contract.md` §3.7).

use cosmwasm_schema::{QueryResponses, cw_serde};

use crate::types::EpochEventId;

/// Messages about stakes.
#[cw_serde]
#[non_exhaustive]
pub enum StakeMsg {
    /// Execute a queued undelegation or unbonding whose deadline has passed. Anyone may send it, in every state.
    CompleteExit {
        /// Its ID in `get_pending_epoch_events`.
        event_id: EpochEventId,
    },
}

/// Queries about stakes.
#[cw_serde]
#[derive(QueryResponses)]
#[non_exhaustive]
pub enum StakeQuery {
    /// The undelegation or unbonding that has waited longest.
    #[returns(Option<QueuedExit>)]
    GetOldestExit {},
}

/// A queued undelegation or unbonding.
#[cw_serde]
#[non_exhaustive]
pub struct QueuedExit {
    /// Its ID in `get_pending_epoch_events`.
    pub event_id: EpochEventId,
    /// The block time of the request, in Unix seconds.
    pub requested_at: u64,
    /// The block time from which `complete_exit` executes it.
    pub deadline: u64,
}
