//! The exit's DNS service, by UDP and TCP, on its own resolver: no third party has to see a peer's questions.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::dns::{Query, read_message, write_message};
use nym_netstack::packet::{Content, Packet, datagram};
use nym_netstack::{Stack, TcpStream};
use nym_wireguard::RESOLVER;
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::Forwarded;
use crate::tunnels::PublicKey;
use crate::tunnels::plane::Plane;

/// Questions of one peer that are open, and of these the ones that occupy the resolver.
const MOST_OPEN: usize = 128;
const MOST_LOOKUPS: usize = 8;
const MOST_CONNECTIONS: usize = 4;
const PATIENCE: Duration = Duration::from_secs(30);
/// For the next question of a connection, and for the peer to take an answer.
const IDLE: Duration = Duration::from_secs(10);

pub(super) struct Names {
    open: JoinSet<()>,
    connections: JoinSet<()>,
    lookups: Lookups,
}

#[derive(Clone)]
struct Lookups {
    plane: Arc<Plane>,
    places: Arc<Semaphore>,
}

impl Names {
    pub(super) fn of(key: PublicKey, plane: &Arc<Plane>) -> Self {
        let places = plane.lookups.lock().entry(key).or_insert_with(|| Arc::new(Semaphore::new(MOST_LOOKUPS))).clone();
        Self { open: JoinSet::new(), connections: JoinSet::new(), lookups: Lookups { plane: plane.clone(), places } }
    }

    pub(super) fn take(&mut self, packet: &Packet<'_>, stack: &Stack, now: Duration) -> Forwarded {
        match packet.content {
            Content::Udp(question) => self.ask(question, packet.source, stack),
            Content::Tcp { opens: true, .. } => self.accept(packet, stack, now),
            _ => {
                stack.deliver(packet, now);
                Ok(())
            }
        }
    }

    fn ask(&mut self, question: &[u8], asker: SocketAddr, stack: &Stack) -> Forwarded {
        let query = Query::parse(question).ok_or("malformed_question")?;
        check_room(&mut self.open, MOST_OPEN)?;
        let (lookups, stack) = (self.lookups.clone(), stack.clone());
        self.open.spawn(async move {
            let answer = query.datagram(lookups.answer(&query).await);
            if let Some(packet) = datagram(RESOLVER, asker, &answer) {
                stack.send_packet(packet).await;
            }
        });
        Ok(())
    }

    fn accept(&mut self, opening: &Packet<'_>, stack: &Stack, now: Duration) -> Forwarded {
        check_room(&mut self.connections, MOST_CONNECTIONS)?;
        let mut stream = match stack.tcp_accept(opening, now) {
            Ok(stream) => stream,
            // Its answer is repeated anyway.
            Err(error) if error.kind() == ErrorKind::AddrInUse => return Ok(()),
            Err(_) => return Err("too_many_questions"),
        };
        let lookups = self.lookups.clone();
        self.connections.spawn(async move {
            while lookups.answer_next(&mut stream).await.is_ok() {}
            if stream.shutdown().await.is_ok() {
                let _ = timeout(IDLE, stream.closed()).await;
            }
            stream.reset(lookups.plane.outside.now());
        });
        Ok(())
    }
}

impl Lookups {
    async fn answer_next(&self, stream: &mut TcpStream) -> io::Result<()> {
        let question = timeout(IDLE, read_message(stream)).await??;
        let answer = self.answer(&Query::parse(&question).ok_or(ErrorKind::InvalidData)?).await;
        timeout(IDLE, write_message(stream, &answer)).await?
    }

    async fn answer(&self, query: &Query) -> Vec<u8> {
        timeout(PATIENCE, self.look_up(query)).await.ok().flatten().unwrap_or_else(|| {
            self.plane.counters.drop("resolver_silent");
            query.failure()
        })
    }

    /// Addresses come from the system, as for the exit's other clients. It gives no signatures, and does not say why it finds none.
    async fn look_up(&self, query: &Query) -> Option<Vec<u8>> {
        let Plane { resolver, policy, .. } = &*self.plane;
        let may_reveal = |address: IpAddr| policy.as_ref().is_some_and(|policy| policy.may_reveal(address));
        if let Some(host) = query.host().filter(|_| !query.wants_signatures()) {
            let mut addresses = resolver.resolve_in_turn(host, self.places.clone()).await;
            if !addresses.is_empty() {
                addresses.retain(|address| may_reveal(*address));
                return Some(query.clone().answer(&addresses));
            }
        }
        let forwarded = match query.forwarded(rand::random(), may_reveal) {
            Ok(forwarded) => forwarded,
            Err(answer) => return Some(answer),
        };
        let _place = self.places.acquire().await;
        match resolver.forward(&forwarded).await {
            Ok(response) => Some(query.relay(&response, may_reveal)),
            Err(error) => (error.kind() == ErrorKind::Unsupported).then(|| query.clone().answer(&[])),
        }
    }
}

fn check_room(tasks: &mut JoinSet<()>, most: usize) -> Forwarded {
    while tasks.try_join_next().is_some() {}
    if tasks.len() < most { Ok(()) } else { Err("too_many_questions") }
}
