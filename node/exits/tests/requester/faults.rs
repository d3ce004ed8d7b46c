//! Servers, resolvers, clients and a mixnet that misbehave.

use std::io::ErrorKind;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use nym_exits::requester::{Resolver, Settings};
use nym_service_providers_common::socks5::{Failure, Segment, Socks5ResponseContent as Answer};
use parking_lot::Mutex;
use rand::seq::SliceRandom;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::rig::{Rig, bound, data, echo, mute, server, until};

fn hasty() -> Settings {
    Settings { keep_alive: Duration::from_millis(400), ..Settings::default() }
}

#[tokio::test]
async fn messages_out_of_order_twice_and_before_their_request_give_the_exact_bytes() {
    let rig = Rig::start(Settings::default());
    let (client, stranger) = (rig.client(), rig.client());
    let bytes: Vec<u8> = (0..50_000).map(|_| rand::random()).collect();
    let parts = (0..).zip(bytes.chunks(500)).map(|(sequence, part)| data(sequence, part, sequence == 99));
    let mut parts: Vec<_> = parts.clone().chain(parts).collect();
    parts.shuffle(&mut rand::thread_rng());
    for (index, part) in (0..).zip(parts) {
        if index == 50 {
            client.open(1, echo()).await;
        }
        stranger.send(1, data(index, b"who knows the number only", false)).await;
        client.send(1, part).await;
    }
    assert!(client.read_to_end().await.unwrap() == bytes);
    until(|| rig.counters.get("clients") == 0).await;
}

#[tokio::test]
async fn a_lost_message_resets_the_server_instead_of_leaving_a_hole() {
    let (rig, (socket, address)) = (Rig::start(hasty()), bound());
    let (client, listener) = (rig.client(), socket.listen(1).unwrap());
    client.open(1, address).await;
    let mut server = listener.accept().await.unwrap().0;
    client.send(1, data(2, b"c", true)).await;
    client.send(1, data(0, b"a", false)).await;
    assert_eq!(server.read_u8().await.unwrap(), b'a');
    assert_eq!(client.read_to_end().await, Err(Failure::Lost));
    assert_eq!(server.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_server_that_never_accepts_is_given_up() {
    let (rig, (socket, address)) =
        (Rig::start(Settings { connect_timeout: Duration::from_millis(300), ..Settings::default() }), bound());
    // With a full queue the system does not answer.
    let _full = (socket.listen(0).unwrap(), TcpStream::connect(address).await.unwrap());
    assert_eq!(rig.client().refusal(address).await, Failure::TimedOut);
    assert_eq!(rig.counters.dropped("server_silent"), 1);
}

#[tokio::test]
async fn a_server_that_never_answers_is_kept_only_while_its_client_is_there() {
    let rig = Rig::start(hasty());
    let client = rig.client();
    client.open(1, mute()).await;
    // Longer than it waits for a client.
    for sequence in 0..6 {
        assert_eq!(client.answer().await, Answer::Segment(1, data(sequence, b"", false)));
        client.send(1, data(sequence, b"", false)).await;
    }
    assert_eq!(client.read_to_end().await, Err(Failure::Silent));
    until(|| rig.counters.get("connections") == 0).await;
}

#[tokio::test]
async fn a_server_that_resets_does_not_seem_to_have_finished() {
    let client = Rig::start(Settings::default()).client();
    let resetting = server(|mut socket| async move {
        socket.read_u8().await.unwrap();
        socket.write_all(b"half of").await.unwrap();
        socket.set_zero_linger().unwrap();
    });
    client.open(1, resetting).await;
    client.send(1, data(0, b"?", false)).await;
    assert_eq!(client.read_to_end().await, Err(Failure::Reset));
}

#[tokio::test]
async fn refusals_have_their_reasons() {
    let (rig, (_closed, address)) = (Rig::start(Settings::default()), bound());
    let client = rig.client();
    assert_eq!(client.refusal(address).await, Failure::Refused);
    // The last two are names, which the system takes for 127.0.0.2.
    for target in ["169.254.169.254:80", "[::ffff:127.0.0.1]:80", "0.0.0.0:80", "2130706434:80", "127.2:80"] {
        assert_eq!(client.refusal(target).await, Failure::Forbidden, "{target}");
    }
    assert_eq!(rig.counters.dropped("local_destination"), 5);
    for target in ["", ":80", "no port", "localhost:65536", "nul\0:80"] {
        assert_eq!(client.refusal(target).await, Failure::Unreachable, "{target}");
    }
    client.connect(1, "10.0.0.1:80", false).await;
    assert_eq!(client.answer().await, Answer::ConnectionError(1, Failure::Forbidden.to_string()));
    assert_eq!(client.answer().await, Answer::Segment(1, data(0, b"", true)));
}

/// Gives each of its answers once.
#[derive(Debug)]
struct Fickle(Mutex<Vec<Vec<IpAddr>>>);

#[async_trait]
impl Resolver for Fickle {
    async fn resolve(&self, _: &str, _: tokio::sync::OwnedSemaphorePermit) -> Vec<IpAddr> {
        self.0.lock().remove(0)
    }
}

#[tokio::test]
async fn a_name_that_changes_its_address_leads_only_to_the_one_that_was_checked() {
    let (open, closed, unheard) = ([127, 0, 0, 1].into(), [127, 0, 0, 2].into(), "::1".parse().unwrap());
    let resolver = Arc::new(Fickle(Mutex::new(vec![vec![unheard, open], vec![closed], vec![closed, open]])));
    let client = Rig::start(Settings { resolver: resolver.clone(), ..Settings::default() }).client();
    let target = format!("fickle.invalid:{}", echo().port());
    client.open(1, &target).await;
    assert_eq!(client.refusal("hidden.Onion.:80").await, Failure::Unreachable);
    assert_eq!(resolver.0.lock().len(), 2, "an onion name is not looked up");
    assert_eq!(client.refusal(&target).await, Failure::Forbidden);
    client.open(2, &target).await;
}

#[tokio::test]
async fn malformed_requests_of_every_version_are_counted_and_harm_nobody() {
    let rig = Rig::start(Settings::default());
    let client = rig.client();
    let mut malformed = vec![vec![], vec![3], vec![3, 0], vec![3, 0, 9], vec![3, 2, 0], vec![3, 1, 4, 2, 0]];
    for head in [&[0][..], &[1], &[2], &[3, 1, 0], &[3, 1, 3], &[255, 1, 3]] {
        for (flag, whole) in [(0, 40), (1, 17), (2, 40), (3, 40), (0x80, 40), (0x81, 16), (0x82, 17)] {
            malformed.extend((0..whole).map(|len| [head, &[flag], &vec![0xff; len]].concat()));
        }
        // A target that is no text, and a return address of one byte.
        malformed.extend([&[1, 0xff][..], &[0, 1]].map(|tail| [head, &[0; 10], tail].concat()));
    }
    let count = malformed.len() as u64;
    for message in malformed {
        client.0.send(message).await;
    }
    client.open(1, echo()).await;
    assert_eq!(rig.counters.dropped("malformed"), count);
    client.connect(1, echo(), true).await;
    client.send(1, Segment::Window(u64::MAX)).await;
    client.send(1, data(u64::MAX, b"far ahead", false)).await;
    client.send(1, data(0, b"fine", true)).await;
    assert_eq!(client.read_to_end().await.unwrap(), b"fine");
    assert_eq!(rig.counters.dropped("duplicate_connection"), 1);
}
