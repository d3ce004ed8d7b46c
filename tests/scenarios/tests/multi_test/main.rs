//! The scenarios, and random sequences of messages, on cw-multi-test.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a failed unwrap is a failed test")]

mod audit;
mod epochs;
mod incentives;
mod ledger;
mod machine;
mod migration;
mod owed;
mod payments;
mod together;
mod upstream;
mod vesting_tokens;

use nym_contract_scenarios::{MultiTest, Scenario, leases, mixnet, quorum, vesting};

#[test]
fn the_mixnet_contract_does_what_its_scenarios_say() {
    let scenarios = mixnet::scenarios();
    assert!(scenarios.len() > 40);
    run_all(scenarios);
}

#[test]
fn an_insolvent_mixnet_contract_keeps_failed_payments() {
    mixnet::a_payment_that_fails_is_kept(&mut MultiTest::default(), |mixnet, amount| mixnet.lose(amount));
}

#[test]
fn the_contracts_of_the_quorum_do_what_their_scenarios_say() {
    let scenarios = quorum::scenarios();
    assert!(scenarios.len() > 40);
    run_all(scenarios);
}

#[test]
fn the_vesting_contract_does_what_its_scenarios_say() {
    run_all(vesting::scenarios());
}

#[test]
fn names_and_services_do_what_their_scenarios_say() {
    run_all(leases::scenarios());
}

/// One failed scenario does not hide the others.
fn run_all(scenarios: Vec<Scenario<MultiTest>>) {
    let mut failed = Vec::new();
    for scenario in scenarios {
        let run = std::panic::AssertUnwindSafe(|| (scenario.run)(&mut MultiTest::default()));
        if std::panic::catch_unwind(run).is_err() {
            failed.push(scenario.name);
        }
    }
    assert!(failed.is_empty(), "failed: {failed:?}");
}
