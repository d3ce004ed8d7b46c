//! Scenarios of the vesting contract with the mixnet contract: every message and question of
//! `docs/protocol/quorum-contracts.md` §7.

mod accounts;
mod delegations;
mod deployment;
mod nodes;
mod payments;

pub use deployment::Vesting;
pub use payments::a_refused_message_stops_no_epoch;

use crate::{Engine, Scenario};

/// All scenarios of the vesting contract.
#[must_use]
pub fn scenarios<E: Engine>() -> Vec<Scenario<E>> {
    scenarios![
        accounts::answers,
        accounts::refusals_of_the_admin,
        accounts::withdrawing_what_is_vested,
        accounts::other_owners_and_stakers,
        delegations::delegating_and_undelegating,
        delegations::leaving_while_no_epoch_ends,
        delegations::two_delegations_of_one_owner,
        delegations::what_comes_too_late_comes_back_alone,
        delegations::caps,
        delegations::becoming_the_owners_own,
        delegations::the_admin_makes_stakes_their_owners_own,
        nodes::a_bonded_node,
        nodes::old_forms_of_bonding,
        nodes::who_may_act,
        payments::the_link_is_fixed_and_returns_bring_their_coins,
        payments::a_replaced_contract_takes_its_stakes_back,
    ]
}
