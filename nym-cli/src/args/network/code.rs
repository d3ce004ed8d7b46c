//! Comparing the contracts on a chain, or in a proposal, with wasm files.

use std::path::Path;

use cosmwasm_std::{CosmosMsg, WasmMsg};
use futures::TryStreamExt;
use nym_governance::founding::{CONTRACTS, Wasm, addresses_of};
use nyxd_client::{Code, QuorumContracts};
use serde::Serialize;
use serde_json::json;

use crate::args::Ran;
use crate::args::quorum::known;
use crate::output::Output;
use crate::{CliError, Session};

#[derive(Serialize)]
struct Comparison {
    /// Its name, or its address if the network file does not name it.
    contract: String,
    code_id: u64,
    /// `None` if no code has this ID yet.
    checksum: Option<String>,
    /// `None` if the network file does not name the contract.
    local_checksum: Option<String>,
    matches: bool,
}

pub(super) async fn compare(session: &Session, folder: &Path, proposal: Option<u64>) -> Ran {
    let (network, chain) = (session.network()?, session.queries()?);
    let addresses = addresses_of(&network)?;
    let (mut used, mut unchecked): (Vec<(String, u64)>, Vec<String>) = Default::default();
    if let Some(id) = proposal {
        let messages = known(&QuorumContracts::of(&network, chain.clone())?.multisig, id).await?.msgs;
        for (index, message) in messages.into_iter().enumerate() {
            if let CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, new_code_id, .. }) = message {
                used.push((contract_addr, new_code_id));
            } else {
                unchecked.push(format!("message {}, which is no migration", index + 1));
            }
        }
    } else {
        for address in addresses.values() {
            used.push((address.to_string(), chain.contract_info(address).await?.code_id));
        }
        let unnamed = CONTRACTS.iter().filter(|contract| !addresses.contains_key(contract.name));
        unchecked.extend(unnamed.map(|contract| format!("{}, which the network file does not name", contract.name)));
    }
    if used.is_empty() {
        return Err(match proposal {
            Some(id) => CliError::value("the proposal", id, "it migrates no contract"),
            None => CliError::value("the network", &network.details.network_name, "it names no contract"),
        });
    }

    let codes: Vec<Code> = chain.codes().try_collect().await?;
    let mut comparisons = Vec::new();
    for (address, code_id) in used {
        let checksum = codes.iter().find(|code| code.id == code_id).map(|code| hex::encode(&code.checksum));
        let ours = CONTRACTS.iter().find(|one| addresses.get(one.name).is_some_and(|own| own.as_ref() == address));
        let local = ours.map(|one| Wasm::read(&folder.join(one.file))).transpose()?;
        let local_checksum = local.map(|wasm| hex::encode(wasm.checksum));
        let matches = checksum.is_some() && checksum == local_checksum;
        let contract = ours.map_or(address, |one| one.name.to_owned());
        comparisons.push(Comparison { contract, code_id, checksum, local_checksum, matches });
    }
    let mut lines: Vec<String> = comparisons.iter().map(Comparison::line).collect();
    lines.extend(unchecked.iter().map(|what| format!("not compared: {what}")));
    if let Some(id) = proposal {
        lines.push(format!("only the code was compared: `nym-cli quorum show {id}` lists all that the proposal does"));
    }
    let result = Output::json(&json!({"contracts": comparisons, "not_compared": unchecked}))?;
    result.with_text(lines.join("\n")).if_it_holds(comparisons.iter().all(|one| one.matches))
}

impl Comparison {
    fn line(&self) -> String {
        let detail = match (&self.checksum, &self.local_checksum) {
            (None, _) => "does not exist yet".to_owned(),
            (Some(checksum), _) if self.matches => checksum.clone(),
            (Some(checksum), Some(local)) => format!("{checksum}, but the file is {local}"),
            (Some(checksum), None) => format!("{checksum}, for a contract that the network file does not name"),
        };
        let verdict = if self.matches { "same" } else { "DIFFERS" };
        format!("{verdict:8} {:9} code {}: {detail}", nym_files::escape(&self.contract), self.code_id)
    }
}
