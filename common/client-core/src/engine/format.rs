//! Making packets and opening what arrives (4.3, 4.4): what takes a client nearly all its time, in one place.

use nym_packets::{
    Acknowledged, Destination, FragmentId, HeaderPlan, Hop, Identity, KeyedReplyBlock, Opened, OutgoingPacket,
    PacketSize, Recipient, ReplyBlock, ReplyKey, ReplyKeyDigest, Version, open, seal, seal_cover,
};
use rand_chacha::ChaCha20Rng;

use crate::{ClientKeys, NodeIdentity, Result};

/// What packets look like. The network knows [`Sphinx`] only; a simulation of many clients has a format without
/// cryptography.
pub trait PacketFormat {
    /// A packet to somebody, with an ack that comes back by a route of its own.
    ///
    /// # Errors
    /// Routes that no packet can take.
    fn packet(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        route: &[Hop],
        recipient: &Recipient,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket>;

    /// The same by somebody's reply block.
    ///
    /// # Errors
    /// Routes that no ack can take.
    fn answer(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        reply_block: KeyedReplyBlock,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket>;

    /// Reply blocks that lead to this client, one for each route.
    ///
    /// # Errors
    /// Routes that no packet can take.
    fn reply_blocks(&self, routes: &[Vec<Hop>], rng: &mut ChaCha20Rng) -> Result<Vec<ReplyBlock>>;

    /// Opens what the gateway has delivered. `take_key` removes and returns the key of an answer.
    ///
    /// # Errors
    /// Bytes that nobody who follows the protocol sends.
    fn open(
        &self,
        delivered: &[u8],
        take_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
    ) -> Result<Option<Arrived>>;
}

/// What a packet carries.
#[derive(Clone, Copy, Debug)]
pub enum Content<'c> {
    /// A part of a message, known by its id when its ack comes.
    Part(FragmentId, &'c [u8]),
    /// Nothing, which does not show.
    Cover(PacketSize),
}

impl Content<'_> {
    /// A part fills the packet that it was cut for.
    fn size(self) -> PacketSize {
        match self {
            Self::Cover(size) => size,
            Self::Part(_, part) => {
                let is_filled = |size: &PacketSize| size.fragment_len().is_ok_and(|len| len == part.len());
                PacketSize::ALL.into_iter().find(is_filled).unwrap_or_default()
            }
        }
    }
}

/// What has arrived, unless it was cover traffic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arrived {
    /// A part of a message of this client is at its recipient's gateway.
    Ack(FragmentId),
    /// A part of a message for this client.
    Part(Vec<u8>),
}

/// The packets of the network.
#[derive(Debug)]
pub struct Sphinx {
    keys: ClientKeys,
    address: Recipient,
}

impl Sphinx {
    /// For a client at a gateway.
    pub fn new(keys: ClientKeys, gateway: NodeIdentity) -> Self {
        let address = Recipient {
            identity: keys.identity_keypair().public_key().0,
            encryption: (*keys.encryption_keypair().public_key()).into(),
            gateway: gateway.0,
        };
        Self { keys, address }
    }

    /// The client's address.
    pub fn address(&self) -> Recipient {
        self.address
    }

    /// The ack in front of a plaintext.
    fn ack(&self, content: Content<'_>, route: &[Hop], rng: &mut ChaCha20Rng) -> Result<Vec<u8>> {
        let subject = match content {
            Content::Part(id, _) => Acknowledged::Fragment(id),
            Content::Cover(_) => Acknowledged::Cover,
        };
        Ok(self.keys.ack_key().seal(subject, &plan(route, self.address.identity), rng)?)
    }
}

impl PacketFormat for Sphinx {
    fn packet(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        route: &[Hop],
        recipient: &Recipient,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        let mut plaintext = self.ack(content, ack_route, rng)?;
        plaintext.extend(match content {
            Content::Part(_, part) => seal(part, &recipient.encryption, rng),
            Content::Cover(size) => seal_cover(size, &recipient.encryption, rng)?,
        });
        Ok(ReplyBlock::new(&plan(route, recipient.identity), rng)?.into_packet(&plaintext, content.size())?)
    }

    fn answer(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        KeyedReplyBlock { key, block }: KeyedReplyBlock,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        let mut plaintext = self.ack(content, ack_route, rng)?;
        if let Content::Part(_, part) = content {
            plaintext.extend(key.seal(part));
        }
        Ok(block.into_packet(&plaintext, content.size())?)
    }

    fn reply_blocks(&self, routes: &[Vec<Hop>], rng: &mut ChaCha20Rng) -> Result<Vec<ReplyBlock>> {
        let plans: Vec<_> = routes.iter().map(|route| plan(route, self.address.identity)).collect();
        Ok(ReplyBlock::new_all(&plans, rng)?)
    }

    fn open(
        &self,
        delivered: &[u8],
        take_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
    ) -> Result<Option<Arrived>> {
        if delivered.len() == PacketSize::Ack.plaintext_len() {
            return Ok(match self.keys.ack_key().open(delivered)? {
                Acknowledged::Fragment(id) => Some(Arrived::Ack(id)),
                Acknowledged::Cover => None,
            });
        }
        Ok(match open(delivered, &self.keys.encryption_keypair().private_key().for_packets(), take_key)? {
            Opened::Fragment(part) => Some(Arrived::Part(part)),
            Opened::Cover => None,
        })
    }
}

fn plan(route: &[Hop], recipient: Identity) -> HeaderPlan<'_> {
    HeaderPlan { route, destination: Destination::from(recipient), version: Version::default() }
}
