//! Losing packets on purpose, so that a test network can show what monitors make of it. No setting of the program leads here.

use std::sync::atomic::{AtomicU8, Ordering};

use rand::Rng;

/// Percent of the packets that are lost on arrival, of unlisted callers and of listed nodes.
#[derive(Debug, Default)]
pub struct Loss([AtomicU8; 2]);

impl Loss {
    /// Loses so many percent from now on. A node that loses only those of other nodes passes tests and carries nothing.
    pub fn set(&self, from_nodes: u8, from_others: u8) {
        self.0[0].store(from_others, Ordering::Relaxed);
        self.0[1].store(from_nodes, Ordering::Relaxed);
    }

    pub(crate) fn apply<T>(&self, packets: &mut Vec<T>, is_from_node: bool) {
        let percent = self.0[usize::from(is_from_node)].load(Ordering::Relaxed);
        if percent > 0 {
            packets.retain(|_| rand::thread_rng().gen_range(0..100) >= percent);
        }
    }
}
