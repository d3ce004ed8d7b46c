//! One ticketbook for every hop.

use nym_exits::Exit;

use crate::vpnc::person::{Person, curl, download, server, soon, tickets};
use crate::vpnc::tap::{Cut, Tap};
use crate::vpnc::{ENTRY, EXIT, give, paid, world};

const TICKET: u64 = 1_000_000;

#[tokio::test(flavor = "multi_thread")]
async fn one_ticketbook_pays_for_a_tunnel_a_legacy_registration_and_mixnet_mode() {
    let mut configs = vec![paid("CH", None), paid("JP", None)];
    configs[ENTRY].tickets.as_mut().unwrap().enforce_zk_nyms = true;
    configs[EXIT].exits = vec![Exit::ip_packet_router(configs[EXIT].vpn.as_ref().unwrap().policy.clone().unwrap())];
    let tap = Tap::before(&mut configs[ENTRY]).await;
    let ((_gateways, person), port) = (world(configs, None).await, server().await);
    give(&person, [0, 50]).await;
    person.connects().await;
    person.gets_through(port).await;
    end_sessions(&person).await;
    assert_eq!(person.left().await, [0, 48]);

    tap.cut(Cut::Port);
    person.types("tunnel set --legacy on").await;
    person.connects().await;
    person.gets_through(port).await;
    end_sessions(&person).await;
    assert_eq!(person.left().await, [0, 45]);

    std::fs::remove_dir_all(person.home.path("mixnet")).unwrap();
    person.types("tunnel set --two-hop off --message-sending-delay 5").await;
    let page = soon(curl(&person.connects().await, "socks5h", &format!("127.0.0.1:{port}/page")).output()).await;
    assert!(page.unwrap().stdout.starts_with(b"GET /page"));
    assert_eq!(person.left().await, [0, 44]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_ticket_pays_neither_hop_alone_and_both_are_topped_up_from_one_ticketbook() {
    let configs = vec![paid("CH", Some(TICKET)), paid("JP", Some(TICKET))];
    let ((_gateways, person), port) = (world(configs, Some(TICKET)).await, server().await);
    give(&person, [0, 1]).await;
    person.fails("connect --wait", 10, "no ticket for the entry").await;
    assert_eq!(person.left().await, [0, 1]);
    give(&person, [1, 50]).await;
    let status = person.connects().await;
    assert_eq!(person.left().await, [0, 50], "the entry's own type is spent first");
    assert_eq!(download(&status, port, 2 * TICKET).await.0, 2 * TICKET);
    person.sees(|status| tickets(status).iter().all(|paid| *paid >= 3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_is_offered_the_common_type_only_once_it_declares_that_it_takes_it() {
    let (gateways, person) = world(vec![paid("CH", None), paid("CH", None), paid("JP", None)], None).await;
    let features = gateways.network.directory.features();
    let declared = features.send_replace(Vec::new());
    let visit = async || {
        let entry = person.connects().await.entry.unwrap().identity;
        end_sessions(&person).await;
        entry
    };
    give(&person, [1, 50]).await;
    let first = visit().await;
    person.fails("connect --wait", 10, "not known to take v1-wireguard-exit").await;
    assert_eq!(person.left().await, [0, 49]);

    let others = declared.iter().filter(|gateway| bs58::encode(gateway.identity).into_string() != first);
    features.send_replace(others.cloned().collect());
    assert_ne!(visit().await, first);
    features.send_replace(declared);
    assert_eq!(visit().await, first);
    assert_eq!(person.left().await, [0, 45]);
}

/// The next tunnel has new keys, which cost tickets.
async fn end_sessions(person: &Person) {
    person.types("disconnect").await;
    std::fs::remove_file(person.home.path("sessions.json")).unwrap();
}
