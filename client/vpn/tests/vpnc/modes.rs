//! QUIC, the mixnet and the choice of exits, behind the proxy.

use mixnet_rig::vpn::{gateway, with_bridge};
use nym_ecash::{EcashDay, TicketType};
use nym_exits::Exit;
use nym_ticketbooks::Store;
use nym_vpnc::TICKETS;

use crate::vpnc::person::{curl, download, server, soon};
use crate::vpnc::{MINT, paid, world};

#[tokio::test(flavor = "multi_thread")]
async fn mixnet_mode_pays_its_entry_once_and_says_when_it_cannot() {
    let mut configs = [paid("CH", None), paid("JP", None)];
    configs[0].tickets.as_mut().unwrap().enforce_zk_nyms = true;
    configs[1].exits = vec![Exit::ip_packet_router(configs[1].vpn.as_ref().unwrap().policy.clone().unwrap())];
    let ((_gateways, person), port) = (world(configs.into(), None).await, server().await);
    person.types("tunnel set --two-hop off --message-sending-delay 5").await;
    assert_eq!(person.types("gateway list mixnet-exit").await.as_array().unwrap().len(), 1);
    person.fails("connect --wait", 10, "no ticket for the mixnet").await;

    let (store, (bundle, revision)) =
        (Store::open(&person.home.path(TICKETS)).await.unwrap(), MINT.bundle(TicketType::V1MixnetEntry));
    store
        .import_bundle(&bundle, revision, 0..9, EcashDay::containing(nyxd_client::machine_time()).unwrap())
        .await
        .unwrap();
    store.close().await;
    for change in ["tunnel get", "reconnect", "tunnel set --average-packet-delay 1", "disconnect"] {
        person.types(change).await;
        let page = soon(curl(&person.connects().await, "socks5h", &format!("127.0.0.1:{port}/page")).output()).await;
        assert!(page.unwrap().stdout.starts_with(b"GET /page"), "after {change}");
    }
    assert_eq!(person.types("account summary").await["ticketbooks"][0]["tickets_left"], 8);
}

#[tokio::test(flavor = "multi_thread")]
async fn features_narrow_the_choice_and_dns_settings_reach_the_proxy() {
    let mut configs = ["CH", "JP"].map(|country| with_bridge(gateway(country), 0));
    configs.iter_mut().flat_map(|config| &mut config.vpn).for_each(|vpn| vpn.region = Some("Tokyo".to_owned()));
    let (_gateways, person) = world(configs.into(), None).await;
    let port = server().await;
    person.fails("gateway set --residential-exit on", 10, "in a residential network").await;
    person.fails("gateway set --exit-region Bern", 10, "in the region Bern").await;
    assert_eq!(person.types("gateway set --exit-region tokyo").await["exit_region"], "tokyo");
    person.fails("dns enable", 9, "dns set").await;
    person.fails("reconnect", 1, "nym-vpnc connect").await;

    person.types("tunnel set --ct on").await;
    let status = person.connects().await;
    assert_eq!(download(&status, port, 2_000_000).await.0, 2_000_000);
    // Without the list, the exit would find no name server to ask.
    std::fs::write(person.home.path("list"), "0.0.0.0 ads.example").unwrap();
    let before = person.types("ad-block get").await["domains"].as_u64().unwrap();
    assert_eq!(person.types("ad-block set enabled --list list").await["domains"], before + 1);
    let refused = soon(curl(&status, "http", "http://a.ads.example/").output()).await.unwrap();
    assert!(refused.stdout.ends_with(b"has no address\n"), "{refused:?}");

    let identity = &status.entry.unwrap().identity;
    let report = person.types(&format!("diagnostic run --skip-http --gateway {identity}")).await;
    for test in ["tcp", "websocket", "lp_handshake", "quic"] {
        assert_eq!(report["gateway"][test]["ok"], true, "{report}");
    }
}
