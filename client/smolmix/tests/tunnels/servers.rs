//! What tunnels lead to.

use std::net::{Ipv6Addr, SocketAddr};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

use crate::{counting, soon};

pub const V4: &str = "127.0.0.1:0";

/// Loopback in both versions, as far as the machine has them.
pub fn loopbacks() -> impl Iterator<Item = &'static str> {
    [V4, "[::1]:0"].into_iter().filter(|address| std::net::UdpSocket::bind(address).is_ok())
}

pub async fn tcp<F: Future<Output: Send> + Send + 'static>(
    at: &str,
    serve: impl Fn(TcpStream) -> F + Send + 'static,
) -> SocketAddr {
    let socket = socket2::Socket::from(std::net::TcpListener::bind(at).unwrap());
    socket.listen(2048).and_then(|()| socket.set_nonblocking(true)).unwrap();
    let listener = TcpListener::from_std(socket.into()).unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.unwrap();
            tokio::spawn(serve(stream));
        }
    });
    address
}

pub async fn echo(mut stream: TcpStream) {
    let (mut from, mut to) = stream.split();
    let _ = tokio::io::copy(&mut from, &mut to).await;
}

pub async fn endless(mut stream: TcpStream) {
    socket2::SockRef::from(&stream).set_send_buffer_size(1 << 16).unwrap();
    while stream.write_all(&[7; 16_384]).await.is_ok() {}
}

/// So many bytes come back exactly, and then the end.
pub async fn assert_echoes(stream: smolmix::TcpStream, len: usize) {
    let ((mut from, mut to), sent, mut back) = (tokio::io::split(stream), counting(len), Vec::new());
    let writing = async { to.write_all(&sent).await.and(to.shutdown().await) };
    soon(futures::future::try_join(writing, from.read_to_end(&mut back))).await.unwrap();
    assert!(back == sent, "{} bytes came back, of {len}", back.len());
}

pub async fn udp(at: &str, answer: fn(&[u8]) -> Vec<Vec<u8>>) -> SocketAddr {
    let socket = UdpSocket::bind(at).await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let mut buffer = [0; 2048];
        while let Ok((len, sender)) = socket.recv_from(&mut buffer).await {
            for answer in answer(&buffer[..len]) {
                socket.send_to(&answer, sender).await.unwrap();
            }
        }
    });
    address
}

/// A DNS server that goes by the first label. Most names are at 127.0.0.1.
pub async fn dns() -> SocketAddr {
    let address = tcp(V4, async |mut stream| {
        let mut question = vec![0; stream.read_u16().await.unwrap().into()];
        stream.read_exact(&mut question).await.unwrap();
        let answer = answer(&question, 0, &vec![record(ASKED, 1, &[192, 0, 2, 9]); 200]);
        stream.write_u16(answer.len().try_into().unwrap()).await.unwrap();
        stream.write_all(&answer).await.unwrap();
    });
    udp(&address.await.to_string(), answers).await
}

/// A pointer to the name in the question.
const ASKED: &[u8] = &[0xc0, 12];

fn answers(question: &[u8]) -> Vec<Vec<u8>> {
    let label = &question[13..][..question[12].into()];
    let (flags, records) = match (label, question[13..].iter().skip_while(|byte| **byte != 0).nth(2).unwrap()) {
        (b"none", _) => (3, vec![]),
        (b"broken", _) => (2, vec![]),
        (b"long", _) => (0x200, vec![]),
        (b"alias", _) => (0, vec![record(ASKED, 5, b"\x03SIX\0")]),
        (b"circle", _) => (0, vec![record(ASKED, 5, ASKED)]),
        (b"stray", _) => (0, vec![record(b"\x05other\0", 1, &[192, 0, 2, 66])]),
        (b"six", 1) => (0, vec![]),
        (_, 1) => (0, vec![record(ASKED, 1, &[127, 0, 0, 1])]),
        _ => (0, vec![record(ASKED, 28, &Ipv6Addr::LOCALHOST.octets())]),
    };
    let mut answers = Vec::new();
    if label == b"forged" {
        let lie = answer(question, 0, &[record(ASKED, 1, &[192, 0, 2, 66])]);
        answers.extend((0..lie.len()).map(|len| lie[..len].to_vec()));
        // Another number, another name, and a name that points to itself.
        for (place, byte) in [(0, !lie[0]), (13, b'x'), (question.len() + 1, question.len().try_into().unwrap())] {
            answers.push([&lie[..place], &[byte], &lie[place + 1..]].concat());
        }
    }
    answers.push(answer(question, flags, &records));
    answers
}

fn answer(question: &[u8], flags: u16, records: &[Vec<u8>]) -> Vec<u8> {
    let counts = [0, 1, 0, records.len().try_into().unwrap(), 0, 0, 0, 0];
    let asked = &question[12..][..question[12..].iter().position(|byte| *byte == 0).unwrap() + 5];
    [&question[..2], &(0x8180 | flags).to_be_bytes(), &counts, asked, &records.concat()].concat()
}

fn record(name: &[u8], kind: u8, data: &[u8]) -> Vec<u8> {
    [name, &[0, kind, 0, 1, 0, 0, 0, 60, 0, data.len().try_into().unwrap()], data].concat()
}
