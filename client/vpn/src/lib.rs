//! The client of the VPN: two hops of WireGuard or the mixnet, paid with tickets, behind a proxy for SOCKS and HTTP. It needs no
//! privileges (`docs/vpn.md`; `docs/protocol/clients-and-exit.md` 5).
//!
//! [`gateways`], [`machine`] and [`meter`] decide, without sockets or a clock. [`Vpn`] runs them: `registration` tells a key to
//! each gateway, `upkeep` keeps both paid, `tab` hands the tickets out and has [`sessions`] remember them, and `mixnet` does all that
//! for mixnet mode. Applications reach the tunnel, the `way`, through the `proxy` or through the TUN device of the `daemon`.

mod access;
mod account;
mod blocklist;
#[cfg(target_os = "linux")]
#[doc(hidden)]
pub mod daemon;
mod driver;
mod error;
mod export;
pub mod gateways;
mod home;
pub mod machine;
pub mod meter;
mod mixnet;
mod names;
mod options;
#[doc(hidden)]
pub mod program;
mod proxy;
mod registration;
pub mod sessions;
mod status;
mod tab;
mod upkeep;
mod way;

pub use account::{Account, TICKETS, WORDS, ticket_type};
pub use driver::Vpn;
pub use error::{Error, Result};
pub use export::export;
pub use home::{Home, ProxySettings, Settings};
pub use machine::{State, Step};
pub use nym_wireguard::Kind;
pub use status::{HopStatus, Status};
