//! Deploys a mixnet contract, upstream's or ours.

use std::collections::BTreeMap;
use std::path::Path;

use cosmwasm_std::coin;
use nyxd_client::{AccountId, Instantiation, SigningClient};
use serde_json::{Value, json};

/// Uploads and instantiates `file` of `folder`. Returns its address and code ID.
pub async fn instantiate(admin: &SigningClient, folder: &Path, file: &str, message: Value) -> (AccountId, u64) {
    let (code_id, _) = admin.upload(&std::fs::read(folder.join(format!("{file}.wasm"))).unwrap(), "").await.unwrap();
    let new = Instantiation { code_id, label: file.to_owned(), admin: Some(admin.address().clone()), funds: vec![] };
    (admin.instantiate(&new, &message, "").await.unwrap().0, code_id)
}

/// Upstream's contract tells four others of each unbonding. If `folder` has them, they are deployed too, and returned by the
/// names of the fields that link them.
pub async fn deploy(admin: &SigningClient, folder: &Path, mut message: Value) -> (AccountId, BTreeMap<String, String>) {
    let families = json!({
        "create_family_fee": coin(1, "unym"), "family_name_length_limit": 30, "family_description_length_limit": 30,
        "default_invitation_validity_secs": 3600,
    });
    let weights = json!({"liveness": "1", "stress": "0"});
    let mut listeners = vec![
        ("node_families", "node_families_contract", json!({"config": families})),
        ("directory", "nym_directory_contract", json!({"initial_labels": []})),
        ("geolocation", "nym_geolocation_contract", json!({"initial_whitelist": []})),
        (
            "performance",
            "nym_performance_contract",
            json!({"authorised_network_monitors": [], "initial_weights": weights}),
        ),
    ];
    listeners.retain(|(_, file, _)| folder.join(format!("{file}.wasm")).exists());
    for (name, ..) in &listeners {
        message[format!("{name}_contract_address")] = json!(admin.address());
    }
    let (mixnet, code_id) = instantiate(admin, folder, "mixnet_contract", message).await;
    let mut links = BTreeMap::new();
    for (name, file, mut message) in listeners {
        message["mixnet_contract_address"] = json!(mixnet);
        let (address, _) = instantiate(admin, folder, file, message).await;
        links.insert(format!("{name}_contract_address"), address.to_string());
    }
    if !links.is_empty() {
        admin.migrate(&mixnet, code_id, &links, "").await.unwrap();
    }
    (mixnet, links)
}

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
        "epochs_in_interval": 720, "epoch_duration": {"secs": epoch_seconds, "nanos": 0}, "current_nym_node_version": "1.46.0",
        "initial_rewarding_params": {
            "initial_reward_pool": "172000000000000", "initial_staking_supply": staking_supply.to_string(),
            "staking_supply_scale_factor": "0.5", "sybil_resistance": "0.3", "active_set_work_factor": "10", "interval_pool_emission": "0.02",
            "rewarded_set_params": {
                "entry_gateways": nodes_per_role, "exit_gateways": nodes_per_role, "mixnodes": 3 * nodes_per_role, "standby": nodes_per_role,
            },
        },
    })
}
