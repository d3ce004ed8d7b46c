//! Answers of the contract. Field names and order are the wire's; nothing may be added.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Binary, Coin, Decimal};
use nym_contracts_common::IdentityKey;

use crate::types::{
    BlockHeight, Delegation, DelegationKey, EpochEventId, EpochId, GatewayBond, HistoricalNymNodeVersionEntry,
    Interval, IntervalEventId, KeyRotationId, MixNodeBond, MixNodeDetails, NodeCostParams, NodeId, NodeRewarding,
    NymNodeBond, NymNodeDetails, PendingEpochEvent, PendingEpochEventData, PendingIntervalEvent,
    PendingIntervalEventData, PreassignedGatewayId, RewardedSetMetadata, Role, UnbondedMixNode, UnbondedNymNode,
};

/// The current release of the node software.
#[cw_serde]
pub struct CurrentNymNodeVersionResponse {
    /// The release.
    pub version: Option<HistoricalNymNodeVersionEntry>,
}

/// A page of releases of the node software.
#[cw_serde]
pub struct NymNodeVersionHistoryResponse {
    /// Releases, oldest first.
    pub history: Vec<HistoricalNymNodeVersionEntry>,
    /// Where the next page starts.
    pub start_next_after: Option<u32>,
}

/// The current interval and epoch.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct CurrentIntervalResponse {
    /// The interval and its current epoch.
    pub interval: Interval,
    /// Time of the block in seconds since the start of 1970.
    pub current_blocktime: u64,
    /// Whether the interval is over.
    pub is_current_interval_over: bool,
    /// Whether the epoch is over.
    pub is_current_epoch_over: bool,
}

/// A page of bonded nodes.
#[cw_serde]
pub struct PagedNymNodeBondsResponse {
    /// Nodes by ascending number.
    pub nodes: Vec<NymNodeBond>,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// A page of bonded nodes with stake and queued changes.
#[cw_serde]
pub struct PagedNymNodeDetailsResponse {
    /// Nodes by ascending number.
    pub nodes: Vec<NymNodeDetails>,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// A node that has left.
#[cw_serde]
pub struct UnbondedNodeResponse {
    /// The number that was asked for.
    pub node_id: NodeId,
    /// The node.
    pub details: Option<UnbondedNymNode>,
}

/// A page of nodes that have left.
#[cw_serde]
pub struct PagedUnbondedNymNodesResponse {
    /// Nodes by ascending number.
    pub nodes: Vec<UnbondedNymNode>,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// A node that an account can take over, with its pledge and rewards.
#[cw_serde]
pub struct NodeOffer {
    /// The node.
    pub node_id: NodeId,
    /// Who may accept it.
    pub to: Addr,
    /// When the offer expires, in Unix seconds.
    pub until: u64,
}

/// A page of offers.
#[cw_serde]
pub struct PagedNodeOffersResponse {
    /// The offers.
    pub offers: Vec<NodeOffer>,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// The node that an account owns.
#[cw_serde]
pub struct NodeOwnershipResponse {
    /// The account that was asked for.
    pub address: Addr,
    /// The node.
    pub details: Option<NymNodeDetails>,
}

/// A bonded node.
#[cw_serde]
pub struct NodeDetailsResponse {
    /// The number that was asked for.
    pub node_id: NodeId,
    /// The node.
    pub details: Option<NymNodeDetails>,
}

/// The bonded node with an identity.
#[cw_serde]
pub struct NodeDetailsByIdentityResponse {
    /// The identity that was asked for.
    pub identity_key: IdentityKey,
    /// The node.
    pub details: Option<NymNodeDetails>,
}

/// Stake and rewards of a node.
#[cw_serde]
pub struct NodeRewardingDetailsResponse {
    /// The number that was asked for.
    pub node_id: NodeId,
    /// Stake and rewards.
    pub rewarding_details: Option<NodeRewarding>,
}

/// How far a node's stake is from saturation.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct StakeSaturationResponse {
    /// The number that was asked for.
    pub node_id: NodeId,
    /// Share of the saturation point, at most 1.
    pub current_saturation: Option<Decimal>,
    /// Share of the saturation point, also above 1.
    pub uncapped_saturation: Option<Decimal>,
}

/// The nodes that have a role.
#[cw_serde]
pub struct EpochAssignmentResponse {
    /// The epoch that they have it in.
    pub epoch_id: EpochId,
    /// Their numbers.
    pub nodes: Vec<NodeId>,
}

/// The outline of a rewarded set.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct RolesMetadataResponse {
    /// The outline.
    pub metadata: RewardedSetMetadata,
}

/// A page of one node's delegations.
#[cw_serde]
pub struct PagedNodeDelegationsResponse {
    /// Delegations by ascending owner.
    pub delegations: Vec<Delegation>,
    /// Owner after which the next page starts.
    pub start_next_after: Option<String>,
}

/// A page of one account's delegations.
#[cw_serde]
pub struct PagedDelegatorDelegationsResponse {
    /// Delegations by ascending node.
    pub delegations: Vec<Delegation>,
    /// Where the next page starts.
    pub start_next_after: Option<DelegationKey>,
}

/// The delegation of one account to one node.
#[cw_serde]
pub struct NodeDelegationResponse {
    /// The delegation.
    pub delegation: Option<Delegation>,
    /// Old name of `node_still_bonded`.
    pub mixnode_still_bonded: bool,
    /// Whether the node is bonded and not leaving.
    pub node_still_bonded: bool,
}

/// A page of all delegations.
#[cw_serde]
pub struct PagedAllDelegationsResponse {
    /// Delegations by ascending node, then owner.
    pub delegations: Vec<Delegation>,
    /// Where the next page starts.
    pub start_next_after: Option<DelegationKey>,
}

/// The pending reward of an operator or delegator.
#[cw_serde]
#[derive(Default)]
pub struct PendingRewardResponse {
    /// What was put in.
    pub amount_staked: Option<Coin>,
    /// What a withdrawal would pay.
    pub amount_earned: Option<Coin>,
    /// The same before it is cut to whole base units.
    pub amount_earned_detailed: Option<Decimal>,
    /// Old name of `node_still_fully_bonded`.
    pub mixnode_still_fully_bonded: bool,
    /// Whether the node is bonded and not leaving.
    pub node_still_fully_bonded: bool,
}

/// The estimated reward of this epoch.
#[cw_serde]
#[derive(Default)]
pub struct EstimatedCurrentEpochRewardResponse {
    /// What was put in.
    pub original_stake: Option<Coin>,
    /// What it is worth with its rewards.
    pub current_stake_value: Option<Coin>,
    /// The same before it is cut to whole base units.
    pub current_stake_value_detailed_amount: Option<Decimal>,
    /// What this epoch would add.
    pub estimation: Option<Coin>,
    /// The same before it is cut to whole base units.
    pub detailed_estimation_amount: Option<Decimal>,
}

/// A page of requests that wait for the end of the epoch.
#[cw_serde]
pub struct PendingEpochEventsResponse {
    /// Seconds until they can be executed, 0 when they can.
    pub seconds_until_executable: i64,
    /// The requests in order.
    pub events: Vec<PendingEpochEvent>,
    /// Where the next page starts.
    pub start_next_after: Option<u32>,
}

/// A page of requests that wait for the end of the interval.
#[cw_serde]
pub struct PendingIntervalEventsResponse {
    /// Seconds until they can be executed, 0 when they can.
    pub seconds_until_executable: i64,
    /// The requests in order.
    pub events: Vec<PendingIntervalEvent>,
    /// Where the next page starts.
    pub start_next_after: Option<u32>,
}

/// One request that waits for the end of the epoch.
#[cw_serde]
pub struct PendingEpochEventResponse {
    /// The place in the queue that was asked for.
    pub event_id: EpochEventId,
    /// The request.
    pub event: Option<PendingEpochEventData>,
}

/// One request that waits for the end of the interval.
#[cw_serde]
pub struct PendingIntervalEventResponse {
    /// The place in the queue that was asked for.
    pub event_id: IntervalEventId,
    /// The request.
    pub event: Option<PendingIntervalEventData>,
}

/// Lengths of both queues.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct NumberOfPendingEventsResponse {
    /// Requests that wait for the end of the epoch.
    pub epoch_events: u32,
    /// Requests that wait for the end of the interval.
    pub interval_events: u32,
}

/// The current period of packet keys.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct KeyRotationIdResponse {
    /// Its number.
    pub rotation_id: KeyRotationId,
}

/// What the contract holds and has promised. Rewards are paid only from the part of `balance` above `owed`.
#[cw_serde]
pub struct SolvencyResponse {
    /// What the contract has.
    pub balance: Coin,
    /// What is left to be given as rewards.
    pub reward_pool: Coin,
    /// What belongs to others: stakes with their rewards, queued coins, payments that failed. Counted upwards: each
    /// payment forgoes a fraction of a base unit that stays in here.
    pub owed: Coin,
}

impl SolvencyResponse {
    /// Base units that rewards can be paid from.
    #[must_use]
    pub fn available(&self) -> u128 {
        self.balance.amount.saturating_sub(self.owed.amount).u128()
    }

    /// Base units missing to pay everything that is owed. Only code that did not limit rewards leaves a deficit.
    #[must_use]
    pub fn deficit(&self) -> u128 {
        self.owed.amount.saturating_sub(self.balance.amount).u128()
    }

    /// Base units missing to pay everything that is owed and the whole reward pool.
    #[must_use]
    pub fn shortfall(&self) -> u128 {
        match self.reward_pool.amount.u128().saturating_sub(self.available()) {
            // The pool and the debt are both rounded up, so a fully funded contract can appear one unit short.
            0 | 1 => self.deficit(),
            unfunded => unfunded.saturating_add(self.deficit()),
        }
    }
}

/// What could not be paid when it was due.
#[cw_serde]
pub struct UnpaidResponse {
    /// The account that it belongs to.
    pub owner: Addr,
    /// The coins; none when there is nothing.
    pub amounts: Vec<Coin>,
}

/// A page of payments that failed.
#[cw_serde]
pub struct PagedUnpaidResponse {
    /// What is kept, by ascending account.
    pub payments: Vec<UnpaidResponse>,
    /// Where the next page starts.
    pub start_next_after: Option<String>,
}

/// A page of mixnodes.
#[cw_serde]
pub struct PagedMixnodeBondsResponse {
    /// The mixnodes.
    pub nodes: Vec<MixNodeBond>,
    /// Page size.
    pub per_page: usize,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// A page of mixnodes with stake.
#[cw_serde]
pub struct PagedMixnodesDetailsResponse {
    /// The mixnodes.
    pub nodes: Vec<MixNodeDetails>,
    /// Page size.
    pub per_page: usize,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// A page of mixnodes that have left.
#[cw_serde]
pub struct PagedUnbondedMixnodesResponse {
    /// The mixnodes.
    pub nodes: Vec<(NodeId, UnbondedMixNode)>,
    /// Page size.
    pub per_page: usize,
    /// Where the next page starts.
    pub start_next_after: Option<NodeId>,
}

/// The mixnode that an account owns.
#[cw_serde]
pub struct MixOwnershipResponse {
    /// The account that was asked for.
    pub address: Addr,
    /// The mixnode.
    pub mixnode_details: Option<MixNodeDetails>,
}

/// A mixnode.
#[cw_serde]
pub struct MixnodeDetailsResponse {
    /// The number that was asked for.
    pub mix_id: NodeId,
    /// The mixnode.
    pub mixnode_details: Option<MixNodeDetails>,
}

/// The mixnode with an identity.
#[cw_serde]
pub struct MixnodeDetailsByIdentityResponse {
    /// The identity that was asked for.
    pub identity_key: IdentityKey,
    /// The mixnode.
    pub mixnode_details: Option<MixNodeDetails>,
}

/// Stake and rewards of a node under the old name.
#[cw_serde]
pub struct MixnodeRewardingDetailsResponse {
    /// The number that was asked for.
    pub mix_id: NodeId,
    /// Stake and rewards.
    pub rewarding_details: Option<NodeRewarding>,
}

/// How far a node's stake is from saturation, under the old name.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct MixStakeSaturationResponse {
    /// The number that was asked for.
    pub mix_id: NodeId,
    /// Share of the saturation point, at most 1.
    pub current_saturation: Option<Decimal>,
    /// Share of the saturation point, also above 1.
    pub uncapped_saturation: Option<Decimal>,
}

/// A mixnode that has left.
#[cw_serde]
pub struct UnbondedMixnodeResponse {
    /// The number that was asked for.
    pub mix_id: NodeId,
    /// The mixnode.
    pub unbonded_info: Option<UnbondedMixNode>,
}

/// A page of gateways.
#[cw_serde]
pub struct PagedGatewayResponse {
    /// The gateways.
    pub nodes: Vec<GatewayBond>,
    /// Page size.
    pub per_page: usize,
    /// Where the next page starts.
    pub start_next_after: Option<IdentityKey>,
}

/// The gateway with an identity.
#[cw_serde]
pub struct GatewayBondResponse {
    /// The identity that was asked for.
    pub identity: IdentityKey,
    /// The gateway.
    pub gateway: Option<GatewayBond>,
}

/// The gateway that an account owns.
#[cw_serde]
pub struct GatewayOwnershipResponse {
    /// The account that was asked for.
    pub address: Addr,
    /// The gateway.
    pub gateway: Option<GatewayBond>,
}

/// A page of numbers that gateways will have as nym-nodes.
#[cw_serde]
pub struct PreassignedGatewayIdsResponse {
    /// Identities and numbers.
    pub ids: Vec<PreassignedGatewayId>,
    /// Where the next page starts.
    pub start_next_after: Option<IdentityKey>,
}

/// A node's role.
#[cw_serde]
pub struct NodeRoleResponse {
    /// The epoch, counted since the contract began.
    pub epoch_id: EpochId,
    /// Null outside the rewarded set.
    pub role: Option<Role>,
}

/// What a node would earn in an epoch, in base units.
#[cw_serde]
#[derive(Default)]
pub struct EstimatedNodeRewardResponse {
    /// For its operator.
    pub operator: Decimal,
    /// For its delegators together.
    pub delegates: Decimal,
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

/// A delegation with what it has earned.
#[cw_serde]
pub struct DelegationReward {
    /// The contract's record.
    pub delegation: Delegation,
    /// What a payout would pay.
    pub amount_earned: Option<Coin>,
    /// False if the node has left or is leaving.
    pub node_still_fully_bonded: bool,
}

/// A page of an account's delegations with their rewards.
#[cw_serde]
pub struct DelegatorRewardsResponse {
    /// By ascending node.
    pub rewards: Vec<DelegationReward>,
    /// Where the next page begins; absent if this page is not full.
    pub start_next_after: Option<DelegationKey>,
}

/// A bonded node, and what it charges from the next interval on.
#[cw_serde]
pub struct NodeWithQueuedCosts {
    /// The contract's records.
    pub details: NymNodeDetails,
    /// Absent if no change is queued.
    pub queued_costs: Option<NodeCostParams>,
}
