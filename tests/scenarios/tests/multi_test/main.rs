//! The scenarios, and random sequences of messages, on cw-multi-test.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a failed unwrap is a failed test")]

mod audit;
mod epochs;
mod incentives;
mod ledger;
mod limits;
mod lock_in;
mod machine;
mod migration;
mod owed;
mod payments;
mod powers;
mod refusals;
mod schemas;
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
fn the_minimum_pledge_rises_until_the_list_of_nodes_is_full() {
    let mut engine = MultiTest::default();
    let mut mixnet = mixnet::Mixnet::deploy(&mut engine);
    let with_nodes = |mixnet: &mut mixnet::Mixnet<MultiTest>, nodes: u32| {
        let totals = format!(r#"{{"nodes":{nodes},"delegations":0,"operators":"0","delegates":"0"}}"#);
        mixnet.engine.set_raw(&mixnet.contract, b"totals", totals.as_bytes());
    };
    for (number, (nodes, factor)) in (1..).zip([(4_999, 1), (5_000, 2), (5_399, 2), (5_400, 4), (9_999, 8192)]) {
        with_nodes(&mut mixnet, nodes);
        let (minimum, owner) = (factor * 100_000_000, mixnet.account("short", factor * 100_000_000));
        assert!(mixnet.ask_json(r#"{"get_state_params":{}}"#).contains(&format!(r#""amount":"{minimum}""#)));
        let (bond, pledge) = mixnet.bond_message(&owner, number, minimum - 1, mixnet::usual_costs());
        mixnet.refuses(&owner, &bond, &[pledge], &format!("at least {minimum}unym"));
        let (operator, _) = mixnet.bond(number, minimum, mixnet::usual_costs());
        let decrease = nym_mixnet_contract::msg::ExecuteMsg::DecreasePledge { decrease_by: mixnet::nym(1) };
        mixnet.refuses(&operator, &decrease, &[], "has to stay");
    }
    let owner = mixnet.account("rich", 1 << 40);
    let (bond, pledge) = mixnet.bond_message(&owner, 9, 1 << 40, mixnet::usual_costs());
    mixnet.refuses(&owner, &bond, &[pledge], "10000 nodes are bonded");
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
