//! Tickets that run out, gateways that cheat, clocks that jump, ports that are blocked.

use std::time::Duration;

use mixnet_rig::vpn::{Mint, gateway, paid_gateway};
use nym_network::Network;
use nym_vpnc::{Account, State, Status, Vpn};
use tokio::net::UdpSocket;

use crate::vpnc::person::{Person, download, server, soon, tickets};
use crate::vpnc::proxies::socks;
use crate::vpnc::tap::{Cut, Tap};
use crate::vpnc::{ENTRY, EXIT, MINT, give, give_from, identity, paid, world};

const TICKET: u64 = 1_000_000;

#[tokio::test(flavor = "multi_thread")]
async fn each_gateway_is_topped_up_with_its_own_tickets_until_there_are_none() {
    // The entry is generous, so that a ticket for one balance at the other gateway would show.
    let configs = vec![paid("CH", Some(100 * TICKET)), paid("JP", Some(TICKET))];
    let ((_gateways, person), port) = (world(configs, Some(TICKET)).await, server().await);
    give(&person, [9, 0]).await;
    person.fails("connect --wait", 10, "no ticket for the exit").await;
    assert_eq!(person.types("status").await["state"], "disconnected");
    give(&person, [0, 3]).await;
    assert_eq!(person.left().await, [9, 3]);

    let status = person.connects().await;
    assert_eq!(status.exit.as_ref().unwrap().warning.as_ref().unwrap(), "tickets left for the exit: 2");
    let (bytes, curl) = download(&status, port, 4 * TICKET).await;
    assert!((2 * TICKET..3 * TICKET).contains(&bytes) && !curl.status.success(), "{bytes}: {curl:?}");
    person.sees(|status| matches!(status.state, State::Error { exit_code: 10, .. })).await;
    assert_eq!(person.left().await, [8, 0]);
    // The server is within reach of this machine.
    assert_eq!(download(&status, port, TICKET).await.0, 0);

    give(&person, [0, 1]).await;
    assert_eq!(tickets(&person.gets_through(port).await), [1, 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_gives_too_little_for_a_ticket_is_named_and_gets_no_second() {
    let stingy =
        [("JP", 1), ("US", 1), ("US", 250 * TICKET), ("US", 1)].map(|(country, bytes)| paid(country, Some(bytes)));
    let (gateways, person) = world([&[paid("CH", None)], &stingy[..], &[paid("SE", None)]].concat(), None).await;
    give(&person, [50, 50]).await;
    for _ in 0..2 {
        person.fails("connect --wait", 10, &format!("the exit {} withheld 499.9 MB", identity(&gateways, EXIT))).await;
        assert_eq!(person.left().await, [49, 49]);
    }
    person.types("gateway set --exit-country SE").await;
    assert!(person.connects().await.avoided.contains_key(&identity(&gateways, EXIT)));

    // Nor do many of them empty a book.
    person.types("gateway set --exit-country US").await;
    person.fails("connect --wait", 10, "gateway pardon").await;
    assert_eq!(person.left().await, [49, 46]);
    person.types("gateway set --exit-random").await;
    assert_eq!(person.connects().await.exit.unwrap().country.unwrap(), "SE");
    person.types("disconnect").await;
    person.types("gateway set --exit-country SE").await;
    person.types("gateway pardon").await;
    assert!(person.connects().await.avoided.is_empty());
    assert_eq!(person.left().await, [49, 46]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_count_from_a_backup_blames_no_gateway_but_is_corrected_only_once() {
    let configs = vec![gateway("CH"), paid("JP", Some(4 * TICKET))];
    let ((_gateways, person), port) = (world(configs, Some(4 * TICKET)).await, server().await);
    give(&person, [0, 50]).await;
    person.connects().await;
    person.types("disconnect").await;
    let use_and_restore = async || {
        let file = person.home.path("sessions.json");
        let backup = std::fs::read(&file).unwrap();
        assert_eq!(download(&person.connects().await, port, 450_000).await.0, 450_000);
        person.types("disconnect").await;
        std::fs::write(&file, backup).unwrap();
    };
    use_and_restore().await;
    assert!(person.connects().await.avoided.is_empty());
    person.types("disconnect").await;
    use_and_restore().await;
    person.fails("connect --wait", 10, "withheld").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_lacks_the_verification_key_costs_no_ticket_even_after_the_session_expires() {
    let mut configs = vec![gateway("CH"), paid("JP", None)];
    configs[EXIT].tickets.as_mut().unwrap().known_keys[0].epoch_id += 1;
    let (mut gateways, person) = world(configs, None).await;
    give(&person, [0, 50]).await;
    person.types("connect").await;
    person.sees(|status| status.avoided.values().any(|reason| reason.contains("stays reserved"))).await;
    person.types("disconnect").await;
    let file = person.home.path("sessions.json");
    let mut stored: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    stored["sessions"][0]["began"] = (nyxd_client::machine_time() - 2 * 86_400).into();
    std::fs::write(&file, stored.to_string()).unwrap();

    gateways.configs[EXIT].tickets = Some(MINT.tickets());
    gateways.restart(EXIT).await;
    assert_eq!(person.connects().await.exit.unwrap().balance.unwrap().div_ceil(1_000_000), 500);
    assert_eq!(person.left().await, [0, 49]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exit_that_takes_a_ticket_and_stays_silent_is_named_and_replaced() {
    let mut configs = vec![paid("CH", None), paid("JP", None), paid("US", None)];
    let tap = Tap::before(&mut configs[EXIT]).await;
    let (gateways, person) = world(configs, None).await;
    give(&person, [50, 50]).await;
    tap.cut(Cut::Datagrams);
    person.types("connect").await;
    tap.has_cut().await;
    // The one that is paid still comes first.
    person.types("gateway set --exit-random").await;
    let status = person.gets_through(server().await).await;
    assert!(
        status.avoided[&identity(&gateways, EXIT)].starts_with("took a ticket without providing service"),
        "{status}"
    );
    assert_eq!(person.left().await, [49, 48]);
}

#[tokio::test(flavor = "multi_thread")]
async fn datagrams_that_nobody_has_asked_for_empty_no_book() {
    let (_gateways, person) = world(vec![gateway("CH"), paid("JP", Some(TICKET))], Some(TICKET)).await;
    give(&person, [0, 50]).await;
    let status = flood(&person, |status| matches!(status.state, State::Error { .. })).await;
    assert!(status.to_string().contains("without application traffic"), "{status}");
    assert_eq!(person.left().await, [0, 45]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exit_that_gets_its_entry_barred_is_barred_with_it() {
    let mut configs = vec![paid("CH", Some(TICKET)), gateway("JP")];
    let tap = Tap::before(&mut configs[ENTRY]).await;
    let (gateways, person) = world(configs, Some(TICKET)).await;
    give(&person, [50, 0]).await;
    tap.cut(Cut::Downloads);
    let status = flood(&person, |status| status.avoided.contains_key(&identity(&gateways, ENTRY))).await;
    assert!(status.avoided[&identity(&gateways, EXIT)].starts_with("may have flooded"), "{status}");
}

#[test]
fn tunnels_that_are_broken_as_soon_as_they_stand_empty_no_book() {
    test_support::simulate_with_sqlite(1, async |_| {
        // The shared one has the system's date.
        let mint = Mint::default();
        // Each of them gets two exits.
        let entries = ["CH"; 3].map(gateway);
        let configs = (0..7).map(|_| paid_gateway("JP", mint.tickets(), None)).chain(entries).collect();
        let (mut gateways, person) = world(configs, None).await;
        give_from(&mint, &person, [0, 50]).await;
        let mut settings = person.home.settings().unwrap();
        settings.proxy.enabled = false;
        let network = Network::read_env_file(settings.env_file.as_ref().unwrap()).unwrap();
        let account = async || Account::open(person.home.clone().with_own_entries(), network.clone()).await.unwrap();
        let vpn = Vpn::start(account().await, settings).await.unwrap();
        let (mut changes, mut broken) = (vpn.status(), Vec::new());
        let status = loop {
            let is_settled = |status: &Status| match status.state {
                State::Connected { .. } => status.exit.as_ref().is_some_and(|exit| !broken.contains(&exit.identity)),
                _ => matches!(status.state, State::Error { .. }),
            };
            let status = soon(changes.wait_for(is_settled)).await.unwrap().clone();
            let Some(exit) = status.exit else { break status };
            gateways.kill((0..7).find(|number| identity(&gateways, *number) == exit.identity).unwrap());
            broken.push(exit.identity);
        };
        soon(vpn.disconnect()).await;
        let left: Vec<_> = account().await.wallet.ticketbooks().await.unwrap().iter().map(|book| book.left()).collect();
        assert_eq!((broken.len(), left), (5, vec![45]), "{status}");
    });
}

/// An application sends a datagram, and is answered without end: until the client is so.
async fn flood(person: &Person, is_so: impl Fn(&Status) -> bool) -> Status {
    let (_control, port) = socks(person.connects().await.proxy.unwrap(), 3, 0).await;
    let (near, far) = (UdpSocket::bind("127.0.0.1:0").await.unwrap(), UdpSocket::bind("127.0.0.1:0").await.unwrap());
    let question = [&[0, 0, 0, 1, 127, 0, 0, 1][..], &far.local_addr().unwrap().port().to_be_bytes(), b"?"].concat();
    near.send_to(&question, ("127.0.0.1", port)).await.unwrap();
    let (_, exit) = soon(far.recv_from(&mut [0; 1])).await.unwrap();
    let answers = async {
        // Few at a time: what a full socket loses would be held against the gateway.
        loop {
            far.send_to(&[0; 1200], exit).await.unwrap();
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::select! {
        status = answers => status,
        status = person.sees(is_so) => status,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_jumps_ends_no_tunnel_and_costs_no_ticket() {
    let ((_gateways, mut person), port) = (world(vec![paid("CH", None), paid("JP", None)], None).await, server().await);
    give(&person, [50, 50]).await;
    let clock = person.home.path("clock");
    let set = |offset: &str| nym_files::write_private(&clock, offset.as_bytes()).unwrap();
    set("+0");
    person.variables.extend([
        ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1".into()),
        ("FAKETIME_TIMESTAMP_FILE", clock.clone()),
        ("FAKETIME_NO_CACHE", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
    ]);
    let status = person.connects().await;
    for offset in ["-400d", "+400d"] {
        set(offset);
        assert_eq!(download(&status, port, 20_000).await.0, 20_000);
    }
    assert_eq!(person.left().await, [0; 2], "is faketime installed?");
    // WireGuard takes a handshake that is older than the last for a replay.
    for offset in ["+5h", "-5h", "+0"] {
        person.types("disconnect").await;
        set(offset);
        person.connects().await;
    }
    assert_eq!(person.left().await, [49; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_port_is_gone_around_through_the_mixnet_if_that_is_allowed() {
    let mut configs = vec![paid("CH", None), paid("JP", None)];
    let (tap, at_exit) = (Tap::before(&mut configs[ENTRY]).await, Tap::before(&mut configs[EXIT]).await);
    let ((_gateways, person), port) = (world(configs, None).await, server().await);
    give(&person, [50, 50]).await;
    tap.cut(Cut::Port);
    person.types("connect").await;
    person.sees(|status| status.avoided.values().any(|reason| reason.contains("--legacy on"))).await;
    person.types("tunnel set --legacy on").await;
    person.gets_through(port).await;
    let warning = |status: &nym_vpnc::Status| status.entry.clone().and_then(|entry| entry.warning).unwrap_or_default();
    person.sees(|status| warning(status).contains("pre-shared key")).await;
    assert_eq!(at_exit.connections_seen(), 0);
    // What was paid at one door counts at the other.
    for cut in [Cut::Nowhere, Cut::Port] {
        person.types("disconnect").await;
        tap.cut(cut);
        person.connects().await;
    }
    assert_eq!(person.left().await, [49, 48], "one has paid for the mixnet");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hop_that_lacks_version_2_is_paid_once_in_version_1() {
    let mut configs = vec![paid("CH", None), paid("JP", None)];
    let taps = [Tap::before(&mut configs[ENTRY]).await, Tap::before(&mut configs[EXIT]).await];
    let (_gateways, person) = world(configs, None).await;
    give(&person, [50, 50]).await;
    for (cuts, openers) in [
        ([Cut::Nowhere, Cut::Version2], [vec![95, 91], vec![95, 91]]),
        ([Cut::Version2, Cut::Nowhere], [vec![95, 91], vec![91]]),
        ([Cut::Nowhere, Cut::Nowhere], [vec![95], vec![95]]),
    ] {
        taps.iter().zip(cuts).for_each(|(tap, cut)| tap.cut(cut));
        person.connects().await;
        person.types("disconnect").await;
        assert_eq!(taps.each_ref().map(Tap::openers_seen), openers, "{cuts:?}");
        assert_eq!(person.left().await, [49, 49]);
    }
}
