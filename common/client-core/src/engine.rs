//! What a client does, without sockets and clocks: messages and what the gateway delivers go in, packets and messages come
//! out.
//!
//! Time is a duration since any fixed moment, randomness comes from a seed, so that whole conversations can be replayed in
//! no time (`client/tests/mixnet/engine.rs`). Whoever drives the engine hands the gateway a packet whenever
//! [`Engine::next_packet`] has one, and asks again at [`Engine::deadline`].
//!
//! A message is cut into parts. Each part waits in a lane, leaves in a packet, and leaves again with growing pauses until
//! its ack has come. Answers need a reply block of the sender for each packet, and wait until there is one.

mod answers;
mod departure;
mod format;
mod given;
mod held;
mod lanes;
mod poisson;
mod saved;
mod unacknowledged;

use std::sync::Arc;
use std::time::Duration;

use answers::Answers;
use departure::{Ready, Way};
pub use format::{Arrived, Content, PacketFormat, Sphinx};
use given::{Correspondent, Given};
use held::Held;
use lanes::Lanes;
use nym_packets::{
    FragmentId, Fragments, KeyedReplyBlock, Message, PacketSize, Reassembler, ReassemblyLimits, Recipient, Repliable,
    Reply, ReplyBlocks, SenderTag,
};
use poisson::Stream;
pub use poisson::exponential;
use rand_chacha::ChaCha20Rng;
pub use saved::{SavedKey, SavedReplies};
pub use unacknowledged::LaneNews;
use unacknowledged::{Target, Terms, Unacknowledged};

use super::topology::Topology;
use super::{AnonymousSenderTag, ClientKeys, InputMessage, NodeIdentity, ReconstructedMessage, TransmissionLane};
use crate::DebugConfig;
pub use crate::{Error, Result};

/// How long received fragments and the IDs of finished messages are kept. Their senders may retransmit after a long outage, and a
/// gateway stores messages for as long.
const REASSEMBLY_AGE: Duration = Duration::from_secs(24 * 3600);
/// Packets that only wait for their turn, about 26 MB, with which no more messages should be given.
const MOST_READY: usize = 1 << 14;
/// The same for these together with those that wait for their acks.
const MOST_UNDER_WAY: usize = 1 << 16;
/// Recipients put messages of 64 MiB together, all parts with what they cost included.
const MOST_MESSAGE_BYTES: usize = 48 << 20;
/// How often a part is sent again where nobody says otherwise.
pub(crate) const RETRANSMISSIONS: u32 = 10;
/// Reply blocks that one message carries to somebody who has asked for them.
const REPLY_BLOCKS_PER_MESSAGE: u32 = 100;
/// Packets with such messages that may wait; whoever asks for more then gets nothing.
const MOST_WAITING_REPLY_BLOCKS: usize = 4096;

/// A message, and the way that it has come.
#[derive(Debug)]
pub struct Received {
    /// The message.
    pub message: ReconstructedMessage,
    /// Who was given the reply block that has brought it. `None` if it was sent to the address, which anybody can do.
    pub answered_by: Option<super::Recipient>,
}

/// A client's state.
pub struct Engine<F = Sphinx> {
    format: F,
    address: Recipient,
    config: DebugConfig,
    topology: Topology,
    /// The network before the last change of keys: reply blocks from then are still good for an epoch.
    earlier_topology: Option<Topology>,
    rng: ChaCha20Rng,
    reassembler: Reassembler,
    answers: Answers,
    unacknowledged: Unacknowledged,
    lanes: Lanes<Ready>,
    given: Given,
    held: Held,
    /// When packets leave; `None` is as soon as they can.
    departures: Option<Stream>,
    cover: Option<Stream>,
    loops_sent: u64,
    loops_returned: u64,
}

impl Engine {
    /// A client at a gateway.
    ///
    /// # Errors
    /// [`Error::UnknownGateway`].
    pub fn new(
        keys: ClientKeys,
        gateway: NodeIdentity,
        topology: Topology,
        config: DebugConfig,
        rng: ChaCha20Rng,
        now: Duration,
    ) -> Result<Self> {
        let format = Sphinx::new(keys, gateway);
        let address = format.address();
        Self::with_format(format, address, topology, config, rng, now)
    }
}

fn reassembler() -> Reassembler {
    Reassembler::new(ReassemblyLimits { age: REASSEMBLY_AGE, ..ReassemblyLimits::default() })
}

impl<F: PacketFormat> Engine<F> {
    /// A client with this address whose packets have another format.
    ///
    /// # Errors
    /// [`Error::UnknownGateway`].
    pub fn with_format(
        format: F,
        address: Recipient,
        topology: Topology,
        config: DebugConfig,
        mut rng: ChaCha20Rng,
        now: Duration,
    ) -> Result<Self> {
        topology.check_gateway(super::ed25519::PublicKey(address.gateway))?;
        let (traffic, cover) = (config.traffic, config.cover_traffic);
        let departures = (!traffic.disable_main_poisson_packet_distribution)
            .then(|| Stream::new(traffic.message_sending_average_delay, now, &mut rng));
        let cover = (!cover.disable_loop_cover_traffic_stream)
            .then(|| Stream::new(cover.loop_cover_traffic_average_delay, now, &mut rng));
        Ok(Self {
            format,
            address,
            config,
            held: Held::new(config.reply_surbs, topology.rotation(), topology.epoch(), now),
            topology: topology.mixing(!traffic.disable_mix_hops),
            earlier_topology: None,
            rng,
            reassembler: reassembler(),
            answers: Answers::default(),
            unacknowledged: Unacknowledged::default(),
            lanes: Lanes::default(),
            given: Given::new(config.reply_surbs.maximum_reply_key_age),
            departures,
            cover,
            loops_sent: 0,
            loops_returned: 0,
        })
    }

    /// The client's address.
    pub fn address(&self) -> super::Recipient {
        self.address.into()
    }

    /// Parts of messages that have not arrived yet, as far as this client knows.
    pub fn unacknowledged(&self) -> usize {
        self.unacknowledged.len()
    }

    /// How many cover packets it has sent, and how many have come back. Their acks do not count: a gateway can tell those from
    /// answers by their size.
    pub fn cover_loops(&self) -> [u64; 2] {
        [self.loops_sent, self.loops_returned]
    }

    /// Sends one cover packet, unless it sends such packets anyway.
    pub fn send_loop(&mut self) {
        if self.cover.is_none() {
            self.lanes.push(TransmissionLane::Retransmission, Ready::Loop);
        }
    }

    /// Whether all that it was given has arrived or was given up.
    pub fn is_done(&self) -> bool {
        self.unacknowledged() == 0 && self.lanes.is_empty()
    }

    /// Whether it should be given another message. Answers that wait for reply blocks do not count: their recipient could hold
    /// up everybody else.
    pub fn has_room(&self) -> bool {
        self.lanes.total() < MOST_READY && self.unacknowledged().saturating_sub(self.held.waiting()) < MOST_UNDER_WAY
    }

    /// Packets of a lane's messages that have not left yet, those that wait for reply blocks among them.
    pub fn lane_length(&self, lane: TransmissionLane) -> usize {
        self.unacknowledged.unsent(lane)
    }

    /// What has happened to lanes since the last call. Nothing is noted before the first.
    pub fn take_lane_news(&mut self) -> LaneNews {
        self.unacknowledged.take_news()
    }

    /// Forgets the messages of one of the application's lanes, as far as they have not arrived.
    pub fn drop_lane(&mut self, lane: TransmissionLane) {
        if matches!(lane, TransmissionLane::General | TransmissionLane::ConnectionId(_)) {
            self.lanes.clear(lane);
            for tag in self.unacknowledged.drop_lane(lane) {
                self.held.drop_lane(tag, lane);
            }
        }
    }

    /// When there is something to do next, if nothing comes in before.
    pub fn deadline(&self) -> Option<Duration> {
        let departure = match &self.departures {
            Some(stream) => Some(stream.next()),
            None => (!self.lanes.is_empty()).then_some(Duration::ZERO),
        };
        let cover = self.cover.as_ref().map(Stream::next);
        let waits = [departure, cover, self.unacknowledged.next_timer(), self.held.next_inspection()];
        waits.into_iter().flatten().min()
    }

    /// Takes a message to be sent.
    ///
    /// # Errors
    /// Recipients at unknown gateways, senders that cannot be answered, messages that are too long.
    pub fn send(&mut self, message: InputMessage, now: Duration) -> Result<()> {
        match message {
            InputMessage::MessageWrapper { message, .. } => self.send(*message, now),
            InputMessage::Premade { msgs, lane } => {
                msgs.into_iter().for_each(|packet| self.lanes.push(lane, Ready::Premade(packet)));
                Ok(())
            }
            InputMessage::Regular { recipient, data, lane, max_retransmissions } => {
                self.post(&Message::Plain(data), recipient.into(), lane, max_retransmissions)
            }
            InputMessage::Anonymous { recipient, data, reply_surbs, lane, max_retransmissions } => {
                self.topology.check_gateway(recipient.gateway())?;
                let to = self.given.correspondent(recipient.into(), &mut self.rng);
                let reply_blocks = self.reply_blocks(&to, reply_surbs, now)?;
                let message = Message::Repliable { sender: to.tag, content: Repliable::Data(data), reply_blocks };
                self.post(&message, recipient.into(), lane, max_retransmissions)
            }
            InputMessage::Reply { recipient_tag, data, lane, max_retransmissions } => {
                let AnonymousSenderTag(tag) = recipient_tag;
                if !self.held.can_answer(tag, now) {
                    return Err(Error::UnknownSender(recipient_tag));
                }
                self.unacknowledged.give_up(self.held.admit(tag, now).ok_or(Error::Backlog(recipient_tag))?);
                let terms = self.terms(Target::Answer(tag), lane, max_retransmissions);
                let parts = self.cut(&Message::Reply(Reply::Data(data)), terms)?;
                self.held.queue(tag, lane, parts, now);
                self.serve(tag, now);
                Ok(())
            }
        }
    }

    /// Its settings.
    pub fn config(&self) -> &DebugConfig {
        &self.config
    }

    /// Takes what the gateway delivers, and returns the message that it completes.
    ///
    /// # Errors
    /// Bytes that nobody who follows the protocol sends. They change nothing.
    pub fn receive(&mut self, delivered: &[u8], now: Duration) -> Result<Option<ReconstructedMessage>> {
        Ok(self.receive_with_origin(delivered, now)?.map(|received| received.message))
    }

    /// The same, and tells who has answered.
    ///
    /// # Errors
    /// As [`Self::receive`].
    pub fn receive_with_origin(&mut self, delivered: &[u8], now: Duration) -> Result<Option<Received>> {
        let mut from = None;
        let arrived = self.format.open(delivered, |digest| {
            let (key, to) = self.given.take_key(digest)?;
            from = Some(to);
            Some(key)
        });
        let part = match arrived? {
            Some(Arrived::Part(part)) => part,
            Some(Arrived::Ack(id)) => {
                self.unacknowledged.acknowledge(id, now);
                return Ok(None);
            }
            None => {
                self.loops_returned += u64::from(delivered.len() != PacketSize::Ack.plaintext_len());
                return Ok(None);
            }
        };
        let message = match &from {
            Some(from) => self.answers.insert(from.tag, &part, now)?,
            None => self.reassembler.insert(&part, now)?,
        };
        let Some(message) = message else { return Ok(None) };
        let answered_by = from.as_ref().and_then(|from| from.recipient).map(Into::into);
        let message = match Message::from_bytes(&message)? {
            Message::Plain(message) | Message::Reply(Reply::Data(message)) => {
                Some(ReconstructedMessage { message, sender_tag: None })
            }
            Message::Reply(Reply::ReplyBlockRequest { recipient, amount }) => {
                // Only by a reply block of its own: an answer to a request at this address would tie the tag to it.
                if let Some(from) = from.filter(|from| from.recipient == Some(*recipient)) {
                    self.give_more(&from, *recipient, amount, now);
                }
                None
            }
            // Whoever could plant blocks this way would know the client by the address at which they are used.
            Message::Repliable { .. } if from.is_some() => None,
            Message::Repliable { sender, content, reply_blocks } => {
                self.held.add(sender, reply_blocks, now);
                self.serve(sender, now);
                self.unacknowledged.give_up(self.held.make_room());
                match content {
                    Repliable::Data(message) => {
                        Some(ReconstructedMessage { message, sender_tag: Some(AnonymousSenderTag(sender)) })
                    }
                    Repliable::MoreReplyBlocks | Repliable::Heartbeat => None,
                }
            }
        };
        Ok(message.map(|message| Received { message, answered_by }))
    }

    /// Takes the network of a new epoch.
    ///
    /// # Errors
    /// A network without the client's gateway, which is not taken.
    pub fn set_topology(&mut self, topology: Topology, now: Duration) -> Result<()> {
        topology.check_gateway(self.address().gateway())?;
        let rotates = topology.rotation() != self.topology.rotation();
        let earlier = std::mem::replace(&mut self.topology, topology.mixing(!self.config.traffic.disable_mix_hops));
        if rotates {
            self.earlier_topology = Some(earlier);
            for tag in self.held.rotate(self.topology.rotation(), self.topology.epoch(), now) {
                self.serve(tag, now);
            }
        }
        Ok(())
    }

    fn terms(&self, target: Target, lane: TransmissionLane, retransmissions: Option<u32>) -> Terms {
        let limits = retransmissions.into_iter().chain(self.config.traffic.maximum_number_of_retransmissions);
        Terms { target, lane, retransmissions: limits.min().unwrap_or(RETRANSMISSIONS) }
    }

    /// Has a message sent to an address.
    fn post(
        &mut self,
        message: &Message,
        recipient: Recipient,
        lane: TransmissionLane,
        retransmissions: Option<u32>,
    ) -> Result<()> {
        self.topology.check_gateway(super::ed25519::PublicKey(recipient.gateway))?;
        let terms = self.terms(Target::Address(recipient), lane, retransmissions);
        for part in self.cut(message, terms)? {
            self.lanes.push(lane, Ready::Part(part, Way::Route(recipient)));
        }
        Ok(())
    }

    fn cut(&mut self, message: &Message, terms: Terms) -> Result<Vec<FragmentId>> {
        let bytes = message.to_bytes();
        if bytes.len() > MOST_MESSAGE_BYTES {
            return Err(Error::MessageTooLong { got: bytes.len(), most: MOST_MESSAGE_BYTES });
        }
        let traffic = &self.config.traffic;
        let sizes =
            [traffic.primary_packet_size].into_iter().chain(traffic.secondary_packet_size).map(PacketSize::from);
        let on_the_wire =
            |size: &PacketSize| size.fragment_len().map(|len| bytes.len().div_ceil(len) * size.packet_len()).ok();
        let parts = Fragments::new(&bytes, sizes.min_by_key(on_the_wire).unwrap_or_default(), &mut self.rng)?;
        Ok(parts.map(|part| self.unacknowledged.insert(part, terms)).collect())
    }

    /// New reply blocks that lead to this client.
    fn reply_blocks(&mut self, to: &Arc<Correspondent>, amount: u32, now: Duration) -> Result<ReplyBlocks> {
        if amount == 0 {
            return Ok(ReplyBlocks::default());
        }
        if amount > u32::from(u16::MAX) {
            return Err(nym_packets::PacketError::MixedReplyBlocks.into());
        }
        let delay = self.config.traffic.average_packet_delay;
        let routes = (0..amount).map(|_| self.topology.route(self.address.gateway, delay, &mut self.rng));
        let routes = routes.collect::<Result<Vec<_>>>()?;
        let blocks = self.format.reply_blocks(&routes, &mut self.rng)?;
        let keyed =
            blocks.into_iter().map(|block| KeyedReplyBlock { key: self.given.new_key(to, now, &mut self.rng), block });
        Ok(ReplyBlocks::new(self.topology.rotation(), keyed.collect())?)
    }

    /// Answers somebody who has no reply blocks left.
    fn give_more(&mut self, to: &Arc<Correspondent>, recipient: nym_packets::Recipient, amount: u32, now: Duration) {
        let lane = TransmissionLane::AdditionalReplySurbs;
        let mut left = amount.min(self.config.reply_surbs.maximum_allowed_reply_surb_request_size);
        while left > 0 && self.lanes.len(lane) < MOST_WAITING_REPLY_BLOCKS {
            let amount = left.min(REPLY_BLOCKS_PER_MESSAGE);
            left -= amount;
            let posted = self.reply_blocks(to, amount, now).and_then(|reply_blocks| {
                let message = Message::Repliable { sender: to.tag, content: Repliable::MoreReplyBlocks, reply_blocks };
                self.post(&message, recipient, lane, None)
            });
            if let Err(error) = posted {
                tracing::warn!(%recipient, %error, "cannot create the requested reply blocks");
                return;
            }
        }
    }

    /// Sends what waits for a sender's reply blocks as far as there are any, and asks for more if need be.
    fn serve(&mut self, tag: SenderTag, now: Duration) {
        while let Some((part, block)) = self.held.next_answer(tag, now, |part| self.unacknowledged.get(part).is_some())
        {
            let lane = self.unacknowledged.get(part).map(|parcel| parcel.terms.lane);
            self.lanes.push(lane.unwrap_or_default(), Ready::Part(part, Way::ReplyBlock(block)));
        }
        while let Some((amount, block)) = self.held.next_request(tag, now) {
            let lane = TransmissionLane::ReplySurbRequest;
            let request = Reply::ReplyBlockRequest { recipient: Box::new(self.address), amount };
            let terms = self.terms(Target::Request(tag), lane, None);
            if let Ok([part]) = self.cut(&Message::Reply(request), terms).as_deref() {
                self.lanes.push(lane, Ready::Part(*part, Way::ReplyBlock(block)));
            }
        }
    }

    /// Queues parts again whose acks have not come in time.
    fn repeat_lost(&mut self, now: Duration) {
        while let Some((part, Terms { target, lane, .. })) = self.unacknowledged.next_lost(now) {
            match target {
                Target::Address(recipient) => {
                    self.lanes.push(TransmissionLane::Retransmission, Ready::Part(part, Way::Route(recipient)));
                }
                Target::Answer(tag) => {
                    if self.held.queue_first(tag, lane, part, now) {
                        self.serve(tag, now);
                    } else {
                        self.unacknowledged.give_up([part]);
                    }
                }
                Target::Request(tag) => match self.held.take_block(tag, now) {
                    Some(block) => {
                        self.lanes.push(TransmissionLane::ReplySurbRequest, Ready::Part(part, Way::ReplyBlock(block)));
                    }
                    None => self.unacknowledged.remove(part),
                },
            }
        }
    }

    /// Asks again for reply blocks that have not come, and gives up on those who stay silent.
    fn repeat_requests(&mut self, now: Duration) {
        let inspection = self.held.inspect(now);
        for tag in inspection.to_ask {
            self.serve(tag, now);
        }
        self.unacknowledged.give_up(inspection.given_up);
    }
}
