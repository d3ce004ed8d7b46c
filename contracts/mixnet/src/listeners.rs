//! Contracts that upstream's tells when a node has left (`docs/protocol/mixnet-contract.md` §2.2). A network that migrates keeps them.

use cosmwasm_std::{Addr, StdResult, Storage, SubMsg, from_json, wasm_execute};
use cw_storage_plus::Item;
use serde::{Deserialize, Serialize};

use crate::state::{STATE, TOTALS};
use crate::types::NodeId;

/// The reply to a failed call, which is ignored: no listener may keep a node from leaving.
pub(crate) const FAILED_CALL: u64 = 2;
const MAX_GAS: u64 = 1_000_000;
/// It exists only where the contract was upstream's. The families contract listens too.
const LISTENERS: Item<Vec<Addr>> = Item::new("unbond_listeners");

#[derive(Deserialize)]
struct UpstreamState {
    geolocation_contract_address: Option<Addr>,
    directory_contract_address: Option<Addr>,
    performance_contract_address: Option<Addr>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Notice {
    OnNymNodeUnbond { node_id: NodeId },
}

/// Saves the addresses that our `state` has no fields for. It must come before the first write of that.
#[inline(never)]
pub(crate) fn keep(storage: &mut dyn Storage) -> StdResult<()> {
    let is_upstream = !TOTALS.exists(storage) && !LISTENERS.exists(storage);
    let Some(state) = storage.get(STATE.as_slice()).filter(|_| is_upstream) else { return Ok(()) };
    let state: UpstreamState = from_json(state)?;
    let named =
        [state.geolocation_contract_address, state.directory_contract_address, state.performance_contract_address];
    LISTENERS.save(storage, &named.into_iter().flatten().collect())
}

#[inline(never)]
pub(crate) fn tell_of_unbonding(storage: &dyn Storage, node_id: NodeId, messages: &mut Vec<SubMsg>) -> StdResult<()> {
    let Some(mut listeners) = LISTENERS.may_load(storage)? else { return Ok(()) };
    listeners.insert(0, STATE.load(storage)?.node_families_contract_address);
    for listener in listeners.into_iter().filter(|listener| !listener.as_str().is_empty()) {
        let call = wasm_execute(listener, &Notice::OnNymNodeUnbond { node_id }, Vec::new())?;
        messages.push(SubMsg::reply_on_error(call, FAILED_CALL).with_gas_limit(MAX_GAS));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::{mock_dependencies, mock_env};
    use cosmwasm_std::{Reply, SubMsgResult};

    use super::*;

    /// The state of upstream's contract, with names for the addresses.
    const NEWER_STATE: &str = r#"{"owner":"admin","rewarding_validator_address":"rewarder","vesting_contract_address":"vesting",
        "node_families_contract_address":null,"geolocation_contract_address":"geolocation","directory_contract_address":"directory",
        "performance_contract_address":"performance","rewarding_denom":"unym","params":{"delegations_params":{"minimum_delegation":null},
        "operators_params":{"minimum_pledge":{"denom":"unym","amount":"100000000"},"profit_margin":{"minimum":"0","maximum":"1"},
        "interval_operating_cost":{"minimum":"0","maximum":"1000000000000000"}},
        "config_score_params":{"version_weights":{"major":100,"minor":10,"patch":1,"prerelease":1},
        "version_score_formula_params":{"penalty":"0.995","penalty_scaling":"1.65"}}}}"#;

    #[test]
    fn upstreams_listeners_outlast_our_state_and_cannot_fail_an_unbonding() {
        let (mut deps, mut messages) = (mock_dependencies(), Vec::new());
        deps.storage.set(STATE.as_slice(), NEWER_STATE.as_bytes());
        tell_of_unbonding(&deps.storage, 7, &mut messages).unwrap();
        assert_eq!(messages, []);
        for _ in 0..2 {
            keep(&mut deps.storage).unwrap();
            STATE.update(&mut deps.storage, StdResult::Ok).unwrap();
        }
        tell_of_unbonding(&deps.storage, 7, &mut messages).unwrap();
        let call = |contract: &str| {
            let (contract_addr, msg) = (contract.into(), br#"{"on_nym_node_unbond":{"node_id":7}}"#.into());
            let call = cosmwasm_std::WasmMsg::Execute { contract_addr, msg, funds: vec![] };
            SubMsg::reply_on_error(call, FAILED_CALL).with_gas_limit(MAX_GAS)
        };
        assert_eq!(messages, ["geolocation", "directory", "performance"].map(call));
        let failure =
            Reply { id: FAILED_CALL, payload: [].into(), gas_used: 0, result: SubMsgResult::Err("no".into()) };
        crate::contract::reply(deps.as_mut(), mock_env(), failure).unwrap();
    }
}
