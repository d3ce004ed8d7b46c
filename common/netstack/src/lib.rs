//! TCP, UDP and DNS on IP packets that somebody else carries, for both ends of a tunnel.
//!
//! It needs no runtime and reads no clock, so it runs in a browser and in a test's own time. One task drives a [`Stack`]:
//!
//! 1. it hands every packet that has come to [`Stack::receive`];
//! 2. it takes packets from [`Stack::transmit`] as fast as it can carry them, until there is none;
//! 3. it waits for a packet, for [`Stack::changed`] or for [`Stack::next_deadline`].
//!
//! Any other task uses sockets. Times count from any moment that the driver keeps to. TCP is that of `smoltcp`, except for the
//! sending half of [wide](Stack::wide) connections.

mod connection;
pub mod dns;
mod masking;
mod opaque;
pub mod packet;
mod routing;
mod schedule;
mod sender;
mod sizing;
mod stack;
mod tcp;
mod timer;
mod translation;
mod udp;

pub use masking::{Mask, mask_tcp};
pub use opaque::parse_opaque;
pub use routing::{is_opaque, outgoing, parse_routed};
pub use sizing::{clamp_mss, fit};
pub use stack::{Settings, Stack, alike};
pub use tcp::TcpStream;
pub use translation::{End, replace_address};
pub use udp::UdpSocket;
