//! A member that cheats: the epoch turns, and the member is named. It is member 1, whose turn epoch 1 is.

use cosmwasm_std::Decimal;
use nym_contract_scenarios::mixnet::percent;
use nym_epochs::{Audit, History as _, Observer as _, Sheet, Verdict};
use nym_mixnet_contract::msg::ExecuteMsg;

use crate::world::{View, World};

#[track_caller]
fn assert_named(world: &World, audit: &Audit, verdict: Verdict, words: &str) {
    assert!(audit.findings.iter().all(|finding| world.index_of(&finding.rewarder) == 1), "{audit}");
    let is_found = audit.findings.iter().any(|finding| finding.verdict == verdict && finding.detail.contains(words));
    assert!(is_found && !audit.holds(), "{words}: {audit}");
}

fn pay(message: &mut ExecuteMsg, performance: &str) {
    if let ExecuteMsg::RewardNode { node_id: 3, params } = message {
        params.performance = percent(performance);
    }
}

#[tokio::test]
async fn paying_too_much_or_too_little_is_named_and_the_successor_is_not() {
    let cheats: [fn(&mut ExecuteMsg); 3] = [|sent| pay(sent, "1"), |sent| pay(sent, "0.96"), |sent| pay(sent, "0")];
    for cheat in cheats {
        let mut world = World::usual().await;
        world.restart_as(1, world.view.clone(), cheat);
        world.members[1].faults.dies_after.store(1, std::sync::atomic::Ordering::SeqCst);
        let audit = world.run().await;
        assert_eq!(world.holders(&audit), [1, 2]);
        assert_named(&world, &audit, Verdict::Wrong, "its score is 0.97");
    }
}

#[tokio::test]
async fn roles_for_nobody_are_named_and_last_one_epoch() {
    let mut world = World::usual().await;
    world.restart_as(1, world.view.clone(), |message| {
        if let ExecuteMsg::AssignRoles { assignment } = message {
            assignment.nodes.clear();
        }
    });
    let audit = world.run().await;
    assert_named(&world, &audit, Verdict::Wrong, "was not assigned to the nodes that were drawn");
    world.turn().await;
    assert_eq!(world.mixnet.rewarded_set().await.unwrap().roles().len(), 7);
}

#[tokio::test]
async fn a_forged_sheet_is_named() {
    type Forgery = fn(&mut Sheet);
    let forgeries: [(Forgery, &str); 5] = [
        (|sheet| sheet.nodes.get_mut(&8).unwrap().choosing = percent("1"), "the score of node 8"),
        (|sheet| sheet.nodes.get_mut(&3).unwrap().paying = percent("1"), "the score of node 3"),
        (|sheet| sheet.nodes.get_mut(&8).unwrap().saturation = Decimal::one(), "the stake of node 8"),
        (|sheet| sheet.nodes.retain(|node_id, _| *node_id != 2), "the stake of node 2"),
        (|sheet| sheet.height = 1, "not from the end of this epoch"),
    ];
    for (forge, words) in forgeries {
        let mut world = World::usual().await;
        world.end_epoch(0).await;
        let height = world.facts().await.height;
        let stakes = world.node.stakes(world.mixnet.address(), height).await.unwrap();
        let mut sheet = Sheet::new(height, &stakes, &world.view.scores(1), &world.view.offers);
        forge(&mut sheet);
        world.archive(&world.members[1].account).keep_sheet(1, &sheet).await.unwrap();
        let take = ExecuteMsg::TakeEpochTransition { epoch: 1, sheet: sheet.hash() };
        world.members[1].mixnet.execute(&take, vec![], "").await.unwrap();
        let audit = world.run().await;
        assert_named(&world, &audit, Verdict::Wrong, words);
    }
}

#[tokio::test]
async fn what_is_invented_left_out_or_hidden_is_named() {
    let truth = World::usual().await.view;
    let friends = truth.offers.clone().into_iter().take(5).collect();
    for (view, verdict, words) in [
        (View::of(&[100; 8]), Verdict::Unproven, "no such report"),
        (View { reports: Vec::new(), ..truth.clone() }, Verdict::Doubtful, "the score of node 8 changes"),
        (View { offers: friends, ..truth.clone() }, Verdict::Doubtful, "node 6 offers different roles"),
    ] {
        let mut world = World::usual().await;
        world.restart_as(1, view, |_| {});
        let audit = world.run().await;
        assert_named(&world, &audit, verdict, words);
        std::fs::remove_dir_all(world.disks.path()).unwrap();
        assert_named(&world, &world.audit(1).await, Verdict::Unproven, "no nym-api serves its reward inputs");
    }
}

#[tokio::test]
async fn records_of_another_contract_frame_nobody() {
    let mut world = World::usual().await;
    let audit = world.turn().await;
    let mut copies = world.node.past.lock().sent.clone();
    for event in copies.iter_mut().flat_map(|(sent, _)| &mut sent.events) {
        event.attributes.insert(0, ("_contract_address".into(), "n1another".into()));
    }
    world.node.past.lock().sent.extend(copies);
    assert_eq!(world.audit(1).await, audit);
}
