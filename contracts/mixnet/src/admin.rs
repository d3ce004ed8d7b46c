//! The admin and the rewarding validator (`docs/protocol/mixnet-contract.md` §3.4).

use cosmwasm_std::{Addr, DepsMut, Event, MessageInfo, Response, StdResult, Storage};
use nym_contracts_common::handover::{self, OFFERED_ADMIN};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::state::{ADMIN, STATE};

/// Hands administration over at once: a wrong address is final. [`offer_admin`] cannot do that harm.
#[inline(never)]
pub(crate) fn update_admin(mut deps: DepsMut, info: MessageInfo, admin: &str) -> Result<Response, ContractError> {
    let admin = deps.api.addr_validate(admin)?;
    let response = ADMIN.execute_update_admin(deps.branch(), info, Some(admin.clone()))?;
    OFFERED_ADMIN.remove(deps.storage);
    note_admin(deps.storage, admin)?;
    Ok(response)
}

/// Offers administration to an account.
#[inline(never)]
pub(crate) fn offer_admin(deps: DepsMut, info: &MessageInfo, admin: Option<&str>) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    Ok(handover::offer_admin(deps, &info.sender, admin)?)
}

/// Makes the sender the admin, if it was asked.
#[inline(never)]
pub(crate) fn accept_admin(mut deps: DepsMut, info: MessageInfo) -> Result<Response, ContractError> {
    let accepted = handover::accept_admin(deps.storage, &info.sender)?;
    ADMIN.set(deps.branch(), Some(info.sender.clone()))?;
    note_admin(deps.storage, info.sender)?;
    Ok(accepted)
}

/// Copies the admin to where readers of old layouts look.
fn note_admin(storage: &mut dyn Storage, admin: Addr) -> StdResult<()> {
    let mut state = STATE.load(storage)?;
    state.owner = Some(admin);
    STATE.save(storage, &state)
}

/// Changes the rewarding validator, the account that advances epochs.
#[inline(never)]
pub(crate) fn update_rewarding_validator_address(
    deps: DepsMut,
    info: &MessageInfo,
    address: &str,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    let new = deps.api.addr_validate(address)?;
    let mut state = STATE.load(deps.storage)?;
    let old = std::mem::replace(&mut state.rewarding_validator_address, new.clone());
    STATE.save(deps.storage, &state)?;
    Ok(Response::new().add_event(
        Event::new(events::REWARDING_VALIDATOR_ADDRESS_UPDATE)
            .add_attribute(attributes::OLD_REWARDING_VALIDATOR_ADDRESS, old)
            .add_attribute(attributes::NEW_REWARDING_VALIDATOR_ADDRESS, new),
    ))
}
