//! Connections through a router, with servers and clients that misbehave.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use nym_exits::flows::Limits;
use nym_exits::packet_router::Settings;
use nym_netstack::Stack;
use nym_netstack::packet::datagram;
use socket2::SockRef;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::{sleep, timeout};

use crate::direct::{Client, LOOPBACK, Router};
use crate::servers::{self, V4, assert_echoes, echo, endless, loopbacks};
use crate::{counting, soon, until};

fn limited(limits: Limits) -> Router {
    Router::with(LOOPBACK, Settings { limits, ..Settings::default() })
}

/// Both ends of a connection.
async fn connection(stack: &Stack) -> (smolmix::TcpStream, TcpStream) {
    let listener = TcpListener::bind(V4).await.unwrap();
    (stack.tcp_connect(listener.local_addr().unwrap()).await.unwrap(), listener.accept().await.unwrap().0)
}

#[tokio::test]
async fn tcp_and_udp_pass_in_both_versions_of_ip() {
    let router = Router::new();
    let stack = router.sockets().await;
    let (socket, mut buffer) = (stack.udp_socket(7).unwrap(), [0; 1500]);
    assert_eq!(stack.udp_socket(7).unwrap_err().kind(), ErrorKind::AddrInUse);
    for at in loopbacks() {
        assert_echoes(stack.tcp_connect(servers::tcp(at, echo).await).await.unwrap(), 1 << 20).await;
        let server = servers::udp(at, |data| vec![data.to_vec()]).await;
        assert_eq!(socket.send_to(&buffer, server).await.unwrap_err().kind(), ErrorKind::InvalidInput);
        socket.send_to(&counting(1300), server).await.unwrap();
        assert_eq!(soon(socket.recv_from(&mut buffer)).await.unwrap(), (1300, server));
        assert_eq!(buffer[..1300], counting(1300));
    }
    until(|| router.counters.get("connections") == 0).await;
    stack.close("done");
    until(|| router.counters.get("datagram_flows") + router.counters.get("clients") == 0).await;
}

#[tokio::test]
async fn two_hundred_connections_at_once_lose_nothing() {
    let (stack, server) = (Router::new().sockets().await, servers::tcp(V4, echo).await);
    let streams = join_all((0..200).map(|_| stack.tcp_connect(server))).await;
    join_all(streams.into_iter().zip(3000..).map(|(stream, len)| assert_echoes(stream.unwrap(), len))).await;
}

#[tokio::test]
async fn messages_that_are_lost_or_out_of_order_change_no_byte() {
    let mut numbers = 0..;
    let stack = Router::new().client().await.sockets(move |messages| {
        messages.retain(|_| !matches!(numbers.next(), Some(10 | 30 | 70 | 120)));
        messages.reverse();
    });
    assert_echoes(stack.tcp_connect(servers::tcp(V4, echo).await).await.unwrap(), 200_000).await;
}

#[tokio::test]
async fn a_server_that_refuses_or_never_answers_is_an_error() {
    let stack = limited(Limits { connect_timeout: Duration::from_millis(100), ..Limits::default() }).sockets().await;
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(V4.parse().unwrap()).unwrap();
    let server = socket.local_addr().unwrap();
    assert_eq!(stack.tcp_connect(server).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    // With a full backlog the kernel says nothing at all.
    let _full = (socket.listen(0).unwrap(), TcpStream::connect(server).await.unwrap());
    assert_eq!(stack.tcp_connect(server).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn a_mute_server_holds_nothing_once_its_client_gives_up() {
    let router = Router::new();
    let (mut client, mut server) = connection(&router.sockets().await).await;
    client.shutdown().await.unwrap();
    assert_eq!(soon(server.read(&mut [0])).await.unwrap(), 0);
    assert_eq!(router.counters.get("connections"), 1);
    client.reset(Duration::ZERO);
    until(|| router.counters.get("connections") == 0).await;
}

#[tokio::test]
async fn a_reset_is_never_taken_for_an_end() {
    let stack = Router::new().sockets().await;
    let ((mut client, mut server), mut said) = (connection(&stack).await, Vec::new());
    server.write_all(b"half").await.unwrap();
    SockRef::from(&server).set_linger(Some(Duration::ZERO)).unwrap();
    drop(server);
    assert_eq!(soon(client.read_to_end(&mut said)).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(said, b"half");

    let (_client, mut server) = connection(&stack).await;
    stack.close("leaving in the middle");
    assert_eq!(soon(server.read_u8()).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn the_answer_of_a_server_that_refuses_an_upload_arrives() {
    let stack = Router::new().sockets().await;
    let ((mut client, mut server), mut said) = (connection(&stack).await, Vec::new());
    while timeout(Duration::from_millis(300), client.write_all(&[0; 4096])).await.is_ok() {}
    server.write_all(b"413").await.unwrap();
    drop(server);
    assert_eq!(soon(client.read_to_end(&mut said)).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(said, b"413");
}

#[tokio::test]
async fn a_slow_server_gets_all_that_was_acknowledged_to_a_client_that_is_gone() {
    let stack = Router::new().sockets().await;
    let upload = async |length: usize| {
        let ((mut client, mut server), sent, mut received) = (connection(&stack).await, counting(length), Vec::new());
        SockRef::from(&server).set_recv_buffer_size(1 << 16).unwrap();
        let sending = async {
            client.write_all(&sent).await.unwrap();
            client.shutdown().await.unwrap();
            client.acknowledged().await;
        };
        let reading = async {
            loop {
                sleep(Duration::from_millis(50)).await;
                (&mut server).take(8192).read_buf(&mut received).await.unwrap();
            }
        };
        tokio::select! {
            () = soon(sending) => {}
            () = reading => {}
        }
        // Linux answers so to a keep-alive, a minute after the program has closed its socket.
        client.reset(Duration::ZERO);
        (server, sent, received)
    };
    // How much is left in the exit depends on the length.
    let uploads = join_all((200_000..400_000).step_by(30_000).map(&upload)).await;
    tokio::time::pause();
    sleep(Duration::from_secs(300)).await;
    tokio::time::resume();
    for (mut server, sent, mut received) in uploads {
        soon(server.read_to_end(&mut received)).await.unwrap();
        assert!(received == sent, "{} of {} bytes arrived", received.len(), sent.len());
    }
}

#[tokio::test]
async fn a_server_that_sends_for_ever_is_read_as_fast_as_its_client_reads() {
    let router = Router::new();
    let stack = router.sockets().await;
    let (mut client, server) = connection(&stack).await;
    SockRef::from(&server).set_send_buffer_size(1 << 16).unwrap();
    let (other, mut written) = (servers::tcp(V4, echo).await, 0);
    for _ in 0..30 {
        written += std::iter::from_fn(|| server.try_write(&[7; 16_384]).ok()).sum::<usize>();
        assert_echoes(stack.tcp_connect(other).await.unwrap(), 10).await;
    }
    assert!(written < 700_000, "{written} bytes were taken for a client that reads none");
    let sending = tokio::spawn(endless(server));
    soon(client.read_exact(&mut vec![0; 1 << 20])).await.unwrap();
    drop(client);
    soon(sending).await.unwrap();
}

/// The first packets of so many connections.
fn openings(client: &Client, server: SocketAddr, count: u16) -> impl Iterator<Item = Vec<u8>> + use<> {
    let own = client.ips.ipv4;
    let stack = Stack::new(own, client.ips.ipv6, Default::default(), [0; 32]);
    let mut connecting = Box::pin(stack.tcp_connect(server));
    assert!(connecting.as_mut().now_or_never().is_none());
    let mut opening = stack.transmit(Duration::ZERO).unwrap();
    (1..=count).map(move |port| {
        let mut segment = smoltcp::wire::TcpPacket::new_unchecked(&mut opening[20..]);
        segment.set_src_port(port);
        segment.fill_checksum(&own.into(), &server.ip().into());
        opening.clone()
    })
}

#[tokio::test]
async fn a_client_that_opens_ten_thousand_connections_gets_its_share() {
    let router = limited(Limits { most_connections: 32, most_connections_per_client: 32, ..Limits::default() });
    let (mut greedy, server) = (router.client().await, servers::tcp(V4, echo).await);
    greedy.send(openings(&greedy, server, 10_000)).await;
    until(|| router.counters.dropped("too_many_flows") == 10_000 - 32).await;
    assert_eq!(router.counters.get("connections"), 32);
    assert!(router.direct.backlog() <= 128, "answers pile up for a client that takes none");
    assert_echoes(router.sockets().await.tcp_connect(server).await.unwrap(), 1000).await;
    assert_eq!(router.counters.dropped("displaced"), 1);
}

#[tokio::test]
async fn a_scan_is_slowed_down_and_holds_few_sockets() {
    let router = limited(Limits { new_flows_per_second: 2, most_datagram_flows_per_client: 3, ..Limits::default() });
    let (mut client, server) = (router.client().await, servers::udp(V4, |_| Vec::new()).await);
    let own = client.ips.ipv4;
    client.send((1..=1000).map(|port| datagram((own, port).into(), server, b"").unwrap())).await;
    until(|| router.counters.dropped("flows_too_fast") > 900 && router.counters.get("datagram_flows") == 3).await;
}

/// Each has a connection that has carried a buffer of bytes each way, to a server that sends for ever, and a flow of datagrams. Clients and servers
/// are in the same process, and are counted too.
#[tokio::test]
#[ignore = "measures the whole process: scripts/test --all"]
#[allow(clippy::print_stdout, reason = "a measurement")]
async fn a_thousand_tunnels_need_less_than_400_mb() {
    let (router, names) = (Router::new(), servers::dns().await);
    let server = servers::tcp(V4, async |mut stream| {
        stream.read_exact(&mut vec![0; 1 << 16]).await.unwrap();
        endless(stream).await;
    });
    let (server, resolver, mut held) =
        (server.await, smolmix::Resolver { servers: vec![names], timeout: crate::LONG }, Vec::new());
    for _ in 0..1000 {
        let stack = router.sockets().await;
        resolver.resolve(&stack, "example.org").await.unwrap();
        let mut stream = stack.tcp_connect(server).await.unwrap();
        stream.write_all(&vec![7; 1 << 16]).await.unwrap();
        stream.read_exact(&mut vec![0; 1 << 16]).await.unwrap();
        held.push(stream);
    }
    assert_eq!((router.counters.get("clients"), router.counters.get("connections")), (1000, 1000));
    let megabytes = test_support::process::peak_megabytes(std::process::id()).unwrap();
    println!("1000 tunnels, with their clients and servers: {megabytes:.0} MB");
    assert!(megabytes < 400.0);
}
