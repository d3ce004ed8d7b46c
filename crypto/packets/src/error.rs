//! What can be wrong with bytes, texts and requests.

use thiserror::Error;

/// Why bytes cannot be read, or a packet not be made.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum PacketError {
    /// Input that ends before its value does.
    #[error("{what} needs at least {needed} bytes, not {got}")]
    TooShort {
        /// What was being read.
        what: &'static str,
        /// Bytes it takes at least.
        needed: usize,
        /// Bytes there were.
        got: usize,
    },
    /// Input of another length than the format has.
    #[error("{what} must have {expected} bytes, not {got}")]
    WrongLength {
        /// What was being read.
        what: &'static str,
        /// Bytes it has.
        expected: usize,
        /// Bytes there were.
        got: usize,
    },
    /// Bytes after the end of a value.
    #[error("{got} bytes follow the end of a {what}")]
    TrailingBytes {
        /// The value that had ended.
        what: &'static str,
        /// Bytes that follow it.
        got: usize,
    },
    /// A length that no packet of the network has.
    #[error("invalid packet length {0}: expected 386, 2413, 8557, 16749 or 33133 bytes")]
    UnknownPacketLength(usize),
    /// A byte that should name one of a few things and does not.
    #[error("{value} is not a valid {what}")]
    UnknownTag {
        /// What the byte stands for.
        what: &'static str,
        /// Its value.
        value: u8,
    },
    /// Bytes that are zero in every message that follows the protocol.
    #[error("the unused bytes of {0} must be zero")]
    UnusedBytes(&'static str),
    /// The header's authentication fails.
    #[error("the header was made for another key or changed on the way: try the key of the other rotation or drop it")]
    WrongMac,
    /// Keys of one packet, applied to another.
    #[error("these keys belong to another packet: unwrap each packet with the keys that were derived from it")]
    OtherPacket,
    /// The plaintext at the last hop is not framed as it must be.
    #[error("the payload was changed on the way or encrypted with other keys: drop it")]
    WrongPayload,
    /// A reply block whose length fits no number of keys.
    #[error(
        "invalid reply block length {0}: expected 380 bytes plus a 16-byte seed or a 192-byte key for each of 1 \
         to 5 hops"
    )]
    ReplyBlockLength(usize),
    /// A route that a header cannot hold.
    #[error("a route has 1 to 5 hops, not {0}")]
    RouteLength(usize),
    /// More than a packet carries.
    #[error("a packet of this size carries {capacity} bytes, not {got}: choose a larger one or split the message")]
    PlaintextTooLong {
        /// Most bytes of a plaintext.
        capacity: usize,
        /// Bytes that were given.
        got: usize,
    },
    /// An ack packet asked to carry a part of a message.
    #[error("ack packets carry no messages: choose another packet size")]
    NoRoomForMessages,
    /// Padding without its end marker.
    #[error("the padding marker is missing: the message was modified in transit or encrypted with other keys")]
    NoEndMarker,
    /// A fragment's header that no sender writes.
    #[error("malformed fragment: {0}")]
    Fragment(&'static str),
    /// A fragment that disagrees with the one its set began with.
    #[error(
        "the fragment's set has {expected} fragments, not {got}: two senders chose the same set id, or the \
         fragment is forged"
    )]
    OtherSet {
        /// Fragments of the set that is being put together.
        expected: u8,
        /// Fragments that the refused one speaks of.
        got: u8,
    },
    /// Reply blocks that one message cannot carry together.
    #[error("a message carries at most 65535 reply blocks, all with the same number of hops and kind of keys")]
    MixedReplyBlocks,
    /// Text that is no recipient's address.
    #[error("a recipient is written IDENTITY.ENCRYPTION@GATEWAY, three keys in base58")]
    RecipientText,
    /// Text that is no sender tag.
    #[error("a sender tag is 16 bytes in base58")]
    SenderTagText,
    /// Bytes that are no ed25519 public key.
    #[error("the {0} key is not a valid curve point")]
    NoPublicKey(&'static str),
    /// A frame that the session key does not open.
    #[error("the frame was encrypted with another session key or changed on the way: register or connect again")]
    WrongSessionKey,
}

/// The first `N` bytes and the rest.
pub(crate) fn take<'b, const N: usize>(
    bytes: &'b [u8],
    what: &'static str,
) -> Result<(&'b [u8; N], &'b [u8]), PacketError> {
    bytes.split_first_chunk().ok_or(PacketError::TooShort { what, needed: N, got: bytes.len() })
}

/// All bytes, if they are `N`.
pub(crate) fn exactly<'b, const N: usize>(bytes: &'b [u8], what: &'static str) -> Result<&'b [u8; N], PacketError> {
    bytes.try_into().map_err(|_| PacketError::WrongLength { what, expected: N, got: bytes.len() })
}
