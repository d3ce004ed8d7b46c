//! Questions with one answer.

use cosmwasm_std::{Coin, Decimal};
use nym_contracts_common::{ContractBuildInformation, Percent};
use nym_mixnet_contract::msg::{
    CurrentIntervalResponse, CurrentNymNodeVersionResponse, EpochAssignmentResponse,
    EstimatedCurrentEpochRewardResponse, EstimatedNodeRewardResponse, KeyRotationIdResponse, NodeDelegationResponse,
    NodeDetailsByIdentityResponse, NodeDetailsResponse, NodeOwnershipResponse, NodeRewardingDetailsResponse,
    NodeRoleResponse, NumberOfPendingEventsResponse, PendingEpochEventResponse, PendingIntervalEventResponse,
    PendingRewardResponse, QueryMsg, RolesMetadataResponse, SolvencyResponse, StakeSaturationResponse,
    UnbondedNodeResponse, UnpaidResponse,
};
use nym_mixnet_contract::types::{
    ContractState, ContractStateParams, Delegation, EpochEventId, EpochStatus, HistoricalNymNodeVersionEntry,
    IntervalEventId, KeyRotationState, KeyValidity, NodeId, NodeRewarding, Nonce, NymNodeDetails,
    PendingEpochEventData, PendingIntervalEventData, RewardingParams, Role, Totals, UnbondedNymNode,
};
use serde::{Deserialize, Serialize};

use super::Mixnet;
use crate::contract::AdminAnswer;
use crate::{AccountId, ClientError, Ledger, parse_address};

/// Name and version of a contract, as migrations compare them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContractVersion {
    /// Name of the contract's crate.
    pub contract: String,
    /// Its version.
    pub version: String,
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// Who was asked to become the admin and has not accepted yet.
    pub async fn offered_admin(&self) -> Result<Option<String>, ClientError> {
        Ok(self.ask::<AdminAnswer>(&QueryMsg::GetOfferedAdmin {}).await?.admin)
    }

    /// Whether the contract can pay what it owes.
    pub async fn solvency(&self) -> Result<SolvencyResponse, ClientError> {
        self.ask(&QueryMsg::GetSolvency {}).await
    }

    /// What could not be paid to an account when it was due, and waits for it.
    pub async fn unpaid(&self, account: &AccountId) -> Result<Vec<Coin>, ClientError> {
        Ok(self.ask::<UnpaidResponse>(&QueryMsg::GetUnpaid { address: account.to_string() }).await?.amounts)
    }

    /// Where the running code came from.
    pub async fn build_information(&self) -> Result<ContractBuildInformation, ClientError> {
        self.ask(&QueryMsg::GetContractVersion {}).await
    }

    /// Name and version that migrations compare.
    pub async fn contract_version(&self) -> Result<ContractVersion, ClientError> {
        self.ask(&QueryMsg::GetCW2ContractVersion {}).await
    }

    /// The rewarding validator: the account that advances epochs.
    pub async fn rewarding_validator(&self) -> Result<AccountId, ClientError> {
        let address: String = self.ask(&QueryMsg::GetRewardingValidatorAddress {}).await?;
        parse_address(&address, self.ledger().prefix())
    }

    /// Settings.
    pub async fn state_params(&self) -> Result<ContractStateParams, ClientError> {
        self.ask(&QueryMsg::GetStateParams {}).await
    }

    /// Accounts and settings.
    pub async fn state(&self) -> Result<ContractState, ClientError> {
        self.ask(&QueryMsg::GetState {}).await
    }

    /// The current release of the node software.
    pub async fn current_node_version(&self) -> Result<Option<HistoricalNymNodeVersionEntry>, ClientError> {
        Ok(self.ask::<CurrentNymNodeVersionResponse>(&QueryMsg::GetCurrentNymNodeVersion {}).await?.version)
    }

    /// Parameters of rewarding.
    pub async fn rewarding_params(&self) -> Result<RewardingParams, ClientError> {
        self.ask(&QueryMsg::GetRewardingParams {}).await
    }

    /// The state of the epoch.
    pub async fn epoch_status(&self) -> Result<EpochStatus, ClientError> {
        self.ask(&QueryMsg::GetEpochStatus {}).await
    }

    /// The current interval and epoch.
    pub async fn current_interval(&self) -> Result<CurrentIntervalResponse, ClientError> {
        self.ask(&QueryMsg::GetCurrentIntervalDetails {}).await
    }

    /// A bonded node.
    pub async fn node(&self, node_id: NodeId) -> Result<Option<NymNodeDetails>, ClientError> {
        Ok(self.ask::<NodeDetailsResponse>(&QueryMsg::GetNymNodeDetails { node_id }).await?.details)
    }

    /// The bonded node with this identity.
    pub async fn node_by_identity(&self, identity: &str) -> Result<Option<NymNodeDetails>, ClientError> {
        let question = QueryMsg::GetNymNodeDetailsByIdentityKey { node_identity: identity.into() };
        Ok(self.ask::<NodeDetailsByIdentityResponse>(&question).await?.details)
    }

    /// The node that an account owns.
    pub async fn owned_node(&self, owner: &AccountId) -> Result<Option<NymNodeDetails>, ClientError> {
        let question = QueryMsg::GetOwnedNymNode { address: owner.to_string() };
        Ok(self.ask::<NodeOwnershipResponse>(&question).await?.details)
    }

    /// A node that has left.
    pub async fn unbonded_node(&self, node_id: NodeId) -> Result<Option<UnbondedNymNode>, ClientError> {
        Ok(self.ask::<UnbondedNodeResponse>(&QueryMsg::GetUnbondedNymNode { node_id }).await?.details)
    }

    /// Stake and rewards of a node, also of one that left delegations behind.
    pub async fn node_rewarding(&self, node_id: NodeId) -> Result<Option<NodeRewarding>, ClientError> {
        let question = QueryMsg::GetNodeRewardingDetails { node_id };
        Ok(self.ask::<NodeRewardingDetailsResponse>(&question).await?.rewarding_details)
    }

    /// How far a node's stake is from saturation.
    pub async fn stake_saturation(&self, node_id: NodeId) -> Result<StakeSaturationResponse, ClientError> {
        self.ask(&QueryMsg::GetNodeStakeSaturation { node_id }).await
    }

    /// The nodes that have a role in this epoch.
    pub async fn role_assignment(&self, role: Role) -> Result<EpochAssignmentResponse, ClientError> {
        self.ask(&QueryMsg::GetRoleAssignment { role }).await
    }

    /// The outline of this epoch's rewarded set.
    pub async fn rewarded_set_metadata(&self) -> Result<RolesMetadataResponse, ClientError> {
        self.ask(&QueryMsg::GetRewardedSetMetadata {}).await
    }

    /// The delegation of one account to one node.
    pub async fn delegation(
        &self,
        node_id: NodeId,
        delegator: &AccountId,
    ) -> Result<NodeDelegationResponse, ClientError> {
        self.ask(&QueryMsg::GetDelegationDetails { node_id, delegator: delegator.to_string(), proxy: None }).await
    }

    /// What an operator could withdraw.
    pub async fn pending_operator_reward(&self, operator: &AccountId) -> Result<PendingRewardResponse, ClientError> {
        self.ask(&QueryMsg::GetPendingOperatorReward { address: operator.to_string() }).await
    }

    /// What the operator of a node could withdraw.
    pub async fn pending_node_operator_reward(&self, node_id: NodeId) -> Result<PendingRewardResponse, ClientError> {
        self.ask(&QueryMsg::GetPendingNodeOperatorReward { node_id }).await
    }

    /// What a delegator could withdraw.
    pub async fn pending_delegator_reward(
        &self,
        delegator: &AccountId,
        node_id: NodeId,
    ) -> Result<PendingRewardResponse, ClientError> {
        let address = delegator.to_string();
        self.ask(&QueryMsg::GetPendingDelegatorReward { address, node_id, proxy: None }).await
    }

    /// What a payout of a delegation would pay, to its owner or to the vesting contract that has made it.
    pub async fn pending_reward_of(&self, delegation: &Delegation) -> Result<PendingRewardResponse, ClientError> {
        let (address, proxy) = (delegation.owner.to_string(), delegation.proxy.as_ref().map(ToString::to_string));
        self.ask(&QueryMsg::GetPendingDelegatorReward { address, node_id: delegation.node_id, proxy }).await
    }

    /// What an operator would earn in this epoch with this performance, and this share of the work or else the one
    /// of the node's role.
    pub async fn estimated_operator_reward(
        &self,
        node_id: NodeId,
        estimated_performance: Percent,
        estimated_work: Option<Decimal>,
    ) -> Result<EstimatedCurrentEpochRewardResponse, ClientError> {
        self.ask(&QueryMsg::GetEstimatedCurrentEpochOperatorReward { node_id, estimated_performance, estimated_work })
            .await
    }

    /// What a delegator would earn in this epoch, as [`Mixnet::estimated_operator_reward`].
    pub async fn estimated_delegator_reward(
        &self,
        delegator: &AccountId,
        node_id: NodeId,
        estimated_performance: Percent,
        estimated_work: Option<Decimal>,
    ) -> Result<EstimatedCurrentEpochRewardResponse, ClientError> {
        let address = delegator.to_string();
        let question = QueryMsg::GetEstimatedCurrentEpochDelegatorReward {
            address,
            node_id,
            estimated_performance,
            estimated_work,
        };
        self.ask(&question).await
    }

    /// One request that waits for the end of the epoch.
    pub async fn pending_epoch_event(
        &self,
        event_id: EpochEventId,
    ) -> Result<Option<PendingEpochEventData>, ClientError> {
        Ok(self.ask::<PendingEpochEventResponse>(&QueryMsg::GetPendingEpochEvent { event_id }).await?.event)
    }

    /// One request that waits for the end of the interval.
    pub async fn pending_interval_event(
        &self,
        event_id: IntervalEventId,
    ) -> Result<Option<PendingIntervalEventData>, ClientError> {
        Ok(self.ask::<PendingIntervalEventResponse>(&QueryMsg::GetPendingIntervalEvent { event_id }).await?.event)
    }

    /// Lengths of both queues of requests.
    pub async fn number_of_pending_events(&self) -> Result<NumberOfPendingEventsResponse, ClientError> {
        self.ask(&QueryMsg::GetNumberOfPendingEvents {}).await
    }

    /// The number that the account's next bonding signature contains.
    pub async fn signing_nonce(&self, account: &AccountId) -> Result<Nonce, ClientError> {
        self.ask(&QueryMsg::GetSigningNonce { address: account.to_string() }).await
    }

    /// When packet keys change.
    pub async fn key_rotation_state(&self) -> Result<KeyRotationState, ClientError> {
        self.ask(&QueryMsg::GetKeyRotationState {}).await
    }

    /// The current period of packet keys.
    pub async fn key_rotation_id(&self) -> Result<KeyRotationIdResponse, ClientError> {
        self.ask(&QueryMsg::GetKeyRotationId {}).await
    }

    /// How long packet keys are valid, and when they change next.
    pub async fn key_validity(&self) -> Result<KeyValidity, ClientError> {
        match self.ask(&QueryMsg::GetKeyValidity {}).await {
            // On upstream's contract no change of the validity can be waiting.
            Err(ClientError::Chain(_)) if self.is_upstream().await? => {
                let (rotation, now) = (self.key_rotation_state().await?, self.current_interval().await?.interval);
                let next_rotation_start = rotation.next_rotation_start(now.current_epoch_absolute_id());
                Ok(KeyValidity { epochs: rotation.validity_epochs, next_rotation_start })
            }
            answer => answer,
        }
    }

    /// How many nodes and delegations there are, and what is staked.
    pub async fn totals(&self) -> Result<Totals, ClientError> {
        self.ask(&QueryMsg::GetTotals {}).await
    }

    /// A node's role in this epoch.
    pub async fn node_role(&self, node_id: NodeId) -> Result<NodeRoleResponse, ClientError> {
        self.ask(&QueryMsg::GetNodeRole { node_id }).await
    }

    /// What a bonded node would earn in this epoch; without a share of the work, in the role that it has.
    pub async fn estimated_node_reward(
        &self,
        node_id: NodeId,
        estimated_performance: Percent,
        estimated_work: Option<Decimal>,
    ) -> Result<EstimatedNodeRewardResponse, ClientError> {
        self.ask(&QueryMsg::GetEstimatedNodeReward { node_id, estimated_performance, estimated_work }).await
    }

    /// The multisig whose members may vote nodes out.
    pub async fn multisig(&self) -> Result<Option<String>, ClientError> {
        self.ask(&QueryMsg::GetMultisig {}).await
    }
}
