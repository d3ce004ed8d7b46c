//! Frames of the SDK's streams, which travel as the data of messages (`docs/protocol/clients-and-exit.md` §2.6).

use crate::PacketError;
use crate::error::take;

/// The kind of frame that belongs to a stream; others belong to protocols that do not travel through the mixnet.
const STREAM: [u8; 2] = 3u16.to_le_bytes();
const OPEN: u8 = 0;
const DATA: u8 = 1;

/// A frame of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamFrame<'d> {
    /// The stream, a random number of its initiator.
    pub stream: u64,
    /// What the frame does.
    pub kind: StreamFrameKind,
    /// The frame's number among those of its direction, from 0 on; 0 as well in the frame that opens the stream.
    pub sequence: u32,
    /// The bytes it carries.
    pub data: &'d [u8],
}

/// What a frame does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamFrameKind {
    /// Opens the stream.
    Open,
    /// Carries data.
    Data,
}

impl<'d> StreamFrame<'d> {
    /// Header and data.
    pub fn to_bytes(&self) -> Vec<u8> {
        let kind = match self.kind {
            StreamFrameKind::Open => OPEN,
            StreamFrameKind::Data => DATA,
        };
        [&STREAM, self.stream.to_be_bytes().as_slice(), &[kind], &self.sequence.to_be_bytes(), &[0], self.data].concat()
    }

    /// Reads a frame.
    ///
    /// # Errors
    /// Frames of other protocols, unknown kinds, fewer than 16 bytes.
    pub fn from_bytes(bytes: &'d [u8]) -> Result<Self, PacketError> {
        const WHAT: &str = "stream frame";
        let (protocol, rest) = take::<2>(bytes, WHAT)?;
        if *protocol != STREAM {
            return Err(PacketError::UnknownTag { what: "kind of frame in a message", value: protocol[0] });
        }
        let (stream, rest) = take(rest, WHAT)?;
        let ([kind], rest) = take(rest, WHAT)?;
        let (sequence, rest) = take(rest, WHAT)?;
        let ([unused], data) = take(rest, WHAT)?;
        if *unused != 0 {
            return Err(PacketError::UnusedBytes("a stream frame"));
        }
        let kind = match *kind {
            OPEN => StreamFrameKind::Open,
            DATA => StreamFrameKind::Data,
            value => return Err(PacketError::UnknownTag { what: "kind of stream frame", value }),
        };
        Ok(Self { stream: u64::from_be_bytes(*stream), kind, sequence: u32::from_be_bytes(*sequence), data })
    }
}
