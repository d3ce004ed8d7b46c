//! Floors: the lowest stakes that they are advised from, the route and metrics of the hops, and `nym-cli network check`.

use localnet::{Localnet, Setup};
use nym_history::LowestStakes;
use nym_mixnet_contract::directory::STAKES_KEY;
use nym_net::Route;
use nym_topology::{Follower, Settings, Sources, report_hops};
use serde_json::{Value, json};
use test_support::eventually;

use super::Chain;
use super::contracts::{NYM, unym};
use super::servers::{Server, postgres};
use crate::upstream::proxy::{Passing, proxy};

#[tokio::test(flavor = "multi_thread")]
async fn a_stake_counts_once_it_has_stayed_for_thirty_days() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let (deployed, delegator) = chain.with_three_delegations().await;
    let (_postgres, url) = postgres(folder.path()).await;
    let mut servers = Vec::new();
    for (name, database) in [("sqlite", ""), ("postgresql", url.as_str())] {
        servers.push(Server::start(&deployed, folder.path().join(name), database).await);
    }
    // In thousands of NYM, which leaves out the rewards.
    let expect = async |since: &str, expected: &[(u32, i128)]| {
        for server in &servers {
            server.catch_up(deployed.chain()).await;
            let lowest: LowestStakes = server.get("/v1/history/nodes/lowest-stakes").await;
            let nodes = lowest.nodes.iter().map(|node| (node.node_id, node.stake / (1000 * NYM).cast_signed()));
            assert_eq!((lowest.since.as_str(), Vec::from_iter(nodes).as_slice()), (since, expected));
        }
    };
    expect("2101-01-01", &[(1, 1), (2, 1), (3, 1)]).await;

    chain.pass(31 * 86_400).await;
    assert!(deployed.bond(&deployed.users[3], [4; 32], 5000 * NYM, false).await);
    delegator.delegate(1, unym(300_000 * NYM)).await.unwrap();
    delegator.undelegate(2).await.unwrap();
    deployed.end_epoch().await;
    expect("2101-01-04", &[(1, 101), (2, 1), (3, 101)]).await;

    chain.pass(30 * 86_400).await;
    deployed.end_epoch().await;
    expect("2101-02-03", &[(1, 401), (2, 1), (3, 101), (4, 5)]).await;
}

/// The text of `nym-cli network check`. A localnet fails other checks, because its quorum governs nothing.
async fn check(network: &Localnet, options: &[&str]) -> String {
    let mut cli = tokio::process::Command::from(localnet::command("nym-cli").unwrap());
    let output = cli.arg("-c").arg(network.env_file()).args(options).args(["network", "check"]).output().await.unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[track_caller]
fn finding<'a>(report: &'a str, verdict: &str, name: &str) -> &'a str {
    report.lines().find(|line| line.split_whitespace().take(2).eq([verdict, name])).expect(report)
}

/// The amount of an option in the advice.
fn advised(finding: &str, option: &str) -> u64 {
    let amount = finding.split_once(option).and_then(|(_, rest)| rest.split_once("nym"));
    amount.expect(finding).0.trim().parse().unwrap()
}

/// Ends the epoch, and returns the signer's report on the next one.
async fn next_hops(network: &Localnet) -> Value {
    localnet::next_epoch(network).await.unwrap();
    let epoch = network.mixnet.current_interval().await.unwrap().interval.current_epoch_absolute_id();
    let url = network.signers[0].url().join("v1/nym-nodes/hops").unwrap();
    let hops = async || reqwest::get(url.clone()).await.unwrap().json::<Value>().await.unwrap_or_default();
    eventually("the epoch's hops", async || hops().await["epoch"] == epoch).await;
    hops().await
}

async fn set_floors(network: &Localnet, floors: [u64; 3]) {
    let [layer, entry, exit] = floors.map(|floor| (u128::from(floor) * NYM).to_string());
    let message = json!({"update_stake_floors": {"layer": layer, "entry": entry, "exit": exit}});
    let admin = network.client(network.accounts.admin("mixnet"));
    admin.execute(network.mixnet.address(), &message, vec![], "").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_shows_the_price_and_its_commands_end_its_warnings() {
    let mut network =
        localnet::mixing(Setup { signers: 1, nodes: Some(5), warp: true, ..Setup::default() }).await.unwrap();
    let hops = next_hops(&network).await;
    let sources = Sources::of(&network.details().unwrap()).unwrap();
    let clients =
        Follower::new(sources, Settings::default(), &Route::direct()).unwrap().with_stakes().read().await.unwrap();
    assert_eq!(hops, json!(report_hops(&clients)));

    let report = check(&network, &[]).await;
    let price = format!(
        "routes takes a new stake of {} NYM. With two thirds of the signers, it takes {} NYM",
        hops["price"]["routes"], hops["price"]["routes_with_signers"]
    );
    for shown in [price.as_str(), "33% \"node-5\"", "100% 127.0.0.0/16"] {
        assert!(report.contains(shown), "{shown} is missing from {report}");
    }
    assert!(hops["price"]["routes_with_signers"].as_u64() > Some(0), "layers have a floor without a vote: {hops}");
    finding(&report, "ok", "floors");
    finding(&report, "ok", "stakes");

    // Stake that arrives now raises the hops' stake, but not the advice.
    let now = network.queries().latest_block().await.unwrap().time.cast_signed();
    network.warp_to(now + 2 * 86_400).await.unwrap();
    network.mixnet_of(&network.accounts.master).delegate(1, unym(1_000_000 * NYM)).await.unwrap();
    let entries = next_hops(&network).await["hops"][0]["stake"].as_u64().unwrap();
    let coverage = network.signers[0].url().join("v1/history/status").unwrap();
    let time = async || reqwest::get(coverage.clone()).await.unwrap().json::<Value>().await.unwrap()["time"].as_i64();
    eventually("the history", async || time().await >= Some(now + 2 * 86_400)).await;
    let report = check(&network, &[]).await;
    let held = finding(&report, "ok", "floors");
    let floors = ["--layer", "--entry", "--exit"].map(|option| advised(held, option));
    assert!(held.contains("lowest stake since") && floors[1] <= (entries - 1_000_000) * 2 / 3, "{held}");

    // The next draw may put another node in a layer.
    set_floors(&network, [1, floors[1], floors[2]]).await;
    next_hops(&network).await;
    finding(&check(&network, &[]).await, "ok", "floors");

    set_floors(&network, [1, 1, 9_000_000]).await;
    let exits = next_hops(&network).await["hops"][7]["stake"].take();
    let request = reqwest::Client::new().get(network.signers[0].url().join("metrics").unwrap());
    let metrics = request.bearer_auth("localnet").send().await.unwrap().text().await.unwrap();
    for line in [format!("stake{{hop=\"vpn_exit\"}} {exits}\n"), "floor{hop=\"vpn_exit\"} 9000000\n".to_owned()] {
        assert!(metrics.contains(&format!("nym_api_hop_{line}")), "{line} is missing from {metrics}");
    }
    // On a local network a client then asks the nodes themselves.
    network.signers[0].stop().await;
    let report = check(&network, &[]).await;
    let below = finding(&report, "warning", "floors");
    assert!(below.contains(&format!("vpn_exit has {exits} NYM, below its floor of 9000000 NYM")), "{below}");
    assert!(below.contains("no nym-api gives a history"), "{below}");
    assert_eq!(advised(below, "--exit"), exits.as_u64().unwrap() * 2 / 3);
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_without_a_table_gets_a_refusal_and_a_warning() {
    let mut network = Localnet::deploy(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let hide_table = |request: &mut Passing| {
        let (key, other) = (hex::encode(STAKES_KEY), hex::encode([b'x'; STAKES_KEY.len()]));
        let body = String::from_utf8_lossy(&request.body).replace(&key, &other).replace(&key.to_uppercase(), &other);
        request.body = body.into();
        true
    };
    let rpc = network.details().unwrap().endpoints[0].nyxd_url.clone();
    let older = proxy(rpc, hide_table, |_, answer| answer).await;
    let signer = &mut network.signers[0];
    signer.configure(|config| config.base.local_validator = Some(older.clone())).unwrap();
    signer.start().await.unwrap();
    let hops = async || reqwest::get(signer.url().join("v1/nym-nodes/hops").unwrap()).await.unwrap();
    eventually("the refusal", async || hops().await.status() == 404).await;
    assert!(hops().await.text().await.unwrap().contains("no table of stakes"));

    let report = check(&network, &["--nyxd-url", older.as_str()]).await;
    assert!(finding(&report, "warning", "stakes").contains("quorum propose migrate mixnet"), "{report}");
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_localnet_holds_its_floors_in_every_draw() {
    let network = localnet::walked(Setup { no_quorum: true, warp: true, ..Setup::default() }, false).await.unwrap();
    let mut sources = Sources::of(&network.details().unwrap()).unwrap();
    sources.nym_apis.clear();
    for _ in 0..5 {
        let follower = Follower::new(sources.clone(), Settings::for_client(&sources), &Route::direct()).unwrap();
        for hop in report_hops(&follower.with_stakes().read().await.unwrap()).hops {
            assert!(hop.floor > 60_000 && hop.stake >= Some(hop.floor), "{hop:?}");
        }
        localnet::next_epoch(&network).await.unwrap();
    }
    network.discard().await.unwrap();
}
