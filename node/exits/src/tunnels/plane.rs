//! What the tasks of the port's thread share. One task reads the port; each peer and each relay has one that sends to the peer.
//! All do a bounded turn of work and yield, which makes them fair, and lets them use the same buffers.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use std::{io, mem};

use nym_netstack::Mask;
use nym_wireguard::peers::{Arrival, Fare, Line, Peers};
use nym_wireguard::port::{Inbox, Outbox, Port};
use nym_wireguard::tunnel::Scratch;
use nym_wireguard::{INNER_MTU, Refused};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::{JoinSet, yield_now};
use tokio::time::sleep;

use crate::flows::Outside;
use crate::requester::Resolver;
use crate::tunnels::link::Link;
use crate::tunnels::{Kind, MetadataConnection, PublicKey, Settings};
use crate::{Counters, Policy, ThroughKernel as _};

/// Datagrams that the port's reader takes in a turn. It stands for all peers, so it gets some more for each.
const TURN: usize = 128;
const TURN_PER_PEER: usize = 16;

pub(crate) struct Plane {
    pub(crate) table: Arc<Mutex<Table>>,
    pub(crate) port: Arc<Port>,
    pub(crate) outside: Outside,
    pub(crate) policy: Option<Policy>,
    pub(crate) resolver: Arc<dyn Resolver>,
    pub(crate) counters: Counters,
    pub(crate) metadata: mpsc::Sender<MetadataConnection>,
    /// Sockets towards exits: without a bound they would take the files that the node needs for mixing.
    pub(crate) relays: Arc<Semaphore>,
    pub(crate) most_relays: usize,
    /// Each peer's places at the resolver. They outlive its link, which it can have made anew for nothing.
    pub(crate) lookups: Mutex<HashMap<PublicKey, Arc<Semaphore>>>,
    pub(crate) mask: Mask,
    buffers: Mutex<(Inbox, Output)>,
}

/// What other threads change, too.
pub(crate) struct Table {
    pub(crate) peers: Peers<Link>,
    pub(crate) listed: HashSet<SocketAddr>,
    pub(crate) is_open_to_entry_peers: bool,
}

/// What goes out in a turn.
#[derive(Default)]
pub(crate) struct Output {
    /// The next one for a peer.
    pub(crate) packet: Vec<u8>,
    pub(crate) outbox: Outbox,
    bytes: usize,
}

impl Plane {
    pub(crate) fn new(settings: Settings, metadata: mpsc::Sender<MetadataConnection>) -> io::Result<Self> {
        let Settings { bind, secret, policy, limits, resolver, counters, tun } = settings;
        let mask = Mask::new(secret.as_bytes());
        let peers = Peers::new(secret).for_router();
        let table = Arc::new(Mutex::new(Table { peers, listed: HashSet::new(), is_open_to_entry_peers: false }));
        let outside = Outside::new(limits, counters.clone())
            .wide(INNER_MTU)
            .through(tun.as_deref().filter(|_| policy.is_some()))?;
        Ok(Self {
            table,
            port: Port::bind(bind)?,
            outside,
            policy,
            resolver,
            counters,
            metadata,
            relays: Arc::new(Semaphore::new(limits.most_datagram_flows)),
            most_relays: limits.most_datagram_flows,
            lookups: Mutex::default(),
            mask,
            buffers: Mutex::default(),
        })
    }

    /// Serves until `stopped` changes or closes, and then ends all tunnels.
    pub(crate) async fn serve(self: Arc<Self>, stopped: &mut watch::Receiver<()>) {
        let mut receiving = JoinSet::from_iter([self.clone().receive()]);
        let distributing = self.outside.clone().distribute();
        receiving.spawn(async {
            if let Err(error) = distributing.await {
                tracing::error!(%error, "cannot read from the VPN's TUN device");
            }
        });
        tokio::select! {
            _ = receiving.join_next() => {}
            () = self.tick() => {}
            _ = stopped.changed() => {}
        }
        self.table.lock().peers.hang_up();
    }

    /// Never returns.
    async fn receive(self: Arc<Self>) {
        let mut scratch = Scratch::default();
        loop {
            self.port.readable().await;
            let mut left = TURN + TURN_PER_PEER * self.table.lock().peers.tunnels();
            while left > 0
                && let taken @ 1.. = self.take_datagrams(&mut scratch)
            {
                left = left.saturating_sub(taken);
            }
            yield_now().await;
        }
    }

    fn take_datagrams(self: &Arc<Self>, scratch: &mut Scratch) -> usize {
        self.turn(|Table { peers, listed, is_open_to_entry_peers }, inbox, Output { outbox, .. }| {
            let (datagrams, now, mut count, mut bytes) = (self.port.receive(inbox), self.outside.now(), 0, 0);
            for (route, datagram) in datagrams {
                count += 1;
                let arrival =
                    peers.receive((route, datagram), now, scratch, |answer| outbox.push(&self.port, route, answer));
                let forwarded = arrival.map_err(Refused::name).and_then(|arrival| {
                    let Some(Arrival { packet, peer, link }) = arrival else { return Ok(()) };
                    bytes += datagram.len();
                    let is_exit = peer.kind == Kind::Exit || *is_open_to_entry_peers;
                    link.get_or_insert_with(|| Link::new(self, peer)).forward(&packet, listed, is_exit, outbox, now)
                });
                forwarded.unwrap_or_else(|reason| self.counters.drop(reason));
            }
            self.counters.add("bytes_from_clients", bytes);
            count
        })
    }

    /// Never returns.
    async fn tick(&self) {
        loop {
            self.turn(|Table { peers, .. }, _, output| {
                peers.tick(|route, message| output.outbox.push(&self.port, route, message));
                self.counters.set("tunnels", peers.tunnels());
            });
            self.lookups.lock().retain(|_, places| Arc::strong_count(places) > 1);
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Does some work, and sends what has come of it.
    pub(crate) fn turn<T>(&self, work: impl FnOnce(&mut Table, &mut Inbox, &mut Output) -> T) -> T {
        let (inbox, output) = &mut *self.buffers.lock();
        let result = work(&mut self.table.lock(), inbox, output);
        (0..output.outbox.flush()).for_each(|_| self.counters.drop("unsendable"));
        if output.bytes > 0 {
            self.counters.add("bytes_to_clients", mem::take(&mut output.bytes));
        }
        result
    }

    /// Sends the output's packet.
    pub(crate) fn send(&self, line: &mut Line<'_>, output: &mut Output, fare: Fare, now: Duration) {
        let sent = line.send(&mut output.packet, fare, now, |route, message| {
            output.bytes += message.len();
            output.outbox.push(&self.port, route, message);
        });
        sent.unwrap_or_else(|refused| self.counters.drop(refused.name()));
    }
}
