//! What lies between a client and its entry: it sees the length of every datagram, and loses some.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use crate::tunnels::{next_datagram, socket};

/// It ends with the test's runtime.
pub struct Wire {
    /// What the client takes for the entry.
    pub address: SocketAddr,
    /// Towards the entry, and from it.
    ways: Arc<[Way; 2]>,
}

#[derive(Default)]
struct Way {
    count: AtomicUsize,
    longest: AtomicUsize,
    lost: AtomicUsize,
    /// Longer datagrams are lost, unless it is 0.
    limit: AtomicUsize,
}

impl Wire {
    /// In each direction one datagram of `one_in` is lost.
    pub async fn to(entry: SocketAddr, one_in: usize) -> Self {
        let ((socket, address), ways) = (socket(entry.ip()).await, Arc::<[Way; 2]>::default());
        let wire = Self { address, ways: ways.clone() };
        tokio::spawn(async move {
            let mut client = entry;
            loop {
                let (datagram, from) = next_datagram(&socket).await;
                let (way, to) = if from == entry { (&ways[1], client) } else { (&ways[0], entry) };
                if from != entry {
                    client = from;
                }
                way.longest.fetch_max(datagram.len(), Relaxed);
                if way.count.fetch_add(1, Relaxed) % one_in == one_in - 1
                    || (1..datagram.len()).contains(&way.limit.load(Relaxed))
                {
                    way.lost.fetch_add(1, Relaxed);
                } else {
                    socket.send_to(&datagram, to).await.unwrap();
                }
            }
        });
        wire
    }

    /// As a link with this MTU, and IPv6, that sends no ICMP.
    pub fn narrow_to(&self, mtu: usize) {
        self.ways.iter().for_each(|way| way.limit.store(mtu - 48, Relaxed));
    }

    pub fn longest(&self) -> [usize; 2] {
        self.ways.each_ref().map(|way| way.longest.load(Relaxed))
    }

    pub fn lost(&self) -> [usize; 2] {
        self.ways.each_ref().map(|way| way.lost.load(Relaxed))
    }
}
