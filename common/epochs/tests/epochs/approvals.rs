//! Epochs that need the approval of three of four members. Epoch 1 is member 1's turn.

use cosmwasm_std::Decimal;
use nym_epochs::scores::Scores;
use nym_epochs::{Audit, History as _, Observer as _, Sheet};
use nym_mixnet_contract::directory::{COMMITMENT_KEY, Commitment};
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{EpochState, Role, RoleAssignment};
use nyxd_client::Ledger as _;

use crate::world::{View, World};

async fn world() -> World {
    let world = World::usual().await;
    world.act(|mixnet| mixnet.require_approvals(true)).await;
    world
}

fn paid(audit: &Audit) -> Decimal {
    audit.rewards.iter().map(|paid| paid.operator + paid.delegates).sum()
}

/// Member 1 serves and proposes these reward inputs, with these performances if they are given.
async fn propose(world: &World, forge: fn(&mut Sheet), performance: Option<u8>) {
    world.end_epoch(0).await;
    let height = world.facts().await.height;
    let stakes = world.node.stakes(world.mixnet.address(), height).await.unwrap();
    let mut sheet = Sheet::new(height, &stakes, &world.view.scores(1), &world.view.offers);
    forge(&mut sheet);
    world.archive(&world.members[1].account).keep_sheet(1, &sheet).await.unwrap();
    let due = world.mixnet.work_factors().await.unwrap().into_iter();
    let percent = |(node_id, _)| performance.unwrap_or(sheet.nodes[&node_id].paying.round_to_integer());
    let performances = due.map(percent).collect::<Vec<_>>().into();
    let proposal = ExecuteMsg::ProposeEpoch { epoch: 1, sheet: sheet.hash(), height, performances };
    world.members[1].mixnet.execute(&proposal, Vec::new(), "").await.unwrap();
}

#[tokio::test]
async fn approved_epochs_pay_what_one_member_would_and_survive_restarts() {
    let (expected, mut world) = (paid(&World::usual().await.turn().await), world().await);
    assert_eq!(paid(&world.turn().await), expected);
    world.node.past.lock().gas_for = Some(3);
    for steps in 1..16 {
        let epoch = world.facts().await.epoch;
        world.end_epoch(0).await;
        for index in (0..4).cycle().take(steps) {
            world.step(index).await;
            world.restart(index);
        }
        let audit = if world.facts().await.epoch == epoch { world.turn().await } else { world.audit(epoch).await };
        assert!(audit.holds() && audit.rewards.len() == 7, "{steps}: {audit}");
    }
}

#[tokio::test]
async fn one_member_that_proposes_zero_rewards_no_roles_or_its_own_nodes_changes_nothing() {
    type Forgery = fn(&mut Sheet);
    let cheats: [(Forgery, Option<u8>); 5] = [
        (
            |sheet| {
                sheet.nodes.values_mut().skip(1).flat_map(|row| &mut row.offers).for_each(|can| can.exit_nr = false)
            },
            None,
        ),
        (|_| {}, Some(0)),
        (|sheet| sheet.nodes.values_mut().for_each(|row| row.paying = Default::default()), None),
        (|sheet| sheet.nodes.values_mut().for_each(|row| row.offers = None), None),
        (|sheet| sheet.nodes.values_mut().skip(3).for_each(|row| row.offers = None), None),
    ];
    let expected = paid(&world().await.turn().await);
    for (number, (forge, performance)) in cheats.into_iter().enumerate() {
        let mut world = world().await;
        propose(&world, forge, performance).await;
        world.kill(1);
        let audit = world.turn().await;
        assert_eq!((world.holders(&audit), paid(&audit)), (vec![2], expected), "cheat {number}");
        assert_eq!(world.mixnet.rewarded_set().await.unwrap().roles().len(), 7);
    }
}

#[tokio::test]
async fn a_proposer_that_approves_other_roles_than_were_drawn_changes_nothing() {
    for own in [vec![], vec![8]] {
        let mut world = world().await;
        propose(&world, |_| {}, None).await;
        while !matches!(world.facts().await.state, EpochState::RoleAssignment { .. }) {
            for index in [0, 2, 3] {
                world.step(index).await;
            }
            let advance = ExecuteMsg::AdvanceEpoch { epoch: 1, limit: 10 };
            for _ in 0..2 {
                world.members[1].mixnet.execute(&advance, Vec::new(), "").await.unwrap();
            }
        }
        let list = |role| RoleAssignment { role, nodes: if role == Role::Layer1 { own.clone() } else { vec![] } };
        let roles = Role::IN_ORDER_OF_ASSIGNMENT.map(list).into();
        let approval = ExecuteMsg::ApproveRoles { epoch: 1, roles, scores: Default::default() };
        world.members[1].mixnet.execute(&approval, Vec::new(), "").await.unwrap();
        world.kill(1);
        let audit = world.turn().await;
        assert_eq!((world.holders(&audit), world.mixnet.rewarded_set().await.unwrap().roles().len()), (vec![1], 7));
    }
}

#[tokio::test]
async fn without_a_threshold_roles_stay_stakers_leave_and_rewards_are_paid_later() {
    let mut world = world().await;
    let one_epoch = paid(&world.turn().await);
    let roles = world.mixnet.rewarded_set().await.unwrap().roles();
    world.kill(0);
    world.kill(1);
    let idle = (1..=8).find(|node_id| !roles.contains_key(node_id)).unwrap();
    let before = world.send("alice", ExecuteMsg::Undelegate { node_id: idle }).await;
    for epoch in 2..4 {
        assert_eq!(world.facts().await.epoch, epoch);
        assert_eq!(world.run().await.rewards, []);
        assert_eq!(world.mixnet.rewarded_set().await.unwrap().roles(), roles);
    }
    let after = world.act(|mixnet| mixnet.balance(&nym_contract_scenarios::MultiTest::address("alice"))).await;
    assert!(after >= before + 5_000_000_000 * u128::from(idle), "{before} {after}");

    world.restart(0);
    let share = |audit: &Audit| (paid(audit) / one_epoch).to_string().parse::<f64>().unwrap().round();
    assert_eq!([share(&world.turn().await), share(&world.turn().await)], [3.0, 1.0]);
}

#[tokio::test]
async fn nodes_that_are_down_get_no_role() {
    let mut world = world().await;
    world.view = View::of(&[100, 0, 100, 0, 100, 0, 100, 100]);
    assert!(Scores::compute(1, &world.view.reports).is_down(2));
    (0..4).for_each(|index| world.restart(index));
    world.turn().await;
    let roles = world.mixnet.rewarded_set().await.unwrap().roles();
    assert!(roles.into_keys().eq([1, 3, 5, 7, 8]));
}

#[tokio::test]
async fn a_node_that_tells_each_member_something_else_does_not_stop_the_epochs() {
    let mut world = world().await;
    // Node 4 has a sixth of the weight, and node 8 none.
    let mut view = world.view.clone();
    view.offers.get_mut(&4).unwrap().mixnode = false;
    view.offers.get_mut(&8).unwrap().entry = false;
    world.restart_as(0, view.clone(), |_| {});
    world.restart_as(1, view, |_| {});
    assert_eq!(world.run().await.rewards.len(), 7);
}

#[tokio::test]
async fn a_proposer_that_pays_one_node_at_a_time_is_overtaken() {
    let mut world = world().await;
    propose(&world, |_| {}, None).await;
    for _ in 0..6 {
        for index in [0, 2, 3] {
            world.step(index).await;
        }
        if !matches!(world.facts().await.state, EpochState::Rewarding { .. }) {
            return assert!(world.facts().await.holder.is_some());
        }
        world.members[1]
            .mixnet
            .execute(&ExecuteMsg::AdvanceEpoch { epoch: 1, limit: 1 }, Vec::new(), "")
            .await
            .unwrap();
        world.act(|mixnet| nym_contract_scenarios::Engine::advance_time(&mut *mixnet.engine, 10)).await;
    }
    panic!("the others have waited for it");
}

#[tokio::test]
async fn descriptions_count_for_the_one_epoch_after_three_members_have_approved_them() {
    let mut world = world().await;
    let vote = async |world: &World, member: usize, hash: &[u8]| {
        let message = ExecuteMsg::ApproveDescriptions { epoch: world.facts().await.epoch, hash: hash.into() };
        world.members[member].mixnet.execute(&message, Vec::new(), "").await.is_ok()
    };
    let committed = async |world: &World| {
        let stored = world.mixnet.ledger().stored(world.mixnet.address(), COMMITMENT_KEY).await.unwrap();
        serde_json::from_slice::<Commitment>(&stored).unwrap().descriptions.map(|hash| hash[0])
    };
    // List 2 replaces list 1, and a late vote does not bring that back.
    for (member, list) in [(0, 1), (1, 1), (2, 1), (0, 2), (1, 2), (2, 2), (3, 1), (3, 3)] {
        assert!(vote(&world, member, &[list; 32]).await);
    }
    assert!(!vote(&world, 0, &[4; 32]).await && !vote(&world, 1, &[4; 31]).await);
    assert_eq!(committed(&world).await, None);
    world.turn().await;
    assert_eq!(committed(&world).await, Some(2));

    for member in [0, 1, 1] {
        assert!(vote(&world, member, &[3; 32]).await);
    }
    world.turn().await;
    assert_eq!(committed(&world).await, None, "two votes are too few, and one of an earlier epoch does not count");
}
