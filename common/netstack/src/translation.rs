//! Replaces an address in a packet, and corrects the checksums (RFC 1624).

use std::net::IpAddr;

use smoltcp::wire::{Icmpv4Packet, IpProtocol};

use crate::opaque::{Header, ICMP_HEADER_LEN};
use crate::packet::checksum;

/// One of a packet's addresses.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub enum End {
    Source,
    Destination,
}

/// Takes a packet that has been parsed, and an address of its version. The packet that an ICMP error quotes is changed to match.
pub fn replace_address(packet: &mut [u8], end: End, address: IpAddr) {
    replace(packet, end, address);
    let Some(header) = Header::read(packet).filter(|header| header.quoted(packet).is_some()) else { return };
    let (message, other) = (&mut packet[header.len..], [End::Destination, End::Source][end as usize]);
    replace(&mut message[ICMP_HEADER_LEN..], other, address);
    message[2..4].fill(0);
    if address.is_ipv4() {
        Icmpv4Packet::new_unchecked(message).fill_checksum();
    } else {
        let sum = checksum(header.source, header.destination, header.protocol, message);
        message[2..4].copy_from_slice(&sum.to_be_bytes());
    }
}

fn replace(packet: &mut [u8], end: End, address: IpAddr) {
    let Some(header) = Header::read(packet).filter(|header| header.source.is_ipv4() == address.is_ipv4()) else {
        return;
    };
    let (source, new): (usize, &[u8]) = match address {
        IpAddr::V4(address) => (12, &address.octets()),
        IpAddr::V6(address) => (8, &address.octets()),
    };
    let old = &mut packet[source + end as usize * new.len()..][..new.len()];
    let change: u32 = words(old).map(|word| !word).chain(words(new)).map(u32::from).sum();
    old.copy_from_slice(new);
    if address.is_ipv4() {
        correct(&mut packet[10..12], change);
    }
    let at = match (header.fragment, header.protocol) {
        (Some((1.., _)), _) => return,
        (_, IpProtocol::Tcp) => header.len + 16,
        (_, IpProtocol::Udp) => header.len + 6,
        (_, IpProtocol::Icmpv6) => header.len + 2,
        _ => return,
    };
    // In UDP, zero says that there is no checksum.
    let is_absent = |sum: &[u8]| header.protocol == IpProtocol::Udp && sum == [0, 0];
    if let Some(sum) = packet.get_mut(at..at + 2).filter(|sum| !is_absent(sum)) {
        correct(sum, change);
        if is_absent(sum) {
            sum.fill(0xff);
        }
    }
}

fn words(bytes: &[u8]) -> impl Iterator<Item = u16> {
    bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes)
}

pub(super) fn sum(bytes: &[u8]) -> u32 {
    words(bytes).map(u32::from).sum()
}

pub(super) fn correct(checksum: &mut [u8], change: u32) {
    let mut sum = change + words(checksum).map(|word| u32::from(!word)).sum::<u32>();
    while sum > 0xffff {
        sum = (sum >> 16) + (sum & 0xffff);
    }
    checksum.copy_from_slice(&(!sum).to_be_bytes()[2..]);
}
