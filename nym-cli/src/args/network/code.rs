//! Comparing the contracts on a chain, or in a proposal, with wasm files.

use std::path::Path;

use cosmwasm_std::{CosmosMsg, WasmMsg};
use futures::future::try_join_all;
use nym_governance::Comparison;
use nym_governance::founding::{CONTRACTS, Wasm, addresses_of};
use nyxd_client::QuorumContracts;
use serde::Serialize;
use serde_json::json;

use crate::args::Ran;
use crate::args::quorum::known;
use crate::output::Output;
use crate::{CliError, Session};

#[derive(Serialize)]
struct Row {
    code_id: u64,
    #[serde(flatten)]
    code: Comparison,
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
        let infos = try_join_all(addresses.values().map(|address| chain.contract_info(address))).await?;
        used.extend(addresses.values().zip(infos).map(|(address, info)| (address.to_string(), info.code_id)));
        let unnamed = CONTRACTS.iter().filter(|contract| !addresses.contains_key(contract.name));
        unchecked.extend(unnamed.map(|contract| format!("{}, which the network file does not name", contract.name)));
    }
    if used.is_empty() {
        return Err(match proposal {
            Some(id) => CliError::value("the proposal", id, "it migrates no contract"),
            None => CliError::value("the network", &network.details.network_name, "it names no contract"),
        });
    }

    let governance = session.governance()?.with_release(folder.to_owned());
    let mut comparisons = Vec::new();
    let codes = try_join_all(used.iter().map(|(address, code_id)| governance.compare(address, *code_id))).await?;
    for ((address, code_id), code) in used.into_iter().zip(codes) {
        if let (Some(kind), None) = (governance.kind_of(&address), &code.local_checksum) {
            // Its error says what is wrong with the file.
            Wasm::read(&folder.join(kind.contract().file))?;
        }
        comparisons.push(Row { code_id, code });
    }
    let mut lines: Vec<String> = comparisons.iter().map(Row::line).collect();
    lines.extend(unchecked.iter().map(|what| format!("not compared: {what}")));
    if let Some(id) = proposal {
        lines.push(format!("only the code was compared: `nym-cli quorum show {id}` lists all that the proposal does"));
    }
    let result = Output::json(&json!({"contracts": comparisons, "not_compared": unchecked}))?;
    result.with_text(lines.join("\n")).if_it_holds(comparisons.iter().all(|one| one.code.matches))
}

impl Row {
    fn line(&self) -> String {
        let Comparison { contract, checksum, local_checksum, matches } = &self.code;
        let detail = match (checksum, local_checksum) {
            (None, _) => "does not exist yet".to_owned(),
            (Some(checksum), _) if *matches => checksum.clone(),
            (Some(checksum), Some(local)) => format!("{checksum}, but the file is {local}"),
            (Some(checksum), None) => format!("{checksum}, for a contract that the network file does not name"),
        };
        let verdict = if *matches { "same" } else { "DIFFERS" };
        format!("{verdict:8} {:9} code {}: {detail}", nym_files::escape(contract), self.code_id)
    }
}
