//! Packets that a node sends to itself (2.9): its links are never silent, and it notices when packets get lost.

mod ring;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_io::clock;
use nym_packets::{
    AckKey, Acknowledged, Destination, FragmentId, HeaderPlan, PacketError, PacketSize, PublicKey, ReplyBlock, SetId,
    Version, seal_cover,
};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use rand::{CryptoRng, Rng, RngCore};
pub(crate) use ring::Ring;

use crate::counters::{Counters, DropReason, add};
use crate::data_plane::DataPlane;
use crate::mixing::egress::Outgoing;
use crate::router::Router;

/// What does not come back within it is lost.
const PATIENCE: Duration = Duration::from_secs(30);
/// How long before its time a loop is made. Then it waits among the packets of others and leaves as they do.
const LEAD: Duration = Duration::from_millis(20);
/// Loops that are judged together.
const JUDGED: u64 = 100;
/// How many of them may get lost at other nodes.
const USUALLY_LOST: u64 = 10;

/// The loops that are on their way.
#[derive(Debug)]
pub struct Loops {
    identity: [u8; 32],
    key: AckKey,
    state: Mutex<State>,
    counters: Arc<Counters>,
}

#[derive(Debug, Default)]
struct State {
    /// Each with the time by which it has to be back.
    on_their_way: VecDeque<(Instant, FragmentId)>,
    returned: u64,
    lost: u64,
    /// Packets that were sent, and that got lost on this node's own links, when the last loops were judged.
    judged_at: [u64; 2],
}

impl Loops {
    /// The loops of the node with this identity.
    pub fn new(identity: [u8; 32], counters: Arc<Counters>) -> Self {
        Self { identity, key: AckKey::generate(&mut OsRng), state: Mutex::default(), counters }
    }

    /// Whom acks of loops are for. Other nodes' loops are for it as well, if it is a gateway.
    pub(crate) fn identity(&self) -> [u8; 32] {
        self.identity
    }

    /// A new loop, which is to leave at `time`; none if the node has no place in the network.
    ///
    /// It is what clients send: a message to a gateway, whose ack comes back. So it passes the links that packets pass from
    /// here on, and those on which they come here.
    fn send(&self, ring: &Ring, time: Instant) -> Result<Option<Outgoing>, PacketError> {
        let rng = &mut OsRng;
        let Some(way) = ring.way(&self.identity, rng) else { return Ok(None) };
        let plan = |route, address| HeaderPlan {
            route,
            destination: Destination { address, identifier: [0; 16] },
            version: Version::default(),
        };
        let id = FragmentId { set: SetId::random(rng), index: 1 };
        let mut plaintext = self.key.seal(Acknowledged::Fragment(id), &plan(&way.back, self.identity), rng)?;
        // For nobody: any bytes are a public key.
        plaintext.extend(seal_cover(PacketSize::Regular, &PublicKey::from_bytes(rng.r#gen()), rng)?);
        let next =
            ReplyBlock::new(&plan(&way.there, way.gateway), rng)?.into_packet(&plaintext, PacketSize::Regular)?;
        self.state.lock().on_their_way.push_back((time + PATIENCE, id));
        add(&self.counters.loops_sent, 1);
        Ok(Some(Outgoing { next, rotation: ring.rotation() }))
    }

    /// Takes an ack for this node, which is that of a loop, or of somebody who plays.
    pub(crate) fn receive(&self, ack: &[u8]) {
        let Ok(Acknowledged::Fragment(id)) = self.key.open(ack) else { return };
        let state = &mut *self.state.lock();
        if let Some(place) = state.on_their_way.iter().position(|(_, sent)| *sent == id) {
            state.on_their_way.remove(place);
            state.returned += 1;
            add(&self.counters.loops_returned, 1);
            state.judge(&self.counters);
        }
    }

    /// Counts what has not come back by `now`.
    fn give_up(&self, now: Instant) {
        let state = &mut *self.state.lock();
        while state.on_their_way.pop_front_if(|(by, _)| *by <= now).is_some() {
            state.lost += 1;
            add(&self.counters.loops_lost, 1);
            state.judge(&self.counters);
        }
    }
}

impl State {
    /// Says so if more loops are lost than this node's own links explain.
    fn judge(&mut self, counters: &Counters) {
        if self.returned + self.lost < JUDGED {
            return;
        }
        let lost_on_links = counters.dropped(DropReason::Unreachable) + counters.dropped(DropReason::QueueFull);
        let now = [counters.sent(), lost_on_links];
        let [sent, dropped] = [0, 1].map(|index| now[index] - self.judged_at[index]);
        let explained = JUDGED * dropped / (sent + dropped).max(1);
        let unexplained = self.lost.saturating_sub(explained + USUALLY_LOST);
        if unexplained > 0 {
            let lost = self.lost;
            tracing::warn!(
                "{lost} of {JUDGED} loop packets did not come back, and this node's own link failures explain \
                 {explained}: other nodes are dropping packets, or an attacker is delaying traffic to trace \
                 it"
            );
            add(&counters.loops_unexplained, usize::try_from(unexplained).unwrap_or(usize::MAX));
        }
        (self.returned, self.lost, self.judged_at) = (0, 0, now);
    }
}

/// Sends loops for ever, at random times with this average between them.
pub(crate) async fn send(data_plane: Arc<DataPlane>, average: Duration) {
    let mut next = clock::now();
    loop {
        next += exponential(average, &mut OsRng);
        tokio::time::sleep_until((next.checked_sub(LEAD).unwrap_or(next)).into()).await;
        let Router { loops, next_hops, .. } = data_plane.router();
        loops.give_up(clock::now());
        match loops.send(&next_hops.ring(), next) {
            Ok(Some(packet)) => data_plane.delay([(next, packet)]),
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "cannot build a loop packet"),
        }
    }
}

/// A random time with an exponential distribution.
fn exponential(average: Duration, rng: &mut (impl RngCore + CryptoRng)) -> Duration {
    average.mul_f64(-rng.gen_range(f64::MIN_POSITIVE..1.0).ln())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn losses_are_judged_by_what_the_nodes_own_links_lose() {
        // Of 100 loops, of 1000 packets on the links.
        for (lost, dropped, unexplained) in [(10, 0, 0), (11, 0, 1), (60, 500, 0), (60, 100, 40), (100, 1000, 0)] {
            let counters = Counters::default();
            add(&counters.sent, 1000 - dropped);
            counters.drop_packets(DropReason::Unreachable, dropped);
            let mut state = State { returned: JUDGED - lost, lost, ..State::default() };
            state.judge(&counters);
            assert_eq!(counters.loops().unexplained, unexplained, "{lost} {dropped}");
            assert_eq!((state.returned, state.lost), (0, 0));
        }
    }
}
