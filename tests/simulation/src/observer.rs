//! Somebody who sees every link, and what they can say about who has sent a packet.
//!
//! They see when a packet enters and leaves each mixnode and where it goes, not which of those inside leaves. Delays are
//! exponential, so each is as likely as any other. That gives every packet a probability for each client to be its sender.
//! Acks have another size, so they hide nothing and are left out.

use std::collections::HashMap;
use std::time::Duration;

use crate::plain::{Header, Kind};

const LAYERS: usize = 3;

/// What is known of all packets.
#[derive(Debug)]
pub struct Observer {
    clients: usize,
    mixnodes: Vec<Inside>,
    /// Packets between two mixnodes, with each client's probability.
    under_way: HashMap<u64, Box<[f32]>>,
    /// Only later packets count: before that the network was still filling.
    from: Duration,
    /// Of so many packets one counts, to save time.
    stride: u32,
    left: u32,
    /// What was found about packets that have passed one, two and three mixnodes.
    pub found: [Found; LAYERS],
}

/// What is known of the packets inside a mixnode.
#[derive(Clone, Debug, Default)]
struct Inside {
    /// For each client, how many of the packets are its own on average.
    expected: Vec<f32>,
    packets: u32,
    /// Those that came since the last one left.
    fresh: u32,
    /// By the formula, of the last one that left.
    entropy: f64,
}

/// Averages over packets.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Found {
    packets: f64,
    entropy: f64,
    formula: f64,
    surprise: f64,
    best: f64,
    hits: f64,
}

impl Observer {
    /// Counts one of `stride` packets that leave a mixnode later than `from`.
    pub fn new(nodes: usize, clients: usize, from: Duration, stride: u32) -> Self {
        let inside = Inside { expected: vec![0.0; clients], ..Inside::default() };
        let (mixnodes, under_way) = (vec![inside; nodes], HashMap::new());
        Self { clients, mixnodes, under_way, from, stride, left: 0, found: Default::default() }
    }

    pub(crate) fn arrives(&mut self, node: usize, packet: Header<'_>) {
        if packet.kind() == Kind::Ack {
            return;
        }
        let inside = &mut self.mixnodes[node];
        inside.packets += 1;
        inside.fresh += 1;
        match self.under_way.remove(&packet.id()) {
            Some(likely) => inside.expected.iter_mut().zip(&likely).for_each(|(sum, share)| *sum += share),
            None => inside.expected[packet.sender()] += 1.0,
        }
    }

    pub(crate) fn leaves(&mut self, node: usize, packet: Header<'_>, now: Duration) {
        if packet.kind() == Kind::Ack {
            return;
        }
        let inside = &mut self.mixnodes[node];
        let share = 1.0 / inside.packets as f32;
        let mut likely = vec![0.0; self.clients].into_boxed_slice();
        for (expected, likely) in inside.expected.iter_mut().zip(&mut likely) {
            *likely = *expected * share;
            *expected -= *likely;
        }
        inside.entropy = loopix(inside.fresh, inside.packets - inside.fresh, inside.entropy);
        inside.packets -= 1;
        inside.fresh = 0;
        if inside.packets == 0 {
            inside.expected.fill(0.0);
        }
        let layer = packet.passed() - 1;
        self.left += 1;
        if now >= self.from && self.left.is_multiple_of(self.stride) {
            self.found[layer].add(&likely, packet.sender(), inside.entropy);
        }
        if layer + 1 < LAYERS {
            self.under_way.insert(packet.id(), likely);
        }
    }
}

impl Found {
    fn add(&mut self, likely: &[f32], sender: usize, formula: f64) {
        let entropy: f64 =
            likely.iter().filter(|share| **share > 0.0).map(|share| f64::from(-share * share.log2())).sum();
        let (best, highest) = likely
            .iter()
            .enumerate()
            .fold((0, 0.0), |best, (client, share)| if *share > best.1 { (client, *share) } else { best });
        self.packets += 1.0;
        self.entropy += entropy;
        self.formula += formula;
        self.surprise -= f64::from(likely[sender].log2());
        self.best += f64::from(highest);
        self.hits += f64::from(u8::from(best == sender));
    }

    /// Bits that are missing to know the sender.
    pub fn entropy(&self) -> f64 {
        self.entropy / self.packets
    }

    /// The same for a single mixnode whose packets are all of different senders, by the Loopix paper's formula.
    pub fn formula(&self) -> f64 {
        self.formula / self.packets
    }

    /// Bits that the true sender's name would have told: the same as the entropy, if the probabilities are right.
    pub fn surprise(&self) -> f64 {
        self.surprise / self.packets
    }

    /// How often the likeliest client was the sender, by the probabilities and in fact.
    pub fn guesses(&self) -> (f64, f64) {
        (self.best / self.packets, self.hits / self.packets)
    }
}

/// The entropy of a packet that leaves a mixnode with exponential delays (Piotrowska et al., The Loopix Anonymity System,
/// 2017): `fresh` packets came since the last one left, `old` were there then and stayed, and that one had the entropy
/// `before`.
fn loopix(fresh: u32, old: u32, before: f64) -> f64 {
    let part = |packets: u32, entropy: f64| {
        let share = f64::from(packets) / f64::from(fresh + old);
        if packets == 0 { 0.0 } else { share * (entropy - share.log2()) }
    };
    part(fresh, f64::from(fresh).log2()) + part(old, before)
}

/// What that comes to on average for a busy mixnode with so many packets inside (Danezis, The Traffic Analysis of
/// Continuous-Time Mixes, 2004).
pub fn of_busy_mixnode(packets_inside: f64) -> f64 {
    (std::f64::consts::E * packets_inside).log2().max(0.0)
}
