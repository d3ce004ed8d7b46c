//! When packet keys change (`docs/protocol/mixnet-contract.md` §8.7). The arithmetic belongs to
//! [`KeyRotationState`].

use cosmwasm_std::{DepsMut, MessageInfo, Response, StdResult, Storage};

use crate::constants::{DEFAULT_KEY_VALIDITY_EPOCHS, MAXIMUM_KEY_VALIDITY_EPOCHS, MINIMUM_KEY_VALIDITY_EPOCHS};
use crate::error::ContractError;
use crate::state::{ADMIN, INTERVAL, KEY_ROTATION, KEY_VALIDITY};
use crate::types::{EpochId, KeyRotationState, KeyValidity};

/// Begins rotation with the contract.
pub(crate) fn initialise(storage: &mut dyn Storage, validity_epochs: Option<u32>) -> Result<(), ContractError> {
    begin(storage, validity_epochs.unwrap_or(DEFAULT_KEY_VALIDITY_EPOCHS), 0)
}

/// Begins rotation anew at the current epoch, with the validity that keys have had unless another is given. The number
/// of the rotation begins anew as well, which separates nodes from clients for a while: hence no message does this.
pub(crate) fn reset(storage: &mut dyn Storage, validity_epochs: Option<u32>) -> Result<(), ContractError> {
    let validity_epochs = match validity_epochs {
        Some(given) => given,
        None => validity(storage)?.epochs,
    };
    let current = INTERVAL.load(storage)?.current_epoch_absolute_id();
    begin(storage, validity_epochs, current)
}

/// Changes the validity from the next rotation on.
#[inline(never)]
pub(crate) fn update_key_validity(deps: DepsMut, info: &MessageInfo, epochs: u32) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    ensure_long_enough(epochs)?;
    if epochs > MAXIMUM_KEY_VALIDITY_EPOCHS {
        return Err(ContractError::TooLongRotationInterval { given: epochs, maximum: MAXIMUM_KEY_VALIDITY_EPOCHS });
    }
    let wanted = KeyValidity { epochs, ..validity(deps.storage)? };
    KEY_VALIDITY.save(deps.storage, &wanted)?;
    Ok(Response::new())
}

/// How long keys are valid, and when they change next.
pub(crate) fn validity(storage: &dyn Storage) -> StdResult<KeyValidity> {
    let (rotation, epoch) = (KEY_ROTATION.load(storage)?, INTERVAL.load(storage)?.current_epoch_absolute_id());
    let unchanged =
        KeyValidity { epochs: rotation.validity_epochs, next_rotation_start: rotation.next_rotation_start(epoch) };
    Ok(KEY_VALIDITY.may_load(storage)?.unwrap_or(unchanged))
}

/// Follows a changed validity into an epoch that begins.
///
/// Everybody computes the number of the rotation as (epoch − initial) / validity, and it has to go on counting, so the initial
/// epoch moves. It cannot move below 0, which a longer validity may need. Then the state names the longest one that fits, and
/// stays in the rotation's second epoch for the difference: first and last epochs, in which nodes act, are the true ones.
#[inline(never)]
pub(crate) fn advance(storage: &mut dyn Storage, epoch: EpochId) -> StdResult<()> {
    let Some(mut wanted) = KEY_VALIDITY.may_load(storage)? else { return Ok(()) };
    let mut rotation = KEY_ROTATION.load(storage)?;
    let id = rotation.rotation_id(epoch);
    let elapsed = if epoch < wanted.next_rotation_start {
        rotation.validity_epochs.saturating_sub(wanted.next_rotation_start - epoch).max(1)
    } else {
        rotation.validity_epochs = wanted.epochs.min(epoch.checked_div(id).unwrap_or(u32::MAX));
        wanted.next_rotation_start = epoch.saturating_add(wanted.epochs);
        if rotation.validity_epochs == wanted.epochs {
            KEY_VALIDITY.remove(storage);
        } else {
            KEY_VALIDITY.save(storage, &wanted)?;
        }
        0
    };
    rotation.initial_epoch_id = epoch.saturating_sub(elapsed).saturating_sub(id * rotation.validity_epochs);
    KEY_ROTATION.save(storage, &rotation)
}

fn begin(storage: &mut dyn Storage, validity_epochs: u32, initial_epoch_id: EpochId) -> Result<(), ContractError> {
    ensure_long_enough(validity_epochs)?;
    KEY_VALIDITY.remove(storage);
    Ok(KEY_ROTATION.save(storage, &KeyRotationState { validity_epochs, initial_epoch_id })?)
}

fn ensure_long_enough(given: u32) -> Result<(), ContractError> {
    if given < MINIMUM_KEY_VALIDITY_EPOCHS {
        return Err(ContractError::TooShortRotationInterval { given, minimum: MINIMUM_KEY_VALIDITY_EPOCHS });
    }
    Ok(())
}
