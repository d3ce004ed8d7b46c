//! Two clients and four nodes: an anonymous message in several packets, its acks, and the answer over a reply block.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use nym_packets::{
    AckKey, Acknowledged, Destination, FragmentId, Fragments, HeaderPlan, Hop, KeyRotation, KeyedReplyBlock, Message,
    NodeAddress, Opened, OutgoingPacket, PacketSecrets, PacketSize, Processed, Reassembler, Repliable, Reply,
    ReplyBlock, ReplyBlocks, ReplyKey, SecretKey, SenderTag, Version, open, seal, split_ack,
};
use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha20Rng;

const SIZE: PacketSize = PacketSize::Regular;

struct Mixes {
    nodes: HashMap<NodeAddress, SecretKey>,
    route: Vec<Hop>,
}

impl Mixes {
    fn new(rng: &mut ChaCha20Rng) -> Self {
        let mut network = Self { nodes: HashMap::new(), route: Vec::new() };
        for port in 1..=4 {
            let address = NodeAddress::from(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
            let node = SecretKey::generate(rng);
            network.route.push(Hop {
                address,
                key: node.public_key().into(),
                delay: Duration::from_millis(port.into()),
            });
            network.nodes.insert(address, node);
        }
        network
    }

    fn plan(&self, client: u8) -> HeaderPlan<'_> {
        let destination = Destination { address: [client; 32], identifier: [0; 16] };
        HeaderPlan { route: &self.route, destination, version: Version::default() }
    }

    /// Carries a packet to the last node and returns the client and what it gets.
    fn carry(&self, OutgoingPacket { mut next_hop, mut packet }: OutgoingPacket) -> (u8, Vec<u8>) {
        loop {
            let secrets = PacketSecrets::derive(&self.nodes[&next_hop], &packet).unwrap();
            next_hop = match secrets.process(&mut packet).unwrap() {
                Processed::Forward { next_hop, .. } => next_hop,
                Processed::Deliver { destination, plaintext, .. } => {
                    return (destination.address[0], plaintext.to_vec());
                }
            };
        }
    }
}

struct Client {
    name: u8,
    key: SecretKey,
    ack_key: AckKey,
    reassembler: Reassembler,
    reply_keys: HashMap<[u8; 32], ReplyKey>,
}

impl Client {
    fn new(name: u8, rng: &mut ChaCha20Rng) -> Self {
        let (key, ack_key) = (SecretKey::generate(rng), AckKey::generate(rng));
        Self { name, key, ack_key, reassembler: Reassembler::default(), reply_keys: HashMap::new() }
    }

    fn reply_blocks(&mut self, count: usize, network: &Mixes, rng: &mut ChaCha20Rng) -> ReplyBlocks {
        let blocks = ReplyBlock::new_all(&vec![network.plan(self.name); count], rng).unwrap();
        let keyed = blocks.into_iter().map(|block| {
            let key = ReplyKey::generate(rng);
            self.reply_keys.insert(key.digest(), key.clone());
            KeyedReplyBlock { key, block }
        });
        ReplyBlocks::new(KeyRotation::Even, keyed.collect()).unwrap()
    }

    fn ack(&self, id: FragmentId, network: &Mixes, rng: &mut ChaCha20Rng) -> Vec<u8> {
        self.ack_key.seal(Acknowledged::Fragment(id), &network.plan(self.name), rng).unwrap()
    }

    /// Takes what the gateway delivers, whose ack the network has carried to its sender.
    fn receive(&mut self, delivered: &[u8]) -> Option<Message> {
        let Opened::Fragment(fragment) = open(delivered, &self.key, |digest| self.reply_keys.remove(digest)).unwrap()
        else {
            panic!("nobody sends cover")
        };
        let message = self.reassembler.insert(&fragment, Duration::ZERO).unwrap()?;
        Some(Message::from_bytes(&message).unwrap())
    }
}

#[test]
fn an_anonymous_message_is_answered() {
    let rng = &mut ChaCha20Rng::from_seed([1; 32]);
    let network = Mixes::new(rng);
    let (mut alice, mut bob) = (Client::new(1, rng), Client::new(2, rng));

    let mut question = vec![0; 10_000];
    rng.fill_bytes(&mut question);
    let sender = SenderTag::random(rng);
    let reply_blocks = alice.reply_blocks(10, &network, rng);
    let message = Message::Repliable { sender, content: Repliable::Data(question), reply_blocks };
    let bytes = message.to_bytes();
    let mut arrived = None;
    for fragment in Fragments::new(&bytes, SIZE, rng).unwrap() {
        let plaintext =
            [alice.ack(fragment.id, &network, rng), seal(&fragment.bytes, &bob.key.public_key(), rng)].concat();
        let block = ReplyBlock::new(&network.plan(bob.name), rng).unwrap();
        let (client, plaintext) = network.carry(block.into_packet(&plaintext, SIZE).unwrap());
        assert_eq!(client, bob.name);
        let (ack, delivered) = split_ack(&plaintext).unwrap();
        let (client, ack) = network.carry(ack);
        assert_eq!(client, alice.name);
        assert_eq!(alice.ack_key.open(&ack), Ok(Acknowledged::Fragment(fragment.id)));
        assert!(arrived.is_none());
        arrived = bob.receive(delivered);
    }
    assert_eq!(arrived.as_ref(), Some(&message));

    let Some(Message::Repliable { reply_blocks, .. }) = arrived else { panic!("it was just compared") };
    let KeyedReplyBlock { key, block } = reply_blocks.into_blocks().remove(3);
    let answer = Message::Reply(Reply::Data(b"yes".to_vec()));
    let bytes = answer.to_bytes();
    let fragment = Fragments::new(&bytes, SIZE, rng).unwrap().next().unwrap();
    let plaintext = [bob.ack(fragment.id, &network, rng), key.seal(&fragment.bytes)].concat();
    let (client, plaintext) = network.carry(block.into_packet(&plaintext, SIZE).unwrap());
    assert_eq!(client, alice.name);
    assert_eq!(alice.receive(split_ack(&plaintext).unwrap().1), Some(answer));
    assert_eq!(alice.reply_keys.len(), 9);
}
