//! Administration that is handed over in two steps: a valid but wrong address then costs nothing, since nobody accepts
//! there. The admin itself is kept by the contract.

use cosmwasm_std::{Addr, DepsMut, Response, StdError, StdResult, Storage};
use cw_storage_plus::Item;
use thiserror::Error;

/// Who was offered to administer the contract and has not accepted yet.
pub const OFFERED_ADMIN: Item<Addr> = Item::new("offered_admin");

/// Why an offer of administration cannot be accepted.
#[derive(Debug, Error, PartialEq)]
pub enum HandoverError {
    /// Storage could not be read.
    #[error(transparent)]
    Std(#[from] StdError),
    /// The sender was not asked.
    #[error("administration was not offered to {sender}: the admin has to send 'offer_admin' with this address first")]
    NotOffered {
        /// Who wanted to accept.
        sender: Addr,
    },
}

/// Offers administration to an account, instead of any that was offered it before, or to nobody any more. The caller has
/// made sure that the admin asks.
///
/// # Errors
/// When the address is none.
pub fn offer_admin(deps: DepsMut, sender: &Addr, to: Option<&str>) -> StdResult<Response> {
    let offered = match to {
        Some(address) => {
            let address = deps.api.addr_validate(address)?;
            OFFERED_ADMIN.save(deps.storage, &address)?;
            address.into_string()
        }
        None => {
            OFFERED_ADMIN.remove(deps.storage);
            "None".to_owned()
        }
    };
    Ok(Response::new()
        .add_attribute("action", "offer_admin")
        .add_attribute("offered_to", offered)
        .add_attribute("sender", sender))
}

/// Takes up the offer that was made to the sender. The caller then makes it the admin.
///
/// # Errors
/// [`HandoverError::NotOffered`] when there is no such offer.
pub fn accept_admin(storage: &mut dyn Storage, sender: &Addr) -> Result<Response, HandoverError> {
    if OFFERED_ADMIN.may_load(storage)?.as_ref() != Some(sender) {
        return Err(HandoverError::NotOffered { sender: sender.clone() });
    }
    OFFERED_ADMIN.remove(storage);
    Ok(Response::new().add_attribute("action", "accept_admin").add_attribute("admin", sender))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::mock_dependencies;

    use super::*;

    #[test]
    fn only_who_was_asked_last_can_accept_and_only_once() {
        let mut deps = mock_dependencies();
        let [admin, wrong, right] = ["admin", "wrong", "right"].map(|name| deps.api.addr_make(name));
        assert!(offer_admin(deps.as_mut(), &admin, Some("nobody")).is_err());
        offer_admin(deps.as_mut(), &admin, Some(wrong.as_str())).unwrap();
        offer_admin(deps.as_mut(), &admin, Some(right.as_str())).unwrap();
        let refusal = accept_admin(&mut deps.storage, &wrong).unwrap_err();
        assert_eq!(refusal, HandoverError::NotOffered { sender: wrong });
        accept_admin(&mut deps.storage, &right).unwrap();
        assert!(accept_admin(&mut deps.storage, &right).is_err());
        // An offer can be taken back.
        offer_admin(deps.as_mut(), &admin, Some(right.as_str())).unwrap();
        offer_admin(deps.as_mut(), &admin, None).unwrap();
        assert!(accept_admin(&mut deps.storage, &right).is_err());
    }
}
