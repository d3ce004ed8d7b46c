//! The messages that the contracts may accept from each row's own keys when a game begins. Each row also has those of the rows above
//! it. A message that is missing here is for an admin, for another contract, or for a state that a game does not begin in.

use super::Row;
use super::bounds::{Verdict, ensure};

const ANY_ACCOUNT: &[&str] = &[
    "dkg.advance_epoch_state",
    "dkg.prune_dealings",
    "ecash.deposit_ticket_book_funds",
    "ecash.pay_subsidy",
    "ecash.request_dated_payout",
    "ecash.request_payout_to",
    "ecash.request_redemption",
    "ecash.top_up_deposit",
    "mixnet.delegate",
    "multisig.ensure_governable",
    "names.sweep",
    "services.sweep",
];
const STAKE: &[&str] = &[
    "ecash.request_payout",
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
    "dkg.propose_admin_action",
    "ecash.propose_admin_action",
    "ecash.propose_blacklisting",
    "ecash.propose_forfeit",
    "ecash.propose_sweep",
    "mixnet.approve_descriptions",
    "mixnet.propose_node_removal",
];
const GOVERNANCE_KEYS: &[&str] =
    &["multisig.propose_governance", "multisig.set_governance_key", "multisig.set_rpc_endpoints"];

/// Anybody can send coins to a contract.
pub fn check(row: Row, accepted: impl Iterator<Item = String>) -> Verdict {
    let lists = match row {
        Row::Stranger => 1,
        Row::Staker | Row::Provider => 2,
        Row::Servers(_) => 3,
        Row::Members(_) => 4,
    };
    let permitted = [ANY_ACCOUNT, STAKE, SERVER_KEYS, GOVERNANCE_KEYS][..lists].concat();
    let accepted = accepted.filter(|name| !name.ends_with("(transfer)"));
    let (listed, unlisted): (Vec<String>, Vec<String>) = accepted.partition(|name| permitted.contains(&name.as_str()));
    ensure(unlisted.is_empty(), || format!("it can send {unlisted:?}"))?;
    ensure(!listed.is_empty(), || "no message is accepted, so the game would check nothing".to_owned())
}
