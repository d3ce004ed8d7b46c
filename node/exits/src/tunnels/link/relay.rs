//! An entry's work: messages of WireGuard between a peer and a listed gateway, by a socket for that pair alone.
//!
//! The peer pays for what comes back, and anybody can write an exit's address on a datagram. So only that comes back which
//! names a session of the peer's.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::packet::write_datagram;
use nym_wireguard::peers::Fare;
use nym_wireguard::port::{Outbox, Port};
use nym_wireguard::tunnel::Header;
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::yield_now;
use tokio::time::interval;

use super::{Forwarded, Task};
use crate::tunnels::PublicKey;
use crate::tunnels::plane::Plane;

/// Of one peer. A further one takes the place of the one that it has not used for longest,
const MOST_RELAYS: usize = 4;
/// unless that was within this time: exits tell the peers of an entry apart by their ports.
const LEAST_IDLE: Duration = Duration::from_secs(2);
/// After this no session is left that an exit could use (WireGuard's paper, 6.1), and the relay ends.
const MOST_IDLE: Duration = Duration::from_secs(180);
/// Handshakes whose indices are remembered.
const MOST_SESSIONS: usize = 16;
/// Between two initiations from the exit's side, which name no session.
const INITIATION_PAUSE: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(super) struct Relays(BTreeMap<SocketAddr, Relay>);

pub(super) struct Relay {
    port: Arc<Port>,
    exit: SocketAddr,
    /// The peer's indices, the latest first, each with the port inside the tunnel that it came from.
    sessions: VecDeque<(u32, SocketAddr)>,
    used: Duration,
    next_initiation: Duration,
    _reader: Task,
    _place: OwnedSemaphorePermit,
}

impl Relays {
    pub(super) fn to(
        &mut self,
        exit: SocketAddr,
        plane: &Arc<Plane>,
        key: PublicKey,
    ) -> Result<&mut Relay, &'static str> {
        if !self.0.contains_key(&exit) {
            let now = plane.outside.now();
            // Half of all places are kept for those who have none.
            let most = if plane.relays.available_permits() * 2 > plane.most_relays { MOST_RELAYS } else { 1 };
            if self.0.len() >= most {
                let stalest = self.0.values().map(|relay| (relay.used, relay.exit)).min();
                self.0.remove(&stalest.filter(|(used, _)| now >= *used + LEAST_IDLE).ok_or("too_many_relays")?.1);
            }
            let _place = plane.relays.clone().try_acquire_owned().map_err(|_| "too_many_relays")?;
            let port = Port::towards(exit).map_err(|_| "unsendable")?;
            let _reader = Task::spawn(read(plane.clone(), key, exit, port.clone()));
            self.0.insert(
                exit,
                Relay { port, exit, sessions: VecDeque::new(), used: now, next_initiation: now, _reader, _place },
            );
        }
        Ok(self.0.get_mut(&exit).expect("it was there, or has just been put there"))
    }
}

impl Relay {
    pub(super) fn send(&mut self, from: SocketAddr, message: &[u8], outbox: &mut Outbox, now: Duration) -> Forwarded {
        if let Header::Initiation { sender } | Header::Response { sender, .. } =
            Header::parse(message).ok_or("not_wireguard")?
        {
            self.sessions.truncate(MOST_SESSIONS - 1);
            self.sessions.push_front((sender, from));
        }
        self.used = now;
        outbox.push(&self.port, self.exit.into(), message);
        Ok(())
    }

    fn addressee(&mut self, from: SocketAddr, message: &[u8], now: Duration) -> Option<SocketAddr> {
        let session = match Header::parse(message).filter(|_| from == self.exit)?.receiver() {
            Some(receiver) => self.sessions.iter().find(|(index, _)| *index == receiver),
            None if now < self.next_initiation => None,
            None => {
                self.next_initiation = now + INITIATION_PAUSE;
                self.sessions.front()
            }
        };
        Some(session?.1)
    }
}

async fn read(plane: Arc<Plane>, key: PublicKey, exit: SocketAddr, port: Arc<Port>) {
    let mut looks = interval(MOST_IDLE / 4);
    loop {
        tokio::select! {
            () = port.readable() => {}
            _ = looks.tick() => {}
        }
        plane.turn(|table, inbox, output| {
            let (messages, now) = (port.receive(inbox), plane.outside.now());
            let Some((mut line, link)) = table.peers.line(&key) else { return };
            let Some(relay) = link.relays.0.get_mut(&exit) else { return };
            if now > relay.used + MOST_IDLE {
                return drop(link.relays.0.remove(&exit));
            }
            for (route, message) in messages {
                match relay
                    .addressee(route.remote, message, now)
                    .and_then(|to| write_datagram(exit, to, message, &mut output.packet))
                {
                    Some(()) => plane.send(&mut line, output, Fare::Paid, now),
                    None => plane.counters.drop("unasked"),
                }
            }
        });
        yield_now().await;
    }
}
