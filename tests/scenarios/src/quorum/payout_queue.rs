//! The order of payouts at the daily limit.

use cosmwasm_std::Addr;
use cw3::{Status, Vote};
use nym_ecash_contract::msg::ExecuteMsg as EcashMsg;
use nym_multisig_contract::msg::AnyExecuteMsg as MultisigMsg;

use super::deployment::{PRICE, QuorumDeployment, proposal_in};
use super::payouts::{buy, request};
use crate::{Engine, HOUR};

const DAY: u64 = 24 * HOUR;
const ADVANCE: MultisigMsg = MultisigMsg::AdvancePayouts {};
const NOT_DUE: &str = "no payout is queued";

/// A quorum of one, whose deposits cover two full batches and 500 tickets.
fn quorum<E: Engine>(engine: &mut E) -> QuorumDeployment<'_, E> {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    buy(&mut quorum, 205);
    buy(&mut quorum, 205);
    quorum
}

fn passed<E: Engine>(quorum: &mut QuorumDeployment<E>, account: &str, commitment: u8, tickets: u16) -> u64 {
    let gateway = quorum.engine.account(account, &[]);
    let id = proposal_in(&quorum.ecash_takes(&gateway, &request(commitment, tickets), &[]));
    quorum.vote(id, Vote::Yes);
    id
}

fn waits_for<E: Engine>(quorum: &mut QuorumDeployment<E>, id: u64, first: u64) {
    let refusal = quorum.try_execute(id).expect_err("it has overtaken an earlier payout");
    assert!(refusal.contains(&format!("proposal {first} is next")), "{refusal}");
}

fn advance<E: Engine>(quorum: &mut QuorumDeployment<E>) {
    quorum.takes(&quorum.signers[0].clone(), &quorum.multisig.clone(), &ADVANCE, &[]);
}

fn cannot_advance<E: Engine>(quorum: &mut QuorumDeployment<E>) {
    quorum.refuses(&quorum.signers[0].clone(), &quorum.multisig.clone(), &ADVANCE, &[], NOT_DUE);
}

fn pause<E: Engine>(quorum: &mut QuorumDeployment<E>, duration_secs: u64) {
    quorum.takes(&quorum.admin.clone(), &quorum.ecash.clone(), &EcashMsg::PausePayouts { duration_secs }, &[]);
}

pub(super) fn payouts_are_paid_in_the_order_of_passing<E: Engine>(engine: &mut E) {
    let quorum = &mut quorum(engine);
    let [first, second] = [1, 2].map(|number| passed(quorum, "gateway", number, 10));
    quorum.try_execute(second).expect("the limit covers both");
    let cycler = quorum.engine.account("cycler", &[]);
    let requested_early = proposal_in(&quorum.ecash_takes(&cycler, &request(3, 10_000), &[]));
    let honest = passed(quorum, "gateway", 4, 10_000);
    quorum.engine.advance_time(1);
    quorum.vote(requested_early, Vote::Yes);
    waits_for(quorum, requested_early, first);
    quorum.refuses(&cycler, &quorum.multisig.clone(), &ADVANCE, &[], "only voting members");
    advance(quorum);
    waits_for(quorum, requested_early, honest);
    quorum.try_execute(honest).expect("it is first");

    // Neither the limit nor a pause costs the first payout its place.
    let last = passed(quorum, "gateway", 5, 1);
    quorum.try_execute(requested_early).expect_err("the limit is overdrawn");
    cannot_advance(quorum);
    pause(quorum, HOUR);
    quorum.engine.advance_time(HOUR / 2);
    cannot_advance(quorum);
    quorum.engine.advance_time(HOUR);
    waits_for(quorum, last, requested_early);
    advance(quorum);
    assert_eq!(quorum.engine.balance(&cycler, "unym"), 200 * PRICE);
    quorum.engine.advance_time(DAY);
    advance(quorum);
    assert_eq!(quorum.status(last), Status::Executed);
    cannot_advance(quorum);
}

pub(super) fn a_payout_that_fails_or_has_lost_its_voters_blocks_nobody<E: Engine>(engine: &mut E) {
    let quorum = &mut quorum(engine);
    let [paid, failing] = ["one", "another"].map(|account| passed(quorum, account, 1, 10_000));
    let honest = passed(quorum, "gateway", 2, 1);
    advance(quorum);
    quorum.engine.advance_time(DAY);
    waits_for(quorum, honest, failing);
    advance(quorum);
    quorum.try_execute(honest).expect("the payout for tickets that are paid has lost its place");
    assert_eq!([paid, failing].map(|id| quorum.status(id)), [Status::Executed, Status::Passed]);

    let forged: Vec<u64> = (10..50).map(|number| passed(quorum, "thief", number, 10_000)).collect();
    let thief = std::mem::replace(&mut quorum.signers[0], quorum.engine.account("successor", &[]));
    let successor = quorum.signers[0].clone();
    quorum.update_members(&[(&successor, 1)], &[&thief]);
    let [at_once, large, small] = [(3, 1), (4, 10_000), (5, 1)].map(|(id, n)| passed(quorum, "gateway", id, n));
    quorum.try_execute(at_once).expect("the backlog is dead");
    advance(quorum);
    waits_for(quorum, small, large);
    advance(quorum);
    assert_eq!(quorum.status(large), Status::Executed);
    assert!(forged.into_iter().all(|id| quorum.status(id) == Status::Passed));
}

pub(super) fn only_the_limit_extends_the_life_of_a_payout<E: Engine>(engine: &mut E) {
    let quorum = &mut quorum(engine);
    let treasury: Addr = quorum.engine.account("treasury", &[]);
    let sweep = EcashMsg::ProposeSweep { recipient: Some(treasury.to_string()) };
    let sweep = proposal_in(&quorum.ecash_takes(&quorum.signers[0].clone(), &sweep, &[]));
    quorum.pass(sweep);

    // Payments within the limit and a pause extend nothing.
    let [small, unclaimed] = [1, 2].map(|number| passed(quorum, "gateway", number, 1));
    quorum.engine.advance_time(6 * DAY);
    quorum.try_execute(small).expect("it is first");
    pause(quorum, DAY);
    quorum.engine.advance_time(2 * DAY);
    assert!(quorum.try_execute(unclaimed).is_err_and(|refusal| refusal.contains("could be executed until")));

    // These pass on day 35 of the sweep, and the limit stops payouts until day 42.
    quorum.engine.advance_time(27 * DAY);
    let ids = [(3, 10_000), (4, 10_000), (5, 1), (6, 1)].map(|(id, n)| passed(quorum, "gateway", id, n));
    quorum.engine.advance_time(6 * DAY);
    quorum.try_execute(ids[0]).expect("it is first");
    quorum.try_execute(ids[1]).expect("it may overdraw the limit");
    quorum.engine.advance_time(7 * DAY + 23 * HOUR);
    quorum.ecash_refuses(&treasury, &EcashMsg::FinishSweep {}, &[], "wait behind the daily limit");
    quorum.try_execute(ids[2]).expect("its week began when the limit allowed payouts again");
    quorum.engine.advance_time(2 * HOUR);
    assert!(quorum.try_execute(ids[3]).is_err_and(|refusal| refusal.contains("could be executed until")));
    quorum.ecash_takes(&treasury, &EcashMsg::FinishSweep {}, &[]);
}
