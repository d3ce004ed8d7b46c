//! Restricting payouts to the owners of bonded nodes (`docs/protocol/quorum-contracts.md` §15.1).

use cosmwasm_std::{Addr, Deps, DepsMut, Empty, MessageInfo, Response, StdError, StdResult};
use serde::{Deserialize, Serialize};

use crate::error::ContractError;
use crate::state::{ADMIN, PAYOUT_RESTRICTION};

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum MixnetQuery<'a> {
    GetOwnedNymNode { address: &'a Addr },
}

#[derive(Deserialize)]
struct Ownership {
    details: Option<Empty>,
}

/// Sets or lifts the restriction.
#[inline(never)]
pub(crate) fn restrict(deps: DepsMut, info: &MessageInfo, mixnet: Option<&str>) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    if let Some(mixnet) = mixnet {
        let mixnet = deps.api.addr_validate(mixnet)?;
        // A wrong address would stop every payout.
        owns_node(deps.as_ref(), &mixnet, &info.sender)
            .map_err(|error| StdError::generic_err(format!("{mixnet} is not a mixnet contract: {error}")))?;
        PAYOUT_RESTRICTION.save(deps.storage, &mixnet)?;
    } else {
        PAYOUT_RESTRICTION.remove(deps.storage);
    }
    let mixnet = mixnet.unwrap_or("none");
    Ok(Response::new().add_attribute("action", "restrict_payouts").add_attribute("mixnet_contract", mixnet))
}

/// Refuses an account that the restriction excludes.
#[inline(never)]
pub(crate) fn ensure_may_be_paid(deps: Deps, payee: &Addr) -> StdResult<()> {
    match PAYOUT_RESTRICTION.may_load(deps.storage)? {
        Some(mixnet) if !owns_node(deps, &mixnet, payee)? => Err(StdError::generic_err(format!(
            "this network pays only owners of bonded nodes, and {payee} owns none: bond the node, and name its owner as payee"
        ))),
        _ => Ok(()),
    }
}

#[inline(never)]
fn owns_node(deps: Deps, mixnet: &Addr, address: &Addr) -> StdResult<bool> {
    let owned: Ownership = deps.querier.query_wasm_smart(mixnet, &MixnetQuery::GetOwnedNymNode { address })?;
    Ok(owned.details.is_some())
}
