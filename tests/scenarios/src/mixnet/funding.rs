//! Rewards never come out of stakes (`docs/protocol/mixnet-contract.md` §9.10).

use cosmwasm_std::{Addr, Decimal};
use nym_mixnet_contract::msg::{EstimatedNodeRewardResponse, ExecuteMsg, MigrateMsg, QueryMsg};
use nym_mixnet_contract::types::{IntervalRewardingParamsUpdate, NodeId, RewardedSetParams};

use super::deployment::{Mixnet, dec, nym, percent, usual_costs};
use crate::Engine;

const STAKE: u128 = 400_000_000_000;
const FIVE_PLACES: RewardedSetParams =
    RewardedSetParams { entry_gateways: 1, exit_gateways: 1, mixnodes: 3, standby: 0 };

pub(super) fn an_unfunded_pool_pays_nothing<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_unfunded(engine, |_| {});
    let operators = equal_nodes(&mut mixnet, 1);
    // A queued delegation is in the balance, but not yet in any node's stake.
    let alice = mixnet.delegate("alice", 1, STAKE);
    assert_eq!(estimate(&mut mixnet, 1, "0.5"), Decimal::zero());
    mixnet.begin();
    assert_eq!(reward(&mut mixnet, 1, "0.5"), Decimal::zero());
    mixnet.finish(&[1]);
    let solvency = mixnet.solvency();
    assert_eq!((solvency.available(), solvency.deficit(), solvency.shortfall()), (0, 0, 250_000_000_000_000));
    mixnet.takes(&operators[0], &ExecuteMsg::UnbondNymNode {}, &[]);
    mixnet.takes(&alice, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    mixnet.turn(&[]);
    assert_eq!((mixnet.balance(&operators[0]), mixnet.balance(&alice)), (STAKE, STAKE));
}

pub(super) fn no_setting_pays_more_than_a_hundredth_a_day<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy(engine);
    equal_nodes(&mut mixnet, 5);
    promise_everything(&mut mixnet);
    // A migration does not take the new settings for the initial ones.
    mixnet.migrate(&MigrateMsg::default()).expect("it is the same code");
    mixnet.begin();
    assert_eq!(reward(&mut mixnet, 1, "0.2").to_uint_floor().u128(), 250_000_000_000_000 / 100 / 24 / 5);
}

pub(super) fn a_pool_set_above_the_balance_takes_no_stake<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_with(engine, |message| {
        message.epochs_in_interval = 1;
        message.initial_rewarding_params.interval_pool_emission = percent("1");
    });
    let operators = equal_nodes(&mut mixnet, 5);
    let alice = mixnet.delegate("alice", 1, STAKE);
    promise_everything(&mut mixnet);
    mixnet.begin();
    for node_id in 1..=5 {
        assert_eq!(reward(&mut mixnet, node_id, "0.2"), dec("50000000000000"));
    }
    mixnet.finish(&[]);
    for operator in &operators {
        mixnet.takes(operator, &ExecuteMsg::WithdrawOperatorReward {}, &[]);
        mixnet.takes(operator, &ExecuteMsg::UnbondNymNode {}, &[]);
    }
    mixnet.takes(&alice, &ExecuteMsg::Undelegate { node_id: 1 }, &[]);
    mixnet.turn(&[]);
    assert_eq!((mixnet.balance(&alice), mixnet.solvency().balance), (STAKE, nym(0)));
}

/// Ten nodes hold five places, and coins come and go between their rewards.
pub(super) fn equal_nodes_share_scarce_funds_equally<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_unfunded(engine, |_| {});
    let operators = equal_nodes(&mut mixnet, 10);
    promise_everything(&mut mixnet);
    mixnet.fund(2600);
    // A budget of 1300, times (0.1 + 0.3 / 5) / 1.3.
    assert_eq!(estimate(&mut mixnet, 10, "0.1"), dec("160"));
    mixnet.begin();
    for (node_id, operator) in (1..).zip(&operators) {
        mixnet.fund(420);
        assert_eq!(estimate(&mut mixnet, node_id, "0.1"), dec("160"));
        assert_eq!(reward(&mut mixnet, node_id, "0.1"), dec("160"));
        mixnet.takes(operator, &ExecuteMsg::WithdrawOperatorReward {}, &[]);
    }
    mixnet.finish(&[1]);
    // The next epoch has the 1000 that were left and the 4200 that came in.
    assert_eq!(estimate(&mut mixnet, 1, "0.1"), dec("640"));
    mixnet.begin();
    assert_eq!(reward(&mut mixnet, 1, "0.1"), dec("640"));
}

/// Without a holder, the contract does not check that a rewarded node has a role.
pub(super) fn rewards_outside_the_set_take_no_stake<E: Engine>(engine: &mut E) {
    let mut mixnet = Mixnet::deploy_unfunded(engine, |_| {});
    equal_nodes(&mut mixnet, 10);
    mixnet.turn(&[10]);
    promise_everything(&mut mixnet);
    mixnet.fund(1300);
    mixnet.begin();
    let rewards: Vec<_> = (1..=10).map(|node_id| reward(&mut mixnet, node_id, "0.1")).collect();
    assert_eq!(rewards[7..], ["160", "20", "0"].map(dec));
    mixnet.finish(&[]);
    let solvency = mixnet.solvency();
    assert_eq!(solvency.balance, solvency.owed);
}

/// Bonds nodes, gives each a role, and returns their operators.
fn equal_nodes<E: Engine>(mixnet: &mut Mixnet<E>, count: u8) -> Vec<Addr> {
    let (operators, nodes): (_, Vec<_>) = (1..=count).map(|number| mixnet.bond(number, STAKE, usual_costs())).unzip();
    mixnet.turn(&nodes);
    operators
}

/// The admin promises the whole token supply within an interval, to five nodes that any stake saturates.
fn promise_everything<E: Engine>(mixnet: &mut Mixnet<E>) {
    let updated_params = IntervalRewardingParamsUpdate {
        reward_pool: Some(dec("1000000000000000")),
        staking_supply: Some(dec("1000")),
        interval_pool_emission: Some(percent("1")),
        rewarded_set_params: Some(FIVE_PLACES),
        ..Default::default()
    };
    let admin = mixnet.admin.clone();
    mixnet.takes(&admin, &ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately: true }, &[]);
}

/// Rewards a node, and returns how much its stake grew.
fn reward<E: Engine>(mixnet: &mut Mixnet<E>, node_id: NodeId, work: &str) -> Decimal {
    let before = mixnet.rewarding(node_id);
    mixnet.reward(node_id, "1", work);
    let after = mixnet.rewarding(node_id);
    after.operator + after.delegates - before.operator - before.delegates
}

fn estimate<E: Engine>(mixnet: &mut Mixnet<E>, node_id: NodeId, work: &str) -> Decimal {
    let (estimated_performance, estimated_work) = (percent("1"), Some(dec(work)));
    let EstimatedNodeRewardResponse { operator, delegates } =
        mixnet.ask(&QueryMsg::GetEstimatedNodeReward { node_id, estimated_performance, estimated_work });
    operator + delegates
}
