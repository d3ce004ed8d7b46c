//! Gateways that are killed, or cannot write.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::Duration;

use nym_node::DropReason;
use test_support::process::Signal;

use super::{GATEWAY, Mixnet, Traffic, eventually, in_time};
use crate::client::{Client, Connection, Delivery};

/// Sends a message and waits for its ack, which has to be the next thing that comes.
async fn acknowledged(sender: &mut Connection, recipient: &Client, text: &[u8]) {
    let (id, packet) = sender.client.packet_for(recipient, text);
    sender.forward(packet).await;
    assert_eq!(in_time(sender.receive()).await, Delivery::Ack(id));
}

#[tokio::test]
async fn acknowledged_messages_outlive_their_gateway_until_they_are_read() {
    let mut mixnet = Mixnet::start(3, 1).await;
    let register = || Client::register(&mixnet.directory.nodes);
    let (mut sender, away) = (register().await.connect().await, register().await);
    let not_reading = register().await.connect().await;
    acknowledged(&mut sender, &not_reading.client, b"in a socket").await;
    acknowledged(&mut sender, &away, b"in a mailbox").await;
    mixnet.nodes[GATEWAY].restart(Signal::SIGKILL).await;

    assert_eq!(in_time(not_reading.disconnect().connect().await.receive_message()).await, b"in a socket");
    let mut back = away.connect().await;
    assert_eq!(in_time(back.receive_message()).await, b"in a mailbox");
    back.settle().await;
    mixnet.nodes[GATEWAY].restart(Signal::SIGTERM).await;
    assert_eq!(back.disconnect().connect().await.settle().await, 0, "what was read has left the disk");
}

#[tokio::test]
async fn gateways_are_killed_under_traffic_and_every_message_arrives_once() {
    let mut mixnet = Mixnet::start(3, 2).await;
    let mut traffic = Traffic::between(&mixnet, [GATEWAY + 1, GATEWAY], Duration::from_millis(400)).await;
    for (sent, victim) in [(0, GATEWAY), (100, GATEWAY), (200, GATEWAY + 1)] {
        traffic.send(sent..sent + 50).await;
        traffic.receive(sent + 1).await;
        tokio::join!(traffic.send(sent + 50..sent + 100), mixnet.nodes[victim].restart(Signal::SIGKILL));
    }
    traffic.receive(300).await;
}

#[tokio::test]
async fn a_full_disk_withholds_acks_until_there_is_room() {
    let mut mixnet = Mixnet::start(3, 1).await;
    let nodes = mixnet.directory.nodes.clone();
    let (mut sender, away) = (Client::register(&nodes).await.connect().await, Client::register(&nodes).await);
    acknowledged(&mut sender, &away, b"before").await;
    sender.settle().await;
    for node in &mixnet.nodes {
        node.set_disk_full(true).await;
    }
    sender.forward(sender.client.packet_for(&away, b"meanwhile").1).await;
    eventually("a failed write", async || mixnet.dropped(GATEWAY, DropReason::NotStored).await > 0).await;
    in_time(mixnet.nodes[GATEWAY].logs("is the disk full?")).await;
    let refusal = Client::register_from(Ipv4Addr::LOCALHOST, &nodes).await.err().unwrap();
    assert!(refusal.contains("cannot store anything: try another"), "{refusal}");

    mixnet.nodes[GATEWAY].set_disk_full(false).await;
    in_time(mixnet.nodes[GATEWAY].logs("can write again")).await;
    // An ack of the message before would come first.
    acknowledged(&mut sender, &away, b"after").await;
    mixnet.nodes[GATEWAY].restart(Signal::SIGKILL).await;
    let (mut back, mut missing) = (away.connect().await, BTreeSet::from([b"before".to_vec(), b"after".to_vec()]));
    while !missing.is_empty() {
        missing.remove(&in_time(back.receive_message()).await);
    }
}
