//! What becomes of packets (2.4, 2.7, 2.8): whoever has one asks here, and does what the answer says. No sockets, no clock.

use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_packets::{ForwardRequest, KeyRotation, OutgoingPacket};

use crate::config::Mode;
use crate::counters::{Counters, DropReason, add};
use crate::gateway::acks::Arrival;
use crate::gateway::clients::Clients;
use crate::mixing::egress::Outgoing;
use crate::mixing::loops::Loops;
use crate::mixing::next_hops::NextHops;
use crate::mixing::processor::Wish;

/// The longest delay that a sender can ask for (2.4).
const LONGEST_DELAY: Duration = Duration::from_secs(10);

/// The client to which upstream's clients address cover packets that are to be dropped.
const NOBODY: [u8; 32] = [0; 32];

/// Decides about packets, and counts them.
#[derive(Debug)]
pub struct Router {
    /// What the node does.
    pub mode: Mode,
    /// Where packets may go.
    pub next_hops: Arc<NextHops>,
    /// Whom packets may be for.
    pub clients: Arc<Clients>,
    /// What the node sends to itself.
    pub loops: Loops,
    /// What it has decided so far.
    pub counters: Arc<Counters>,
}

/// A packet that goes on.
#[derive(Debug)]
pub enum Departure {
    /// At once.
    Now(Outgoing),
    /// Not before its time.
    At(Instant, Outgoing),
    /// The ack, once its message is safe.
    WhenSafe(Arrival),
}

impl Router {
    /// Takes what was found in another node's packet. Delays count from `arrived`.
    pub fn receive(
        &self,
        found: Result<Wish, DropReason>,
        rotation: KeyRotation,
        arrived: Instant,
    ) -> Option<Departure> {
        match found {
            Ok(Wish::Forward { next, delay }) => {
                add(&self.counters.forward_received, 1);
                if !self.mode.mixes() {
                    return self.drop(DropReason::NotMixing);
                }
                if delay > LONGEST_DELAY {
                    add(&self.counters.excessive_delays, 1);
                }
                let next = self.check(next, rotation)?;
                Some(Departure::At(arrived + delay.min(LONGEST_DELAY), next))
            }
            Ok(Wish::Deliver { client, message, ack }) => {
                add(&self.counters.final_received, 1);
                if client == self.loops.identity() {
                    self.loops.receive(&message);
                    return self.check(ack?, rotation).map(Departure::Now);
                }
                if !self.mode.has_clients() {
                    return self.drop(DropReason::NoClients);
                }
                let delivered = self.clients.deliver(client, message, arrived);
                if let Err(reason) = delivered
                    && client != NOBODY
                {
                    self.counters.drop_packets(reason, 1);
                }
                // Whoever sends to nobody shall not find out by the ack.
                // But a message that found no room is to be sent once more.
                let ack = ack.filter(|_| delivered != Err(DropReason::MailboxFull));
                let ack = ack.and_then(|ack| self.check(ack, rotation));
                Some(Departure::WhenSafe(Arrival { at: arrived, message: delivered.ok(), ack }))
            }
            Err(reason) => self.drop(reason),
        }
    }

    /// Whether a packet goes to a monitor's agent, and so is no user's.
    pub(crate) fn is_for_agent(&self, wish: &Wish) -> bool {
        match wish {
            Wish::Forward { next, .. } => self.next_hops.is_only_agent(next.next_hop.socket_addr()),
            Wish::Deliver { client, .. } => self.clients.is_agent(*client),
        }
    }

    /// Takes a client's packet for its first hop.
    pub fn inject(&self, ForwardRequest { rotation, packet }: ForwardRequest) -> Option<Outgoing> {
        self.check(packet, rotation)
    }

    fn check(&self, next: OutgoingPacket, rotation: KeyRotation) -> Option<Outgoing> {
        if self.next_hops.contains(next.next_hop.socket_addr()) {
            Some(Outgoing { next, rotation })
        } else {
            self.drop(DropReason::UnknownNextHop)
        }
    }

    fn drop<T>(&self, reason: DropReason) -> Option<T> {
        self.counters.drop_packets(reason, 1);
        None
    }
}
