//! What a node does with packets (1.5), in the two steps between which it looks for replays.
//!
//! Both steps take one packet or many. Many are faster together: their multiplications and hashes are made side by side.

#[cfg_attr(feature = "sphinx-packet", allow(dead_code, reason = "tests compare the backends"))]
mod builtin;
#[cfg(test)]
mod tests;
#[cfg(any(test, feature = "sphinx-packet"))]
mod upstream;

use std::fmt;
use std::time::Duration;

use super::keys::MAC_LEN;
use super::lioness::MIN_BLOCK;
use super::{Destination, ELEMENT_LEN, HEADER_LEN, ROUTING_LEN, Version};
use crate::error::take;
use crate::{NodeAddress, PacketError, SecretKey};

#[cfg(not(feature = "sphinx-packet"))]
type Selected = builtin::Secrets;
#[cfg(feature = "sphinx-packet")]
type Selected = upstream::Secrets;

/// The implementation that unwraps packets: `builtin`, or `sphinx-packet` with the cargo feature of that name.
pub const BACKEND: &str = Selected::NAME;

/// What tells a packet from all others that were made for a node's key (2.5).
pub type ReplayTag = [u8; 32];

/// The secrets that a node shares with the sender of one packet.
pub struct PacketSecrets(Selected);

/// A processed packet: to be forwarded, or at its last hop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Processed<'p> {
    /// The bytes that were given now are the packet for the next hop.
    Forward {
        /// Where to send it.
        next_hop: NodeAddress,
        /// How long to keep it, from its arrival on.
        delay: Duration,
        /// The rules it follows.
        version: Version,
    },
    /// The way ends here.
    Deliver {
        /// Whom the plaintext is for.
        destination: Destination,
        /// What the sender put in.
        plaintext: &'p [u8],
        /// The rules it followed.
        version: Version,
    },
}

impl PacketSecrets {
    /// First step: authenticates the packet's header with the node's key.
    ///
    /// Then look up [`Self::replay_tag`], and only then [`Self::process`].
    ///
    /// # Errors
    /// [`PacketError::WrongMac`] if the packet was made for another key or changed, [`PacketError::TooShort`].
    pub fn derive(key: &SecretKey, packet: &[u8]) -> Result<Self, PacketError> {
        Self::derive_all(&[(key, packet)]).remove(0)
    }

    /// The first step for many packets, which may be for different keys.
    ///
    /// The results are those of [`Self::derive`], in the order of the packets.
    pub fn derive_all(packets: &[(&SecretKey, &[u8])]) -> Vec<Result<Self, PacketError>> {
        Selected::derive_all(packets).into_iter().map(|secrets| secrets.map(Self)).collect()
    }

    /// The tag that must not be seen twice.
    pub fn replay_tag(&self) -> &ReplayTag {
        self.0.replay_tag()
    }

    /// Second step: takes the node's layer off, in place.
    ///
    /// # Errors
    /// Instructions that no sender writes, a payload that was changed on the way. The packet's bytes are then garbage.
    pub fn process<'p>(&self, packet: &'p mut [u8]) -> Result<Processed<'p>, PacketError> {
        Self::process_all(vec![(self, packet)]).remove(0)
    }

    /// The second step for many packets, each with the secrets that were derived from it.
    ///
    /// The results are those of [`Self::process`], in the order of the packets.
    pub fn process_all<'p>(packets: Vec<(&Self, &'p mut [u8])>) -> Vec<Result<Processed<'p>, PacketError>> {
        Selected::process_all(packets.into_iter().map(|(secrets, packet)| (&secrets.0, packet)).collect())
    }
}

impl fmt::Debug for PacketSecrets {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PacketSecrets(..)")
    }
}

/// An implementation of [`PacketSecrets`]. All accept the same packets and produce the same bytes and replay tags.
trait Backend: Sized {
    const NAME: &str;

    fn derive_all(packets: &[(&SecretKey, &[u8])]) -> Vec<Result<Self, PacketError>>;

    fn replay_tag(&self) -> &ReplayTag;

    fn process_all<'p>(packets: Vec<(&Self, &'p mut [u8])>) -> Vec<Result<Processed<'p>, PacketError>>;
}

struct Header<'p> {
    element: &'p [u8; ELEMENT_LEN],
    mac: &'p [u8; MAC_LEN],
    routing: &'p [u8; ROUTING_LEN],
}

/// A packet's header, if a payload follows that can be decrypted.
fn parts(packet: &[u8]) -> Result<Header<'_>, PacketError> {
    const NEEDED: usize = HEADER_LEN + MIN_BLOCK;
    if packet.len() < NEEDED {
        return Err(PacketError::TooShort { what: "packet", needed: NEEDED, got: packet.len() });
    }
    let (element, rest) = take(packet, "packet")?;
    let (mac, rest) = take(rest, "packet")?;
    let (routing, _) = take(rest, "packet")?;
    Ok(Header { element, mac, routing })
}
