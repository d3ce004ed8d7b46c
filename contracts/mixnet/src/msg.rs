//! Messages to the contract and its answers (`docs/protocol/mixnet-contract.md` §2–§5).

mod approvals;
mod execute;
mod query;
mod responses;
mod stakes;
mod tracking;
pub(crate) mod tree;

pub use approvals::{AnyExecuteMsg, AnyQueryMsg, ApprovalMsg, ApprovalQuery, EpochApprovals, EpochProposal};
pub use execute::{
    DelegatorOnBehalf, ExecuteMsg, InstantiateMsg, LegacyGatewayConfig, LegacyMixNodeConfig, MigrateMsg, OnBehalf,
    VestedDelegation,
};
pub use query::QueryMsg;
pub use responses::*;
pub use stakes::{PendingMove, PendingMovesResponse, QueuedExit, StakeMsg, StakeQuery};
pub use tracking::TrackingMsg;
