//! The reward vectors (`docs/protocol/mixnet-contract.md` §10), from a signed report through drivers to the last digit.

use nym_api_requests::directory::SupportedRoles;
use nym_contract_scenarios::mixnet::dec;
use nym_mixnet_contract::msg::{ExecuteMsg, InstantiateMsg};
use nym_mixnet_contract::types::RewardedSetParams;

use crate::world::{ANY, View, World, costs};

/// What operators and delegators earn in the current epoch.
async fn earn(world: &mut World, expected: &[(&str, &str)]) {
    let earned: Vec<_> = world.turn().await.rewards.iter().map(|paid| (paid.operator, paid.delegates)).collect();
    assert_eq!(earned, expected.iter().map(|(own, theirs)| (dec(own), dec(theirs))).collect::<Vec<_>>());
}

/// The node of V1 to V4 with a role.
async fn node_of_v1(alice: u128, bob: u128) -> World {
    let mut world = World::new(View::of(&[100]), |_| {}).await;
    world.bond(1, 10_000_000_000, alice, costs("0.1", 40_000_000)).await;
    world.act(move |mixnet| (bob > 0).then(|| mixnet.delegate("bob", 1, bob))).await;
    world.turn().await;
    world
}

fn set(message: &mut InstantiateMsg, [entry_gateways, exit_gateways, mixnodes, standby]: [u32; 4]) {
    message.initial_rewarding_params.rewarded_set_params =
        RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby };
}

#[tokio::test]
async fn v1_to_v3_one_node_and_a_delegation() {
    earn(&mut node_of_v1(18_000_000_000, 0).await, &[("1363716.856243171496953611", "1795950.260266049015866901")])
        .await;

    let mut world = node_of_v1(0, 0).await;
    let alice = world.act(|mixnet| mixnet.delegate("alice", 1, 18_000_000_000)).await;
    earn(&mut world, &[("1128452.541610435897435896", "0")]).await;
    earn(&mut world, &[("1363843.413584608173145556", "1795952.258744039137825818")]).await;
    world.send("alice", ExecuteMsg::Undelegate { node_id: 1 }).await;
    earn(&mut world, &[("1364017.782444048630340511", "1796135.926946868814167029")]).await;
    assert_eq!(world.act(move |mixnet| mixnet.balance(&alice)).await, 18_003_592_088);
}

#[tokio::test]
async fn v4_withdrawals() {
    let (operator, delegator) =
        (ExecuteMsg::WithdrawOperatorReward {}, ExecuteMsg::WithdrawDelegatorReward { node_id: 1 });
    for (who, message, withdrawn, next) in [
        ("operator 1", operator, 1_411_087, ("1411113.000406794204418423", "2200183.387908444920700037")),
        ("alice", delegator, 1_799_968, ("1411250.190749266714782677", "2200004.051009688216703649")),
    ] {
        let mut world = node_of_v1(18_000_000_000, 4_000_000_000).await;
        earn(&mut world, &[("1411087.100764731794871794", "2199961.032388663076923077")]).await;
        assert_eq!(world.send(who, message).await, withdrawn);
        earn(&mut world, &[next]).await;
    }
}

#[tokio::test]
async fn v5_ten_nodes_for_23_intervals() {
    let mut view = View::of(&[100, 100, 100, 90, 90, 0, 100, 100, 90, 0]);
    // The last four stand by, because they offer nothing else.
    view.offers =
        (1..=10).map(|node_id| (node_id, if node_id <= 6 { ANY } else { SupportedRoles::default() })).collect();
    let mut world = World::new(view, |message| {
        message.epochs_in_interval = 1;
        set(message, [1, 2, 3, 4]);
    })
    .await;
    let pledges = [11_000, 1000, 1000, 1000, 1, 1000, 11_000, 1000, 1000, 1000];
    let delegations = [1000, 11_000, 9000, 7000, 7999, 7000, 1000, 9000, 7000, 7000];
    for ((number, pledge), delegated) in (1..).zip(pledges).zip(delegations) {
        let costs = if matches!(number, 4 | 9) { costs("0", 500_000_000) } else { costs("0.1", 40_000_000) };
        world.bond(number, pledge * 1_000_000_000, delegated * 1_000_000_000, costs).await;
    }
    for _ in 0..=23 {
        world.turn().await;
    }
    let params = world.mixnet.rewarding_params().await.unwrap().interval;
    assert_eq!(params.reward_pool, dec("184876811322111.682325810441344632"));
    assert_eq!(params.stake_saturation_point, dec("16512318867788.831767418955865536"));
}

#[tokio::test]
async fn v6_and_v7_mainnet_parameters() {
    let mut world = World::new(View::of(&[100, 97, 100]), |message| {
        message.initial_rewarding_params.initial_reward_pool = dec("166613455567357.391753168447944888");
        message.initial_rewarding_params.initial_staking_supply = dec("61194672938727.325886595653401629");
        set(message, [80, 100, 60, 0]);
    })
    .await;
    world.bond(1, 100_000_000, 254_877_803_911, costs("0.2", 800_000_000)).await;
    world.bond(2, 50_000_000_000, 100_000_000_000, costs("0.2", 1_000_000_000)).await;
    world.bond(3, 300_000_000_000, 0, costs("0.2", 0)).await;
    world.turn().await;
    let expected = [
        ("3860307.845903613314185796", "10975256.51097546925306487"),
        ("4901115.87862122929389256", "4061592.75017029380707394"),
        ("19283964.764740415126209942", "0"),
    ];
    earn(&mut world, &expected).await;
    let params = world.mixnet.rewarding_params().await.unwrap().interval;
    assert_eq!(params.epoch_reward_budget, dec("4628151543.537705326476901331"));
}
