//! Scenarios of the name service and the directory of services (`docs/protocol/names.md`).

mod both;
mod deployment;
mod names;
mod services;

pub use deployment::{DAY, DEPOSIT, Leases, TERM_DAYS, address_of};

use crate::{Engine, Scenario};

/// All scenarios of the two contracts.
#[must_use]
pub fn scenarios<E: Engine>() -> Vec<Scenario<E>> {
    scenarios![
        both::published_answers,
        both::a_signature_serves_one_sender_once,
        both::deposits_and_their_admin,
        both::expiry_and_renewal,
        names::look_alikes,
        names::squatting_costs,
        names::the_longest_lists_are_answered,
        services::deleting_by_address,
    ]
}
