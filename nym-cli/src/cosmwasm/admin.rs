//! Checks that a contract's new admin will be able to act. Nobody can undo a handover to one that cannot.

use nym_governance::founding::{GOVERNING_MULTISIG, can_govern};
use nym_multisig_contract::constants::CONTRACT_NAME;
use nyxd_client::{AccountId, QueryClient};
use serde::Deserialize;

use crate::CliError;

/// What cw2 stores.
#[derive(Deserialize)]
struct ContractVersion {
    contract: String,
    version: String,
}

/// Accepts an account that has signed a transaction, and the network's multisig if it can govern.
pub(crate) async fn ensure_can_act(
    queries: &QueryClient,
    admin: &AccountId,
    multisig: Option<&str>,
) -> Result<(), CliError> {
    let doubt = if multisig == Some(admin.as_ref()) {
        match serde_json::from_slice(&queries.raw_query(admin, b"contract_info").await?) {
            Ok(ContractVersion { contract, version }) if contract == CONTRACT_NAME && can_govern(&version) => {
                return Ok(());
            }
            _ => format!("is not a multisig of version {GOVERNING_MULTISIG} or later (migrate it first)"),
        }
    } else if admin.to_bytes().len() == 32 {
        "is a contract address, but not that of the network's multisig".into()
    } else if queries.account(admin).await?.is_none_or(|account| account.sequence == 0) {
        "has never signed a transaction (send one from it first)".into()
    } else {
        return Ok(());
    };
    Err(CliError::Refused(format!(
        "{admin} {doubt}, so the contract might be locked for good: pass --force to hand it over anyway"
    )))
}
