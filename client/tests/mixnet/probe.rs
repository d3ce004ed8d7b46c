//! The client with which monitors count packets.

use std::net::SocketAddr;
use std::pin::pin;

use mixnet_rig::TestMixnet;
use nym_packets::{Frame, FrameVersion, KeyRotation};
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::probe::{Probe, Session};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::in_time;

const GATEWAY: usize = 3;

fn new_probe(network: &TestMixnet) -> Probe {
    Probe::new(NodeIdentity::from_bytes(&network.directory.nodes[GATEWAY].ed25519_identity_pubkey).unwrap(), None)
}

/// Connects, and returns when the gateway has got `count` packets for the probe at its mix port.
async fn listen<'p>(network: &TestMixnet, probe: &'p mut Probe, count: u64) -> Session<'p> {
    let (counters, listed) = (network.nodes[GATEWAY].counters(), &network.directory.nodes[GATEWAY]);
    let at = |port| SocketAddr::new(listed.ip_addresses[0], port);
    let route = [(at(listed.mix_port), listed.x25519_sphinx_pubkey)];
    let mut session = probe.listen(at(listed.entry.as_ref().unwrap().ws_port)).await.unwrap();
    let (acks, mut link) = (counters.sent() + count, TcpStream::connect(route[0].0).await.unwrap());
    for _ in 0..count {
        let packet = &session.packet(&route, &route).unwrap().packet;
        let frame = Frame { rotation: KeyRotation::Unknown, packet };
        link.write_all(&frame.to_bytes(FrameVersion::default()).unwrap()).await.unwrap();
    }
    test_support::until(|| counters.sent() >= acks).await;
    session
}

#[tokio::test]
async fn a_new_probe_receives_in_its_first_session() {
    let network = TestMixnet::start(1).await;
    let mut probe = new_probe(&network);
    assert!(in_time(listen(&network, &mut probe, 1).await.receive()).await);
}

/// On a busy runtime each poll takes a large part of a monitor's timeout. The packets that then arrive too late are in the way
/// of the next try.
#[tokio::test]
async fn late_packets_of_an_earlier_session_do_not_cost_a_poll_each() {
    const LATE: u64 = 50;
    let network = TestMixnet::start(1).await;
    let mut probe = new_probe(&network);
    drop(listen(&network, &mut probe, LATE).await);
    let mut session = listen(&network, &mut probe, 1).await;
    let (mut received, mut polls) = (pin!(session.receive()), 0);
    let counted = std::future::poll_fn(|context| {
        polls += 1;
        received.as_mut().poll(context)
    });
    assert!(in_time(counted).await);
    assert!(polls < LATE / 2, "{polls} polls");
}
