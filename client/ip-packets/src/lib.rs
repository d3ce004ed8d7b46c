//! What clients and IP packet routers say to each other (`docs/protocol/clients-and-exit.md` 4), in versions 8 to 10.
//!
//! Nothing here does IO or reads a clock. A client needs a [`session::Session`] and a [`codec::Bundler`]; the messages
//! themselves have the names of the published crate.

pub mod codec;
pub mod icmp_utils;
pub mod order;
pub mod response_helpers;
pub mod session;

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};

use bincode::Options;
use serde::{Deserialize, Serialize};

/// The last version whose messages travel bare.
pub const MAX_NON_STREAM_VERSION: u8 = v8::VERSION;
/// The first version whose messages travel in the frames of a stream.
pub const SPHINX_STREAM_VERSION_THRESHOLD: u8 = v9::VERSION;

/// Bare messages. Later versions have the same ones.
pub mod v8 {
    pub mod request;
    pub mod response;

    /// The first byte of its messages.
    pub const VERSION: u8 = 8;
}

/// Messages in the frames of a stream.
pub mod v9 {
    use bytes::Bytes;
    use request::IpPacketRequest;
    use response::IpPacketResponse;

    pub use super::v8::{request, response};

    /// The first byte of its messages.
    pub const VERSION: u8 = 9;
    /// The first release of nodes that speaks it.
    pub const MIN_RELEASE_VERSION: semver::Version = semver::Version::new(1, 30, 0);

    /// See [`IpPacketRequest::new_connect_request`].
    pub fn new_connect_request(buffer_timeout: Option<u64>) -> (IpPacketRequest, u64) {
        let (request, id) = IpPacketRequest::new_connect_request(buffer_timeout);
        (request.in_version(VERSION), id)
    }

    /// A bundle for the router.
    pub fn new_data_request(data: Bytes) -> IpPacketRequest {
        IpPacketRequest::new_data_request(data).in_version(VERSION)
    }

    /// A bundle for a client.
    pub fn new_ip_packet_response(ip_packet: Bytes) -> IpPacketResponse {
        IpPacketResponse { version: VERSION, ..IpPacketResponse::new_ip_packet(ip_packet) }
    }
}

/// As version 9, and the router tells its MTU.
pub mod v10 {
    pub use super::v8::{request, response};

    /// The first byte of its messages.
    pub const VERSION: u8 = 10;
}

/// The addresses that a router has given to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct IpPair {
    /// The source of its IPv4 packets.
    pub ipv4: Ipv4Addr,
    /// The source of its IPv6 packets.
    pub ipv6: Ipv6Addr,
}

impl IpPair {
    /// Both addresses.
    pub fn new(ipv4: Ipv4Addr, ipv6: Ipv6Addr) -> Self {
        Self { ipv4, ipv6 }
    }
}

impl fmt::Display for IpPair {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "IPv4: {}, IPv6: {}", self.ipv4, self.ipv6)
    }
}

/// BC-V of section 0. It is only ever read from slices, so that no stated length is believed before its bytes are seen.
fn encoding() -> impl Options {
    bincode::DefaultOptions::new().with_big_endian()
}
