//! Contracts at addresses that are known before anything is deployed: instantiate2 with a fixed
//! salt, so contracts that need each other's address get it at once.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use nym_contracts_common::ContractBuildInformation;
use nyxd_client::{AccountId, Gas, Instantiation, contract_address};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;

use crate::accounts::Accounts;
use crate::chain::DENOM;
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::parameters;
use crate::setup::Setup;
use crate::steps::Outcome;

/// Salt of every address; the creator and the code make the difference.
const SALT: &[u8] = b"localnet";
/// Three for compiling and ten for each byte of the transaction, in which code is zipped to less than half.
const UPLOAD_GAS_PER_BYTE: u64 = 10;

/// Contracts and the files that they are built into.
pub const FILES: [(&str, &str); 9] = [
    ("mixnet", "mixnet_contract.wasm"),
    ("vesting", "vesting_contract.wasm"),
    ("monitors", "network_monitors.wasm"),
    ("names", "nym_name_service.wasm"),
    ("services", "nym_service_provider_directory.wasm"),
    ("group", "cw4_group.wasm"),
    ("multisig", "cw3_flex_multisig.wasm"),
    ("ecash", "nym_ecash.wasm"),
    ("dkg", "nym_coconut_dkg.wasm"),
];

/// Addresses of contracts by name. Accounts stand for those that are not built yet, or left out.
pub type Contracts = BTreeMap<String, AccountId>;

/// Where code and creator put each contract.
pub fn locate(setup: &Setup, accounts: &Accounts) -> Result<Contracts, LocalnetError> {
    let placeholders = accounts.placeholders.iter().map(|account| (account.role.clone(), account.address.clone()));
    let mut contracts: Contracts = placeholders.collect();
    for (name, file) in FILES {
        if !(setup.no_quorum && contracts.contains_key(name)) {
            let code = Sha256::digest(read(&setup.contracts.join(file))?);
            contracts.insert(name.to_owned(), contract_address(&code, &accounts.admin(name).address, SALT)?);
        }
    }
    Ok(contracts)
}

fn read(file: &Path) -> Result<Vec<u8>, LocalnetError> {
    fs::read(file).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => LocalnetError::MissingContract { file: file.into() },
        _ => LocalnetError::Read { file: file.into(), source },
    })
}

/// Uploads and instantiates the contracts; those that stand already, from an earlier run on the
/// same home, stay as they are.
pub async fn contracts(network: &Localnet) -> Result<(), LocalnetError> {
    let (wanted, (uploaded, mut codes)) = (instantiate_messages(network)?, mpsc::unbounded_channel());
    // Ahead of the steps: the chain compiles one contract while the last is instantiated and read back.
    let uploads = async {
        for (name, _) in &wanted {
            let _steps_have_failed = uploaded.send(upload(network, name).await);
        }
        Ok(())
    };
    let steps = async {
        for (name, message) in &wanted {
            let step = async {
                let code = codes.recv().await.expect("the sender outlives the steps")?;
                instantiate(network, name, code, message).await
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

struct Code {
    wasm: Vec<u8>,
    /// None where the contract stands already.
    new_id: Option<u64>,
}

async fn upload(network: &Localnet, name: &str) -> Result<Code, LocalnetError> {
    let file = FILES.into_iter().find(|(contract, _)| *contract == name).map_or(name, |(_, file)| file);
    let wasm = read(&network.setup.contracts.join(file))?;
    if network.queries().contract_info(&network.contracts[name]).await.is_ok() {
        return Ok(Code { wasm, new_id: None });
    }
    // What a byte costs is known of our own chain only.
    let limit = Gas::Limit(UPLOAD_GAS_PER_BYTE * wasm.len() as u64);
    let gas = if network.setup.node.is_none() { limit } else { Gas::Simulated };
    // Everybody may upload; the master has the money for it.
    let (code_id, _) = network.client(&network.accounts.master).upload_with_gas(&wasm, "contract upload", gas).await?;
    Ok(Code { wasm, new_id: Some(code_id) })
}

async fn instantiate(
    network: &Localnet,
    name: &str,
    Code { wasm, new_id }: Code,
    message: &Value,
) -> Result<((), Outcome), LocalnetError> {
    let (creator, address, queries) = (network.accounts.admin(name), &network.contracts[name], network.queries());
    if let Some(code_id) = new_id {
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
    if code != wasm {
        wrong.push(format!("the chain holds other code for {address} than {name}"));
    }
    if serde_json::from_slice::<ContractBuildInformation>(&build).is_err() {
        wrong.push(format!("{name} has no build information"));
    }
    Ok(((), Outcome::of(&wrong, format!("{name} at {address}"))))
}
