//! Admission control at the public ports of nodes and signers: how much one address may hold at a time ([`Places`]), and how
//! often it may ask ([`RateLimit`]). No sockets, no clock.

mod places;
mod range;
mod rate;

pub use places::{Peer, Places, Taken};
pub use range::AddressRange;
pub use rate::RateLimit;

/// The files that a process may open, by the text of Linux's `/proc/self/limits`; `None` if that names no limit.
pub fn most_files(limits: &str) -> Option<usize> {
    limits.lines().find_map(|line| line.strip_prefix("Max open files"))?.split_whitespace().next()?.parse().ok()
}
