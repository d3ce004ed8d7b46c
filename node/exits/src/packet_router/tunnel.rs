//! One client's tunnel.

use std::sync::Arc;
use std::time::Duration;

use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::codec::{Bundler, unbundle};
use nym_ip_packet_requests::order::Order;
use nym_ip_packet_requests::v8::request::IpPacketRequestData;
use nym_ip_packet_requests::v8::response::{DataResponse, IpPacketResponseData, UnrequestedDisconnectReason};
use nym_netstack::packet::{Packet, Unreadable};
use nym_netstack::parse_opaque;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::Shared;
use super::messages::{Asked, Way, dismissal, notice};
use crate::Lane;
use crate::flows::{Dropped, Flows, admit};

/// Messages in one direction before the other has its turn.
const TURN: usize = 32;
/// Between two notices about dropped packets, each of which costs the client a reply block.
const NOTICE_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Tunnel {
    shared: Arc<Shared>,
    lane: Lane,
    ips: IpPair,
    flows: Flows,
    /// That of the latest request for addresses.
    way: Way,
    incoming: Order<Asked>,
    /// Of the next frame; 0 is that of the addresses.
    sequence: u32,
    bundler: Bundler,
    next_notice: Duration,
    /// The request with which the client has left.
    farewell: Option<Asked>,
    /// When one was last sent on.
    pub(super) last_packet: Arc<Mutex<Option<Instant>>>,
}

impl Tunnel {
    pub(super) fn new(shared: Arc<Shared>, lane: Lane, ips: IpPair, first: &Asked) -> Self {
        let flows = shared.outside.flows(ips);
        let (incoming, bundler, next_notice) = (Order::new(first.sequence), Bundler::default(), Duration::ZERO);
        Self {
            shared,
            lane,
            ips,
            flows,
            way: first.way,
            incoming,
            sequence: 1,
            bundler,
            next_notice,
            farewell: None,
            last_packet: Arc::default(),
        }
    }

    /// Until the client leaves, is silent, or the router drops the sender.
    pub(super) async fn run(mut self, mut requests: mpsc::Receiver<Asked>) {
        let (mut heard, mut arrived) = (self.now(), Vec::new());
        let (way, last) = loop {
            for asked in arrived.drain(..) {
                heard = self.now();
                self.receive(asked).await;
            }
            self.serve_waiting().await;
            if let Some(farewell) = &self.farewell {
                break (farewell.way, farewell.answer(Some(self.ips)));
            }
            let all_sent = self.send_packets().await;
            let (now, end) = (self.now(), heard.saturating_add(self.shared.settings.idle_timeout));
            if now >= end {
                self.shared.counters.drop("idle_client");
                break (self.way, dismissal(UnrequestedDisconnectReason::ClientMixnetTrafficTimeout));
            }
            let stack = self.flows.stack();
            let timers = [self.incoming.next_deadline(), stack.next_deadline(now).filter(|_| all_sent)];
            let deadline = timers.into_iter().flatten().fold(end, Duration::min);
            tokio::select! {
                count = requests.recv_many(&mut arrived, TURN) => if count == 0 {
                    self.shared.counters.drop("idle_client");
                    break (self.way, dismissal(UnrequestedDisconnectReason::Other("the router is full".to_owned())));
                },
                () = stack.changed(), if all_sent => {}
                _ = self.lane.room(), if !all_sent => {}
                () = sleep(deadline.saturating_sub(now)) => {}
            }
        };
        // Who hears of the end can begin anew at once.
        drop(requests);
        self.send(way, last.into()).await;
    }

    async fn receive(&mut self, asked: Asked) {
        if asked.connects() && asked.way.stream != self.way.stream {
            (self.way, self.incoming, self.sequence) = (asked.way, Order::new(asked.sequence), 1);
        }
        if asked.way.stream.is_some() && asked.way.stream == self.way.stream {
            self.incoming.push(asked.sequence, asked, self.now());
            self.serve_waiting().await;
        } else {
            self.serve(asked).await;
        }
    }

    async fn serve_waiting(&mut self) {
        while let Some(asked) = self.incoming.pop(self.now()) {
            self.serve(asked).await;
        }
    }

    async fn serve(&mut self, asked: Asked) {
        if let IpPacketRequestData::Data(data) = asked.request {
            for packet in unbundle(data.ip_packets) {
                match self.forward(&packet) {
                    Ok(()) => {
                        *self.last_packet.lock() = Some(Instant::now());
                        self.shared.counters.add("bytes_from_clients", packet.len());
                    }
                    // Zeroes alone would be a thousand such packets.
                    Err(dropped @ Dropped::Unreadable(Unreadable::Malformed)) => return self.report(dropped).await,
                    Err(dropped) => self.report(dropped).await,
                }
            }
        } else if asked.disconnects() {
            self.farewell = Some(asked);
        } else if !self.lane.has_room() {
            // What waits in the lane is sign of life enough.
            self.shared.counters.drop("unanswerable");
        } else if asked.connects() {
            self.way = asked.way;
            self.lane.send(asked.way.write(0, asked.answer(Some(self.ips)).into()), None).await;
        } else {
            self.send(asked.way, asked.answer(Some(self.ips)).into()).await;
        }
    }

    fn forward(&mut self, bytes: &[u8]) -> Result<(), Dropped> {
        let packet = Packet::parse(bytes).or_else(|error| parse_opaque(bytes, error))?;
        let sent = admit(&packet, self.ips, &self.shared.policy).and_then(|()| self.flows.send(&packet));
        sent.inspect_err(|dropped| self.flows.refuse(&packet, *dropped))
    }

    async fn report(&mut self, dropped: Dropped) {
        self.shared.counters.drop(dropped.name());
        if self.now() >= self.next_notice {
            self.next_notice = self.now() + NOTICE_PAUSE;
            if self.lane.has_room() {
                self.send(self.way, notice(dropped).into()).await;
            }
        }
    }

    /// Whether none is left.
    async fn send_packets(&mut self) -> bool {
        for _ in 0..TURN {
            if !self.lane.has_room() {
                break;
            }
            let now = self.now();
            let Some(ip_packet) = self.bundler.bundle(|| self.flows.stack().transmit(now)) else { return true };
            self.shared.counters.add("bytes_to_clients", ip_packet.len());
            self.send(self.way, IpPacketResponseData::Data(DataResponse { ip_packet })).await;
        }
        false
    }

    async fn send(&mut self, way: Way, data: IpPacketResponseData) {
        let numbered = way.stream.is_some() && way.stream == self.way.stream;
        // Published clients hold back all frames behind a missing one, those with TCP's second try too. So frames are sent
        // until they arrive.
        let once = !numbered && matches!(data, IpPacketResponseData::Data(_));
        let message = way.write(if numbered { self.sequence } else { 0 }, data);
        if !self.lane.send(message, once.then_some(0)).await {
            self.shared.counters.drop("unanswerable");
        } else if numbered {
            self.sequence = self.sequence.checked_add(1).unwrap_or(1);
        }
    }

    fn now(&self) -> Duration {
        self.shared.outside.now()
    }
}
