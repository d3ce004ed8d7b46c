//! What the quorum decides as admin. In the multisig what has passed stays so for ever, and anybody can carry it out: it must
//! do no harm at a time that somebody else chooses.

use cw_controllers::AdminResponse;
use cw3::Vote;
use nym_dkg_contract::msg::{AdminAction as DkgAction, ExecuteMsg as DkgMsg};
use nym_dkg_contract::types::EpochState;
use nym_ecash_contract::msg::{AdminAction, ExecuteMsg as EcashMsg, QueryMsg as EcashQuery};

use super::deployment::{PRICE, QuorumDeployment, proposal_in};
use super::deposits::deposit_for;
use crate::Engine;
use crate::mixnet::nym;

const DAY: u64 = 86_400;
const SUPERSEDED: &str = "was changed after this was proposed";

/// A quorum whose multisig administers both contracts.
fn governed<E: Engine>(engine: &mut E, signers: usize) -> QuorumDeployment<'_, E> {
    let mut quorum = QuorumDeployment::with_keys(engine, signers);
    let (admin, multisig) = (quorum.admin.clone(), quorum.multisig.to_string());
    quorum.ecash_takes(&admin, &EcashMsg::UpdateAdmin { admin: multisig.clone() }, &[]);
    quorum.dkg_takes(&admin, &DkgMsg::UpdateAdmin { admin: multisig });
    quorum
}

/// Votes for an action without carrying it out.
fn passed<E: Engine>(quorum: &mut QuorumDeployment<E>, member: usize, action: AdminAction) -> u64 {
    let member = quorum.signers[member].clone();
    let proposal = proposal_in(&quorum.ecash_takes(&member, &EcashMsg::ProposeAdminAction { action }, &[]));
    quorum.vote(proposal, Vote::Yes);
    proposal
}

fn refused<E: Engine>(quorum: &mut QuorumDeployment<E>, proposal: u64, words: &str) {
    let refusal = quorum.try_execute(proposal).expect_err(words);
    assert!(refusal.contains(words), "{refusal}");
}

/// The quorum lowers the price, thinks better of it before anybody has carried that out, and raises it.
pub(super) fn a_forgotten_price_is_never_set<E: Engine>(engine: &mut E) {
    let mut quorum = governed(engine, 3);
    let price = |amount| AdminAction::UpdateDefaultDepositValue { new_deposit: nym(amount) };
    let reduced = |name: &str, quorum: &mut QuorumDeployment<E>| {
        let address = quorum.engine.account(name, &[]).to_string();
        AdminAction::SetReducedDepositPrice { address, deposit: nym(PRICE / 3) }
    };
    let [one, two] = ["proxy one", "proxy two"].map(|name| reduced(name, &mut quorum));
    let (one, two) = (passed(&mut quorum, 0, one), passed(&mut quorum, 1, two));
    let forgotten = passed(&mut quorum, 0, price(PRICE / 2));
    let raised = passed(&mut quorum, 1, price(2 * PRICE));
    quorum.try_execute(raised).expect("it has passed");
    refused(&mut quorum, forgotten, SUPERSEDED);
    // Whoever carries it out waits in vain, and so does a price that nothing has replaced.
    let late = passed(&mut quorum, 2, price(PRICE / 2));
    // A price of one account has nothing to do with that of another.
    quorum.try_execute(one).expect("it has passed");
    quorum.try_execute(two).expect("it has passed");
    quorum.engine.advance_time(7 * DAY + 1);
    refused(&mut quorum, late, "this could be carried out until");
    refused(&mut quorum, forgotten, "this could be carried out until");
    let buyer = quorum.engine.account("buyer", &[nym(2 * PRICE)]);
    quorum.ecash_refuses(&buyer, &deposit_for(1), &[nym(PRICE / 2)], "the deposit is 150000000unym");
    quorum.ecash_takes(&buyer, &deposit_for(1), &[nym(2 * PRICE)]);
}

/// Two proposals for the same purpose, of which one was enough.
pub(super) fn a_former_admin_does_not_come_back<E: Engine>(engine: &mut E) {
    let mut quorum = governed(engine, 3);
    let (operator, multisig) = (quorum.engine.account("operator", &[]), quorum.multisig.to_string());
    let hand_over = || AdminAction::UpdateAdmin { admin: operator.to_string() };
    let (first, spare) = (passed(&mut quorum, 0, hand_over()), passed(&mut quorum, 1, hand_over()));
    quorum.try_execute(first).expect("it has passed");
    // Whoever makes the change: it counts.
    quorum.ecash_takes(&operator, &EcashMsg::UpdateAdmin { admin: multisig.clone() }, &[]);
    refused(&mut quorum, spare, SUPERSEDED);
    let named: AdminResponse = quorum.ecash_asks(&EcashQuery::Admin {});
    assert_eq!(named.admin, Some(multisig));
}

/// Nobody ends a ceremony with what was decided about an earlier one.
pub(super) fn a_spare_cancellation_ends_no_later_ceremony<E: Engine>(engine: &mut E) {
    let mut quorum = governed(engine, 3);
    let passed = |quorum: &mut QuorumDeployment<E>, member: usize, action: DkgAction| {
        let member = quorum.signers[member].clone();
        let proposal = proposal_in(&quorum.dkg_takes(&member, &DkgMsg::ProposeAdminAction { action }));
        quorum.vote(proposal, Vote::Yes);
        proposal
    };
    let trigger = passed(&mut quorum, 0, DkgAction::TriggerReset {});
    quorum.try_execute(trigger).expect("it has passed");
    let first = passed(&mut quorum, 0, DkgAction::CancelCeremony {});
    let spare = passed(&mut quorum, 1, DkgAction::CancelCeremony {});
    quorum.try_execute(first).expect("it has passed");
    let trigger = passed(&mut quorum, 0, DkgAction::TriggerReset {});
    quorum.try_execute(trigger).expect("it has passed");
    let another = passed(&mut quorum, 1, DkgAction::CancelCeremony {});
    refused(&mut quorum, spare, SUPERSEDED);
    quorum.ceremony(false);
    // Nor does it end one after these keys went into service without it.
    let trigger = passed(&mut quorum, 0, DkgAction::TriggerReset {});
    quorum.try_execute(trigger).expect("it has passed");
    refused(&mut quorum, another, SUPERSEDED);
    assert_eq!(quorum.epoch().state, EpochState::PublicKeySubmission { resharing: false });
}

/// Everybody reads the latest proposals in one question, and a chain limits what that may cost.
pub(super) fn no_member_can_make_proposals_unreadable<E: Engine>(engine: &mut E) {
    let mut quorum = governed(engine, 3);
    let member = quorum.signers[0].clone();
    let long = || "a".repeat(55_000);
    let odd = cosmwasm_std::coin(PRICE, long());
    for action in [
        AdminAction::UpdateAdmin { admin: long() },
        AdminAction::OfferAdmin { admin: Some(long()) },
        AdminAction::UpdateDefaultDepositValue { new_deposit: odd.clone() },
        AdminAction::SetReducedDepositPrice { address: member.to_string(), deposit: odd },
        AdminAction::SetReducedDepositPrice { address: long(), deposit: nym(PRICE / 2) },
        AdminAction::RemoveReducedDepositPrice { address: long() },
    ] {
        quorum.ecash_refuses(&member, &EcashMsg::ProposeAdminAction { action }, &[], "");
    }
    for action in [DkgAction::UpdateAdmin { admin: long() }, DkgAction::OfferAdmin { admin: Some(long()) }] {
        quorum.dkg_refuses(&member, &DkgMsg::ProposeAdminAction { action }, "");
    }
    for _ in 0..10 {
        let action = AdminAction::SetReducedDepositPrice { address: member.to_string(), deposit: nym(PRICE / 2) };
        quorum.ecash_takes(&member, &EcashMsg::ProposeAdminAction { action }, &[]);
    }
    let multisig = quorum.multisig.clone();
    let page = quorum.text(&multisig, r#"{"reverse_proposals":{}}"#).len();
    assert!(page < 20_000, "the latest proposals take {page} bytes");
}
