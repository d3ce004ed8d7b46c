//! A token bucket for each address.

use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;

use parking_lot::Mutex;

use crate::Peer;

/// Addresses that are remembered. Beyond that the one with the fullest bucket is forgotten, so nobody is locked out by others.
const MOST_ADDRESSES: usize = 1 << 16;

/// How often each address may do something.
#[derive(Debug)]
pub struct RateLimit {
    burst: u64,
    interval: u64,
    buckets: Mutex<Buckets>,
}

/// A bucket is the time at which it is full again.
#[derive(Debug, Default)]
struct Buckets {
    by_address: HashMap<IpAddr, u64>,
    by_time: BTreeSet<(u64, IpAddr)>,
}

impl RateLimit {
    /// `burst` times at once, and then once in `interval` seconds.
    pub fn new(burst: u32, interval: u32) -> Self {
        Self { burst: burst.into(), interval: interval.into(), buckets: Mutex::default() }
    }

    /// Takes a token at `now`, in seconds since any fixed moment. A proxy needs none: it has to limit those behind it.
    ///
    /// # Errors
    /// The seconds until the peer has a token again.
    pub fn take(&self, peer: Peer, now: u64) -> Result<(), u64> {
        self.take_many(peer, now, 1)
    }

    /// As [`Self::take`], for up to a burst of tokens at once.
    ///
    /// # Errors
    /// The time until the peer has that many.
    pub fn take_many(&self, peer: Peer, now: u64, count: u64) -> Result<(), u64> {
        let Peer::At(address) = peer else { return Ok(()) };
        let Buckets { by_address, by_time } = &mut *self.buckets.lock();
        let full_at =
            by_address.get(&address).map_or(now, |at| now.max(*at)).saturating_add(count.saturating_mul(self.interval));
        if let wait @ 1.. = (full_at - now).saturating_sub(self.burst * self.interval) {
            return Err(wait);
        }
        if let Some(before) = by_address.insert(address, full_at) {
            by_time.remove(&(before, address));
        }
        while let Some(&(at, fullest)) = by_time.first()
            && (at <= now || by_time.len() >= MOST_ADDRESSES)
        {
            by_time.pop_first();
            by_address.remove(&fullest);
        }
        by_time.insert((full_at, address));
        Ok(())
    }

    /// Returns a token. A full bucket gets none.
    pub fn give_back(&self, peer: Peer) {
        let Peer::At(address) = peer else { return };
        let Buckets { by_address, by_time } = &mut *self.buckets.lock();
        if let Some(full_at) = by_address.get_mut(&address) {
            by_time.remove(&(*full_at, address));
            *full_at = full_at.saturating_sub(self.interval);
            by_time.insert((*full_at, address));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(number: u32) -> Peer {
        Peer::at(number.to_be_bytes().into())
    }

    #[test]
    fn a_burst_is_followed_by_one_in_each_interval() {
        let limit = RateLimit::new(2, 10);
        let taken = [0, 0, 3, 10, 10, 99, 99, 99].map(|now| limit.take(peer(1), now));
        assert_eq!(taken, [Ok(()), Ok(()), Err(7), Ok(()), Err(10), Ok(()), Ok(()), Err(10)]);
        assert!((0..9).all(|_| limit.take(Peer::Proxy, 99).is_ok()));
    }

    #[test]
    fn tokens_that_are_given_back_never_exceed_the_burst() {
        let limit = RateLimit::new(2, 10);
        for _ in 0..9 {
            assert_eq!([(); 3].map(|()| limit.take(peer(1), 100)), [Ok(()), Ok(()), Err(10)]);
            (0..3).for_each(|_| limit.give_back(peer(1)));
        }
    }

    #[test]
    fn many_addresses_neither_fill_the_memory_nor_free_a_greedy_one() {
        let limit = RateLimit::new(2, 10);
        assert!([0].into_iter().chain(0..70_000).all(|number| limit.take(peer(number), 0).is_ok()));
        assert_eq!(limit.buckets.lock().by_address.len(), MOST_ADDRESSES);
        assert_eq!(limit.take(peer(0), 0), Err(10));
    }
}
