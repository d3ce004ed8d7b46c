//! Bundles by the traits of `tokio-util`, as programs for the published crate make and read them.

pub use std::io::Error;
use std::io::ErrorKind;

use bytes::{Bytes, BytesMut};
use tokio_util::codec::{Decoder, Encoder};

use super::{PREFIX_LEN, append, unbundle};

/// Bytes to which it fills a bundle.
pub const MAX_PACKET_SIZE: usize = 1500;

/// Holds packets back until their bundle is full or flushed. It refuses more than the 65535 bytes that a packet can have.
#[derive(Debug, Default)]
pub struct MultiIpPacketCodec {
    held: Vec<u8>,
}

/// What goes in. Only packets come out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IprPacket {
    /// A packet.
    Data(Bytes),
    /// The end of a bundle.
    Flush,
}

impl MultiIpPacketCodec {
    /// An empty one.
    pub fn new() -> Self {
        Self::default()
    }

    /// A bundle of this packet alone; an empty one for more than the 65535 bytes that a packet can have.
    pub fn bundle_one_packet(packet: Bytes) -> Bytes {
        let mut bundle = Vec::new();
        let _is_no_ip_packet = append(&mut bundle, &packet);
        bundle.into()
    }

    /// Takes the first packet out, if it is there whole.
    pub fn decode_one(&mut self, bundle: &mut BytesMut) -> Result<Option<IprPacket>, Error> {
        let len = bundle.first_chunk().map(|prefix| PREFIX_LEN + usize::from(u16::from_be_bytes(*prefix)));
        let whole = len.filter(|len| *len <= bundle.len()).map(|len| bundle.split_to(len).freeze());
        Ok(whole.and_then(|one| unbundle(one).next()).map(IprPacket::Data))
    }
}

impl Decoder for MultiIpPacketCodec {
    type Item = IprPacket;
    type Error = Error;

    fn decode(&mut self, bundle: &mut BytesMut) -> Result<Option<IprPacket>, Error> {
        self.decode_one(bundle)
    }
}

/// Each call writes one bundle at most.
impl Encoder<IprPacket> for MultiIpPacketCodec {
    type Error = Error;

    fn encode(&mut self, packet: IprPacket, bundle: &mut BytesMut) -> Result<(), Error> {
        let before = self.held.len();
        if let IprPacket::Data(packet) = &packet {
            append(&mut self.held, packet)
                .map_err(|_| Error::new(ErrorKind::InvalidInput, "this is too long for an IP packet"))?;
        }
        if packet == IprPacket::Flush || self.held.len() > MAX_PACKET_SIZE {
            // What has no room begins the next bundle; what is too long for any travels alone.
            let end = if before == 0 { self.held.len() } else { before };
            bundle.extend(self.held.drain(..end));
        }
        Ok(())
    }
}

impl IprPacket {
    /// Its bytes; none of [`Self::Flush`].
    pub fn as_bytes(&self) -> &[u8] {
        if let Self::Data(packet) = self { packet } else { &[] }
    }

    /// The same by value.
    pub fn into_bytes(self) -> Bytes {
        if let Self::Data(packet) = self { packet } else { Bytes::new() }
    }
}

impl From<Bytes> for IprPacket {
    fn from(packet: Bytes) -> Self {
        Self::Data(packet)
    }
}

impl From<Vec<u8>> for IprPacket {
    fn from(packet: Vec<u8>) -> Self {
        Self::Data(packet.into())
    }
}
