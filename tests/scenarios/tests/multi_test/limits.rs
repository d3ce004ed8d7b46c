//! Cases of the mixnet contract that random sequences seldom reach.

use nym_contract_scenarios::mixnet::{Mixnet, dec, usual_costs};
use nym_contract_scenarios::{HOUR, MultiTest};
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::Role;
use serde_json::json;

const PLEDGE: u128 = 100_000_000;
const UNDELEGATE: ExecuteMsg = ExecuteMsg::Undelegate { node_id: 1 };

#[test]
fn a_queued_delegation_is_undelegated_only_when_it_cannot_be_cancelled() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    mixnet.bond(1, PLEDGE, usual_costs());
    let (alice, stranger) = (mixnet.delegate("alice", 1, 1_000_000), mixnet.account("stranger", 1));
    assert!(mixnet.execute(&alice, &UNDELEGATE, &[]).is_err());
    mixnet.begin();
    assert!(mixnet.execute(&stranger, &UNDELEGATE, &[]).is_err());
    mixnet.takes(&alice, &UNDELEGATE, &[]);
}

#[test]
fn an_unbonding_reports_the_pledge_and_the_reward_apart() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (operator, _) = mixnet.bond(1, PLEDGE, usual_costs());
    mixnet.turn(&[1]);
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.begin();
    mixnet.reward(1, "1", "0.1");
    let events = mixnet.reconcile().events;
    let event = events.iter().find(|event| event.ty == "wasm-v2_nymnode_unbonding").unwrap();
    let value = |key| event.attributes.iter().find(|attribute| attribute.key == key).unwrap().value.clone();
    let reward = mixnet.balance(&operator) - PLEDGE;
    assert!(reward > 0);
    assert_eq!([value("principal"), value("reward")], [format!("{PLEDGE}unym"), format!("{reward}unym")]);
}

#[test]
fn an_exit_from_before_the_migration_is_due_an_epoch_after_the_current_one() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    mixnet.bond(1, PLEDGE, usual_costs());
    let alice = mixnet.delegate("alice", 1, 1_000_000);
    mixnet.turn(&[1]);
    mixnet.takes(&alice, &UNDELEGATE, &[]);
    let key = [b"\0\x05exits".as_slice(), &mixnet.exits()[0].to_be_bytes()].concat();
    mixnet.engine.remove_raw(&mixnet.contract, &key);
    assert_eq!(mixnet.ask_json(r#"{"get_oldest_exit":{}}"#), "null");
    mixnet.complete_exits_after(2 * HOUR);
    assert_eq!(mixnet.balance(&alice), 1_000_000);
}

#[test]
fn scarce_funds_are_divided_among_the_nodes_of_all_layers() {
    let paid = |standby: u32| {
        let mut engine = MultiTest::default();
        let mut mixnet = Mixnet::deploy(&mut engine);
        for number in 1..=6 {
            mixnet.bond(number, 1000 * PLEDGE, usual_costs());
        }
        mixnet.begin();
        mixnet.reconcile();
        mixnet.assign_all(&[(Role::Layer1, &[1, 2]), (Role::Layer2, &[3, 4]), (Role::Layer3, &[5, 6])]);
        let places = json!({"entry_gateways": 1, "exit_gateways": 1, "mixnodes": 3, "standby": standby});
        let update = json!({"updated_params": {"rewarded_set_params": places}, "force_immediately": true});
        let update = json!({"update_rewarding_params": update}).to_string();
        mixnet.execute_json(&mixnet.admin.clone(), &update, &[]).unwrap();
        let available = mixnet.solvency().available();
        mixnet.lose(available - 6_000_000);
        mixnet.begin();
        mixnet.reward(6, "1", "0.1");
        mixnet.removed_from_pool()
    };
    // Six nodes in five places get five sixths of the budget, and their saturation falls in the same ratio.
    let ratio = paid(0) / paid(1);
    assert!(ratio > dec("0.69") && ratio < dec("0.73"), "{ratio}");
}
