//! What has happened in a network, counted.

#![allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "shares and counts of a simulation")]

use std::time::Duration;

use nym_packets::PacketSize;

use crate::plain::{Header, Kind};

/// Counts since the beginning.
#[derive(Clone, Debug, PartialEq)]
pub struct Tally {
    /// All messages and answers.
    pub messages: Vec<Message>,
    /// Clients' packets, and those of them that carried something.
    pub packets: u64,
    /// See above.
    pub useful: u64,
    /// Packets that faults have taken.
    pub lost: u64,
    /// Packets that were no acks, for each client.
    pub received: Vec<u32>,
    /// For each node, the cover packets whose way led over it, and how many have come back.
    pub loops: Vec<Loops>,
    /// Loops that left later do not count.
    pub counts_until: Duration,
    /// Parts of messages that were still without acks in the end.
    pub unacknowledged: usize,
}

/// What has become of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    from: usize,
    to: usize,
    written: Duration,
    /// How long it took.
    pub took: Option<Duration>,
    /// How often it has arrived.
    pub copies: u32,
}

/// Cover packets over a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Loops {
    /// Sent.
    pub sent: u32,
    /// Came back.
    pub back: u32,
}

impl Loops {
    /// The share that did not come back.
    pub fn lost(self) -> f64 {
        f64::from(self.sent - self.back) / f64::from(self.sent.max(1))
    }
}

impl Tally {
    pub(crate) fn new(nodes: usize, clients: usize) -> Self {
        Self {
            messages: Vec::new(),
            packets: 0,
            useful: 0,
            lost: 0,
            received: vec![0; clients],
            loops: vec![Loops::default(); nodes],
            counts_until: Duration::MAX,
            unacknowledged: 0,
        }
    }

    /// How long messages took, the fastest first.
    pub fn latencies(&self) -> Vec<Duration> {
        let mut latencies: Vec<_> = self.messages.iter().filter_map(|message| message.took).collect();
        latencies.sort();
        latencies
    }

    /// Messages that have arrived as often as this.
    pub fn arrived(&self, copies: u32) -> usize {
        self.messages.iter().filter(|message| message.copies == copies).count()
    }

    /// Bytes that clients have sent for each byte that messages could carry, acks not counted.
    pub fn overhead(&self) -> f64 {
        let sent = self.packets as f64 * PacketSize::Regular.packet_len() as f64;
        sent / (self.useful as f64 * PacketSize::Regular.fragment_len().map_or(0.0, |len| len as f64))
    }

    /// Notes a new message and returns its text.
    pub(crate) fn write(&mut self, from: usize, to: usize, now: Duration) -> Vec<u8> {
        self.messages.push(Message { from, to, written: now, took: None, copies: 0 });
        (self.messages.len() - 1).to_be_bytes().to_vec()
    }

    /// Notes that a message has arrived and returns who has written it.
    pub(crate) fn arrives(&mut self, text: &[u8], client: usize, now: Duration) -> usize {
        let number = usize::from_be_bytes(text.try_into().expect("only such messages are written"));
        let message = &mut self.messages[number];
        assert_eq!(message.to, client, "a message has reached somebody else");
        message.copies += 1;
        message.took.get_or_insert(now - message.written);
        message.from
    }

    /// Notes a packet that leaves its client.
    pub(crate) fn leaves(&mut self, packet: Header<'_>) {
        self.packets += 1;
        if packet.kind() != Kind::Cover {
            self.useful += 1;
        } else if packet.left() <= self.counts_until {
            packet.route().for_each(|node| self.loops[node].sent += 1);
        }
    }

    /// Notes what reaches a client.
    pub(crate) fn reaches(&mut self, client: usize, packet: Header<'_>) {
        if packet.kind() == Kind::Ack {
            return;
        }
        self.received[client] += 1;
        if packet.kind() == Kind::Cover && packet.left() <= self.counts_until {
            packet.route().for_each(|node| self.loops[node].back += 1);
        }
    }
}

/// The value below which this share of the sorted values lies.
pub fn quantile(sorted: &[Duration], share: f64) -> Duration {
    let place = (share * sorted.len() as f64) as usize;
    sorted.get(place.min(sorted.len().saturating_sub(1))).copied().unwrap_or_default()
}
