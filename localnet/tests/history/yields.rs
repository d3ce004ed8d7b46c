//! Which node pays: the route with realised yields, and nym-cli's list.

use std::path::Path;

use nym_history::{NodeDay, Series, Store, Yields};
use nyxd_client::mixnet::Mixnet;
use serde_json::{Value, json};
use sqlx::{ConnectOptions as _, Connection as _, Executor as _};

use super::Chain;
use super::contracts::{Deployed, NYM, unym};
use super::servers::{Server, backfill};

const ROUTE: &str = "/v1/history/nodes/yields";

/// Each node's yield must be the mean of the growths that the route of its days gives.
pub async fn compared_with_days(server: &Server) -> Yields {
    let yields: Yields = server.get(ROUTE).await;
    for node in &yields.nodes {
        let days: Series<NodeDay> = server.get(&format!("/v1/history/nodes/{}/days", node.node_id)).await;
        for (at, length) in yields.windows.into_iter().enumerate() {
            let window = days.rows.iter().rev().filter(|day| day.date <= yields.until).take(length.into());
            let growths = Vec::from_iter(window.filter(|day| !day.partial).filter_map(|day| day.growth).map(f64::from));
            assert_eq!((usize::from(node.days[at]), node.yearly[at].is_none()), (growths.len(), growths.is_empty()));
            if let Some(yearly) = node.yearly[at] {
                let mean = growths.iter().sum::<f64>() / growths.len() as f64;
                assert!((yearly - mean * 365.0).abs() < 1e-4 + yearly * 1e-6, "{node:?} after {growths:?}");
            }
        }
    }
    yields
}

/// `nym-cli mixnet query nodes` with these arguments: its output, or its error.
async fn list(folder: &Path, api: &str, arguments: &str) -> Result<String, String> {
    let mut cli = tokio::process::Command::from(localnet::command("nym-cli").unwrap());
    cli.current_dir(folder).args(["-c", "network.env", "--nym-api-url", api, "mixnet", "query", "nodes"]);
    let output = cli.args(arguments.split(' ')).output().await.unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

/// Makes a database what release 0.2.0 would have left, which recorded no costs.
async fn remove_costs(store: Store, file: &Path) {
    store.close().await;
    let mut db = sqlx::sqlite::SqliteConnectOptions::new().filename(file).connect().await.unwrap();
    db.execute("DROP TABLE node_cost; UPDATE progress SET state = json_remove(state, '$.costs_since')").await.unwrap();
    db.close().await.unwrap();
}

/// Node 1 raises its margin and node 2 lowers it, at the end of the current epoch.
async fn change_margins(deployed: &Deployed) {
    let interval = json!({"epochs_in_interval": 1, "epoch_duration_secs": 1, "force_immediately": true});
    let (mixnet, message) = (deployed.mixnet.address(), json!({"update_interval_config": interval}));
    deployed.admin.execute(mixnet, &message, vec![], "").await.unwrap();
    for (operator, margin) in deployed.users.iter().zip(["0.5", "0.1"]) {
        let costs = json!({"profit_margin_percent": margin, "interval_operating_cost": unym(NYM)});
        let costs = serde_json::from_value(costs).unwrap();
        Mixnet::new(operator.clone(), mixnet.clone()).update_cost_params(costs).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_shows_what_nodes_have_paid_and_sorts_by_it() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let (deployed, _) = chain.with_three_delegations().await;
    let (rpc, upgraded) = (chain.rpc().parse().unwrap(), folder.path().join("upgraded.sqlite"));
    remove_costs(backfill(&deployed, &rpc, &upgraded, 0).await, &upgraded).await;
    change_margins(&deployed).await;
    chain.pass_days(&deployed, 3).await;
    let home = folder.path().join("server");
    let server = Server::start(&deployed, home.clone(), "").await;
    server.catch_up(deployed.chain()).await;

    // The first day is incomplete. On the second, the delegations take effect, and no node has a role yet.
    let yields = compared_with_days(&server).await;
    assert_eq!((yields.until.as_str(), yields.costs_since), ("2101-01-05", Some(yields.coverage.first_time)));
    assert!(yields.nodes.iter().all(|node| node.days == [3; 3] && node.role_share == [Some(0.75); 3]), "{yields:?}");
    let changes = |yields: &Yields, at: usize| {
        Vec::from_iter(yields.nodes.iter().map(|node| (node.cost_changes[at], node.cost_rises[at])))
    };
    assert_eq!(changes(&yields, 0), [(1, 1), (1, 0), (0, 0)]);

    // An upgraded database has the same yields, and does not know the costs before a change.
    let later = backfill(&deployed, &rpc, &upgraded, 0).await.yields().await.unwrap();
    assert!(later.costs_since > yields.costs_since);
    assert!(later.nodes.iter().map(|node| node.yearly).eq(yields.nodes.iter().map(|node| node.yearly)));
    assert_eq!(changes(&later, 0), [(1, 0), (1, 0), (0, 0)]);

    let url = format!("{}{ROUTE}", server.url);
    let headers = reqwest::get(&url).await.unwrap().headers().clone();
    assert_eq!(headers["cache-control"], "public, max-age=3600");
    let again = reqwest::Client::new().get(&url).header("if-none-match", &headers["etag"]).send().await.unwrap();
    assert_eq!(again.status(), 304);

    for (order, nodes) in [("realised", [2, 3, 1]), ("cost-changes", [3, 1, 2])] {
        let listed = list(&home, &server.url, &format!("--sort {order} -o json")).await.unwrap();
        let rows: Vec<Value> = serde_json::from_str(&listed).unwrap();
        let ids = Vec::from_iter(rows.iter().map(|row| row["bond_information"]["node_id"].as_u64().unwrap()));
        assert_eq!((ids, &rows[0]["realised"][2]["role_share"]), (nodes.to_vec(), &json!("0.75")), "{order}");
    }
    let table = list(&home, &server.url, "--sort in-role --days 7").await.unwrap();
    for shown in ["Realised", " % (3 d)", "75 %", "1 (1 up)"] {
        assert!(table.contains(shown), "{shown} is missing from {table}");
    }
    assert!(list(&home, &server.url, "--days 8").await.unwrap_err().contains("7, 30 or 365"));
    assert!(list(&home, &chain.rpc(), "--sort realised").await.unwrap_err().contains("keeps a history"));

    let delegations = format!("{}/explorer/v3/nym-nodes/1/delegations", server.url);
    test_support::eventually("the directory", async || reqwest::get(&delegations).await.unwrap().status() == 200).await;
    let found: Value = server.get("/explorer/v3/nym-nodes/1/delegations").await;
    let expected = (&json!(deployed.users[3].address()), &json!(unym(100_000 * NYM)), None);
    assert_eq!((&found[0]["owner"], &found[0]["amount"], found.get(1)), expected);

    // A week later the changes have left the shortest window, and days without an epoch have lowered the yield.
    chain.pass(7 * 86_400).await;
    deployed.end_epoch().await;
    server.catch_up(deployed.chain()).await;
    let yields = compared_with_days(&server).await;
    assert_eq!((changes(&yields, 0), changes(&yields, 1)), (vec![(0, 0); 3], vec![(1, 1), (1, 0), (0, 0)]));
    assert_eq!((yields.nodes[0].days, yields.nodes[0].role_share), ([7, 10, 10], [Some(1.0), Some(0.8), Some(0.8)]));
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_does_not_count_as_active() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let deployed = Deployed::new(&chain.rpc(), super::PUBLIC_MNEMONIC, &super::our_contracts(), 6).await;
    // The sixth node is always on standby.
    for (node, user) in (1..=6_u8).zip(&deployed.users) {
        assert!(deployed.bond(user, [node; 32], 1000 * NYM, false).await);
    }
    chain.pass_days(&deployed, 5).await;
    let server = Server::start(&deployed, folder.path().into(), "").await;
    server.catch_up(deployed.chain()).await;
    let mut yields: Value = server.get(ROUTE).await;
    let shares = |at: usize| ["role_share", "active_share"].map(|key| yields["nodes"][at][key][0].as_f64().unwrap());
    assert_eq!([shares(4), shares(5)], [[0.75, 0.75], [0.75, 0.0]]);

    let table = list(folder.path(), &server.url, "--sort in-role").await.unwrap();
    let with_share = Vec::from_iter(table.lines().filter(|row| row.contains(" 75 %")));
    assert!(with_share.len() == 5 && with_share.iter().all(|row| !row.contains("standby")), "{table}");

    // As release 0.3.0 answers.
    yields["nodes"][0].as_object_mut().unwrap().remove("active_share");
    assert_eq!(serde_json::from_value::<Yields>(yields).unwrap().nodes[0].active_share, [None; 3]);
}
