//! Fragments and ICMP errors, which only a kernel's stack uses.
//!
//! [`Content`] cannot gain variants, so such a packet appears as an empty datagram to port 0. No real datagram has that port.

use std::net::IpAddr;

use smoltcp::wire::IpProtocol;

use crate::packet::{Content, Packet, Unreadable};

/// Bytes before the packet that an ICMP error quotes.
pub(crate) const ICMP_HEADER_LEN: usize = 8;

/// An IP header without options, and IPv6's fragment header if there is one.
pub(crate) struct Header {
    pub(crate) source: IpAddr,
    pub(crate) destination: IpAddr,
    pub(crate) protocol: IpProtocol,
    pub(crate) len: usize,
    /// The offset in bytes, and whether more fragments follow.
    pub(crate) fragment: Option<(u16, bool)>,
}

/// Takes the error of [`Packet::parse`] for these bytes, and accepts them if they are a fragment of UDP or ICMP, or an ICMP error.
///
/// # Errors
/// The same error for all other packets.
pub fn parse_opaque(bytes: &[u8], error: Unreadable) -> Result<Packet<'_>, Unreadable> {
    let header = Header::read(bytes).filter(|_| error == Unreadable::Unsupported).ok_or(error)?;
    let is_supported = match header.fragment {
        Some(_) => header.protocol == IpProtocol::Udp || header.is_icmp(),
        None => header.quoted(bytes).is_some_and(|quoted| quoted.source == header.destination),
    };
    let (source, destination) = ((header.source, 0).into(), (header.destination, 0).into());
    is_supported.then_some(Packet { source, destination, content: Content::Udp(&[]), bytes }).ok_or(error)
}

impl Header {
    /// The packet may be truncated behind it.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let word = |at: usize| Some(u16::from_be_bytes(*bytes.get(at..)?.first_chunk()?));
        let (addresses, protocol, len, fragment) = match bytes.first()? {
            0x45 => {
                let (flags, addresses) = (word(6)? & 0x3fff, bytes.get(12..20)?.as_chunks::<4>().0);
                let fragment = (flags != 0).then_some((flags << 3, flags & 0x2000 != 0));
                (addresses.first_chunk()?.map(IpAddr::from), bytes[9], 20, fragment)
            }
            0x60..0x70 => {
                let addresses = bytes.get(8..40)?.as_chunks::<16>().0.first_chunk()?.map(IpAddr::from);
                match bytes[6].into() {
                    IpProtocol::Ipv6Frag => {
                        (addresses, bytes.get(40..48)?[0], 48, Some((word(42)? & !7, word(42)? & 1 != 0)))
                    }
                    _ => (addresses, bytes[6], 40, None),
                }
            }
            _ => return None,
        };
        let [source, destination] = addresses;
        Some(Self { source, destination, protocol: protocol.into(), len, fragment })
    }

    pub(crate) fn is_icmp(&self) -> bool {
        self.protocol == if self.source.is_ipv4() { IpProtocol::Icmp } else { IpProtocol::Icmpv6 }
    }

    /// The header in a message of the types "unreachable", "too big" or "time exceeded".
    pub(crate) fn quoted(&self, bytes: &[u8]) -> Option<Self> {
        let types: &[u8] = if self.source.is_ipv4() { &[3, 11] } else { &[1, 2, 3] };
        let is_error = self.is_icmp() && self.fragment.is_none() && types.contains(bytes.get(self.len)?);
        Self::read(bytes.get(self.len + ICMP_HEADER_LEN..).filter(|_| is_error)?)
    }
}
