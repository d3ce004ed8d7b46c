//! The watcher on a real chain, through a relay that counts requests and disturbs the subscription.

use std::time::Duration;

use nyxd_client::{AccountKey, Changes, Config, Gas, QueryClient, SigningClient, Watcher, bank_send};
use nyxlet::Handle;
use nyxlet::chain::{Mining, Moment};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use test_support::{RpcRelay, Subscriptions, eventually, until, within};

use super::{chain, client, unym};

/// Shorter than the safety poll, which would hide a lost event.
const TIMEOUT: Duration = Duration::from_secs(100);

struct World {
    chain: Handle,
    relay: RpcRelay,
    queries: QueryClient,
    watcher: Watcher,
    accounts: [SigningClient; 3],
}

impl World {
    async fn new(subscriptions: Subscriptions) -> Self {
        let chain = chain(Mining::OnDemand);
        let relay = RpcRelay::start(&chain.rpc_url(), subscriptions).await.unwrap();
        let queries = QueryClient::connect(Config::new(relay.url().parse().unwrap())).unwrap();
        let watcher = Watcher::of(&queries, Duration::from_millis(50));
        let accounts = [0, 1, 2].map(|index| client(&chain, index));
        Self { queries: watcher.attach(queries), chain, relay, watcher, accounts }
    }

    /// Makes a block, and waits until the watcher knows it.
    async fn mine(&self) {
        self.chain.chain().mine(1, None).await.unwrap();
        let block = self.accounts[0].queries().latest_block().await.unwrap();
        within(TIMEOUT, "the block", until(|| self.watcher.latest_block() == Some(block))).await;
    }

    /// Whether a block costs no request, and two reads after it cost one.
    async fn is_subscribed(&self) -> bool {
        let before = self.relay.requests();
        self.mine().await;
        tokio::try_join!(self.queries.latest_block(), self.queries.latest_block()).unwrap();
        self.relay.requests() == before + 1
    }

    /// Those of the account with this index, with no read due.
    async fn settled_changes(&self, index: usize) -> Changes {
        let mut changes = self.watcher.changes([self.accounts[index].address()]);
        for _ in 0..3 {
            self.mine().await;
            changes.take();
        }
        changes
    }

    async fn pay(&self, index: usize) {
        self.accounts[0].send(self.accounts[index].address(), unym(1), "").await.unwrap();
    }
}

#[tokio::test]
async fn only_the_task_whose_address_is_named_wakes_with_or_without_a_subscription() {
    for subscriptions in [Subscriptions::Pass, Subscriptions::Cut] {
        let world = World::new(subscriptions).await;
        let (mut paid, mut other) = (world.settled_changes(1).await, world.settled_changes(2).await);
        assert!(!paid.take(), "{subscriptions:?}");
        world.pay(1).await;
        within(TIMEOUT, "the payment", paid.wait(Duration::ZERO)).await;
        world.mine().await;
        assert!(!other.take(), "{subscriptions:?}");
    }
}

#[tokio::test]
async fn a_change_is_noticed_when_the_subscription_is_cut_or_stalls() {
    for fault in [Subscriptions::Cut, Subscriptions::Stall] {
        let world = World::new(Subscriptions::Pass).await;
        eventually("a subscription", async || world.is_subscribed().await).await;
        let mut changes = world.settled_changes(1).await;
        world.relay.set(fault);
        world.pay(1).await;
        within(TIMEOUT, "the payment", changes.wait(Duration::ZERO)).await;
    }
}

#[tokio::test]
async fn a_subscription_is_renewed_every_hour_and_no_change_is_lost() {
    let world = World::new(Subscriptions::Pass).await;
    eventually("a subscription", async || world.is_subscribed().await).await;
    for _hour in 0..2 {
        let before = world.relay.websockets();
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(3600)).await;
        tokio::time::resume();
        // Payments before, between and after the two subscriptions.
        eventually("the renewal", async || {
            let is_renewed = world.relay.websockets() > before;
            let mut changes = world.settled_changes(1).await;
            world.pay(1).await;
            within(TIMEOUT, "the payment", changes.wait(Duration::ZERO)).await;
            is_renewed
        })
        .await;
        eventually("a subscription", async || world.is_subscribed().await).await;
    }
}

#[tokio::test]
async fn a_deadline_wakes_its_task_at_the_block_that_reaches_it() {
    let world = World::new(Subscriptions::Pass).await;
    let mut changes = world.settled_changes(1).await;
    changes.wake_at(world.watcher.latest_block().unwrap().time + 1000);
    world.mine().await;
    assert!(!changes.take());
    world.chain.chain().warp(Moment::By(Duration::from_secs(1000))).await.unwrap();
    within(TIMEOUT, "the deadline", changes.wait(Duration::ZERO)).await;
}

#[tokio::test]
async fn a_subscriber_sends_no_request_for_a_block_and_shares_answers_until_the_next() {
    let world = World::new(Subscriptions::Pass).await;
    eventually("a subscription", async || world.is_subscribed().await).await;
    let before = world.queries.latest_block().await.unwrap();
    world.mine().await;
    assert!(world.queries.latest_block().await.unwrap().height > before.height);
}

#[tokio::test]
async fn a_subscriber_waits_for_its_transaction_without_asking() {
    let chain = chain(Mining::Manual);
    let relay = RpcRelay::start(&chain.rpc_url(), Subscriptions::Pass).await.unwrap();
    let mut config = Config::new(relay.url().parse().unwrap());
    (config.poll_interval, config.inclusion_timeout) = (TIMEOUT, 10 * TIMEOUT);
    let queries = QueryClient::connect(config).unwrap();
    let watcher = Watcher::of(&queries, TIMEOUT);
    let accounts = [0, 1, 2].map(|index| client(&chain, index));
    let world = World { queries: watcher.attach(queries), chain, relay, watcher, accounts };
    // Without a subscription, it would learn of the block only at its next poll.
    eventually("a subscription", async || world.is_subscribed().await).await;

    let sender = SigningClient::new(world.queries.clone(), AccountKey::from_mnemonic(PUBLIC_MNEMONIC, 0, "n").unwrap());
    let message = bank_send(sender.address(), world.accounts[1].address(), &unym(1));
    let pending = sender.submit(vec![message], "", Gas::Limit(200_000)).await.unwrap();
    let before = world.relay.requests();
    let late_block = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let requests = world.relay.requests() - before;
        world.mine().await;
        requests
    };
    let (included, requests) = tokio::join!(within(TIMEOUT, "the transaction", pending.included()), late_block);
    included.unwrap();
    // One look, and on a slow machine the watcher's check of a silent subscription.
    assert!(requests <= 2, "{requests}");
}
