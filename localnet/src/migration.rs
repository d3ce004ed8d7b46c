//! Updates a contract that an earlier run deployed. Each change is one transaction, sent only if the chain still needs it.

use nyxd_client::{AccountId, ContractInfo};
use serde_json::{Value, json};

use crate::error::LocalnetError;
use crate::network::Localnet;

/// Migrates a contract to `code_id` and points it at the other contracts, some of which may be new on this chain.
pub async fn update(network: &Localnet, name: &str, found: &ContractInfo, code_id: u64) -> Result<(), LocalnetError> {
    let (admin, address) = (network.client(network.accounts.admin(name)), &found.address);
    let [mixnet, vesting, multisig, ecash, dkg] =
        ["mixnet", "vesting", "multisig", "ecash", "dkg"].map(|name| json!(network.contracts[name]));

    // These addresses can only be changed by a migration.
    let (message, has_old_addresses) = match name {
        "mixnet" if stored(network, address, "state").await?["vesting_contract_address"] != vesting => {
            (json!({"vesting_contract_address": vesting}), true)
        }
        "multisig" => {
            let config = stored(network, address, "config").await?;
            (
                json!({"coconut_bandwidth_address": ecash, "coconut_dkg_address": dkg, "mixnet_contract_address": mixnet}),
                config["coconut_bandwidth_addr"] != ecash || config["coconut_dkg_addr"] != dkg,
            )
        }
        _ => (json!({}), false),
    };
    if found.code_id != code_id || has_old_addresses {
        admin.migrate(address, code_id, &message, "contract migration").await?;
    }

    let message = match name {
        "mixnet" if json!(network.mixnet.multisig().await?) != multisig => {
            json!({"update_multisig": {"address": multisig}})
        }
        "vesting" if stored(network, address, "mix").await? != mixnet => {
            json!({"update_mixnet_address": {"address": mixnet}})
        }
        _ => return Ok(()),
    };
    admin.execute(address, &message, vec![], "contract address update").await?;
    Ok(())
}

/// Reads storage directly: the answers of an older contract may not fit this release's types.
async fn stored(network: &Localnet, contract: &AccountId, key: &str) -> Result<Value, LocalnetError> {
    Ok(serde_json::from_slice(&network.queries().raw_query(contract, key.as_bytes()).await?).unwrap_or_default())
}
