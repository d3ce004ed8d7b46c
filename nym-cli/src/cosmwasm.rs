//! Codes and contracts of any kind.

pub(crate) mod admin;

use std::fmt;
use std::path::Path;

use futures::TryStreamExt;
use nym_files::{Kind, failed};
use nyxd_client::{AccountId, Ledger, QueryClient, SigningClient};
use serde::Serialize;
use serde_json::Value;

use crate::{CliError, Receipt};

/// An uploaded code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Uploaded {
    /// Its id.
    pub code_id: u64,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl fmt::Display for Uploaded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "code id {}\n{}", self.code_id, self.receipt)
    }
}

/// A new contract.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Instantiated {
    /// Its address.
    pub contract_address: String,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl fmt::Display for Instantiated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "contract {}\n{}", self.contract_address, self.receipt)
    }
}

/// An entry of a contract's storage as dumps hold it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DumpedEntry {
    /// Storage key, hex.
    pub key: String,
    /// Stored bytes, base64.
    pub value: String,
}

/// Uploads a wasm file.
///
/// # Errors
/// [`CliError::File`] when it cannot be read, [`CliError::Value`] when it is no wasm, and as [`SigningClient::upload`].
pub async fn upload(client: &SigningClient, path: &Path, memo: &str) -> Result<Uploaded, CliError> {
    const WASM: &[u8] = b"\0asm";
    const GZIP: &[u8] = &[0x1f, 0x8b];
    let bytes = Kind::Wasm.read_bytes(path).map_err(failed("read", path))?;
    if !bytes.starts_with(WASM) && !bytes.starts_with(GZIP) {
        return Err(CliError::value("the code", path.display(), "it is not a wasm file"));
    }
    let (code_id, sent) = client.upload(&bytes, memo).await?;
    Ok(Uploaded { code_id, receipt: Receipt::from(&sent) })
}

/// All of a contract's storage (`docs/protocol/mixnet-contract.md §6.2`).
///
/// # Errors
/// When there is no such contract.
pub(crate) async fn raw_state(queries: &QueryClient, contract: &AccountId) -> Result<Vec<DumpedEntry>, CliError> {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    // The list of a contract that is not there is empty, which would look like an answer.
    queries.contract_info(contract).await?;
    let entries: Vec<_> = queries
        .contract_state(contract)
        .map_ok(|entry| DumpedEntry { key: hex::encode(entry.key), value: STANDARD.encode(entry.value) })
        .try_collect()
        .await?;
    Ok(entries)
}

/// Asks a contract.
pub async fn query(queries: &QueryClient, contract: &AccountId, json: &str) -> Result<Value, CliError> {
    let answer = Ledger::query(queries, contract, json.into()).await?;
    nym_program::plain_value(&answer)
        .ok_or_else(|| CliError::value("the response", "", "it cannot be represented as plain JSON"))
}
