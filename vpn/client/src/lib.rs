//! The client of the VPN: two hops of WireGuard, paid with tickets, behind a proxy for SOCKS and HTTP. It needs no privileges
//! (`docs/vpn.md`; `docs/protocol/clients-and-exit.md` 5).
//!
//! [`gateways`], [`machine`] and [`meter`] decide, without sockets or a clock. [`Vpn`] runs them: `registration` tells a key to
//! each gateway, `upkeep` keeps both paid, `tab` hands the tickets out and has [`sessions`] remember them, and `proxy` serves
//! applications.

mod account;
mod driver;
mod error;
mod export;
pub mod gateways;
mod home;
pub mod machine;
pub mod meter;
mod proxy;
mod registration;
pub mod sessions;
mod status;
mod tab;
mod upkeep;

pub use account::{Account, TICKETS, WORDS, ticket_type};
pub use driver::Vpn;
pub use error::{Error, Result};
pub use export::export;
pub use home::{Home, ProxySettings, Settings};
pub use machine::{State, Step};
pub use nym_wireguard::Kind;
pub use status::{HopStatus, Status};
