//! Honest members, to which things happen.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::SeqCst;

use cosmwasm_std::Decimal;
use futures::TryStreamExt as _;
use futures::future::join_all;
use nym_contract_scenarios::MultiTest;
use nym_epochs::{EpochError, History as _, Step, Transition, Verdict};
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::NodeConfigUpdate;
use rand::{Rng as _, SeedableRng as _};

use crate::world::{View, World, costs};

#[tokio::test]
async fn members_take_turns_and_each_transaction_names_its_sheet() {
    let (mut world, mut sets) = (World::usual().await, BTreeSet::new());
    for epoch in 1..=5 {
        world.node.past.lock().sent.clear();
        let audit = world.turn().await;
        assert_eq!(world.holders(&audit), [epoch % 4]);
        let memos: Vec<_> = world.node.past.lock().sent.iter().map(|(_, memo)| memo.clone()).collect();
        assert_eq!(memos, vec![format!("epoch {epoch} by sheet {}", audit.sheets[0]); 4]);
        sets.insert(format!("{:?}", world.mixnet.rewarded_set().await.unwrap().roles()));
    }
    assert_eq!(sets.len(), 5, "each epoch has a draw of its own");
}

#[tokio::test]
async fn the_acting_member_is_killed_before_and_after_each_transaction() {
    let mut world = World::usual().await;
    // So that seven rewards take three transactions, and a transition six.
    world.node.past.lock().gas_for = Some(3);
    for (sent, comes_back) in (0..6).flat_map(|sent| [(sent, false), (sent, true)]) {
        let first = world.index_of(world.facts().await.turns[0].rewarder.as_str());
        world.restart(first);
        world.end_epoch(0).await;
        while world.members[first].faults.sent.load(SeqCst) < sent {
            assert!(world.step(first).await);
        }
        // It has prepared the next one, and does not get to send it.
        world.members[first].faults.dies_before.store(0, SeqCst);
        assert!(!world.step(first).await);
        if comes_back {
            world.restart(first);
        }
        let audit = world.turn().await;
        let expected = [(comes_back || sent > 0).then_some(first), (!comes_back).then_some((first + 1) % 4)];
        assert!(world.holders(&audit).into_iter().eq(expected.into_iter().flatten()), "{sent} {comes_back}: {audit}");
        world.restart(first);
    }
    // It never hears that its transaction took effect.
    world.node.past.lock().gas_for = None;
    for sent in 0..4 {
        let first = world.index_of(world.facts().await.turns[0].rewarder.as_str());
        world.members[first].faults.dies_after.store(sent, SeqCst);
        assert_eq!(world.turn().await.rewarders.len(), if sent == 3 { 1 } else { 2 });
        world.restart(first);
    }
}

#[tokio::test]
async fn two_of_four_are_dead() {
    let mut world = World::usual().await;
    world.kill(1);
    world.kill(2);
    for expected in [3, 3, 3, 0] {
        let (end, audit) = (world.facts().await.epoch_end, world.turn().await);
        assert_eq!(world.holders(&audit), [expected]);
        assert!(world.facts().await.now < end + 60, "the chain's time: two staggers and four blocks");
    }
}

#[tokio::test]
async fn three_epochs_that_all_have_missed_follow_back_to_back() {
    let mut world = World::usual().await;
    world.end_epoch(2 * 3600).await;
    let back = world.facts().await.now;
    for _ in 0..3 {
        world.turn().await;
    }
    let facts = world.facts().await;
    assert_eq!((facts.epoch, facts.now), (4, back + 12), "a block a transaction, and no waiting");
    assert!(!world.step(0).await);
}

#[tokio::test]
async fn of_four_that_act_at_once_one_wins_and_none_fails() {
    let mut world = World::usual().await;
    world.end_epoch(600).await;
    world.node.stakes(world.mixnet.address(), world.facts().await.height).await.unwrap();
    let steps = join_all(world.members.iter_mut().map(|member| member.driver.step())).await;
    assert_eq!(steps.iter().filter(|step| matches!(step.as_ref().unwrap(), Step::Sent(_))).count(), 1);
    assert_eq!(world.turn().await.rewarders.len(), 1);
}

#[tokio::test]
async fn the_last_member_loses_its_sheet_and_goes_on_with_a_new_one() {
    let mut world = World::usual().await;
    [0, 2, 3].into_iter().for_each(|index| world.kill(index));
    world.end_epoch(0).await;
    world.step(1).await;
    std::fs::remove_dir_all(world.disks.path()).unwrap();
    world.restart(1);
    let audit = world.turn().await;
    assert_eq!(world.holders(&audit), [1, 1]);
}

#[tokio::test]
async fn a_member_that_reaches_no_node_goes_last_and_leaves_the_network_standing() {
    let mut world = World::usual().await;
    world.restart_as(1, View::default(), |_| {});
    let audit = world.turn().await;
    assert_eq!(world.holders(&audit), [2]);

    [0, 2, 3].into_iter().for_each(|index| world.kill(index));
    let before = world.mixnet.rewarded_set().await.unwrap().roles();
    let audit = world.run().await;
    assert!(audit.rewards.iter().all(|paid| paid.performance.value() == Decimal::one()), "not measured is not zero");
    assert!(world.mixnet.rewarded_set().await.unwrap().roles().keys().eq(before.keys()));
}

#[tokio::test]
async fn nodes_leave_join_move_and_withdraw_in_the_middle_of_a_transition() {
    let mut world = World::usual().await;
    world.turn().await;
    world.send("operator 1", ExecuteMsg::UnbondNymNode {}).await;
    world.end_epoch(0).await;
    for number in 9..=11 {
        assert!(world.step(2).await);
        world.bond(number, 900_000_000_000, 0, costs("0.2", 0)).await;
        let update = NodeConfigUpdate { host: Some(format!("203.0.113.{number}")), ..Default::default() };
        world.send("operator 2", ExecuteMsg::UpdateNodeConfig { update }).await;
        world.send("operator 4", ExecuteMsg::WithdrawOperatorReward {}).await;
        let unfinished = Transition::read(&world.node, world.mixnet.address(), 2).await;
        assert!(matches!(unfinished, Err(EpochError::NotRecorded(2))));
    }
    let audit = world.turn().await;
    assert!(world.mixnet.rewarded_set().await.unwrap().roles().into_keys().eq(2..=8));

    // Later, a node that was chosen has left too, and the node of the chain has pruned its state.
    world.send("operator 2", ExecuteMsg::UnbondNymNode {}).await;
    world.turn().await;
    assert!(world.mixnet.rewarded_set().await.unwrap().roles().contains_key(&9));
    assert_eq!(world.audit(2).await, audit);
    world.node.past.lock().stakes.clear();
    let pruned = world.audit(2).await;
    assert!(pruned.holds() && pruned.findings[0].verdict == Verdict::Unchecked && pruned.rewards == audit.rewards);
}

#[tokio::test]
async fn a_batch_shrinks_until_the_gas_suffices() {
    let mut world = World::usual().await;
    world.act(|mixnet| (1..=5).for_each(|node_id| drop(mixnet.delegate("bob", node_id, 1_000_000)))).await;
    world.node.past.lock().gas_for = Some(3);
    world.turn().await;
    assert_eq!(world.members[1].faults.sent.load(SeqCst), 1 + 3 + 2 + 1);
}

#[tokio::test]
async fn a_hundred_epochs_with_random_kills_lose_nothing() {
    let (mut world, mut random) = (World::usual().await, rand_chacha::ChaCha20Rng::seed_from_u64(15));
    let holdings = async |world: &World| {
        let nodes: Vec<_> = world.mixnet.nodes_detailed().try_collect().await.unwrap();
        let staked: Decimal = nodes.iter().map(|node| node.rewarding_details.bond().unwrap()).sum();
        (staked, world.act(|mixnet| mixnet.params().interval.reward_pool - mixnet.removed_from_pool()).await)
    };
    let (staked, pool) = holdings(&world).await;
    let (mut recomputed, mut takeovers) = (Decimal::zero(), 0);
    for epoch in 1..=100 {
        let (survivor, is_tight) = (random.gen_range(0..4), random.gen_bool(0.3));
        world.node.past.lock().gas_for = is_tight.then_some(3);
        for index in 0..4 {
            world.restart(index);
            let faults = &world.members[index].faults;
            let fault = if random.gen_bool(0.5) { &faults.dies_before } else { &faults.dies_after };
            fault
                .store(if index == survivor { -1 } else { random.gen_range(0..if is_tight { 12 } else { 4 }) }, SeqCst);
        }
        let audit = world.turn().await;
        assert_eq!((audit.epoch, audit.rewards.len()), (epoch, 7));
        recomputed += audit.rewards.iter().map(|paid| paid.recomputed.unwrap()).sum::<Decimal>();
        takeovers += audit.rewarders.len() - 1;
    }
    assert!(takeovers > 50, "{takeovers}");
    assert_eq!(holdings(&world).await, (staked + recomputed, pool - recomputed));
}

#[tokio::test]
async fn one_rewarder_returns_the_delegations_of_unbonded_nodes_in_bounded_calls() {
    let mut world = World::usual().await;
    let crowd = |number: u32| format!("delegator {number}");
    world.act(move |mixnet| (0..320).for_each(|number| drop(mixnet.delegate(&crowd(number), 5, 1_000_000)))).await;
    world.turn().await;
    for operator in ["operator 2", "operator 5"] {
        world.send(operator, ExecuteMsg::UnbondNymNode {}).await;
    }
    // One call for node 2, and nine of thirty for node 5. Each of the six other nodes has a delegation.
    for (transactions, left) in [(10, 321 - 270), (2, 0), (0, 0)] {
        world.turn().await;
        world.node.past.lock().sent.clear();
        let facts = world.facts().await;
        let first = world.index_of(facts.turns[0].rewarder.as_str());
        for index in 0..4 {
            while world.step(index).await {
                assert_eq!(index, first);
            }
            assert!(world.members[index].driver.has_returned_in(facts.epoch));
        }
        assert_eq!(world.node.past.lock().sent.len(), transactions);
        assert_eq!(world.mixnet.totals().await.unwrap().delegations, 6 + left);
    }
    assert!(world.act(move |mixnet| mixnet.balance(&MultiTest::address(&crowd(0)))).await >= 1_000_000);
}
