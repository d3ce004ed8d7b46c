//! What clients say to each other (4.5): the bytes that are cut into fragments.

mod reply_blocks;
mod stream;

pub use reply_blocks::{KeyedReplyBlock, ReplyBlocks};
pub use stream::{StreamFrame, StreamFrameKind};

use crate::error::{exactly, take};
use crate::{PacketError, Recipient, SenderTag};

const PLAIN: u8 = 0;
const REPLIABLE: u8 = 1;
const REPLY: u8 = 2;

const REPLY_DATA: u8 = 0;
const REPLY_BLOCK_REQUEST: u8 = 1;

/// A message between two clients.
#[derive(Debug, PartialEq, Eq)]
pub enum Message {
    /// Bytes without a way to answer.
    Plain(Vec<u8>),
    /// Something from an anonymous sender with reply blocks to answer it.
    Repliable {
        /// Whom answers are addressed to.
        sender: SenderTag,
        /// What the sender says.
        content: Repliable,
        /// Blocks for the answers.
        reply_blocks: ReplyBlocks,
    },
    /// An answer that came over a reply block.
    Reply(Reply),
}

/// The content of a message from an anonymous sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Repliable {
    /// Bytes for the application.
    Data(Vec<u8>),
    /// Nothing but the reply blocks, which were asked for.
    MoreReplyBlocks,
    /// Nothing but that it is still there.
    Heartbeat,
}

/// The content of a reply, which comes over a reply block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Bytes for the application.
    Data(Vec<u8>),
    /// The holder of the reply blocks needs more of them.
    ReplyBlockRequest {
        /// Whom to send them to.
        recipient: Box<Recipient>,
        /// How many.
        amount: u32,
    },
}

impl Message {
    /// The message's bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Plain(data) => [&[PLAIN], data.as_slice()].concat(),
            Self::Repliable { sender, content, reply_blocks } => {
                let (kind, data) = match content {
                    Repliable::Data(data) => (0, data.as_slice()),
                    Repliable::MoreReplyBlocks => (1, [].as_slice()),
                    Repliable::Heartbeat => (2, [].as_slice()),
                };
                let mut bytes = vec![REPLIABLE];
                bytes.extend(sender.0);
                bytes.push(kind + reply_blocks.form());
                reply_blocks.write(&mut bytes);
                bytes.extend_from_slice(data);
                bytes
            }
            Self::Reply(Reply::Data(data)) => [&[REPLY, REPLY_DATA], data.as_slice()].concat(),
            Self::Reply(Reply::ReplyBlockRequest { recipient, amount }) => {
                [&[REPLY, REPLY_BLOCK_REQUEST], recipient.to_bytes().as_slice(), &amount.to_be_bytes()].concat()
            }
        }
    }

    /// Reads a message.
    ///
    /// # Errors
    /// Unknown kinds, and messages that end early or late.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let ([kind], rest) = take(bytes, "message")?;
        match *kind {
            PLAIN => Ok(Self::Plain(rest.to_vec())),
            REPLIABLE => Self::read_repliable(rest),
            REPLY => Reply::from_bytes(rest).map(Self::Reply),
            value => Err(PacketError::UnknownTag { what: "kind of message", value }),
        }
    }

    fn read_repliable(bytes: &[u8]) -> Result<Self, PacketError> {
        const WHAT: &str = "repliable message";
        let (sender, rest) = take(bytes, WHAT)?;
        let ([kind], rest) = take(rest, WHAT)?;
        let (reply_blocks, data) = ReplyBlocks::split_from(rest, *kind)?;
        let content = match kind % ReplyBlocks::FORMS_APART {
            0 => Repliable::Data(data.to_vec()),
            _ if !data.is_empty() => return Err(PacketError::TrailingBytes { what: WHAT, got: data.len() }),
            1 => Repliable::MoreReplyBlocks,
            _ => Repliable::Heartbeat,
        };
        Ok(Self::Repliable { sender: SenderTag(*sender), content, reply_blocks })
    }
}

impl Reply {
    fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let ([kind], rest) = take(bytes, "reply")?;
        match *kind {
            REPLY_DATA => Ok(Self::Data(rest.to_vec())),
            REPLY_BLOCK_REQUEST => {
                let request = exactly::<{ Recipient::LEN + 4 }>(rest, "request for reply blocks")?;
                let (recipient, amount) = request.split_at(Recipient::LEN);
                Ok(Self::ReplyBlockRequest {
                    recipient: Box::new(Recipient::from_bytes(recipient)?),
                    amount: u32::from_be_bytes(*exactly(amount, "amount")?),
                })
            }
            value => Err(PacketError::UnknownTag { what: "kind of reply", value }),
        }
    }
}
