//! Messages to the contract, each as one transaction with the usual memo (`docs/protocol/clients-and-exit.md §1.3`).

use cosmwasm_std::Coin;
use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{
    ActiveSetUpdate, ContractStateParamsUpdate, IntervalRewardingParamsUpdate, NodeConfigUpdate, NodeCostParams,
    NodeId, NodeRewardingParameters, NymNode, QueuedRequest, RoleAssignment,
};

use super::Mixnet;
use crate::contract::{Sent, number};
use crate::{AccountId, ClientError, Ledger, Transaction};

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// Bonds a node. `owner_signature` is the node's signature over the bonding payload, which contains the
    /// account, the pledge and the current signing nonce.
    pub async fn bond_node(
        &self,
        node: NymNode,
        cost_params: NodeCostParams,
        owner_signature: MessageSignature,
        pledge: Coin,
    ) -> Sent {
        let message = ExecuteMsg::BondNymNode { node, cost_params, owner_signature };
        self.execute(&message, vec![pledge], "bonding nym-node").await
    }

    /// Leaves at the end of the epoch.
    pub async fn unbond_node(&self) -> Sent {
        self.execute(&ExecuteMsg::UnbondNymNode {}, vec![], "unbonding nym-node").await
    }

    /// Changes how the node is reached, at once.
    pub async fn update_node_config(&self, update: NodeConfigUpdate) -> Sent {
        self.execute(&ExecuteMsg::UpdateNodeConfig { update }, vec![], "updating node config").await
    }

    /// Changes what the operator keeps, at the end of the interval.
    pub async fn update_cost_params(&self, new_costs: NodeCostParams) -> Sent {
        self.execute(&ExecuteMsg::UpdateCostParams { new_costs }, vec![], "updating node cost parameters").await
    }

    /// Adds to the pledge at the end of the epoch.
    pub async fn pledge_more(&self, pledge: Coin) -> Sent {
        self.execute(&ExecuteMsg::PledgeMore {}, vec![pledge], "pledging additional tokens").await
    }

    /// Takes from the pledge at the end of the epoch.
    pub async fn decrease_pledge(&self, decrease_by: Coin) -> Sent {
        self.execute(&ExecuteMsg::DecreasePledge { decrease_by }, vec![], "decreasing node pledge").await
    }

    /// Pays out the operator's rewards.
    pub async fn withdraw_operator_reward(&self) -> Sent {
        self.execute(&ExecuteMsg::WithdrawOperatorReward {}, vec![], "withdrawing operator reward").await
    }

    /// Delegates at the end of the epoch.
    pub async fn delegate(&self, node_id: NodeId, amount: Coin) -> Sent {
        self.execute(&ExecuteMsg::Delegate { node_id }, vec![amount], &format!("delegating to node {node_id}")).await
    }

    /// Takes back all of a delegation at the end of the epoch.
    pub async fn undelegate(&self, node_id: NodeId) -> Sent {
        let memo = format!("removing delegation from node {node_id}");
        self.execute(&ExecuteMsg::Undelegate { node_id }, vec![], &memo).await
    }

    /// Pays out a delegator's rewards.
    pub async fn withdraw_delegator_reward(&self, node_id: NodeId) -> Sent {
        let memo = format!("withdrawing delegator reward from node {node_id}");
        self.execute(&ExecuteMsg::WithdrawDelegatorReward { node_id }, vec![], &memo).await
    }

    /// Takes a request back that waits for the end of the epoch or interval; coins come back at once.
    pub async fn cancel_request(&self, request: QueuedRequest) -> Sent {
        self.execute(&ExecuteMsg::CancelRequest { request }, vec![], "taking a request back").await
    }

    /// Offers the node to an account, or to nobody any more.
    pub async fn offer_node(&self, to: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::OfferNode { to: to.map(ToString::to_string) };
        self.execute(&message, vec![], "offering node").await
    }

    /// Becomes the owner of a node. Only who was asked.
    pub async fn accept_node(&self, node_id: NodeId) -> Sent {
        self.execute(&ExecuteMsg::AcceptNode { node_id }, vec![], &format!("taking over node {node_id}")).await
    }

    /// Gives the node another identity, which has signed what would bond the node now.
    pub async fn update_identity_key(&self, identity_key: &str, owner_signature: MessageSignature) -> Sent {
        let message = ExecuteMsg::UpdateIdentityKey { identity_key: identity_key.into(), owner_signature };
        self.execute(&message, vec![], "updating node identity").await
    }

    /// Makes a delegation through the vesting contract one's own, once nothing of it is locked.
    pub async fn migrate_vested_delegation(&self, mix_id: NodeId) -> Sent {
        let memo = format!("migrating vested delegation to node {mix_id}");
        self.execute(&ExecuteMsg::MigrateVestedDelegation { mix_id }, vec![], &memo).await
    }

    /// Makes a node that was bonded through the vesting contract one's own, once nothing of its pledge is locked.
    pub async fn migrate_vested_node(&self) -> Sent {
        self.execute(&ExecuteMsg::MigrateVestedMixNode {}, vec![], "migrating vested node").await
    }

    /// Has paid out what could not be paid when it was due, to the account itself or to another owner.
    pub async fn withdraw_unpaid(&self, owner: Option<String>) -> Sent {
        self.execute(&ExecuteMsg::WithdrawUnpaid { owner }, vec![], "withdrawing unpaid coins").await
    }

    /// Gives delegators of a node that has left their stake back, at most `limit` of them.
    pub async fn return_delegations(&self, node_id: NodeId, limit: Option<u32>) -> Sent {
        let memo = format!("returning delegations from node {node_id}");
        self.execute(&ExecuteMsg::ReturnDelegations { node_id, limit }, vec![], &memo).await
    }

    /// Begins a vote on removing a node, and returns the proposal's number. Voting members of the multisig only.
    pub async fn propose_node_removal(&self, node_id: NodeId, reason: &str) -> Result<(u64, Transaction), ClientError> {
        let message = ExecuteMsg::ProposeNodeRemoval { node_id, reason: reason.to_owned() };
        let sent = self.execute(&message, vec![], &format!("proposing to remove node {node_id}")).await?;
        Ok((number(&sent, "proposal_id")?, sent))
    }

    /// Becomes the admin. Only who was asked.
    pub async fn accept_admin(&self) -> Sent {
        self.execute(&ExecuteMsg::AcceptAdmin {}, vec![], "becoming contract admin").await
    }

    /// Begins the transition to the next epoch. Rewarding validator only, as the three below.
    pub async fn begin_epoch_transition(&self) -> Sent {
        self.execute(&ExecuteMsg::BeginEpochTransition {}, vec![], "beginning epoch transition").await
    }

    /// Rewards nodes, in one transaction and by ascending number, whatever their order here.
    pub async fn reward_nodes(&self, mut rewards: Vec<(NodeId, NodeRewardingParameters)>) -> Sent {
        rewards.sort_by_key(|(node_id, _)| *node_id);
        let messages: Vec<_> =
            rewards.into_iter().map(|(node_id, params)| (ExecuteMsg::RewardNode { node_id, params }, vec![])).collect();
        self.execute_many(&messages, &format!("rewarding {} nodes", messages.len())).await
    }

    /// Executes queued requests.
    pub async fn reconcile_epoch_events(&self, limit: Option<u32>) -> Sent {
        self.execute(&ExecuteMsg::ReconcileEpochEvents { limit }, vec![], "reconciling epoch events").await
    }

    /// Assigns roles, in one transaction and in the given order, which must be the contract's.
    pub async fn assign_roles(&self, assignments: Vec<RoleAssignment>) -> Sent {
        let messages: Vec<_> =
            assignments.into_iter().map(|assignment| (ExecuteMsg::AssignRoles { assignment }, vec![])).collect();
        self.execute_many(&messages, "assigning roles").await
    }

    /// Asks an account to become the admin, or nobody any more. Admin only, as all below.
    pub async fn offer_admin(&self, admin: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::OfferAdmin { admin: admin.map(ToString::to_string) };
        self.execute(&message, vec![], "offering contract administration").await
    }

    /// Lets a node leave at the end of the epoch.
    pub async fn remove_node(&self, node_id: NodeId) -> Sent {
        self.execute(&ExecuteMsg::RemoveNymNode { node_id }, vec![], &format!("removing node {node_id}")).await
    }

    /// Says whose members may vote nodes out, or that nobody may.
    pub async fn update_multisig(&self, multisig: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::UpdateMultisig { address: multisig.map(ToString::to_string) };
        self.execute(&message, vec![], "updating who votes on nodes").await
    }

    /// Changes how long packet keys are valid, from the next rotation on.
    pub async fn update_key_validity(&self, epochs: u32) -> Sent {
        self.execute(&ExecuteMsg::UpdateKeyValidity { epochs }, vec![], "updating the validity of packet keys").await
    }

    /// Hands over administration at once: a wrong address is final.
    pub async fn update_admin(&self, admin: &AccountId) -> Sent {
        self.execute(&ExecuteMsg::UpdateAdmin { admin: admin.to_string() }, vec![], "updating contract admin").await
    }

    /// Changes the rewarding validator, the account that advances epochs.
    pub async fn update_rewarding_validator(&self, address: &AccountId) -> Sent {
        let message = ExecuteMsg::UpdateRewardingValidatorAddress { address: address.to_string() };
        self.execute(&message, vec![], "updating rewarding validator").await
    }

    /// Changes settings.
    pub async fn update_state_params(&self, update: ContractStateParamsUpdate) -> Sent {
        self.execute(&ExecuteMsg::UpdateContractStateParams { update }, vec![], "updating contract settings").await
    }

    /// Announces a release of the node software.
    pub async fn update_current_node_version(&self, current_version: &str) -> Sent {
        let message = ExecuteMsg::UpdateCurrentNymNodeSemver { current_version: current_version.into() };
        self.execute(&message, vec![], "updating current node version").await
    }

    /// Divides the rewarded set anew between active and standby nodes.
    pub async fn update_active_set(&self, update: ActiveSetUpdate, force_immediately: bool) -> Sent {
        let message = ExecuteMsg::UpdateActiveSetDistribution { update, force_immediately };
        self.execute(&message, vec![], "updating active set").await
    }

    /// Changes the parameters of rewarding.
    pub async fn update_rewarding_params(
        &self,
        updated_params: IntervalRewardingParamsUpdate,
        force_immediately: bool,
    ) -> Sent {
        let message = ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately };
        self.execute(&message, vec![], "updating rewarding parameters").await
    }

    /// Changes the length of intervals and epochs.
    pub async fn update_interval_config(
        &self,
        epochs_in_interval: u32,
        epoch_duration_secs: u64,
        force_immediately: bool,
    ) -> Sent {
        let message = ExecuteMsg::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs, force_immediately };
        self.execute(&message, vec![], "updating interval configuration").await
    }
}
