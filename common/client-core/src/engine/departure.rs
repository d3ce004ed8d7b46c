//! Which packet leaves when (4.7 to 4.9).

use std::time::Duration;

use nym_packets::{ForwardRequest, FragmentId, Hop, KeyRotation, Recipient};
use rand::Rng;
use rand_chacha::ChaCha20Rng;

use super::held::HeldBlock;
use super::poisson::Stream;
use super::{Content, Engine, PacketFormat, Result};
use crate::topology::Topology;

/// What needs nothing but its turn.
#[derive(Debug)]
pub(super) enum Ready {
    Part(FragmentId, Way),
    /// The application has made it, and sees to it that it arrives.
    Premade(ForwardRequest),
    /// A cover packet outside the schedule.
    Loop,
}

/// How a part gets to where it should.
#[derive(Debug)]
pub(super) enum Way {
    /// By a route that is still to be chosen.
    Route(Recipient),
    /// By somebody's reply block.
    ReplyBlock(Box<HeldBlock>),
}

impl<F: PacketFormat> Engine<F> {
    /// A packet that is due, for the gateway to forward.
    pub fn next_packet(&mut self, now: Duration) -> Option<ForwardRequest> {
        self.repeat_lost(now);
        self.repeat_requests(now);
        // The earlier moment first: on a machine so slow that both are always due, messages have to leave, too.
        let moments = self.cover.as_ref().zip(self.departures.as_ref());
        let cover_waits = moments.is_some_and(|(cover, departures)| departures.next() < cover.next());
        if !cover_waits && is_due(&mut self.cover, now, &mut self.rng) {
            return self.cover_packet();
        }
        if self.departures.is_none() {
            return self.queued_packet(now);
        }
        if is_due(&mut self.departures, now, &mut self.rng) {
            return self.queued_packet(now).or_else(|| self.cover_packet());
        }
        None
    }

    fn queued_packet(&mut self, now: Duration) -> Option<ForwardRequest> {
        while let Some(ready) = self.lanes.pop() {
            let (part, way) = match ready {
                Ready::Part(part, way) => (part, way),
                Ready::Premade(packet) => return Some(packet),
                Ready::Loop => return self.cover_packet(),
            };
            match self.packet(part, way) {
                Ok(Some((packet, travel))) => {
                    self.unacknowledged.start_timer(part, now, self.patience(travel));
                    return Some(packet);
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::debug!(%error, "cannot build a packet now; it will be retransmitted");
                    self.unacknowledged.start_timer(part, now, self.patience(Duration::ZERO));
                }
            }
        }
        None
    }

    /// The packet of a part, and how long nodes keep it and its ack. Nothing if the ack has come while the part waited to be
    /// sent again.
    fn packet(&mut self, part: FragmentId, way: Way) -> Result<Option<(ForwardRequest, Duration)>> {
        let Some(parcel) = self.unacknowledged.get(part) else { return Ok(None) };
        let made_for = match &way {
            Way::Route(_) => self.topology.rotation(),
            Way::ReplyBlock(block) => block.rotation,
        };
        // The gateway sends the ack on as a packet of the same rotation. Whoever gave the reply block may have heard of new
        // keys before this client has: then nodes have to try both.
        let topology = topology_of(made_for, &self.topology, self.earlier_topology.as_ref());
        let rotation = if topology.rotation() == made_for { made_for } else { KeyRotation::Unknown };
        let (delay, rng) = (self.config.acknowledgements.average_ack_delay, &mut self.rng);
        let ack_route = topology.route(self.address.gateway, delay, rng)?;
        let content = Content::Part(part, &parcel.bytes);
        let delay = self.config.traffic.average_packet_delay;
        let (packet, there) = match way {
            Way::Route(recipient) => {
                let route = self.topology.route(recipient.gateway, delay, rng)?;
                (self.format.packet(content, &ack_route, &route, &recipient, rng)?, travel(&route))
            }
            // Its maker has chosen the delays.
            Way::ReplyBlock(held) => (self.format.answer(content, &ack_route, held.keyed, rng)?, delay * 3),
        };
        Ok(Some((ForwardRequest { rotation, packet }, there + travel(&ack_route))))
    }

    /// A packet to this client that carries nothing.
    fn cover_packet(&mut self) -> Option<ForwardRequest> {
        self.make_cover().inspect_err(|error| tracing::debug!(%error, "no cover traffic")).ok()
    }

    fn make_cover(&mut self) -> Result<ForwardRequest> {
        let (topology, own, rng) = (&self.topology, &self.address, &mut self.rng);
        let ack_route = topology.route(own.gateway, self.config.acknowledgements.average_ack_delay, rng)?;
        let route = topology.route(own.gateway, self.config.traffic.average_packet_delay, rng)?;
        let (traffic, ratio) = (&self.config.traffic, self.config.cover_traffic.cover_traffic_primary_size_ratio);
        let size = traffic
            .secondary_packet_size
            .filter(|_| rng.r#gen::<f64>() >= ratio)
            .unwrap_or(traffic.primary_packet_size);
        let packet = self.format.packet(Content::Cover(size.into()), &ack_route, &route, own, rng)?;
        self.loops_sent += 1;
        Ok(ForwardRequest { rotation: topology.rotation(), packet })
    }

    /// How long to wait for the ack of a packet that nodes keep so long (4.8).
    fn patience(&self, travel: Duration) -> Duration {
        let settings = &self.config.acknowledgements;
        let multiplier = Some(settings.ack_wait_multiplier).filter(|multiplier| (1.0..100.0).contains(multiplier));
        travel.mul_f64(multiplier.unwrap_or(1.5)) + settings.ack_wait_addition
    }
}

fn is_due(stream: &mut Option<Stream>, now: Duration, rng: &mut ChaCha20Rng) -> bool {
    stream.as_mut().is_some_and(|stream| stream.take_due(now, rng))
}

/// The network whose keys a packet of this rotation is made for.
fn topology_of<'t>(rotation: KeyRotation, current: &'t Topology, earlier: Option<&'t Topology>) -> &'t Topology {
    let is_earlier = rotation != KeyRotation::Unknown && rotation != current.rotation();
    earlier.filter(|earlier| is_earlier && earlier.rotation() == rotation).unwrap_or(current)
}

/// How long the nodes of a route keep a packet; the last one does not.
fn travel(route: &[Hop]) -> Duration {
    route.iter().rev().skip(1).map(|hop| hop.delay).sum()
}
