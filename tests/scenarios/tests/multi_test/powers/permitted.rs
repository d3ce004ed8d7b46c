//! The committed lists of who may send what. A message that is missing here is for an admin or for another contract.

use super::Row;

/// Any account may finish what is due.
pub const WHEN_DUE: &[&str] = &[
    "dkg.advance_epoch_state",
    "ecash.drop_rejected_blacklisting",
    "ecash.finish_sweep",
    "mixnet.advance_epoch",
    "mixnet.complete_exit",
    "mixnet.return_delegations",
    "multisig.close",
    "multisig.execute",
];
const ANY_ACCOUNT: &[&str] = &[
    "dkg.prune_dealings",
    "ecash.deposit_ticket_book_funds",
    "ecash.pay_subsidy",
    "ecash.request_dated_payout",
    "ecash.request_payout_to",
    "ecash.request_redemption",
    "ecash.top_up_deposit",
    "mixnet.delegate",
    "multisig.ensure_governable",
    "multisig.index_proposals",
    "names.sweep",
    "services.sweep",
];
const STAKE: &[&str] = &[
    "ecash.request_payout",
    "mixnet.accept_node",
    "mixnet.cancel_move",
    "mixnet.cancel_request",
    "mixnet.decrease_pledge",
    "mixnet.offer_node",
    "mixnet.pledge_more",
    "mixnet.redelegate",
    "mixnet.unbond_nym_node",
    "mixnet.undelegate",
    "mixnet.undelegate_part",
    "mixnet.update_cost_params",
    "mixnet.update_node_config",
    "mixnet.withdraw_delegator_reward",
    "mixnet.withdraw_operator_reward",
    "vesting.claim_delegator_reward",
    "vesting.delegate_to_mixnode",
    "vesting.transfer_ownership",
    "vesting.undelegate_from_mixnode",
    "vesting.update_staking_address",
    "vesting.withdraw_vested_coins",
];
const SERVER_KEYS: &[&str] = &[
    // It acts with the sender's own rights, so a member can wrap `trigger_resharing` in it.
    "dkg.carry_out_admin_action",
    "dkg.commit_dealings_chunk",
    "dkg.commit_dealings_metadata",
    "dkg.commit_verification_key_share",
    "dkg.propose_admin_action",
    "dkg.register_dealer",
    "dkg.transfer_ownership",
    "dkg.trigger_resharing",
    "dkg.update_announce_address",
    "dkg.update_identity_key",
    "ecash.propose_admin_action",
    "ecash.propose_blacklisting",
    "ecash.propose_forfeit",
    "ecash.propose_pardon",
    "ecash.propose_sweep",
    "mixnet.approve_descriptions",
    "mixnet.approve_epoch",
    "mixnet.approve_roles",
    "mixnet.propose_epoch",
    "mixnet.propose_node_removal",
    "multisig.advance_payouts",
    "multisig.vote",
];
const GOVERNANCE_KEYS: &[&str] = &["multisig.propose_governance", "multisig.set_governance_key"];

/// What the governance keys may do without the delay.
pub const URGENT: &[&str] = &[
    "dkg.cancel_ceremony",
    "dkg.end_key_generation",
    "dkg.initiate_dkg",
    "dkg.trigger_reset",
    "dkg.trigger_resharing",
    "ecash.pause_payouts",
    "group.update_members",
    "multisig.cancel",
    "multisig.set_governance_key",
];
/// What a contract proposes and the governance keys decide, also without the delay.
pub const BY_VOTE: &[&str] =
    &["ecash.begin_sweep", "ecash.release_deposit", "ecash.remove_from_blacklist", "mixnet.carry_out_node_removal"];
/// What a contract proposes and the keys on the servers decide.
pub const BY_SERVERS: &[&str] = &[
    "dkg.verify_verification_key_share",
    "ecash.add_to_blacklist",
    "ecash.forfeit_deposit",
    "ecash.pay_for_dated_tickets",
    "ecash.pay_for_tickets",
    "ecash.pay_for_tickets_to",
    "ecash.redeem_tickets",
];

/// What the contracts may accept from a row's own keys, besides plain transfers. Each row also has the messages of the rows above
/// it, and any account can become a staker.
pub fn messages(row: Row, has_begun: bool) -> Vec<&'static str> {
    let lists = match row {
        Row::Stranger if !has_begun => 2,
        Row::Stranger | Row::Staker | Row::Provider => 3,
        Row::Servers(_) => 4,
        Row::Members(_) => 5,
    };
    [WHEN_DUE, ANY_ACCOUNT, STAKE, SERVER_KEYS, GOVERNANCE_KEYS][..lists].concat()
}
