//! How much of the relay one address may use.

use std::collections::HashMap;
use std::time::Duration;

use nym_admission::{MAX_TUNNELS_PER_SERVER, Peer, RateLimit};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::MAX_TUNNELS;
use super::places::{Holder, Places};
use super::servers::Destination;

/// New tunnels of an address. A purchase from 20 signers needs about 25.
const TUNNELS: Rate = Rate { burst: 200, per_second: 10 };
/// Bytes that an address sends, and receives.
const UPLOAD: Rate = Rate { burst: 2_000_000, per_second: 100_000 };
const DOWNLOAD: Rate = Rate { burst: 32_000_000, per_second: 2_000_000 };
/// Bytes that a message counts beside its content, so that empty ones are limited too.
const MESSAGE_OVERHEAD: u64 = 64;

#[derive(Clone, Copy)]
struct Rate {
    burst: u32,
    per_second: u32,
}

impl Rate {
    /// Its unit of time is the nanosecond.
    fn limit(self) -> RateLimit {
        RateLimit::new(self.burst, 1_000_000_000 / self.per_second)
    }
}

pub(super) struct Limits {
    all: Mutex<Places>,
    /// Only allowed servers get an entry.
    by_server: Mutex<HashMap<Destination, Places>>,
    tunnels: RateLimit,
    upload: RateLimit,
    download: RateLimit,
    started: Instant,
}

/// One tunnel's part of the limits. Dropping it frees the tunnel's places.
pub(super) struct Allowance<'a> {
    limits: &'a Limits,
    peer: Peer,
    holder: Holder,
}

impl Limits {
    pub(super) fn new() -> Self {
        let [tunnels, upload, download] = [TUNNELS, UPLOAD, DOWNLOAD].map(Rate::limit);
        let all = Mutex::new(Places::new(MAX_TUNNELS));
        Self { all, by_server: Mutex::default(), tunnels, upload, download, started: Instant::now() }
    }

    /// `None` if the peer has too many tunnels, or opens them too quickly.
    pub(super) fn admit(&self, peer: Peer) -> Option<Allowance<'_>> {
        self.tunnels.take(peer, self.now()).ok()?;
        let holder = Holder::default();
        self.all.lock().take(peer, &holder)?;
        Some(Allowance { limits: self, peer, holder })
    }

    fn now(&self) -> u64 {
        self.started.elapsed().as_nanos().try_into().unwrap_or(u64::MAX)
    }
}

impl Allowance<'_> {
    /// Takes one of the places for tunnels to a server. `None` if the peer has its share of them.
    pub(super) fn reserve(&self, server: &Destination) -> Option<()> {
        let mut by_server = self.limits.by_server.lock();
        let places = by_server.entry(server.clone()).or_insert_with(|| Places::new(MAX_TUNNELS_PER_SERVER));
        places.take(self.peer, &self.holder)
    }

    /// Waits until another peer has taken one of its places.
    pub(super) async fn evicted(&self) {
        self.holder.notified().await;
    }

    /// Waits until the peer may send a message of this length.
    pub(super) async fn upload(&self, length: usize) {
        self.wait(&self.limits.upload, length).await;
    }

    /// Waits until the peer may receive a message of this length.
    pub(super) async fn download(&self, length: usize) {
        self.wait(&self.limits.download, length).await;
    }

    async fn wait(&self, limit: &RateLimit, length: usize) {
        while let Err(wait) = limit.take_many(self.peer, self.limits.now(), length as u64 + MESSAGE_OVERHEAD) {
            sleep(Duration::from_nanos(wait)).await;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use futures::FutureExt as _;
    use nym_net::MAX_RELAY_MESSAGE;
    use tokio::time::advance;

    use super::*;

    fn peer(number: u8) -> Peer {
        Peer::at([203, 0, 113, number].into())
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_opens_tunnels_at_a_limited_rate_and_all_share_a_limited_number() {
        let limits = Limits::new();
        let opened = |peer: Peer| (0..MAX_TUNNELS).filter(|_| limits.admit(peer).is_some()).count();
        assert_eq!([opened(peer(1)), opened(peer(1)), opened(peer(2))], [200, 0, 200]);
        advance(Duration::from_secs(1)).await;
        assert_eq!(opened(peer(1)), 10);
        let held: Vec<_> = std::iter::from_fn(|| limits.admit(Peer::Proxy)).collect();
        assert_eq!(held.len(), MAX_TUNNELS);
        assert!(limits.admit(peer(3)).is_some());
        let evicted: Vec<_> = (0..MAX_TUNNELS).filter(|age| held[*age].evicted().now_or_never().is_some()).collect();
        assert_eq!(evicted, [0]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_tunnels_of_an_address_are_slowed_down_together() {
        let limits = Limits::new();
        let [first, second, other] = [1, 1, 2].map(|number| limits.admit(peer(number)).unwrap());
        while first.upload(MAX_RELAY_MESSAGE).now_or_never().is_some() {}
        assert!(second.upload(MAX_RELAY_MESSAGE).now_or_never().is_none());
        assert!(other.upload(MAX_RELAY_MESSAGE).now_or_never().is_some());

        // The clock is virtual: the burst is free, and the other 68 MB take 34 s.
        for _ in 0..100_000_000 / MAX_RELAY_MESSAGE {
            second.download(MAX_RELAY_MESSAGE).await;
        }
        assert_eq!(limits.started.elapsed().as_secs(), 34);
    }
}
