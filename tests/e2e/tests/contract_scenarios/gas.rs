//! What the mixnet contract's longest texts and fullest queues cost. Epochs end whatever its users send because a chain's
//! limits hold them: the limit of a question for those who read the list of nodes, that of a transaction for whoever
//! executes the queue.

use cosmwasm_std::Addr;
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::Engine;
use nym_contract_scenarios::mixnet::{Mixnet, nym, percent};
use nym_contract_scenarios::vesting::Vesting;
use nyxd_client::mixnet::contract::msg::{ExecuteMsg, PagedNymNodeDetailsResponse, QueryMsg};
use nyxd_client::mixnet::contract::types::{EpochState, EpochStatus, NodeConfigUpdate, NodeCostParams, NodeId};
use nyxd_client::vesting::contract::msg::ExecuteMsg as VestingMsg;
use nyxd_client::vesting::contract::types::VestingSpecification;

use crate::contract_scenarios::on_nyxlet;

/// Far below what any chain allows a transaction.
const MODEST: u64 = 1_000_000;

/// A node with the longest host there is, in characters that take two bytes in an answer.
fn bond(mixnet: &mut Mixnet<'_, OnChain<Local>>, number: u8) -> (Addr, NodeId) {
    let costs = NodeCostParams { profit_margin_percent: percent("0.2"), interval_operating_cost: nym(40_000_000) };
    let (owner, node_id) = mixnet.bond(number, 100_000_000, costs);
    let update = NodeConfigUpdate { host: Some("\\".repeat(255)), ..NodeConfigUpdate::default() };
    mixnet.takes(&owner, &ExecuteMsg::UpdateNodeConfig { update }, &[]);
    (owner, node_id)
}

pub(crate) fn gas_of<'e>(
    mixnet: &mut Mixnet<'e, OnChain<Local>>,
    act: impl FnOnce(&mut Mixnet<'e, OnChain<Local>>),
) -> u64 {
    let before = mixnet.engine.gas_used();
    act(mixnet);
    mixnet.engine.gas_used() - before
}

#[test]
fn the_largest_page_of_nodes_is_answered_whatever_they_say_about_themselves() {
    let mut engine = on_nyxlet();
    let mut mixnet = Mixnet::deploy(&mut engine);
    (1..=75).for_each(|number| drop(bond(&mut mixnet, number)));
    let question = QueryMsg::GetNymNodesDetailedPaged { limit: Some(75), start_after: None };
    assert_eq!(mixnet.ask::<PagedNymNodeDetailsResponse>(&question).nodes.len(), 75);
}

/// Whoever fills the queue has had to find more room in blocks than it takes to empty it.
#[test]
fn requests_cost_more_to_send_than_to_execute() {
    let mut engine = on_nyxlet();
    let mut mixnet = Mixnet::deploy(&mut engine);
    let (_, node_id) = bond(&mut mixnet, 1);
    let delegators: Vec<Addr> =
        (0..40).map(|number| mixnet.engine.account(&format!("delegator {number}"), &[nym(1)])).collect();
    for (message, funds) in
        [(ExecuteMsg::Delegate { node_id }, &[nym(1)][..]), (ExecuteMsg::Undelegate { node_id }, &[])]
    {
        let sent = gas_of(&mut mixnet, |mixnet| {
            for delegator in &delegators {
                mixnet.takes(delegator, &message, funds);
            }
        });
        mixnet.begin();
        let executed = gas_of(&mut mixnet, |mixnet| drop(mixnet.reconcile()));
        assert!(executed < sent, "{message:?}: {executed} gas to execute what cost {sent}");
        mixnet.assign_all(&[]);
    }
}

/// However little gas a transaction may use, the queue can be executed in parts that need no more.
#[test]
fn the_parts_of_a_transition_are_small() {
    let mut engine = on_nyxlet();
    let mut mixnet = Mixnet::deploy_with(&mut engine, |message| message.epochs_in_interval = 1);
    let (operator, node_id) = bond(&mut mixnet, 1);
    let delegator = mixnet.delegate("delegator", node_id, 1_000_000);
    mixnet.turn(&[node_id]);
    let new_costs = mixnet.rewarding(node_id).cost_params;
    mixnet.takes(&operator, &ExecuteMsg::UpdateCostParams { new_costs }, &[]);
    mixnet.delegate("late delegator", node_id, 1_000_000);
    mixnet.takes(&delegator, &ExecuteMsg::Undelegate { node_id }, &[]);
    mixnet.takes(&operator, &ExecuteMsg::UnbondNymNode {}, &[]);

    let mut parts = vec![gas_of(&mut mixnet, |mixnet| drop(mixnet.begin()))];
    parts.push(gas_of(&mut mixnet, |mixnet| drop(mixnet.reward(node_id, "1", "0.1"))));
    let validator = mixnet.validator.clone();
    let one = ExecuteMsg::ReconcileEpochEvents { limit: Some(1) };
    while mixnet.ask::<EpochStatus>(&QueryMsg::GetEpochStatus {}).state == EpochState::ReconcilingEvents {
        parts.push(gas_of(&mut mixnet, |mixnet| drop(mixnet.takes(&validator, &one, &[]))));
    }
    assert_eq!(parts.len(), 2 + 4);
    assert!(parts.iter().all(|gas| *gas < MODEST), "{parts:?}");
}

/// The vesting contract may use a million of gas to hear of what comes back at the end of an epoch: the largest account needs
/// far less, and leaves enough for the epoch.
#[test]
fn the_largest_vesting_account_gets_its_stake_back() {
    let mut engine = on_nyxlet();
    let mut vesting = Vesting::deploy(&mut engine);
    let (_, mix_id) = bond(&mut vesting.mixnet, 1);
    let month = Some(30 * 24 * 3600);
    let schedule = VestingSpecification { start_time: None, period_seconds: month, num_periods: Some(120) };
    let owner = vesting.create_with("owner", 1_000_000_000, schedule);
    for _ in 0..25 {
        let message = VestingMsg::DelegateToMixnode { mix_id, amount: nym(1_000_000), on_behalf_of: None };
        vesting.takes(&owner, &message);
        vesting.mixnet.engine.advance_time(1);
    }
    vesting.mixnet.turn(&[]);
    vesting.takes(&owner, &VestingMsg::UndelegateFromMixnode { mix_id, on_behalf_of: None });
    vesting.mixnet.begin();
    let gas = gas_of(&mut vesting.mixnet, |mixnet| drop(mixnet.reconcile()));
    assert!(gas < MODEST, "{gas}");
    assert_eq!(vesting.standing(&owner)[2], 0);
}
