//! Mixnodes that are killed, restarted, or bad.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;

use nym_node::DropReason;
use test_support::process::Signal;
use test_support::{Interference, Relay};
use tokio::net::{TcpListener, TcpStream};

use super::{Mixnet, Traffic, eventually, in_time};
use crate::client::Client;

/// Each further wait is twice as long, and a message may need many attempts here.
const ACK_WAIT: Duration = Duration::from_millis(10);

#[tokio::test]
async fn messages_find_their_way_around_a_killed_mix() {
    let mut mixnet = Mixnet::start(6, 1).await;
    let mut traffic = Traffic::between(&mixnet, [6, 6], ACK_WAIT).await;
    traffic.send(0..20).await;
    traffic.receive(1).await;
    // Of the first layer, so that the gateway, which now is the node 5, has packets for it.
    mixnet.nodes.remove(0).kill().await;
    traffic.send(20..60).await;
    traffic.receive(60).await;
    eventually("a dropped packet", async || mixnet.dropped(5, DropReason::Unreachable).await > 0).await;
}

#[tokio::test]
async fn a_mix_that_is_restarted_in_good_order_loses_no_packet() {
    let mut mixnet = Mixnet::start(3, 1).await;
    // This client sends nothing twice.
    let mut connection = Client::register(&mixnet.directory.nodes).await.connect().await;
    connection.client.route[1].delay = Duration::from_millis(300);
    connection.send(b"delayed at the signal").await;
    let received = "nym_node_mixnet_ingress_forward_packets_received";
    eventually("the packet", async || mixnet.nodes[1].metric(received).await > 0).await;
    let port = connection.client.route[1].address.socket_addr();
    let restarted = std::cell::Cell::new(false);
    tokio::join!(
        async {
            mixnet.nodes[1].restart(Signal::SIGTERM).await;
            restarted.set(true);
        },
        async {
            eventually("the port to close", async || restarted.get() || TcpStream::connect(port).await.is_err()).await;
            connection.send(b"sent while the port is closed").await;
        }
    );
    for _ in 0..2 {
        in_time(connection.receive_message()).await;
    }
}

#[tokio::test]
async fn messages_arrive_although_a_node_of_each_layer_drops_everything() {
    with_a_bad_node_in_each_layer(Interference::Discard).await;
}

#[tokio::test]
async fn messages_arrive_once_although_a_node_of_each_layer_delays_everything() {
    with_a_bad_node_in_each_layer(Interference::Delay(Duration::from_millis(500))).await;
}

async fn with_a_bad_node_in_each_layer(interference: Interference) {
    let mut mixnet = Mixnet::start(12, 1).await;
    let mut relays = Vec::new();
    for node in &mut mixnet.directory.listed[..3] {
        let real = SocketAddr::new(node.basic.ip_addresses[0], node.basic.mix_port);
        let listener = TcpListener::bind((real.ip(), 0)).await.unwrap();
        let relay = Relay::start(listener, real, interference).unwrap();
        node.basic.mix_port = relay.address.port();
        relays.push(relay);
    }
    mixnet.directory.publish();
    let (mut traffic, mut sent) = (Traffic::between(&mixnet, [12, 12], ACK_WAIT).await, 0);
    // One more round after each has done its harm, in which late copies arrive.
    let mut is_last = false;
    while !is_last {
        is_last = relays.iter().all(|relay| relay.bytes().load(Ordering::SeqCst) > 0);
        traffic.send(sent..sent + 10).await;
        sent += 10;
        traffic.receive(sent).await;
    }
}
