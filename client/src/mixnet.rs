//! The client, its builder, and what they take and give.
//!
//! [`MixnetClientBuilder`] connects; [`MixnetClient`] receives and, as [`MixnetMessageSender`], sends. What they decide is
//! in [`engine`], which opens no connection and keeps no time; the driver around it carries frames between the engine
//! and the gateway.

mod address_book;
mod bandwidth;
mod builder;
mod client;
mod config;
mod connecting;
mod directory;
mod driver;
mod embedding;
mod ends;
mod exits;
mod gateway;
mod inbox;
mod lanes;
mod line;
mod names;
pub mod probe;
mod provider;
mod registrations;
pub(crate) mod relay;
pub mod reply_storage;
mod sender;
mod sink;
pub mod socks5;
mod stakes;
pub mod statistics;
mod storage;
pub mod stream;
mod tls;
pub mod topology;
pub mod transport;
mod wallet;
mod work;

pub use address_book::AddressBook;
pub use builder::MixnetClientBuilder;
pub use client::MixnetClient;
pub use config::{BaseClient, BaseClientConfig, Config, InvalidTrafficModeFailure};
pub use connecting::DisconnectedMixnetClient;
pub use embedding::{
    ClientRequest, ClientRequestSender, EventReceiver, EventSender, GatewayConnection, MixTrafficEvent,
    MixnetClientEvent, RawFd, UserAgent,
};
pub(crate) use exits::ExitChoice;
pub use exits::{ExitKind, ExitWish};
pub use lanes::{ConnectionCommand, ConnectionCommandSender, LaneQueueLengths, LaneQueueLengthsInner};
pub(crate) use line::Mark;
pub use names::resolve_recipient;
pub use nym_client_core::gateways::{
    ActiveGateway, BadGateway, GatewayDetails, GatewayPublishedData, GatewayRegistration,
};
pub use nym_client_core::key_sources::{DerivationMaterial, KeyStore};
pub use nym_client_core::{
    AnonymousSenderTag, ClientIdentity, ClientKeys, IncludedSurbs, InputMessage, MixPacket, NodeIdentity, PacketType,
    Recipient, RecipientFormattingError, ReconstructedMessage, TransmissionLane, ed25519, engine, x25519,
};
pub use nym_credential_storage::models::StoredIssuedTicketbook;
pub use nym_credential_storage::storage::Storage as CredentialStorage;
pub use nym_credential_storage::{
    ReadyStorage as EphemeralCredentialStorage, ReadyStorage as PersistentCredentialStorage,
};
pub use nym_network_defaults::{ApiUrl, NymNetworkDetails};
pub use nym_topology::{NymTopology, TopologyProvider};
pub use provider::{NymApiTopologyProvider, NymApiTopologyProviderConfig};
pub use reply_storage::CombinedReplyStorage;
pub use sender::{MixnetClientSender, MixnetMessageSender};
pub use sink::{DefaultMixnetMessageSinkTranslator, MixnetMessageSink, MixnetMessageSinkTranslator};
pub use socks5::{NetworkRequesterSelector, Socks5, Socks5MixnetClient};
pub use statistics::{ClientStatsEvents, ClientStatsSender, ConnectionStatsEvent};
pub use storage::{
    ClientKeysPaths, CommonClientPaths, EmptyReplyStorage, Ephemeral, GatewaysDetails, GatewaysDetailsStore,
    InMemEphemeralKeys, MixnetClientStorage, OnDiskKeys, OnDiskPersistent, ReplyStorage, ReplyStorageBackend,
    StoragePaths,
};
pub use stream::{MixnetListener, MixnetStream, StreamId};
pub use tls::use_bundled_tls_roots;
