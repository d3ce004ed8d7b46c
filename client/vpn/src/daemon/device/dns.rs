//! The resolver at the device's far end, by UDP and TCP. Without a tunnel it fails at once.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::dns::{Query, read_message, write_message};
use nym_netstack::packet::{Content, Packet, datagram};
use nym_netstack::{Settings, Stack, TcpStream};
use nym_wireguard::INNER_MTU;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{PEER, Tun};
use crate::way::Way;

/// Questions that are open, and connections.
const MOST_OPEN: usize = 512;
const MOST_CONNECTIONS: usize = 32;
/// For the next question of a connection.
const IDLE: Duration = Duration::from_secs(10);

pub(super) struct Service {
    tun: Arc<Tun>,
    way: watch::Receiver<Way>,
    stack: Stack,
    start: Instant,
    open: JoinSet<()>,
}

impl Service {
    /// With the task that drives its connections.
    pub(super) fn new(tun: Arc<Tun>, way: watch::Receiver<Way>) -> (Self, impl Future<Output = io::Result<()>>) {
        let settings = Settings { mtu: INNER_MTU, connections: MOST_CONNECTIONS, ..Settings::default() };
        let (stack, start) = (Stack::new(PEER.0, PEER.1, settings, rand::random()), Instant::now());
        (Self { tun: tun.clone(), way, stack: stack.clone(), start, open: JoinSet::new() }, drive(tun, stack, start))
    }

    pub(super) fn take(&mut self, packet: &Packet<'_>) {
        while self.open.try_join_next().is_some() {}
        let (way, now) = (self.way.clone(), self.start.elapsed());
        match packet.content {
            Content::Udp(message) if self.open.len() < MOST_OPEN => {
                let (tun, message, from, to) = (self.tun.clone(), message.to_vec(), packet.destination, packet.source);
                self.open.spawn(async move {
                    let Some(query) = Query::parse(&message) else { return };
                    tun.answer(datagram(from, to, &query.datagram(answer(&way, &query, &message).await)));
                });
            }
            Content::Tcp { opens: true, .. } => {
                if let Ok(stream) = self.stack.tcp_accept(packet, now) {
                    self.open.spawn(converse(stream, way));
                }
            }
            _ => self.stack.deliver(packet, now),
        }
    }
}

async fn drive(tun: Arc<Tun>, stack: Stack, start: Instant) -> io::Result<()> {
    loop {
        let now = start.elapsed();
        while let packet @ Some(_) = stack.transmit(now) {
            tun.answer(packet);
        }
        let pause = stack.next_deadline(now).map_or(Duration::MAX, |deadline| deadline.saturating_sub(now));
        tokio::select! {
            () = stack.changed() => {}
            () = sleep(pause) => {}
        }
    }
}

async fn converse(mut stream: TcpStream, way: watch::Receiver<Way>) {
    while answer_next(&mut stream, &way).await.is_ok() {}
    let _gone = stream.shutdown().await;
}

async fn answer_next(stream: &mut TcpStream, way: &watch::Receiver<Way>) -> io::Result<()> {
    let message = timeout(IDLE, read_message(stream)).await??;
    let query = Query::parse(&message).ok_or(ErrorKind::InvalidData)?;
    timeout(IDLE, write_message(stream, &answer(way, &query, &message).await)).await?
}

async fn answer(way: &watch::Receiver<Way>, query: &Query, message: &[u8]) -> Vec<u8> {
    let Way::Open(sockets) = way.borrow().clone() else { return query.failure() };
    sockets.names.answer(query, message).await
}
