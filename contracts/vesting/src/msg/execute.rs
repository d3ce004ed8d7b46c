//! Messages that change the contract.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::Coin;
use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::msg::{LegacyGatewayConfig, LegacyMixNodeConfig};
use nym_mixnet_contract::types::{Gateway, MixNode, NodeCostParams, NodeId, NymNode};

use crate::types::{PledgeCap, VestingSpecification};

/// What a new contract starts with. Its sender is the admin.
#[cw_serde]
pub struct InstantiateMsg {
    /// The mixnet contract.
    pub mixnet_contract_address: String,
    /// The coins that vest, which are those that the mixnet contract takes.
    pub mix_denom: String,
}

/// A migration changes the code only.
#[cw_serde]
#[derive(Default)]
pub struct MigrateMsg {}

/// Messages that change the contract.
///
/// Unless said otherwise the sender owns an account, and an `amount` that is staked comes from its balance there: no coins
/// are sent along. What is staked comes back to the balance.
#[cw_serde]
pub enum ExecuteMsg {
    /// Make an account of the attached coin. Admin only.
    CreateAccount {
        /// Who owns it.
        owner_address: String,
        /// Who may delegate for the owner.
        staking_address: Option<String>,
        /// The schedule; what is absent is usual.
        vesting_spec: Option<VestingSpecification>,
        /// How much may be staked; a tenth when absent.
        cap: Option<PledgeCap>,
    },
    /// Change how much of an account may be staked. Admin only.
    UpdateLockedPledgeCap {
        /// The account's owner.
        address: String,
        /// The new cap. What is staked already stays.
        cap: PledgeCap,
    },
    /// Name the mixnet contract. Admin only. Refused once there are accounts and a contract is named.
    UpdateMixnetAddress {
        /// Its address.
        address: String,
    },
    /// Ask an account to become the admin; nothing changes until it accepts. Replaces an earlier offer. Admin only. Not in the
    /// reference, as the one below.
    OfferAdmin {
        /// Who is asked; nobody any more when absent.
        admin: Option<String>,
    },
    /// Become the admin. Only who was asked.
    AcceptAdmin {},

    /// Pay coins to the owner that are not locked.
    WithdrawVestedCoins {
        /// How much.
        amount: Coin,
    },
    /// Give the account to somebody who has none. Nothing may be staked.
    TransferOwnership {
        /// The new owner.
        to_address: String,
    },
    /// Change who may delegate for the owner.
    UpdateStakingAddress {
        /// The new address; nobody when absent.
        to_address: Option<String>,
    },

    /// Delegate.
    DelegateToMixnode {
        /// The node.
        mix_id: NodeId,
        /// How much.
        amount: Coin,
        /// The owner, where its staking address sends this.
        on_behalf_of: Option<String>,
    },
    /// Take back all of a delegation.
    UndelegateFromMixnode {
        /// The node.
        mix_id: NodeId,
        /// The owner, where its staking address sends this.
        on_behalf_of: Option<String>,
    },
    /// Bond a node. Not in the reference, whose nodes are mixnodes and gateways.
    BondNymNode {
        /// The node.
        node: NymNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the bonding payload, with the owner as sender.
        owner_signature: MessageSignature,
        /// The pledge.
        amount: Coin,
    },
    /// Bond a node in the old form of mixnodes.
    BondMixnode {
        /// The mixnode.
        mix_node: MixNode,
        /// What its operator keeps.
        cost_params: NodeCostParams,
        /// The node's signature over the mixnode payload, with the owner as sender.
        owner_signature: MessageSignature,
        /// The pledge.
        amount: Coin,
    },
    /// Add to the pledge.
    PledgeMore {
        /// How much.
        amount: Coin,
    },
    /// Take from the pledge.
    DecreasePledge {
        /// How much.
        amount: Coin,
    },
    /// Let the node leave.
    UnbondMixnode {},
    /// Bond a node in the old form of gateways.
    BondGateway {
        /// The gateway.
        gateway: Gateway,
        /// The node's signature over the gateway payload, with the owner as sender.
        owner_signature: MessageSignature,
        /// The pledge.
        amount: Coin,
    },
    /// Let the node leave.
    UnbondGateway {},
    /// Change how the node is reached.
    UpdateMixnodeConfig {
        /// What of it is still used: `host`, `http_api_port`.
        new_config: LegacyMixNodeConfig,
    },
    /// Change the node's host.
    UpdateGatewayConfig {
        /// What of it is still used: `host`.
        new_config: LegacyGatewayConfig,
    },
    /// Change what the operator keeps.
    UpdateMixnodeCostParams {
        /// What it keeps from then on.
        new_costs: NodeCostParams,
    },
    /// Have the operator's rewards paid to the account.
    ClaimOperatorReward {},
    /// Have a delegator's rewards paid to the account.
    ClaimDelegatorReward {
        /// The node.
        mix_id: NodeId,
    },

    /// Rewards came. Only the mixnet contract, as all below; our own sends the coins along.
    TrackReward {
        /// How much.
        amount: Coin,
        /// The owner.
        address: String,
    },
    /// A delegation came back with its rewards, or coins that could not be delegated.
    TrackUndelegation {
        /// The owner.
        owner: String,
        /// The node.
        mix_id: NodeId,
        /// How much.
        amount: Coin,
    },
    /// A pledge came back with its rewards.
    TrackUnbondMixnode {
        /// The owner.
        owner: String,
        /// How much.
        amount: Coin,
    },
    /// A part of a pledge came back.
    TrackDecreasePledge {
        /// The owner.
        owner: String,
        /// How much.
        amount: Coin,
    },
    /// A pledge came back, under the name that gateways had.
    TrackUnbondGateway {
        /// The owner.
        owner: String,
        /// How much.
        amount: Coin,
    },
    /// A pledge is the owner's own now.
    TrackMigratedMixnode {
        /// The owner.
        owner: String,
    },
    /// A delegation is the owner's own now.
    TrackMigratedDelegation {
        /// The owner.
        owner: String,
        /// The node.
        mix_id: NodeId,
    },
}
