//! Places that are shared fairly: whoever has some gets no more while he holds as many as are free. One address can
//! therefore take half of them, two a third each, and there is always room for one that has none.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;

/// Who takes places.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Peer {
    /// A reverse proxy, which speaks for many.
    Proxy,
    /// Everybody at an address; of IPv6 everybody in a network of 64 bits, which is what one customer gets.
    At(IpAddr),
}

impl Peer {
    /// Who is at an address that is no proxy's.
    pub fn at(address: IpAddr) -> Self {
        Self::At(match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6((address.to_bits() & !u128::from(u64::MAX)).into()),
            address => address,
        })
    }

    /// Who sent a request that came from this peer, given its last `X-Forwarded-For` header. Only a proxy is believed, and only
    /// the entry that it appended: the client wrote the others. Without a valid entry it is the proxy itself.
    #[must_use]
    pub fn forwarding(self, forwarded_for: Option<&[u8]>) -> Self {
        let client = || {
            let last = str::from_utf8(forwarded_for?.rsplit(|byte| *byte == b',').next()?).ok()?.trim();
            // Some proxies write the port, too.
            last.parse().ok().or_else(|| Some(last.parse::<SocketAddr>().ok()?.ip()))
        };
        if self == Self::Proxy { client().map_or(self, Self::at) } else { self }
    }
}

/// A number of places. Clones share them.
#[derive(Clone, Debug)]
pub struct Places {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    total: usize,
    held: Mutex<Held>,
}

#[derive(Debug, Default)]
struct Held {
    all: usize,
    by_address: HashMap<IpAddr, usize>,
}

/// Places that are held until this is dropped.
#[derive(Debug)]
pub struct Taken {
    places: Places,
    peer: Peer,
    count: usize,
}

impl Places {
    /// So many places, all free.
    pub fn new(total: usize) -> Self {
        Self { shared: Arc::new(Shared { total, held: Mutex::default() }) }
    }

    /// Takes places at once; `None` if so many are not free, or the peer has its share.
    pub fn take(&self, peer: Peer, count: usize) -> Option<Taken> {
        let mut held = self.shared.held.lock();
        let free = self.shared.total.saturating_sub(held.all);
        if count > free {
            return None;
        }
        if let Peer::At(address) = peer {
            let own = held.by_address.get(&address).copied().unwrap_or_default();
            if own > 0 && own + count > free {
                return None;
            }
            held.by_address.insert(address, own + count);
        }
        held.all += count;
        Some(Taken { places: self.clone(), peer, count })
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        let mut held = self.places.shared.held.lock();
        held.all -= self.count;
        if let Peer::At(address) = self.peer
            && let Some(own) = held.by_address.get_mut(&address)
        {
            *own -= self.count;
            if *own == 0 {
                held.by_address.remove(&address);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    fn peer(address: &str) -> Peer {
        Peer::at(address.parse().unwrap())
    }

    /// As many as it gets.
    fn greedy(places: &Places, peer: Peer) -> Vec<Taken> {
        std::iter::from_fn(|| places.take(peer, 1)).collect()
    }

    #[test]
    fn the_greedy_leave_room_for_others() {
        let places = Places::new(100);
        let first = greedy(&places, peer("203.0.113.1"));
        assert_eq!(first.len(), 50);
        let second = greedy(&places, peer("203.0.113.2"));
        assert_eq!(second.len(), 25);
        let modest = places.take(peer("203.0.113.3"), 1).unwrap();
        drop(first);
        assert!(places.take(peer("203.0.113.2"), 1).is_some());
        drop((second, modest));
        assert_eq!(greedy(&places, Peer::Proxy).len(), 100, "a proxy speaks for many");
        assert_eq!(places.shared.held.lock().all, 0);
        assert!(places.shared.held.lock().by_address.is_empty());
    }

    #[test]
    fn the_last_place_is_for_one_that_has_none() {
        let places = Places::new(3);
        let _others: Vec<_> = (1..=2).map(|last| places.take(Peer::at([10, 0, 0, last].into()), 1).unwrap()).collect();
        assert!(places.take(peer("10.0.0.1"), 1).is_none());
        assert!(places.take(peer("10.0.0.9"), 2).is_none());
        assert!(places.take(peer("10.0.0.9"), 1).is_some());
    }

    #[test]
    fn one_customer_is_one_peer() {
        assert_eq!(peer("2001:db8:1:2::1"), peer("2001:db8:1:2:ffff::9"));
        assert_ne!(peer("2001:db8:1:2::1"), peer("2001:db8:1:3::1"));
        assert_eq!(peer("::ffff:203.0.113.1"), peer("203.0.113.1"));
        assert_ne!(peer("203.0.113.1"), peer("203.0.113.2"));
    }
}
