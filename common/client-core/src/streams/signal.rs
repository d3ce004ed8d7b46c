//! What the ends of a stream tell each other besides data (`docs/protocol/clients-and-exit.md` 2.10).

/// A kind of frame that published clients do not know, and drop.
const KIND: [u8; 2] = 0x8003u16.to_le_bytes();

/// In the place of the number of the frame that opens a stream, which published clients do not read: signals are understood.
pub(super) const UNDERSTOOD: u32 = u32::from_be_bytes(*b"SIG1");

/// These follow a Read, where an end that does not know them finds no frame and ignores them.
const PROBE: &[u8] = b"?";
const ALIVE: &[u8] = b"!";

/// Upstream's kind of frame for streams, and its types without data (2.6). Its clients before 1.22 drop them.
const UPSTREAM_KIND: [u8; 2] = 3u16.to_le_bytes();
const OPEN_ACK: u8 = 2;
const PING: u8 = 3;
const PONG: u8 = 4;

#[derive(Clone, Copy, Debug)]
pub(super) enum Signal {
    /// Frames of so much weight have been read in all. The first one acknowledges the opening.
    Read(u64),
    /// A [`Self::Read`] that asks for [`Self::Alive`].
    Probe(u64),
    /// A [`Self::Read`] of an end that answers probes.
    Alive(u64),
    /// So many frames were written, and no more will be.
    End(u64),
    /// The same, and nothing is read any more.
    Close(u64),
    /// The stream has failed, or is refused.
    Reset,
    /// The stream ends for its silence, after so many frames. It is answered with the same.
    Idle(u64),
}

impl Signal {
    pub(super) fn to_bytes(self, stream: u64) -> Vec<u8> {
        let (tag, number) = match self {
            Self::Read(weight) | Self::Probe(weight) | Self::Alive(weight) => (0, weight),
            Self::End(frames) => (1, frames),
            Self::Close(frames) => (2, frames),
            Self::Reset => (3, 0),
            Self::Idle(frames) => (4, frames),
        };
        let mark = match self {
            Self::Probe(_) => PROBE,
            Self::Alive(_) => ALIVE,
            _ => &[],
        };
        [KIND.as_slice(), &stream.to_be_bytes(), &[tag], &number.to_be_bytes(), mark].concat()
    }

    /// The stream, its signal, and what follows that in the message.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<(u64, Self, &[u8])> {
        let (stream, rest) = bytes.strip_prefix(&KIND)?.split_first_chunk()?;
        let (tag, rest) = rest.split_first()?;
        let (number, rest) = rest.split_first_chunk()?;
        let number = u64::from_be_bytes(*number);
        let signal = match tag {
            0 if rest == PROBE => Self::Probe(number),
            0 if rest == ALIVE => Self::Alive(number),
            0 => Self::Read(number),
            1 => Self::End(number),
            2 => Self::Close(number),
            3 => Self::Reset,
            4 => Self::Idle(number),
            _ => return None,
        };
        Some((u64::from_be_bytes(*stream), signal, rest))
    }
}

/// Upstream's OpenAck. Whoever sends it must answer Pings.
pub(super) fn open_ack(stream: u64) -> Vec<u8> {
    upstream_frame(stream, OPEN_ACK, 0)
}

/// The stream and the nonce of upstream's Ping.
pub(super) fn parse_ping(bytes: &[u8]) -> Option<(u64, u32)> {
    let (stream, rest) = bytes.strip_prefix(&UPSTREAM_KIND)?.split_first_chunk()?;
    let (nonce, rest) = rest.strip_prefix(&[PING])?.split_first_chunk()?;
    rest.starts_with(&[0]).then_some((u64::from_be_bytes(*stream), u32::from_be_bytes(*nonce)))
}

/// The answer to a Ping.
pub(super) fn pong(stream: u64, nonce: u32) -> Vec<u8> {
    upstream_frame(stream, PONG, nonce)
}

fn upstream_frame(stream: u64, kind: u8, sequence: u32) -> Vec<u8> {
    [UPSTREAM_KIND.as_slice(), &stream.to_be_bytes(), &[kind], &sequence.to_be_bytes(), &[0]].concat()
}
