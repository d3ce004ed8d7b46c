//! Places for tunnels. Those who hold many give way to those who hold few, so holding them keeps nobody out.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use nym_admission::Peer;
use tokio::sync::Notify;

/// A tunnel holds its places until it drops this. It is notified when it loses one, and must then close.
pub(super) type Holder = Arc<Notify>;

pub(super) struct Places {
    total: usize,
    /// The oldest first.
    taken: Vec<(Peer, Weak<Notify>)>,
}

impl Places {
    pub(super) fn new(total: usize) -> Self {
        Self { total, taken: Vec::new() }
    }

    /// Takes a free place, or else the oldest one of the peer that has most. `None` unless that peer has at least two more.
    pub(super) fn take(&mut self, peer: Peer, holder: &Holder) -> Option<()> {
        self.taken.retain(|(_, holder)| holder.strong_count() > 0);
        if self.taken.len() >= self.total {
            let (_, evicted) = self.taken.remove(self.to_evict(peer)?);
            evicted.upgrade().inspect(|holder| holder.notify_one());
        }
        self.taken.push((peer, Arc::downgrade(holder)));
        Some(())
    }

    fn to_evict(&self, newcomer: Peer) -> Option<usize> {
        let mut counts = HashMap::from([(newcomer, 0_usize)]);
        for (peer, _) in &self.taken {
            *counts.entry(*peer).or_default() += 1;
        }
        let most = counts.values().max().filter(|most| **most > counts[&newcomer] + 1)?;
        self.taken.iter().position(|(peer, _)| counts[peer] == *most)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn take(places: &mut Places, address: u8) -> Option<Holder> {
        let holder = Holder::default();
        places.take(Peer::at([203, 0, 113, address].into()), &holder).map(|()| holder)
    }

    #[test]
    fn greedy_addresses_end_with_equal_shares_and_never_evict_a_modest_one() {
        let mut places = Places::new(129);
        let mut held = vec![(0, take(&mut places, 0).expect("all places are free"))];
        for address in 1..=8 {
            held.extend(std::iter::from_fn(|| Some((address, take(&mut places, address)?))).take(1000));
        }
        held.retain(|(_, holder)| holder.notified().now_or_never().is_none());
        let count = |address| held.iter().filter(|(holder, _)| *holder == address).count();
        assert_eq!([0, 1, 2, 3, 4, 5, 6, 7, 8].map(count), [1, 16, 16, 16, 16, 16, 16, 16, 16]);
    }

    #[test]
    fn the_only_place_of_an_address_is_never_taken() {
        let mut places = Places::new(3);
        let mut held: Vec<_> = (1..=4).filter_map(|address| take(&mut places, address)).collect();
        assert_eq!(held.len(), 3);
        held.pop();
        assert!(take(&mut places, 4).is_some());
    }
}
