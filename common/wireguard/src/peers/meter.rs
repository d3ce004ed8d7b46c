//! What a peer pays: the bytes of authentic messages with a packet in them, in both directions.

use std::net::SocketAddr;
use std::time::Duration;

use nym_netstack::packet::Content;

use crate::{GATEWAY_IPV4, GATEWAY_IPV6, METADATA, Refused};

/// What a byte of the free fare takes: 64 KB in a second,
const FREE_BYTE: Duration = Duration::from_nanos(15_625);
/// and so much of that at once. More is paid for.
const FREE_BURST: Duration = Duration::from_secs(4);
/// Bytes for a peer that says nothing, not even WireGuard's keepalive: all that a server can cost one that has left.
const MOST_UNANSWERED: usize = 32 << 20;

/// Whether a packet costs something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fare {
    /// Pings of the gateway and its metadata service, which a peer needs most when it has no balance.
    Free,
    /// All else.
    Paid,
}

/// A peer's bytes. The three add up to what it was credited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// What is left.
    pub balance: u64,
    /// Charged for messages from it.
    pub received: u64,
    /// Charged for messages to it.
    pub sent: u64,
    /// Since it was last heard, or added.
    pub idle: Duration,
}

#[derive(Default)]
pub(super) struct Meter {
    pub(super) balance: u64,
    received: u64,
    sent: u64,
    heard: Duration,
    unanswered: usize,
    /// When the free bytes would have passed at their rate.
    free_until: Duration,
}

impl Fare {
    /// Of what goes between a peer and this address.
    pub fn of(other: SocketAddr, content: Content<'_>) -> Self {
        match content {
            Content::Tcp { .. } if other == METADATA => Self::Free,
            Content::Echo(_) if other.ip() == GATEWAY_IPV4 || other.ip() == GATEWAY_IPV6 => Self::Free,
            _ => Self::Paid,
        }
    }
}

impl Meter {
    pub(super) fn new(balance: u64) -> Self {
        Self { balance, ..Self::default() }
    }

    pub(super) fn usage(&self, now: Duration) -> Usage {
        Usage { balance: self.balance, received: self.received, sent: self.sent, idle: now.saturating_sub(self.heard) }
    }

    pub(super) fn hear(&mut self, now: Duration) {
        (self.heard, self.unanswered) = (now, 0);
    }

    pub(super) fn receive(&mut self, len: usize, fare: Fare, now: Duration) -> Result<(), Refused> {
        self.received += self.charge(len, fare, now)?;
        Ok(())
    }

    pub(super) fn send(&mut self, len: usize, fare: Fare, now: Duration) -> Result<(), Refused> {
        if self.unanswered >= MOST_UNANSWERED {
            return Err(Refused::Unanswered);
        }
        self.sent += self.charge(len, fare, now)?;
        self.unanswered += len;
        Ok(())
    }

    /// The last message passes for whatever is left.
    fn charge(&mut self, len: usize, fare: Fare, now: Duration) -> Result<u64, Refused> {
        if fare == Fare::Free && self.free_until < now + FREE_BURST {
            self.free_until = self.free_until.max(now) + FREE_BYTE * len.try_into().unwrap_or(u32::MAX);
            return Ok(0);
        }
        let price = self.balance.min(len as u64);
        self.balance -= price;
        if price == 0 { Err(Refused::Exhausted) } else { Ok(price) }
    }
}
