//! The simulated sockets are compared with the kernel's.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::io::ErrorKind;
use std::time::Duration;

use nym_io::net::{TcpListener, TcpStream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{Fault, simulate};
use crate::in_time;

async fn pair() -> (TcpStream, TcpStream, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    assert_eq!(TcpListener::bind(address).await.unwrap_err().kind(), ErrorKind::AddrInUse);
    (TcpStream::connect(address).await.unwrap(), listener.accept().await.unwrap().0, address.port())
}

async fn sockets_behave_as_usual() {
    let (mut client, mut server, _) = pair().await;
    let (sent, mut received, mut first) = ((0..=250).cycle().take(1 << 20).collect::<Vec<u8>>(), Vec::new(), [9]);
    let writing = async { client.write_all(&sent).await.and(client.shutdown().await) };
    let reading = async { server.peek(&mut first).await.and(server.read_to_end(&mut received).await) };
    tokio::try_join!(writing, reading).unwrap();
    assert!(received == sent && first == [0]);
    server.write_all(b"!").await.unwrap();
    assert_eq!(client.read_u8().await.unwrap(), b'!');
    drop(client);
    let error = loop {
        if let Err(error) = server.write_all(b"?").await {
            break error;
        }
    };
    assert_eq!(error.kind(), ErrorKind::BrokenPipe);

    let (client, mut server, _) = pair().await;
    client.set_reset_on_drop(true).unwrap();
    drop(client);
    assert_eq!(server.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);

    let (client, mut server, port) = pair().await;
    server.write_all(b"unread").await.unwrap();
    client.peek(&mut [0]).await.unwrap();
    drop(client);
    assert_eq!(server.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    assert_eq!(TcpStream::connect(("127.0.0.1", port)).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn the_kernels_sockets_behave_as_usual() {
    in_time(sockets_behave_as_usual()).await;
}

#[test]
fn simulated_sockets_behave_as_usual() {
    simulate(1, async |_| in_time(sockets_behave_as_usual()).await);
}

#[test]
fn a_partition_delays_data_and_a_blackhole_loses_it() {
    simulate(1, async |network| {
        let (mut client, mut server, port) = pair().await;
        network.partition(port, Duration::from_secs(100));
        client.write_all(b"1").await.unwrap();
        assert_eq!((server.read_u8().await.unwrap(), network.elapsed().as_secs()), (b'1', 100));
        network.break_connections(port, Fault::Blackhole);
        client.write_all(b"2").await.unwrap();
        tokio::select! {
            _ = server.read_u8() => panic!("the server has noticed something"),
            read = client.read_u8() => assert_eq!(read.unwrap_err().kind(), ErrorKind::TimedOut),
        }
    });
}

#[test]
fn datagrams_are_reordered_and_some_are_lost() {
    simulate(1, async |network| {
        let bind = || nym_io::runtime::simulator().unwrap().bind_udp(([127, 0, 0, 1], 0).into()).unwrap();
        let (sender, receiver) = (bind(), bind());
        (0..1000_u16).for_each(|number| sender.send_to(&number.to_be_bytes(), receiver.local_addr()));
        network.partition(receiver.local_addr().port(), Duration::from_secs(1));
        sender.send_to(b"in the partition", receiver.local_addr());
        tokio::time::sleep(Duration::from_secs(2)).await;
        let arrived: Vec<_> = std::iter::from_fn(|| receiver.try_receive()).collect();
        assert!((950..1000).contains(&arrived.len()) && !arrived.is_sorted());
        assert!(arrived.iter().all(|(from, datagram)| *from == sender.local_addr() && datagram.len() == 2));
    });
}
