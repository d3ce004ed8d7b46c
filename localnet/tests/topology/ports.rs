//! The way of the exits' statements: from a policy to the nym-api, to gateways and to clients.

use std::time::Duration;

use localnet::{Process, Setup};
use nym_net::Route;
use nym_topology::{Follower, Ports, Service, Settings, Sources};
use serde_json::{Value, json};
use test_support::eventually_within;

use super::sources;

const TIMEOUT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_policy_reaches_clients_through_the_nym_api_and_through_gateways() {
    let setup = Setup { signers: 1, nodes: Some(5), processes: true, no_monitors: true, ..Setup::default() };
    let mut network = localnet::mixing(Setup { epoch: Some(Duration::from_secs(20)), ..setup }).await.unwrap();
    let node = network.nodes.remove(0);
    let (changed, command) = (node.identity(), node.command().unwrap().to_vec());
    let home = network.path("nodes").join(node.name());
    node.stop().await;
    std::fs::write(home.join("config/exit-policy.txt"), "ExitPolicy accept *:443\nExitPolicy accept *:53\n").unwrap();
    let arguments: Vec<_> = command[1..].iter().map(String::as_str).collect();
    let restarted = Process::start(command[0].as_ref(), &arguments, &home.join("nym-node.log")).unwrap();

    let (api, chain) = (network.signers[0].url().clone(), network.queries().config().rpc_url.clone());
    let gateway = format!("http://{}/api/", network.nodes[0].http_address()).parse().unwrap();
    for server in [&api, &gateway] {
        let sources: Sources = sources(&network, &[server], &[&chain]);
        let has_all = async || {
            let Ok(told) = Follower::new(sources.clone(), Settings::default(), &Route::direct())
                .unwrap()
                .with_stakes()
                .read()
                .await
            else {
                return false;
            };
            let exits = told.default_pool(Service::NetworkRequester);
            let is_right = |exit: &[u8; 32]| {
                let expected = if *exit == changed { "53,443" } else { "1-65535" };
                told.ports.of(exit).map(Ports::to_string).as_deref() == Some(expected)
            };
            exits.weights().filter(|(exit, _)| is_right(&exit.identity)).count() == 5
        };
        eventually_within(TIMEOUT, "a client to get the ports of all exits", has_all).await;
    }

    let profiles = reqwest::get(api.join("v1/nym-nodes/profiles").unwrap()).await.unwrap();
    let profiles: Value = profiles.json().await.unwrap();
    let nodes = profiles["nodes"].as_array().unwrap().iter().filter(|node| node["missing_ports"] != json!([]));
    let restricted = Vec::from_iter(nodes.map(|node| json!([node["exit_ports"], node["missing_ports"]])));
    assert_eq!(restricted, [json!(["53,443", [22, 80, 587, 993]])]);
    restarted.stop().await;
    network.discard().await.unwrap();
}
