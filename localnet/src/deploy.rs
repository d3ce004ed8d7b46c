//! Sends the messages of `nym_governance::founding`, each contract's from its own admin account, and reads the result back.

use nym_contracts_common::ContractBuildInformation;
use nym_governance::founding::{CONTRACTS, Deployment, deployed, version};
use nyxd_client::{Code, Gas};
use tokio::sync::mpsc;

use crate::contracts::{SALT, code_id, stored_codes};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::parameters;
use crate::steps::Outcome;

/// Three for compiling and ten for each byte of the transaction, in which code is zipped to less than half.
const UPLOAD_GAS_PER_BYTE: u64 = 10;

/// Instantiates the contracts that are missing and migrates those whose code has changed, unless users have given them other code
/// or another wasm admin.
pub async fn contracts(network: &Localnet) -> Result<(), LocalnetError> {
    let Localnet { setup, accounts, contracts, .. } = network;
    let creators =
        CONTRACTS.iter().map(|contract| (contract.name.to_owned(), accounts.admin(contract.name).address.clone()));
    let (parameters, rewarder) = (parameters::of_contracts(setup)?, accounts.rewarder.address.clone());
    let deployment = Deployment::new(parameters, contracts.clone(), creators.collect(), SALT, rewarder);
    let is_wanted = |name: &&str| match *name {
        "group" | "multisig" => true,
        "ecash" | "dkg" => !setup.no_quorum,
        _ => setup.node_count() > 0,
    };
    let wanted: Vec<_> = CONTRACTS.iter().map(|contract| contract.name).filter(is_wanted).collect();
    let (uploaded, mut codes) = mpsc::unbounded_channel();
    let stored = stored_codes(network.queries(), &network.accounts).await?;
    let mut adds_contracts = false;
    for name in &wanted {
        adds_contracts |= deployed(network.queries(), &contracts[*name]).await?.is_none();
    }
    // Ahead of the steps: the chain compiles one contract while the last is instantiated and read back.
    let uploads = async {
        for name in &wanted {
            let _steps_have_failed = uploaded.send(upload(network, name, &stored).await);
        }
        Ok(())
    };
    let steps = async {
        for name in &wanted {
            let step = async {
                let code = codes.recv().await.expect("the sender outlives the steps")?;
                match kept(network, name, code, &stored, adds_contracts).await? {
                    Some(outcome) => Ok(((), outcome)),
                    None => deploy(network, &deployment, name, code).await,
                }
            };
            network.steps.run(&format!("{name} contract"), step).await?;
        }
        Ok(())
    };
    tokio::try_join!(uploads, steps).map(drop)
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

/// The outcome for a contract that stays as it is. Its links to the others are set only together with new code or new contracts.
async fn kept(
    network: &Localnet,
    name: &str,
    code_id: u64,
    stored: &[Code],
    adds_contracts: bool,
) -> Result<Option<Outcome>, LocalnetError> {
    let address = &network.contracts[name];
    let Some(found) = deployed(network.queries(), address).await? else { return Ok(None) };
    let is_ours = found.admin.as_ref() == Some(&network.accounts.admin(name).address)
        && stored.iter().any(|code| code.id == found.code_id);
    let is_current = found.code_id == code_id;
    if is_ours && (!is_current || adds_contracts) {
        return Ok(None);
    }
    let note = if is_current { String::new() } else { format!(", not migrated to code {code_id} of --contracts") };
    Ok(Some(Outcome::held(format!("{name} at {address}{note}"))))
}

async fn deploy(
    network: &Localnet,
    deployment: &Deployment,
    name: &str,
    code_id: u64,
) -> Result<((), Outcome), LocalnetError> {
    let (creator, address, queries) = (network.accounts.admin(name), &network.contracts[name], network.queries());
    let mut detail = format!("{name} at {address}");
    let existing = deployed(queries, address).await?;
    let is_new = existing.is_none();
    let replaced = match existing {
        Some(found) if found.code_id != code_id => Some(version(queries, address).await?),
        _ => None,
    };
    let messages = deployment.messages(queries, name, code_id).await?;
    if !messages.is_empty() {
        network.send_for(&creator.address, messages, "contract deployment").await?;
    }
    if is_new && name == "ecash" {
        network.quorum_of(creator).ecash.adopt_shared_key().await?;
    }
    if let Some(before) = replaced {
        detail += &format!(", migrated from {before} to {}", version(queries, address).await?);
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
