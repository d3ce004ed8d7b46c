//! Payouts after a fall of the price, and payouts that are restricted to bonded nodes.

use cosmwasm_std::{Addr, Timestamp};
use cw3::{Status, Vote};
use nym_ecash_contract::constants::{MAX_RECENT_FALLS, TICKET_LIFE_SECS};
use nym_ecash_contract::msg::ExecuteMsg as EcashMsg;
use nym_multisig_contract::msg::ExecuteMsg as MultisigMsg;

use super::deployment::{PRICE, QuorumDeployment, proposal_in};
use super::deposits::{deposit_for, set_price};
use super::payouts::{buy, commitment, pool, request};
use crate::mixnet::{Mixnet, nym, usual_costs};
use crate::{Engine, HOUR};

const DAY: u64 = 24 * HOUR;

/// A request for one ticketbook.
fn dated(number: u8, payee: Option<&Addr>, served_by: u64) -> EcashMsg {
    EcashMsg::RequestDatedPayout {
        commitment_bs58: commitment(number),
        number_of_tickets: 50,
        payee: payee.map(Addr::to_string),
        served_by: Timestamp::from_seconds(served_by),
    }
}

/// Returns a time shortly before the change.
fn change_price<E: Engine>(quorum: &mut QuorumDeployment<E>, price: u128) -> u64 {
    let before = quorum.engine.block_time();
    quorum.engine.advance_time(HOUR);
    set_price(quorum, price);
    quorum.engine.advance_time(HOUR);
    before
}

pub(super) fn served_tickets_keep_their_worth<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let (ecash, buyer) = (quorum.ecash.clone(), quorum.engine.account("buyer", &[nym(3 * PRICE)]));
    let mut times = Vec::new();
    for (number, price) in [(1, PRICE), (2, PRICE / 2)] {
        quorum.ecash_takes(&buyer, &deposit_for(number), &[nym(price)]);
        times.push(change_price(&mut quorum, price / 2));
    }
    for number in 3..=4 {
        quorum.ecash_takes(&buyer, &deposit_for(number), &[nym(PRICE / 4)]);
    }
    let [gateway, cold] = ["gateway", "cold"].map(|name| quorum.engine.account(name, &[]));
    let pay = EcashMsg::PayForDatedTickets {
        n: 50,
        gw: buyer.to_string(),
        commitment_bs58: commitment(1),
        payee: None,
        served_by: Timestamp::from_seconds(0),
    };
    quorum.refuses(&buyer, &ecash, &pay, &[], "not admin");
    quorum.refuses(&buyer, &ecash, &dated(1, None, 0), &[nym(1)], "coins");

    // A further fall between the request and the payment changes nothing.
    let first = proposal_in(&quorum.takes(&gateway, &ecash, &dated(1, Some(&cold), times[0]), &[]));
    quorum.vote(first, Vote::Yes);
    let now = quorum.engine.block_time();
    for (number, served_by, earned) in [(2, times[1], PRICE / 2), (3, now, PRICE / 4), (4, now + DAY, PRICE / 4)] {
        let before = quorum.engine.balance(&gateway, "unym");
        let proposal = proposal_in(&quorum.takes(&gateway, &ecash, &dated(number, None, served_by), &[]));
        quorum.pass(proposal);
        assert_eq!(quorum.engine.balance(&gateway, "unym") - before, earned, "request {number}");
    }
    change_price(&mut quorum, PRICE / 8);
    quorum.try_execute(first).expect("it has passed");
    assert_eq!(quorum.engine.balance(&cold, "unym"), PRICE);
    assert_eq!(pool(&mut quorum).left, nym(0));
}

pub(super) fn no_date_earns_more_than_a_ticket_cost<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 4);
    let (ecash, gateway) = (quorum.ecash.clone(), quorum.engine.account("gateway", &[]));
    // Requested while tickets are cheap, and held back until after a fall from a higher price.
    let cheap = change_price(&mut quorum, 2 * PRICE);
    let held_back = proposal_in(&quorum.takes(&gateway, &ecash, &dated(1, None, cheap), &[]));
    quorum.vote(held_back, Vote::Yes);
    quorum.engine.advance_time(37 * DAY);
    change_price(&mut quorum, PRICE);
    quorum.try_execute(held_back).expect_err("it has expired");

    // A price that was in force for a short time before it fell has not raised the worth of any ticket.
    change_price(&mut quorum, 4 * PRICE);
    let dear = change_price(&mut quorum, PRICE / 2);
    let proposal = proposal_in(&quorum.takes(&gateway, &ecash, &dated(2, None, dear), &[]));
    quorum.pass(proposal);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), PRICE);
}

pub(super) fn no_recent_fall_is_forgotten<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    for step in 1..=MAX_RECENT_FALLS {
        set_price(&mut quorum, PRICE - step as u128);
    }
    let (admin, another) = (quorum.admin.clone(), EcashMsg::UpdateDefaultDepositValue { new_deposit: nym(PRICE / 2) });
    quorum.ecash_refuses(&admin, &another, &[], "it can fall again from");
    quorum.engine.advance_time(TICKET_LIFE_SECS + HOUR);
    quorum.ecash_takes(&admin, &another, &[]);
}

/// Its tickets can then be requested again.
pub(super) fn a_payout_lapses_after_a_week_or_with_its_voters<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 2);
    let (gateway, multisig) = (quorum.engine.account("gateway", &[]), quorum.multisig.clone());
    let close = |proposal_id| MultisigMsg::Close { proposal_id };
    let old = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 50), &[]));
    quorum.vote(old, Vote::Yes);
    quorum.engine.advance_time(7 * DAY);
    quorum.refuses(&gateway, &multisig, &close(old), &[], "Cannot close completed or passed");
    quorum.end_votes();
    assert!(quorum.try_execute(old).is_err_and(|refusal| refusal.contains("could be executed until")));
    quorum.takes(&gateway, &multisig, &close(old), &[]);

    let orphan = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 50), &[]));
    quorum.vote(orphan, Vote::Yes);
    let voter = quorum.signers[0].clone();
    quorum.update_members(&[], &[&voter]);
    assert!(quorum.try_execute(orphan).is_err_and(|refusal| refusal.contains("today's members")));
    quorum.refuses(&gateway, &multisig, &close(orphan), &[], "Cannot close completed or passed");
    quorum.end_votes();
    quorum.takes(&gateway, &multisig, &close(orphan), &[]);
    quorum.update_members(&[(&voter, 1)], &[]);
    assert_eq!([old, orphan].map(|id| quorum.status(id)), [Status::Rejected; 2]);
    let last = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 50), &[]));
    quorum.pass(last);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), PRICE);
}

pub(super) fn a_payout_above_the_daily_limit_waits<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 1);
    buy(&mut quorum, 205);
    buy(&mut quorum, 205);
    let gateway = quorum.engine.account("gateway", &[]);
    let full = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 10_000), &[]));
    quorum.pass(full);
    let overdraft = proposal_in(&quorum.ecash_takes(&gateway, &request(2, 500), &[]));
    quorum.pass(overdraft);
    // The largest batch waits no longer than the smallest would.
    let more = proposal_in(&quorum.ecash_takes(&gateway, &request(3, 10_000), &[]));
    quorum.vote(more, Vote::Yes);
    quorum.engine.advance_time(HOUR);
    assert!(quorum.try_execute(more).is_err_and(|refusal| refusal.contains("or to 10000 tickets: try again from")));
    quorum.engine.advance_time(HOUR / 4);
    quorum.try_execute(more).expect("500 tickets take 72 minutes");
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 410 * PRICE);
}

pub(super) fn only_owners_of_nodes_are_paid<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    let ((owner, _), bonds) = (mixnet.bond(1, 100_000_000, usual_costs()), mixnet.contract.clone());
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 3);
    let [admin, ecash, group] = [&quorum.admin, &quorum.ecash, &quorum.group].map(Addr::clone);
    let gateway = quorum.engine.account("gateway", &[]);
    let restrict = |mixnet: Option<&Addr>| EcashMsg::RestrictPayouts { mixnet_contract: mixnet.map(Addr::to_string) };
    quorum.refuses(&gateway, &ecash, &restrict(Some(&bonds)), &[], "not admin");
    for wrong in [&group, &gateway] {
        quorum.refuses(&admin, &ecash, &restrict(Some(wrong)), &[], "is not a mixnet contract");
    }
    let message = format!(r#"{{"restrict_payouts":{{"mixnet_contract":"{bonds}"}}}}"#);
    quorum.engine.execute(&admin, &ecash, message.as_bytes(), &[]).expect("the admin may");
    assert_eq!(quorum.engine.query_raw(&ecash, b"payout_restriction"), Some(format!(r#""{bonds}""#).into_bytes()));

    let request_to = |payee: &Addr| EcashMsg::RequestPayoutTo {
        commitment_bs58: commitment(1),
        number_of_tickets: 50,
        payee: payee.to_string(),
    };
    quorum.ecash_refuses(&gateway, &request(1, 50), &[], "only owners of bonded nodes");
    quorum.refuses(&gateway, &ecash, &dated(1, None, 0), &[], "only owners of bonded nodes");
    quorum.refuses(&owner, &ecash, &request_to(&gateway), &[], "only owners of bonded nodes");
    let for_owner = proposal_in(&quorum.takes(&gateway, &ecash, &request_to(&owner), &[]));
    let by_owner = proposal_in(&quorum.ecash_takes(&owner, &request(2, 50), &[]));
    quorum.pass(for_owner);
    quorum.pass(by_owner);
    assert_eq!(quorum.engine.balance(&owner, "unym"), 2 * PRICE);

    // A member asks for any payee, and for many at once. For itself it has the rules of any account.
    let member = quorum.signers[0].clone();
    quorum.ecash_refuses(&member, &request(4, 50), &[], "only owners of bonded nodes");
    let open = [4, 5].map(|number| proposal_in(&quorum.takes(&member, &ecash, &dated(number, Some(&gateway), 0), &[])));
    assert_eq!(open.map(|id| quorum.status(id)), [Status::Open; 2]);
    assert_ne!(open[0], open[1]);
    quorum.update_members(&[], &[&member]);
    quorum.refuses(&member, &ecash, &dated(6, Some(&owner), 0), &[], "has asked for a payment already");
    quorum.update_members(&[(&member, 1)], &[]);

    quorum.takes(&admin, &ecash, &restrict(None), &[]);
    let proposal = proposal_in(&quorum.ecash_takes(&gateway, &request(3, 50), &[]));
    quorum.pass(proposal);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), PRICE);
}
