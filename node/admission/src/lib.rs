//! Admission control at the public ports of nodes and signers: how much one address may hold at a time ([`Places`]), and how
//! often it may ask ([`RateLimit`]). No sockets, no clock.

mod places;
mod rate;

pub use places::{Peer, Places, Taken};
pub use rate::RateLimit;
