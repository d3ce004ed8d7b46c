//! What an admin does because members voted for it.
//!
//! In a stock multisig a proposal that has passed never expires, and anybody can carry it out: one that everybody has
//! forgotten, or the second of two that were made for the same purpose. The message itself therefore tells until when it
//! is taken, and how often its matter had been changed when it was proposed; after another change it is void.

use cosmwasm_std::{StdError, StdResult, Storage, Timestamp};
use cw_storage_plus::Map;
use thiserror::Error;

/// Seconds after the proposal in which an admin's message is taken, votes included.
pub const ADMIN_ACTION_SECS: u64 = 7 * 86_400;

/// The matter of who is admin.
pub const ADMINISTRATION: &str = "administration";

/// How often each matter was changed, by whomever.
pub const ADMIN_CHANGES: Map<&str, u64> = Map::new("admin_changes");

/// Why a message that was voted for is not carried out.
#[derive(Debug, Error, PartialEq)]
pub enum StaleAction {
    /// Storage could not be read.
    #[error(transparent)]
    Std(#[from] StdError),
    /// It is too late.
    #[error("this could be carried out until {until} (Unix time): propose it again if it is still wanted")]
    Expired {
        /// The last second.
        until: u64,
    },
    /// It was decided on something that is not so any more.
    #[error("'{matter}' was changed after this was proposed: propose it again if it is still wanted")]
    Superseded {
        /// What was changed.
        matter: String,
    },
}

/// How often a matter was changed.
///
/// # Errors
/// When storage cannot be read.
pub fn changes_of(storage: &dyn Storage, matter: &str) -> StdResult<u64> {
    Ok(ADMIN_CHANGES.may_load(storage, matter)?.unwrap_or_default())
}

/// Counts a change: what was proposed about this matter before is void.
///
/// # Errors
/// When storage cannot be read.
pub fn changed(storage: &mut dyn Storage, matter: &str) -> StdResult<()> {
    let changes = changes_of(storage, matter)?;
    ADMIN_CHANGES.save(storage, matter, &changes.saturating_add(1))
}

/// Refuses what comes too late, or was proposed before the last change of its matter.
///
/// # Errors
/// [`StaleAction`] says which of the two it is.
pub fn ensure_current(
    storage: &dyn Storage,
    now: Timestamp,
    matter: &str,
    changes: u64,
    until: Timestamp,
) -> Result<(), StaleAction> {
    if now > until {
        return Err(StaleAction::Expired { until: until.seconds() });
    }
    if changes != changes_of(storage, matter)? {
        return Err(StaleAction::Superseded { matter: matter.to_owned() });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::MockStorage;

    use super::*;

    #[test]
    fn an_action_is_void_after_its_time_and_after_a_change_of_its_matter() {
        let mut storage = MockStorage::new();
        let [now, late] = [100, 101].map(Timestamp::from_seconds);
        ensure_current(&storage, now, "price", 0, now).unwrap();
        assert_eq!(ensure_current(&storage, late, "price", 0, now), Err(StaleAction::Expired { until: 100 }));
        changed(&mut storage, ADMINISTRATION).unwrap();
        ensure_current(&storage, now, "price", 0, now).unwrap();
        changed(&mut storage, "price").unwrap();
        let void = StaleAction::Superseded { matter: "price".to_owned() };
        assert_eq!(ensure_current(&storage, now, "price", 0, now), Err(void));
        ensure_current(&storage, now, "price", 1, now).unwrap();
    }
}
