//! The scenarios of the contracts on their compiled wasm: every message is a signed transaction in a block of nyxlet.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a failed unwrap is a failed test")]

mod gas;
mod insolvency;
mod live_state;
mod pending;
mod planting;
mod record;
mod releases;

use std::num::NonZero;
use std::path::Path;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use cosmwasm_std::coin;
use engines::engine::OnChain;
use engines::local::Local;
use engines::suite::attempt;
use nym_contract_scenarios::{Contract, Engine, Scenario, leases, mixnet, quorum, vesting};

/// A fresh chain with nothing on it.
fn on_nyxlet() -> OnChain<Local> {
    OnChain::in_memory(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/contracts")).unwrap()
}

#[test]
fn the_mixnet_contract_as_wasm_does_what_its_scenarios_say() {
    let scenarios = mixnet::scenarios::<OnChain<Local>>();
    assert!(scenarios.len() > 40);
    let failed = run_all(&scenarios);
    assert!(failed.is_empty(), "{} of {} failed:\n{}", failed.len(), scenarios.len(), failed.join("\n"));
}

#[test]
fn the_vesting_contract_as_wasm_does_what_its_scenarios_say() {
    let scenarios = vesting::scenarios::<OnChain<Local>>();
    let failed = run_all(&scenarios);
    assert!(failed.is_empty(), "{} of {} failed:\n{}", failed.len(), scenarios.len(), failed.join("\n"));
}

#[test]
fn the_contracts_of_the_quorum_as_wasm_do_what_their_scenarios_say() {
    let scenarios = quorum::scenarios::<OnChain<Local>>();
    assert!(scenarios.len() > 40);
    let failed = run_all(&scenarios);
    assert!(failed.is_empty(), "{} of {} failed:\n{}", failed.len(), scenarios.len(), failed.join("\n"));
}

#[test]
fn names_and_services_as_wasm_do_what_their_scenarios_say() {
    let failed = run_all(&leases::scenarios());
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn ambiguous_contract_messages_are_refused() {
    assert_eq!(attempt(&engines::ambiguity::scenario(), &mut on_nyxlet()), None);
}

/// Signers ask within the gas of one question whether a ceremony may go on, in the largest group there can be.
#[test]
fn a_ceremony_of_three_hundred_members_goes_on() {
    quorum::a_ceremony_of(&mut on_nyxlet(), 300);
}

/// What scenarios rely on when they count coins, seconds and blocks.
#[test]
fn fees_do_not_show_and_time_stands_still() {
    let mut engine = on_nyxlet();
    let alice = engine.account("alice", &[coin(10, "unym"), coin(3, "unyx")]);
    let bob = engine.account("bob", &[]);
    assert_eq!((engine.balance(&alice, "unym"), engine.balance(&alice, "unyx")), (10, 3));
    assert_eq!(engine.account("alice", &[coin(5, "unym")]), alice);
    let (time, height) = (engine.block_time(), engine.block_height());

    // All that an account has can be sent, and an account that never had anything can sign.
    engine.send(&alice, &bob, &[coin(15, "unym")]);
    engine.send(&bob, &alice, &[coin(15, "unym")]);
    assert_eq!((engine.balance(&alice, "unym"), engine.balance(&bob, "unym")), (15, 0));
    let code = engine.store(Contract::Mixnet);
    let refusal = engine.instantiate(&alice, code, b"{}", &[coin(15, "unym")], None).unwrap_err();
    assert!(refusal.contains("missing field"), "{refusal}");
    let nowhere = engine.execute(&alice, &bob, b"{}", &[coin(15, "unym")]).unwrap_err();
    assert!(nowhere.contains("no such contract"), "{nowhere}");
    assert_eq!((engine.balance(&alice, "unym"), engine.balance(&alice, "unyx")), (15, 3));

    // Each transaction stands in a block of its own.
    assert_eq!((engine.block_time(), engine.block_height()), (time, height + 5));
    engine.advance_time(3600);
    assert_eq!((engine.block_time(), engine.block_height()), (time + 3600, height + 6));
}

/// Runs scenarios, each on a chain of its own, on all cores; one that fails does not hide the others. Returns why they
/// failed.
fn run_all(scenarios: &[Scenario<OnChain<Local>>]) -> Vec<String> {
    let _keeps_compiled_contracts = on_nyxlet();
    let (next, failed) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                while let Some(scenario) = scenarios.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if let Some(reason) = attempt(scenario, &mut on_nyxlet()) {
                        failed.lock().unwrap().push(format!("{}: {reason}", scenario.name));
                    }
                }
            });
        }
    });
    failed.into_inner().unwrap()
}
