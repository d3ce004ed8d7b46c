//! Blocks that an RPC node lacks for a while.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_history::{Contracts, Follower, GapPolicy, HistoryError, Period, Store};
use nyxd_client::{Config, QueryClient};
use parking_lot::Mutex;
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Connection as _};
use url::Url;

use super::contracts::Deployed;
use super::random::act;
use super::servers::{pgbouncer, postgres, whole_statement};
use super::{Chain, rewriting};

/// An endpoint without the results of some blocks. If those begin with the first block, its status says that they are pruned.
struct Node {
    url: Url,
    missing: Arc<Mutex<Range<u64>>>,
}

impl Node {
    async fn start(chain: &Chain) -> Self {
        let missing = Arc::new(Mutex::new(0..0));
        let shared = missing.clone();
        let change = move |result: &mut Value| {
            let missing = shared.lock().clone();
            if let Some(earliest) = result.pointer_mut("/sync_info/earliest_block_height") {
                *earliest = json!(if missing.start == 1 { missing.end } else { 1 }.to_string());
            } else if result["height"].as_str().is_some_and(|height| missing.contains(&height.parse().unwrap())) {
                result.take();
            }
        };
        Self { url: rewriting(&chain.rpc(), change).await, missing }
    }

    fn lack(&self, blocks: Range<u64>) {
        *self.missing.lock() = blocks;
    }

    fn follower(&self, store: &Store, attempts: u32, fill_interval: Duration) -> Follower {
        let mut policy = GapPolicy::default();
        (policy.attempts, policy.fill_interval) = (attempts, fill_interval);
        self.follower_with(store, policy)
    }

    fn follower_with(&self, store: &Store, policy: GapPolicy) -> Follower {
        Follower::new(QueryClient::connect(Config::new(self.url.clone())).unwrap(), store.clone(), 0)
            .with_policy(policy)
    }
}

fn store(deployed: &Deployed, database: Option<&str>, file: &Path) -> Store {
    Store::new(database, file, Contracts::of(&deployed.network.details).unwrap()).unwrap()
}

async fn catch_up(follower: &mut Follower) {
    follower.step().await.unwrap();
    while follower.health().behind > 0 || follower.health().is_filling {
        follower.step().await.unwrap();
    }
}

/// All that the routes tell about the users and the nodes.
async fn served(deployed: &Deployed, store: &Store) -> Vec<Value> {
    let (all, coverage) = (Period::default(), store.coverage().await.unwrap());
    let mut served = vec![
        json!((coverage.first_height, coverage.height, coverage.gaps, coverage.differences)),
        json!(store.network_days(&all).await.unwrap().rows),
        json!(store.network_epochs(&all).await.unwrap().rows),
        json!(store.yields().await.unwrap().nodes),
    ];
    for node in 1..=3 {
        served.push(json!(store.node_days(node, &all).await.unwrap().rows));
        served.push(json!(store.node_epochs(node, &all).await.unwrap().rows));
    }
    for user in deployed.users.iter().chain([&deployed.admin]) {
        let statement = whole_statement(store, user.address()).await;
        served.push(json!((statement.opening, statement.rows, statement.closing)));
    }
    served
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_is_missing_for_a_while_leaves_no_gap() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let ((deployed, _), node) = (chain.with_three_delegations().await, Node::start(&chain).await);
    let stores = ["running", "new"].map(|name| store(&deployed, None, &folder.path().join(name)));
    let mut followers = stores.each_ref().map(|store| node.follower(store, 3, Duration::MAX));
    catch_up(&mut followers[0]).await;
    let next = deployed.chain().height().await.unwrap() + 1;
    chain.pass_days(&deployed, 1).await;

    node.lack(1..next + 2);
    for left in [2, 1] {
        for step in join_all(followers.iter_mut().map(Follower::step)).await {
            assert!(matches!(step, Err(HistoryError::Pruned { attempts, .. }) if attempts == left), "{step:?}");
        }
    }
    // A node that has not pruned the block stalls the history, however long that takes.
    node.lack(next..next + 1);
    for step in join_all(followers.iter_mut().map(Follower::step)).await {
        let error = step.unwrap_err().to_string();
        let text = format!("the results of block {next}: Internal error: not available");
        assert!(
            error.contains(&text) && error.contains(&format!("start_height under [history] above {next}")),
            "{error}"
        );
    }
    node.lack(0..0);
    join_all(followers.iter_mut().map(catch_up)).await;
    let (running, new) = (served(&deployed, &stores[0]).await, served(&deployed, &stores[1]).await);
    assert_eq!((&running[0], &running), (&json!([1, deployed.chain().height().await.unwrap(), [], 0]), &new));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gap_is_filled_when_its_blocks_appear() {
    let (chain, folder, mut rng) = (Chain::start(), tempfile::tempdir().unwrap(), StdRng::seed_from_u64(64));
    let ((deployed, _), node) = (chain.with_three_delegations().await, Node::start(&chain).await);
    let (_database, url) = postgres(folder.path()).await;
    let (_pooler, url) = pgbouncer(folder.path(), &url, "ignore_startup_parameters = extra_float_digits").await;
    let open = |name: &str| store(&deployed, (name == "pooled").then_some(&url), &folder.path().join(name));
    // The last begins late, and the one before has its gaps as an earlier release records them.
    let (whole, stores) = (open("whole"), ["sqlite", "pooled", "released", "late"].map(open));
    let mut followers = stores.each_ref().map(|store| node.follower(store, 1, Duration::MAX));
    let mut direct = Follower::new(deployed.chain().clone(), whole.clone(), 0);
    let height = async || deployed.chain().height().await.unwrap();
    let mut work = async |seconds| {
        for _ in 0..2 {
            for _ in 0..6 {
                act(&deployed, &mut rng).await;
            }
            chain.pass(seconds).await;
            deployed.end_epoch().await;
        }
        deployed.admin.send(deployed.users[0].address(), vec![super::unym(7)], "").await.unwrap();
    };

    // Both gaps begin within an epoch and on one day. The second ends two days later.
    work(1).await;
    join_all(followers[..3].iter_mut().map(catch_up)).await;
    let first_missing = height().await + 1;
    for seconds in [1, 86_400] {
        work(seconds).await;
        node.lack(1..height().await);
        join_all(followers.iter_mut().map(catch_up)).await;
        work(1).await;
        join_all(followers.iter_mut().map(catch_up)).await;
    }
    let released = format!("sqlite://{}", folder.path().join("released").display());
    let mut released = sqlx::SqliteConnection::connect(&released).await.unwrap();
    for table in ["progress", "account_day", "position_day", "node_day", "node_epoch", "network_epoch"] {
        sqlx::raw_sql(AssertSqlSafe(format!("DROP TABLE {table}_before_gap"))).execute(&mut released).await.unwrap();
    }
    let all_served = async || join_all(stores.iter().map(|store| served(&deployed, store))).await;
    let with_gaps = all_served().await;
    assert_eq!(Vec::from_iter(with_gaps.iter().map(|served| served[0][2].as_array().unwrap().len())), [2, 2, 2, 1]);

    // A fill that cannot end changes nothing, neither while it waits nor afterwards.
    node.lack(first_missing + 3..first_missing + 4);
    followers = stores.each_ref().map(|store| node.follower(store, 2, Duration::MAX));
    for _ in 0..2 {
        assert!(join_all(followers.iter_mut().map(Follower::step)).await.iter().all(Result::is_ok));
        assert_eq!(all_served().await, with_gaps);
    }

    // New blocks do not wait for it. It is then dropped halfway, as by a crash.
    followers = stores.each_ref().map(|store| node.follower(store, u32::MAX, Duration::MAX));
    join_all(followers.iter_mut().map(catch_up)).await;
    work(1).await;
    let latest = height().await;
    join_all(followers.iter_mut().map(catch_up)).await;
    let with_gaps = all_served().await;
    assert!(with_gaps.iter().all(|served| served[0][1] == json!(latest) && served[0][2] != json!([])));
    let begun: i64 = sqlx::query_scalar("SELECT height FROM fill_progress").fetch_one(&mut released).await.unwrap();
    assert_eq!(begun.unsigned_abs(), first_missing + 2);

    // Without space it does not begin.
    node.lack(0..0);
    let mut policy = GapPolicy::default();
    policy.free_space = |_| Some(100_000);
    catch_up(&mut node.follower_with(&stores[0], policy)).await;
    assert_eq!(all_served().await, with_gaps);

    // The gaps' own blocks are enough, unless the history has to begin again.
    node.lack(1..first_missing);
    followers = stores.each_ref().map(|store| node.follower(store, 1, Duration::ZERO));
    join_all(followers.iter_mut().chain([&mut direct]).map(catch_up)).await;
    let expected = served(&deployed, &whole).await;
    let partly = all_served().await;
    assert_eq!((&partly[0], &partly[1], &partly[2]), (&expected, &expected, &with_gaps[2]));

    node.lack(0..0);
    work(86_400).await;
    join_all(followers.iter_mut().chain([&mut direct]).map(catch_up)).await;
    let expected = served(&deployed, &whole).await;
    assert_eq!(all_served().await, vec![expected; 4]);
}

#[tokio::test]
async fn a_pgbouncer_that_refuses_the_drivers_parameter_is_named_with_its_setting() {
    let folder = tempfile::tempdir().unwrap();
    let (_database, url) = postgres(folder.path()).await;
    let (_pooler, url) = pgbouncer(folder.path(), &url, "").await;
    let mut network = nym_network::NymNetworkDetails::new("localnet");
    network.contracts.mixnet_contract_address = Some("n1mixnet".to_owned());
    let loaded = Store::new(Some(&url), Path::new("unused"), Contracts::of(&network).unwrap()).unwrap().load().await;
    let error = loaded.unwrap_err().to_string();
    assert!(error.contains("set ignore_startup_parameters = extra_float_digits"), "{error}");
}
