//! Writing the state as a document that [`super::NodeGenesis`] reads.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::bank::v1beta1::Metadata;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

use super::{AppState, AuthState, BankState, LoadedAccount, LoadedCode, LoadedContract, LoadedState, WasmState};
use crate::app::{App, AppError, BlockInfo};
use crate::clock::Nanos;
use crate::error::SdkError;
use crate::modules::auth::secp256k1_key;
use crate::tx::multisig_key;
use crate::wasm::service::proto::{AbsoluteTxPosition, AccessConfig, ContractCodeHistoryEntry, HistoryOperation};

type Json = serde_json::Result<Box<RawValue>>;

/// A JSON object as text. A tree of values would take many times the room, and would reorder the messages in a
/// contract's history and round their numbers.
macro_rules! object {
    ($($name:literal => $value:expr),+ $(,)?) => {
        to_raw_value(&BTreeMap::from([$(($name, to_raw_value(&$value)?)),+]))
    };
}

/// The state after the last block, with the members `auth`, `bank` and `wasm` of what `nyxd export` writes. Its
/// `genesis_time` is that block's time. Blocks and transactions are not in it.
///
/// # Errors
/// The database or the file of a code cannot be read.
pub fn dump(app: &App) -> Result<Box<RawValue>, AppError> {
    app.inspect(|ctx| {
        let mut state = AppState::default();
        ctx.router.modules().try_for_each(|module| module.export(ctx, &mut state))?;
        Ok(document(&ctx.block, &state).map_err(|error| SdkError::unregistered(error.to_string()))?)
    })
}

fn document(last: &BlockInfo, state: &AppState) -> Json {
    object! {
        "chain_id" => last.chain_id,
        "genesis_time" => Nanos(last.time_nanos.cast_signed()).rfc3339(),
        "initial_height" => last.height + 1,
        "app_state" => modules(state)?,
    }
}

impl AppState {
    /// With the text that a genesis document keeps of it.
    pub(crate) fn into_loaded(self) -> serde_json::Result<LoadedState> {
        Ok(LoadedState { text: modules(&self)?.get().into(), state: self.into() })
    }
}

fn modules(state: &AppState) -> Json {
    object! {
        "auth" => auth(&state.auth)?,
        "bank" => bank(&state.bank)?,
        "wasm" => state.wasm.as_ref().map(wasm).transpose()?,
    }
}

fn auth(AuthState { params, accounts }: &AuthState) -> Json {
    object! {
        "params" => object! {
            "max_memo_characters" => params.max_memo_characters.to_string(),
            "tx_sig_limit" => params.tx_sig_limit.to_string(),
            "tx_size_cost_per_byte" => params.tx_size_cost_per_byte.to_string(),
            "sig_verify_cost_ed25519" => params.sig_verify_cost_ed25519.to_string(),
            "sig_verify_cost_secp256k1" => params.sig_verify_cost_secp256k1.to_string(),
        }?,
        "accounts" => list(accounts, account)?,
    }
}

fn account(account: &LoadedAccount) -> Json {
    #[derive(Serialize)]
    struct Base<'a> {
        #[serde(rename = "@type", skip_serializing_if = "Option::is_none")]
        kind: Option<&'a str>,
        address: &'a str,
        pub_key: Option<Box<RawValue>>,
        account_number: String,
        sequence: String,
    }
    let base = Base {
        kind: account.module.is_none().then_some("/cosmos.auth.v1beta1.BaseAccount"),
        address: &account.address,
        pub_key: account.public_key.as_ref().map(public_key).transpose()?,
        account_number: account.number.to_string(),
        sequence: account.sequence.to_string(),
    };
    let Some(module) = &account.module else { return to_raw_value(&base) };
    object! {
        "@type" => "/cosmos.auth.v1beta1.ModuleAccount",
        "base_account" => base,
        "name" => module.name,
        "permissions" => module.permissions,
    }
}

fn public_key(key: &Any) -> Json {
    let Some(several) = multisig_key(key) else {
        return object! { "@type" => key.type_url, "key" => secp256k1_key(key).map(|key| BASE64.encode(key)) };
    };
    object! {
        "@type" => key.type_url,
        "threshold" => several.threshold,
        "public_keys" => list(&several.public_keys, public_key)?,
    }
}

fn bank(bank: &BankState) -> Json {
    let coin = |(denom, amount): (&String, &u128)| object! { "denom" => denom, "amount" => amount.to_string() };
    object! {
        "params" => object! { "default_send_enabled" => bank.default_send_enabled }?,
        "send_enabled" => list(&bank.send_enabled, |(denom, on)| object! { "denom" => denom, "enabled" => on })?,
        "balances" => list(&bank.balances, |one| {
            object! { "address" => one.address, "coins" => list(&one.coins, coin)? }
        })?,
        "denom_metadata" => list(&bank.metadata, metadata)?,
    }
}

fn metadata(metadata: &Metadata) -> Json {
    object! {
        "description" => metadata.description,
        "denom_units" => list(&metadata.denom_units, |unit| {
            object! { "denom" => unit.denom, "exponent" => unit.exponent, "aliases" => unit.aliases }
        })?,
        "base" => metadata.base,
        "display" => metadata.display,
        "name" => metadata.name,
        "symbol" => metadata.symbol,
        "uri" => metadata.uri,
        "uri_hash" => metadata.uri_hash,
    }
}

fn wasm(wasm: &WasmState) -> Json {
    let default = AccessConfig { permission: wasm.params.instantiate_default_permission, addresses: Vec::new() };
    object! {
        "params" => object! {
            "code_upload_access" => access(&wasm.params.code_upload_access)?,
            "instantiate_default_permission" => default.permission_name(),
        }?,
        "codes" => list(&wasm.codes, code)?,
        "contracts" => list(&wasm.contracts, contract)?,
        "sequences" => list(&wasm.sequences, |(key, next)| {
            object! { "id_key" => BASE64.encode(key), "value" => next.to_string() }
        })?,
    }
}

fn code(LoadedCode { id, info, wasm, pinned }: &LoadedCode) -> Json {
    object! {
        "code_id" => id.to_string(),
        "code_info" => object! {
            "code_hash" => BASE64.encode(&info.code_hash),
            "creator" => info.creator,
            "instantiate_config" => access(&info.instantiate_config)?,
        }?,
        "code_bytes" => BASE64.encode(wasm),
        "pinned" => pinned,
    }
}

fn contract(LoadedContract { address, info, state, history }: &LoadedContract) -> Json {
    object! {
        "contract_address" => address,
        "contract_info" => object! {
            "code_id" => info.code_id.to_string(),
            "creator" => info.creator,
            "admin" => info.admin,
            "label" => info.label,
            "created" => info.created.map(position).transpose()?,
            "ibc_port_id" => info.ibc_port_id,
            "ibc2_port_id" => info.ibc2_port_id,
        }?,
        "contract_state" => list(state, |(key, value)| {
            object! { "key" => hex::encode_upper(key), "value" => BASE64.encode(value) }
        })?,
        "contract_code_history" => list(history, history_entry)?,
    }
}

fn history_entry(entry: &ContractCodeHistoryEntry) -> Json {
    let operation = match entry.operation() {
        HistoryOperation::Unspecified => "UNSPECIFIED",
        HistoryOperation::Init => "INIT",
        HistoryOperation::Migrate => "MIGRATE",
        HistoryOperation::Genesis => "GENESIS",
    };
    object! {
        "operation" => format!("CONTRACT_CODE_HISTORY_OPERATION_TYPE_{operation}"),
        "code_id" => entry.code_id.to_string(),
        "updated" => entry.updated.map(position).transpose()?,
        // A node takes JSON whose strings are no UTF-8.
        "msg" => RawValue::from_string(String::from_utf8_lossy(&entry.msg).into_owned())?,
    }
}

fn position(position: AbsoluteTxPosition) -> Json {
    object! { "block_height" => position.block_height.to_string(), "tx_index" => position.tx_index.to_string() }
}

fn access(config: &AccessConfig) -> Json {
    object! { "permission" => config.permission_name(), "addresses" => config.addresses }
}

fn list<T>(items: impl IntoIterator<Item = T>, write: impl Fn(T) -> Json) -> serde_json::Result<Vec<Box<RawValue>>> {
    items.into_iter().map(write).collect()
}
