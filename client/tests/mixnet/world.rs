//! Engines and their streams in virtual time, with packets in plain: megabytes and thousands of clients cost little.

use std::collections::BTreeMap;
use std::time::Duration;

use nym_client_core::engine::{Arrived, Content, Engine, PacketFormat, Result, exponential};
use nym_client_core::streams::Streams;
use nym_client_core::topology::{Node, Topology};
use nym_client_core::{ClientKeys, DebugConfig, InputMessage, ReconstructedMessage, TransmissionLane};
use nym_packets::{
    FragmentId, Hop, KeyedReplyBlock, NodeAddress, OutgoingPacket, Recipient, ReplyBlock, ReplyKey, ReplyKeyDigest,
};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;

/// A packet is its recipient's identity, the id for its ack, and what is delivered, which begins with one of these.
const ACK: u8 = 0;
const PART: u8 = 1;
pub const ANSWER: u8 = 2;

pub struct World {
    pub clients: Vec<Client>,
    pub now: Duration,
    /// The share of packets and acks that get lost.
    pub loss: f64,
    /// How long each packet takes on the one line that all share, and when that is free.
    pub line: (Duration, Duration),
    arrivals: BTreeMap<(Duration, u32), ([u8; 32], Vec<u8>)>,
    topology: Topology,
    gateway: nym_packets::Identity,
    rng: ChaCha20Rng,
}

pub struct Client {
    pub engine: Engine<Plain>,
    pub streams: Streams,
    /// Without this it gets frames as messages, and answers none by itself, like a published client.
    pub has_streams: bool,
    pub received: Vec<ReconstructedMessage>,
    pub broken: Vec<TransmissionLane>,
    /// Packets, cover traffic among them.
    pub sent: usize,
    identity: [u8; 32],
}

impl World {
    pub fn new(seed: u64, configs: &[DebugConfig]) -> Self {
        let mut rng = ChaCha20Rng::seed_from_u64(seed);
        let gateway = ClientKeys::generate_new(&mut rng).identity_keypair().public_key().0;
        let (identity, address) = (gateway.to_bytes(), NodeAddress::new([127, 0, 0, 1].into(), 1));
        let nodes = [Some(1), Some(2), Some(3), None].map(|layer| Node {
            identity,
            layer,
            takes_clients: layer.is_none(),
            address,
            packet_key: [9; 32],
            performance: (),
        });
        let topology = Topology::new(&nodes, 1, Duration::from_secs(3600), ()).unwrap();
        let mut world = Self {
            clients: Vec::new(),
            now: Duration::ZERO,
            loss: 0.0,
            line: Default::default(),
            arrivals: BTreeMap::new(),
            topology,
            gateway,
            rng,
        };
        configs.iter().for_each(|config| world.join(*config));
        world
    }

    pub fn join(&mut self, config: DebugConfig) {
        let (keys, rng) = (ClientKeys::generate_new(&mut self.rng), ChaCha20Rng::from_seed(self.rng.r#gen()));
        let address = Recipient {
            identity: keys.identity_keypair().public_key().0,
            encryption: (*keys.encryption_keypair().public_key()).into(),
            gateway: self.gateway,
        };
        let identity = address.identity.to_bytes();
        let mut engine =
            Engine::with_format(Plain(identity), address, self.topology.clone(), config, rng, self.now).unwrap();
        engine.take_lane_news();
        self.clients.push(Client {
            engine,
            streams: Streams::default(),
            has_streams: true,
            received: Vec::new(),
            broken: Vec::new(),
            sent: 0,
            identity,
        });
    }

    pub fn address(&self, client: usize) -> nym_client_core::Recipient {
        self.clients[client].engine.address()
    }

    pub fn send(&mut self, client: usize, message: InputMessage) {
        self.clients[client].engine.send(message, self.now).unwrap();
    }

    /// Goes on for so long, or until nothing is left to do.
    pub fn run(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        while self.now < end && self.step() {}
    }

    /// Goes to the next moment at which something happens. False if there is none.
    pub fn step(&mut self) -> bool {
        for place in 0..self.clients.len() {
            for packet in self.clients[place].work(self.now) {
                self.carry(self.clients[place].identity, &packet);
            }
        }
        let deadlines = self
            .clients
            .iter()
            .filter_map(|client| client.streams.has_orders().then_some(self.now).or(client.engine.deadline()));
        let Some(next) = deadlines.chain(self.arrivals.keys().next().map(|key| key.0)).min() else { return false };
        self.now = self.now.max(next);
        while let Some(arrival) = self.arrivals.first_entry().filter(|arrival| arrival.key().0 <= self.now) {
            let (to, delivered) = arrival.remove();
            if let Some(client) = self.clients.iter_mut().find(|client| client.identity == to)
                && let Some(received) = client.engine.receive_with_origin(&delivered, self.now).unwrap()
                && !(client.has_streams && client.streams.receive(&received, self.now))
            {
                client.received.push(received.message);
            }
        }
        true
    }

    /// Three mixnodes with the usual delays, and 60 ms of wires, each way.
    fn carry(&mut self, from: [u8; 32], packet: &[u8]) {
        let Some((to, rest)) = packet.split_first_chunk() else { return };
        self.line.1 = self.line.1.max(self.now) + self.line.0;
        let ((id, content), mut time) = (rest.split_at(FragmentId::LEN), self.line.1);
        for arrival in [(*to, content.to_vec()), (from, [&[ACK], id].concat())] {
            if self.rng.gen_bool(self.loss) {
                return;
            }
            time += (0..3)
                .map(|_| exponential(Duration::from_millis(15), &mut self.rng) + Duration::from_millis(20))
                .sum::<Duration>();
            self.arrivals.insert((time, self.rng.r#gen()), arrival);
        }
    }
}

impl Client {
    fn work(&mut self, now: Duration) -> Vec<Vec<u8>> {
        while self.streams.has_orders() {
            self.streams.hand_over(&mut self.engine, now);
        }
        let packets =
            Vec::from_iter(std::iter::from_fn(|| self.engine.next_packet(now)).map(|request| request.packet.packet));
        self.sent += packets.len();
        let news = self.engine.take_lane_news();
        self.streams.take_news(&news, now);
        self.broken.extend(news.broken);
        packets
    }
}

/// With the client's identity.
pub struct Plain([u8; 32]);

impl PacketFormat for Plain {
    fn packet(
        &self,
        content: Content<'_>,
        route: &[Hop],
        _: &[Hop],
        to: &Recipient,
        _: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        Ok(packet(content, route, &to.identity.to_bytes(), &[PART]))
    }

    fn answer(
        &self,
        content: Content<'_>,
        route: &[Hop],
        by: KeyedReplyBlock,
        _: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        Ok(packet(content, route, &by.block.to_bytes()[..32], &[&[ANSWER], by.key.digest().as_slice()].concat()))
    }

    /// As long as real ones: a header, the first hop, four seeds.
    fn reply_blocks(&self, routes: &[Vec<Hop>], _: &mut ChaCha20Rng) -> Result<Vec<ReplyBlock>> {
        let mut block = [self.0.as_slice(), &[0; 316], &routes[0][0].address.to_bytes()].concat();
        block.resize(348 + 32 + 4 * 16, 0);
        routes.iter().map(|_| Ok(ReplyBlock::from_bytes(&block)?)).collect()
    }

    fn open(
        &self,
        delivered: &[u8],
        take_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
    ) -> Result<Option<Arrived>> {
        Ok(match delivered.split_first().unwrap() {
            (&ACK, id) => Some(Arrived::Ack(FragmentId::from_bytes(id.try_into().unwrap())?)),
            (&PART, part) => Some(Arrived::Part(part.to_vec())),
            (_, answer) => {
                let (digest, part) = answer.split_first_chunk().unwrap();
                take_key(digest).map(|_| Arrived::Part(part.to_vec()))
            }
        })
    }
}

fn packet(content: Content<'_>, route: &[Hop], to: &[u8], front: &[u8]) -> OutgoingPacket {
    let packet = match content {
        Content::Part(id, part) => [to, &id.to_bytes(), front, part].concat(),
        Content::Cover(_) => Vec::new(),
    };
    OutgoingPacket { next_hop: route[0].address, packet }
}
