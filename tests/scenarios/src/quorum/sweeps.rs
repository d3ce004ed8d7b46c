//! Deposits whose tickets have expired.

use cosmwasm_std::{Addr, Timestamp};
use cw3::Vote;
use nym_ecash_contract::msg::{ExecuteMsg, IssuanceStandingResponse, QueryMsg, SweepResponse};

use super::deployment::{PRICE, QuorumDeployment, proposal_in};
use super::payouts::{buy, pool, request};
use crate::Engine;
use crate::mixnet::nym;

const DAY: u64 = 86_400;
const FINISH: ExecuteMsg = ExecuteMsg::FinishSweep {};

fn propose<E: Engine>(quorum: &mut QuorumDeployment<E>, recipient: &Addr) -> u64 {
    let member = quorum.signers[0].clone();
    proposal_in(&quorum.ecash_takes(&member, &ExecuteMsg::ProposeSweep { recipient: Some(recipient.to_string()) }, &[]))
}

fn begin<E: Engine>(quorum: &mut QuorumDeployment<E>, recipient: &Addr) {
    let proposal = propose(quorum, recipient);
    quorum.pass(proposal);
}

/// What signers want for each of the first four deposits before they sign.
fn missing<E: Engine>(quorum: &mut QuorumDeployment<E>) -> [u128; 4] {
    [0, 1, 2, 3].map(|deposit_id| {
        let question = QueryMsg::GetIssuanceStanding { deposit_id, public_key: String::new() };
        quorum.ecash_asks::<IssuanceStandingResponse>(&question).missing.map_or(0, |coin| coin.amount.u128())
    })
}

pub(super) fn only_what_no_ticket_can_claim_is_swept<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let [treasury, gateway] = ["treasury", "gateway"].map(|name| quorum.engine.account(name, &[]));
    let late = quorum.engine.account("late", &[nym(PRICE + 7)]);
    quorum.ecash_takes(&late, &ExecuteMsg::PaySubsidy { address: late.to_string() }, &[nym(7)]);
    buy(&mut quorum, 3);
    begin(&mut quorum, &treasury);
    buy(&mut quorum, 1);
    quorum.engine.advance_time(13 * DAY);
    assert_eq!(missing(&mut quorum), [0; 4]);
    quorum.engine.advance_time(DAY);
    assert_eq!(missing(&mut quorum), [PRICE, PRICE, PRICE, 0]);
    quorum.ecash_takes(&late, &ExecuteMsg::TopUpDeposit { deposit_id: 1 }, &[nym(PRICE)]);

    // A ticketbook that was signed at the last moment is paid for.
    quorum.engine.advance_time(22 * DAY);
    quorum.ecash_refuses(&gateway, &FINISH, &[], "may still be paid for");
    let payout = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 50), &[]));
    quorum.pass(payout);
    quorum.engine.advance_time(7 * DAY);
    assert_eq!(quorum.ecash_asks::<SweepResponse>(&QueryMsg::GetSweep {}).amount, nym(2 * PRICE));
    quorum.ecash_takes(&gateway, &FINISH, &[]);
    quorum.ecash_refuses(&gateway, &FINISH, &[], "no sweep runs");
    assert_eq!(quorum.engine.balance(&treasury, "unym"), 2 * PRICE);
    assert_eq!(pool(&mut quorum).tickets_payable, 100, "of the two deposits that still buy a ticketbook");

    // The next one brings nothing back, and takes those two as well. The subsidy is no deposit.
    begin(&mut quorum, &treasury);
    assert_eq!(missing(&mut quorum), [PRICE, 0, PRICE, 0]);
    quorum.engine.advance_time(43 * DAY);
    quorum.ecash_takes(&gateway, &FINISH, &[]);
    assert_eq!(missing(&mut quorum), [PRICE; 4]);
    assert_eq!(quorum.ecash_asks::<SweepResponse>(&QueryMsg::GetSweep {}).total_swept, nym(4 * PRICE));
    assert_eq!(quorum.engine.balance(&quorum.ecash, "unym"), 7);
}

pub(super) fn the_quorum_decides_where_it_goes<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let [wrong, right] = ["wrong", "right"].map(|name| quorum.engine.account(name, &[]));
    let (admin, until) = (quorum.admin.clone(), Timestamp::from_nanos(u64::MAX));
    quorum.ecash_refuses(&admin, &ExecuteMsg::ProposeSweep { recipient: Some(admin.to_string()) }, &[], "member");
    quorum.ecash_refuses(
        &admin,
        &ExecuteMsg::BeginSweep { recipient: Some(admin.to_string()), changes: 0, until },
        &[],
        "not admin",
    );
    buy(&mut quorum, 1);
    let spare = propose(&mut quorum, &wrong);
    quorum.vote(spare, Vote::Yes);
    begin(&mut quorum, &wrong);
    buy(&mut quorum, 1);
    quorum.engine.advance_time(DAY);
    begin(&mut quorum, &right);
    assert!(quorum.try_execute(spare).expect_err("it is void").contains("was changed after this was proposed"));
    quorum.engine.advance_time(42 * DAY);
    quorum.ecash_takes(&wrong, &FINISH, &[]);
    assert_eq!([&wrong, &right].map(|account| quorum.engine.balance(account, "unym")), [0, PRICE]);

    // One that finds nothing left ends too.
    begin(&mut quorum, &right);
    let payout = proposal_in(&quorum.ecash_takes(&wrong, &request(1, 50), &[]));
    quorum.pass(payout);
    quorum.engine.advance_time(43 * DAY);
    quorum.ecash_takes(&wrong, &FINISH, &[]);
    assert_eq!(quorum.engine.balance(&right, "unym"), PRICE);
}

pub(super) fn a_mistake_is_refused_or_called_off<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let member = quorum.signers[0].clone();
    for recipient in [&quorum.multisig, &quorum.group, &quorum.ecash].map(|contract| Some(contract.to_string())) {
        quorum.ecash_refuses(&member, &ExecuteMsg::ProposeSweep { recipient }, &[], "could never spend");
    }
    buy(&mut quorum, 4);
    begin(&mut quorum, &member);
    quorum.engine.advance_time(43 * DAY);
    assert_eq!(missing(&mut quorum), [PRICE; 4]);
    let spare = propose(&mut quorum, &member);
    quorum.vote(spare, Vote::Yes);
    let call_off = proposal_in(&quorum.ecash_takes(&member, &ExecuteMsg::ProposeSweep { recipient: None }, &[]));
    quorum.pass(call_off);
    assert!(quorum.try_execute(spare).expect_err("it is void").contains("was changed after this was proposed"));
    quorum.ecash_refuses(&member, &FINISH, &[], "no sweep runs");
    assert_eq!(missing(&mut quorum), [0; 4]);
}
