//! TCP connections to a service whose visitors stay unknown (`docs/protocol/clients-and-exit.md` 2.7).
//!
//! A [`NymProxyClient`] listens on a local port; a [`NymProxyServer`] stands before the service. Each connection is a stream of a
//! mixnet client of its own. With a published proxy at the other end it is that proxy's messages instead, which have no flow
//! control. Either way the bytes arrive as they were written, or the connection is reset.

mod client;
mod server;
mod session;
pub mod utils;

pub use client::NymProxyClient;
use nym_network::Network;
pub use server::NymProxyServer;
pub use utils::{DecayWrapper, MessageBuffer, Payload, ProxiedMessage};

use crate::mixnet::MixnetClientBuilder;

/// For the network of an env file, or without one for the environment's.
fn builder(env_file: Option<String>) -> crate::Result<MixnetClientBuilder> {
    let builder = MixnetClientBuilder::new_ephemeral();
    let Some(file) = env_file else { return Ok(builder) };
    Ok(builder.network_details(Network::read_env_file(file.as_ref())?.details.into()))
}
