//! Admission control at the public ports of nodes and signers: how much one address may hold at a time ([`Places`]), and how
//! often it may ask ([`RateLimit`]). No sockets, no clock.

mod places;
mod range;
mod rate;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

pub use places::{Peer, Places, Taken};
pub use range::AddressRange;
pub use rate::RateLimit;

/// Tunnels that a gateway relays to one server at a time, each with one request. A server lets an address have more
/// requests than this under way, so that the gateway's own always fit (`docs/protocol/relay.md`).
pub const MAX_TUNNELS_PER_SERVER: usize = 128;

/// The reverse proxies that are trusted by default.
pub fn localhost() -> [AddressRange; 2] {
    [IpAddr::V4(Ipv4Addr::LOCALHOST).into(), IpAddr::V6(Ipv6Addr::LOCALHOST).into()]
}

/// Keeps a place, or any other value, until `work` has ended or is dropped.
pub async fn holding<P>(place: P, work: impl Future<Output = ()>) {
    work.await;
    drop(place);
}

/// Who is at an address, given the trusted reverse proxies.
pub fn peer_among(proxies: &[AddressRange], address: IpAddr) -> Peer {
    if proxies.iter().any(|range| range.contains(address)) { Peer::Proxy } else { Peer::at(address) }
}
