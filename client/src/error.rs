//! What can go wrong, and what to do about it.

mod client_core;
mod gateway;

use std::path::PathBuf;

pub use client_core::ClientCoreError;
pub use gateway::{BandwidthControllerError, GatewayClientError};
use nym_files::KeyFileError;
use nym_ip_packet_requests::session::End;
use nym_ip_packet_requests::v9::response::{ConnectFailureReason, IpPacketResponseData};
use nym_ticketbooks::TicketbookError;

use crate::mixnet::ed25519::Ed25519RecoveryError;

/// What most functions of this crate return.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// What the functions return that speak with one gateway.
pub(crate) type GatewayResult<T> = Result<T, GatewayClientError>;

/// Why a client cannot do what it should. These are exactly the published variants, so that a program's `match` stays complete;
/// whatever else can fail is a [`ClientCoreError`].
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No nym-api is named that could tell of packet routers.
    #[error("the network configuration has no valid nym-api URL: set `nym_api_urls`")]
    NoNymAPIUrl,
    /// No gateway has a packet router.
    #[error("the network lists no IP packet router: specify one by its address")]
    NoGatewayAvailable,
    /// Tickets without the mode in which a client spends them.
    #[error("credentials mode is disabled for this client: build it with `enable_credentials_mode()`")]
    DisabledCredentialsMode,
    /// For `?` in programs that return this error.
    #[error(transparent)]
    BandwidthControllerError(#[from] BandwidthControllerError),
    /// A ticketbook was not bought.
    #[error("no ticketbook was bought: {source}")]
    CredentialIssuanceError {
        /// Why, and what to do.
        source: Box<TicketbookError>,
    },
    /// The store of ticketbooks cannot be used.
    #[error("cannot use the client's ticketbooks: {source}")]
    CredentialStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The network's description does not lead to its chain.
    #[error("buying tickets requires the chain, which the network configuration does not describe correctly: {0}")]
    BadValidatorDetails(#[source] Box<nyxd_client::ClientError>),
    /// The words of an account are none.
    #[error("the mnemonic is not valid: give 12 or 24 English BIP-39 words")]
    InvalidMnemonic(#[from] bip39::Error),
    /// A file where the folder for a client's files should be.
    #[error("{} is a file: specify a folder for the client's data", .0.display())]
    ExpectedDirectory(PathBuf),
    /// The client's keys cannot be used.
    #[error("{source}")]
    KeyStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// Reply blocks cannot be stored.
    #[error("cannot use the reply block store: {source}")]
    ReplyStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// A file holds another key than the one that is to be stored.
    #[error("{} holds another key: move it away, or choose another folder", .0.display())]
    DontOverwrite(PathBuf),
    /// A gateway without an address for clients.
    #[error("the gateway announces no address for clients: choose another one")]
    GatewayWithUnknownEndpoint,
    /// `setup_gateway` for the second time.
    #[error("this client already has a gateway: connect it")]
    ReregisteringGatewayNotSupported,
    /// The network, the gateway or a message: most failures of connecting and sending.
    #[error(transparent)]
    ClientCoreError(#[from] ClientCoreError),
    /// For `?` in programs that return this error.
    #[error(transparent)]
    TomlSerializationError(#[from] toml::ser::Error),
    /// For `?` in programs that return this error.
    #[error(transparent)]
    TomlDeserializationError(#[from] toml::de::Error),
    /// For `?` in programs that return this error.
    #[error(transparent)]
    Bincode(#[from] bincode::Error),
    /// For `?` in programs that return this error.
    #[error(transparent)]
    Ed25519RecoveryError(#[from] Ed25519RecoveryError),
    /// Never returned; programs may name it.
    #[error("a gateway key already exists")]
    DontOverwriteGatewayKey(PathBuf),
    /// Never returned; programs may name it.
    #[error("there is no gateway to store")]
    GatewayNotAvailableForWriting,
    /// Never returned; programs may name it.
    #[error("the client is not registered")]
    FailedToTransitionToRegisteredState,
    /// Never returned; programs may name it.
    #[error("there is no shared key with the gateway")]
    NoGatewayKeySet,
    /// Never returned; programs may name it.
    #[error("the voucher cannot be read")]
    InvalidVoucherBlob,
    /// Never returned; programs may name it.
    #[error("the client cannot enter stream mode")]
    StreamInitFailure,
    /// Never returned; programs may name it.
    #[error("unexpected response from the packet router: {0:?}")]
    UnexpectedResponseType(IpPacketResponseData),
    /// Never returned; programs may name it.
    #[error("the SOCKS5 proxy has not started")]
    Socks5NotStarted,
    /// Never returned; programs may name it.
    #[error("the task registry cannot be used")]
    RegistryAccess(std::convert::Infallible),
    /// For programs that return this error and use `?` on their own input and output.
    #[error(transparent)]
    IoError(#[from] std::io::Error),
    /// The client is not there any more.
    #[error(
        "the client has stopped: it was disconnected, its gateway was unreachable for too long, or a layer fell below a required stake floor"
    )]
    MessageSendingFailure,
    /// Messages and streams do not go together.
    #[error("this client is in stream mode: it can no longer send or receive individual messages")]
    StreamModeActive,
    /// A proxy without its settings, or these without a proxy.
    #[error("`socks5_config(…)` and `connect_to_mixnet_via_socks5()` go together: call both or neither")]
    Socks5Config {
        /// Whether the settings were given.
        set: bool,
    },
    /// A nym-api does not tell which routers there are.
    #[error("the network's nodes cannot be read: {0}")]
    GatewayDirectoryError(#[from] nym_api_requests::ClientError),
    /// A packet router has not answered a request for addresses.
    #[error("{}", End::NoAnswer)]
    IPRConnectResponseTimeout,
    /// It has refused.
    #[error("{}", End::Denied(.0.clone()))]
    ConnectDenied(ConnectFailureReason),
    /// It has ended the tunnel.
    #[error("the packet router has ended the tunnel: build a new one")]
    IprTunnelDisconnected,
    /// Its message is of another version.
    #[error("{0}")]
    IPRMessageVersionCheckFailed(String),
    /// The client below a tunnel has ended.
    #[error("the tunnel's mixnet client has stopped: build a new tunnel")]
    IPRClientStreamClosed,
    /// A tunnel is used after its end.
    #[error("the tunnel has ended: build a new one")]
    IprStreamClientNotConnected,
    /// A second listener.
    #[error("this client already has a listener, which accepts all streams")]
    ListenerAlreadyTaken,
    /// Something that this SDK does not do.
    #[error("{details}")]
    Unsupported {
        /// What, and what to do instead.
        details: String,
    },
}

/// So that `?` takes what [`ClientCoreError`] does.
macro_rules! by_way_of_the_core {
    ($($source:ty),+) => {$(
        impl From<$source> for Error {
            fn from(error: $source) -> Self {
                Self::ClientCoreError(error.into())
            }
        }
    )+};
}

by_way_of_the_core!(
    crate::mixnet::BadGateway,
    crate::mixnet::engine::Error,
    crate::mixnet::topology::TopologyError,
    nym_files::FileError,
    nym_network::NetworkError,
    nym_packets::PacketError,
    nym_topology::TopologyError
);

impl From<KeyFileError> for Error {
    fn from(error: KeyFileError) -> Self {
        Self::KeyStorageError { source: error.into() }
    }
}

impl Error {
    /// Something that is not supported.
    pub fn new_unsupported(details: impl Into<String>) -> Self {
        Self::Unsupported { details: details.into() }
    }
}
