//! The resolver at the device's far end, by UDP and TCP. Without a tunnel it fails at once.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use nym_netstack::dns::{Query, read_message, write_message};
use nym_netstack::packet::{Content, Packet, datagram};
use nym_netstack::{Settings, Stack, TcpStream};
use nym_wireguard::INNER_MTU;
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::{PEER, REDIRECTED_DNS_PORT, Tun};
use crate::way::Way;

/// Questions that are open, and connections.
const MOST_OPEN: usize = 512;
const MOST_CONNECTIONS: usize = 32;
/// For the next question of a connection.
const IDLE: Duration = Duration::from_secs(10);
/// The latest so many are kept.
const MAX_SEARCH_DOMAINS: usize = 256;

/// The search domains of the networks that this machine is or was in. They name the user's provider or employer.
///
/// A container that still asks the machine's former name server also still appends them, so its queries below them are refused.
/// Whoever asks the daemon by its address has settings without them, and means a name such as `www.university.example`.
#[derive(Clone, Default)]
pub(super) struct SearchDomains(Arc<Mutex<VecDeque<String>>>);

impl SearchDomains {
    pub(super) fn add(&self, domains: Vec<String>) {
        let mut suffixes = self.0.lock();
        for domain in domains {
            let suffix = format!(".{}", domain.trim_matches('.').to_ascii_lowercase());
            if !suffixes.contains(&suffix) {
                suffixes.push_front(suffix);
            }
        }
        suffixes.truncate(MAX_SEARCH_DOMAINS);
    }

    fn cover(&self, name: &str) -> bool {
        let name = name.to_ascii_lowercase();
        self.0.lock().iter().any(|suffix| name.ends_with(suffix))
    }
}

/// Answers the queries of one datagram or connection.
struct Answerer {
    way: watch::Receiver<Way>,
    /// `None` unless the queries were redirected.
    hidden: Option<SearchDomains>,
}

pub(super) struct Service {
    tun: Arc<Tun>,
    way: watch::Receiver<Way>,
    search_domains: SearchDomains,
    stack: Stack,
    start: Instant,
    open: JoinSet<()>,
}

impl Service {
    /// With the task that drives its connections.
    pub(super) fn new(
        tun: Arc<Tun>,
        way: watch::Receiver<Way>,
        search_domains: SearchDomains,
    ) -> (Self, impl Future<Output = io::Result<()>>) {
        let settings = Settings { mtu: INNER_MTU, connections: MOST_CONNECTIONS, ..Settings::default() };
        let (stack, start) = (Stack::new(PEER.0, PEER.1, settings, rand::random()), Instant::now());
        (
            Self { tun: tun.clone(), way, search_domains, stack: stack.clone(), start, open: JoinSet::new() },
            drive(tun, stack, start),
        )
    }

    pub(super) fn take(&mut self, packet: &Packet<'_>) {
        while self.open.try_join_next().is_some() {}
        let now = self.start.elapsed();
        let hidden = (packet.destination.port() == REDIRECTED_DNS_PORT).then(|| self.search_domains.clone());
        let answerer = Answerer { way: self.way.clone(), hidden };
        match packet.content {
            Content::Udp(message) if self.open.len() < MOST_OPEN => {
                let (tun, message, from, to) = (self.tun.clone(), message.to_vec(), packet.destination, packet.source);
                self.open.spawn(async move {
                    let Some(query) = Query::parse(&message) else { return };
                    tun.answer(datagram(from, to, &query.datagram(answerer.answer(&query, &message).await)));
                });
            }
            Content::Tcp { opens: true, .. } => {
                if let Ok(stream) = self.stack.tcp_accept(packet, now) {
                    self.open.spawn(converse(stream, answerer));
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

async fn converse(mut stream: TcpStream, answerer: Answerer) {
    while answer_next(&mut stream, &answerer).await.is_ok() {}
    let _gone = stream.shutdown().await;
}

async fn answer_next(stream: &mut TcpStream, answerer: &Answerer) -> io::Result<()> {
    let message = timeout(IDLE, read_message(stream)).await??;
    let query = Query::parse(&message).ok_or(ErrorKind::InvalidData)?;
    timeout(IDLE, write_message(stream, &answerer.answer(&query, &message).await)).await?
}

impl Answerer {
    async fn answer(&self, query: &Query, message: &[u8]) -> Vec<u8> {
        let name = query.labels().join(".");
        if nym_files::is_onion(&name) {
            return query.no_such_name();
        }
        let Way::Open(sockets) = self.way.borrow().clone() else { return query.failure() };
        if self.hidden.as_ref().is_some_and(|domains| domains.cover(&name)) && sockets.names.uses_tunnel() {
            return query.no_such_name();
        }
        sockets.names.answer(query, message).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_below_the_search_domains_of_every_network_so_far_are_covered() {
        let domains = SearchDomains::default();
        domains.add(vec!["Office.example.".to_owned(), ".".to_owned()]);
        domains.add(vec!["home.example".to_owned()]);
        for name in ["db.office.example", "web.example.com.OFFICE.example", "printer.home.example"] {
            assert!(domains.cover(name), "{name}");
        }
        for name in ["office.example", "www.backoffice.example", "office.example.com", "example.com", ""] {
            assert!(!domains.cover(name), "{name}");
        }
    }
}
