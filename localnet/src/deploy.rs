//! Contracts at addresses that are known before anything is deployed: instantiate2 with a fixed
//! salt, so contracts that need each other's address get it at once.

use nym_contracts_common::ContractBuildInformation;
use nyxd_client::{Code, Gas, Instantiation};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::chain::DENOM;
use crate::contracts::{SALT, code_id, deployed, stored_codes, version};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::{migration, parameters};

/// Three for compiling and ten for each byte of the transaction, in which code is zipped to less than half.
const UPLOAD_GAS_PER_BYTE: u64 = 10;

/// Instantiates the contracts that are missing and migrates those whose code has changed.
pub async fn contracts(network: &Localnet) -> Result<(), LocalnetError> {
    let (wanted, (uploaded, mut codes)) = (instantiate_messages(network)?, mpsc::unbounded_channel());
    let stored = stored_codes(network.queries(), &network.accounts).await?;
    // Ahead of the steps: the chain compiles one contract while the last is instantiated and read back.
    let uploads = async {
        for (name, _) in &wanted {
            let _steps_have_failed = uploaded.send(upload(network, name, &stored).await);
        }
        Ok(())
    };
    let steps = async {
        for (name, message) in &wanted {
            let step = async {
                let code = codes.recv().await.expect("the sender outlives the steps")?;
                deploy(network, name, code, message).await
            };
            network.steps.run(&format!("{name} contract"), step).await?;
        }
        Ok(())
    };
    tokio::try_join!(uploads, steps).map(drop)
}

/// By the contracts' names, in an order in which each finds those that it asks.
fn instantiate_messages(network: &Localnet) -> Result<Vec<(&'static str, Value)>, LocalnetError> {
    let Localnet { setup, accounts, contracts, .. } = network;
    let mut wanted = Vec::new();
    if setup.node_count() > 0 {
        let set = parameters::rewarded_set(setup.params, setup.node_count())?;
        let (rewarder, vesting) = (&accounts.rewarder.address, &contracts["vesting"]);
        let (epoch, key_validity) = (setup.epoch_length(), setup.key_validity());
        let mut mixnet = parameters::mixnet(setup.params, set, epoch, key_validity, rewarder, vesting);
        mixnet.multisig_address = Some(contracts["multisig"].to_string());
        let leases = json!({"deposit_required": {"denom": DENOM, "amount": "100000000"}});
        wanted.extend([
            ("mixnet", json!(mixnet)),
            ("vesting", json!({"mixnet_contract_address": contracts["mixnet"], "mix_denom": DENOM})),
            ("monitors", json!({"orchestrator_address": accounts.admin("monitors").address})),
            ("names", leases.clone()),
            ("services", leases),
        ]);
    }
    wanted.push(("group", json!({"admin": accounts.admin("group").address, "members": []})));
    let message = json!({
        "group_addr": contracts["group"],
        "coconut_bandwidth_contract_address": contracts["ecash"],
        "coconut_dkg_contract_address": contracts["dkg"],
        "mixnet_contract_address": contracts["mixnet"],
        // Two of three suffice.
        "threshold": {"absolute_percentage": {"percentage": "0.666666666"}},
        "max_voting_period": {"time": 3600},
        "executor": null,
        "proposal_deposit": null,
    });
    wanted.push(("multisig", message));
    if !setup.no_quorum {
        let (multisig, group) = (&contracts["multisig"], &contracts["group"]);
        wanted.push(("ecash", json!(parameters::ecash(accounts.admin("ecash"), multisig, group))));
        wanted.push(("dkg", json!(parameters::dkg(multisig, group, setup.phase))));
    }
    Ok(wanted)
}

async fn upload(network: &Localnet, name: &str, stored: &[Code]) -> Result<u64, LocalnetError> {
    if let Some(code_id) = code_id(stored, &network.codes[name]) {
        return Ok(code_id);
    }
    let wasm = &network.codes[name].bytes;
    // What a byte costs is known of our own chain only.
    let limit = Gas::Limit(UPLOAD_GAS_PER_BYTE * wasm.len() as u64);
    let gas = if network.setup.node.is_none() { limit } else { Gas::Simulated };
    // Everybody may upload; the master has the money for it.
    let (code_id, _) = network.client(&network.accounts.master).upload_with_gas(wasm, "contract upload", gas).await?;
    Ok(code_id)
}

async fn deploy(network: &Localnet, name: &str, code_id: u64, message: &Value) -> Result<((), Outcome), LocalnetError> {
    let (creator, address, queries) = (network.accounts.admin(name), &network.contracts[name], network.queries());
    let mut detail = format!("{name} at {address}");
    if let Some(found) = deployed(queries, address).await? {
        let before = version(queries, address).await?;
        migration::update(network, name, &found, code_id).await?;
        if found.code_id != code_id {
            detail += &format!(", migrated from {before} to {}", version(queries, address).await?);
        }
    } else {
        let label = format!("Nym {name} contract");
        let new = Instantiation { code_id, label, admin: Some(creator.address.clone()), funds: vec![] };
        network.client(creator).instantiate2(&new, message, SALT, "contract instantiation").await?;
    }

    let found = queries.contract_info(address).await?;
    let (_, code) = queries.code(found.code_id).await?;
    let build = queries.raw_query(address, b"contract_build_info").await?;
    let mut wrong = Vec::new();
    if found.admin.as_ref() != Some(&creator.address) {
        wrong.push(format!("the admin of {name} is {:?}, not {}", found.admin, creator.address));
    }
    if code != network.codes[name].bytes {
        wrong.push(format!("the code at {address} is not the {name} contract"));
    }
    if serde_json::from_slice::<ContractBuildInformation>(&build).is_err() {
        wrong.push(format!("{name} has no build information"));
    }
    Ok(((), Outcome::of(&wrong, detail)))
}
