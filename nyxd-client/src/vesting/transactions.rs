//! Messages to the contract, each as one transaction.

use cosmwasm_std::Coin;
use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::types::{NodeCostParams, NodeId};
use nym_vesting_contract::msg::ExecuteMsg;
use nym_vesting_contract::types::{PledgeCap, VestingSpecification};

use super::Vesting;
use crate::contract::Sent;
use crate::mixnet::UnsignedBonding;
use crate::{AccountId, Ledger};

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Vesting<L> {
    /// Makes an account of a coin. Admin only.
    pub async fn create_account(
        &self,
        owner: &AccountId,
        staking_address: Option<&AccountId>,
        schedule: VestingSpecification,
        cap: Option<PledgeCap>,
        amount: Coin,
    ) -> Sent {
        let message = ExecuteMsg::CreateAccount {
            owner_address: owner.to_string(),
            staking_address: staking_address.map(ToString::to_string),
            vesting_spec: Some(schedule),
            cap,
        };
        self.execute(&message, vec![amount], "creating vesting account").await
    }

    /// Changes how much of an account may be staked. Admin only.
    pub async fn update_pledge_cap(&self, owner: &AccountId, cap: PledgeCap) -> Sent {
        let message = ExecuteMsg::UpdateLockedPledgeCap { address: owner.to_string(), cap };
        self.execute(&message, vec![], "updating vesting pledge cap").await
    }

    /// Withdraws coins that are not locked.
    pub async fn withdraw(&self, amount: Coin) -> Sent {
        self.execute(&ExecuteMsg::WithdrawVestedCoins { amount }, vec![], "withdrawing vested coins").await
    }

    /// Gives the account to somebody who has none. Nothing may be staked.
    pub async fn transfer_ownership(&self, to: &AccountId) -> Sent {
        let message = ExecuteMsg::TransferOwnership { to_address: to.to_string() };
        self.execute(&message, vec![], "transferring vesting account").await
    }

    /// Changes who may delegate for the account, or lets nobody.
    pub async fn update_staking_address(&self, to: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::UpdateStakingAddress { to_address: to.map(ToString::to_string) };
        self.execute(&message, vec![], "updating vesting staking address").await
    }

    /// Delegates at the end of the epoch, for oneself or for an owner that one stakes for.
    pub async fn delegate(&self, mix_id: NodeId, amount: Coin, on_behalf_of: Option<&AccountId>) -> Sent {
        let on_behalf_of = on_behalf_of.map(ToString::to_string);
        let message = ExecuteMsg::DelegateToMixnode { mix_id, amount, on_behalf_of };
        self.execute(&message, vec![], &format!("delegating vesting tokens to node {mix_id}")).await
    }

    /// Takes back all of a delegation at the end of the epoch.
    pub async fn undelegate(&self, mix_id: NodeId, on_behalf_of: Option<&AccountId>) -> Sent {
        let on_behalf_of = on_behalf_of.map(ToString::to_string);
        let message = ExecuteMsg::UndelegateFromMixnode { mix_id, on_behalf_of };
        self.execute(&message, vec![], &format!("removing vesting delegation from node {mix_id}")).await
    }

    /// Bonds the node that has signed for the account.
    pub async fn bond(&self, bonding: UnsignedBonding, owner_signature: MessageSignature) -> Sent {
        let (node, cost_params, amount) = bonding.into_parts();
        let message = ExecuteMsg::BondNymNode { node, cost_params, owner_signature, amount };
        self.execute(&message, vec![], "bonding nym-node with vesting tokens").await
    }

    /// Lets the node leave at the end of the epoch.
    pub async fn unbond(&self) -> Sent {
        self.execute(&ExecuteMsg::UnbondMixnode {}, vec![], "unbonding node with vesting tokens").await
    }

    /// Adds to the pledge at the end of the epoch.
    pub async fn pledge_more(&self, amount: Coin) -> Sent {
        self.execute(&ExecuteMsg::PledgeMore { amount }, vec![], "pledging additional vesting tokens").await
    }

    /// Takes from the pledge at the end of the epoch.
    pub async fn decrease_pledge(&self, amount: Coin) -> Sent {
        self.execute(&ExecuteMsg::DecreasePledge { amount }, vec![], "decreasing pledge of vesting tokens").await
    }

    /// Changes what the operator keeps, at the end of the interval.
    pub async fn update_cost_params(&self, new_costs: NodeCostParams) -> Sent {
        let message = ExecuteMsg::UpdateMixnodeCostParams { new_costs };
        self.execute(&message, vec![], "updating node cost parameters").await
    }

    /// Has the operator's rewards paid to the account.
    pub async fn claim_operator_reward(&self) -> Sent {
        self.execute(&ExecuteMsg::ClaimOperatorReward {}, vec![], "claiming operator reward for vesting account").await
    }

    /// Has a delegator's rewards paid to the account.
    pub async fn claim_delegator_reward(&self, mix_id: NodeId) -> Sent {
        let memo = format!("claiming delegator reward from node {mix_id} for vesting account");
        self.execute(&ExecuteMsg::ClaimDelegatorReward { mix_id }, vec![], &memo).await
    }
}
