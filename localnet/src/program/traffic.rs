//! Packets per second and drops by reason, over all nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;

use crate::node::PacketCounts;

/// Makes rates of counts.
pub struct Meter {
    read: Instant,
    /// The last counts of each node, by its place.
    counts: Vec<PacketCounts>,
}

/// What all nodes do together.
#[derive(serde::Serialize)]
pub struct Traffic {
    /// Sent from node to node since the reading before: a packet counts at each hop.
    packets_per_second: u128,
    /// Since the nodes' start, the most frequent reason first.
    dropped: Vec<(String, u64)>,
    silent_nodes: usize,
}

impl Meter {
    /// For nodes that start now.
    pub fn new(now: Instant) -> Self {
        Self { read: now, counts: Vec::new() }
    }

    /// Takes each node's counts; `None` for one that does not answer.
    pub fn read(&mut self, answers: Vec<Option<PacketCounts>>, now: Instant) -> Traffic {
        let silent_nodes = answers.iter().filter(|answer| answer.is_none()).count();
        self.counts.resize_with(answers.len(), PacketCounts::default);
        let (mut sent, mut dropped) = (0, BTreeMap::<String, u64>::new());
        for (known, answer) in self.counts.iter_mut().zip(answers) {
            if let Some(counts) = answer {
                // A node that was restarted counts from zero.
                sent += counts.sent.checked_sub(known.sent).unwrap_or(counts.sent);
                *known = counts;
            }
            for (reason, count) in known.dropped.iter().filter(|(_, count)| **count > 0) {
                *dropped.entry(reason.clone()).or_default() += count;
            }
        }
        let mut dropped = Vec::from_iter(dropped);
        dropped.sort_by_key(|(_, count)| Reverse(*count));
        let elapsed = now - std::mem::replace(&mut self.read, now);
        Traffic { packets_per_second: u128::from(sent) * 1000 / elapsed.as_millis().max(1), dropped, silent_nodes }
    }
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} packets/s", self.packets_per_second)?;
        if self.silent_nodes > 0 {
            write!(f, " (offline nodes: {})", self.silent_nodes)?;
        }
        let reasons: Vec<_> = self.dropped.iter().map(|(reason, count)| format!("{count} {reason}")).collect();
        write!(f, ", dropped: {}", if reasons.is_empty() { "none".to_owned() } else { reasons.join(", ") })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn rates_hold_across_silence_and_restarts() {
        let start = Instant::now();
        let mut meter = Meter::new(start);
        let mut read = |seconds, answers| meter.read(answers, start + Duration::from_secs(seconds)).to_string();
        let node = |sent, reason: &str, count| Some(PacketCounts { sent, dropped: [(reason.into(), count)].into() });
        assert_eq!(read(2, vec![node(10, "a", 0), node(30, "b", 0)]), "20 packets/s, dropped: none");
        assert_eq!(read(3, vec![node(15, "a", 1), None]), "5 packets/s (offline nodes: 1), dropped: 1 a");
        assert_eq!(read(4, vec![node(15, "a", 1), node(7, "b", 2)]), "7 packets/s, dropped: 2 b, 1 a");
    }
}
