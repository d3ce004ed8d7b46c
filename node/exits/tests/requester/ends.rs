//! A SOCKS client's entry is never its exit, and cannot choose that.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mixnet_rig::{TestMixnet, quiet};
use nym_exits::Exit;
use nym_io::net::{TcpListener, TcpStream};
use nym_sdk::Error;
use nym_sdk::mixnet::{MixnetClientBuilder, NodeIdentity, Socks5, Socks5MixnetClient};
use test_support::simulate;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::mixnet::{connect, echoes, network_of, proxy, say};
use crate::ports::{Warnings, echo_at};
use crate::rig::loopback;

/// The gateway that is no exit follows three mixnodes.
const GATEWAY: usize = 3;

async fn network(countries: &[&str]) -> TestMixnet {
    network_of(countries.iter().map(|country| (*country, Exit::network_requester(loopback())))).await
}

/// Every gateway is an exit.
async fn network_of_exits(countries: &[&str]) -> TestMixnet {
    let mut network = network(countries).await;
    network.nodes.remove(GATEWAY);
    network.directory.describe(&Vec::from_iter(network.nodes.iter().map(nym_node::Node::http_address))).await;
    network
}

/// Clones of `user` share their entries.
async fn start(network: &TestMixnet, user: &MixnetClientBuilder, exit: &str) -> Result<Socks5MixnetClient, Error> {
    let socks5 = Socks5 { bind_address: ([127, 0, 0, 1], 0).into(), ..Socks5::new(exit) };
    let builder = user.clone().network_details(network.details().into()).socks5_config(socks5);
    builder.build()?.connect_to_mixnet_via_socks5().await
}

async fn ends(network: &TestMixnet, user: &MixnetClientBuilder, exit: &str) -> [NodeIdentity; 2] {
    let client = start(network, user, exit).await.unwrap();
    let ends = [client.nym_address().gateway(), client.network_requester().gateway()];
    client.disconnect().await;
    ends
}

#[test]
fn no_entry_is_an_exit_in_forty_starts() {
    simulate(1, async |_| {
        let (network, user) = (network_of_exits(&["CH"; 5]).await, quiet());
        let (mut entries, mut exits) = (BTreeSet::new(), BTreeSet::new());
        for _ in 0..40 {
            let [entry, exit] = ends(&network, &quiet(), "any").await;
            assert_ne!(entry, exit);
            let [entry, exit] = ends(&network, &user, "any").await;
            entries.insert(entry.to_bytes());
            exits.insert(exit.to_bytes());
        }
        assert!(entries.len() == 1 && exits.len() > 1 && entries.is_disjoint(&exits), "{entries:?} {exits:?}");
    });
}

#[test]
fn the_only_exit_of_a_country_is_spared_and_an_entry_must_be_named() {
    simulate(1, async |_| {
        let countries = ["CH", "PL", "IS"];
        let network = network_of_exits(&countries).await;
        let country = |node: NodeIdentity| {
            countries[network.nodes[GATEWAY..].iter().position(|one| one.identity() == node.to_bytes()).unwrap()]
        };
        for _ in 0..10 {
            assert_eq!(country(ends(&network, &quiet(), "PL").await[1]), "PL");
        }
        let user = quiet();
        let [first, exit] = ends(&network, &user, "any").await;
        let refusal = start(&network, &user, country(first)).await.unwrap_err().to_string();
        let [second, named] = ends(&network, &user, refusal.split_once("--provider ").unwrap().1).await;
        assert!(named == first && second != first && second != exit);
    });
}

#[test]
fn an_exit_that_has_seen_the_address_comes_with_a_warning() {
    let warnings = Warnings::default();
    let _guard = tracing::subscriber::set_default(warnings.clone());
    simulate(1, async |_| {
        let (network, user) = (network(&["CH"]).await, quiet());
        let [entry, exit] =
            [GATEWAY, GATEWAY + 1].map(|place| bs58::encode(network.nodes[place].identity()).into_string());
        network.connect(user.clone().request_gateway(exit.clone())).await.unwrap().disconnect().await;
        assert_eq!(ends(&network, &user, "any").await.map(|gateway| gateway.to_string()), [entry, exit]);
        warnings.containing("the exit has recently seen your IP address").await;
    });
}

#[test]
fn an_entry_that_drops_answers_gets_no_other_exit() {
    simulate(1, async |_| {
        let (mut network, drops) = (network(&["CH"; 4]).await, Arc::new(AtomicBool::new(false)));
        let entry = network.directory.listed[GATEWAY].basic.entry.as_mut().unwrap();
        entry.ws_port = dropping_gateway(entry.ws_port, drops.clone()).await;
        network.directory.publish();
        let (client, server) = (proxy(&network, Socks5::new("any")).await.unwrap(), echo_at(80).await);
        let (exit, socket) = (client.network_requester(), connect(&client, server).await.unwrap());

        drops.store(true, Ordering::Relaxed);
        assert_eq!(connect(&client, server).await.unwrap_err(), 6, "it times out");
        assert_eq!(client.network_requester(), exit);
        drops.store(false, Ordering::Relaxed);
        drop(socket);
        echoes(connect(&client, server).await.unwrap(), 10).await;
        assert_eq!(client.network_requester(), exit);
    });
}

#[test]
fn three_silent_exits_end_the_draws_and_an_onion_name_needs_none() {
    simulate(1, async |_| {
        let mut network = network(&["CH"; 7]).await;
        network.nodes.truncate(GATEWAY + 1);
        let (client, server) = (proxy(&network, Socks5::new("any")).await.unwrap(), echo_at(80).await);
        let mut exits = BTreeSet::new();
        for _ in 0..7 {
            assert_eq!(connect(&client, server).await.unwrap_err(), 3, "no exit answers");
            exits.insert(client.network_requester().to_string());
        }
        assert!(exits.len() <= 3, "{exits:?}");
        assert_eq!(say::<12>(&client, &[&[5, 1, 0, 5, 1, 0, 3, 8], b"a.Onion.", &[0, 80]]).await.1[3], 4);
    });
}

/// Returns a port that leads to the gateway's. While it `drops`, of the deliveries only acks pass.
async fn dropping_gateway(gateway: u16, drops: Arc<AtomicBool>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut outside, _)) = listener.accept().await {
            let (mut inside, drops) = (TcpStream::connect(("127.0.0.1", gateway)).await.unwrap(), drops.clone());
            tokio::spawn(async move {
                let ((mut requests, client), (deliveries, mut gateway)) = (outside.split(), inside.split());
                tokio::try_join!(tokio::io::copy(&mut requests, &mut gateway), filter(deliveries, client, &drops))
            });
        }
    });
    port
}

/// Passes a server's side of a WebSocket on (RFC 6455 §5.2).
async fn filter(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    drops: &AtomicBool,
) -> std::io::Result<()> {
    const BINARY: u8 = 0x82;
    const LONG: u8 = 126;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(from.read_u8().await?);
    }
    to.write_all(&head).await?;
    loop {
        let mut frame = vec![from.read_u8().await?, from.read_u8().await?];
        let mut len = u16::from(frame[1]);
        if frame[1] == LONG {
            len = from.read_u16().await?;
            frame.extend(len.to_be_bytes());
        }
        (&mut from).take(len.into()).read_to_end(&mut frame).await?;
        if !(frame.starts_with(&[BINARY, LONG]) && drops.load(Ordering::Relaxed)) {
            to.write_all(&frame).await?;
        }
    }
}
