//! What is decided without sockets or a clock.

use std::time::Duration;

use nym_vpnc::machine::{Blame, Machine};
use nym_vpnc::meter::{Meter, Pace};
use nym_vpnc::{Error, Kind, State};
use rand::SeedableRng;
use rand::rngs::StdRng;

const MB: u64 = 1_000_000;
const TICKET: u64 = 500 * MB;

fn fault(kind: Kind, identity: &str) -> Error {
    Error::Gateway { kind, identity: identity.to_owned(), reason: "is silent".to_owned() }
}

#[test]
fn an_entry_is_at_fault_only_once_the_line_is_known_to_work() {
    let (mut machine, rng) = (Machine::default(), &mut StdRng::seed_from_u64(1));
    machine.chosen("entry".to_owned());
    for _ in 0..3 {
        machine.fail(&fault(Kind::Entry, "entry"), Duration::ZERO, rng);
        assert_eq!(machine.blame(), Some(Blame::Silence));
    }
    machine.retry_silent_entries(|_| true);
    assert!(machine.avoided().is_empty());
    machine.fail(&fault(Kind::Entry, "entry"), Duration::ZERO, rng);
    assert_eq!(machine.blame(), Some(Blame::Fault));

    machine.chosen("next".to_owned());
    for (exit, blame) in [("one", None), ("two", Some(Blame::Fault))] {
        machine.fail(&fault(Kind::Exit, exit), Duration::ZERO, rng);
        assert_eq!(machine.blame(), blame);
    }
    machine.retry_silent_entries(|_| true);
    assert!(["entry", "next"].iter().all(|entry| machine.avoided().contains_key(*entry)));
}

#[test]
fn pauses_grow_until_a_tunnel_has_stood_for_a_while() {
    let (mut machine, rng, mut now) = (Machine::default(), &mut StdRng::seed_from_u64(1), Duration::ZERO);
    for longest in [0, 1, 2, 4, 8, 16].into_iter().chain([30; 100]).map(Duration::from_secs) {
        machine.begin(now);
        machine.connected("exit", now);
        let pause = machine.fail(&fault(Kind::Exit, "exit"), now, rng);
        assert!((longest * 3 / 4..=longest).contains(&pause), "{pause:?} for {longest:?}");
        now += pause;
    }
    machine.connected("exit", now);
    assert!(machine.fail(&fault(Kind::Exit, "exit"), now + Duration::from_secs(60), rng).is_zero());
    assert!(machine.avoided().is_empty() && matches!(machine.state(), State::Waiting { .. }));
    machine.fail(&Error::NoTickets(Kind::Exit), now, rng);
    assert!(matches!(machine.state(), State::Error { exit_code: 10, .. }));
}

#[test]
fn neither_gateway_chooses_the_other_by_letting_the_rest_fail() {
    let (mut machine, rng) = (Machine::default(), &mut StdRng::seed_from_u64(1));
    for (exit, avoided) in [("one", &["one"][..]), ("one", &["one"]), ("two", &["entry", "one", "two"])] {
        machine.begin(Duration::ZERO);
        machine.chosen("entry".to_owned());
        machine.fail(&fault(Kind::Exit, exit), Duration::ZERO, rng);
        assert_eq!(Vec::from_iter(machine.avoided().keys()), avoided);
    }
    machine.begin(Duration::from_secs(600));
    assert!(machine.avoided().is_empty());
}

#[test]
fn losses_are_borne_and_a_fast_count_is_caught_before_the_second_ticket() {
    for (percent, caught_with) in [(100, None), (120, None), (150, Some(1)), (10_000, Some(1))] {
        let (mut meter, mut balance, mut tickets) = (Meter::default(), 0, 0);
        while tickets < 50 && meter.missing(balance, TICKET).is_none() {
            if balance < Pace::default().reserve(TICKET) {
                meter.pay(TICKET);
                (balance, tickets) = (balance + TICKET, tickets + 1);
            }
            meter.carry(MB);
            balance -= MB * percent / 100;
        }
        assert_eq!((tickets < 50).then_some(tickets), caught_with, "{percent} %");
    }
}

#[test]
fn the_reserve_follows_the_pace_within_bounds() {
    let mut pace = Pace::default();
    for (second, carried, reserve) in
        [(0, 1, 100), (1, 60, 300), (3, 0, 300), (4, 0, 100), (5, 900, 1000), (u64::MAX, 0, 100)]
    {
        pace.carry(carried * MB, Duration::from_secs(second));
        assert_eq!(pace.reserve(TICKET), reserve * MB, "at {second}");
    }
}

#[test]
fn a_short_outage_is_no_reason_to_pay_other_gateways() {
    let (mut machine, rng) = (Machine::default(), &mut StdRng::seed_from_u64(1));
    machine.connected("exit", Duration::ZERO);
    for (second, avoided) in [(100, 0), (101, 0), (159, 0), (160, 1)] {
        machine.fail(&fault(Kind::Entry, "entry"), Duration::from_secs(second), rng);
        assert_eq!(machine.avoided().len(), avoided, "at {second}");
    }
}

#[test]
fn only_what_applications_use_empties_a_book() {
    let most = |used| nym_vpnc::meter::most_tickets(used, TICKET, Duration::from_secs(3600));
    assert!(most(MB) < 5 && most(10 * TICKET) > 50);
}
