//! Exits state their ports, and SOCKS clients choose by them. The nodes are real, and all have the same stake.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::sync::Arc;

use mixnet_rig::TestMixnet;
use nym_exits::{Counters, Exit, Policy};
use nym_io::net::TcpListener;
use nym_node::Node;
use nym_sdk::mixnet::{Socks5, Socks5MixnetClient};
use parking_lot::Mutex;
use test_support::simulate;
use tokio::io::AsyncWriteExt;
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata};

use crate::mixnet::{connect, echoes, is_reset, network_of, proxy};
use crate::rig::until;

/// The SOCKS code for a destination that the policy does not allow.
const FORBIDDEN: u8 = 2;
/// The exits follow three mixnodes and the client's gateway.
const FIRST_EXIT: usize = 4;

struct World {
    network: TestMixnet,
    counters: Vec<Counters>,
}

impl World {
    /// An exit in CH for each of these port ranges, which are open on the internet and on loopback.
    async fn start(ports: &[&str]) -> Self {
        let exit = |ports: &&str| {
            let rules = format!("ExitPolicy accept 127.0.0.0/8:{ports}, accept *:{ports}");
            Exit::network_requester(Policy::new(rules.parse().unwrap()))
        };
        let exits: Vec<Exit> = ports.iter().map(exit).collect();
        let counters = exits.iter().map(|exit| exit.counters.clone()).collect();
        let world = Self { network: network_of(exits.into_iter().map(|exit| ("CH", exit))).await, counters };
        world.publish(0..ports.len()).await;
        world
    }

    /// The nym-api serves the statements of these exits, and withholds the others.
    async fn publish(&self, exits: impl IntoIterator<Item = usize>) {
        let nodes = exits.into_iter().map(|exit| &self.network.nodes[FIRST_EXIT + exit]);
        self.network.directory.publish_ports(&Vec::from_iter(nodes.map(Node::http_address))).await;
    }

    /// A new client that has drawn one of these exits.
    async fn client_at(&self, exits: std::ops::Range<usize>) -> Socks5MixnetClient {
        loop {
            let client = proxy(&self.network, Socks5::new("any")).await.unwrap();
            let drawn = client.network_requester().gateway().to_bytes();
            if self.network.nodes[FIRST_EXIT..][exits.clone()].iter().any(|node| node.identity() == drawn) {
                return client;
            }
            client.disconnect().await;
        }
    }

    /// The connections that each exit has open.
    fn connections(&self) -> Vec<u64> {
        self.counters.iter().map(|counters| counters.get("connections")).collect()
    }
}

/// The messages of this thread's warnings.
#[derive(Clone, Default)]
pub struct Warnings(Arc<Mutex<Vec<String>>>);

impl Warnings {
    pub async fn containing(&self, text: &str) -> String {
        let find = || self.0.lock().iter().find(|warning| warning.contains(text)).cloned();
        until(|| find().is_some()).await;
        find().unwrap()
    }
}

impl tracing::Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() == Level::WARN
    }

    fn event(&self, event: &Event<'_>) {
        event.record(&mut |_: &Field, value: &dyn Debug| self.0.lock().push(format!("{value:?}")));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

/// On the simulated network, where any port is free.
pub async fn echo_at(port: u16) -> SocketAddr {
    let address = SocketAddr::from(([127, 0, 0, 1], port));
    let listener = TcpListener::bind(address).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            tokio::spawn(async move {
                let (mut reader, mut writer) = socket.split();
                tokio::io::copy(&mut reader, &mut writer).await?;
                writer.shutdown().await
            });
        }
    });
    address
}

#[test]
fn with_half_of_the_stake_at_port_443_only_all_connections_to_port_22_succeed() {
    simulate(1, async |_| {
        let world = World::start(&["443", "443", "*", "*"]).await;
        let ssh = echo_at(22).await;
        for number in 0..10 {
            let client = world.client_at(if number % 2 == 0 { 0..2 } else { 2..4 }).await;
            for _ in 0..10 {
                echoes(connect(&client, ssh).await.unwrap(), 10).await;
            }
            client.disconnect().await;
        }
    });
}

#[test]
fn only_the_missing_port_moves_and_it_stays_at_one_exit_until_that_dies() {
    simulate(1, async |_| {
        let mut world = World::start(&["443", "*", "*"]).await;
        let client = world.client_at(0..1).await;
        let (main, ssh) = (client.network_requester(), echo_at(22).await);
        let mut sockets = Vec::new();
        for server in [ssh, echo_at(443).await, echo_at(80).await].repeat(5) {
            sockets.push(connect(&client, server).await.unwrap());
        }
        let connections = world.connections();
        assert!(connections == [5, 10, 0] || connections == [5, 0, 10], "{connections:?}");

        world.network.nodes.remove(FIRST_EXIT + if connections[1] > 0 { 1 } else { 2 });
        is_reset(sockets.remove(0)).await;
        echoes(sockets.remove(0), 10).await;
        echoes(connect(&client, ssh).await.unwrap(), 10).await;
        assert_eq!(client.network_requester(), main);
    });
}

#[test]
fn a_website_gets_one_other_exit_and_no_more() {
    simulate(1, async |_| {
        let world = World::start(&["443", "22", "80"]).await;
        let client = world.client_at(0..1).await;
        let _open = connect(&client, echo_at(22).await).await.unwrap();
        assert_eq!(connect(&client, echo_at(80).await).await.unwrap_err(), FORBIDDEN);
        assert_eq!(world.connections(), [0, 1, 0]);
    });
}

#[test]
fn a_website_cannot_force_the_only_exit_of_a_port_and_the_user_can_name_it() {
    let warnings = Warnings::default();
    let _guard = tracing::subscriber::set_default(warnings.clone());
    simulate(1, async |_| {
        let world = World::start(&["443", "443", "443", "443-9999"]).await;
        let (client, odd) = (world.client_at(0..3).await, echo_at(9999).await);
        for _ in 0..5 {
            assert_eq!(connect(&client, odd).await.unwrap_err(), FORBIDDEN);
        }
        assert_eq!(connect(&client, echo_at(22).await).await.unwrap_err(), FORBIDDEN);
        warnings.containing("port 22, and no other usable exit does").await;
        let warning = warnings.containing("port 9999, and those that do hold only 25% of the exits' stake").await;

        let named = proxy(&world.network, Socks5::new(warning.split_once("--provider ").unwrap().1)).await.unwrap();
        let _open = connect(&named, odd).await.unwrap();
        assert_eq!(world.connections(), [0, 0, 0, 1]);
    });
}

#[test]
fn withheld_statements_lead_to_one_draw_and_no_search_for_an_exit_that_accepts() {
    simulate(1, async |_| {
        let world = World::start(&["443", "443", "443", "*"]).await;
        world.publish([0, 3]).await;
        let odd = echo_at(9999).await;
        // Exits 1 and 2 count as open. A client that draws one of them keeps it.
        let mut is_refused = false;
        for _ in 0..20 {
            let client = world.client_at(0..1).await;
            is_refused = connect(&client, odd).await.is_err();
            if is_refused {
                for _ in 0..20 {
                    assert_eq!(connect(&client, odd).await.unwrap_err(), FORBIDDEN);
                }
                break;
            }
        }
        assert!(is_refused);
    });
}

#[test]
fn dead_exits_do_not_make_up_the_third() {
    simulate(1, async |_| {
        let mut world = World::start(&["443", "443", "443", "*", "*"]).await;
        let client = world.client_at(0..3).await;
        let odd = echo_at(9999).await;
        let socket = connect(&client, odd).await.unwrap();
        world.network.nodes.remove(FIRST_EXIT + if world.connections()[3] > 0 { 3 } else { 4 });
        is_reset(socket).await;
        assert_eq!(connect(&client, odd).await.unwrap_err(), FORBIDDEN);
    });
}

#[test]
fn the_exit_decides_if_no_statement_has_the_port() {
    simulate(1, async |_| {
        let exit = Exit::network_requester(Policy::new("ExitPolicy accept 127.0.0.1:22".parse().unwrap()));
        let world = World { network: network_of([("CH", exit)]).await, counters: Vec::new() };
        world.publish([0]).await;
        echoes(connect(&world.client_at(0..1).await, echo_at(22).await).await.unwrap(), 10).await;
    });
}
