//! Scenarios of the contracts of the quorum: the DKG and the ecash contract with the multisig and the group that they
//! work with (`docs/protocol/quorum-contracts.md` §3 to §6).

mod admin_actions;
mod blacklist;
mod ceremonies;
mod dealers;
mod dealings;
mod deployment;
mod deposits;
mod failures;
mod large;
mod leading;
mod payout_queue;
mod payout_terms;
mod payouts;
mod repairs;
mod settings;
mod sweeps;
mod wire;

pub use deployment::{PRICE, QuorumDeployment, Setup, proposal_in, public_key};
pub use large::a_ceremony_of;

use crate::{Engine, Scenario};

/// All scenarios of the quorum's contracts.
#[must_use]
pub fn scenarios<E: Engine>() -> Vec<Scenario<E>> {
    scenarios![
        ceremonies::the_first_one,
        ceremonies::resharing,
        ceremonies::phases_close_at_their_deadline,
        ceremonies::a_reset_makes_other_keys,
        ceremonies::leaked_keys_are_ended,
        ceremonies::old_generations_stay_readable,
        failures::a_failed_ceremony_leaves_the_keys_in_service,
        failures::the_first_ceremony_is_tried_again_at_once,
        failures::registration_waits_for_enough,
        failures::too_few_dealings_or_shares,
        failures::too_few_holders_of_the_key,
        failures::a_removed_member_gets_no_share,
        failures::one_unverified_share_hides_nobody,
        failures::a_late_signer_recovers,
        failures::a_stale_proposal_verifies_nothing,
        failures::cancelling,
        dealers::registration,
        dealers::a_copied_encryption_key,
        dealers::changing_the_identity_key,
        dealers::lists,
        dealers::handing_a_place_over,
        dealers::announcing_another_address,
        dealings::metadata,
        dealings::chunks,
        dealings::pruning,
        repairs::members_reshare_at_a_limited_rate,
        repairs::only_the_admin_reshares_without_a_member,
        settings::instantiation,
        settings::who_may_do_what,
        settings::coins_are_refused,
        settings::administration_is_handed_over_in_two_steps,
        settings::times_and_rules,
        settings::the_multisig_as_admin,
        settings::migration,
        admin_actions::a_forgotten_price_is_never_set,
        admin_actions::a_former_admin_does_not_come_back,
        admin_actions::a_spare_cancellation_ends_no_later_ceremony,
        admin_actions::no_member_can_make_proposals_unreadable,
        deposits::default_price,
        deposits::reduced_price,
        deposits::prices_are_changed,
        deposits::a_price_falls_by_a_tenth_a_day,
        deposits::a_rise_in_the_middle_of_a_purchase,
        deposits::old_deposits_are_topped_up,
        deposits::refusals,
        deposits::lists,
        blacklist::a_double_spender,
        blacklist::a_proposal_that_is_voted_down,
        blacklist::several_proposals_against_one_key,
        blacklist::refusals,
        blacklist::withholding_a_deposit,
        blacklist::refusals_of_withholding,
        blacklist::a_pardon,
        blacklist::a_pardon_forgives_nothing_to_come,
        blacklist::giving_a_deposit_back,
        blacklist::deposits_of_proxies_are_not_withheld,
        blacklist::the_adopted_shared_key_cannot_be_blacklisted,
        payouts::redemption_of_the_old_kind,
        payouts::paying_for_tickets,
        payouts::paying_a_payee,
        payouts::no_more_than_deposits,
        payouts::reduced_prices_take_nothing_from_others,
        payouts::old_tickets_are_worth_what_they_cost,
        payouts::signers_forget_some_time_after_midnight,
        payouts::one_open_request_per_account,
        payouts::nobody_is_locked_out,
        payouts::refusals,
        payout_queue::payouts_are_paid_in_the_order_of_passing,
        payout_queue::a_payout_that_fails_or_has_lost_its_voters_blocks_nobody,
        payout_queue::only_the_limit_extends_the_life_of_a_payout,
        payout_terms::served_tickets_keep_their_worth,
        payout_terms::no_date_earns_more_than_a_ticket_cost,
        payout_terms::no_recent_fall_is_forgotten,
        payout_terms::a_payout_lapses_after_a_week_or_with_its_voters,
        payout_terms::a_payout_above_the_daily_limit_waits,
        payout_terms::only_owners_of_nodes_are_paid,
        sweeps::only_what_no_ticket_can_claim_is_swept,
        sweeps::the_quorum_decides_where_it_goes,
        sweeps::a_mistake_is_refused_or_called_off,
        wire::answers_of_the_dkg_contract,
        wire::answers_of_the_ecash_contract,
        wire::proposals,
        wire::storage,
    ]
}
