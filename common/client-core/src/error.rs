//! What the engine refuses.

use nym_packets::PacketError;

use crate::{AnonymousSenderTag, NodeIdentity};

/// What the engine's functions return.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a message is not sent, or not read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A gateway that the network does not have, or not any more.
    #[error("the network lists no gateway {0}: its clients cannot be reached until it is back")]
    UnknownGateway(NodeIdentity),
    /// Nobody with this tag has written, or all that was given to answer with is used up or outdated.
    #[error("no reply blocks are left for {0}: it must send another message first")]
    UnknownSender(AnonymousSenderTag),
    /// No more answers can wait, and most of those that do are for this sender.
    #[error("too many replies are waiting for reply blocks from {0}: wait until their lane's queue is shorter")]
    Backlog(AnonymousSenderTag),
    /// More than recipients put together.
    #[error("a message has {most} bytes at most, not {got}: send it in parts")]
    MessageTooLong {
        /// Bytes of the message with its reply blocks.
        got: usize,
        /// Most bytes.
        most: usize,
    },
    /// A packet cannot be made or read.
    #[error(transparent)]
    Packet(#[from] PacketError),
}
