//! How messages travel between the client and its entry.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use rand::Rng;
use tokio::time::Instant;

use super::switch::Switch;
use crate::bridge::{Bytes, Datagrams};
use crate::port::{Inbox, Outbox, Port};
use crate::tunnel::Header;

/// Random datagrams before each initiation, and their lengths: AmneziaWG's `Jc`, `Jmin` and `Jmax` as upstream sets them.
const DECOYS: usize = 4;
const DECOY_LENGTHS: RangeInclusive<usize> = 40..=70;

/// A first hop that does not begin as WireGuard does.
#[derive(Debug)]
#[non_exhaustive]
pub enum Transport {
    /// UDP from this bound socket, with decoys before each handshake. Every WireGuard peer ignores them.
    Decoys(UdpSocket),
    /// QUIC to the entry's bridge.
    Bridge(Datagrams),
}

pub(super) enum Wire {
    Udp { port: Arc<Port>, entry: SocketAddr, has_decoys: bool, inbox: Box<Inbox>, outbox: Outbox },
    Bridge { datagrams: Datagrams, received: Vec<Bytes> },
}

impl Wire {
    pub(super) fn new(transport: Option<Transport>, mut entry: SocketAddr) -> io::Result<Self> {
        entry.set_ip(entry.ip().to_canonical());
        let (port, has_decoys) = match transport {
            None => (Port::towards(entry)?, false),
            Some(Transport::Decoys(socket)) => (Port::of(socket.into())?, true),
            Some(Transport::Bridge(datagrams)) => return Ok(Self::Bridge { datagrams, received: Vec::new() }),
        };
        Ok(Self::Udp { port, entry, has_decoys, inbox: Box::default(), outbox: Outbox::default() })
    }

    /// Hands the switch what has arrived, and sends what it has. Returns the time, and that of the next turn at the latest.
    pub(super) fn turn(&mut self, switch: &mut Switch, start: Instant) -> (Duration, Duration) {
        match self {
            Self::Udp { port, entry, has_decoys, inbox, outbox } => {
                let received = port.receive(inbox).filter(|(route, _)| route.remote == *entry);
                let times = exchange(switch, start, received.map(|(_, datagram)| datagram), |datagram| {
                    if *has_decoys && matches!(Header::parse(datagram), Some(Header::Initiation { .. })) {
                        (0..DECOYS).for_each(|_| outbox.push(port, (*entry).into(), &decoy(&mut rand::thread_rng())));
                    }
                    outbox.push(port, (*entry).into(), datagram);
                });
                outbox.flush();
                times
            }
            Self::Bridge { datagrams, received } => {
                datagrams.try_receive(received);
                let messages = received.iter().map(Bytes::as_ref);
                let times = exchange(switch, start, messages, |message| datagrams.send(message));
                received.clear();
                times
            }
        }
    }

    /// Returns when messages may have come. A bridge that has hung up is a silent entry.
    pub(super) async fn readable(&mut self) {
        match self {
            Self::Udp { port, .. } => port.readable().await,
            Self::Bridge { datagrams, received } => {
                if datagrams.receive(received).await.is_err() {
                    std::future::pending().await
                }
            }
        }
    }
}

fn exchange<'d>(
    switch: &mut Switch,
    start: Instant,
    received: impl Iterator<Item = &'d [u8]>,
    mut send: impl FnMut(&[u8]),
) -> (Duration, Duration) {
    let now = start.elapsed();
    received.for_each(|datagram| switch.receive(datagram, now, &mut send));
    let now = start.elapsed();
    (now, switch.transmit(now, &mut send))
}

fn decoy(rng: &mut impl Rng) -> Vec<u8> {
    loop {
        let mut decoy = vec![0; rng.gen_range(DECOY_LENGTHS)];
        rng.fill(decoy.as_mut_slice());
        // These would be types of messages.
        if !matches!(decoy[..], [1..=4, 0, 0, 0, ..]) {
            return decoy;
        }
    }
}
