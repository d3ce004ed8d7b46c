//! A client of the mixnet: it sends messages that nobody can follow, and is answered without saying who it is.
//!
//! Names and behaviour are those of the published SDK (`docs/protocol/clients-and-exit.md` 2), so that programs written for
//! it compile; section numbers of packets and gateways are those of `docs/protocol/data-plane.md`. The guide is
//! `docs/sdk.md`.
//!
//! A program that writes to itself. The network is the one of the environment ([`mixnet::MixnetClientBuilder`] takes
//! another); none is chosen silently.
//!
//! ```no_run
//! use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), nym_sdk::Error> {
//!     let mut client = MixnetClient::connect_new().await?;
//!     let address = *client.nym_address();
//!     println!("I am {address}");
//!
//!     client.send_plain_message(address, "hello").await?;
//!     for received in client.wait_for_messages().await.unwrap_or_default() {
//!         println!("{}", String::from_utf8_lossy(&received.message));
//!         if let Some(sender) = received.sender_tag {
//!             client.send_reply(sender, "hello, whoever you are").await?;
//!         }
//!     }
//!     client.disconnect().await;
//!     Ok(())
//! }
//! ```

pub mod bandwidth;
pub mod client_pool;
mod error;
pub mod ip_packet_client;
pub mod ipr_wrapper;
pub mod mixnet;
pub mod shutdown;
mod socket;
pub mod tcp_proxy;

pub use config::{ForgetMe, RememberMe};
pub use error::{BandwidthControllerError, ClientCoreError, Error, GatewayClientError, Result};
pub use mixnet::transport::{
    ErasedGatewayError, GatewayPacketRouter, GatewayReceiver, GatewaySender, GatewayTransceiver, LocalGateway,
    LocalGatewayError, MockGateway, MockGatewayError, PacketRouter, RemoteGateway,
};
pub use mixnet::{NymApiTopologyProvider, NymApiTopologyProviderConfig, TopologyProvider, UserAgent};
pub use nym_client_core::{DebugConfig, config};
/// Checked descriptions of networks, in which names are looked up. `into()` makes of one what the builder takes.
pub use nym_network as network;
pub use nym_network_defaults::{
    ChainDetails, DenomDetails, DenomDetailsOwned, NymContracts, NymNetworkDetails, ValidatorDetails,
};
pub use shutdown::{ShutdownToken, ShutdownTracker};
