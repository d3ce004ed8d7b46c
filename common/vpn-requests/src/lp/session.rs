//! Packets after the handshake.

use libcrux_psq::Channel;
use libcrux_psq::session::Transport;
use zeroize::Zeroizing;

use super::Version;
use crate::{Error, Result};

/// Version, three reserved bytes, kind, and the attributes of streams.
const INNER_HEADER: usize = 20;
/// Channel, length at its longest, tag.
const SEALING: usize = 8 + 4 + 16;

/// What a packet holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Registration = 1,
    Forward = 2,
}

pub(super) struct Session {
    pub(super) version: Version,
    index: [u8; 4],
    transport: Transport,
    sent: u64,
    received: u64,
}

impl Session {
    pub(super) fn new(version: Version, index: [u8; 4], transport: Transport) -> Self {
        Self { version, index, transport, sent: 0, received: 0 }
    }

    /// The packet with its length in front.
    pub(super) fn seal(&mut self, kind: Kind, content: &[u8]) -> Result<Vec<u8>> {
        let plain =
            Zeroizing::new([&[self.version as u8, 0, 0, 0, kind as u8][..], &[0; INNER_HEADER - 5], content].concat());
        let mut sealed = vec![0; plain.len() + SEALING];
        let length =
            self.transport.write_message(&plain, &mut sealed).map_err(|_| Error::malformed("it is too long"))?;
        let header = self.header(self.sent);
        self.sent += 1;
        Ok([&length_bytes(header.len() + length)?[..], &header, &sealed[..length]].concat())
    }

    /// Takes a packet without its length. The cipher counts for itself, so only the very next one can be read.
    pub(super) fn open(&mut self, packet: &[u8]) -> Result<(Kind, Vec<u8>)> {
        let sealed = packet
            .strip_prefix(self.header(self.received).as_slice())
            .ok_or_else(|| Error::malformed("it is not the next packet of this session"))?;
        let mut plain = Zeroizing::new(vec![0; sealed.len()]);
        let length = match self.transport.read_message(sealed, &mut plain) {
            Ok((read, length)) if read == sealed.len() => length,
            _ => return Err(Error::malformed("it is not authentic")),
        };
        self.received += 1;
        let parts = plain[..length].split_first_chunk::<INNER_HEADER>();
        match parts.filter(|(header, _)| header[0] == self.version as u8) {
            Some(([_, _, _, _, 1, 0, ..], content)) => Ok((Kind::Registration, content.to_vec())),
            Some(([_, _, _, _, 2, 0, ..], content)) => Ok((Kind::Forward, content.to_vec())),
            _ => Err(Error::malformed("it is of another version, or of an unknown kind")),
        }
    }

    fn header(&self, counter: u64) -> Vec<u8> {
        [&self.index[..], &counter.to_le_bytes()].concat()
    }
}

pub(super) fn length_bytes(length: usize) -> Result<[u8; 4]> {
    u32::try_from(length).map(u32::to_le_bytes).map_err(Error::malformed)
}
