//! WireGuard for both ends of a path of two hops, in user space.
//!
//! ```text
//! IP UDP WireGuard[entry]( IP UDP WireGuard[exit]( IP of the application ) )
//! ```
//!
//! A client runs a [`Path`]. A gateway keeps [`peers::Peers`]. Both stand on [`tunnel::Tunnel`] and [`port::Port`].

pub mod bridge;
mod mtu;
mod path;
pub mod peers;
pub mod port;
pub mod tunnel;

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

pub use boringtun::x25519::{PublicKey, StaticSecret};
pub use mtu::announced_mtu;
pub use nym_netstack::{TcpStream, UdpSocket};
pub use path::{Entry, Exit, Health, Hop, Metadata, Path, Settings, Side, Traffic, Transport};

/// Every gateway's address inside its tunnels.
pub const GATEWAY_IPV4: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 1);
/// The same in IPv6.
pub const GATEWAY_IPV6: Ipv6Addr = Ipv6Addr::new(0xfc01, 0, 0, 0, 0, 0, 0, 1);
/// Where a gateway tells balances and takes tickets.
pub const METADATA: SocketAddr = SocketAddr::new(IpAddr::V4(GATEWAY_IPV4), 51830);
/// Where an exit answers questions for the addresses of names.
pub const RESOLVER: SocketAddr = SocketAddr::new(IpAddr::V4(GATEWAY_IPV4), 53);
/// Of the tunnel to the entry: 1500 bytes less the headers of IPv6, UDP and WireGuard.
pub const OUTER_MTU: u16 = 1420;
/// Of the tunnel to the exit: less the same again.
pub const INNER_MTU: u16 = 1340;

/// What a gateway is for a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// Knows the client's address, and relays to the exit.
    Entry,
    /// Knows the destinations.
    Exit,
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(if *self == Self::Entry { "entry" } else { "exit" })
    }
}

/// Why a datagram or a packet goes no further.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Refused {
    #[error("not a WireGuard message")]
    Garbage,
    #[error("no peer has this key or index: register, then start a handshake")]
    Stranger,
    #[error("the message is not authentic")]
    Forged,
    #[error("the message is a replay; if the sender's clock was set back, register again")]
    Replayed,
    #[error("there are too many handshakes: try again")]
    Busy,
    #[error("a handshake has to come first")]
    NoSession,
    #[error("the packet is malformed, fragmented, or not TCP, UDP or ICMP echo")]
    Unreadable,
    #[error("the packet is longer than the MTU")]
    TooLong,
    #[error("the source of a packet must be an address that this peer was given")]
    Spoofed,
    #[error("the balance is used up: spend a ticket")]
    Exhausted,
    #[error("too much data was sent to the peer without a response")]
    Unanswered,
}

impl Refused {
    /// As the name of a counter.
    pub fn name(self) -> &'static str {
        match self {
            Self::Garbage => "garbage",
            Self::Stranger => "unknown_peer",
            Self::Forged => "forged",
            Self::Replayed => "replayed",
            Self::Busy => "too_many_handshakes",
            Self::NoSession => "no_session",
            Self::Unreadable => "unsupported_packet",
            Self::TooLong => "too_long",
            Self::Spoofed => "spoofed_source",
            Self::Exhausted => "exhausted",
            Self::Unanswered => "silent_peer",
        }
    }
}
