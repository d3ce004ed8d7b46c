//! The client with which monitors count packets.

use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use mixnet_rig::TestMixnet;
use nym_packets::KeyRotation;
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::probe::Probe;

use crate::in_time;

/// On a busy runtime each poll takes a large part of a monitor's timeout. The packets that then arrive too late are in the way
/// of the next try.
#[tokio::test]
async fn late_packets_of_an_earlier_session_do_not_cost_a_poll_each() {
    const LATE: u64 = 50;
    let network = TestMixnet::start(1).await;
    let (gateway, listed) = (&network.nodes[3], &network.directory.nodes[3]);
    let at = |port| SocketAddr::new(listed.ip_addresses[0], port);
    let (route, websocket) =
        ([(at(listed.mix_port), listed.x25519_sphinx_pubkey)], at(listed.entry.as_ref().unwrap().ws_port));
    let mut probe = Probe::new(NodeIdentity::from_bytes(&listed.ed25519_identity_pubkey).unwrap(), None);
    let mut polls = 0;
    for count in [LATE, 1] {
        let mut session = probe.enter(websocket).await.unwrap();
        // The gateway sends each packet to itself, and then its ack.
        let delivered = gateway.counters().sent() + 2 * count;
        for _ in 0..count {
            let packet = session.packet(&route, &route).unwrap();
            assert!(session.send(packet, KeyRotation::Unknown).await);
        }
        in_time(async {
            while gateway.counters().sent() < delivered {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        })
        .await;
        if count == 1 {
            let mut received = pin!(session.receive());
            let counted = std::future::poll_fn(|context| {
                polls += 1;
                received.as_mut().poll(context)
            });
            assert!(in_time(counted).await);
        }
    }
    assert!(polls < LATE / 2, "{polls} polls");
}
