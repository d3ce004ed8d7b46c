//! Scenarios of the mixnet contract: every message of `docs/protocol/mixnet-contract.md` §3, the
//! reward vectors of §10, the storage layout of §6 and the refusals of §12.

mod admin;
mod changes;
mod delegations;
mod deployment;
mod epochs;
mod exits;
mod explorers;
mod funding;
mod identity;
mod key_validity;
mod legacy;
mod lengths;
mod limits;
mod moves;
mod nodes;
mod payments;
mod refusals;
mod removals;
mod rewarders;
mod stake_table;
mod storage;
mod vectors;

pub use deployment::{Mixnet, attributes_of, dec, instantiation, nym, percent, usual_costs};
pub use identity::NodeIdentity;
pub use payments::a_payment_that_fails_is_kept;

use crate::{Engine, Scenario};

/// All scenarios of the mixnet contract.
#[must_use]
pub fn scenarios<E: Engine>() -> Vec<Scenario<E>> {
    scenarios![
        nodes::bonding,
        nodes::pages_of_nodes,
        nodes::configuration,
        nodes::pledge_changes,
        nodes::cost_params,
        nodes::operator_reward,
        nodes::leaving,
        nodes::leaving_with_delegations,
        delegations::delegating_and_undelegating,
        delegations::undelegating_what_was_added_since,
        delegations::one_account_cannot_fill_the_queue,
        delegations::delegator_reward,
        delegations::refund_when_the_node_leaves,
        delegations::pages_of_delegations,
        delegations::large_and_old_delegations,
        epochs::a_whole_cycle,
        epochs::reconciling_in_steps,
        epochs::nodes_that_earn_nothing,
        epochs::estimates,
        epochs::key_rotation,
        epochs::catching_up,
        epochs::takeover,
        exits::requested_in_a_transition_they_wait_for_the_next,
        exits::a_pledge_reduction_is_one,
        exits::a_rewarder_that_stops_keeps_nobody,
        exits::longer_epochs_keep_nobody,
        exits::completed_out_of_turn_they_strand_no_coins,
        exits::a_delayed_proposal_waits_for_them,
        exits::a_halt_does_not_use_up_the_delay,
        moves::stake_moves_without_spare_coins_or_a_lost_epoch,
        moves::impossible_moves_are_refused,
        moves::stake_stays_if_its_target_leaves,
        moves::a_later_undelegation_returns_everything,
        moves::a_partial_undelegation_is_an_exit,
        moves::pages_of_moves,
        rewarders::members_take_turns,
        rewarders::a_rewarder_that_crawls_is_relieved,
        rewarders::rewards_and_roles_are_checked,
        rewarders::an_absurd_set_holds_no_epoch,
        rewarders::a_new_contract_needs_three_of_four,
        rewarders::a_group_that_holds_the_transition_keeps_nobody,
        admin::admin_and_validator,
        admin::handover_in_two_steps,
        admin::settings,
        admin::narrowed_ranges,
        admin::releases,
        admin::active_set,
        admin::rewarding_params,
        admin::a_pool_made_smaller_than_its_payments,
        admin::migration,
        lengths::interval_config,
        lengths::longer_epochs_begin_with_the_next_interval,
        payments::a_funded_contract_is_solvent,
        funding::an_unfunded_pool_pays_nothing,
        funding::no_setting_pays_more_than_a_hundredth_a_day,
        funding::a_pool_set_above_the_balance_takes_no_stake,
        funding::equal_nodes_share_scarce_funds_equally,
        funding::rewards_outside_the_set_take_no_stake,
        removals::a_removed_node_returns_all_stakes,
        removals::by_a_vote_of_the_quorum,
        removals::asking_to_leave_is_no_way_to_stay,
        removals::delegations_count_towards_the_limit,
        key_validity::rotations_go_on_counting,
        explorers::roles_totals_and_estimates,
        changes::requests_taken_back,
        changes::another_owner_and_identity,
        legacy::questions,
        legacy::messages,
        legacy::old_forms_of_bonding,
        stake_table::each_epoch_commits_to_stakes_and_floors,
        storage::raw_keys,
        refusals::of_bonding,
        refusals::of_instantiation,
        refusals::of_operators,
        refusals::of_delegators,
        refusals::of_the_transition,
        refusals::of_the_admin,
        limits::of_what_a_node_says_about_itself,
        limits::of_settings,
        limits::of_coins_with_messages_that_need_none,
        vectors::v1_no_delegation,
        vectors::v2_delegation_from_the_start,
        vectors::v3_delegation_for_two_epochs,
        vectors::v4a_operator_withdraws,
        vectors::v4b_delegators_withdraw,
        vectors::v5_ten_nodes_for_23_intervals,
        vectors::v6_parameters,
        vectors::v7_mainnet_parameters,
    ]
}
