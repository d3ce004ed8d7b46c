//! Storage that no message of ours can make. A whole state of the reference migrates in `tests/e2e/tests/contract_scenarios`.

use cosmwasm_std::testing::{mock_dependencies, mock_env};
use cosmwasm_std::{Order, Storage};
use nym_contract_scenarios::mixnet::{Mixnet, nym, percent};
use nym_contract_scenarios::{Engine, MultiTest};
use nym_mixnet_contract::contract::migrate;
use nym_mixnet_contract::msg::{ExecuteMsg, MigrateMsg, NodeOffer, PagedNodeOffersResponse, QueryMsg};
use nym_mixnet_contract::state::{INTERVAL_EVENTS, NODE_OFFER_ENDS, REWARDING, bonds, unbonded};
use nym_mixnet_contract::types::{NodeCostParams, PendingIntervalEventData, PendingIntervalEventKind};

#[test]
fn long_texts_go_at_once_and_history_in_parts() {
    let (mut engine, mut old) = (MultiTest::default(), mock_dependencies());
    let mut mixnet = Mixnet::deploy(&mut engine);
    let costs = NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(7) };
    let (_, node_id) = mixnet.bond(1, 100_000_000, costs);
    for key in ["state", "contract_info"].map(str::as_bytes) {
        old.storage.set(key, &mixnet.engine.query_raw(&mixnet.contract, key).unwrap());
    }
    let (mut bond, mut node) = (mixnet.details(node_id).unwrap().bond_information, mixnet.rewarding(node_id));
    bond.node.host = "h".repeat(100_000);
    node.cost_params.interval_operating_cost.denom = "u".repeat(100_000);
    bonds().save(&mut old.storage, node_id, &bond).unwrap();
    REWARDING.save(&mut old.storage, node_id, &node).unwrap();
    let kind = PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs: node.cost_params };
    INTERVAL_EVENTS.save(&mut old.storage, 1, &PendingIntervalEventData { created_at: 1, kind }).unwrap();
    for id in 100..700u32 {
        let record = br#"{"identity_key":"key","owner":"owner","proxy":null,"unbonding_height":7}"#;
        old.storage.set(&[b"\0\x03ubm".as_slice(), &id.to_be_bytes()].concat(), record);
    }

    for (converted, complete) in [(500, "false"), (600, "true"), (600, "true")] {
        let response = migrate(old.as_mut(), mock_env(), MigrateMsg::default()).unwrap();
        assert_eq!(response.attributes, [("complete", complete)]);
        assert_eq!(unbonded().keys_raw(&old.storage, None, None, Order::Ascending).count(), converted);
        assert!(old.storage.range(None, None, Order::Ascending).all(|(_, value)| value.len() < 2000));
        assert_eq!(REWARDING.load(&old.storage, node_id).unwrap(), mixnet.rewarding(node_id));
    }
}

#[test]
fn an_offer_without_an_end_lasts_seven_days_from_the_first_migration() {
    let mut engine = MultiTest::default();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let costs = NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(7) };
    let (owner, node_id) = mixnet.bond(1, 100_000_000, costs);
    let to = MultiTest::address("buyer");
    mixnet.takes(&owner, &ExecuteMsg::OfferNode { to: Some(to.to_string()) }, &[]);
    mixnet.engine.remove_raw(&mixnet.contract, &NODE_OFFER_ENDS.key(node_id));
    mixnet.engine.advance_time(30 * 86_400);
    mixnet.migrate(&MigrateMsg::default()).unwrap();
    let until = mixnet.engine.block_time() + 7 * 86_400;
    mixnet.engine.advance_time(86_400);
    mixnet.migrate(&MigrateMsg::default()).unwrap();
    let PagedNodeOffersResponse { offers, .. } =
        mixnet.ask(&QueryMsg::GetNodeOffers { limit: None, start_after: None });
    assert_eq!(offers, [NodeOffer { node_id, to, until }]);
}
