//! Pings, with which programs try a tunnel.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use nym_netstack::packet::{Content, Echo, Packet};

/// An IPv4 packet with an echo request of this number.
pub fn build_icmp_ping(source: Ipv4Addr, destination: Ipv4Addr, number: u16) -> Option<Vec<u8>> {
    ping(number).to_packet(source.into(), destination.into())
}

/// An IPv6 packet with an echo request of this number.
pub fn build_icmpv6_ping(source: Ipv6Addr, destination: Ipv6Addr, number: u16) -> Option<Vec<u8>> {
    ping(number).to_packet(source.into(), destination.into())
}

/// Whether a packet answers a ping of this address.
pub fn is_echo_reply_v4(packet: &[u8], own: Ipv4Addr) -> bool {
    is_reply(packet, own.into())
}

/// Whether a packet answers a ping of this address.
pub fn is_echo_reply_v6(packet: &[u8], own: Ipv6Addr) -> bool {
    is_reply(packet, own.into())
}

fn ping(number: u16) -> Echo<'static> {
    Echo { reply: false, identifier: 1, number, data: &[] }
}

fn is_reply(packet: &[u8], own: IpAddr) -> bool {
    Packet::parse(packet).is_ok_and(|packet| {
        packet.destination.ip() == own && matches!(packet.content, Content::Echo(echo) if echo.reply)
    })
}
