//! The contracts of a network, and which of them the chain already has.
//!
//! The chain is the only record of addresses, so they are found after an interruption at any point, and in homes of any release.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use nym_contracts_common::compare_contract_versions;
use nym_governance::founding::{Addresses, CONTRACTS, Contract, Wasm, deployed, version};
use nyxd_client::{AccountId, Code, ContractInfo, QueryClient, contract_address};

use crate::accounts::Accounts;
use crate::artefacts;
use crate::error::LocalnetError;
use crate::setup::Setup;

/// Salt of every address; the creator and the first code make the difference.
pub const SALT: &[u8] = b"localnet";

/// Fails unless this release can migrate from the deployed version.
pub fn check_version(contract: &Contract, deployed: &str) -> Result<(), LocalnetError> {
    if compare_contract_versions(deployed, contract.version).is_ok_and(|order| order.is_le()) {
        return Ok(());
    }
    Err(LocalnetError::NewerContract {
        name: contract.name,
        deployed: deployed.to_owned(),
        supported: contract.version,
    })
}

/// Addresses of contracts by name. Accounts stand for those that are left out.
pub type Contracts = Addresses;

/// Code by the name of its contract.
pub type Codes = BTreeMap<&'static str, Wasm>;

/// Reads the code of every contract that is not left out.
pub fn read(setup: &Setup, accounts: &Accounts) -> Result<Codes, LocalnetError> {
    let is_left_out = |name| setup.no_quorum && accounts.placeholders.iter().any(|account| account.role == name);
    let wanted = CONTRACTS.iter().filter(|contract| !is_left_out(contract.name));
    wanted.map(|contract| Ok((contract.name, artefacts::read(&setup.contracts, contract.file)?))).collect()
}

/// Where each contract is, or will be. Fails if one would have to be migrated to an older version. Sends nothing.
pub async fn locate(chain: &QueryClient, accounts: &Accounts, codes: &Codes) -> Result<Contracts, LocalnetError> {
    let placeholders = accounts.placeholders.iter().map(|account| (account.role.clone(), account.address.clone()));
    let mut contracts: Contracts = placeholders.collect();
    let stored = stored_codes(chain, accounts).await?;
    for contract in &CONTRACTS {
        let (creator, wasm) = (&accounts.admin(contract.name).address, codes.get(contract.name));
        if let Some(found) = first_instance(chain, creator, &stored).await? {
            let is_ours = stored.iter().any(|code| code.id == found.code_id);
            if is_ours && wasm.and_then(|wasm| code_id(&stored, wasm)) != Some(found.code_id) {
                check_version(contract, &version(chain, &found.address).await?)?;
            }
            contracts.insert(contract.name.to_owned(), found.address);
        } else if let Some(wasm) = wasm {
            contracts.insert(contract.name.to_owned(), contract_address(&wasm.checksum, creator, SALT)?);
        }
    }
    Ok(contracts)
}

/// Earlier releases deployed a second instance when the code changed, and then failed. The first holds the user's state.
async fn first_instance(
    chain: &QueryClient,
    creator: &AccountId,
    stored: &[Code],
) -> Result<Option<ContractInfo>, LocalnetError> {
    for code in stored {
        if let Some(found) = deployed(chain, &contract_address(&code.checksum, creator, SALT)?).await? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// What earlier runs uploaded, oldest first.
pub(crate) async fn stored_codes(chain: &QueryClient, accounts: &Accounts) -> Result<Vec<Code>, LocalnetError> {
    let is_ours = |code: &Code| std::future::ready(code.creator == accounts.master.address);
    Ok(chain.codes().try_filter(is_ours).try_collect().await?)
}

/// The id of the latest upload of this code.
pub fn code_id(stored: &[Code], wasm: &Wasm) -> Option<u64> {
    stored.iter().rfind(|code| code.checksum == wasm.checksum).map(|code| code.id)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn the_addresses_of_released_homes_follow_from_their_stored_code() {
        let accounts = Accounts::derive(nyxlet::mnemonic::PUBLIC_MNEMONIC.parse().unwrap(), 0, 0).unwrap();
        for (release, count) in [
            ("ccd6d9b", 5),
            ("96829f30", 9),
            ("5f2fba63", 9),
            ("7ca8ec3a", 9),
            ("be36c966", 9),
            ("89fce2d3", 9),
            ("f17ea1db", 9),
        ] {
            let folder = format!("{}/tests/released/{release}", env!("CARGO_MANIFEST_DIR"));
            let [env, checksums] = ["localnet.env", "code-checksums.txt"]
                .map(|name| std::fs::read_to_string(format!("{folder}/{name}")).unwrap());
            let found = accounts.admins.iter().filter(|admin| {
                let address =
                    |checksum| contract_address(&hex::decode(checksum).unwrap(), &admin.address, SALT).unwrap();
                checksums.lines().any(|checksum| env.contains(&address(checksum).to_string()))
            });
            assert_eq!(found.count(), count, "{release}");
        }
    }
}
