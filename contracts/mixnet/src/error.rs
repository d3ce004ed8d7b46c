//! Why the contract refuses (`docs/protocol/mixnet-contract.md` §12). What that section lists and
//! nothing can cause any more is not defined here; it says why for each.

use cosmwasm_std::{Addr, Coin, Decimal, StdError, Uint128};
use cw_controllers::AdminError;
use nym_contracts_common::admin_actions::StaleAction;
use nym_contracts_common::handover::HandoverError;
use nym_contracts_common::{MalformedIdentityKey, MigrationError, Percent};
use thiserror::Error;

use crate::rewards::ArithmeticError;
use crate::types::{EpochEventId, EpochId, EpochState, InvalidInterval, NodeId, Range, Role};

/// Why the contract refuses a message or a question.
#[derive(Debug, Error, PartialEq)]
#[allow(missing_docs, reason = "the texts say it all")]
pub enum ContractError {
    #[error(transparent)]
    Std(#[from] StdError),
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error(transparent)]
    Handover(#[from] HandoverError),
    #[error("only the rewarding validator may do this")]
    Unauthorized,
    #[error("{current} is advancing this epoch: it has to finish, or be late by the length of an epoch or an hour")]
    RewardingValidatorMismatch { current: Addr },
    #[error("only a rewarder may do this: 'get_epoch_transition' lists them")]
    NoRewarder,
    #[error("a group advances the epochs: its members send 'take_epoch_transition'")]
    GroupTurnsEpochs,
    #[error("it is the sender's turn from {from} on (seconds since 1970)")]
    OutOfTurn { from: u64 },
    #[error("the current epoch is {current}")]
    OtherEpoch { current: EpochId },
    #[error("the hash of the reward inputs must be 64 hex digits in lower case")]
    MalformedSheetHash,
    #[error("stagger and term last from 1 to 3600 seconds")]
    WaitOutOfRange,
    #[error("the next reward is that of node {node_id}, with the work factor {work}")]
    OtherRewardDue { node_id: NodeId, work: Decimal },
    #[error("node {node_id} has a role already")]
    SecondRole { node_id: NodeId },
    #[error("epochs need a threshold of approvals: send 'propose_epoch'")]
    ApprovalsRequired,
    #[error("this epoch needs no approvals: its rewarders send 'take_epoch_transition'")]
    ApprovalsNotRequired,
    #[error("the sender has already made a proposal for this epoch")]
    SecondEpochProposal,
    #[error("a proposal needs one byte from 0 to 100 for each node of 'get_work_factors'")]
    MalformedPerformances,
    #[error("an approval needs all six roles in order, and at most 60000 bytes of scores")]
    MalformedRoleApproval,
    #[error("a rewarder may propose two lists in an epoch, each with a hash of 32 bytes")]
    InvalidDescriptionProposal,
    #[error("the rewarders still have time to approve: 'get_epoch_approvals' has the deadline")]
    ApprovalsStillOpen,
    #[error("the approved proposal is missing")]
    ApprovedProposalMissing,
    #[error("that rewarder has made no proposal for this epoch")]
    NoEpochProposal,
    #[error("cannot migrate: {0}")]
    FailedMigration(#[from] MigrationError),

    #[error("this message needs no coins, and {received} came with it: send it without any")]
    UnexpectedFunds { received: Coin },
    #[error("there are no unpaid funds for {owner}")]
    NothingUnpaid { owner: Addr },
    #[error("no reply with the number {id} is expected")]
    UnknownReply { id: u64 },
    #[error("a node is bonded with at least {minimum}, not {received}")]
    InsufficientPledge { received: Coin, minimum: Coin },
    #[error("the minimum delegation is {minimum}, not {received}")]
    InsufficientDelegation { received: Coin, minimum: Coin },
    #[error("send the pledge with this message")]
    NoBondFound,
    #[error("send what is to be delegated with this message")]
    EmptyDelegation,
    #[error("expected coins of '{expected}', not of '{received}'")]
    WrongDenom { received: String, expected: String },
    #[error("send one coin, not several")]
    MultipleDenoms,
    #[error("a decrease by zero changes nothing")]
    ZeroCoinAmount,
    #[error("{amount} is more than the {supply} base units that exist")]
    AmountAboveSupply { amount: Uint128, supply: Uint128 },
    #[error("a pledge of {current} cannot shrink by {decrease_by}: at least {minimum} has to stay")]
    InvalidPledgeReduction { current: Coin, decrease_by: Coin, minimum: Coin },
    #[error("a change of the pledge is queued already (epoch event {pending_event_id}): wait for the end of the epoch")]
    PendingPledgeChange { pending_event_id: EpochEventId },

    #[error("the host has {length} bytes: at most {maximum} are allowed")]
    HostTooLong { length: usize, maximum: usize },
    #[error("the host contains control characters: it is a name or an address")]
    MalformedHost,
    #[error(transparent)]
    MalformedEd25519IdentityKey(#[from] MalformedIdentityKey),
    #[error("an ed25519 signature has 64 bytes, not {length}")]
    MalformedEd25519Signature { length: usize },
    #[error(
        "the node's signature does not match: it has to cover this node, these funds, this sender and the nonce {nonce}"
    )]
    InvalidEd25519Signature { nonce: u32 },
    #[error("{owner} has bonded node {node_id} already: an account bonds one node")]
    AlreadyOwnsNymNode { owner: Addr, node_id: NodeId },
    #[error("{maximum} nodes are bonded, which is the maximum: try again after one has left")]
    TooManyNodes { maximum: u32 },

    #[error("no such request is pending: it was never made, or was already executed")]
    NothingQueued,
    #[error(
        "node {node_id} was not offered to {address}, or the offer has expired: its owner has to send 'offer_node' first"
    )]
    NodeNotOffered { node_id: NodeId, address: Addr },
    #[error("no node {node_id} is bonded")]
    NymNodeBondNotFound { node_id: NodeId },
    #[error("{owner} has bonded no node")]
    NoAssociatedNodeBond { owner: Addr },
    #[error("{owner} has bonded no mixnode: mixnodes are nym-nodes now")]
    NoAssociatedMixNodeBond { owner: Addr },
    #[error("{owner} has bonded no gateway: gateways are nym-nodes now")]
    NoAssociatedGatewayBond { owner: Addr },
    #[error("node {node_id} is leaving")]
    NodeIsUnbonding { node_id: NodeId },
    #[error("{address} has delegated nothing to node {node_id}")]
    NodeDelegationNotFound { node_id: NodeId, address: Addr },
    #[error(
        "{address} is already undelegating from node {node_id} (epoch event {pending_event_id}): wait for the end of the epoch"
    )]
    PendingUndelegation { node_id: NodeId, address: Addr, pending_event_id: EpochEventId },
    #[error("node {node_id} is bonded: its delegators take their stake back themselves")]
    NodeIsBonded { node_id: NodeId },
    #[error("nothing is delegated to node {node_id}")]
    NoDelegations { node_id: NodeId },
    #[error("the stake is already on that node: name another")]
    RedelegationToSameNode,
    #[error("this event is no queued undelegation, pledge reduction or unbonding")]
    NoQueuedExit,
    #[error("from 1 to {available} base units of this delegation can be moved")]
    InvalidMoveAmount { available: Uint128 },
    #[error("this request can be completed in {seconds} s, if no epoch has executed it by then")]
    ExitNotDue { seconds: u64 },

    #[error("the epoch is not over: it started at {start} and ends at {end}, and it is {now} (seconds since 1970)")]
    EpochInProgress { now: u64, start: i64, end: i64 },
    #[error("the next epoch is being prepared ({state}): try again when it has begun")]
    EpochAdvancementInProgress { state: EpochState },
    #[error("nodes are not being rewarded: the epoch is {state}")]
    UnexpectedNonRewardingEpochState { state: EpochState },
    #[error("node {node_id} has been rewarded in epoch {epoch} already, or its turn has passed")]
    NodeAlreadyRewarded { node_id: NodeId, epoch: EpochId },
    #[error("node {node_id} is beyond the rewarded set, whose last node is {final_node_id}")]
    NodeBeyondRewardedSet { node_id: NodeId, final_node_id: NodeId },
    #[error("queued requests are not being executed: the epoch is {state}")]
    EpochNotInEventReconciliationState { state: EpochState },
    #[error("roles are not being assigned: the epoch is {state}")]
    EpochNotInRoleAssignmentState { state: EpochState },
    #[error("the next role to assign is {expected}, not {got}")]
    UnexpectedRoleAssignment { expected: Role, got: Role },
    #[error("{assigned} nodes are too many for the role {role}: at most {allowed} are allowed")]
    IllegalRoleCount { role: Role, assigned: usize, allowed: u32 },
    #[error("the work of this epoch's nodes sums to {work}, which is more than 1")]
    TotalWorkAboveOne { work: Decimal },

    #[error("no parameter is given")]
    EmptyParamsChangeMsg,
    #[error("no section of the settings is given")]
    EmptyStateUpdateMsg,
    #[error(
        "entry gateways, exit gateways and mixnodes: there has to be at least one of each, and a mixnode for each layer"
    )]
    EmptyRoleAssignment,
    #[error("{mixnodes} mixnodes cannot be divided into three equal layers")]
    UnevenLayerAssignment { mixnodes: u32 },
    #[error("the active set cannot have more nodes than the rewarded set, which has {rewarded_set_size}")]
    InvalidActiveSetSize { rewarded_set_size: u32 },
    #[error("the staking supply is too small to divide: a node without stake would be saturated")]
    NoSaturationPoint,
    #[error("the total size of the rewarded set must be above zero and fit in 32 bits")]
    InvalidRewardedSetSize,
    #[error(transparent)]
    InvalidInterval(#[from] InvalidInterval),
    #[error("packet keys have to be valid for at least {minimum} epochs, not {given}")]
    TooShortRotationInterval { given: u32, minimum: u32 },

    #[error("no value is in the range {range}: its minimum is above its maximum")]
    EmptyRange { range: String },
    #[error("a penalty of {penalty} would reward old software: it is at most 1")]
    PenaltyAboveOne { penalty: Decimal },
    #[error("a profit margin of {provided} is not allowed: the range is {range}")]
    ProfitMarginOutsideRange { provided: Percent, range: Range<Percent> },
    #[error("an operating cost of {provided} base units is not allowed: the range is {range}")]
    OperatingCostOutsideRange { provided: Uint128, range: Range<Uint128> },
    #[error("'{provided}' is not a semantic version of at most 64 bytes")]
    InvalidNymNodeSemver { provided: String },
    #[error("{provided} is not greater than the current version {current}")]
    NonIncreasingSemver { provided: String, current: String },

    #[error(transparent)]
    Arithmetic(#[from] ArithmeticError),
    #[error("the contract's state is inconsistent: {comment}")]
    InconsistentState { comment: String },

    #[error("only the vesting contract {vesting_contract} acts for accounts, not {received}")]
    ProxyIsNotVestingContract { received: Addr, vesting_contract: Addr },
    #[error("node {node_id} was bonded through the vesting contract {proxy}: send this there")]
    BondedThroughVesting { node_id: NodeId, proxy: Addr },
    #[error("node {node_id} was bonded by its owner: send this from the account itself")]
    NotBondedThroughVesting { node_id: NodeId },
    #[error("something could not be paid back for {owner} before: send 'withdraw_unpaid' to the mixnet contract first")]
    UnpaidBefore { owner: Addr },
    #[error(
        "the delegation to node {node_id} changes at the end of the epoch (epoch event {pending_event_id}): wait for it"
    )]
    PendingDelegationChange { node_id: NodeId, pending_event_id: EpochEventId },
    #[error("{owner} has delegated nothing to node {node_id} through the vesting contract")]
    NotAVestingDelegation { owner: Addr, node_id: NodeId },

    #[error("no multisig votes on nodes: the admin names one with 'update_multisig'")]
    NoMultisig,
    #[error("{sender} has no vote in the multisig: ask a member to propose this")]
    NoVoter { sender: Addr },
    #[error("only the multisig carries out a removal: a member begins the vote with 'propose_node_removal'")]
    NotTheMultisig,
    #[error(transparent)]
    Stale(#[from] StaleAction),
    #[error("a packet key is valid for at most {maximum} epochs, not {given}")]
    TooLongRotationInterval { given: u32, maximum: u32 },
}
