//! What a node counts: packets that went their way, and why others did not.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::sessions::Sessions;

/// Why a packet goes no further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DropReason {
    /// It was made for another key, changed on the way, or is no packet at all.
    Malformed,
    /// It was made for the packet key of a rotation that is over, or not near yet.
    OtherRotation,
    /// It has been here before.
    Replayed,
    /// It is to be mixed, and this node is a gateway.
    NotMixing,
    /// It has arrived, and this node has no clients.
    NoClients,
    /// It is for somebody who never registered here.
    UnknownClient,
    /// Its client has not fetched earlier messages, and no more fit.
    MailboxFull,
    /// It is to go to an address that is no node's.
    UnknownNextHop,
    /// More packets are waiting than may be delayed at a time.
    TooManyDelayed,
    /// The next hop takes packets more slowly than they come.
    QueueFull,
    /// The next hop does not answer, or there are connections to too many.
    Unreachable,
    /// Its client has no bandwidth left.
    OutOfBandwidth,
    /// Its message could not be written to disk, so it is not acknowledged and its sender tries again.
    NotStored,
}

impl DropReason {
    /// Every reason.
    pub const ALL: [Self; 13] = [
        Self::Malformed,
        Self::OtherRotation,
        Self::Replayed,
        Self::NotMixing,
        Self::NoClients,
        Self::UnknownClient,
        Self::MailboxFull,
        Self::UnknownNextHop,
        Self::TooManyDelayed,
        Self::QueueFull,
        Self::Unreachable,
        Self::OutOfBandwidth,
        Self::NotStored,
    ];

    /// Its name for programs: `unknown_next_hop`.
    pub fn name(self) -> String {
        let mut name = String::new();
        for letter in format!("{self:?}").chars() {
            if letter.is_uppercase() && !name.is_empty() {
                name.push('_');
            }
            name.push(letter.to_ascii_lowercase());
        }
        name
    }
}

/// Counts since the node started.
#[derive(Debug, Default)]
pub struct Counters {
    /// Packets from other nodes that were unwrapped and are to go on.
    pub(crate) forward_received: AtomicU64,
    /// Packets from other nodes whose way ends here.
    pub(crate) final_received: AtomicU64,
    /// Packets written to connections.
    pub(crate) sent: AtomicU64,
    /// Acks released for messages that have arrived.
    pub(crate) acks: AtomicU64,
    /// Packets whose sender asked for a longer delay than the node allows.
    pub(crate) excessive_delays: AtomicU64,
    pub(crate) loops_sent: AtomicU64,
    pub(crate) loops_returned: AtomicU64,
    pub(crate) loops_lost: AtomicU64,
    pub(crate) loops_unexplained: AtomicU64,
    dropped: [AtomicU64; DropReason::ALL.len()],
    /// Open connections.
    pub(crate) from_nodes: Open,
    pub(crate) from_clients: Open,
    pub(crate) relayed: Open,
    pub(crate) sessions: Mutex<Sessions>,
    pub(crate) relay: nym_exits::Counters,
}

/// Counts the guards that it has handed out and that still exist.
#[derive(Debug, Default)]
pub(crate) struct Open(Arc<()>);

impl Open {
    pub(crate) fn guard(&self) -> Arc<()> {
        self.0.clone()
    }

    pub(crate) fn get(&self) -> u64 {
        Arc::strong_count(&self.0) as u64 - 1
    }
}

/// Packets that the node sent to itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoopCounts {
    /// All of them.
    pub sent: u64,
    /// Those that have come back.
    pub returned: u64,
    /// Those that did not come back in time.
    pub lost: u64,
    /// How many of the lost ones neither the node's own links nor the usual losses of others explain.
    pub unexplained: u64,
}

impl Counters {
    /// Packets that the node sent to itself.
    pub fn loops(&self) -> LoopCounts {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        LoopCounts {
            sent: load(&self.loops_sent),
            returned: load(&self.loops_returned),
            lost: load(&self.loops_lost),
            unexplained: load(&self.loops_unexplained),
        }
    }

    /// Packets dropped for a reason.
    pub fn dropped(&self, reason: DropReason) -> u64 {
        self.dropped[reason as usize].load(Ordering::Relaxed)
    }

    /// Packets written to connections.
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    pub(crate) fn drop_packets(&self, reason: DropReason, packets: usize) {
        tracing::trace!(?reason, packets, "dropped");
        add(&self.dropped[reason as usize], packets);
    }
}

pub(crate) fn add(counter: &AtomicU64, packets: usize) {
    counter.fetch_add(u64::try_from(packets).unwrap_or(u64::MAX), Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use super::DropReason;

    #[test]
    fn every_reason_has_its_place() {
        for (place, reason) in DropReason::ALL.into_iter().enumerate() {
            assert_eq!(reason as usize, place);
        }
        assert_eq!(DropReason::UnknownNextHop.name(), "unknown_next_hop");
    }
}
