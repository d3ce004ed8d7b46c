//! Where the tokens are, for explorers and exchanges. Amounts are in base units.

use cosmwasm_std::Coin;
use serde::{Deserialize, Serialize};

/// `/v1/circulating-supply`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Supply {
    /// All that exist on the chain.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub total_supply: Coin,
    /// What is left in the reward pool.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub mixmining_reserve: Coin,
    /// What has not vested yet.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub vesting_tokens: Coin,
    /// The rest.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub circulating_supply: Coin,
}

/// `/v1/unstable/account/…`. An operator's pledge is in no figure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AccountSummary {
    /// The account.
    pub address: String,
    /// What it can spend.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub balance: Coin,
    /// Balance, delegations, their rewards and the operator's.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub total_value: Coin,
    /// Its delegations, liquid and vested.
    pub delegations: Vec<AccountDelegation>,
    /// What they have earned.
    pub accumulated_rewards: Vec<DelegationReward>,
    /// The sum of delegations to bonded nodes.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub total_delegations: Coin,
    /// The sum of their rewards.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub claimable_rewards: Coin,
    /// What its own node has earned for it; null if nothing.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub operator_rewards: Option<Coin>,
}

/// Stake on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AccountDelegation {
    /// The node.
    pub node_id: u32,
    /// How much.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub delegated: Coin,
    /// The block in which it took effect.
    pub height: u64,
    /// The vesting contract, if the tokens are locked ones.
    pub proxy: Option<String>,
    /// Whether the node is still there.
    pub node_bonded: bool,
}

/// What a delegation to a bonded node has earned.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DelegationReward {
    /// The node.
    pub node_id: u32,
    /// What can be claimed.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub rewards: Coin,
    /// The delegation.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub amount_staked: Coin,
    /// False once the node has asked to leave.
    pub node_still_fully_bonded: bool,
}
