//! Cases of the mixnet contract that random sequences seldom reach.

use nym_contract_scenarios::mixnet::{Mixnet, dec, usual_costs};
use nym_contract_scenarios::{HOUR, MultiTest};
use nym_mixnet_contract::msg::{
    DelegatorRewardsResponse, ExecuteMsg, NodeWithQueuedCosts, PendingEpochEventsResponse, QueryMsg,
};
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

#[test]
fn an_accounts_requests_and_rewards_come_in_pages() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    for number in 1..=3 {
        mixnet.bond(number, 1000 * PLEDGE, usual_costs());
    }
    let requests = [("alice", 1), ("bob", 1), ("bob", 2), ("bob", 3), ("alice", 3), ("alice", 2), ("carol", 1)];
    let [alice, ..] = requests.map(|(name, node_id)| mixnet.delegate(name, node_id, 1000 * PLEDGE));
    let mut searched = |start_after: Option<u32>, limit: Option<u32>| {
        let query = QueryMsg::GetDelegatorPendingEvents { delegator: alice.to_string(), start_after, limit };
        let page: PendingEpochEventsResponse = mixnet.ask(&query);
        (Vec::from_iter(page.events.iter().map(|event| event.id)), page.start_next_after)
    };
    assert_eq!(searched(None, None), (vec![1, 5, 6], None));
    assert_eq!(searched(None, Some(2)), (vec![1], Some(2)));
    assert_eq!(searched(Some(2), Some(2)), (vec![], Some(4)));
    assert_eq!(searched(Some(4), Some(2)), (vec![5, 6], Some(6)));
    assert_eq!(searched(Some(6), Some(2)), (vec![], None));
    assert_eq!(searched(Some(u32::MAX), None), (vec![], None));

    mixnet.turn(&[1, 2, 3]);
    mixnet.begin();
    mixnet.reward(1, "1", "0.1");
    let mut page = |start_after: Option<(u32, String)>| -> DelegatorRewardsResponse {
        mixnet.ask(&QueryMsg::GetDelegatorRewards { delegator: alice.to_string(), start_after, limit: Some(2) })
    };
    let first = page(None);
    let last = page(first.start_next_after.clone());
    assert_eq!((first.rewards.len(), last.rewards.len(), last.start_next_after), (2, 1, None));
    assert!(!first.rewards[0].amount_earned.as_ref().unwrap().amount.is_zero());
    for (reward, node_id) in first.rewards.into_iter().chain(last.rewards).zip(1..) {
        let alone = mixnet.delegator_reward(&alice, node_id).amount_earned;
        assert_eq!((reward.delegation.node_id, reward.amount_earned), (node_id, alone));
    }

    let nodes: Vec<NodeWithQueuedCosts> = mixnet.ask(&QueryMsg::GetNodesById { node_ids: vec![3, 9, 1] });
    assert_eq!(Vec::from_iter(nodes.iter().map(|node| node.details.bond_information.node_id)), [3, 1]);
}
