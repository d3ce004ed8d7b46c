//! Who administers a contract whose members vote on what its admin does. Every change of the admin counts as one of that
//! matter: what was proposed before is void.

use cosmwasm_std::{DepsMut, MessageInfo, Response, StdError};
use cw_controllers::{Admin, AdminError};

use crate::admin_actions::{ADMINISTRATION, changed};
use crate::handover::{self, HandoverError, OFFERED_ADMIN};

/// Names another admin at once: a wrong address is final. [`offer_admin`] cannot do that harm.
///
/// # Errors
/// When the sender is not the admin, or the address is none.
#[inline(never)]
pub fn update_admin<E>(admin: &Admin, deps: DepsMut, info: MessageInfo, to: &str) -> Result<Response, E>
where
    E: From<StdError> + From<AdminError>,
{
    let to = deps.api.addr_validate(to)?;
    changed(deps.storage, ADMINISTRATION)?;
    OFFERED_ADMIN.remove(deps.storage);
    Ok(admin.execute_update_admin(deps, info, Some(to))?)
}

/// Offers administration to an account, or to nobody any more.
///
/// # Errors
/// When the sender is not the admin, or the address is none.
#[inline(never)]
pub fn offer_admin<E>(admin: &Admin, deps: DepsMut, info: &MessageInfo, to: Option<&str>) -> Result<Response, E>
where
    E: From<StdError> + From<AdminError>,
{
    admin.assert_admin(deps.as_ref(), &info.sender)?;
    changed(deps.storage, ADMINISTRATION)?;
    Ok(handover::offer_admin(deps, &info.sender, to)?)
}

/// Makes the sender the admin, if it was asked.
///
/// # Errors
/// When it was not.
#[inline(never)]
pub fn accept_admin<E>(admin: &Admin, deps: DepsMut, info: MessageInfo) -> Result<Response, E>
where
    E: From<StdError> + From<HandoverError>,
{
    let accepted = handover::accept_admin(deps.storage, &info.sender)?;
    changed(deps.storage, ADMINISTRATION)?;
    admin.set(deps, Some(info.sender))?;
    Ok(accepted)
}
