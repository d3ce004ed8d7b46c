//! The messages: the published ones with the addresses of who may propose.

use cosmwasm_schema::cw_serde;
use cw_utils::{Duration, Threshold};
use cw3::UncheckedDepositInfo;
pub use cw3_flex_multisig::msg::{ExecuteMsg, QueryMsg};
use cw3_flex_multisig::state::Executor;

/// Sets up the multisig (`docs/protocol/quorum-contracts.md` §6.2).
#[cw_serde]
pub struct InstantiateMsg {
    /// The group whose members vote.
    pub group_addr: String,
    /// The ecash contract, under the name that clients know; it may propose.
    pub coconut_bandwidth_contract_address: String,
    /// The DKG contract, which may propose too.
    pub coconut_dkg_contract_address: String,
    /// The mixnet contract, if it may propose as well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mixnet_contract_address: Option<String>,
    /// When a proposal has passed.
    pub threshold: Threshold,
    /// The longest and the default time between proposal and expiry.
    pub max_voting_period: Duration,
    /// Who may execute what has passed; anyone when absent.
    pub executor: Option<Executor>,
    /// What a proposal costs, if anything.
    pub proposal_deposit: Option<UncheckedDepositInfo>,
}

/// Replaces the addresses of the contracts that may propose
/// (`docs/protocol/quorum-contracts.md` §6.1).
#[cw_serde]
pub struct MigrateMsg {
    /// The ecash contract.
    pub coconut_bandwidth_address: String,
    /// The DKG contract.
    pub coconut_dkg_address: String,
    /// The mixnet contract; it stays as it is when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mixnet_contract_address: Option<String>,
}
