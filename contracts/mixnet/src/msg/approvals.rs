//! Epochs that a threshold of the rewarders approves (`docs/protocol/epochs.md` §2). Programs match on [`ExecuteMsg`] and
//! [`QueryMsg`] exhaustively, so these messages have their own enums.

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::{Addr, Binary, HexBinary};

use super::{ExecuteMsg, QueryMsg, StakeMsg, StakeQuery};
use crate::types::{EpochId, RoleAssignment};

/// Messages that approve and advance an epoch.
#[cw_serde]
#[non_exhaustive]
pub enum ApprovalMsg {
    /// Say whether a group's rewards and roles need a threshold of approvals. Admin only.
    RequireEpochApprovals {
        /// True in a new contract.
        required: bool,
    },
    /// Propose an epoch's rewards, and approve them. Once per rewarder and epoch, from its turn on.
    ProposeEpoch {
        /// The epoch that ends, counted since the contract began.
        epoch: EpochId,
        /// SHA-256 of the reward inputs, in hex.
        sheet: String,
        /// The block after which those inputs were read.
        height: u64,
        /// One byte from 0 to 100 for each node of `get_work_factors`, in that order.
        performances: Binary,
    },
    /// Approve another rewarder's proposal. The approval that reaches the threshold begins the transition.
    ApproveEpoch {
        /// The epoch that ends.
        epoch: EpochId,
        /// Whose proposal.
        proposer: Addr,
    },
    /// Approve the next epoch's roles and scores. The approval that reaches the threshold begins that epoch.
    ApproveRoles {
        /// The epoch that ends.
        epoch: EpochId,
        /// All six roles, in the order of assignment.
        roles: Vec<RoleAssignment>,
        /// The scores that clients choose nodes by (`docs/protocol/topology.md` §2).
        scores: Binary,
    },
    /// Pay approved rewards, execute queued requests or, after the deadline, go on without approvals. Anyone may send it.
    AdvanceEpoch {
        /// The epoch that ends.
        epoch: EpochId,
        /// The most rewards or requests to handle.
        limit: u32,
    },
    /// Approve the node descriptions that clients use in the next epoch. The first approval of a list proposes it.
    ApproveDescriptions {
        /// The current epoch.
        epoch: EpochId,
        /// SHA-256 of the list (`docs/protocol/topology.md` §6).
        hash: HexBinary,
    },
}

/// Queries about approvals.
#[cw_serde]
#[derive(QueryResponses)]
#[non_exhaustive]
pub enum ApprovalQuery {
    /// The proposals for the current epoch, and how long they have to gather approvals.
    #[returns(EpochApprovals)]
    GetEpochApprovals {},
}

/// The state of the approvals for the current epoch.
#[cw_serde]
#[non_exhaustive]
pub struct EpochApprovals {
    /// Whether the end of this epoch needs approvals.
    pub required: bool,
    /// How many: two thirds of the rewarders, rounded up.
    pub threshold: u32,
    /// Block time in Unix seconds from which `advance_epoch` goes on without the missing approvals.
    pub deadline: u64,
    /// Epochs that ended without approvals, and whose rewards the next approved one pays.
    pub unpaid_epochs: u32,
    /// In the order of the rewarders' turns.
    pub proposals: Vec<EpochProposal>,
}

/// One rewarder's proposal.
#[cw_serde]
#[non_exhaustive]
pub struct EpochProposal {
    /// The epoch that ends.
    pub epoch: EpochId,
    /// Who made it.
    pub proposer: Addr,
    /// SHA-256 of the reward inputs, in hex.
    pub sheet: String,
    /// The block after which those inputs were read.
    pub height: u64,
    /// As in `propose_epoch`.
    pub performances: Binary,
    /// Who has approved it, the proposer first.
    pub approvals: Vec<Addr>,
}

/// Any message that the contract executes. Its JSON is that of the inner message.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
#[allow(clippy::large_enum_variant, reason = "a call has one message")]
pub enum AnyExecuteMsg {
    /// An [`ExecuteMsg`].
    Base(ExecuteMsg),
    /// An [`ApprovalMsg`].
    Approval(ApprovalMsg),
    /// A [`StakeMsg`].
    Stake(StakeMsg),
}

/// Any query that the contract answers. Its JSON is that of the inner query.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum AnyQueryMsg {
    /// A [`QueryMsg`].
    Base(QueryMsg),
    /// An [`ApprovalQuery`].
    Approval(ApprovalQuery),
    /// A [`StakeQuery`].
    Stake(StakeQuery),
}
