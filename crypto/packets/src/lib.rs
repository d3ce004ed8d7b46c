//! The packets of the mixnet and the messages inside them: bytes in, bytes out.
//!
//! What it is: Sphinx packets as nodes and clients of the 1.21 line exchange them, reply blocks, acknowledgements,
//! fragments, messages and the frames that packets travel in. Byte formats and section numbers in this crate's comments
//! are those of `docs/protocol/data-plane.md`. What it is not: a node or a client. It opens no connection, keeps no time
//! and chooses no route.
//!
//! With the cargo feature `sphinx-packet`, upstream's crate of that name unwraps packets (see [`BACKEND`]). Packets and
//! reply blocks are always built by this crate.
//!
//! A message to somebody, from its sender to its recipient:
//!
//! ```
//! use nym_packets::*;
//! use std::time::Duration;
//! # fn main() -> Result<(), PacketError> {
//! let mut rng = rand::rngs::OsRng;
//! let node = SecretKey::generate(&mut rng);
//! let route = [Hop {
//!     address: NodeAddress::from(std::net::SocketAddr::from(([192, 0, 2, 1], 1789))),
//!     key: node.public_key().into(),
//!     delay: Duration::from_millis(15),
//! }];
//! let (recipient, ack_key) = (SecretKey::generate(&mut rng), AckKey::generate(&mut rng));
//! let plan = HeaderPlan {
//!     route: &route,
//!     destination: Destination { address: [7; 32], identifier: [0; 16] },
//!     version: Version::default(),
//! };
//!
//! // The sender: one packet per fragment, with an ack that leads back.
//! let message = Message::Plain(b"hello".to_vec()).to_bytes();
//! let fragment = Fragments::new(&message, PacketSize::Regular, &mut rng)?.next().expect("one at least");
//! let mut plaintext = ack_key.seal(Acknowledged::Fragment(fragment.id), &plan, &mut rng)?;
//! plaintext.extend(seal(&fragment.bytes, &recipient.public_key(), &mut rng));
//! let outgoing = ReplyBlock::new(&plan, &mut rng)?.into_packet(&plaintext, PacketSize::Regular)?;
//!
//! // The only hop of this route, which is the recipient's gateway.
//! let mut packet = outgoing.packet;
//! let secrets = PacketSecrets::derive(&node, &packet)?;
//! let Processed::Deliver { plaintext, .. } = secrets.process(&mut packet)? else { unreachable!("the last hop") };
//! let (ack, delivered) = split_ack(plaintext)?;
//! assert_eq!(ack.next_hop, route[0].address);
//!
//! // The recipient.
//! let Opened::Fragment(received) = open(delivered, &recipient, |_| None)? else { unreachable!("no cover") };
//! let received = Reassembler::default().insert(&received, Duration::ZERO)?.expect("the only fragment");
//! assert_eq!(Message::from_bytes(&received)?, Message::Plain(b"hello".to_vec()));
//! # Ok(())
//! # }
//! ```

mod ack;
mod agreement;
#[doc(hidden)]
pub mod decoders;
mod envelope;
mod error;
mod fragments;
mod frames;
mod messages;
mod node_address;
mod noise;
mod padding;
mod published;
mod recipient;
mod rotation;
mod session;
mod size;
mod sphinx;
mod x25519;

pub(crate) use ack::ACK_PREFIX_LEN;
pub use ack::{AckKey, Acknowledged, split_ack};
pub use envelope::{Opened, ReplyKey, ReplyKeyDigest, open, seal, seal_cover};
pub use error::PacketError;
pub use fragments::{Fragment, FragmentId, Fragments, Reassembler, ReassemblyLimits, SetId};
pub use frames::{ForwardForm, ForwardRequest, Frame, FrameVersion};
pub use messages::{KeyedReplyBlock, Message, Repliable, Reply, ReplyBlocks, StreamFrame, StreamFrameKind};
pub use node_address::NodeAddress;
pub use noise::{NoiseHeader, NoiseMessageKind, NoisePattern, NoiseVersion, noise_psk};
pub use recipient::{Identity, Recipient, SenderTag};
pub use rotation::KeyRotation;
pub use session::SessionKey;
pub use size::PacketSize;
pub use sphinx::{
    BACKEND, Destination, HeaderPlan, Hop, MAX_HOPS, OutgoingPacket, PacketSecrets, Processed, ReplayTag, ReplyBlock,
    SphinxKey, Version,
};
pub(crate) use sphinx::{HEADER_LEN, PAYLOAD_OVERHEAD};
pub(crate) use x25519::X25519_LEN;
pub use x25519::{PublicKey, SecretKey};
