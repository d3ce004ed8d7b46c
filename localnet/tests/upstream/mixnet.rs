//! The message that instantiates a mixnet contract, upstream's or ours.

use nyxd_client::AccountId;
use serde_json::{Value, json};

/// `staking_supply` is in unym. Each of the six roles has `nodes_per_role` places.
pub fn instantiate_message(
    rewarder: &AccountId,
    vesting: &AccountId,
    epoch_seconds: u64,
    staking_supply: u128,
    nodes_per_role: u32,
) -> Value {
    json!({
        "rewarding_validator_address": rewarder, "vesting_contract_address": vesting, "rewarding_denom": "unym",
        "epochs_in_interval": 720, "epoch_duration": {"secs": epoch_seconds, "nanos": 0}, "current_nym_node_version": "1.37.0",
        "initial_rewarding_params": {
            "initial_reward_pool": "172000000000000", "initial_staking_supply": staking_supply.to_string(),
            "staking_supply_scale_factor": "0.5", "sybil_resistance": "0.3", "active_set_work_factor": "10", "interval_pool_emission": "0.02",
            "rewarded_set_params": {
                "entry_gateways": nodes_per_role, "exit_gateways": nodes_per_role, "mixnodes": 3 * nodes_per_role, "standby": nodes_per_role,
            },
        },
    })
}
