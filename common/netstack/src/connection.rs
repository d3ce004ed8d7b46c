//! One connection of TCP. Each has an interface of `smoltcp` to itself, so that a packet finds it without a search, it can
//! have any address, and the stack decides whose turn it is.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use smoltcp::iface::{Config, Interface, SocketHandle, SocketSet, SocketStorage};
use smoltcp::phy::{Checksum, Device, DeviceCapabilities, Medium, RxToken, TxToken};
use smoltcp::socket::tcp::{RecvError, Socket, SocketBuffer, State};
use smoltcp::time::Instant;
use smoltcp::wire::{HardwareAddress, TcpPacket, TcpSeqNumber};
use tokio::io::ReadBuf;

use crate::packet::Packet;
use crate::sender::Sender;
use crate::stack::{Ends, Settings, Waiting};

pub(crate) struct Connection {
    interface: Interface,
    sockets: SocketSet<'static>,
    handle: SocketHandle,
    settings: Settings,
    /// A wide connection's data is sent by this, and these wait for it.
    sender: Option<Sender>,
    writers: Waiting,
    /// What was unread when both sides had ended. `smoltcp` would throw it away ten seconds later.
    rest: Option<VecDeque<u8>>,
    /// When the peer last sent anything. The timeout of `smoltcp` overlooks keep-alives, all that a slow reader sends.
    heard: Option<Duration>,
    /// The sequence number that was last asked of the peer.
    expected: Option<i32>,
    /// The sequence number behind all that was written, once the opening has left.
    written: Option<TcpSeqNumber>,
    /// The one behind the peer's end, once that is taken.
    end_of_peer: Option<TcpSeqNumber>,
    /// Nothing more is written.
    ending: bool,
    timed_out: bool,
    panicked: bool,
    failed: bool,
    watchers: Waiting,
    owner: Owner,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Owner {
    Present,
    /// Has dropped the stream, and the driver has not told the time since.
    Leaving,
    /// What was written has until then to arrive.
    Gone(Duration),
}

impl Connection {
    /// A wide connection comes with its sender and the size of its receive buffer.
    pub(crate) fn new(settings: Settings, wide: Option<(Sender, usize)>, seed: u64) -> Self {
        let (interface, (sender, window)) = (interface(&settings, seed), wide.unzip());
        let sizes = window.map_or([settings.tcp_buffer.into(); 2], |window| [window, 0]);
        let [receiving, sending] = sizes.map(|size| SocketBuffer::new(vec![0; size]));
        let mut socket = Socket::new(receiving, sending);
        // A round trip costs far more here than a short segment.
        socket.set_nagle_enabled(false);
        // Acknowledgements wait for the driver's next turn anyway, where one stands for all that has come.
        socket.set_ack_delay(None);
        socket.set_keep_alive(Some(settings.keep_alive.into()));
        let mut sockets = SocketSet::new(vec![SocketStorage::EMPTY]);
        let handle = sockets.add(socket);
        Self {
            interface,
            sockets,
            handle,
            settings,
            sender,
            writers: Waiting::default(),
            rest: None,
            heard: None,
            expected: None,
            written: None,
            end_of_peer: None,
            ending: false,
            timed_out: false,
            panicked: false,
            failed: false,
            watchers: Waiting::default(),
            owner: Owner::Present,
        }
    }

    /// An interface keeps the MTU that it was made with, and nothing of an open connection.
    pub(crate) fn set_mtu(&mut self, mtu: u16, seed: u64) {
        self.settings.mtu = mtu;
        self.interface = interface(&self.settings, seed);
    }

    pub(crate) fn connect(&mut self, (local, peer): Ends) -> io::Result<()> {
        let socket = self.sockets.get_mut::<Socket<'_>>(self.handle);
        socket.connect(self.interface.context(), peer, local).map_err(io::Error::other)
    }

    pub(crate) fn socket(&mut self) -> &mut Socket<'static> {
        self.sockets.get_mut(self.handle)
    }

    /// Takes a segment, and gives the answer that is due at once.
    pub(crate) fn receive(&mut self, packet: &Packet<'_>, now: Duration) -> Option<Vec<u8>> {
        packet.segment().filter(|segment| self.is_plausible(segment))?;
        let is_opening = matches!(self.socket().state(), State::Listen | State::SynSent);
        let Some(sender) = &mut self.sender else { return self.take(packet, now) };
        if is_opening {
            sender.open(packet);
        }
        let translated = sender.receive(packet, now);
        if sender.wants_data() {
            self.writers.wake();
        }
        if self.ending {
            self.end();
        }
        let expected = self.expected;
        let answer = match translated {
            Some(translated) => self.take(&Packet::parse_authentic(&translated).ok()?, now),
            None => self.take(packet, now),
        }?;
        expected.and_then(|expected| self.sender.as_ref()?.report_duplicate(packet, expected, &answer)).or(Some(answer))
    }

    fn take(&mut self, packet: &Packet<'_>, now: Duration) -> Option<Vec<u8>> {
        let segment = packet.segment()?;
        // `smoltcp` would probe a closed window without a pause once our end is acknowledged, when no window matters any more.
        if segment.window_len() == 0 && self.written.is_some_and(|written| segment.ack_number() == written + 1) {
            return self.take(&Packet::parse_authentic(&packet.with_window(1)?).ok()?, now);
        }
        // It also takes the end of a segment whose data it has cut to the window.
        let answer = match packet.split_end() {
            Some(parts) => parts.iter().fold(None, |answer, part| self.process(part, now).or(answer)),
            None => self.process(packet.bytes, now),
        };
        if matches!(self.socket().state(), State::CloseWait | State::Closing | State::TimeWait) {
            self.end_of_peer.get_or_insert(segment.seq_number() + segment.segment_len());
        }
        answer
    }

    /// `smoltcp` can panic at an opening that answers none of ours, and at a number from the far side of the circle. It takes data
    /// behind the peer's end.
    fn is_plausible(&mut self, segment: &TcpPacket<&[u8]>) -> bool {
        let sequence = segment.seq_number();
        match self.socket().state() {
            State::Listen => true,
            State::SynSent => segment.ack() && self.written.is_some(),
            _ => {
                self.expected.is_some_and(|expected| sequence.0.wrapping_sub(expected).unsigned_abs() < 1 << 30)
                    && self.end_of_peer.is_none_or(|end| sequence + segment.payload().len() <= end)
            }
        }
    }

    fn process(&mut self, packet: &[u8], now: Duration) -> Option<Vec<u8>> {
        let mut wire = Wire::new(&self.settings, Some(packet));
        self.heard = Some(now);
        let unfinished = self.socket().is_open() && self.socket().state() != State::LastAck;
        self.run(|interface, sockets| interface.poll_ingress_single(instant(now), &mut wire, sockets))?;
        // After a reset during the handshake it would wait for another one without end.
        if self.socket().is_listening() || (unfinished && self.socket().state() == State::Closed) {
            self.fail();
        }
        if self.socket().state() == State::TimeWait && self.rest.is_none() {
            let mut rest = vec![0; self.socket().recv_queue()];
            // It fails only if nothing is left.
            let _ = self.socket().recv_slice(&mut rest);
            self.rest = Some(rest.into());
        }
        wire.outgoing.map(|sent| self.release(sent, now))
    }

    pub(crate) fn transmit(&mut self, now: Duration) -> Option<Vec<u8>> {
        if self.ending {
            self.end();
        }
        if self.owner == Owner::Leaving {
            self.owner = Owner::Gone(now + self.settings.timeout);
        }
        // Nobody will read what comes, and the peer has to learn that.
        if let Owner::Gone(until) = self.owner
            && (now >= until || (self.socket().can_recv() && self.send_queue() == 0))
        {
            self.socket().abort();
        }
        if self.end_of_patience(now).is_some_and(|end| now >= end) {
            self.timed_out = true;
            self.fail();
        }
        let mut wire = Wire::new(&self.settings, None);
        self.run(|interface, sockets| interface.poll_egress(instant(now), &mut wire, sockets))?;
        wire.outgoing.map(|sent| self.release(sent, now)).or_else(|| self.transmit_data(now))
    }

    fn transmit_data(&mut self, now: Duration) -> Option<Vec<u8>> {
        let may_send = self.socket().may_send();
        let sender = self.sender.as_mut().filter(|_| may_send)?;
        let packet = sender.transmit(self.settings.mtu, now)?;
        if sender.wants_data() {
            self.writers.wake();
        }
        Some(packet)
    }

    /// Bytes that are written and not acknowledged.
    fn send_queue(&mut self) -> usize {
        self.socket().send_queue() + self.sender.as_ref().map_or(0, Sender::len)
    }

    /// Every packet of `smoltcp` passes here.
    fn release(&mut self, mut packet: Vec<u8>, now: Duration) -> Vec<u8> {
        self.note(&packet);
        if let Some(sender) = &mut self.sender {
            sender.translate(&mut packet, now);
        }
        packet
    }

    /// Strangers steer `smoltcp`, and one task drives the connections of all of them. So a panic that they find in it ends only
    /// their connection, which shares no state with any other and is not run again.
    fn run<T>(&mut self, step: impl FnOnce(&mut Interface, &mut SocketSet<'static>) -> T) -> Option<T> {
        if self.panicked {
            return None;
        }
        let result = catch_unwind(AssertUnwindSafe(|| step(&mut self.interface, &mut self.sockets))).ok();
        if result.is_none() {
            self.panicked = true;
            self.fail();
        }
        result
    }

    fn note(&mut self, sent: &[u8]) {
        let Some(sent) = Packet::parse_authentic(sent).ok().and_then(|packet| packet.segment()) else { return };
        if sent.syn() {
            self.written = Some(sent.seq_number() + 1);
        }
        if sent.ack() && !sent.rst() {
            self.expected = Some(sent.ack_number().0);
        }
    }

    /// As the second to end, `smoltcp` overlooks that a window opens. So that end waits until the data has arrived, as
    /// does any end behind data that `smoltcp` does not know.
    fn end(&mut self) {
        self.ending = true;
        if (self.sender.is_none() && self.socket().state() != State::CloseWait) || self.send_queue() == 0 {
            self.socket().close();
        }
    }

    pub(crate) fn next_deadline(&mut self, now: Duration) -> Option<Duration> {
        let timer = self.run(|interface, sockets| interface.poll_at(instant(now), sockets)).flatten();
        let timer = timer.map(|at| Duration::from_micros(at.total_micros().try_into().unwrap_or(0)));
        let abandoned = if let Owner::Gone(until) = self.owner { Some(until) } else { None };
        let may_send = self.socket().may_send();
        let sending = self.sender.as_ref().filter(|_| may_send).and_then(|sender| sender.next_deadline(now));
        [timer, sending, abandoned, self.end_of_patience(now)].into_iter().flatten().min()
    }

    fn end_of_patience(&mut self, now: Duration) -> Option<Duration> {
        /// A peer that has no room is asked only once in a minute.
        const WITH_DATA: Duration = Duration::from_secs(75);
        let least = if self.send_queue() > 0 { WITH_DATA } else { Duration::ZERO };
        self.socket().is_open().then(|| *self.heard.get_or_insert(now) + self.settings.timeout.max(least))
    }

    pub(crate) fn fail(&mut self) {
        self.socket().abort();
        self.failed = true;
        self.watchers.wake();
    }

    pub(crate) fn poll_failed(&mut self, context: &Context<'_>) -> Poll<()> {
        if self.failed { Poll::Ready(()) } else { self.watchers.wait(context) }
    }

    pub(crate) fn abandon(&mut self) {
        self.end();
        self.owner = Owner::Leaving;
    }

    /// Whether it can be forgotten once it has nothing to send.
    pub(crate) fn is_over(&mut self) -> bool {
        self.owner != Owner::Present && !self.socket().is_open()
    }

    pub(crate) fn is_flushed(&mut self) -> bool {
        match self.socket().state() {
            State::Closed => true,
            State::FinWait1 | State::Closing | State::LastAck => false,
            _ => self.send_queue() == 0,
        }
    }

    pub(crate) fn poll_established(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        match self.socket().state() {
            State::SynSent | State::SynReceived => self.wait_to_write(context),
            State::Closed => {
                self.failure(ErrorKind::ConnectionRefused, "the server or the exit refused the connection")
            }
            _ => Poll::Ready(Ok(())),
        }
    }

    pub(crate) fn poll_flushed(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if self.is_flushed() { Poll::Ready(Ok(())) } else { self.wait_to_write(context) }
    }

    /// As [`Self::poll_flushed`], but an end before that is an error.
    pub(crate) fn poll_confirmed(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if !self.socket().is_open() && self.send_queue() > 0 {
            return self.failure(ErrorKind::BrokenPipe, "the connection closed before all data was sent");
        }
        self.poll_flushed(context)
    }

    pub(crate) fn poll_closed(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if self.socket().is_open() { self.wait_to_write(context) } else { Poll::Ready(Ok(())) }
    }

    pub(crate) fn poll_read(&mut self, context: &Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if let Some(rest) = &mut self.rest {
            return Poll::Ready(rest.read(buffer.initialize_unfilled()).map(|len| buffer.advance(len)));
        }
        let socket = self.socket();
        match socket.recv_slice(buffer.initialize_unfilled()) {
            Ok(len) if len > 0 || buffer.remaining() == 0 => {
                buffer.advance(len);
                Poll::Ready(Ok(()))
            }
            Err(RecvError::Finished) => Poll::Ready(Ok(())),
            _ if socket.is_open() => {
                socket.register_recv_waker(context.waker());
                Poll::Pending
            }
            _ => self.failure(ErrorKind::ConnectionReset, "the connection was reset"),
        }
    }

    pub(crate) fn poll_write(&mut self, context: &Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        if self.ending {
            return self.failure(ErrorKind::BrokenPipe, "this direction of the connection has ended");
        }
        let may_send = self.socket().may_send();
        let taken = match &mut self.sender {
            Some(sender) if may_send => Ok(sender.write(data)),
            _ => self.socket().send_slice(data).inspect(|len| self.written = self.written.map(|end| end + *len)),
        };
        match taken {
            Ok(0) if !data.is_empty() => self.wait_to_write(context),
            Ok(len) => Poll::Ready(Ok(len)),
            Err(_) if self.socket().state() == State::SynReceived => self.wait_to_write(context),
            Err(_) => self.failure(ErrorKind::BrokenPipe, "the connection is closed"),
        }
    }

    pub(crate) fn poll_shutdown(&mut self, context: &Context<'_>) -> Poll<io::Result<()>> {
        if self.socket().state() == State::SynReceived {
            return self.wait_to_write(context);
        }
        if !self.socket().is_open() {
            ready!(self.poll_confirmed(context))?;
        }
        self.end();
        Poll::Ready(Ok(()))
    }

    fn wait_to_write<T>(&mut self, context: &Context<'_>) -> Poll<T> {
        self.socket().register_send_waker(context.waker());
        if self.sender.is_some() { self.writers.wait(context) } else { Poll::Pending }
    }

    fn failure<T>(&self, kind: ErrorKind, text: &str) -> Poll<io::Result<T>> {
        let (kind, text) = if self.panicked {
            (ErrorKind::InvalidData, "the peer sent invalid TCP segments: open a new connection")
        } else if self.timed_out {
            (ErrorKind::TimedOut, "the peer does not answer")
        } else {
            (kind, text)
        };
        Poll::Ready(Err(io::Error::new(kind, text)))
    }
}

fn interface(settings: &Settings, seed: u64) -> Interface {
    let mut config = Config::new(HardwareAddress::Ip);
    config.random_seed = seed;
    let mut interface = Interface::new(config, &mut Wire::new(settings, None), Instant::ZERO);
    interface.set_any_ip(true);
    interface
}

fn instant(now: Duration) -> Instant {
    Instant::ZERO + now.into()
}

/// A device for one step: at most one packet in, and one out.
struct Wire<'p> {
    mtu: u16,
    incoming: Option<&'p [u8]>,
    outgoing: Option<Vec<u8>>,
}

struct Incoming<'p>(&'p [u8]);
struct Outgoing<'w>(&'w mut Option<Vec<u8>>);

impl<'p> Wire<'p> {
    fn new(settings: &Settings, incoming: Option<&'p [u8]>) -> Self {
        Self { mtu: settings.mtu, incoming, outgoing: None }
    }
}

impl Device for Wire<'_> {
    type RxToken<'w>
        = Incoming<'w>
    where
        Self: 'w;
    type TxToken<'w>
        = Outgoing<'w>
    where
        Self: 'w;

    fn receive(&mut self, _: Instant) -> Option<(Incoming<'_>, Outgoing<'_>)> {
        Some((Incoming(self.incoming.take()?), Outgoing(&mut self.outgoing)))
    }

    fn transmit(&mut self, _: Instant) -> Option<Outgoing<'_>> {
        self.outgoing.is_none().then_some(Outgoing(&mut self.outgoing))
    }

    fn capabilities(&self) -> DeviceCapabilities {
        let mut capabilities = DeviceCapabilities::default();
        capabilities.medium = Medium::Ip;
        // `Packet` has been asked about those that come.
        capabilities.checksum.tcp = Checksum::Tx;
        capabilities.max_transmission_unit = self.mtu.into();
        capabilities
    }
}

impl RxToken for Incoming<'_> {
    fn consume<R, F: FnOnce(&[u8]) -> R>(self, read: F) -> R {
        read(self.0)
    }
}

impl TxToken for Outgoing<'_> {
    fn consume<R, F: FnOnce(&mut [u8]) -> R>(self, len: usize, write: F) -> R {
        write(self.0.insert(vec![0; len]))
    }
}
