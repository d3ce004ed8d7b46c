//! The history, `nym-cli`, a node and a signer behind a provider's RPC address give the results that they give without it.

use std::path::Path;

use localnet::{Localnet, Process, Setup};
use nym_history::{Contracts, Coverage, Follower, Store};
use nyxd_client::{Config, QueryClient};
use serde_json::{Value, json};
use test_support::eventually;
use url::Url;

use super::front::Behaviour::{Firewall, Lagging, MissingResults, Pruned, RateLimit};
use super::front::{Front, LAG};
use super::servers::whole_statement;

const SEED: u64 = 71;

#[tokio::test(flavor = "multi_thread")]
async fn a_providers_rpc_address_changes_no_result() {
    let setup =
        Setup { signers: 1, nodes: Some(5), warp: true, no_monitors: true, processes: true, ..Setup::default() };
    let (mut network, folder) = (Localnet::deploy(setup).await.unwrap(), tempfile::tempdir().unwrap());
    let chain = network.queries().config().rpc_url.clone();
    // Each program has its own, so that the counts tell what it has met.
    let fronts = futures::future::join_all((SEED..SEED + 4).map(|seed| Front::start(&chain, seed))).await;
    let [of_signer, of_node, of_cli, of_history] = &fronts[..] else { unreachable!() };

    network.signers[0].configure(|config| config.base.local_validator = Some(of_signer.url.clone())).unwrap();
    let node = network.nodes.remove(0);
    let (mut command, node_address) = (node.command().unwrap().to_vec(), node.http_address());
    node.stop().await;
    command[2] = env_file(&network, &of_node.url, &folder.path().join("node.env"));
    let arguments = Vec::from_iter(command[1..].iter().map(String::as_str).chain(["--until-stdin-ends"]));
    let node = Process::start(command[0].as_ref(), &arguments, &folder.path().join("node.log")).unwrap();

    // The signer makes its key and advances epochs, whose rewards and roles `next_epoch` computes again from the chain itself.
    network.start_signers().await.unwrap();
    assert_eq!(network.make_keys().await.unwrap().verified_keys, 1);
    localnet::appoint_rewarders(&network, true).await.unwrap();
    for _ in 0..2 {
        localnet::next_epoch(&network).await.unwrap();
    }
    assert!(network.steps().iter().all(|step| step.ok), "{:?}", network.steps());
    assert_eq!(network.mixnet.rewarded_set().await.unwrap().roles().len(), 5);

    pays_once_and_reads_the_same(&network, of_cli, folder.path()).await;

    let epoch = network.mixnet.current_interval().await.unwrap().interval.current_epoch_absolute_id();
    for address in [node_address, network.nodes[0].http_address()] {
        eventually("a node's view of the epoch", async || {
            let request = reqwest::Client::new().get(format!("http://{address}/api/v1/metrics/prometheus"));
            let metrics = request.bearer_auth("localnet").send().await.unwrap().text().await.unwrap();
            metrics.contains(&format!("\nnym_node_topology_epoch {epoch}\n"))
                && metrics.contains("\nnym_node_network_listed 1\n")
        })
        .await;
    }

    let height = network.queries().height().await.unwrap().cast_signed();
    let (direct, _) = history(&network, &chain, &folder.path().join("direct"), height).await;
    let (fronted, errors) = history(&network, &of_history.url, &folder.path().join("fronted"), height).await;
    assert!(errors.iter().any(|error| error.contains("could not find results for height #")), "{errors:?}");
    let served = async |route: &str| -> Value {
        let url = network.signers[0].url().join(&format!("v1/history/{route}")).unwrap();
        reqwest::get(url).await.unwrap().json().await.unwrap_or_default()
    };
    eventually("the signer's history", async || {
        let status = served("status").await;
        status["height"].as_i64() >= Some(height) && status["checked_height"].is_i64()
    })
    .await;
    for coverage in [fronted.coverage().await.unwrap(), serde_json::from_value(served("status").await).unwrap()] {
        let Coverage { first_height, gaps, differences, .. } = coverage;
        assert_eq!((first_height, gaps, differences), (1, vec![], 0));
    }
    for account in network.accounts.users.iter().chain(&network.accounts.operators) {
        // A day's earnings have the time of the last block.
        let timeless = |mut rows: Value| {
            rows.as_array_mut().unwrap().iter_mut().for_each(|row| row["time"] = Value::Null);
            rows
        };
        let expected = timeless(json!(whole_statement(&direct, &account.address).await.rows));
        assert_ne!(expected, json!([]));
        assert_eq!(timeless(json!(whole_statement(&fronted, &account.address).await.rows)), expected);
        assert_eq!(timeless(served(&format!("accounts/{}/statement", account.address)).await["rows"].take()), expected);
    }

    of_signer.assert_met(&[RateLimit, Lagging, Pruned, MissingResults]);
    of_history.assert_met(&[RateLimit, Lagging, Pruned, MissingResults]);
    of_node.assert_met(&[RateLimit, Lagging, Pruned]);
    of_cli.assert_met(&[RateLimit, Lagging, Pruned]);
    assert!(of_signer.subscriptions() > 0 && of_cli.subscriptions() > 0);
    // No program has met the firewall, although it is there.
    assert_eq!(reqwest::get(of_cli.url.join("status").unwrap()).await.unwrap().status(), 403);
    assert!(of_cli.has_met(Firewall));
    node.stop().await;
    network.discard().await.unwrap();
}

async fn pays_once_and_reads_the_same(network: &Localnet, front: &Front, folder: &Path) {
    let (fronted, direct) = (env_file(network, &front.url, &folder.join("cli.env")), network.env_file());
    let [payer, payee, ..] = &network.accounts.users[..] else { unreachable!() };
    let cli = async |env_file: &Path, line: &str| {
        let mut cli = tokio::process::Command::from(localnet::command("nym-cli").unwrap());
        cli.env("HOME", folder).env("MNEMONIC", payer.mnemonic.to_string()).arg("-c").arg(env_file);
        let output = cli.args(["-o", "json"]).args(line.split(' ')).output().await.unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    let balance = async || network.queries().balance(&payee.address, "unym").await.unwrap().amount.u128();
    let before = balance().await;
    for amount in [1, 10, 100] {
        cli(fronted.as_ref(), &format!("account send {} {amount}unym", payee.address)).await;
    }
    assert_eq!(balance().await, before + 111);

    let sent = network.client(payer).send(&payee.address, vec![cosmwasm_std::coin(1, "unym")], "").await.unwrap();
    // A new process cannot know that its first answer is from a node that lags.
    let other = network.client(&network.accounts.operators[1]);
    for _ in 0..LAG {
        other.send(other.address(), vec![cosmwasm_std::coin(1, "unym")], "").await.unwrap();
    }
    for line in
        ["block get 2".to_owned(), format!("tx get {}", sent.hash), format!("account balance {}", payee.address)]
    {
        let expected = cli(&direct, &line).await;
        for _ in 0..4 {
            assert_eq!(cli(fronted.as_ref(), &line).await, expected, "{line}");
        }
    }
}

/// Writes the network's env file with another RPC address.
fn env_file(network: &Localnet, rpc: &Url, file: &Path) -> String {
    let text = std::fs::read_to_string(network.env_file()).unwrap();
    std::fs::write(file, text.replace(network.queries().config().rpc_url.authority(), rpc.authority())).unwrap();
    file.display().to_string()
}

/// A new history that has reached this block, and the errors on its way.
async fn history(network: &Localnet, rpc: &Url, file: &Path, height: i64) -> (Store, Vec<String>) {
    let store = Store::new(None, file, Contracts::of(&network.details().unwrap()).unwrap()).unwrap();
    let mut follower = Follower::new(QueryClient::connect(Config::new(rpc.clone())).unwrap(), store.clone(), 0);
    let mut errors = Vec::new();
    eventually("the backfill", async || {
        errors.extend(follower.step().await.err().map(|error| error.to_string()));
        store.coverage().await.is_ok_and(|coverage| coverage.height >= height && coverage.checked_height.is_some())
    })
    .await;
    (store, errors)
}
