//! The network: nodes, clients, links, and a clock that jumps from one event to the next.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_node::machines::{
    Arrival, Attachment, Clients, DelayQueue, Departure, Loops, NextHops, Outgoing, PacketKeys, Router, Wish,
};
use nym_node::{Counters, DropReason, Mode};
use nym_packets::{ForwardRequest, Identity, PublicKey, Recipient, SessionKey};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::engine::Engine;
use nym_sdk::mixnet::topology::Topology;
use nym_sdk::mixnet::{InputMessage, NodeIdentity, ReconstructedMessage, TransmissionLane, ed25519};
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;

use crate::observer::Observer;
use crate::plain::{self, Header, Plain, address};
use crate::report::Tally;
use crate::topology::topology;

/// Packets that a node delays at a time, as in a real one.
const MOST_DELAYED: usize = 1 << 16;
/// How far nodes and clients are from the middle of the internet. A link is as long as both ends' distances.
const DISTANCES: RangeInclusive<u64> = 2..=20;
/// Clients read new lists of nodes so often, nodes new rotations.
const LISTS: Duration = Duration::from_secs(5 * 60);
const ROTATIONS: Duration = Duration::from_secs(30);

/// What a network is made of.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// Decides about everything that is random.
    pub seed: u64,
    /// Mixnodes in all three layers.
    pub mixnodes: usize,
    /// Gateways.
    pub gateways: usize,
    /// Clients, at random gateways.
    pub clients: usize,
    /// Clients' settings.
    pub config: DebugConfig,
}

impl Default for Setup {
    /// As many nodes as the live network has in an epoch, a thousand clients with the usual settings.
    fn default() -> Self {
        Self { seed: 1, mixnodes: 120, gateways: 120, clients: 1000, config: DebugConfig::default() }
    }
}

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// Nothing.
    None,
    /// It cannot be reached, neither by nodes nor by clients.
    Away,
    /// It takes everything, and drops this share.
    Drops(f64),
    /// It keeps everything for so much longer.
    Delays(Duration),
}

/// A network at a moment.
pub struct SimulatedNetwork {
    /// Time since the beginning.
    pub now: Duration,
    /// What has happened so far.
    pub tally: Tally,
    /// Somebody who sees all links.
    pub observer: Option<Observer>,
    origin: Instant,
    rng: ChaCha20Rng,
    mixnodes: usize,
    nodes: Vec<Node>,
    clients: Vec<Client>,
    /// The clients' numbers.
    numbers: HashMap<[u8; 32], usize>,
    gateways: Vec<NodeIdentity>,
    latest: Topology,
    agenda: Agenda,
    talks: bool,
}

/// What will happen, in order.
#[derive(Default)]
struct Agenda {
    events: BTreeMap<(Duration, u64), Event>,
    /// Several may happen at the same time.
    noted: u64,
}

impl Agenda {
    fn at(&mut self, time: Duration, event: Event) {
        self.noted += 1;
        self.events.insert((time, self.noted), event);
    }
}

struct Node {
    router: Router,
    keys: PacketKeys,
    delayed: DelayQueue<Outgoing>,
    fault: Fault,
    distance: Duration,
}

struct Client {
    engine: Engine<Plain>,
    identity: Identity,
    gateway: usize,
    /// Its place at the gateway, while it is connected.
    attachment: Option<Attachment>,
    /// When it is to be looked after next.
    wakes: Option<Duration>,
    distance: Duration,
}

enum Event {
    /// A client's packet reaches its gateway.
    Sent(usize, ForwardRequest),
    /// A packet reaches the next node.
    Packet(Outgoing),
    /// A node has a packet that is due.
    Due(usize),
    /// Something reaches a client.
    Delivered(usize, Vec<u8>),
    /// A client has something to do.
    Wake(usize),
    /// Somebody writes, to somebody certain or to anybody, and again after a random pause.
    Write { from: usize, to: Option<usize>, pause: Duration },
    /// A client reads the lists of nodes.
    Listing(usize),
    /// A node has keys of these rotations, the current one first.
    Keys(usize, u32, RangeInclusive<u32>),
}

impl SimulatedNetwork {
    /// A network that begins.
    pub fn new(setup: &Setup) -> Self {
        let Setup { seed, mixnodes, gateways, clients, config } = *setup;
        let mut rng = ChaCha20Rng::seed_from_u64(seed);
        let identities: Vec<_> = (0..gateways).map(|_| identity(&mut rng)).collect();
        let numbers: Vec<_> = (0..mixnodes).collect();
        let latest = topology(&numbers, &identities, 1);
        let nodes = mixnodes + gateways;
        let mut network = Self {
            now: Duration::ZERO,
            tally: Tally::new(nodes, clients),
            observer: None,
            origin: Instant::now(),
            mixnodes,
            nodes: (0..nodes).map(|number| Node::new(number < mixnodes, nodes, &mut rng)).collect(),
            clients: Vec::with_capacity(clients),
            numbers: HashMap::new(),
            gateways: identities,
            latest,
            agenda: Agenda::default(),
            talks: true,
            rng,
        };
        for _ in 0..clients {
            network.add_client(config);
        }
        network
    }

    /// Has everybody write to random others, each after random pauses of this average.
    pub fn everybody_writes(&mut self, pause: Duration) {
        for from in 0..self.clients.len() {
            self.writes(from, None, pause);
        }
    }

    /// Has somebody write to somebody, or to anybody, after random pauses of this average.
    pub fn writes(&mut self, from: usize, to: Option<usize>, pause: Duration) {
        let next = self.now + pause.mul_f64(-self.rng.gen_range(f64::MIN_POSITIVE..1.0).ln());
        self.agenda.at(next, Event::Write { from, to, pause });
    }

    /// Goes on until this time.
    pub fn run(&mut self, until: Duration) {
        while let Some(event) = self.agenda.events.first_entry()
            && event.key().0 <= until
        {
            self.now = event.key().0;
            let event = event.remove();
            self.happen(event);
        }
        self.now = until;
    }

    /// Nobody writes any more; goes on until everything has arrived or was given up, but not longer than this.
    pub fn settle(&mut self, most: Duration) {
        self.talks = false;
        self.tally.counts_until = self.now;
        let end = self.now + most;
        // What was sent last is still on its way when its sender has nothing to wait for.
        self.run(self.now + Duration::from_secs(2));
        while self.now < end && self.unacknowledged() > 0 {
            self.run(self.now + Duration::from_secs(1));
        }
        self.tally.unacknowledged = self.unacknowledged();
    }

    /// Changes what is wrong with a node.
    pub fn set_fault(&mut self, node: usize, fault: Fault) {
        self.nodes[node].fault = fault;
        for client in 0..self.clients.len() {
            if self.clients[client].gateway == node {
                self.connect(client);
            }
        }
    }

    /// The first gateway.
    pub fn first_gateway(&self) -> usize {
        self.mixnodes
    }

    /// Begins an epoch in which mixnodes have other layers. Clients learn it one after the other.
    pub fn begin_epoch(&mut self, rotation: u32) {
        let mut mixnodes: Vec<_> = (0..self.mixnodes).collect();
        mixnodes.shuffle(&mut self.rng);
        self.latest = topology(&mixnodes, &self.gateways, rotation);
        for client in 0..self.clients.len() {
            self.agenda.at(self.now + self.rng.gen_range(Duration::ZERO..LISTS), Event::Listing(client));
        }
    }

    /// Tells nodes which keys to have. They learn it one after the other.
    pub fn set_rotation(&mut self, current: u32, kept: &RangeInclusive<u32>) {
        for node in 0..self.nodes.len() {
            let learns = self.now + self.rng.gen_range(Duration::ZERO..ROTATIONS);
            self.agenda.at(learns, Event::Keys(node, current, kept.clone()));
        }
    }

    /// Packets that nodes have dropped, by reason.
    pub fn dropped(&self) -> Vec<(DropReason, u64)> {
        let count = |reason| self.nodes.iter().map(|node| node.router.counters.dropped(reason)).sum();
        DropReason::ALL.into_iter().map(|reason| (reason, count(reason))).filter(|(_, count)| *count > 0).collect()
    }

    fn add_client(&mut self, config: DebugConfig) {
        let number = self.clients.len();
        let identity = identity(&mut self.rng).to_bytes();
        let identity = Identity::from_bytes(identity).expect("it was made as a key");
        let gateway = self.rng.gen_range(0..self.gateways.len());
        let gateway_identity = Identity::from_bytes(self.gateways[gateway].to_bytes()).expect("it is one");
        let address = Recipient { identity, encryption: PublicKey::from_bytes([0; 32]), gateway: gateway_identity };
        let (format, rng) = (Plain::new(number, identity), ChaCha20Rng::from_seed(self.rng.r#gen()));
        let engine = Engine::with_format(format, address, self.latest.clone(), config, rng, self.now)
            .expect("the network has its gateway");
        let gateway = self.mixnodes + gateway;
        self.nodes[gateway].router.clients.register(identity, SessionKey::from_bytes([0; 32]), 0);
        let distance = distance(&mut self.rng);
        self.clients.push(Client { engine, identity, gateway, attachment: None, wakes: None, distance });
        self.numbers.insert(identity.to_bytes(), number);
        self.connect(number);
    }

    fn unacknowledged(&self) -> usize {
        self.clients.iter().map(|client| client.engine.unacknowledged()).sum()
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::Sent(client, request) => {
                let gateway = self.clients[client].gateway;
                let node = &self.nodes[gateway];
                match node.fault {
                    Fault::Away => self.tally.lost += 1,
                    _ => {
                        if let Some(packet) = node.router.inject(request) {
                            self.send(gateway, packet);
                        }
                    }
                }
            }
            Event::Packet(packet) => self.arrive(packet),
            Event::Due(number) => {
                let now = self.origin + self.now;
                while let Some(packet) = self.nodes[number].delayed.pop_due(now) {
                    if let Some(observer) = &mut self.observer {
                        observer.leaves(number, Header(&packet.next.packet), self.now);
                    }
                    self.send(number, packet);
                }
            }
            Event::Delivered(client, message) => self.deliver(client, &message),
            Event::Wake(client) => {
                // Otherwise it has found something to do earlier, or its gateway is away.
                if self.clients[client].wakes == Some(self.now) {
                    self.clients[client].wakes = None;
                    self.serve(client);
                }
            }
            Event::Write { from, to, pause } => {
                if self.talks {
                    self.write(from, to);
                    self.writes(from, to, pause);
                }
            }
            Event::Listing(client) => {
                let taken = self.clients[client].engine.set_topology(self.latest.clone(), self.now);
                taken.expect("gateways stay");
                self.serve(client);
            }
            Event::Keys(node, current, kept) => {
                self.nodes[node].keys.keep(current, kept, &mut self.rng).expect("keys in memory need no file");
            }
        }
    }
    /// Sends a message. Of those to anybody every other one is a question with reply blocks, which is answered.
    fn write(&mut self, from: usize, to: Option<usize>) {
        let is_question = to.is_none() && self.tally.messages.len().is_multiple_of(2);
        let to = to.unwrap_or_else(|| self.rng.gen_range(0..self.clients.len()));
        let recipient = self.clients[to].engine.address();
        let (data, lane) = (self.tally.write(from, to, self.now), TransmissionLane::General);
        let message = match is_question {
            true => InputMessage::new_anonymous(recipient, data, 10, lane, None),
            false => InputMessage::new_regular(recipient, data, lane, None),
        };
        self.clients[from].engine.send(message, self.now).expect("its recipient's gateway is listed");
        self.serve(from);
    }

    /// Connects a client to its gateway, if that is there.
    fn connect(&mut self, number: usize) {
        let client = &mut self.clients[number];
        let gateway = &self.nodes[client.gateway];
        let is_there = gateway.fault != Fault::Away;
        client.attachment = is_there.then(|| gateway.router.clients.attach(client.identity));
        self.fetch(number);
        self.serve(number);
    }

    /// Sends what a client has to send, and notes when it will have more. Without a gateway it waits.
    fn serve(&mut self, number: usize) {
        let client = &mut self.clients[number];
        if client.attachment.is_none() {
            return;
        }
        let reaches_gateway = self.now + client.distance + self.nodes[client.gateway].distance;
        while let Some(next) = client.engine.deadline() {
            if next > self.now {
                if client.wakes.is_none_or(|wakes| next < wakes) {
                    client.wakes = Some(next);
                    self.agenda.at(next, Event::Wake(number));
                }
                return;
            }
            if let Some(mut request) = client.engine.next_packet(self.now) {
                plain::stamp(&mut request.packet.packet, self.now);
                self.tally.leaves(Header(&request.packet.packet));
                self.agenda.at(reaches_gateway, Event::Sent(number, request));
            }
        }
    }

    fn send(&mut self, from: usize, packet: Outgoing) {
        let to = plain::node(packet.next.next_hop);
        self.agenda.at(self.now + self.nodes[from].distance + self.nodes[to].distance, Event::Packet(packet));
    }

    /// A packet reaches a node.
    fn arrive(&mut self, Outgoing { next, rotation }: Outgoing) {
        let number = plain::node(next.next_hop);
        let node = &mut self.nodes[number];
        let is_lost = match node.fault {
            Fault::Away => true,
            Fault::Drops(share) => self.rng.gen_bool(share),
            Fault::None | Fault::Delays(_) => false,
        };
        if is_lost {
            self.tally.lost += 1;
            return;
        }
        let found = plain::unwrap(next.packet, rotation, &node.keys);
        let mut client = None;
        match (&found, &mut self.observer) {
            (Ok(Wish::Deliver { client: identity, .. }), _) => client = self.numbers.get(identity).copied(),
            (Ok(Wish::Forward { next, .. }), Some(observer)) => observer.arrives(number, Header(&next.packet)),
            _ => {}
        }
        match node.router.receive(found, rotation, self.origin + self.now) {
            // Gateways of the simulation have no disk to wait for.
            Some(Departure::Now(packet) | Departure::WhenSafe(Arrival { ack: Some(packet), .. })) => {
                self.send(number, packet)
            }
            Some(Departure::At(due, packet)) => {
                let due = if let Fault::Delays(more) = node.fault { due + more } else { due };
                node.delayed.push(due, packet);
                self.agenda.at(due - self.origin, Event::Due(number));
            }
            Some(Departure::WhenSafe(_)) | None => {}
        }
        if let Some(client) = client {
            self.fetch(client);
        }
    }

    /// Has a gateway send a client what is in its mailbox.
    fn fetch(&mut self, number: usize) {
        let client = &self.clients[number];
        let gateway = &self.nodes[client.gateway];
        let Some(attachment) = &client.attachment else { return };
        let reaches_client = self.now + client.distance + gateway.distance;
        loop {
            let (messages, count) = gateway.router.clients.take(client.identity, attachment).unwrap_or_default();
            gateway.router.clients.confirm(client.identity, attachment, count);
            if messages.is_empty() {
                return;
            }
            for message in messages {
                self.agenda.at(reaches_client, Event::Delivered(number, message));
            }
        }
    }

    fn deliver(&mut self, number: usize, message: &[u8]) {
        self.tally.reaches(number, Header(message));
        let engine = &mut self.clients[number].engine;
        let received = engine.receive(message, self.now).expect("everybody follows the protocol");
        if let Some(ReconstructedMessage { message, sender_tag }) = received {
            let sender = self.tally.arrives(&message, number, self.now);
            if let Some(tag) = sender_tag {
                let answer = self.tally.write(number, sender, self.now);
                let answer = InputMessage::new_reply(tag, answer, TransmissionLane::General, None);
                engine.send(answer, self.now).expect("the question came with reply blocks");
            }
        }
        self.serve(number);
    }
}

impl Node {
    fn new(mixes: bool, nodes: usize, rng: &mut ChaCha20Rng) -> Self {
        let next_hops = NextHops::new(false);
        next_hops.replace((0..nodes).map(|node| address(node).socket_addr()));
        let counters = Arc::<Counters>::default();
        let router = Router {
            mode: if mixes { Mode::Mixnode } else { Mode::EntryGateway },
            next_hops: Arc::new(next_hops),
            clients: Arc::<Clients>::default(),
            // Nodes of the simulation send nothing to themselves.
            loops: Loops::new([0; 32], counters.clone()),
            counters,
        };
        let keys = PacketKeys::default();
        keys.keep(1, 1..=1, rng).expect("keys in memory need no file");
        Self { router, keys, delayed: DelayQueue::new(MOST_DELAYED), fault: Fault::None, distance: distance(rng) }
    }
}

fn distance(rng: &mut ChaCha20Rng) -> Duration {
    Duration::from_millis(rng.gen_range(DISTANCES))
}

/// Not `KeyPair::new`, whose draws follow the published SDK: recorded figures depend on every draw.
fn identity(rng: &mut ChaCha20Rng) -> NodeIdentity {
    let mut seed = [0; 32];
    rng.fill(&mut seed);
    *ed25519::KeyPair::from_private(&seed).public_key()
}
