//! The contracts of a network.

use std::collections::BTreeMap;
use std::path::Path;

use cw2::ContractVersion;
use nym_contracts_common::compare_contract_versions;
use nym_files::{Kind, failed};
use nym_network::{Network, NymContracts};
use nyxd_client::leases::{names, services};
use nyxd_client::{
    AccountId, ChainFailure, ClientError, ContractInfo, QueryClient, dkg, ecash, group, mixnet, multisig,
    network_monitors, parse_address, vesting,
};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::founding::error::{Result, invalid};

/// The first version of the multisig through which members can administer and migrate every contract.
pub const GOVERNING_MULTISIG: &str = "2.0.0+nym.0.2.0";

/// Whether a multisig of this cw2 version is ours, and not older than [`GOVERNING_MULTISIG`]. For this project's programs alone.
#[doc(hidden)]
pub fn can_govern(version: &str) -> bool {
    version.contains("+nym.") && compare_contract_versions(version, GOVERNING_MULTISIG).is_ok_and(|order| order.is_ge())
}

/// A contract as this release knows it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Contract {
    /// Its name in commands and plans.
    pub name: &'static str,
    /// Its wasm file.
    pub file: &'static str,
    /// Its cw2 version.
    pub version: &'static str,
    /// Where it stores its admin. The multisig has none.
    pub(crate) admin_key: Option<&'static str>,
    field: fn(&mut NymContracts) -> &mut Option<String>,
}

macro_rules! contracts {
    ($($name:literal, $file:literal, $($module:ident)::+, $admin_key:expr, $field:ident;)*) => {
        [$(Contract {
            name: $name,
            file: $file,
            version: $($module)::+::constants::CONTRACT_VERSION,
            admin_key: $admin_key,
            field: |contracts| &mut contracts.$field,
        }),*]
    };
}

/// All contracts, in an order in which each can query those that it needs when it is instantiated.
pub static CONTRACTS: [Contract; 9] = contracts! {
    "mixnet", "mixnet_contract.wasm", mixnet::contract, Some("admin"), mixnet_contract_address;
    "vesting", "vesting_contract.wasm", vesting::contract, Some("adm"), vesting_contract_address;
    "monitors", "network_monitors.wasm", network_monitors::contract, Some("contract-admin"), network_monitors_contract_address;
    "names", "nym_name_service.wasm", names, Some("admin"), name_service_contract_address;
    "services", "nym_service_provider_directory.wasm", services, Some("admin"), service_provider_directory_contract_address;
    "group", "cw4_group.wasm", group::contract, Some("admin"), group_contract_address;
    "multisig", "cw3_flex_multisig.wasm", multisig::contract, None, multisig_contract_address;
    "ecash", "nym_ecash.wasm", ecash::contract, Some("contract_admin"), ecash_contract_address;
    "dkg", "nym_coconut_dkg.wasm", dkg::contract, Some("dkg-admin"), coconut_dkg_contract_address;
};

/// Addresses by the name of their contract.
pub type Addresses = BTreeMap<String, AccountId>;

/// The addresses that a network's description has.
///
/// # Errors
/// When one is malformed.
pub fn addresses_of(network: &Network) -> Result<Addresses> {
    let (mut known, prefix) = (network.details.contracts.clone(), &network.details.chain_details.bech32_account_prefix);
    let named = CONTRACTS.iter().filter_map(|contract| Some((contract.name, (contract.field)(&mut known).take()?)));
    named.map(|(name, address)| Ok((name.to_owned(), parse_address(&address, prefix)?))).collect()
}

pub(crate) fn description_of(addresses: &Addresses) -> NymContracts {
    let mut described = NymContracts::default();
    for contract in &CONTRACTS {
        *(contract.field)(&mut described) = addresses.get(contract.name).map(ToString::to_string);
    }
    described
}

/// A contract's code.
#[derive(Clone)]
#[non_exhaustive]
pub struct Wasm {
    /// The module.
    pub bytes: Vec<u8>,
    /// Its SHA-256, as chains show it.
    pub checksum: [u8; 32],
}

impl Wasm {
    /// Computes the checksum.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self { checksum: Sha256::digest(&bytes).into(), bytes }
    }

    /// Reads an uncompressed module.
    ///
    /// # Errors
    /// When the file is unreadable or holds something else.
    pub fn read(file: &Path) -> Result<Self> {
        let bytes = std::mem::take(&mut *Kind::Wasm.read_bytes(file).map_err(failed("read", file))?);
        if !bytes.starts_with(b"\0asm") {
            return Err(invalid("the contract", file.display(), "it is not a wasm file"));
        }
        Ok(Self::new(bytes))
    }
}

/// The contract at an address, if there is one.
///
/// # Errors
/// When the chain does not answer.
pub async fn deployed(
    chain: &QueryClient,
    address: &AccountId,
) -> std::result::Result<Option<ContractInfo>, ClientError> {
    match chain.contract_info(address).await {
        Err(error) if error.chain_failure().is_some_and(ChainFailure::is_not_found) => Ok(None),
        found => found.map(Some),
    }
}

/// A deployed contract's cw2 version, or `unknown`.
///
/// # Errors
/// When the chain does not answer.
pub async fn version(chain: &QueryClient, address: &AccountId) -> std::result::Result<String, ClientError> {
    let stored = chain.raw_query(address, cw2::CONTRACT.as_slice()).await?;
    Ok(serde_json::from_slice(&stored).map_or_else(|_| "unknown".to_owned(), |info: ContractVersion| info.version))
}

/// Reads storage directly, because an older contract's answers may not fit this release's types. Null if the key is absent.
pub(crate) async fn stored(
    chain: &QueryClient,
    contract: &AccountId,
    key: &str,
) -> std::result::Result<Value, ClientError> {
    Ok(serde_json::from_slice(&chain.raw_query(contract, key.as_bytes()).await?).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::can_govern;

    #[test]
    fn only_a_multisig_that_can_migrate_may_be_admin() {
        assert_eq!(["2.0.0+nym.0.2.0", "2.0.0+nym.0.10.0"].map(can_govern), [true; 2]);
        assert_eq!(["2.0.0+nym.0.1.1", "2.0.0", "3.0.0", ""].map(can_govern), [false; 4]);
    }
}
