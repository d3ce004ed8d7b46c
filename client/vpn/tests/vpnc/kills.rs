//! Client, entry or exit is killed in every state: the tunnel comes back, and no ticket is paid twice.

use crate::vpnc::person::{server, tickets};
use crate::vpnc::tap::{Cut, Tap};
use crate::vpnc::{ENTRY, EXIT, give, paid, world};

/// At the entry: its handshake, the exit's, the exit's payment and receipt, its own two, WireGuard's handshake, and a tunnel that
/// stands.
const STATES: [Cut; 8] = [
    Cut::Message(2),
    Cut::Message(5),
    Cut::Message(11),
    Cut::Message(12),
    Cut::Message(15),
    Cut::Message(16),
    Cut::Datagrams,
    Cut::Nowhere,
];

#[tokio::test(flavor = "multi_thread")]
async fn whoever_is_killed_in_whichever_state_one_ticket_each_is_paid() {
    tokio::join!(kill_in_every_state(None), kill_in_every_state(Some(ENTRY)), kill_in_every_state(Some(EXIT)));
}

/// A gateway, or else the client.
async fn kill_in_every_state(victim: Option<usize>) {
    let mut configs = vec![paid("CH", None), paid("JP", None)];
    let (tap, at_exit) = (Tap::before(&mut configs[ENTRY]).await, Tap::before(&mut configs[EXIT]).await);
    let ((mut gateways, person), port) = (world(configs, None).await, server().await);
    give(&person, [50, 50]).await;
    for (state, left) in STATES.into_iter().zip((0..50).rev()) {
        tap.cut(state);
        at_exit.cut(Cut::Nowhere);
        let mut client = person.command("connect --foreground").spawn().unwrap();
        if state == Cut::Nowhere {
            person.gets_through(port).await;
        } else {
            tap.has_cut().await;
        }
        match state {
            Cut::Message(..=5) => assert_eq!(at_exit.connections_seen(), 0, "only the entry leads to the exit"),
            Cut::Message(_) => {
                assert!(person.types("account summary").await.to_string().contains(r#""unanswered":true"#))
            }
            _ => {}
        }
        match victim {
            Some(gateway) => gateways.restart(gateway).await,
            None => client.kill().await.unwrap(),
        }
        tap.cut(Cut::Nowhere);
        if victim.is_none() {
            person.connects().await;
        }
        let status = person.gets_through(port).await;
        assert_eq!((tickets(&status), person.left().await), ([1; 2], [left; 2]), "{victim:?} at {state:?}");
        for hop in [status.entry, status.exit] {
            assert_eq!(hop.unwrap().balance.unwrap().div_ceil(1_000_000), 500, "{victim:?} at {state:?}");
        }
        person.types("disconnect").await;
        std::fs::remove_file(person.home.path("sessions.json")).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_top_up_whose_receipt_is_lost_with_both_ends_counts_once() {
    let mut configs = vec![paid("CH", None), paid("JP", None)];
    let taps = [Tap::before(&mut configs[ENTRY]).await, Tap::before(&mut configs[EXIT]).await];
    let (mut gateways, person) = world(configs, None).await;
    give(&person, [50, 50]).await;
    for (gateway, left) in [(ENTRY, [48, 49]), (EXIT, [48, 48])] {
        taps[gateway].cut(Cut::Receipt);
        let mut client = person.command("tunnel export wg --tickets 2").spawn().unwrap();
        taps[gateway].has_cut().await;
        client.kill().await.unwrap();
        gateways.restart(gateway).await;
        taps[gateway].cut(Cut::Nowhere);
        assert_eq!(person.left().await, left);
    }
    let exported = person.types("tunnel export wg --tickets 2").await;
    assert_eq!(["entry", "exit"].map(|hop| exported[hop]["balance"].as_u64().unwrap().div_ceil(1_000_000)), [1000; 2]);
    assert_eq!(person.left().await, [48; 2]);
    for gateway in [ENTRY, EXIT] {
        let (file, described) = (exported["files"][gateway].as_str().unwrap(), &gateways.described[gateway]);
        let endpoint = format!("Endpoint = {}:{}", described.control.ip(), described.vpn.tunnel_port);
        assert!(std::fs::read_to_string(file).unwrap().contains(&endpoint));
    }
    // Two users of one key would take the tunnel from each other.
    assert_eq!(tickets(&person.connects().await), [1; 2]);
}
