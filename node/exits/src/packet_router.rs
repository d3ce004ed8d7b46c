//! The IP packet router (`docs/protocol/clients-and-exit.md` 4): it gives each client two addresses and carries its packets.
//!
//! This file decides who has a tunnel. Each tunnel is a task of its own, so that no client waits for another.

mod messages;
mod tunnel;

use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use messages::{Asked, Unread, Way};
use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::v8::request::IpPacketRequestData;
use nym_ip_packet_requests::v8::response::ControlResponse;
use nym_sdk::mixnet::{AnonymousSenderTag, ReconstructedMessage};
use parking_lot::Mutex;
use rand::seq::SliceRandom;
use tokio::sync::mpsc;
use tokio::task::{self, JoinSet};
use tokio::time::Instant;
use tunnel::Tunnel;

use crate::flows::{Limits, Outside};
use crate::kernel::ThroughKernel as _;
use crate::{Answers, Client, Counters, Link, Policy};

/// Messages that wait for a tunnel's task.
const MOST_WAITING: usize = 256;
/// A full router gives a newcomer the place of a client that has had no packet carried, or none for so long. Quiet
/// connections send keep-alives more often.
const DISPENSABLE: Duration = Duration::from_secs(60);

/// How a router works.
#[derive(Clone, Debug)]
pub struct Settings {
    /// A TUN device that takes the packets, instead of [`crate::flows`]. Forwarding, NAT and limits on flows are then the
    /// kernel's.
    pub tun: Option<String>,
    /// Tunnels at a time.
    pub most_clients: usize,
    /// A client that says nothing for so long loses its tunnel.
    pub idle_timeout: Duration,
    /// What clients may have.
    pub limits: Limits,
}

impl Default for Settings {
    fn default() -> Self {
        Self { tun: None, most_clients: 2048, idle_timeout: Duration::from_secs(300), limits: Limits::default() }
    }
}

/// Routes packets until the link ends.
///
/// # Errors
/// The TUN device cannot be used.
pub async fn serve(link: Link, policy: Policy, settings: Settings, counters: Counters) -> io::Result<()> {
    let Link { mut requests, answers } = link;
    let outside = Outside::new(settings.limits, counters.clone()).through(settings.tun.as_deref())?;
    let mut reading = std::pin::pin!(outside.clone().distribute());
    let mut router = Router::new(Arc::new(Shared { policy, settings, counters, outside }), answers);
    loop {
        tokio::select! {
            message = requests.next() => match message {
                Some(message) => router.receive(message).await,
                None => return Ok(()),
            },
            Some(ended) = router.tasks.join_next_with_id() => router.forget(ended.map_or_else(|panic| panic.id(), |(id, ())| id)),
            failed = &mut reading => return failed,
        }
        // Tunnels get their turn before a burst fills their queues.
        task::coop::consume_budget().await;
    }
}

/// What all tunnels use.
struct Shared {
    policy: Policy,
    settings: Settings,
    counters: Counters,
    outside: Outside,
}

struct Router {
    shared: Arc<Shared>,
    answers: Answers,
    clients: HashMap<AnonymousSenderTag, Connected>,
    tasks: JoinSet<()>,
    /// Whom each task works for, and the number of its addresses.
    leases: HashMap<task::Id, (AnonymousSenderTag, u16)>,
    /// In random order, so that an address does not tell how many came before. One that is given back goes to the end, so that
    /// late packets reach no stranger.
    free: VecDeque<u16>,
}

struct Connected {
    tunnel: mpsc::Sender<Asked>,
    since: Instant,
    last_packet: Arc<Mutex<Option<Instant>>>,
}

impl Router {
    fn new(shared: Arc<Shared>, answers: Answers) -> Self {
        let mut free: VecDeque<_> = (2..u16::MAX).collect();
        free.make_contiguous().shuffle(&mut rand::thread_rng());
        Self { shared, answers, clients: HashMap::new(), tasks: JoinSet::new(), leases: HashMap::new(), free }
    }

    async fn receive(&mut self, message: ReconstructedMessage) {
        let Some(tag) = message.sender_tag else { return self.shared.counters.drop("not_anonymous") };
        let asked = match Asked::read(&message.message) {
            Ok(asked) => asked,
            Err(Unread::Empty) => return,
            Err(Unread::Because(reason)) => return self.shared.counters.drop(reason),
            Err(Unread::Version(way, notice)) => {
                self.shared.counters.drop("unknown_version");
                return self.tell(tag, way, notice).await;
            }
        };
        if asked.connects() && self.client(tag).is_none() && self.connect(tag, &asked).is_none() {
            self.shared.counters.drop("too_many_clients");
        }
        let carries_packets = matches!(asked.request, IpPacketRequestData::Data(_));
        let Some(client) = self.client(tag) else {
            if carries_packets {
                self.shared.counters.drop("not_connected");
            }
            return self.tell(tag, asked.way, asked.answer(None)).await;
        };
        if client.tunnel.try_send(asked).is_err() {
            self.shared.counters.drop("overloaded");
        }
    }

    fn client(&self, tag: AnonymousSenderTag) -> Option<&Connected> {
        self.clients.get(&tag).filter(|client| !client.tunnel.is_closed())
    }

    fn connect(&mut self, tag: AnonymousSenderTag, asked: &Asked) -> Option<()> {
        self.clients.remove(&tag);
        if self.clients.len() >= self.shared.settings.most_clients {
            let idlest = self.clients.iter().min_by_key(|(_, client)| (*client.last_packet.lock(), client.since));
            let (&idlest, _) =
                idlest.filter(|(_, client)| client.last_packet.lock().is_none_or(|at| at.elapsed() >= DISPENSABLE))?;
            self.clients.remove(&idlest);
        }
        let number = self.free.pop_front()?;
        let (sender, requests) = mpsc::channel(MOST_WAITING);
        let tunnel =
            Tunnel::new(self.shared.clone(), self.answers.to(Client::Anonymous(tag)), addresses(number), asked);
        let last_packet = tunnel.last_packet.clone();
        self.leases.insert(self.tasks.spawn(tunnel.run(requests)).id(), (tag, number));
        self.clients.insert(tag, Connected { tunnel: sender, since: Instant::now(), last_packet });
        self.shared.counters.set("clients", self.clients.len());
        Some(())
    }

    fn forget(&mut self, task: task::Id) {
        let Some((tag, number)) = self.leases.remove(&task) else { return };
        self.free.push_back(number);
        // The client may have a new tunnel already.
        if self.client(tag).is_none() {
            self.clients.remove(&tag);
        }
        self.shared.counters.set("clients", self.clients.len());
    }

    /// Answers outside of any tunnel.
    async fn tell(&self, tag: AnonymousSenderTag, way: Way, answer: ControlResponse) {
        let lane = self.answers.to(Client::Anonymous(tag));
        if !(lane.has_room() && lane.send(way.write(0, answer.into()), Some(0)).await) {
            self.shared.counters.drop("unanswerable");
        }
    }
}

/// Number 1 is the router's own on a TUN device.
fn addresses(number: u16) -> IpPair {
    let [high, low] = number.to_be_bytes();
    IpPair::new(Ipv4Addr::new(10, 0, high, low), Ipv6Addr::new(0xfc00, 0, 0, 0, 0, 0, 0, number))
}
