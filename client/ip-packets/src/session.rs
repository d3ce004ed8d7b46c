//! A client's side of a tunnel: it asks for addresses, numbers frames, and notices a router that is gone.
//!
//! Times count from any moment that the caller keeps to.

use std::time::Duration;

use bytes::Bytes;
use nym_packets::{StreamFrame, StreamFrameKind};

use crate::codec::unbundle;
use crate::order::Order;
use crate::v8::request::{ControlRequest, IpPacketRequest};
use crate::v8::response::{
    ConnectFailureReason, ConnectResponseReply, ControlResponse, InfoResponseReply, IpPacketResponse,
    IpPacketResponseData, UnrequestedDisconnectReason,
};
use crate::{IpPair, v9, v10};

/// What routers carry that tell no MTU.
pub const USUAL_MTU: u16 = 1420;
/// Older routers meet version 10 with silence. After so long they are asked in version 9, again and again.
const ASK_AGAIN: Duration = Duration::from_secs(5);
/// Routers keep ten in reserve; with these the first answers need not ask for more.
const FIRST_REPLY_BLOCKS: u32 = 20;
/// Bytes that an anonymous message has in one packet, and that a reply block takes of them.
const ROOM: usize = 1581;
const REPLY_BLOCK_LEN: usize = nym_packets::KeyedReplyBlock::USUAL_LEN;
/// Bytes of a router's message: the longest packet of IP, and room to spare. The mixnet would bring 64 MiB, and all that waits
/// behind this is counted in frames and packets.
const LONGEST_MESSAGE: usize = 68 << 10;
/// Pings in a row that a router may leave unanswered.
const PINGS: u32 = 4;
/// A tunnel without packets for so long is pinged only so often. Routers forget a client after a minute.
const IDLE: Duration = Duration::from_secs(20);

/// How long a client waits for its router.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// For addresses: a minute.
    pub connect: Duration,
    /// For any sign of life while the tunnel is in use: nine seconds.
    pub silence: Duration,
}

/// One tunnel.
#[derive(Debug)]
pub struct Session {
    /// Of the stream and of every request.
    id: u64,
    patience: Patience,
    state: State,
    version: u8,
    sequence: u32,
    /// With the MTU that each tells.
    incoming: Order<(IpPacketResponse, Option<u16>)>,
    /// When the router was last heard or asked, and how often it was asked since it was heard.
    contact: Duration,
    unanswered: u32,
    last_packet: Duration,
    last_sent: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Connecting { until: Duration },
    Connected,
    Ended,
}

/// An anonymous message to the router.
#[derive(Debug, PartialEq, Eq)]
pub struct Outgoing {
    /// What it says.
    pub message: Vec<u8>,
    /// How many it should carry: mostly as many as its packet has room for.
    pub reply_blocks: u32,
}

/// What the owner of a session has to do or to know.
#[derive(Debug, PartialEq, Eq)]
pub enum Event {
    /// This is to be sent.
    Send(Outgoing),
    /// The tunnel is ready.
    Connected {
        /// The client's addresses.
        ips: IpPair,
        /// Bytes of the longest packet, if the router tells them; else see [`USUAL_MTU`].
        mtu: Option<u16>,
    },
    /// These have come.
    Packets(Vec<Bytes>),
    /// The router says why it has dropped something.
    Notice(InfoResponseReply),
    /// The last event.
    Ended(End),
}

/// Why there is no tunnel.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum End {
    #[error("the packet router does not answer: check its address, or choose another one")]
    NoAnswer,
    #[error("the packet router gives no addresses ({0}): choose another one")]
    Denied(ConnectFailureReason),
    #[error("the packet router has stopped answering: build a new tunnel")]
    Silent,
    #[error("the packet router has ended the tunnel ({0}): build a new one")]
    Dismissed(UnrequestedDisconnectReason),
    #[error("the tunnel was closed")]
    Closed,
}

impl Default for Patience {
    fn default() -> Self {
        Self { connect: Duration::from_secs(60), silence: Duration::from_secs(9) }
    }
}

impl Session {
    /// A session with a random number, which keeps others than the router from writing into it.
    pub fn new(id: u64, patience: Patience, now: Duration) -> Self {
        Self {
            id,
            patience,
            state: State::Connecting { until: now.saturating_add(patience.connect) },
            version: v10::VERSION,
            sequence: 0,
            // The addresses come as number 0, and so does all else that a published router says itself.
            incoming: Order::new(1),
            contact: now,
            unanswered: 0,
            last_packet: now,
            last_sent: now,
        }
    }

    /// Takes a message that has come by a reply block which the router was given. By one that came to the client's address the
    /// router could try out whose tunnel this is. Messages of other sessions, and overlong ones, are ignored.
    pub fn receive(&mut self, message: &[u8], now: Duration) {
        if message.len() <= LONGEST_MESSAGE
            && let Ok(frame) = StreamFrame::from_bytes(message)
            && frame.stream == self.id
            && self.state != State::Ended
            && let Ok(response) = IpPacketResponse::from_bytes_with_mtu(frame.data)
        {
            self.incoming.push(frame.sequence, response, now);
        }
    }

    /// The next event. Call it until there is none: at first, after every message, and at [`Self::next_deadline`].
    pub fn poll(&mut self, now: Duration) -> Option<Event> {
        if self.state == State::Ended {
            return None;
        }
        while let Some(response) = self.incoming.pop(now) {
            if let Some(event) = self.read(response, now) {
                return Some(event);
            }
        }
        (now >= self.next_question()?).then(|| self.ask(now))
    }

    /// When there is an event even if nothing comes; `None` after the end.
    pub fn next_deadline(&self) -> Option<Duration> {
        Some(self.next_question()?.min(self.incoming.next_deadline().unwrap_or(Duration::MAX)))
    }

    /// The message that carries a bundle.
    pub fn data(&mut self, bundle: Bytes, now: Duration) -> Outgoing {
        self.last_packet = now;
        self.frame(IpPacketRequest::new_data_request(bundle), now)
    }

    /// The message that gives the addresses back. Its answer is [`End::Closed`].
    pub fn disconnect(&mut self, now: Duration) -> Outgoing {
        self.frame(IpPacketRequest::plain(ControlRequest::Disconnect, self.id), now)
    }

    fn next_question(&self) -> Option<Duration> {
        let idle = self.unanswered == 0 && self.contact > self.last_packet + IDLE;
        let doubt = self.contact.saturating_add(self.patience.silence / (PINGS + 1));
        match self.state {
            State::Connecting { .. } if self.unanswered == 0 => Some(self.contact),
            State::Connecting { until } => Some(until.min(self.contact + ASK_AGAIN)),
            State::Connected if idle => Some(self.last_sent + IDLE),
            State::Connected => Some(doubt.min(self.last_sent + IDLE)),
            State::Ended => None,
        }
    }

    /// Questions are counted, not seconds, so that a program that was suspended does not blame its router.
    fn ask(&mut self, now: Duration) -> Event {
        (self.contact, self.unanswered) = (now, self.unanswered.saturating_add(1));
        match self.state {
            State::Connecting { until } if now >= until => self.end(End::NoAnswer),
            State::Connecting { .. } => {
                self.version = if self.unanswered == 1 { v10::VERSION } else { v9::VERSION };
                let request = self.frame(IpPacketRequest::connect(self.id, None), now);
                Event::Send(Outgoing { reply_blocks: FIRST_REPLY_BLOCKS, ..request })
            }
            _ if self.unanswered > PINGS => self.end(End::Silent),
            _ => Event::Send(self.frame(IpPacketRequest::plain(ControlRequest::Ping, self.id), now)),
        }
    }

    fn read(&mut self, (response, mtu): (IpPacketResponse, Option<u16>), now: Duration) -> Option<Event> {
        let connected = self.state == State::Connected;
        if connected {
            (self.contact, self.unanswered) = (now, 0);
        }
        let control = match response.data {
            IpPacketResponseData::Data(data) => {
                self.last_packet = now;
                return connected.then(|| Event::Packets(unbundle(data.ip_packet).collect()));
            }
            IpPacketResponseData::Control(control) => *control,
        };
        match control {
            ControlResponse::Connect(connect) if !connected => Some(match connect.reply {
                ConnectResponseReply::Success(success) => {
                    (self.state, self.contact, self.unanswered) = (State::Connected, now, 0);
                    Event::Connected { ips: success.ips, mtu }
                }
                ConnectResponseReply::Failure(reason) => self.end(End::Denied(reason)),
            }),
            ControlResponse::Disconnect(_) => Some(self.end(End::Closed)),
            ControlResponse::UnrequestedDisconnect(told) => Some(self.end(End::Dismissed(told.reason))),
            ControlResponse::Info(info) => Some(Event::Notice(info.reply)),
            ControlResponse::Connect(_) | ControlResponse::Pong(_) | ControlResponse::Health(_) => None,
        }
    }

    fn end(&mut self, end: End) -> Event {
        self.state = State::Ended;
        Event::Ended(end)
    }

    fn frame(&mut self, request: IpPacketRequest, now: Duration) -> Outgoing {
        let data = &request.in_version(self.version).to_bytes().expect("every request has an encoding");
        let message =
            StreamFrame { stream: self.id, kind: StreamFrameKind::Data, sequence: self.sequence, data }.to_bytes();
        (self.sequence, self.last_sent) = (self.sequence.wrapping_add(1), now);
        let reply_blocks = u32::try_from(ROOM.saturating_sub(message.len()) / REPLY_BLOCK_LEN).unwrap_or(0);
        Outgoing { message, reply_blocks }
    }
}
