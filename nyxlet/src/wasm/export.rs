//! Codes and contracts for another chain to load.

use super::keeper::{Keeper, checksum_of, decode, plain};
use super::keys;
use crate::address;
use crate::app::Context;
use crate::app_state::{LoadedCode, LoadedContract, WasmState};
use crate::error::ExecResult;
use crate::store::StoreKey;

/// Everything but the indexes, which follow from it.
pub(super) fn read(keeper: &Keeper, ctx: &Context) -> ExecResult<WasmState> {
    let kv = ctx.kv(StoreKey::Wasm);
    let codes = kv.collect(keys::CODE_PREFIX, |id, info| {
        let (id, info) = (number(id)?, decode(info.clone())?);
        let wasm = keeper.engine.code(&checksum_of(&info)?).map_err(plain)?;
        Ok(LoadedCode { id, info, wasm, pinned: keeper.is_pinned(&kv, id)? })
    })?;
    let contracts = kv.collect(keys::CONTRACT_PREFIX, |contract, info| {
        Ok(LoadedContract {
            address: address::encode(contract),
            info: decode(info.clone())?,
            state: kv.collect(&keys::contract_store(contract), |key, value| Ok((key.to_vec(), value.to_vec())))?,
            history: kv.collect(&keys::history_prefix(contract), |_, entry| decode(entry.clone()))?,
        })
    })?;
    let mut sequences = Vec::new();
    for key in [keys::last_code_id(), keys::last_contract_id()] {
        if let Some(next) = kv.get(&key)? {
            sequences.push((key, number(&next)?));
        }
    }
    Ok(WasmState { params: keeper.params(ctx)?, codes, contracts, sequences })
}

fn number(bytes: &[u8]) -> ExecResult<u64> {
    bytes.try_into().map(u64::from_be_bytes).map_err(|_| plain("a stored number is not 8 bytes long"))
}
