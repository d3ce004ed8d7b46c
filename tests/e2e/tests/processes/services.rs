//! Nodes and signers as services: started before their chain, with secrets from systemd, and buying what they need.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use localnet::{Setup, command, free_port};
use nym_api::Config;
use nym_api::config::MonitorPurchases;
use serde_json::Value;
use test_support::{Interference, Relay};
use tokio::net::TcpSocket;

use crate::processes::network::eventually;

fn program(name: &str, folder: &Path, line: &str) -> Command {
    let mut program = command(name).unwrap();
    program.args(line.split(' ')).current_dir(folder);
    program
}

fn succeeds(program: &mut Command) -> String {
    let output = program.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Runs it as its unit would, until the result is dropped.
fn start(name: &str, folder: &Path) -> Child {
    let mut service = program(name, folder, &format!("-c network.env run --folder {name} --until-stdin-ends"));
    let log = fs::File::create(folder.join(format!("{name}.log"))).unwrap();
    service.env("CREDENTIALS_DIRECTORY", folder.join("credentials")).env("RUST_LOG", "info");
    service.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(log).spawn().unwrap()
}

/// Empty unless the request succeeds.
async fn get(url: String) -> String {
    match reqwest::Client::new().get(url).bearer_auth("zebra").send().await {
        Ok(answer) if answer.status().is_success() => answer.text().await.unwrap_or_default(),
        _ => String::new(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_and_a_signer_wait_for_their_chain_and_the_printed_command_bonds_the_node() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    network.make_keys().await.unwrap();
    let (folder, [owner, other]) = (tempfile::tempdir().unwrap(), [0, 1].map(|user| &network.accounts.users[user]));
    let (folder, words) = (folder.path(), other.mnemonic.to_string());
    // The chain's port, which refuses connections for now.
    let port = TcpSocket::new_v4().unwrap();
    port.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let described = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let chain = described.nyxd_url().unwrap().authority().to_owned();
    let env = fs::read_to_string(network.env_file()).unwrap().replace(&chain, &port.local_addr().unwrap().to_string());
    fs::write(folder.join("network.env"), env).unwrap();
    fs::create_dir(folder.join("credentials")).unwrap();
    fs::write(folder.join("credentials/mnemonic"), format!("{words}\n")).unwrap();
    fs::write(folder.join("credentials/access-token"), "zebra\n").unwrap();

    let [http, metrics] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port().unwrap()));
    let node_init = format!(
        "-c network.env run --init-only --folder nym-node --local --public-ips 127.0.0.1 --http-bind-address {http} \
         --mixnet-bind-address 127.0.0.1:0 --entry-bind-address 127.0.0.1:0 -o json --owner {} --amount 150.5nym",
        owner.address
    );
    let created: Value = serde_json::from_str(&succeeds(&mut program("nym-node", folder, &node_init))).unwrap();
    let signer_init = format!(
        "-c network.env init --enable-zk-nym --announce-address http://127.0.0.1:1/ --bind-address 127.0.0.1:0 \
         --metrics-address {metrics} --folder"
    );
    succeeds(&mut program("nym-api", folder, &format!("{signer_init} stored --mnemonic-file credentials/mnemonic")));
    let stored = Config::load(&folder.join("stored/config/config.toml")).unwrap();
    assert_eq!(stored.base.mnemonic.as_ref().unwrap().expose(), words);
    assert_eq!(MonitorPurchases::load(&stored).unwrap().daily_limit, MonitorPurchases::USUAL_DAILY_LIMIT);
    succeeds(&mut program("nym-api", folder, &format!("{signer_init} nym-api")));
    let file = folder.join("nym-api/config/config.toml");
    let mut config = Config::load(&file).unwrap();
    config.ecash_signer.debug.quorum_polling_rate = std::time::Duration::from_millis(300);
    config.store(&file).unwrap();

    let services = ["nym-node", "nym-api"].map(|name| start(name, folder));
    for log in ["nym-node.log", "nym-api.log"] {
        eventually(log, async || fs::read_to_string(folder.join(log)).unwrap().contains("waiting for the chain")).await;
    }
    let waiting = reqwest::get(format!("http://{http}/api/v1/health")).await.unwrap();
    assert_eq!(waiting.status(), 503);
    assert!(waiting.text().await.unwrap().contains("waiting for the chain"));
    let has =
        async |line: &str| get(format!("http://{metrics}/metrics")).await.contains(&format!("\nnym_api_{line}\n"));
    eventually("the count of RPC nodes", || has("rpc_nodes 1")).await;
    assert!(has("rpc_nodes_answering 0").await);

    Relay::start(port.listen(64).unwrap(), chain.parse().unwrap(), Interference::None).unwrap();
    for line in ["rpc_nodes_answering 1", "validators 1", "quorum_signers_serving 1"] {
        eventually(line, || has(line)).await;
    }
    let node_metrics = format!("http://{http}/api/v1/metrics/prometheus");
    eventually("the node", async || !get(node_metrics.clone()).await.is_empty()).await;
    let bond = format!("-c network.env {}", created["bond_arguments"].as_str().unwrap());
    let bonded = succeeds(program("nym-cli", folder, &bond).env("MNEMONIC", owner.mnemonic.to_string()));
    assert!(bonded.contains("node 6 is bonded") && bonded.contains("150.5 nym"), "{bonded}");
    for mut service in services {
        assert!(service.wait().unwrap().success());
    }

    // Without its credential the node neither makes another account nor runs, and no secret was stored.
    let again: Value = serde_json::from_str(&succeeds(&mut program("nym-node", folder, &node_init))).unwrap();
    assert_eq!(again["account"], other.address.to_string());
    assert_ne!(again["bond_arguments"], created["bond_arguments"], "the owner's nonce has advanced");
    let refused =
        program("nym-node", folder, "-c network.env run --folder nym-node --until-stdin-ends").output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("is a systemd credential"), "{refused:?}");
    assert!(!folder.join("nym-node/data/cosmos_mnemonic").exists());
    assert!(!fs::read_to_string(folder.join("nym-node/config/config.toml")).unwrap().contains("zebra"));
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_monitor_buys_one_ticketbook_and_only_within_its_limit() {
    let setup =
        Setup { signers: 1, nodes: Some(5), enforce_zk_nyms: true, no_monitors: false, warp: true, ..Setup::default() };
    let mut network = localnet::mixing(setup).await.unwrap();
    let described = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let chain = nyxd_client::QueryClient::from_network(&described).unwrap();
    let ecash = nyxd_client::QuorumContracts::of(&described, chain.clone()).unwrap().ecash;
    let today = async || chain.latest_block().await.unwrap().time / 86_400;
    let price = u64::try_from(ecash.default_deposit().await.unwrap().amount.u128()).unwrap();
    let (home, url) = (network.signers[0].home.clone(), network.signers[0].url().clone());
    let config = Config::load(&home.join("config/config.toml")).unwrap();
    let counted = async |name: &str| {
        let request = reqwest::Client::new().get(format!("{url}metrics")).bearer_auth("localnet");
        let metrics = request.send().await.unwrap().error_for_status().unwrap().text().await.unwrap();
        metrics.lines().any(|line| line.strip_prefix(name).is_some_and(|value| value != " 0"))
    };
    let doctor = || {
        let said = program("nym-api", &home, "doctor --folder .").output().unwrap().stdout;
        String::from_utf8(said).unwrap().lines().find(|line| line.contains(" tickets  ")).unwrap().to_owned()
    };
    for (limit, metric, deposit, diagnosis) in [
        (None, "nym_api_monitor_reports_total", None, "0 left, and purchases are off"),
        (Some(price - 1), "nym_api_monitor_purchase_failures_total", None, "0 nym of the daily limit"),
        (Some(3 * price), "nym_api_monitor_loops_returned_total", Some(0), "75 nym of 225 nym spent"),
    ] {
        let first_day = today().await;
        if let Some(limit) = limit {
            network.signers[0].stop().await;
            MonitorPurchases::with_daily_limit(limit).store(&config).unwrap();
            network.signers[0].start().await.unwrap();
        }
        // A monitor measures once in an epoch.
        let mut epochs = 0..30;
        while !counted(metric).await {
            assert!(epochs.next().is_some(), "{metric} stays 0");
            network.measured().await.unwrap();
            localnet::next_epoch(&network).await.unwrap();
        }
        assert_eq!(ecash.latest_deposit().await.unwrap().map(|deposit| deposit.id), deposit);
        let line = tokio::task::block_in_place(doctor);
        // The epochs may have led into another day, in which nothing is spent yet.
        let is_reset = today().await != first_day && line.contains(" 0 nym of 225 nym spent");
        assert!(line.contains(diagnosis) || is_reset, "{line}");
    }
    network.discard().await.unwrap();
}
