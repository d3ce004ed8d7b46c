//! Redemption of tickets, with and without a payment.

use cosmwasm_std::Addr;
use cw3::Vote;
use nym_ecash_contract::msg::{
    ExecuteMsg as EcashMsg, PagedOpenProposalsResponse, PayoutResponse, PoolResponse, QueryMsg as EcashQuery,
};
use nym_ecash_contract::types::{DoubleSpendEvidence, ProposalKind};

use super::deployment::{PRICE, QuorumDeployment, proposal_in, public_key};
use super::deposits::{deposit_for, set_price};
use crate::Engine;
use crate::mixnet::{attributes_of, nym};

pub(super) fn commitment(number: u8) -> String {
    bs58::encode([number; 32]).into_string()
}

pub(super) fn request(number: u8, number_of_tickets: u16) -> EcashMsg {
    EcashMsg::RequestPayout { commitment_bs58: commitment(number), number_of_tickets }
}

pub(super) fn pool<E: Engine>(quorum: &mut QuorumDeployment<E>) -> PoolResponse {
    quorum.ecash_asks(&EcashQuery::GetPool {})
}

pub(super) fn buy<E: Engine>(quorum: &mut QuorumDeployment<E>, books: u8) {
    let alice = quorum.engine.account("alice", &[nym(PRICE * u128::from(books))]);
    for number in 0..books {
        quorum.ecash_takes(&alice, &deposit_for(number + 1), &[nym(PRICE)]);
    }
}

fn payout<E: Engine>(quorum: &mut QuorumDeployment<E>, gateway: &Addr, number: u8) -> PayoutResponse {
    quorum.ecash_asks(&EcashQuery::GetPayout { gateway: gateway.to_string(), commitment_bs58: commitment(number) })
}

pub(super) fn redemption_of_the_old_kind<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 1);
    let gateway = quorum.engine.account("gateway", &[]);
    let message = EcashMsg::RequestRedemption { commitment_bs58: commitment(1), number_of_tickets: 120 };
    let requested = quorum.ecash_takes(&gateway, &message, &[]);
    let proposal_id = proposal_in(&requested);
    assert_eq!(requested.data, Some(proposal_id.to_be_bytes().to_vec()));
    let described = quorum.proposal(proposal_id);
    assert_eq!((described.title.as_str(), described.description), ("ecash-redemption", commitment(1)));
    let done = quorum.pass(proposal_id);
    let moved = [("moved_to_holding_account".to_owned(), "false".to_owned())];
    assert_eq!(attributes_of(&done, "ticket_redemption"), moved);
    // Counted, and not paid.
    let pool = pool(&mut quorum);
    assert_eq!((pool.tickets_requested_and_not_redeemed, pool.tickets_paid, pool.total_paid), (120, 0, nym(0)));
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 0);
    for wrong in
        [String::new(), "0".to_owned(), bs58::encode([1; 31]).into_string(), bs58::encode([1; 33]).into_string()]
    {
        let message = EcashMsg::RequestRedemption { commitment_bs58: wrong, number_of_tickets: 1 };
        quorum.ecash_refuses(&gateway, &message, &[], "is not a commitment to tickets");
    }
}

pub(super) fn paying_a_payee<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 2);
    let [gateway, cold, stranger] = ["gateway", "cold", "stranger"].map(|name| quorum.engine.account(name, &[nym(1)]));
    let ecash = quorum.ecash.clone();
    let request_to = |payee: &str, number_of_tickets| EcashMsg::RequestPayoutTo {
        commitment_bs58: commitment(1),
        number_of_tickets,
        payee: payee.into(),
    };
    let message = request_to(cold.as_str(), 33);
    quorum.refuses(&gateway, &ecash, &request_to("nobody", 33), &[], "");
    quorum.refuses(&gateway, &ecash, &message, &[nym(1)], "coins");
    // A stranger's request for the same payee and tickets is in nobody's way.
    quorum.takes(&stranger, &ecash, &request_to(cold.as_str(), 1), &[]);
    let proposal_id = proposal_in(&quorum.takes(&gateway, &ecash, &message, &[]));
    // Asking again does not change who is paid.
    assert_eq!(proposal_in(&quorum.ecash_takes(&gateway, &request(1, 33), &[])), proposal_id);
    let (gw, payee) = (gateway.to_string(), stranger.to_string());
    let pay = EcashMsg::PayForTicketsTo { n: 33, gw, commitment_bs58: commitment(1), payee };
    quorum.refuses(&stranger, &ecash, &pay, &[], "not admin");

    quorum.pass(proposal_id);
    assert_eq!([&gateway, &cold].map(|account| quorum.engine.balance(account, "unym")), [1, 49_500_001]);
    assert!(payout(&mut quorum, &gateway, 1).payout.is_some_and(|one| one.paid.is_some() && one.gateway == cold));
    quorum.refuses(&gateway, &ecash, &message, &[], "were paid for already");
    quorum.ecash_refuses(&cold, &request(1, 33), &[], "were paid for already");
}

pub(super) fn paying_for_tickets<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 4);
    buy(&mut quorum, 2);
    let gateway = quorum.engine.account("gateway", &[]);
    let requested = quorum.ecash_takes(&gateway, &request(1, 33), &[]);
    let proposal_id = proposal_in(&requested);
    assert_eq!(requested.data, Some(proposal_id.to_be_bytes().to_vec()));
    let described = quorum.proposal(proposal_id);
    assert_eq!((described.title.as_str(), described.description), ("ecash-payout", commitment(1)));
    assert_eq!(described.proposer, quorum.ecash);
    assert!(
        payout(&mut quorum, &gateway, 1).payout.is_some_and(|one| one.paid.is_none() && one.proposal_id == proposal_id)
    );
    // Asking again answers the same number.
    assert_eq!(proposal_in(&quorum.ecash_takes(&gateway, &request(1, 33), &[])), proposal_id);
    quorum.ecash_refuses(&gateway, &request(1, 34), &[], "has asked for a payment already");
    quorum.ecash_refuses(&gateway, &request(2, 33), &[], "has asked for a payment already");

    let done = quorum.pass(proposal_id);
    // 33 · 75 NYM / 50
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    // A chain sorts the attributes of what a message of a contract did.
    let mut attributes = attributes_of(&done, "ticket_payout");
    attributes.sort();
    assert_eq!(attributes, [pair("amount", "49500000unym"), pair("gateway", gateway.as_str()), pair("tickets", "33")]);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 49_500_000);
    let paid = payout(&mut quorum, &gateway, 1).payout.and_then(|one| one.paid).expect("it was paid");
    assert_eq!((paid.amount, paid.height), (nym(49_500_000), done.height));
    let counters = pool(&mut quorum);
    assert_eq!((counters.tickets_paid, counters.tickets_payable, counters.total_paid), (33, 67, nym(49_500_000)));
    quorum.ecash_refuses(&gateway, &request(1, 1), &[], "were paid for already");
    // Another may not be paid for the same tickets either.
    let other = quorum.engine.account("other gateway", &[]);
    quorum.ecash_refuses(&other, &request(1, 33), &[], "were paid for already");
    let next = proposal_in(&quorum.ecash_takes(&gateway, &request(2, 67), &[]));
    quorum.pass(next);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 2 * PRICE);
    let ecash = quorum.ecash.clone();
    assert_eq!(quorum.engine.balance(&ecash, "unym"), 0);
}

pub(super) fn no_more_than_deposits<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let [one, two] = ["gateway one", "gateway two"].map(|name| quorum.engine.account(name, &[]));
    quorum.ecash_refuses(&one, &request(1, 1), &[], "1 tickets cannot be paid for: deposits cover 0 more");
    buy(&mut quorum, 1);
    quorum.ecash_refuses(&one, &request(1, 51), &[], "deposits cover 50 more");
    // Each could be paid, both cannot.
    let first = proposal_in(&quorum.ecash_takes(&one, &request(1, 30), &[]));
    let second = proposal_in(&quorum.ecash_takes(&two, &request(2, 30), &[]));
    quorum.pass(first);
    quorum.vote(second, Vote::Yes);
    let refusal = quorum.try_execute(second).expect_err("the deposits are used up");
    assert!(refusal.contains("deposits cover 20 more"), "{refusal}");
    // It has passed, and is paid once there is something to pay with.
    buy(&mut quorum, 1);
    quorum.try_execute(second).expect("there are deposits again");
    assert_eq!(quorum.engine.balance(&two, "unym"), 45_000_000);

    let left = proposal_in(&quorum.ecash_takes(&one, &request(3, 40), &[]));
    quorum.pass(left);
    let ecash = quorum.ecash.clone();
    assert_eq!(quorum.engine.balance(&ecash, "unym"), 0);
    let counters = pool(&mut quorum);
    assert_eq!((counters.total_deposited, counters.total_paid), (nym(2 * PRICE), nym(2 * PRICE)));
    // What was sent without a deposit is no deposit.
    quorum.engine.account("donor", &[nym(PRICE)]);
    let donor = quorum.engine.account("donor", &[]);
    quorum.engine.send(&donor, &ecash, &[nym(PRICE)]);
    quorum.ecash_refuses(&one, &request(4, 1), &[], "deposits cover 0 more");
}

/// Tickets cannot be told apart. Whoever got some cheaply and redeems them like all others would be paid with what others
/// have deposited.
pub(super) fn reduced_prices_take_nothing_from_others<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    let admin = quorum.admin.clone();
    buy(&mut quorum, 10);
    // A credential proxy sells ten ticketbooks to a customer who runs a gateway.
    let proxy = quorum.engine.account("proxy", &[nym(11_000_000)]);
    let reduced = EcashMsg::SetReducedDepositPrice { address: proxy.to_string(), deposit: nym(1_000_000) };
    quorum.ecash_takes(&admin, &reduced, &[]);
    quorum.ecash_refuses(&proxy, &deposit_for(11), &[nym(1_000_000)], "of the subsidy for");
    let sponsor = quorum.engine.account("sponsor", &[nym(10 * (PRICE - 1_000_000))]);
    let subsidy = [nym(10 * (PRICE - 1_000_000))];
    quorum.ecash_takes(&sponsor, &EcashMsg::PaySubsidy { address: proxy.to_string() }, &subsidy);
    for number in 11..=20 {
        quorum.ecash_takes(&proxy, &deposit_for(number), &[nym(1_000_000)]);
    }
    quorum.ecash_refuses(&proxy, &deposit_for(21), &[nym(1_000_000)], "of the subsidy for");
    let [customer, gateway] = ["customer", "gateway"].map(|name| quorum.engine.account(name, &[]));
    for (number, provider) in [(1, &customer), (2, &gateway)] {
        let proposal = proposal_in(&quorum.ecash_takes(provider, &request(number, 500), &[]));
        quorum.pass(proposal);
        assert_eq!(quorum.engine.balance(provider, "unym"), 10 * PRICE, "{provider}");
    }
}

/// A rise of the price is known before it comes. Tickets bought before are worth what was paid for them, until none of them
/// can be redeemed any more.
pub(super) fn old_tickets_are_worth_what_they_cost<E: Engine>(engine: &mut E) {
    const DAY: u64 = 86_400;
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 20);
    set_price(&mut quorum, 2 * PRICE);
    let [speculator, gateway] = ["speculator", "gateway"].map(|name| quorum.engine.account(name, &[]));
    for (number, provider) in [(1, &speculator), (2, &gateway)] {
        let proposal = proposal_in(&quorum.ecash_takes(provider, &request(number, 500), &[]));
        quorum.pass(proposal);
        assert_eq!(quorum.engine.balance(provider, "unym"), 10 * PRICE, "{provider}");
    }

    let bob = quorum.engine.account("bob", &[nym(20 * PRICE)]);
    for number in 1..=4 {
        quorum.ecash_takes(&bob, &deposit_for(number), &[nym(2 * PRICE)]);
    }
    let worth = |quorum: &mut QuorumDeployment<E>| pool(quorum).paid_per_ticketbook;
    quorum.engine.advance_time(33 * DAY);
    assert_eq!(worth(&mut quorum), nym(PRICE));
    // It was asked for while tickets were cheap, and nobody carries it out until they are not.
    let cheap = proposal_in(&quorum.ecash_takes(&speculator, &request(3, 50), &[]));
    quorum.vote(cheap, Vote::Yes);
    quorum.engine.advance_time(3 * DAY + 1);
    assert_eq!(worth(&mut quorum), nym(2 * PRICE));
    let dear = proposal_in(&quorum.ecash_takes(&gateway, &request(4, 50), &[]));
    quorum.pass(dear);
    quorum.try_execute(cheap).expect("it has passed");
    assert_eq!(quorum.engine.balance(&speculator, "unym"), 11 * PRICE);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 12 * PRICE);

    // And one that was asked for while they were dear, before the tickets for it were bought.
    let early = proposal_in(&quorum.ecash_takes(&speculator, &request(5, 50), &[]));
    set_price(&mut quorum, PRICE);
    set_price(&mut quorum, 2 * PRICE);
    quorum.vote(early, Vote::Yes);
    quorum.engine.advance_time(6 * DAY);
    quorum.try_execute(early).expect("it has passed");
    assert_eq!(quorum.engine.balance(&speculator, "unym"), 12 * PRICE);
}

/// Signers count in days, and forget some time after midnight. Until then tickets from before a rise earn nothing from it.
pub(super) fn signers_forget_some_time_after_midnight<E: Engine>(engine: &mut E) {
    const DAY: u64 = 86_400;
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 1);
    let now = quorum.engine.block_time();
    quorum.engine.advance_time(DAY - now % DAY + 30);
    set_price(&mut quorum, 2 * PRICE);
    // Exchanged at the last moment, spent on the last day of the ticketbook, and shown at the last hour.
    quorum.engine.advance_time(14 * DAY + 21 * DAY + 2 * 3600);
    let honest = quorum.engine.account("honest", &[nym(2 * PRICE)]);
    quorum.ecash_takes(&honest, &deposit_for(2), &[nym(2 * PRICE)]);
    let speculator = quorum.engine.account("speculator", &[]);
    let proposal = proposal_in(&quorum.ecash_takes(&speculator, &request(1, 50), &[]));
    quorum.pass(proposal);
    assert_eq!(quorum.engine.balance(&speculator, "unym"), PRICE);
}

/// Signers look at all that is open. One account can give them one thing to look at.
pub(super) fn one_open_request_per_account<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 2);
    let [one, two] = ["gateway one", "gateway two"].map(|name| quorum.engine.account(name, &[]));
    let count = |number, number_of_tickets| EcashMsg::RequestRedemption {
        commitment_bs58: commitment(number),
        number_of_tickets,
    };
    let first = proposal_in(&quorum.ecash_takes(&one, &count(1, 7), &[]));
    // Asking again answers the same number.
    let again = quorum.ecash_takes(&one, &count(1, 7), &[]);
    assert_eq!((proposal_in(&again), again.data), (first, Some(first.to_be_bytes().to_vec())));
    for other in [count(1, 8), count(2, 7)] {
        quorum.ecash_refuses(&one, &other, &[], "has asked for tickets to be counted already");
    }
    let second = proposal_in(&quorum.ecash_takes(&two, &count(1, 7), &[]));
    let paid = proposal_in(&quorum.ecash_takes(&one, &request(1, 30), &[]));
    let signer = quorum.signers[0].clone();
    let evidence = DoubleSpendEvidence { first: vec![1].into(), second: vec![2].into() };
    let accusation = EcashMsg::ProposeBlacklisting { public_key: public_key(1), evidence };
    let accusation = proposal_in(&quorum.ecash_takes(&signer, &accusation, &[]));

    let all = [
        (first, ProposalKind::Redemption),
        (second, ProposalKind::Redemption),
        (paid, ProposalKind::Payout),
        (accusation, ProposalKind::Blacklisting),
    ];
    assert_eq!(open(&mut quorum, &[]), all.map(|(id, kind)| (id, kind, false)));
    // Whoever looks for accusations need not look at what anybody can ask for.
    assert_eq!(
        open(&mut quorum, &[ProposalKind::Blacklisting, ProposalKind::Forfeit]),
        [(accusation, all[3].1, false)]
    );
    quorum.vote(first, Vote::No);
    quorum.vote(second, Vote::Yes);
    quorum.pass(paid);
    let expected = [(second, ProposalKind::Redemption, true), (accusation, ProposalKind::Blacklisting, false)];
    assert_eq!(open(&mut quorum, &[]), expected);
    // What was decided bars nobody, and what expired is over.
    quorum.ecash_takes(&two, &count(2, 7), &[]);
    quorum.end_votes();
    assert_eq!(open(&mut quorum, &[]), expected[..1]);
    quorum.ecash_takes(&one, &count(2, 7), &[]);
    quorum.ecash_takes(&two, &count(3, 7), &[]);
}

/// Everything open, read in pages of one.
fn open<E: Engine>(quorum: &mut QuorumDeployment<E>, kinds: &[ProposalKind]) -> Vec<(u64, ProposalKind, bool)> {
    let (mut all, mut start_after) = (vec![], None);
    loop {
        let question = EcashQuery::GetOpenProposals { limit: Some(1), start_after, kinds: kinds.to_vec() };
        let page: PagedOpenProposalsResponse = quorum.ecash_asks(&question);
        assert!(page.proposals.len() <= 1);
        all.extend(page.proposals.iter().map(|one| (one.proposal_id, one.kind, one.passed)));
        start_after = page.start_next_after;
        if start_after.is_none() {
            return all;
        }
    }
}

/// What has passed and cannot be paid any more, because another was paid for the same tickets, bars no other request.
pub(super) fn nobody_is_locked_out<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 2);
    let [one, two] = ["gateway one", "gateway two"].map(|name| quorum.engine.account(name, &[]));
    let first = proposal_in(&quorum.ecash_takes(&one, &request(1, 30), &[]));
    let second = proposal_in(&quorum.ecash_takes(&two, &request(1, 30), &[]));
    quorum.pass(first);
    quorum.vote(second, Vote::Yes);
    let refusal = quorum.try_execute(second).expect_err("another was paid");
    assert!(refusal.contains("were paid for already"), "{refusal}");
    // Nor does anybody have to look at it again.
    assert_eq!(open(&mut quorum, &[]), []);
    let third = proposal_in(&quorum.ecash_takes(&two, &request(2, 30), &[]));
    quorum.pass(third);
    assert_eq!(quorum.engine.balance(&two, "unym"), 45_000_000);
}

pub(super) fn refusals<E: Engine>(engine: &mut E) {
    let mut quorum = QuorumDeployment::deploy(engine, 3);
    buy(&mut quorum, 1);
    let gateway = quorum.engine.account("gateway", &[]);
    quorum.ecash_refuses(&gateway, &request(1, 0), &[], "number of tickets must be at least 1");
    for wrong in [String::new(), "0".to_owned(), bs58::encode([1; 33]).into_string()] {
        let message = EcashMsg::RequestPayout { commitment_bs58: wrong, number_of_tickets: 1 };
        quorum.ecash_refuses(&gateway, &message, &[], "is not a commitment to tickets");
    }
    // A request that is voted down, or that nobody votes on, does not bar the next one.
    let first = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 5), &[]));
    quorum.vote(first, Vote::No);
    let second = proposal_in(&quorum.ecash_takes(&gateway, &request(1, 5), &[]));
    assert!(second > first);
    quorum.end_votes();
    let third = proposal_in(&quorum.ecash_takes(&gateway, &request(2, 5), &[]));
    quorum.pass(third);
    assert_eq!(quorum.engine.balance(&gateway, "unym"), 7_500_000);
}
