//! Packets that say in plain what Sphinx hides.
//!
//! A header (kind, hops passed and in all, when it left, sender and number, client, route), then the same of its ack with the
//! id of what is acknowledged, then the content. Nodes count the hops and leave the rest as it is.

use std::cell::Cell;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use nym_node::DropReason;
use nym_node::machines::{PacketKeys, Wish};
use nym_packets::{
    FragmentId, Hop, Identity, KeyRotation, KeyedReplyBlock, NodeAddress, OutgoingPacket, PacketError, Recipient,
    ReplyBlock, ReplyKey, ReplyKeyDigest,
};
use nym_sdk::mixnet::engine::{Arrived, Content, PacketFormat, Result};
use rand_chacha::ChaCha20Rng;

const MOST_HOPS: usize = 4;
const KIND: usize = 0;
const PASSED: usize = 1;
const HOPS: usize = 2;
const LEFT: usize = 3;
const ORIGIN: usize = 11;
const CLIENT: usize = 19;
const ROUTE: usize = 51;
/// Node, rotation of its key, delay.
const HOP_LEN: usize = 4 + 4 + 8;
const HEADER_LEN: usize = ROUTE + MOST_HOPS * HOP_LEN;
const ACK_LEN: usize = HEADER_LEN + FragmentId::LEN;
/// Bytes of a reply block with its Sphinx header, its first hop and four seeds.
const REPLY_BLOCK_LEN: usize = 348 + 32 + MOST_HOPS * 16;
const REPLY_BLOCK_FIRST_HOP: usize = 348;
/// The first node's address.
const FIRST_IP: u32 = 0x0a00_0000;

/// What a packet is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// It carries a part of a message.
    Message,
    /// The same by a reply block.
    Answer,
    /// It carries nothing, from a client to itself.
    Cover,
    /// It says that another has arrived. It is the only one of another size.
    Ack,
}

/// The address of the node with this number.
pub fn address(node: usize) -> NodeAddress {
    let number = u32::try_from(node).expect("fewer nodes than addresses");
    NodeAddress::new(IpAddr::V4(Ipv4Addr::from(FIRST_IP + number)), 1789)
}

/// The number of the node with this address.
pub fn node(address: NodeAddress) -> usize {
    let IpAddr::V4(ip) = address.socket_addr().ip() else { panic!("the simulation has no such node") };
    (u32::from(ip) - FIRST_IP) as usize
}

/// A packet or what a client gets of it, to be looked at by whoever counts.
#[derive(Clone, Copy, Debug)]
pub struct Header<'p>(pub &'p [u8]);

impl Header<'_> {
    /// What it is for.
    pub fn kind(self) -> Kind {
        [Kind::Message, Kind::Answer, Kind::Cover, Kind::Ack][usize::from(self.0[KIND])]
    }

    /// How many hops have taken their layer off.
    pub fn passed(self) -> usize {
        self.0[PASSED].into()
    }

    /// The client that has sent it.
    pub fn sender(self) -> usize {
        u32::from_be_bytes(self.part(ORIGIN)) as usize
    }

    /// What no other packet has.
    pub fn id(self) -> u64 {
        u64::from_be_bytes(self.part(ORIGIN))
    }

    /// When it has left its sender.
    pub fn left(self) -> Duration {
        Duration::from_nanos(u64::from_be_bytes(self.part(LEFT)))
    }

    /// All nodes of its way.
    pub fn route(self) -> impl Iterator<Item = usize> {
        (0..usize::from(self.0[HOPS])).map(move |hop| self.number(hop) as usize)
    }

    fn number(self, hop: usize) -> u32 {
        u32::from_be_bytes(self.part(ROUTE + hop * HOP_LEN))
    }

    fn rotation(self, hop: usize) -> u32 {
        u32::from_be_bytes(self.part(ROUTE + hop * HOP_LEN + 4))
    }

    fn delay(self, hop: usize) -> Duration {
        Duration::from_nanos(u64::from_be_bytes(self.part(ROUTE + hop * HOP_LEN + 8)))
    }

    fn part<const N: usize>(self, at: usize) -> [u8; N] {
        *self.0[at..].first_chunk().expect("a header has all its parts")
    }
}

/// Notes when a packet leaves its sender.
pub fn stamp(packet: &mut [u8], now: Duration) {
    packet[LEFT..ORIGIN].copy_from_slice(&nanoseconds(now));
}

/// What a node with these keys finds in a packet of this rotation.
///
/// # Errors
/// It is for a key that the node does not have.
pub fn unwrap(mut packet: Vec<u8>, rotation: KeyRotation, keys: &PacketKeys) -> Result<Wish, DropReason> {
    let header = Header(&packet);
    let hop = header.passed();
    let made_for = header.rotation(hop);
    if !keys.all().iter().any(|key| key.rotation == made_for && key.serves(rotation)) {
        return Err(DropReason::OtherRotation);
    }
    if hop + 1 < header.0[HOPS].into() {
        let (next_hop, delay) = (address(header.number(hop + 1) as usize), header.delay(hop));
        packet[PASSED] += 1;
        return Ok(Wish::Forward { next: OutgoingPacket { next_hop, packet }, delay });
    }
    let (client, kind) = (header.part(CLIENT), header.kind());
    let ack = (kind != Kind::Ack).then(|| {
        let packet: Vec<u8> = packet.drain(HEADER_LEN..HEADER_LEN + ACK_LEN).collect();
        OutgoingPacket { next_hop: address(Header(&packet).number(0) as usize), packet }
    });
    Ok(Wish::Deliver { client, message: packet, ack })
}

/// How a client makes and opens such packets.
#[derive(Debug)]
pub struct Plain {
    number: u32,
    identity: Identity,
    made: Cell<u32>,
}

impl Plain {
    /// That of the client with this number and identity.
    pub fn new(number: usize, identity: Identity) -> Self {
        Self { number: u32::try_from(number).expect("few clients"), identity, made: Cell::new(0) }
    }

    /// A header without a route.
    fn header(&self, kind: Kind, client: Identity) -> [u8; HEADER_LEN] {
        let mut header = [0; HEADER_LEN];
        header[KIND] = kind as u8;
        header[ORIGIN..CLIENT].copy_from_slice(&self.next_id());
        header[CLIENT..ROUTE].copy_from_slice(&client.to_bytes());
        header
    }

    fn next_id(&self) -> [u8; 8] {
        self.made.set(self.made.get().wrapping_add(1));
        (u64::from(self.number) << 32 | u64::from(self.made.get())).to_be_bytes()
    }

    fn ack(&self, content: Content<'_>, route: &[Hop]) -> Result<[u8; ACK_LEN]> {
        let mut ack = [0; ACK_LEN];
        ack[..HEADER_LEN].copy_from_slice(&on_route(self.header(Kind::Ack, self.identity), route)?);
        if let Content::Part(id, _) = content {
            ack[HEADER_LEN..].copy_from_slice(&id.to_bytes());
        }
        Ok(ack)
    }
}

impl PacketFormat for Plain {
    fn packet(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        route: &[Hop],
        recipient: &Recipient,
        _: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        let (kind, part) = match content {
            Content::Part(_, part) => (Kind::Message, part),
            Content::Cover(_) => (Kind::Cover, [].as_slice()),
        };
        let header = on_route(self.header(kind, recipient.identity), route)?;
        let packet = [&header, self.ack(content, ack_route)?.as_slice(), part].concat();
        Ok(OutgoingPacket { next_hop: route[0].address, packet })
    }

    fn answer(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        KeyedReplyBlock { key, block }: KeyedReplyBlock,
        _: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        let Content::Part(_, part) = content else { panic!("cover traffic needs no reply block") };
        let block = block.to_bytes();
        let mut packet =
            [&block[..HEADER_LEN], self.ack(content, ack_route)?.as_slice(), key.digest().as_slice(), part].concat();
        packet[ORIGIN..CLIENT].copy_from_slice(&self.next_id());
        Ok(OutgoingPacket { next_hop: address(Header(&packet).number(0) as usize), packet })
    }

    fn reply_blocks(&self, routes: &[Vec<Hop>], _: &mut ChaCha20Rng) -> Result<Vec<ReplyBlock>> {
        let block = |route: &Vec<Hop>| {
            let mut block = [0; REPLY_BLOCK_LEN];
            block[..HEADER_LEN].copy_from_slice(&on_route(self.header(Kind::Answer, self.identity), route)?);
            let first_hop = route[0].address.to_bytes();
            block[REPLY_BLOCK_FIRST_HOP..][..first_hop.len()].copy_from_slice(&first_hop);
            Ok(ReplyBlock::from_bytes(&block)?)
        };
        routes.iter().map(block).collect()
    }

    fn open(
        &self,
        delivered: &[u8],
        take_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
    ) -> Result<Option<Arrived>> {
        let content = &delivered[HEADER_LEN..];
        Ok(match Header(delivered).kind() {
            Kind::Cover => None,
            Kind::Message => Some(Arrived::Part(content.to_vec())),
            Kind::Answer => {
                let (digest, part) = content.split_first_chunk().expect("an answer begins with a digest");
                take_key(digest).map(|_| Arrived::Part(part.to_vec()))
            }
            Kind::Ack => {
                let id = *content.first_chunk().expect("an ack has an id");
                // That of cover traffic is none.
                FragmentId::from_bytes(id).ok().map(Arrived::Ack)
            }
        })
    }
}

fn on_route(mut header: [u8; HEADER_LEN], route: &[Hop]) -> Result<[u8; HEADER_LEN], PacketError> {
    if !(1..=MOST_HOPS).contains(&route.len()) {
        return Err(PacketError::RouteLength(route.len()));
    }
    header[HOPS] = u8::try_from(route.len()).expect("checked above");
    for (hop, bytes) in route.iter().zip(header[ROUTE..].chunks_exact_mut(HOP_LEN)) {
        let number = u32::try_from(node(hop.address)).expect("made of such a number");
        bytes[..4].copy_from_slice(&number.to_be_bytes());
        // Where others have a key, these nodes have the number of its rotation.
        bytes[4..8].copy_from_slice(&hop.key.public_key().to_bytes()[..4]);
        bytes[8..].copy_from_slice(&nanoseconds(hop.delay));
    }
    Ok(header)
}

fn nanoseconds(time: Duration) -> [u8; 8] {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX).to_be_bytes()
}
