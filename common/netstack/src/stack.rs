//! All sockets of one end of a tunnel, and what their driver calls.

use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use std::{fmt, io, mem};

use parking_lot::Mutex;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;

use crate::connection::Connection;
use crate::opaque::parse_opaque;
use crate::packet::{Content, Packet};
use crate::schedule::Schedule;
use crate::sender::Allowance;
use crate::timer::Timers;
use crate::udp::Port;

/// Packets that wait for the driver. Segments of TCP are only made when it asks for them.
const MOST_QUEUED: usize = 64;
const EPHEMERAL_PORTS: RangeInclusive<u16> = 49152..=65535;
/// Those of a shared stack. Linux does not choose them by default.
const SHARED_PORTS: RangeInclusive<u16> = 61000..=65535;
/// Packets that wait for the other user of a shared stack; further ones are dropped.
const MOST_PASSED: usize = 2048;

/// Sizes and times of a stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Bytes of the longest packet that is sent, taken to be within 576 and 1500.
    pub mtu: u16,
    /// Bytes that a connection keeps for each direction, at least 1024.
    pub tcp_buffer: u16,
    /// After so much silence a connection asks whether its peer is there; at most a third of the timeout.
    pub keep_alive: Duration,
    /// A connection fails whose peer is silent for so long, also while it is opened; after 75 s at least while data waits.
    pub timeout: Duration,
    /// Connections at a time, with those that are being closed.
    pub connections: usize,
    /// Whether `flush` and `shutdown` wait until the peer has all. A program that may end after them needs that: no system sends
    /// the rest for it. One that stays saves a round trip each time.
    pub confirms: bool,
}

impl Default for Settings {
    fn default() -> Self {
        let (keep_alive, timeout) = (Duration::from_secs(10), Duration::from_secs(60));
        Self { mtu: 1420, tcp_buffer: u16::MAX, keep_alive, timeout, connections: 1024, confirms: false }
    }
}

/// One end of a tunnel. Clones are the same stack.
#[derive(Clone)]
pub struct Stack(pub(crate) Arc<Mutex<State>>);

/// This end of a connection and the other one.
pub(crate) type Ends = (SocketAddr, SocketAddr);

pub(crate) struct State {
    addresses: (Ipv4Addr, Ipv6Addr),
    pub(crate) settings: Settings,
    /// Only a wide stack has one.
    pub(crate) allowance: Option<Allowance>,
    pub(crate) rng: ChaCha20Rng,
    pub(crate) connections: BTreeMap<Ends, Connection>,
    pub(crate) schedule: Schedule,
    pub(crate) ports: BTreeMap<u16, Port>,
    pub(crate) timers: Timers,
    queued: VecDeque<Vec<u8>>,
    /// Whether the last packet was a queued one, so that neither those nor connections starve the others.
    queue_had_turn: bool,
    pub(crate) senders: Waiting,
    changed: bool,
    driver: Waiting,
    closed: Option<String>,
    /// Only a shared stack has them.
    passed: Option<(Vec<Vec<u8>>, Waiting)>,
}

/// Tasks that wait for the same thing.
#[derive(Default)]
pub(crate) struct Waiting(Vec<Waker>);

impl Stack {
    /// A stack with these addresses. Ports, sequence numbers and the numbers of questions follow from the random seed.
    pub fn new(ipv4: Ipv4Addr, ipv6: Ipv6Addr, mut settings: Settings, seed: [u8; 32]) -> Self {
        // They come from routers and from the options of programs.
        settings.mtu = settings.mtu.clamp(576, 1500);
        settings.tcp_buffer = settings.tcp_buffer.max(1024);
        settings.timeout = settings.timeout.clamp(Duration::from_secs(1), Duration::from_secs(86_400));
        settings.keep_alive = settings.keep_alive.clamp(Duration::from_millis(100), settings.timeout / 3);
        Self(Arc::new(Mutex::new(State {
            addresses: (ipv4, ipv6),
            settings,
            allowance: None,
            rng: ChaCha20Rng::from_seed(seed),
            connections: BTreeMap::new(),
            schedule: Schedule::default(),
            ports: BTreeMap::new(),
            timers: Timers::default(),
            queued: VecDeque::new(),
            queue_had_turn: false,
            senders: Waiting::default(),
            changed: false,
            driver: Waiting::default(),
            closed: None,
            passed: None,
        })))
    }

    /// For a carrier that is fast, and drops what is too much instead of setting the pace as a mixnet does: connections find
    /// the path's rate themselves, and have windows of megabytes.
    #[must_use]
    pub fn wide(self) -> Self {
        self.0.lock().allowance = Some(Allowance::default());
        self
    }

    /// Changes [`Settings::mtu`], also for open connections. Their segments never grow beyond what the peer asked for.
    pub fn set_mtu(&self, mtu: u16) {
        let (state, mtu) = (&mut *self.0.lock(), mtu.clamp(576, 1500));
        if mem::replace(&mut state.settings.mtu, mtu) != mtu {
            state.connections.values_mut().for_each(|connection| connection.set_mtu(mtu, state.rng.r#gen()));
        }
    }

    /// Bytes of the longest packet that may be sent now.
    pub fn mtu(&self) -> u16 {
        self.0.lock().settings.mtu
    }

    /// Its own addresses.
    pub fn addresses(&self) -> (Ipv4Addr, Ipv6Addr) {
        self.0.lock().addresses
    }

    /// Shares the addresses with another IP stack, such as the kernel's. That one sends with [`Self::send_packet`], and takes
    /// what is for no socket here from [`Self::passed`].
    pub fn share(&self) {
        self.0.lock().passed.get_or_insert_default();
    }

    /// Waits for packets that a shared stack has no socket for.
    ///
    /// # Errors
    /// The stack is closed.
    pub async fn passed(&self) -> io::Result<Vec<Vec<u8>>> {
        poll_fn(|context| {
            let state = &mut *self.0.lock();
            state.check_open()?;
            let (packets, reader) = state.passed.get_or_insert_default();
            if packets.is_empty() { reader.wait(context) } else { Poll::Ready(Ok(mem::take(packets))) }
        })
        .await
    }

    /// Takes a packet. A segment of no connection is answered with a reset; all else that no socket wants is dropped.
    pub fn receive(&self, packet: &[u8], now: Duration) {
        if let Ok(packet) = Packet::parse(packet).or_else(|error| parse_opaque(packet, error)) {
            self.deliver(&packet, now);
        }
    }

    /// [`Self::receive`] for a packet that has been read.
    pub fn deliver(&self, packet: &Packet<'_>, now: Duration) {
        let state = &mut *self.0.lock();
        if state.pass(packet) {
            return;
        }
        match packet.content {
            Content::Tcp { .. } => {
                let answer = match state.connections.get_mut(&(packet.destination, packet.source)) {
                    Some(connection) => connection.receive(packet, now),
                    None => packet.reset(),
                };
                if let Some(answer) = answer {
                    state.queue(answer);
                }
                state.wake((packet.destination, packet.source));
            }
            Content::Udp(data) if packet.destination.ip() == state.address_for(packet.source.ip()) => {
                if let Some(port) = state.ports.get_mut(&packet.destination.port()) {
                    port.receive(packet.source, data);
                }
            }
            Content::Udp(_) | Content::Echo(_) => {}
        }
    }

    /// The next packet to be carried. Connections take turns.
    pub fn transmit(&self, now: Duration) -> Option<Vec<u8>> {
        let state = &mut *self.0.lock();
        state.timers.advance(now);
        if mem::take(&mut state.queue_had_turn) {
            state.next_segment(now).or_else(|| state.next_queued())
        } else {
            state.next_queued().or_else(|| state.next_segment(now))
        }
    }

    /// When [`Self::transmit`] has to be called even if nothing happens. It may be in the past.
    pub fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let state = &mut *self.0.lock();
        let ready = state.schedule.ready.iter().filter_map(|ends| state.connections.get_mut(ends)?.next_deadline(now));
        ready.chain(state.schedule.next_deadline()).chain(state.timers.next_deadline()).min()
    }

    /// Returns when a socket was used or a segment has come since it last returned. Nothing is lost if it is dropped before.
    pub async fn changed(&self) {
        poll_fn(|context| {
            let mut state = self.0.lock();
            if mem::take(&mut state.changed) { Poll::Ready(()) } else { state.driver.wait(context) }
        })
        .await;
    }

    /// Sends a packet that was made elsewhere; `false` if too many wait and it is dropped.
    pub fn try_send_packet(&self, packet: Vec<u8>) -> bool {
        self.0.lock().queue(packet)
    }

    /// Sends a packet that was made elsewhere, as soon as the driver has made room for it.
    pub async fn send_packet(&self, mut packet: Vec<u8>) {
        poll_fn(|context| {
            let state = &mut *self.0.lock();
            if state.queued.len() >= MOST_QUEUED && state.closed.is_none() {
                return state.senders.wait(context);
            }
            state.queue(mem::take(&mut packet));
            Poll::Ready(())
        })
        .await;
    }

    /// Answers a segment of TCP with a reset, and ends its connection if it has one.
    pub fn refuse(&self, packet: &Packet<'_>) {
        let (Some(reset), state) = (packet.reset(), &mut *self.0.lock()) else { return };
        if let Some(connection) = state.connections.get_mut(&(packet.destination, packet.source)) {
            connection.fail();
            state.wake((packet.destination, packet.source));
        }
        state.queue(reset);
    }

    /// Whether peers have acknowledged all that was written, and no packet waits.
    pub fn is_flushed(&self) -> bool {
        let state = &mut *self.0.lock();
        state.queued.is_empty() && state.connections.values_mut().all(Connection::is_flushed)
    }

    /// The tunnel is gone: what has come can still be read, all else fails with this reason, now and later.
    pub fn close(&self, reason: &str) {
        let state = &mut *self.0.lock();
        state.closed.get_or_insert_with(|| reason.to_owned());
        state.connections.values_mut().for_each(Connection::fail);
        state.schedule.wake_all();
        state.ports.values_mut().for_each(|port| port.readers.wake());
        state.passed.iter_mut().for_each(|(_, reader)| reader.wake());
        state.wake_driver();
        state.senders.wake();
    }

    /// Whether [`Self::close`] was called.
    pub fn is_closed(&self) -> bool {
        self.0.lock().closed.is_some()
    }
}

impl fmt::Debug for Stack {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Stack{:?}", self.0.lock().addresses)
    }
}

impl State {
    pub(crate) fn check_open(&self) -> io::Result<()> {
        self.closed.as_deref().map_or(Ok(()), |reason| Err(io::Error::new(io::ErrorKind::ConnectionAborted, reason)))
    }

    pub(crate) fn address_for(&self, peer: IpAddr) -> IpAddr {
        alike(self.addresses, peer)
    }

    /// The first free port after a random one.
    pub(crate) fn free_port(&mut self, taken: impl Fn(&Self, u16) -> bool) -> io::Result<u16> {
        let ports = if self.passed.is_some() { SHARED_PORTS } else { EPHEMERAL_PORTS };
        let first = self.rng.gen_range(ports.clone());
        let free = (first..=*ports.end()).chain(ports).find(|port| !taken(self, *port));
        free.ok_or_else(|| io::Error::new(io::ErrorKind::AddrInUse, "all ports are in use: drop some sockets"))
    }

    pub(crate) fn queue(&mut self, packet: Vec<u8>) -> bool {
        let room = self.queued.len() < MOST_QUEUED;
        if room {
            self.queued.push_back(packet);
            self.wake_driver();
        }
        room
    }

    /// This connection may have something to send.
    pub(crate) fn wake(&mut self, ends: Ends) {
        self.schedule.wake(ends);
        self.wake_driver();
    }

    pub(crate) fn wake_driver(&mut self) {
        self.changed = true;
        self.driver.wake();
    }

    /// Whether the packet belongs to the other user of a shared stack.
    fn pass(&mut self, packet: &Packet<'_>) -> bool {
        let Some((packets, reader)) = &mut self.passed else { return false };
        let is_own = match packet.content {
            Content::Tcp { .. } => self.connections.contains_key(&(packet.destination, packet.source)),
            Content::Udp(_) => self.ports.contains_key(&packet.destination.port()),
            Content::Echo(_) => false,
        };
        if !is_own && packets.len() < MOST_PASSED {
            packets.push(packet.bytes.to_vec());
            reader.wake();
        }
        !is_own
    }

    fn next_queued(&mut self) -> Option<Vec<u8>> {
        let packet = self.queued.pop_front()?;
        self.queue_had_turn = true;
        self.senders.wake();
        Some(packet)
    }

    fn next_segment(&mut self, now: Duration) -> Option<Vec<u8>> {
        self.schedule.wake_due(now);
        while let Some(ends) = self.schedule.ready.pop_front() {
            let Some(connection) = self.connections.get_mut(&ends) else { continue };
            if let Some(segment) = connection.transmit(now) {
                self.schedule.ready.push_back(ends);
                return Some(segment);
            }
            if connection.is_over() {
                self.connections.remove(&ends);
            } else {
                self.schedule.sleep(ends, connection.next_deadline(now));
            }
        }
        None
    }
}

impl Waiting {
    pub(crate) fn wait<T>(&mut self, context: &Context<'_>) -> Poll<T> {
        /// With more, some have long given up. The others come again when they are woken.
        const MOST: usize = 4096;
        if self.0.len() >= MOST {
            self.wake();
        }
        if !self.0.iter().any(|waker| waker.will_wake(context.waker())) {
            self.0.push(context.waker().clone());
        }
        Poll::Pending
    }

    pub(crate) fn wake(&mut self) {
        self.0.drain(..).for_each(Waker::wake);
    }
}

/// An address as packets have it, or why none can go there.
pub(crate) fn reachable(address: SocketAddr) -> io::Result<SocketAddr> {
    let ip = address.ip().to_canonical();
    if ip.is_unspecified() || address.port() == 0 {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, format!("{address} lacks a host or a port")));
    }
    Ok((ip, address.port()).into())
}

/// Of two addresses, that of the same version as `other`.
pub fn alike((ipv4, ipv6): (Ipv4Addr, Ipv6Addr), other: IpAddr) -> IpAddr {
    if other.is_ipv4() { ipv4.into() } else { ipv6.into() }
}
