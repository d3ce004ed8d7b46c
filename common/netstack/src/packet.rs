//! Reading IP packets, and writing those that belong to no connection.

use std::net::{IpAddr, SocketAddr};

use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{
    IPV4_HEADER_LEN, IPV6_HEADER_LEN, Icmpv4Packet, Icmpv6Packet, IpProtocol, IpRepr, Ipv4Packet, Ipv6Packet,
    TCP_HEADER_LEN, TcpPacket, TcpSeqNumber, UDP_HEADER_LEN, UdpPacket, UdpRepr,
};

const HOP_LIMIT: u8 = 64;

/// A whole packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Packet<'p> {
    /// Where it claims to come from. Pings have port 0.
    pub source: SocketAddr,
    /// Where it goes.
    pub destination: SocketAddr,
    /// What it carries.
    pub content: Content<'p>,
    /// All of it.
    pub bytes: &'p [u8],
}

/// What a packet carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content<'p> {
    /// A segment of TCP.
    Tcp {
        /// Whether it asks for a new connection.
        opens: bool,
        /// Its header and data.
        segment: &'p [u8],
    },
    /// The data of a datagram.
    Udp(&'p [u8]),
    /// A ping or its answer.
    Echo(Echo<'p>),
}

/// A ping or its answer (RFC 792, RFC 4443).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Echo<'p> {
    /// Whether it is the answer.
    pub reply: bool,
    /// Tells the programs of a machine apart.
    pub identifier: u16,
    /// Tells the pings of a program apart.
    pub number: u16,
    /// Comes back as it is.
    pub data: &'p [u8],
}

/// Why bytes are no [`Packet`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// Lengths or checksums are wrong.
    #[error("a packet is malformed")]
    Malformed,
    /// Fragments and extension headers can hide a port from a policy, and options can change the destination.
    #[error("only TCP, UDP and pings are carried, without fragments, IP options or extension headers")]
    Unsupported,
}

impl From<smoltcp::wire::Error> for Unreadable {
    fn from(_: smoltcp::wire::Error) -> Self {
        Self::Malformed
    }
}

impl<'p> Packet<'p> {
    /// Reads a packet of either version.
    pub fn parse(bytes: &'p [u8]) -> Result<Self, Unreadable> {
        Self::read(bytes, &ChecksumCapabilities::default())
    }

    /// Reads a packet that a cipher vouches for, without summing up the data of TCP and UDP.
    pub fn parse_authentic(bytes: &'p [u8]) -> Result<Self, Unreadable> {
        Self::read(bytes, &ChecksumCapabilities::ignored())
    }

    fn read(bytes: &'p [u8], checks: &ChecksumCapabilities) -> Result<Self, Unreadable> {
        let (from, to, protocol, payload) = header(bytes)?;
        let (sound, ports, content) = match (protocol, from, to) {
            (IpProtocol::Tcp, ..) => {
                let tcp = TcpPacket::new_checked(payload)?;
                let opens = tcp.syn() && !(tcp.ack() || tcp.rst() || tcp.fin());
                let sound = (!checks.tcp.rx() || checksum(from, to, protocol, payload) == 0)
                    && tcp.src_port() != 0
                    && tcp.dst_port() != 0;
                (sound, (tcp.src_port(), tcp.dst_port()), Content::Tcp { opens, segment: payload })
            }
            (IpProtocol::Udp, ..) => {
                let udp = UdpPacket::new_checked(payload)?;
                let ports = UdpRepr::parse(&udp, &from.into(), &to.into(), checks)?;
                (true, (ports.src_port, ports.dst_port), Content::Udp(udp.payload()))
            }
            (IpProtocol::Icmp, IpAddr::V4(_), _) => {
                let echo = Echo::parse(payload, to).ok_or(Unreadable::Unsupported)?;
                (Icmpv4Packet::new_unchecked(payload).verify_checksum(), (0, 0), Content::Echo(echo))
            }
            (IpProtocol::Icmpv6, IpAddr::V6(from), IpAddr::V6(to)) => {
                let echo = Echo::parse(payload, to.into()).ok_or(Unreadable::Unsupported)?;
                (Icmpv6Packet::new_unchecked(payload).verify_checksum(&from, &to), (0, 0), Content::Echo(echo))
            }
            _ => return Err(Unreadable::Unsupported),
        };
        let (source, destination) = ((from, ports.0).into(), (to, ports.1).into());
        sound.then_some(Self { source, destination, content, bytes }).ok_or(Unreadable::Malformed)
    }

    pub(crate) fn segment(&self) -> Option<TcpPacket<&'p [u8]>> {
        let Content::Tcp { segment, .. } = self.content else { return None };
        TcpPacket::new_checked(segment).ok()
    }

    /// A segment that has both data and an end, as one packet for each.
    pub(crate) fn split_end(&self) -> Option<[Vec<u8>; 2]> {
        let whole = self.segment().filter(|segment| segment.fin() && !segment.payload().is_empty())?;
        let behind = whole.seq_number() + whole.payload().len();
        let data = self.altered(whole.as_ref(), |data| data.set_fin(false))?;
        Some([data, self.altered(&whole.as_ref()[..whole.header_len().into()], |end| end.set_seq_number(behind))?])
    }

    /// The same segment with another window.
    pub(crate) fn with_window(&self, window: u16) -> Option<Vec<u8>> {
        self.altered(self.segment()?.as_ref(), |segment| segment.set_window_len(window))
    }

    /// A packet between the same hosts, with a changed copy of `segment`.
    pub(crate) fn altered(&self, segment: &[u8], change: impl Fn(&mut TcpPacket<&mut [u8]>)) -> Option<Vec<u8>> {
        let (from, to) = (self.source.ip(), self.destination.ip());
        write(from, to, IpProtocol::Tcp, segment.len(), |room| {
            room.copy_from_slice(segment);
            let mut copy = TcpPacket::new_unchecked(room);
            change(&mut copy);
            copy.fill_checksum(&from.into(), &to.into());
        })
    }

    /// The packet with which a router tells the sender to keep to an MTU (RFC 1191, RFC 4443 3.2).
    pub fn too_big(&self, router: IpAddr, mtu: u16) -> Option<Vec<u8>> {
        self.complaint(router, if router.is_ipv4() { [3, 4] } else { [2, 0] }, mtu)
    }

    /// The packet with which a router tells the sender that the destination is prohibited (RFC 1812, RFC 4443 3.1).
    pub fn prohibited(&self, router: IpAddr) -> Option<Vec<u8>> {
        self.complaint(router, if router.is_ipv4() { [3, 13] } else { [1, 1] }, 0)
    }

    fn complaint(&self, router: IpAddr, kind: [u8; 2], mtu: u16) -> Option<Vec<u8>> {
        /// Enough for the sender to find its socket.
        const QUOTED: usize = 128;
        let message = [&kind[..], &[0; 4], &mtu.to_be_bytes(), &self.bytes[..self.bytes.len().min(QUOTED)]].concat();
        icmp(router, self.source.ip(), &message)
    }

    /// The packet that tells the sender of a segment that there is no such connection (RFC 9293, 3.10.7.1).
    pub fn reset(&self) -> Option<Vec<u8>> {
        let refused = self.segment().filter(|segment| !segment.rst())?;
        let (from, to) = (self.destination, self.source);
        write(from.ip(), to.ip(), IpProtocol::Tcp, TCP_HEADER_LEN, |bytes| {
            let mut reset = TcpPacket::new_unchecked(bytes);
            reset.set_src_port(from.port());
            reset.set_dst_port(to.port());
            reset.set_header_len(20);
            reset.set_rst(true);
            reset.set_ack(!refused.ack());
            reset.set_seq_number(if refused.ack() { refused.ack_number() } else { TcpSeqNumber(0) });
            reset.set_ack_number(refused.seq_number() + refused.segment_len());
            reset.fill_checksum(&from.ip().into(), &to.ip().into());
        })
    }
}

/// The packet of a datagram; none for addresses of two versions, or more data than a packet can have.
pub fn datagram(from: SocketAddr, to: SocketAddr, data: &[u8]) -> Option<Vec<u8>> {
    let mut packet = Vec::new();
    write_datagram(from, to, data, &mut packet).map(|()| packet)
}

/// [`datagram`] in the place of an earlier packet.
pub fn write_datagram(from: SocketAddr, to: SocketAddr, data: &[u8], packet: &mut Vec<u8>) -> Option<()> {
    let len = u16::try_from(UDP_HEADER_LEN + data.len()).ok()?;
    let start = begin(from.ip(), to.ip(), IpProtocol::Udp, len.into(), packet)?;
    packet.extend([from.port(), to.port(), len, 0].map(u16::to_be_bytes).as_flattened());
    packet.extend(data);
    let sum = checksum(from.ip(), to.ip(), IpProtocol::Udp, &packet[start..]);
    // Zero would say that there is none.
    UdpPacket::new_unchecked(&mut packet[start..]).set_checksum(if sum == 0 { u16::MAX } else { sum });
    Some(())
}

impl<'p> Echo<'p> {
    /// Reads a message of ICMP in the version of this address, without a look at its checksum.
    pub fn parse(message: &'p [u8], peer: IpAddr) -> Option<Self> {
        let ([kind, 0, _, _], rest) = message.split_first_chunk()? else { return None };
        let (identifier, rest) = rest.split_first_chunk()?;
        let (number, data) = rest.split_first_chunk()?;
        let reply = [false, true].into_iter().find(|reply| Self::kind(*reply, peer) == *kind)?;
        Some(Self { reply, identifier: u16::from_be_bytes(*identifier), number: u16::from_be_bytes(*number), data })
    }

    /// The message of ICMP in the version of this address. In IPv6 the checksum is left to who knows both addresses.
    pub fn to_message(&self, peer: IpAddr) -> Vec<u8> {
        let head =
            [[Self::kind(self.reply, peer), 0], [0, 0], self.identifier.to_be_bytes(), self.number.to_be_bytes()];
        let mut message = [head.as_flattened(), self.data].concat();
        if peer.is_ipv4() {
            Icmpv4Packet::new_unchecked(&mut message).fill_checksum();
        }
        message
    }

    /// The whole packet; none where [`datagram`] has none.
    pub fn to_packet(&self, from: IpAddr, to: IpAddr) -> Option<Vec<u8>> {
        icmp(from, to, &self.to_message(to))
    }

    fn kind(reply: bool, peer: IpAddr) -> u8 {
        match (peer, reply) {
            (IpAddr::V4(_), false) => 8,
            (IpAddr::V4(_), true) => 0,
            (IpAddr::V6(_), false) => 128,
            (IpAddr::V6(_), true) => 129,
        }
    }
}

/// Of the packets that are read and written here, which have no options.
pub(crate) fn header_len(address: IpAddr) -> usize {
    if address.is_ipv4() { IPV4_HEADER_LEN } else { IPV6_HEADER_LEN }
}

fn header(bytes: &[u8]) -> Result<(IpAddr, IpAddr, IpProtocol, &[u8]), Unreadable> {
    match bytes.first().map(|first| first >> 4) {
        Some(4) => {
            let ip = Ipv4Packet::new_checked(bytes)?;
            if !ip.verify_checksum() {
                return Err(Unreadable::Malformed);
            }
            if usize::from(ip.header_len()) != IPV4_HEADER_LEN || ip.more_frags() || ip.frag_offset() != 0 {
                return Err(Unreadable::Unsupported);
            }
            Ok((ip.src_addr().into(), ip.dst_addr().into(), ip.next_header(), ip.payload()))
        }
        Some(6) => {
            let ip = Ipv6Packet::new_checked(bytes)?;
            Ok((ip.src_addr().into(), ip.dst_addr().into(), ip.next_header(), ip.payload()))
        }
        _ => Err(Unreadable::Malformed),
    }
}

fn icmp(from: IpAddr, to: IpAddr, message: &[u8]) -> Option<Vec<u8>> {
    let protocol = if to.is_ipv4() { IpProtocol::Icmp } else { IpProtocol::Icmpv6 };
    write(from, to, protocol, message.len(), |bytes| {
        bytes.copy_from_slice(message);
        match (from, to) {
            (IpAddr::V6(from), IpAddr::V6(to)) => Icmpv6Packet::new_unchecked(bytes).fill_checksum(&from, &to),
            _ => Icmpv4Packet::new_unchecked(bytes).fill_checksum(),
        }
    })
}

pub(crate) fn write(
    from: IpAddr,
    to: IpAddr,
    protocol: IpProtocol,
    len: usize,
    fill: impl FnOnce(&mut [u8]),
) -> Option<Vec<u8>> {
    let mut packet = Vec::new();
    let start = begin(from, to, protocol, len, &mut packet)?;
    packet.resize(start + len, 0);
    fill(&mut packet[start..]);
    Some(packet)
}

/// Leaves only the header for so many bytes in a packet, and tells its length.
fn begin(from: IpAddr, to: IpAddr, protocol: IpProtocol, len: usize, packet: &mut Vec<u8>) -> Option<usize> {
    packet.clear();
    let header =
        (from.is_ipv4() == to.is_ipv4()).then(|| IpRepr::new(from.into(), to.into(), protocol, len, HOP_LIMIT))?;
    packet.reserve(u16::try_from(header.buffer_len()).ok()?.into());
    packet.resize(header.header_len(), 0);
    header.emit(&mut *packet, &ChecksumCapabilities::default());
    Some(packet.len())
}

/// RFC 1071. Checks for overflow keep that of `smoltcp` from using vectors.
pub(crate) fn checksum(from: IpAddr, to: IpAddr, protocol: IpProtocol, payload: &[u8]) -> u16 {
    let sum = |bytes: &[u8]| {
        let (words, rest) = bytes.as_chunks();
        let last = rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
        words.iter().fold(last, |sum, word| sum.wrapping_add(u32::from_le_bytes(*word).into()))
    };
    let address = |address| match address {
        IpAddr::V4(address) => sum(&address.octets()),
        IpAddr::V6(address) => sum(&address.octets()),
    };
    let mut total =
        address(from) + address(to) + sum(&[0, protocol.into()]) + sum(&payload.len().to_be_bytes()) + sum(payload);
    loop {
        match u16::try_from(total) {
            Ok(total) => return !total.swap_bytes(),
            Err(_) => total = (total >> 16) + (total & 0xffff),
        }
    }
}
