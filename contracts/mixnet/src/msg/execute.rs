//! Messages that change the contract.

use std::time::Duration;

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Binary, Coin, HexBinary, Timestamp, Uint128};
use nym_contracts_common::{IdentityKey, MessageSignature};

use crate::types::{
    ActiveSetUpdate, ContractStateParamsUpdate, EpochEventId, EpochId, Gateway, InitialRewardingParams,
    IntervalRewardingParamsUpdate, MixNode, NodeConfigUpdate, NodeCostParams, NodeId, NodeRewardingParameters, NymNode,
    OperatingCostRange, OutdatedVersionWeights, ProfitMarginRange, QueuedRequest, Rewarders, RoleAssignment,
    VersionScoreFormulaParams,
};

/// What a new contract starts with (`docs/protocol/mixnet-contract.md` §2.1).
#[cw_serde]
pub struct InstantiateMsg {
    /// Account that advances epochs and reports performance.
    pub rewarding_validator_address: String,
    /// Address of the vesting contract; any valid address will do.
    pub vesting_contract_address: String,
    /// Address of the contract of node families; none when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_families_contract_address: Option<String>,
    /// Denomination of pledges, delegations and rewards.
    pub rewarding_denom: String,
    /// Epochs of an interval, at least one.
    pub epochs_in_interval: u32,
    /// Length of an epoch, a whole number of seconds.
    pub epoch_duration: Duration,
    /// Parameters of rewarding.
    pub initial_rewarding_params: InitialRewardingParams,
    /// Version of the node software that is current.
    pub current_nym_node_version: String,
    /// What each step of a version component costs.
    #[serde(default)]
    pub version_score_weights: OutdatedVersionWeights,
    /// How that cost becomes a score.
    #[serde(default)]
    pub version_score_params: VersionScoreFormulaParams,
    /// Allowed profit margins.
    #[serde(default)]
    pub profit_margin: ProfitMarginRange,
    /// Allowed operating costs of an interval, in base units.
    #[serde(default)]
    pub interval_operating_cost: OperatingCostRange,
    /// Epochs for which a packet key is valid: 24 when absent, at least 3.
    #[serde(default)]
    pub key_validity_in_epochs: Option<u32>,
    /// The multisig whose members may vote nodes out; none when absent. Not in the reference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub multisig_address: Option<String>,
}

/// What a migration changes besides the code (`docs/protocol/mixnet-contract.md` §2.2).
#[cw_serde]
#[derive(Default)]
pub struct MigrateMsg {
    /// `false` starts key rotation anew at the current epoch, with the validity that keys have. Absent means `true` here: a rotation
    /// that jumps back to 0 separates nodes from clients, so nobody gets it without asking.
    #[serde(default)]
    pub unsafe_skip_state_updates: Option<bool>,
    /// The new address of the vesting contract.
    #[serde(default)]
    pub vesting_contract_address: Option<String>,
    /// The new address of the contract of node families.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_families_contract_address: Option<String>,
    /// Epochs for which a packet key is valid from now on, at least 3. Rotation starts anew then, also when
    /// `unsafe_skip_state_updates` is not `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_validity_in_epochs: Option<u32>,
}

/// Messages that change the contract (`docs/protocol/mixnet-contract.md` §3, §5.2).
///
/// Unless said otherwise the sender acts for the node that it owns, and requests that wait for the
/// end of an epoch or interval are taken only while an epoch is in progress.
#[cw_serde]
#[serde(remote = "ExecuteMsg")]
pub enum ExecuteMsg {
    /// Bond a node with the attached coin as the pledge.
    BondNymNode {
        /// The node.
        node: NymNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the bonding payload (§7).
        owner_signature: MessageSignature,
    },
    /// Leave at the end of the epoch.
    UnbondNymNode {},
    /// Change how the node is reached, at once.
    UpdateNodeConfig {
        /// The changes.
        update: NodeConfigUpdate,
    },
    /// Add the attached coin to the pledge at the end of the epoch.
    PledgeMore {},
    /// Take from the pledge at the end of the epoch.
    DecreasePledge {
        /// What is taken.
        decrease_by: Coin,
    },
    /// Change what the operator keeps, at the end of the interval.
    #[serde(alias = "update_mixnode_cost_params", alias = "UpdateMixnodeCostParams")]
    UpdateCostParams {
        /// What it keeps from then on.
        new_costs: NodeCostParams,
    },
    /// Pay out the operator's rewards.
    WithdrawOperatorReward {},
    /// Delegate the attached coin at the end of the epoch.
    #[serde(alias = "delegate_to_mixnode", alias = "DelegateToMixnode")]
    Delegate {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
    },
    /// Take back all of a delegation at the end of the epoch.
    #[serde(alias = "undelegate_from_mixnode", alias = "UndelegateFromMixnode")]
    Undelegate {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
    },
    /// Pay out a delegator's rewards.
    WithdrawDelegatorReward {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
    },

    /// Begin the transition to the next epoch. Rewarding validator only.
    BeginEpochTransition {},
    /// Reward one node; numbers strictly ascend. Only who began the transition.
    RewardNode {
        /// The node.
        #[serde(alias = "mix_id")]
        node_id: NodeId,
        /// Its performance and share of the work.
        params: NodeRewardingParameters,
    },
    /// Execute queued requests. Only who began the transition.
    ReconcileEpochEvents {
        /// The most requests to execute; all when absent.
        limit: Option<u32>,
    },
    /// Assign the nodes of one role for the next epoch; the last role begins that epoch.
    /// Only who began the transition.
    AssignRoles {
        /// The role and its nodes.
        assignment: RoleAssignment,
    },
    /// Begin the transition, or take it over. Only a rewarder whose turn has come. Not in the reference.
    TakeEpochTransition {
        /// The epoch that ends, counted since the contract began.
        epoch: EpochId,
        /// SHA-256 of the epoch sheet that the sender will go by, in hex.
        sheet: String,
    },
    /// Say who turns the epochs. Admin only. Not in the reference.
    UpdateRewarders(Rewarders),
    /// Say whose members may vote nodes out. Admin only. Not in the reference, as the three below.
    UpdateMultisig {
        /// The multisig, which has to take proposals from this contract; nobody votes any more when absent.
        address: Option<String>,
    },
    /// Begin a vote on removing a node. Voting members of the multisig only.
    ProposeNodeRemoval {
        /// The node.
        node_id: NodeId,
        /// What the voters read, in at most 1000 bytes.
        reason: String,
    },
    /// Let a node leave at the end of the epoch, as was voted. Multisig only.
    CarryOutNodeRemoval {
        /// The node.
        node_id: NodeId,
        /// Until when it is taken.
        until: Timestamp,
    },
    /// Change how long packet keys are valid, from the next rotation on. Admin only.
    UpdateKeyValidity {
        /// 3 to 720.
        epochs: u32,
    },

    /// Pay what could not be paid when it was due. Anybody may ask for it: contracts that own something may know no such
    /// message. Not in the reference, as the eight below.
    WithdrawUnpaid {
        /// Who is paid; the sender when absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<String>,
    },
    /// Give delegators of a node that has left their stake back. Anybody may ask for it.
    ReturnDelegations {
        /// The node.
        node_id: NodeId,
        /// How many get theirs: 30 when absent, at most 100.
        limit: Option<u32>,
    },
    /// Take a request back that waits; coins come back at once.
    CancelRequest {
        /// Which one.
        request: QueuedRequest,
    },
    /// Offer the node to an account for seven days; nothing changes until it accepts. Replaces an earlier offer.
    OfferNode {
        /// Who is asked; nobody any more when absent.
        to: Option<String>,
    },
    /// Become the owner of a node, its pledge and its rewards. Only who was asked, and has no node.
    AcceptNode {
        /// The node.
        node_id: NodeId,
    },
    /// Give the node another identity.
    UpdateIdentityKey {
        /// The new one.
        identity_key: IdentityKey,
        /// Its signature over the payload that would bond the node now: present pledge, host, port and costs (§7).
        owner_signature: MessageSignature,
    },
    /// Become the admin. Only who was asked.
    AcceptAdmin {},
    /// Ask an account to become the admin; nothing changes until it accepts. Replaces an earlier offer. Admin only, as all
    /// below.
    OfferAdmin {
        /// Who is asked; nobody any more when absent.
        admin: Option<String>,
    },
    /// Let a node leave at the end of the epoch, as if its operator had asked for it.
    RemoveNymNode {
        /// The node.
        node_id: NodeId,
    },

    /// Hand over administration at once: a wrong address is final, see [`ExecuteMsg::OfferAdmin`].
    UpdateAdmin {
        /// The new admin.
        admin: String,
    },
    /// Change the rewarding validator; a transition in progress stays with who began it.
    UpdateRewardingValidatorAddress {
        /// The new account.
        address: String,
    },
    /// Change settings.
    UpdateContractStateParams {
        /// The changes.
        update: ContractStateParamsUpdate,
    },
    /// Announce a release of the node software.
    UpdateCurrentNymNodeSemver {
        /// Its version, greater than the current one.
        current_version: String,
    },
    /// Divide the rewarded set anew between active and standby nodes.
    UpdateActiveSetDistribution {
        /// The new split.
        update: ActiveSetUpdate,
        /// Do it at once rather than at the end of the epoch.
        force_immediately: bool,
    },
    /// Change the parameters of rewarding.
    UpdateRewardingParams {
        /// The changes.
        updated_params: IntervalRewardingParamsUpdate,
        /// Do it at once rather than at the end of the interval.
        force_immediately: bool,
    },
    /// Change the length of intervals and epochs.
    UpdateIntervalConfig {
        /// Epochs of an interval.
        epochs_in_interval: u32,
        /// Seconds of an epoch.
        epoch_duration_secs: u64,
        /// Do it at once rather than at the end of the interval.
        force_immediately: bool,
    },

    /// Old form of bonding: the mixnode becomes a nym-node (§5.2).
    BondMixnode {
        /// The mixnode.
        mix_node: MixNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the mixnode payload (§7.3).
        owner_signature: MessageSignature,
    },
    /// Old form of bonding: the gateway becomes a nym-node (§5.2).
    BondGateway {
        /// The gateway.
        gateway: Gateway,
        /// The node's signature over the gateway payload (§7.3).
        owner_signature: MessageSignature,
    },
    /// There are no mixnodes: always an error.
    UnbondMixnode {},
    /// There are no mixnodes: always an error.
    UpdateMixnodeConfig {
        /// Not looked at.
        new_config: LegacyMixNodeConfig,
    },
    /// There are no mixnodes: always an error.
    MigrateMixnode {},
    /// There are no gateways: always an error.
    UnbondGateway {},
    /// There are no gateways: always an error.
    UpdateGatewayConfig {
        /// Not looked at.
        new_config: LegacyGatewayConfig,
    },
    /// There are no gateways: always an error.
    MigrateGateway {
        /// Not looked at.
        cost_params: Option<NodeCostParams>,
    },
    /// Make a node that was bonded through the vesting contract one's own. That contract refuses while the pledge is locked.
    MigrateVestedMixNode {},
    /// Make a delegation through the vesting contract one's own. That contract refuses while the stake is locked.
    MigrateVestedDelegation {
        /// The node.
        mix_id: NodeId,
    },
    /// As [`ExecuteMsg::MigrateVestedMixNode`], for an account. Admin only, as the two below.
    AdminMigrateVestedMixNode(OnBehalf),
    /// As [`ExecuteMsg::MigrateVestedDelegation`], for an account.
    AdminMigrateVestedDelegation(VestedDelegation),
    /// The same for many: all or none.
    AdminBatchMigrateVestedDelegations {
        /// The delegations.
        entries: Vec<VestedDelegation>,
    },

    /// Bond a node for an account. Only the vesting contract, as all below; each is what the message without `on_behalf`
    /// does for its sender. Not in the reference.
    BondNymNodeOnBehalf {
        /// The node.
        node: NymNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the bonding payload, with the account as sender.
        owner_signature: MessageSignature,
        /// The account.
        owner: String,
    },
    /// Bond a node in the old form of mixnodes.
    BondMixnodeOnBehalf {
        /// The mixnode.
        mix_node: MixNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the mixnode payload, with the account as sender.
        owner_signature: MessageSignature,
        /// The account.
        owner: String,
    },
    /// Add the attached coin to the pledge.
    PledgeMoreOnBehalf(OnBehalf),
    /// Take from the pledge.
    DecreasePledgeOnBehalf {
        /// The account.
        owner: String,
        /// What is taken.
        decrease_by: Coin,
    },
    /// Leave at the end of the epoch.
    UnbondMixnodeOnBehalf(OnBehalf),
    /// Change what the operator keeps.
    UpdateMixnodeCostParamsOnBehalf {
        /// What it keeps from then on.
        new_costs: NodeCostParams,
        /// The account.
        owner: String,
    },
    /// Change how the node is reached: its host, and the port of its HTTP interface.
    UpdateMixnodeConfigOnBehalf {
        /// What of it is still used: `host`, `http_api_port`.
        new_config: LegacyMixNodeConfig,
        /// The account.
        owner: String,
    },
    /// Bond a node in the old form of gateways.
    BondGatewayOnBehalf {
        /// The gateway.
        gateway: Gateway,
        /// The account.
        owner: String,
        /// The node's signature over the gateway payload, with the account as sender.
        owner_signature: MessageSignature,
    },
    /// Leave at the end of the epoch.
    UnbondGatewayOnBehalf(OnBehalf),
    /// Change the node's host.
    UpdateGatewayConfigOnBehalf {
        /// What of it is still used: `host`.
        new_config: LegacyGatewayConfig,
        /// The account.
        owner: String,
    },
    /// Delegate the attached coin.
    DelegateToMixnodeOnBehalf(DelegatorOnBehalf),
    /// Take back all of a delegation.
    UndelegateFromMixnodeOnBehalf(DelegatorOnBehalf),
    /// Pay out the operator's rewards.
    WithdrawOperatorRewardOnBehalf(OnBehalf),
    /// Pay out a delegator's rewards.
    WithdrawDelegatorRewardOnBehalf {
        /// The node.
        mix_id: NodeId,
        /// The account.
        owner: String,
    },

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

/// Whom the vesting contract acts for. One type for many messages, whose code would not fit into a contract otherwise.
#[cw_serde]
pub struct OnBehalf {
    /// The account.
    pub owner: String,
}

/// Whom the vesting contract delegates for.
#[cw_serde]
pub struct DelegatorOnBehalf {
    /// The node.
    pub mix_id: NodeId,
    /// The account.
    pub delegate: String,
}

/// A delegation through the vesting contract.
#[cw_serde]
pub struct VestedDelegation {
    /// The node.
    pub mix_id: NodeId,
    /// The account.
    pub owner: String,
}

/// How a mixnode was reached.
#[cw_serde]
pub struct LegacyMixNodeConfig {
    /// Host name or address.
    pub host: String,
    /// Port for packets.
    pub mix_port: u16,
    /// Port for latency measurement.
    pub verloc_port: u16,
    /// Port of the HTTP interface.
    pub http_api_port: u16,
    /// Version of its software.
    pub version: String,
}

/// How a gateway was reached.
#[cw_serde]
pub struct LegacyGatewayConfig {
    /// Host name or address.
    pub host: String,
    /// Port for packets.
    pub mix_port: u16,
    /// Port for clients.
    pub clients_port: u16,
    /// Where it stands.
    pub location: String,
    /// Version of its software.
    pub version: String,
}
