//! What only names have: each is there once.

use serde_json::json;

use super::deployment::{DAY, Leases, TERM_DAYS, accounts, address_of, refused};
use crate::{Contract, Engine, HOUR};

pub(super) fn look_alikes<E: Engine>(engine: &mut E) {
    let (names, [alice, mallory]) = (Leases::deploy(engine, Contract::Names), accounts(engine));
    names.enter(engine, &alice, "nym-world", 1).expect("it is free");
    assert_eq!(names.ask(engine, json!({"by_name": {"name": "nym-world"}}))["id"], 1);
    refused(names.enter(engine, &mallory, "nym-world", 2), "already registered");
    for name in ["nyrn-world", "nym_world", "nym-vvorld", "nym-w0rld", "nym-wor1d"] {
        refused(names.enter(engine, &mallory, name, 2), "looks like it");
        refused(names.query(engine, json!({"by_name": {"name": name}})), "not found");
    }
    for name in
        ["", "Nym-world", "nym-w\u{43e}rld", "nym--world", "nym-world ", "-nym", "pay.nym-world", &"a".repeat(64)]
    {
        refused(names.enter(engine, &mallory, name, 2), "1 to 63 characters");
    }
    refused(names.send(engine, &mallory, json!({"delete_name": {"name": "nym-world"}}), &[]), "only its owner");
}

pub(super) fn squatting_costs<E: Engine>(engine: &mut E) {
    let (names, [alice, mallory]) = (Leases::deploy(engine, Contract::Names), accounts(engine));
    let before = engine.balance(&mallory, "unym");
    for _ in 0..3 {
        names.enter(engine, &mallory, "shop", 2).expect("it is free");
        engine.advance_time(DAY - HOUR);
        names.send(engine, &mallory, json!({"delete_name": {"name": "shop"}}), &[]).expect("it is his");
    }
    assert_eq!(before - engine.balance(&mallory, "unym"), 750, "each day that has begun counts");

    names.enter(engine, &mallory, "shop", 2).expect("it is free");
    engine.advance_time(TERM_DAYS * DAY);
    refused(names.query(engine, json!({"by_name": {"name": "shop"}})), "not found");
    refused(names.enter(engine, &alice, "shop", 1), "already registered");
    engine.advance_time(DAY);
    names.enter(engine, &alice, "shop", 1).expect("it has lapsed");
    assert_eq!(names.ask(engine, json!({"by_name": {"name": "shop"}}))["owner"], alice.as_str());
    refused(names.delete(engine, &mallory, 4), "not found");
    assert_eq!(before - engine.balance(&mallory, "unym"), 1750);
}

/// Within the gas of one question, on engines that count it.
pub(super) fn the_longest_lists_are_answered<E: Engine>(engine: &mut E) {
    let (names, [alice, mallory]) = (Leases::deploy(engine, Contract::Names), accounts(engine));
    for number in 0..100 {
        names.enter(engine, &alice, &format!("{number:w>63}"), 1).expect("it is free");
    }
    refused(names.enter(engine, &alice, "more", 2), &format!("{alice} has 100 entries"));
    refused(names.enter(engine, &mallory, "more", 1), &format!("{} has 100 entries", address_of(1)));
    names.enter(engine, &mallory, "more", 2).expect("it is free");
    for question in [names.by_owner(&alice), names.by_address(1), json!({"all": {"limit": u32::MAX}})] {
        assert_eq!(names.ids(engine, question), Vec::from_iter(1..=100));
    }
    assert_eq!(names.ask(engine, json!({"leases": {}}))["start_next_after"], 100);
    refused(names.send(engine, &alice, json!({"sweep": {"ids": vec![1; 101]}}), &[]), "at most at once");
}
