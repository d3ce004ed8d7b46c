//! One end of one tunnel: bytes in, bytes out. The protocol is `boringtun`'s, which reads the clock itself. Here packets get
//! their padding, and the library gets nothing that it would queue or panic at.

use std::sync::Arc;

use boringtun::noise::errors::WireGuardError;
use boringtun::noise::rate_limiter::RateLimiter;
use boringtun::noise::{Tunn, TunnResult};
use tracing::dispatcher::{Dispatch, with_default};

use crate::{OUTER_MTU, PublicKey, Refused, StaticSecret};

/// Bytes that a message has more than its packet.
const OVERHEAD: usize = 32;
/// Bytes of the longest message that is looked at.
const LONGEST: usize = 2048;
/// No honest sender counts so far. Near the end of 64 bits the library's sums overflow.
const MOST_MESSAGES: u64 = 1 << 60;

/// Room for any message or packet.
pub struct Scratch(Box<[u8; LONGEST]>);

/// What everybody can read of a message. Each side names a session by an index of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are those of WireGuard's paper, 5.4")]
pub enum Header {
    Initiation { sender: u32 },
    Response { sender: u32, receiver: u32 },
    Cookie { receiver: u32 },
    Data { receiver: u32 },
}

/// What was in a message.
#[derive(Debug, PartialEq, Eq)]
pub enum Opened<'s> {
    /// A packet, or none for a keepalive. Only this proves that the peer is there now, with all its keys.
    Data(&'s [u8]),
    /// Part of a handshake, to whose sender this goes back.
    Answer(&'s [u8]),
    /// For the next handshake.
    Cookie,
}

/// The sessions with one peer.
pub struct Tunnel {
    noise: Tunn,
    mtu: usize,
    has_session: bool,
}

impl Tunnel {
    /// The low 24 bits of `index`, which should be random, are the high ones of its sessions' indices.
    pub fn new(secret: &StaticSecret, peer: PublicKey, psk: Option<[u8; 32]>, index: u32, mtu: u16) -> Self {
        // Load is judged for a whole port, before a message gets here.
        let unlimited = Arc::new(RateLimiter::new(&secret.into(), u64::MAX));
        Self {
            noise: Tunn::new(secret.clone(), peer, psk, None, index, Some(unlimited)),
            mtu: mtu.into(),
            has_session: false,
        }
    }

    /// The message that begins a handshake. While one is under way there is none, unless it is wanted `anew`.
    pub fn initiate<'s>(&mut self, anew: bool, scratch: &'s mut Scratch) -> Option<&'s [u8]> {
        message(self.noise.format_handshake_initiation(&mut *scratch.0, anew))
    }

    /// Whether packets can be sealed.
    pub(crate) fn has_session(&self) -> bool {
        self.has_session
    }

    /// The message for a packet, which is padded to 16 bytes, but not beyond the MTU.
    ///
    /// # Errors
    /// There is no session, or no tunnel carries so long a packet.
    pub fn seal<'s>(&mut self, packet: &mut Vec<u8>, scratch: &'s mut Scratch) -> Result<&'s [u8], Refused> {
        if !self.has_session {
            return Err(Refused::NoSession);
        }
        let mtu = [self.mtu, OUTER_MTU.into()].into_iter().find(|mtu| packet.len() <= (*mtu).min(LONGEST - OVERHEAD));
        packet.resize(packet.len().next_multiple_of(16).min(mtu.ok_or(Refused::TooLong)?), 0);
        message(self.noise.encapsulate(packet, &mut *scratch.0)).ok_or(Refused::NoSession)
    }

    /// Takes a message.
    ///
    /// # Errors
    /// Why it is worth nothing.
    pub fn open<'s>(&mut self, datagram: &[u8], scratch: &'s mut Scratch) -> Result<Opened<'s>, Refused> {
        let header = Header::parse(datagram).ok_or(Refused::Garbage)?;
        let opened = match self.noise.decapsulate(None, datagram, &mut *scratch.0) {
            TunnResult::WriteToTunnelV4(packet, _) | TunnResult::WriteToTunnelV6(packet, _) => Opened::Data(packet),
            TunnResult::WriteToNetwork(answer) => Opened::Answer(answer),
            TunnResult::Done if matches!(header, Header::Data { .. }) => Opened::Data(&[]),
            TunnResult::Done => Opened::Cookie,
            TunnResult::Err(error) => return Err(refusal(&error)),
        };
        self.has_session |= matches!(header, Header::Data { .. } | Header::Response { .. });
        Ok(opened)
    }

    /// To be called at least once a second: the keepalive or the handshake that is due.
    pub fn tick<'s>(&mut self, scratch: &'s mut Scratch) -> Option<&'s [u8]> {
        // The library logs an error whenever a peer has left.
        let room = &mut *scratch.0;
        let due = with_default(&Dispatch::none(), || self.noise.update_timers(room));
        self.has_session &= self.noise.time_since_last_handshake().is_some();
        message(due)
    }

    /// Whether handshakes have failed for 90 seconds, or there has been none for nine minutes.
    pub fn is_expired(&self) -> bool {
        self.noise.is_expired()
    }
}

impl Header {
    /// None for what has not the form of a message.
    pub fn parse(datagram: &[u8]) -> Option<Self> {
        let words = datagram.as_chunks().0.first_chunk()?.map(u32::from_le_bytes);
        match (words, datagram.len()) {
            ([1, sender, _, _], 148) => Some(Self::Initiation { sender }),
            ([2, sender, receiver, _], 92) => Some(Self::Response { sender, receiver }),
            ([3, receiver, _, _], 64) => Some(Self::Cookie { receiver }),
            ([4, receiver, _, high], OVERHEAD..=LONGEST) if u64::from(high) << 32 < MOST_MESSAGES => {
                Some(Self::Data { receiver })
            }
            _ => None,
        }
    }

    /// The index that the message is for.
    pub fn receiver(self) -> Option<u32> {
        match self {
            Self::Initiation { .. } => None,
            Self::Response { receiver, .. } | Self::Cookie { receiver } | Self::Data { receiver } => Some(receiver),
        }
    }
}

impl Default for Scratch {
    fn default() -> Self {
        Self(Box::new([0; LONGEST]))
    }
}

fn message(result: TunnResult<'_>) -> Option<&[u8]> {
    if let TunnResult::WriteToNetwork(message) = result { Some(message) } else { None }
}

fn refusal(error: &WireGuardError) -> Refused {
    match error {
        WireGuardError::DuplicateCounter | WireGuardError::InvalidCounter | WireGuardError::WrongTai64nTimestamp => {
            Refused::Replayed
        }
        WireGuardError::NoCurrentSession | WireGuardError::WrongIndex | WireGuardError::UnexpectedPacket => {
            Refused::NoSession
        }
        WireGuardError::InvalidPacket => Refused::Unreadable,
        _ => Refused::Forged,
    }
}
