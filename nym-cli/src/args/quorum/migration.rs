//! `quorum propose migrate`: one proposal for a whole release, or for some of its contracts.

use cosmwasm_std::{Binary, CosmosMsg, WasmMsg};
use futures::TryStreamExt;
use nym_governance::ContractKind;
use nym_governance::founding::{Wasm, addresses_of, migrate_message};
use nyxd_client::{Code, SigningClient};

use super::changes::contract_names;
use crate::args::network::Contracts;
use crate::gate::doubt_code;
use crate::output::progress;
use crate::{CliError, Session};

#[derive(Debug, clap::Args)]
pub(in crate::args) struct Migration {
    /// The contracts [default: all that run other code than the release's]
    #[arg(value_name = "CONTRACT", value_parser = contract_names())]
    named: Vec<ContractKind>,
    /// Code that is uploaded already, for one contract
    #[arg(long, value_name = "ID", conflicts_with = "contracts")]
    code_id: Option<u64>,
    #[command(flatten)]
    folder: Contracts,
}

impl Migration {
    /// Everything that can refuse the proposal without its code comes before the uploads, which cost fees.
    pub(super) async fn messages(self, session: &Session) -> Result<Vec<CosmosMsg>, CliError> {
        if self.code_id.is_some() && self.named.len() != 1 {
            return Err(CliError::Usage("--code-id needs the name of one contract"));
        }
        let (chain, governance) = (session.queries()?, session.governance()?);
        let addresses = addresses_of(&session.network()?)?;
        let folder = self.folder.folder();
        let stored: Vec<Code> = if self.code_id.is_some() { Vec::new() } else { chain.codes().try_collect().await? };
        let is_whole = self.named.is_empty();
        let mut planned = Vec::new();
        for kind in ContractKind::ALL.into_iter().filter(|kind| is_whole || self.named.contains(kind)) {
            let address = match governance.address(kind) {
                Some(address) => address,
                None if is_whole => {
                    progress(&format!("note: the env file has no address for the {kind} contract"));
                    continue;
                }
                None => return Err(CliError::value("the contract", kind, "the env file has no address for it")),
            };
            let current = chain.contract_info(address).await?;
            let is_ours = current.admin.as_ref() == governance.address(ContractKind::Multisig);
            let not_ours = || CliError::Refused(format!("the multisig is not the wasm admin of the {kind} contract"));
            if !is_ours && !is_whole {
                return Err(not_ours());
            }
            let code = match self.code_id {
                Some(id) => NewCode::Stored(id),
                None if !folder.is_dir() => {
                    let reason =
                        "it does not exist: install a release, or name a folder of wasm files with --contracts";
                    return Err(CliError::value("the contracts' folder", folder.display(), reason));
                }
                None => NewCode::File(Wasm::read(&folder.join(kind.contract().file))?),
            };
            // Only a migration links these two to other contracts, so theirs can be useful with the same code.
            let relinks = matches!(kind, ContractKind::Mixnet | ContractKind::Multisig);
            match code.is(current.code_id, &stored) {
                true if is_whole => {}
                true if !relinks => {
                    return Err(CliError::Refused(format!("the {kind} contract runs this code already")));
                }
                _ if !is_ours => return Err(not_ours()),
                _ => planned.push((kind, address.to_string(), code)),
            }
        }
        if planned.is_empty() {
            return Err(CliError::Refused("all contracts run this release's code already".to_owned()));
        }
        session.consent.settle(doubt_code(planned.iter().filter_map(|(_, address, code)| match code {
            NewCode::File(wasm) => Some(governance.compare_checksum(address, Some(&wasm.checksum))),
            NewCode::Stored(_) => None,
        })))?;

        let mut messages = Vec::new();
        let mut client = None;
        for (kind, contract_addr, code) in planned {
            let new_code_id = code.store(session, &mut client, kind, &stored).await?;
            let msg = Binary::from(migrate_message(kind.name(), &addresses).to_string().into_bytes());
            messages.push(WasmMsg::Migrate { contract_addr, new_code_id, msg }.into());
        }
        Ok(messages)
    }
}

enum NewCode {
    Stored(u64),
    File(Wasm),
}

impl NewCode {
    /// The chain may have equal code under several IDs.
    fn is(&self, id: u64, stored: &[Code]) -> bool {
        match self {
            Self::Stored(own) => *own == id,
            Self::File(wasm) => stored.iter().any(|code| code.id == id && code.checksum == wasm.checksum),
        }
    }

    /// Uploads it, unless the chain has it. The uploads share a `client`, so that a secret is not asked for each.
    async fn store(
        self,
        session: &Session,
        client: &mut Option<SigningClient>,
        kind: ContractKind,
        stored: &[Code],
    ) -> Result<u64, CliError> {
        let wasm = match self {
            Self::Stored(id) => return Ok(id),
            Self::File(wasm) => wasm,
        };
        if let Some(code) = stored.iter().find(|code| code.checksum == wasm.checksum) {
            return Ok(code.id);
        }
        let file = kind.contract().file;
        session.refuse_preview(&format!("{file} is not on the chain yet: `nym-cli cosmwasm upload` it first"))?;
        progress(&format!("uploading {file}"));
        let client = match client {
            Some(client) => client,
            None => client.insert(session.signing()?),
        };
        let id = client.upload(&wasm.bytes, "contract upload").await?.0;
        progress(&format!(
            "uploaded as code {id}: its fee is paid even if the proposal is refused, and another attempt reuses the code"
        ));
        Ok(id)
    }
}
