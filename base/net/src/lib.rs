//! How requests reach the network's servers. A [`Route`] is direct or relayed by a gateway, and builds every HTTP and chain client.
//!
//! Code that runs for a user takes a route as a parameter, and passes it on. A client gets it from
//! `nym_topology::Entries::route`. Servers name [`Route::direct`].

pub mod fronting;
mod relay;
mod route;
mod transport;

pub use relay::known::{EntryStore, GatewayEvent, RelayOrder, Relays};
pub use relay::{
    MAX_RELAY_MESSAGE, RELAY_HEADER, RELAY_PATH, RelayOptions, SocketHook, is_local_network, listed_servers,
};
pub use route::{RelayState, Route};
pub use transport::{Proxy, WebSocket, check_proxy, innermost, redacted};
