//! What a router needs to judge the packets that it passes between a tunnel and a kernel.

use smoltcp::wire::IpProtocol;

use crate::opaque::{Header, parse_opaque};
use crate::packet::{Content, Echo, Packet, Unreadable};

/// As [`Packet::parse_authentic`], and also accepts what [`parse_opaque`] does.
///
/// # Errors
/// Why the packet is neither.
pub fn parse_routed(bytes: &[u8]) -> Result<Packet<'_>, Unreadable> {
    Packet::parse_authentic(bytes).or_else(|error| parse_opaque(bytes, error))
}

/// Whether it is a fragment or an ICMP error.
pub fn is_opaque(packet: &Packet<'_>) -> bool {
    matches!(packet.content, Content::Udp(_)) && packet.destination.port() == 0
}

/// What a filter should judge in the place of a client's packet: a first fragment gets its ports or its ping, and a later one stays
/// opaque. `None` for an ICMP error, and for a first fragment that hides these.
pub fn outgoing<'p>(packet: &Packet<'p>) -> Option<Packet<'p>> {
    if !is_opaque(packet) {
        return Some(*packet);
    }
    let (header, mut judged) = (Header::read(packet.bytes)?, *packet);
    // A kernel ignores bytes beyond the stated length, so they must not count here.
    let (at, counted) = if header.source.is_ipv4() { (2, 0) } else { (4, 40) };
    let stated = counted + usize::from(u16::from_be_bytes([packet.bytes[at], packet.bytes[at + 1]]));
    let payload = packet.bytes.get(header.len..stated)?;
    match (header.fragment?.0, header.protocol) {
        (0, IpProtocol::Udp) => {
            let [from, to, _, _] = payload.as_chunks().0.first_chunk()?.map(u16::from_be_bytes);
            judged.source.set_port(from);
            judged.destination.set_port(Some(to).filter(|port| *port != 0)?);
        }
        (0, _) => judged.content = Content::Echo(Echo::parse(payload, header.destination)?),
        _ => {}
    }
    Some(judged)
}
