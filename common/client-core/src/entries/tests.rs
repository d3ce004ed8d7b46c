#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::collections::BTreeSet;

use rand::SeedableRng as _;
use rand_chacha::ChaCha8Rng;

use super::*;
use crate::Stakes;
use crate::topology::HopKind;

const NOW: u64 = 1_800_000_000;

/// Gateways of equal stake, each an exit in a subnet of its own.
struct User {
    gateways: Vec<Candidate>,
    exits: Vec<Site>,
    list: EntryList,
    rng: ChaCha8Rng,
}

fn site(number: u8, address: &str, operator: Option<&str>) -> Site {
    Site { identity: [number; 32], operator: operator.map(str::to_owned), addresses: vec![address.parse().unwrap()] }
}

fn pool<T>(nodes: impl Iterator<Item = (T, [u8; 32])>) -> Pool<T> {
    Stakes::even().pool(HopKind::Entry, nodes.map(|(node, identity)| (node, identity, ())), ())
}

impl User {
    fn new(count: u8, seed: u64) -> Self {
        let exits: Vec<_> = (0..count).map(|n| site(n, &format!("11.{n}.0.1"), None)).collect();
        let gateway = |site: &Site| Candidate { site: site.clone(), stake: 100, offers_all: true, relays_at: vec![] };
        let gateways = exits.iter().map(gateway).collect();
        Self { gateways, exits, list: EntryList::default(), rng: ChaCha8Rng::seed_from_u64(seed) }
    }

    fn order(&mut self, now: u64) -> Vec<u8> {
        self.order_of(now, |_| true)
    }

    fn order_of(&mut self, now: u64, is_wished: impl Fn(u8) -> bool) -> Vec<u8> {
        let wished = self.gateways.iter().filter(|one| is_wished(one.site.identity[0]));
        let pool = pool(wished.map(|one| (one.clone(), one.site.identity)));
        self.list.update(|identity| self.gateways.iter().find(|one| one.site.identity == *identity).cloned(), now);
        let order = self.list.order(&pool, std::slice::from_ref(&self.exits), now, &mut self.rng);
        order.iter().map(|one| one.site.identity[0]).collect()
    }

    /// As a client does. `answers` is called for each attempt.
    fn connect(&mut self, now: u64, mut answers: impl FnMut(u8) -> bool) -> Option<u8> {
        'again: loop {
            for gateway in self.order(now) {
                if !answers(gateway) {
                    self.list.note_silence(&[gateway; 32], now);
                } else if self.list.note_answer(&[gateway; 32], now) == Verdict::Retry {
                    continue 'again;
                } else {
                    return Some(gateway);
                }
            }
            return None;
        }
    }

    fn exit(&mut self, entry: u8, now: u64) -> Option<u8> {
        let all = pool(self.exits.iter().map(|exit| (exit.clone(), exit.identity)));
        let entry = &self.gateways.iter().find(|one| one.site.identity[0] == entry).unwrap().site;
        let exit = self.list.exits(all, |exit| exit, entry, false, now).choose(&mut self.rng)?.identity;
        self.list.note_exit(&exit, now);
        Some(exit[0])
    }
}

#[test]
fn forty_runs_share_one_entry_and_leave_an_unused_spare() {
    for seed in 0..50 {
        let mut user = User::new(5, seed);
        let first = user.connect(NOW, |_| true).unwrap();
        let mut exits = BTreeSet::new();
        for now in NOW..NOW + 40 {
            assert_eq!(user.connect(now, |_| true), Some(first));
            exits.insert(user.exit(first, now).unwrap());
        }
        let second = user.connect(NOW + 50, |gateway| gateway != first).unwrap();
        exits.extend((0..20).map(|_| user.exit(second, NOW + 60).unwrap()));
        assert!(exits.len() == 3 && !exits.contains(&first) && !exits.contains(&second), "{exits:?}");
        assert_eq!(user.connect(NOW + 50 + FAILURE_LIFETIME, |_| true), Some(first));
    }
}

#[test]
fn a_line_that_returns_in_the_middle_of_the_list_costs_no_entry() {
    for lost in 1..9 {
        let (mut user, mut attempts) = (User::new(50, 1), 0);
        let first = user.connect(NOW, |_| true);
        let is_online = |_| {
            attempts += 1;
            attempts > lost
        };
        assert_eq!(user.connect(NOW + 1, is_online), first);
        assert_eq!(user.list.entries.len(), 1);
    }
}

#[test]
fn requests_take_the_spares_of_the_latest_choice_first_and_old_choices_make_room() {
    let mut user = User::new(200, 1);
    user.gateways.iter_mut().for_each(|one| one.relays_at = vec![one.site.identity[0].to_string()]);
    for country in [0, 1, 2, 3, 0, 4, 5] {
        user.order(NOW);
        let wished = user.order_of(NOW, |gateway| gateway % 10 == country);
        assert_eq!(user.order(NOW)[..wished.len()], wished);
        let relays = Vec::from_iter(user.list.relays(NOW).iter().map(|(at, _)| at[0].parse::<u8>().unwrap()));
        assert_eq!(relays[..wished.len()], wished);
    }
    let countries = user.order(NOW).into_iter().map(|gateway| gateway % 10);
    assert_eq!(Vec::from_iter(countries), [5, 4, 0, 3].map(|country| [country; MAX_SPARES]).concat());
}

#[test]
fn the_only_exit_that_is_wished_for_makes_room_for_the_entry_that_is() {
    let mut user = User::new(5, 1);
    let drawn = user.order(NOW);
    let entry = (0..5).find(|gateway| !drawn.contains(gateway)).unwrap();
    user.list.leave_exit(&[[drawn[0]; 32], [entry; 32]]);
    assert_eq!(user.order(NOW), drawn);
    user.list.leave_exit(&[[drawn[0]; 32]]);
    assert_eq!(user.order_of(NOW, |gateway| gateway == entry), [entry]);
    assert_eq!(user.order(NOW), [&[entry], &drawn[1..]].concat());
}

#[test]
fn blocking_yields_eight_draws_a_day() {
    let (mut user, mut tried) = (User::new(200, 1), BTreeSet::new());
    let mut block = |user: &mut User, now| {
        user.connect(now, |gateway| {
            tried.insert(gateway);
            false
        });
        tried.len()
    };
    assert_eq!((NOW..NOW + DAY).step_by(700).map(|now| block(&mut user, now)).max(), Some(MAX_SPARES));
    assert!(block(&mut user, NOW + DAY) > MAX_SPARES);
}

#[test]
fn a_full_list_replaces_its_last_entry_once_a_day_and_bars_that_as_an_exit() {
    let (mut user, mut used) = (User::new(50, 1), Vec::new());
    while let Some(entry) = user.connect(NOW, |gateway| !used.contains(&gateway)) {
        used.push(entry);
    }
    assert_eq!(used.len(), MAX_ENTRIES + 1);
    assert_eq!(user.order(NOW + HOUR), [used[0], used[1], used[3]]);
    let standing = |now| user.list.standing(&[used[2]; 32], now);
    assert_eq!([standing(NOW + DAY), standing(NOW + 2 * DAY)], [ExitStanding::Entry, ExitStanding::Free]);
    assert!(user.connect(NOW + DAY, |gateway| !used.contains(&gateway)).is_some());
}

#[test]
fn an_entry_outlasts_its_absence_but_not_half_of_its_stake() {
    let mut user = User::new(50, 1);
    let first = user.connect(NOW, |_| true).unwrap();
    let absent = user.gateways.remove(first.into());
    assert_ne!(user.connect(NOW, |_| true), Some(first));
    user.gateways.push(Candidate { stake: 50, ..absent });
    assert_eq!(user.connect(NOW, |_| true), Some(first));
    user.gateways.last_mut().unwrap().stake = 49;
    assert!(!user.order(NOW)[..2].contains(&first));
}

#[test]
fn the_only_exit_never_joins_the_list() {
    for seed in 0..20 {
        let mut user = User::new(3, seed);
        user.exits.truncate(1);
        for dead in [9, 1, 2] {
            let entry = user.connect(NOW, |gateway| gateway != dead).unwrap();
            assert_eq!(user.exit(entry, NOW), Some(0));
        }
    }
    // A client that only sends messages still connects.
    assert_eq!(User::new(1, 1).connect(NOW, |_| true), Some(0));
}

#[test]
fn entries_with_every_service_are_preferred_only_if_they_hold_half() {
    let share = |complete: u8| {
        let is_complete = |seed: &u64| {
            let mut user = User::new(20, *seed);
            user.gateways.iter_mut().for_each(|one| one.offers_all = one.site.identity[0] < complete);
            user.order(NOW)[0] < complete
        };
        (0..100).filter(is_complete).count()
    };
    assert_eq!(share(10), 100);
    assert!(share(2) < 25);
}

#[test]
fn exits_are_ordered_by_standing_and_related_ones_need_the_option() {
    let (entry, mut list) = (site(0, "11.1.0.1", Some("acme")), EntryList::default());
    let others = [("11.1.9.9", None), ("12.0.0.1", Some("ACME")), ("13.0.0.1", None), ("14.0.0.1", None)];
    let others = others.iter().zip(1..).map(|((address, operator), n)| site(n, address, *operator));
    let all = pool(others.chain([entry.clone()]).map(|exit| (exit.clone(), exit.identity)));
    list.note_contact(&[3; 32], NOW);
    let order = |allows_related, seed| -> Vec<u8> {
        let exits = list.exits(all.clone(), |exit| exit, &entry, allows_related, NOW);
        exits.order(&mut ChaCha8Rng::seed_from_u64(seed)).iter().map(|exit| exit.identity[0]).collect()
    };
    assert!((0..20).all(|seed| order(false, seed) == [4, 3] && order(true, seed)[3..] == [3]));
    assert_eq!(site(0, "10.0.0.1", None).relation(&site(1, "10.0.0.2", None)), None);
}

#[test]
fn a_stored_identity_draws_apart_from_the_list_and_from_no_exit_of_the_day() {
    let mut user = User::new(6, 1);
    let first = user.connect(NOW, |_| true).unwrap();
    let exit = user.exit(first, NOW).unwrap();
    let pool = pool(user.gateways.iter().map(|one| (one.clone(), one.site.identity)));
    let draw = |_| user.list.own_order(&pool, &[], NOW, &mut user.rng)[0].site.identity[0];
    let drawn: BTreeSet<u8> = (0..200).map(draw).collect();
    assert!(drawn.len() == 5 && !drawn.contains(&exit));
}

#[test]
fn a_stored_identity_and_the_list_together_leave_one_of_two_exits_untouched() {
    for (seed, is_stored_first) in (0..40).zip([true, false].into_iter().cycle()) {
        let mut user = User::new(3, seed);
        user.exits.truncate(2);
        let pool = pool(user.gateways.iter().map(|one| (one.clone(), one.site.identity)));
        if !is_stored_first {
            user.order(NOW);
        }
        let exits = std::slice::from_ref(&user.exits);
        let own = user.list.own_order(&pool, exits, NOW, &mut user.rng)[0].site.identity;
        user.list.note_own_entry(&own, NOW);
        let entry = user.connect(NOW, |_| true).unwrap();
        assert_eq!(user.exit(entry, NOW).map(|exit| exit == own[0]), Some(false), "seed {seed}");
    }
}

#[test]
fn an_outage_costs_a_small_network_an_exit_only_for_a_day() {
    let mut user = User::new(3, 1);
    let first = user.connect(NOW, |_| true).unwrap();
    let second = user.connect(NOW, |gateway| gateway != first).unwrap();
    for now in [NOW + HOUR, NOW + 2 * HOUR] {
        assert_eq!(user.connect(now, |_| true), Some(first));
    }
    let standing = |now| user.list.standing(&[second; 32], now);
    assert_eq!([standing(NOW + DAY), standing(NOW + 2 * DAY)], [ExitStanding::Entry, ExitStanding::Spare]);
}

#[test]
fn a_machine_that_starts_offline_every_day_keeps_its_spares() {
    let (mut user, mut tried) = (User::new(200, 1), BTreeSet::new());
    let first = user.connect(NOW, |_| true);
    for now in (1..30).map(|day| NOW + day * (DAY + HOUR)) {
        user.connect(now, |gateway| {
            tried.insert(gateway);
            false
        });
        assert_eq!(user.connect(now + 1, |_| true), first);
    }
    assert_eq!(tried.len(), 1 + MAX_SPARES);
}
