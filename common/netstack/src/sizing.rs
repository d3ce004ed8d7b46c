//! Fitting packets into a tunnel that is narrower than the kernel's device. IPv6 hosts ignore "too big" below 1280 bytes.

use smoltcp::wire::{Ipv4Packet, Ipv6Packet, TCP_HEADER_LEN, TcpOption, TcpPacket};

use crate::opaque::Header;
use crate::packet::{Packet, header_len};

/// The packet in parts of at most `mtu` bytes, which is at least 576, and with the segment size of a SYN lowered to match.
///
/// `too_big` is called if its sender should shorten its packets. There are then no parts, except for TCP: split segments arrive,
/// but are lost twice as often.
pub fn fit(packet: &Packet<'_>, mtu: u16, too_big: impl FnOnce()) -> impl Iterator<Item = Vec<u8>> {
    let whole = (packet.bytes.len() <= mtu.into()).then(|| packet.bytes.to_vec());
    let (parts, segment) = (if whole.is_none() { split(packet, mtu) } else { None }, packet.segment());
    if whole.is_none() && (parts.is_none() || segment.is_some()) {
        too_big();
    }
    whole.into_iter().chain(parts.unwrap_or_default()).map(move |mut bytes| {
        clamp_mss(packet, &mut bytes, mtu);
        bytes
    })
}

fn split(packet: &Packet<'_>, mtu: u16) -> Option<Vec<Vec<u8>>> {
    let Some(whole) = packet.segment() else { return fragment(packet.bytes, mtu) };
    let (head, data) = whole.as_ref().split_at(whole.header_len().into());
    let room = usize::from(mtu) - header_len(packet.source.ip()) - head.len();
    let part = |(index, chunk): (usize, &[u8])| {
        packet.altered(&[head, chunk].concat(), |part| {
            part.set_seq_number(whole.seq_number() + index * room);
            part.set_fin(whole.fin() && index * room + chunk.len() == data.len());
        })
    };
    // The data of a SYN is sent again if it is not acknowledged.
    data.chunks(room).take(if whole.syn() { 1 } else { usize::MAX }).enumerate().map(part).collect()
}

/// Lowers the segment size that a SYN offers, in a copy of the packet or of its first part.
pub fn clamp_mss(packet: &Packet<'_>, bytes: &mut [u8], mtu: u16) {
    let Some(syn) = packet.segment().filter(TcpPacket::syn) else { return };
    let (from, to) = (packet.source.ip(), packet.destination.ip());
    let len = syn.as_ref().len().min(bytes.len() - header_len(from));
    let limit = mtu.saturating_sub(if from.is_ipv4() { 40 } else { 60 });
    let mut rest = syn.options();
    while let Ok((behind, option)) = TcpOption::parse(rest) {
        if matches!(option, TcpOption::MaxSegmentSize(size) if size > limit) {
            let at = TCP_HEADER_LEN + syn.options().len() - rest.len() + 2;
            let segment = &mut bytes[header_len(from)..][..len];
            segment[at..at + 2].copy_from_slice(&limit.to_be_bytes());
            return TcpPacket::new_unchecked(segment).fill_checksum(&from.into(), &to.into());
        }
        rest = behind;
    }
}

fn fragment(bytes: &[u8], mtu: u16) -> Option<Vec<Vec<u8>>> {
    let header = Header::read(bytes)?;
    let is_ipv4 = header.source.is_ipv4();
    let may_fragment = is_ipv4 && !Ipv4Packet::new_unchecked(bytes).dont_frag();
    let (start, has_more) = header.fragment.or(may_fragment.then_some((0, false)))?;
    let ((head, data), room) = (bytes.split_at(header.len), (usize::from(mtu) - header.len) / 8 * 8);
    let part = |(index, chunk): (usize, &[u8])| {
        let mut part = [head, chunk].concat();
        let (offset, len) = (u16::try_from(usize::from(start) + index * room).ok()?, u16::try_from(part.len()).ok()?);
        let has_more = has_more || index * room + chunk.len() < data.len();
        if is_ipv4 {
            let mut ip = Ipv4Packet::new_unchecked(&mut part);
            ip.set_total_len(len);
            ip.set_frag_offset(offset);
            ip.set_more_frags(has_more);
            ip.fill_checksum();
        } else {
            Ipv6Packet::new_unchecked(&mut part).set_payload_len(len - 40);
            part[42..44].copy_from_slice(&(offset | u16::from(has_more)).to_be_bytes());
        }
        Some(part)
    };
    data.chunks(room).enumerate().map(part).collect()
}
