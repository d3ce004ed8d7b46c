//! An exit that serves nobody, and an outage of most nodes.

use localnet::{Parameters, Process, Setup};
use nym_epochs::scores::{Hundredths, ScoresApi as _};

use super::{eventually, measuring};

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_exit_earns_less_and_dead_nodes_lose_their_roles_within_two_epochs() {
    let setup = Setup { signers: 1, nodes: Some(11), params: Parameters::Mainnet, processes: true, ..measuring() };
    let mut network = localnet::mixing(setup).await.unwrap();
    let set = network.mixnet.rewarded_set().await.unwrap();
    let closed = set.exit_gateways[0];
    let node = network.nodes.remove(network.place_of(closed).await.unwrap());
    let (command, home) = (node.command().unwrap().to_vec(), network.path("nodes").join(node.name()));
    node.stop().await;
    std::fs::write(home.join("config/exit-policy.txt"), "ExitPolicy reject *:*\n").unwrap();
    let arguments: Vec<_> = command[1..].iter().map(String::as_str).collect();
    let restarted = Process::start(command[0].as_ref(), &arguments, &home.join("nym-node.log")).unwrap();
    network.make_keys().await.unwrap();
    network.measured().await.unwrap();
    for node_id in 1..=11 {
        let explanation = network.signers[0].api().score(node_id).await.unwrap();
        let stress = explanation.monitors[0].observations[0].measurement.stress;
        assert_eq!(stress, (node_id == closed).then_some(Hundredths::ZERO), "{explanation}");
    }
    let log = std::fs::read_to_string(network.signers[0].log()).unwrap();
    assert!(!log.contains("most nodes fail this test"), "{log}");

    localnet::appoint_rewarders(&network, true).await.unwrap();
    restarted.stop().await;
    for node in network.nodes.drain(5..) {
        node.stop().await;
    }
    for _ in 0..2 {
        network.measured().await.unwrap();
        localnet::next_epoch(&network).await.unwrap();
    }
    eventually("five nodes give a route", async || {
        network.mixnet.rewarded_set().await.unwrap().by_role().filter(|(_, nodes)| nodes.len() == 1).count() == 5
    })
    .await;
    for node_id in network.mixnet.rewarded_set().await.unwrap().roles().into_keys() {
        assert!(network.place_of(node_id).await.is_ok(), "node {node_id} is dead");
    }
    network.discard().await.unwrap();
}
