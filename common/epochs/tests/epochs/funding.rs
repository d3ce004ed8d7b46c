//! Epochs of a contract that cannot pay its whole budget (`docs/protocol/mixnet-contract.md` §9.10).

use cosmwasm_std::Decimal;
use nym_epochs::Transition;

use crate::world::World;

/// The usual world, with only `funds` base units for rewards.
async fn world_with(funds: u128) -> World {
    let world = World::usual().await;
    world.act(move |mixnet| mixnet.lose(250_000_000_000_000 - funds)).await;
    world
}

/// The budget that each term of epoch 1 recorded.
async fn budgets(world: &World) -> Vec<u128> {
    let transition = Transition::read(&world.node, world.mixnet.address(), 1).await.unwrap();
    transition.terms.iter().map(|term| term.params.interval.epoch_reward_budget.to_uint_floor().u128()).collect()
}

#[tokio::test]
async fn an_unfunded_epoch_advances_and_verifies() {
    let audit = world_with(0).await.turn().await;
    assert_eq!(audit.rewards.iter().map(|paid| paid.recomputed).collect::<Vec<_>>(), [Some(Decimal::zero()); 7]);
}

#[tokio::test]
async fn a_successor_keeps_the_reduced_budget() {
    let mut world = world_with(1_000_000).await;
    world.end_epoch(0).await;
    assert!(world.step(1).await);
    world.kill(1);
    world.act(|mixnet| mixnet.fund(5_000_000)).await;
    assert!(world.turn().await.rewards.iter().all(|paid| !paid.operator.is_zero()));
    assert_eq!(budgets(&world).await, [1_000_000; 2]);
}

#[tokio::test]
async fn a_migration_during_the_transition_blames_no_rewarder() {
    let mut world = World::usual().await;
    world.end_epoch(0).await;
    assert!(world.step(1).await);
    // Earlier code recorded the full budget whatever its balance, and stored no funding.
    world
        .act(|mixnet| {
            mixnet.lose(250_000_000_000_000 - 1_000_000);
            mixnet.engine.remove_raw(&mixnet.contract, b"epoch_funding");
            mixnet.engine.remove_raw(&mixnet.contract, b"rewarded_until");
        })
        .await;
    world.turn().await;
    assert_eq!(budgets(&world).await, [500_000_000_000, 1_000_000]);
}
