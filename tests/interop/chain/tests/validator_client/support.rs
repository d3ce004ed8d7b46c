//! Contracts of a test's own on the localnet's chain, on which nobody but the published client acts.

use anyhow::{Context, Result, anyhow, ensure};
use interop_chain::ChainProgram;
pub use nym_validator_client::DirectSigningHttpRpcNyxdClient as Client;
use nym_validator_client::nyxd::error::NyxdError;
use nym_validator_client::nyxd::{Coin, CosmWasmClient};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{client, parse};

/// Who makes the contracts, and so is their admin.
pub const ADMIN: &str = "user-1";

/// Makes a contract once more, with the localnet's message but for `changes`. Clients that are made afterwards use the new one.
pub async fn replace(localnet: &mut ChainProgram, name: &str, changes: Value) -> Result<String> {
    let history = client(localnet, ADMIN)?.get_contract_code_history(&parse(&localnet.report.contracts[name])?).await?;
    let mut message: serde_json::Map<String, Value> = serde_json::from_slice(&history[0].msg)?;
    message.append(&mut typed(changes)?);
    instantiate(localnet, name, history[0].code_id, json!(message)).await
}

/// Makes a contract that a localnet without a quorum leaves out.
pub async fn deploy(localnet: &mut ChainProgram, name: &str, file: &str, message: Value) -> Result<String> {
    let wasm = std::fs::read(format!("{}/../../../target/contracts/{file}", env!("CARGO_MANIFEST_DIR")))?;
    let uploaded = client(localnet, ADMIN)?.upload(wasm, "", None).await?;
    instantiate(localnet, name, uploaded.code_id, message).await
}

async fn instantiate(localnet: &mut ChainProgram, name: &str, code_id: u64, message: Value) -> Result<String> {
    let made = client(localnet, ADMIN)?.instantiate(code_id, &message, name.to_owned(), "", None, None).await?;
    localnet.report.contracts.insert(name.to_owned(), made.contract_address.to_string());
    Ok(made.contract_address.to_string())
}

/// The chain's clock shows in blocks only, and blocks come with transactions.
pub async fn make_block(user: &Client) -> Result<()> {
    user.send(&user.address(), vec![nym(1)], "", None).await?;
    Ok(())
}

/// Holds if the contract has refused with these words.
pub fn refused<T>(result: Result<T, NyxdError>, words: &str) -> Result<()> {
    let error = result.err().ok_or_else(|| anyhow!("taken instead of refused with '{words}'"))?;
    ensure!(error.to_string().contains(words), "not '{words}': {error}");
    Ok(())
}

/// A published type from its JSON.
pub fn typed<T: DeserializeOwned>(value: Value) -> Result<T> {
    serde_json::from_value(value).context(std::any::type_name::<T>())
}

pub fn nym(amount: u128) -> Coin {
    Coin::new(amount * 1_000_000, "unym")
}
