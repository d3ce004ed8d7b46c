//! Engines in virtual time, and a network between them that loses packets and changes their order.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use nym_api_requests::directory::{EntryDetails, KeyRotationInfo, KeyRotationProgress, NodeRole, SupportedRoles};
use nym_contracts_common::Percent;
use nym_mixnet_contract::types::KeyRotationState;
use nym_packets::{
    ForwardRequest, Fragments, KeyRotation, NodeAddress, OutgoingPacket, PacketSecrets, PacketSize, Processed,
    SecretKey, seal, split_ack,
};
use nym_sdk::DebugConfig;
use nym_sdk::config::{CoverTraffic, Traffic};
use nym_sdk::mixnet::engine::Engine;
use nym_sdk::mixnet::topology::{Topology, routes};
use nym_sdk::mixnet::{
    ClientKeys, InputMessage, NodeIdentity, PacketType, ReconstructedMessage, TransmissionLane, ed25519,
};
use nym_topology::{Confirmation, Node, Status, Topology as Nodes};
use rand::{Rng, RngCore, SeedableRng};
use rand_chacha::ChaCha20Rng;

const ALICE: usize = 0;
const BOB: usize = 1;
const LANE: TransmissionLane = TransmissionLane::General;

/// Three mixnodes and two gateways; each client has one of the latter.
struct World {
    keys: HashMap<(NodeAddress, KeyRotation), SecretKey>,
    gateways: [NodeIdentity; 2],
    clients: Vec<Client>,
    /// What gateways will deliver, and when.
    arrivals: BTreeMap<(Duration, usize), (usize, Vec<u8>)>,
    now: Duration,
    rng: ChaCha20Rng,
    /// The share of packets and acks that get lost.
    loss: f64,
    /// Packets of clients.
    sent: usize,
}

struct Client {
    engine: Engine,
    received: Vec<ReconstructedMessage>,
}

impl World {
    fn new(loss: f64, config: DebugConfig) -> Self {
        let mut rng = ChaCha20Rng::from_seed([7; 32]);
        let gateways = std::array::from_fn(|_| *ed25519::KeyPair::new(&mut rng).public_key());
        let (keys, clients, arrivals) = (HashMap::new(), Vec::new(), BTreeMap::new());
        let mut world = Self { keys, gateways, clients, arrivals, now: Duration::ZERO, rng, loss, sent: 0 };
        let topology = world.topology(1);
        for gateway in gateways {
            let (keys, rng) = (ClientKeys::generate_new(&mut world.rng), ChaCha20Rng::from_seed(world.rng.r#gen()));
            let engine = Engine::new(keys, gateway, topology.clone(), config, rng, world.now).unwrap();
            world.clients.push(Client { engine, received: Vec::new() });
        }
        world
    }

    /// The same nodes with new keys for this rotation.
    fn topology(&mut self, rotation_id: u32) -> Topology {
        let progress = KeyRotationProgress {
            current_key_rotation_id: rotation_id,
            current_rotation_starting_epoch: 5,
            current_rotation_ending_epoch: 5,
        };
        let rotation = KeyRotationInfo {
            key_rotation_state: KeyRotationState { validity_epochs: 1, initial_epoch_id: 0 },
            current_absolute_epoch_id: 5,
            current_epoch_start: time::OffsetDateTime::UNIX_EPOCH,
            epoch_duration: Duration::from_secs(3600),
            progress,
        };
        let gateway = NodeRole::EntryGateway;
        let roles = [1, 2, 3].map(|layer| NodeRole::Mixnode { layer }).into_iter().chain([gateway; 2]);
        let nodes = (1..).zip(roles).map(|(node_id, role)| self.node(node_id, role, rotation_id)).collect();
        let status = Status { epoch: 5, confirmation: Confirmation::NymApi, read_at: 0 };
        routes(&Nodes::new(rotation, nodes, status), &DebugConfig::default().topology).unwrap()
    }

    fn node(&mut self, node_id: u32, role: NodeRole, rotation_id: u32) -> Node {
        let (ip, mix_port) = (IpAddr::V4(Ipv4Addr::LOCALHOST), u16::try_from(node_id).unwrap());
        let key = SecretKey::generate(&mut self.rng);
        let packet_key = Some(key.public_key().to_bytes());
        self.keys.insert((NodeAddress::new(ip, mix_port), KeyRotation::from_id(rotation_id)), key);
        Node {
            node_id,
            identity: self.gateways[usize::from(node_id == 5)].to_bytes(),
            role,
            supported_roles: SupportedRoles::default(),
            ip_addresses: vec![ip],
            mix_port,
            packet_key,
            next_packet_key: None,
            exits: Default::default(),
            vpn: None,
            noise_key: None,
            entry: (node_id > 3).then_some(EntryDetails { hostname: None, ws_port: 9000, wss_port: None }),
            performance: Percent::hundred(),
        }
    }

    fn send(&mut self, client: usize, message: InputMessage) {
        self.clients[client].engine.send(message, self.now).unwrap();
    }

    fn random_bytes(&mut self, len: usize) -> Vec<u8> {
        let mut bytes = vec![0; len];
        self.rng.fill_bytes(&mut bytes);
        bytes
    }

    fn take_received(&mut self, client: usize) -> Vec<ReconstructedMessage> {
        std::mem::take(&mut self.clients[client].received)
    }

    /// Goes on until nobody has anything to do, or until `end`.
    fn run(&mut self, end: Duration) {
        loop {
            for client in 0..self.clients.len() {
                while let Some(request) = self.clients[client].engine.next_packet(self.now) {
                    self.sent += 1;
                    self.carry(request);
                }
            }
            let arrival = self.arrivals.keys().next().map(|(time, _)| *time);
            let deadlines = self.clients.iter().filter_map(|client| client.engine.deadline());
            let Some(next) = deadlines.chain(arrival).min().filter(|next| *next <= end) else { break };
            self.now = self.now.max(next);
            while let Some(arrival) = self.arrivals.first_entry()
                && arrival.key().0 <= self.now
            {
                let (client, delivered) = arrival.remove();
                let client = &mut self.clients[client];
                client.received.extend(client.engine.receive(&delivered, self.now).unwrap());
            }
        }
    }

    /// Takes a packet through the mixnet, as far as it gets.
    fn carry(&mut self, ForwardRequest { rotation, packet }: ForwardRequest) {
        if self.rng.gen_bool(self.loss) {
            return;
        }
        let OutgoingPacket { mut next_hop, mut packet } = packet;
        let mut arrival = self.now + Duration::from_millis(self.rng.gen_range(1..200));
        loop {
            // Nodes drop what is for keys that they have no more. They try all if a packet names no rotation.
            let rotations = match rotation {
                KeyRotation::Unknown => vec![KeyRotation::Odd, KeyRotation::Even],
                named => vec![named],
            };
            let secrets = |rotation| PacketSecrets::derive(self.keys.get(&(next_hop, rotation))?, &packet).ok();
            let Some(secrets) = rotations.into_iter().find_map(secrets) else { return };
            match secrets.process(&mut packet).unwrap() {
                Processed::Forward { next_hop: next, delay, .. } => {
                    next_hop = next;
                    arrival += delay;
                }
                Processed::Deliver { destination, plaintext, .. } => {
                    let (ack, delivered) = match plaintext.len() == PacketSize::Ack.plaintext_len() {
                        true => (None, plaintext.to_vec()),
                        false => split_ack(plaintext).map(|(ack, message)| (Some(ack), message.to_vec())).unwrap(),
                    };
                    let is_for = |client: &Client| client.engine.address().identity().to_bytes() == destination.address;
                    let client = self.clients.iter().position(is_for).unwrap();
                    self.arrivals.insert((arrival, self.rng.r#gen::<u32>() as usize), (client, delivered));
                    if let Some(packet) = ack {
                        self.carry(ForwardRequest { rotation, packet });
                    }
                    return;
                }
            }
        }
    }
}

/// Packets leave at once, and only if there is something to say.
fn quiet() -> DebugConfig {
    DebugConfig {
        traffic: Traffic { disable_main_poisson_packet_distribution: true, ..Traffic::default() },
        cover_traffic: CoverTraffic { disable_loop_cover_traffic_stream: true, ..CoverTraffic::default() },
        ..DebugConfig::default()
    }
}

fn sorted(messages: impl IntoIterator<Item = Vec<u8>>) -> Vec<Vec<u8>> {
    let mut messages: Vec<_> = messages.into_iter().collect();
    messages.sort();
    messages
}

#[test]
fn cover_loops_are_counted_as_they_leave_and_return() {
    for (loss, percent) in [(0.0, 80..=100), (1.0, 0..=0)] {
        let mut world = World::new(loss, DebugConfig::default());
        world.run(Duration::from_secs(4));
        let [sent, returned] = world.clients[ALICE].engine.cover_loops();
        assert!(sent > 100 && percent.contains(&(100 * returned / sent)), "{returned} of {sent}");
    }
}

#[test]
fn a_machine_too_slow_for_its_cover_still_sends_messages() {
    let mut world = World::new(0.0, DebugConfig::default());
    let to_bob = world.clients[BOB].engine.address();
    world.send(ALICE, InputMessage::new_regular(to_bob, vec![1], LANE, None));
    let engine = &mut world.clients[ALICE].engine;
    assert_eq!(engine.lane_length(LANE), 1);
    assert!((1..10).any(|minute| {
        engine.next_packet(Duration::from_secs(60 * minute)).unwrap();
        engine.lane_length(LANE) == 0
    }));
}

#[test]
fn fragments_that_are_retransmitted_hours_later_complete_their_message_once() {
    let mut world = World::new(0.0, quiet());
    let to_bob = world.clients[BOB].engine.address();
    world.send(ALICE, InputMessage::new_anonymous(to_bob, vec![1], 20, LANE, None));
    world.run(Duration::MAX);
    let tag = world.take_received(BOB)[0].sender_tag.unwrap();
    world.send(ALICE, InputMessage::new_regular(to_bob, vec![7; 2000], LANE, None));
    world.send(BOB, InputMessage::new_reply(tag, vec![7; 2000], LANE, None));
    world.run(world.now);
    for recipient in [ALICE, BOB] {
        let arrivals = world.arrivals.values().filter(|(client, bytes)| *client == recipient && bytes.len() > 1000);
        let fragments: Vec<_> = arrivals.map(|(_, bytes)| bytes).collect();
        // A reply block works only once, so a reply cannot be replayed like this.
        let times = [(0, 1), (1, 3), (0, 5), (1, 5)].into_iter().take(if recipient == BOB { 4 } else { 2 });
        for (index, hours) in times {
            let received = world.clients[recipient].engine.receive(fragments[index], Duration::from_secs(3600 * hours));
            assert_eq!(
                received.unwrap().into_iter().count(),
                usize::from(hours == 3),
                "client {recipient}, hour {hours}"
            );
        }
    }
}

#[test]
fn every_message_and_every_answer_arrives_once_whatever_is_lost() {
    let mut world = World::new(0.25, quiet());
    let to_bob = world.clients[BOB].engine.address();
    let questions = [0, 1, 1600, 3000, 60_000].map(|len| world.random_bytes(len));
    for (number, question) in questions.iter().enumerate() {
        let question = question.clone();
        world.send(
            ALICE,
            match number {
                1 => InputMessage::new_regular(to_bob, question, LANE, None),
                _ => InputMessage::new_anonymous(to_bob, question, 10, LANE, None),
            },
        );
    }
    world.run(Duration::MAX);
    let received = world.take_received(BOB);
    let tag = received.iter().find_map(|message| message.sender_tag).unwrap();
    assert!(sorted(received.into_iter().map(|message| message.message)) == sorted(questions));

    // More than the reply blocks that came with the questions.
    let answers = [5, 120_000].map(|len| world.random_bytes(len));
    for answer in &answers {
        world.send(BOB, InputMessage::new_reply(tag, answer.clone(), LANE, None));
    }
    world.run(Duration::MAX);
    assert!(sorted(world.take_received(ALICE).into_iter().map(|message| message.message)) == sorted(answers));
    assert!(world.take_received(BOB).is_empty());
    assert_eq!([0, 0], [ALICE, BOB].map(|client| world.clients[client].engine.unacknowledged()));
}

#[test]
fn what_cannot_arrive_is_given_up() {
    let mut world = World::new(1.0, quiet());
    let to_bob = world.clients[BOB].engine.address();
    world.send(ALICE, InputMessage::new_regular(to_bob, b"hello".to_vec(), LANE, None));
    world.run(Duration::MAX);
    assert_eq!((world.sent, world.clients[ALICE].engine.unacknowledged()), (11, 0));
    assert!(world.now < Duration::from_secs(600), "{:?}", world.now);
}

#[test]
fn whether_a_client_speaks_does_not_show() {
    let count = |speaks: bool| {
        let mut world = World::new(1.0, DebugConfig::default());
        let to_bob = world.clients[BOB].engine.address();
        if speaks {
            let message = world.random_bytes(100_000);
            world.send(ALICE, InputMessage::new_regular(to_bob, message, LANE, None));
        }
        world.run(Duration::from_secs(10));
        world.sent
    };
    // Two clients, 50 packets a second and 5 more each: 1100 with a deviation of 33.
    for speaks in [false, true] {
        let sent = count(speaks);
        assert!((950..1250).contains(&sent), "{sent}");
    }
}

#[test]
fn answers_outlive_a_change_of_the_nodes_keys() {
    let mut world = World::new(0.0, quiet());
    let to_bob = world.clients[BOB].engine.address();
    world.send(ALICE, InputMessage::new_anonymous(to_bob, Vec::new(), 10, LANE, None));
    world.run(Duration::MAX);
    let tag = world.take_received(BOB)[0].sender_tag.unwrap();
    world.send(BOB, InputMessage::new_reply(tag, b"one".to_vec(), LANE, None));
    world.run(Duration::MAX);

    let topology = world.topology(2);
    for client in &mut world.clients {
        client.engine.set_topology(topology.clone(), world.now).unwrap();
    }
    world.run(Duration::MAX);
    // An epoch later nodes have forgotten the keys of the first reply blocks.
    world.keys.retain(|(_, rotation), _| *rotation == KeyRotation::Even);
    world.now += Duration::from_secs(2 * 3600);
    let sent = world.sent;
    world.send(BOB, InputMessage::new_reply(tag, b"two".to_vec(), LANE, None));
    world.run(Duration::MAX);
    let answers: Vec<_> = world.take_received(ALICE).into_iter().map(|answer| answer.message).collect();
    assert_eq!(answers, [b"one", b"two"]);
    assert!(world.sent - sent < 10, "{} packets were needed", world.sent - sent);
}

#[test]
fn who_has_not_heard_of_new_keys_can_answer_who_has() {
    let mut world = World::new(0.0, quiet());
    let topology = world.topology(2);
    world.clients[ALICE].engine.set_topology(topology, world.now).unwrap();
    let to_bob = world.clients[BOB].engine.address();
    world.send(ALICE, InputMessage::new_anonymous(to_bob, Vec::new(), 10, LANE, None));
    world.run(Duration::MAX);
    let tag = world.take_received(BOB)[0].sender_tag.unwrap();
    let sent = world.sent;
    world.send(BOB, InputMessage::new_reply(tag, b"hello".to_vec(), LANE, None));
    world.run(Duration::MAX);
    assert_eq!(world.take_received(ALICE)[0].message, b"hello");
    assert!(world.sent - sent < 10, "{} packets were needed", world.sent - sent);
}

#[test]
fn garbage_changes_nothing() {
    let mut world = World::new(0.0, quiet());
    let to_bob = world.clients[BOB].engine.address();
    let key = nym_packets::PublicKey::from_bytes(to_bob.encryption_key().to_bytes());
    let now = world.now;
    for len in (0..2100).step_by(3) {
        let noise = world.random_bytes(len);
        let received = world.clients[BOB].engine.receive(&noise, now);
        assert!(!matches!(received, Ok(Some(_))), "{len} bytes");

        // The same as a fragment, and as the content of a message that is no plain one.
        let sealed = seal(&noise, &key, &mut world.rng);
        let mut message = noise;
        message.insert(0, 1 + u8::try_from(len % 2).unwrap());
        let parts = Fragments::new(&message, PacketSize::Regular, &mut world.rng).unwrap();
        let parts: Vec<_> = parts.map(|part| seal(&part.bytes, &key, &mut world.rng)).collect();
        for delivered in parts.iter().chain([&sealed]) {
            // Noise may say that it is an answer, but nobody can be asked for more of it.
            let _ = world.clients[BOB].engine.receive(delivered, now);
        }
    }
    world.send(ALICE, InputMessage::new_regular(to_bob, b"hello".to_vec(), LANE, None));
    world.run(Duration::from_secs(60));
    assert_eq!(world.take_received(BOB).pop().unwrap().message, b"hello");
}

#[test]
fn asking_a_suspect_for_reply_blocks_does_not_unmask_it() {
    let mut world = World::new(0.0, quiet());
    let [alice, bob] = [ALICE, BOB].map(|client| world.clients[client].engine.address());
    world.send(ALICE, InputMessage::new_anonymous(bob, vec![], 10, LANE, None));
    world.run(Duration::MAX);
    let request = nym_packets::Reply::ReplyBlockRequest { recipient: Box::new(bob.into()), amount: 1 };
    let request = nym_packets::Message::Reply(request).to_bytes();
    let part = Fragments::new(&request, PacketSize::Regular, &mut world.rng).unwrap().next().unwrap();
    let sealed = seal(&part.bytes, &nym_packets::Recipient::from(alice).encryption, &mut world.rng);
    world.clients[ALICE].engine.receive(&sealed, world.now).unwrap();
    assert_eq!(world.clients[ALICE].engine.unacknowledged(), 0);
}

#[test]
fn the_lower_limit_of_retransmissions_holds_also_in_a_wrapper() {
    for (of_settings, of_message, sent) in
        [(None, None, 11), (Some(2), Some(5), 3), (Some(5), Some(0), 1), (None, Some(12), 13)]
    {
        let mut config = quiet();
        config.traffic.maximum_number_of_retransmissions = of_settings;
        let mut world = World::new(1.0, config);
        let to_bob = world.clients[BOB].engine.address();
        let message = InputMessage::new_regular(to_bob, vec![1], LANE, Some(PacketType::Mix));
        world.send(ALICE, of_message.into_iter().fold(message, InputMessage::with_max_retransmissions));
        world.run(Duration::MAX);
        assert_eq!(world.sent, sent, "{of_settings:?}, {of_message:?}");
    }
}
