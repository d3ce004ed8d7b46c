//! Seven epochs of messages, with the rewards, payments and answers that upstream's mixnet contract 1.5.1 gave for them on nyxlet.
//! The first line of the recording instantiates the contract. All keys are test keys.

use std::collections::BTreeMap;

use cosmwasm_std::Addr;
use nym_contract_scenarios::mixnet::{attributes_of, nym};
use nym_contract_scenarios::{Contract, Engine, MultiTest};
use serde_json::{Value, from_value, json};

#[test]
fn rewards_and_payments_equal_upstreams_to_the_last_unit() {
    let lines = include_str!("upstream.jsonl").lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let (steps, answers): (Vec<_>, Vec<_>) = lines.partition(|line| line["query"].is_null());
    let mut engine = MultiTest::default();
    let (treasury, code) = (engine.account("treasury", &[nym(u64::MAX.into())]), engine.store(Contract::Mixnet));
    let prepare = |engine: &mut MultiTest, step: &Value| {
        let (sender, amount) = (Addr::unchecked(step["sender"].as_str().unwrap()), step["funds"].as_str().unwrap());
        let funds = Vec::from_iter((amount != "0").then(|| nym(amount.parse().unwrap())));
        engine.advance_to(step["time"].as_u64().unwrap());
        funds.chunks(1).for_each(|coin| engine.send(&treasury, &sender, coin));
        (sender, step["message"].to_string().into_bytes(), funds)
    };
    let (admin, message, funds) = prepare(&mut engine, &steps[0]);
    let contract = engine.instantiate(&admin, code, &message, &funds, None).unwrap();
    for step in &steps[1..] {
        let (sender, message, funds) = prepare(&mut engine, step);
        let paid: BTreeMap<Addr, u128> = from_value(step["paid"].clone()).unwrap_or_default();
        let due = Vec::from_iter(paid.iter().map(|(owner, amount)| (owner, engine.balance(owner, "unym") + amount)));
        let held = engine.balance(&contract, "unym") + funds.first().map_or(0, |coin| coin.amount.u128());
        let result = engine.execute(&sender, &contract, &message, &funds);
        assert_eq!(result.is_err(), step["refused"] == true, "{step}: {result:?}");
        let Ok(executed) = result else { continue };
        assert!(due.into_iter().all(|(owner, balance)| engine.balance(owner, "unym") == balance), "{step}");
        assert_eq!(engine.balance(&contract, "unym"), held - paid.values().sum::<u128>(), "{step}");
        if !step["rewarding"].is_null() {
            assert_eq!(json!(BTreeMap::from_iter(attributes_of(&executed, "v2_node_rewarding"))), step["rewarding"]);
        }
    }
    assert_eq!((steps.len(), answers.len()), (321, 91));
    for recorded in answers {
        let answer = engine.query(&contract, recorded["query"].to_string().as_bytes()).unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&answer).unwrap(), recorded["answer"], "{}", recorded["query"]);
    }
}
