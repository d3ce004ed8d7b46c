//! What can go wrong, and what to do about it.

use std::path::PathBuf;
use std::time::Duration;

use nym_ip_packet_requests::session::End;
use nym_ip_packet_requests::v9::response::ConnectFailureReason;
use nym_keyfiles::{FileError, KeyFileError};
use nym_network::NetworkError;
use nym_node_requests::GatewayProtocolError;
use nym_packets::PacketError;
use nym_ticketbooks::TicketbookError;

use crate::mixnet::topology::TopologyError;
use crate::mixnet::{AnonymousSenderTag, NodeIdentity, engine};

/// What most functions of this crate return.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why a client cannot do what it should.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// Neither the program nor its environment says which network is meant.
    #[error(
        "no network is named: give the builder `network_details(…)`, or load a network's env file, which sets CONFIGURED, \
         into the environment"
    )]
    NoNetwork,
    /// The description of the network cannot be used.
    #[error(transparent)]
    Network(#[from] NetworkError),
    /// The network's description has no address to ask for its nodes.
    #[error("the network's description names neither a nym-api nor a chain: set its `nym_api_urls` and `endpoints`")]
    NoNymAPIUrl,
    /// Neither the chain nor a nym-api tells the network's nodes.
    #[error("cannot read the list of the network's nodes: {0}")]
    Directory(#[from] nym_topology::TopologyError),
    /// The network's nodes cannot carry packets.
    #[error(transparent)]
    Topology(#[from] TopologyError),
    /// No gateway takes clients.
    #[error("the network has no gateway for clients: wait for one with `with_wait_for_gateway(true)`")]
    NoGatewayAvailable,
    /// TLS is forced, and no gateway that may be used announces a host name and a port for it.
    #[error("no gateway that this client may use offers TLS: request one that does, or leave out `force_tls`")]
    NoTlsGateway,
    /// A gateway that the network does not have, or not any more.
    #[error("{}", engine::Error::UnknownGateway(*.0))]
    UnknownGateway(NodeIdentity),
    /// Text that leads to no client.
    #[error("'{text}' is no address: {reason}")]
    UnknownRecipient {
        /// What was given.
        text: String,
        /// Why it is neither an address nor the name of one.
        reason: String,
    },
    /// Something took too long.
    #[error("{stage} took more than {limit:?}")]
    Deadline {
        /// What was being done.
        stage: &'static str,
        /// How long it was waited for.
        limit: Duration,
    },
    /// The connection to the gateway cannot be made, or broke off.
    #[error("{stage} failed: {reason}")]
    Gateway {
        /// What was being done.
        stage: &'static str,
        /// What the connection says.
        reason: String,
    },
    /// The gateway does not want this client.
    #[error("the gateway refuses this client: {0}")]
    GatewayRefused(String),
    /// The gateway is not the one that was meant, or speaks another protocol.
    #[error(transparent)]
    GatewayProtocol(#[from] GatewayProtocolError),
    /// Tickets without the mode in which a client spends them.
    #[error("this client pays with no tickets: build it with `enable_credentials_mode()`")]
    DisabledCredentialsMode,
    /// The gateway cannot be paid.
    #[error("the gateway cannot be paid: {0}")]
    BandwidthControllerError(#[source] Box<TicketbookError>),
    /// A ticketbook was not bought.
    #[error("no ticketbook was bought: {source}")]
    CredentialIssuanceError {
        /// Why, and what to do.
        source: Box<TicketbookError>,
    },
    /// The store of ticketbooks cannot be used.
    #[error("the client's ticketbooks: {source}")]
    CredentialStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The network's description does not lead to its chain.
    #[error("tickets are bought on the chain, and the network's description does not lead there: {0}")]
    BadValidatorDetails(String),
    /// The words of an account are none.
    #[error("the mnemonic is not valid: give 12 or 24 English BIP-39 words")]
    InvalidMnemonic(#[from] bip39::Error),
    /// A file where the folder for a client's files should be.
    #[error("{} is a file: name the folder that keeps the client's files", .0.display())]
    ExpectedDirectory(PathBuf),
    /// Another client works with the same files.
    #[error("another client uses {}: end it, or give this one another id or folder", .0.display())]
    StorageInUse(PathBuf),
    /// The client's keys cannot be used.
    #[error("{source}")]
    KeyStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// Reply blocks cannot be stored.
    #[error("the store of reply blocks: {source}")]
    ReplyStorageError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// A file holds another key than the one that is to be stored.
    #[error("{} holds another key: move it away, or choose another folder", .0.display())]
    DontOverwrite(PathBuf),
    /// A store has no such registration.
    #[error(transparent)]
    BadGateway(#[from] crate::mixnet::BadGateway),
    /// A gateway without an address for clients.
    #[error("the gateway names no address for clients: choose another one")]
    GatewayWithUnknownEndpoint,
    /// `setup_gateway` for the second time.
    #[error("this client has its gateway already: connect it")]
    ReregisteringGatewayNotSupported,
    /// The program's provider gives no topology, or not in time.
    #[error("the program's provider gives no topology: wait for one with `with_wait_for_initial_topology(true)`")]
    NoTopologyProvided,
    /// What the engine refuses and has no variant of its own here.
    #[error(transparent)]
    ClientCoreError(engine::Error),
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
    Ed25519RecoveryError(#[from] crate::mixnet::KeyFormatError),
    /// Never returned; programs may name it.
    #[error("a key of a gateway is there already")]
    DontOverwriteGatewayKey(PathBuf),
    /// Never returned; programs may name it.
    #[error("there is no gateway to store")]
    GatewayNotAvailableForWriting,
    /// Never returned; programs may name it.
    #[error("the client is not registered")]
    FailedToTransitionToRegisteredState,
    /// Never returned; programs may name it.
    #[error("no key is agreed on with the gateway")]
    NoGatewayKeySet,
    /// Never returned; programs may name it.
    #[error("the voucher cannot be read")]
    InvalidVoucherBlob,
    /// Never returned; programs may name it.
    #[error("the client cannot begin with streams")]
    StreamInitFailure,
    /// Never returned; programs may name it.
    #[error("the packet router answers with something else: {0}")]
    UnexpectedResponseType(String),
    /// Never returned; programs may name it.
    #[error("the SOCKS5 proxy has not started")]
    Socks5NotStarted,
    /// Never returned; programs may name it.
    #[error("the registry of tasks cannot be used")]
    RegistryAccess(std::convert::Infallible),
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// For programs that return this error and use `?` on their own input and output.
    #[error(transparent)]
    IoError(#[from] std::io::Error),
    /// A file holds something else than it should.
    #[error("{} cannot be read ({reason}): remove it, and the client registers anew, maybe with another address", path.display())]
    Registration {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// The client is not there any more.
    #[error("the client has ended: it was disconnected, or its gateway stayed away for too long")]
    MessageSendingFailure,
    /// Messages and streams do not go together.
    #[error("this client has streams: from then on they are all that it sends and receives")]
    StreamModeActive,
    /// A proxy without its settings, or these without a proxy.
    #[error("`socks5_config(…)` and `connect_to_mixnet_via_socks5()` go together: call both or neither")]
    Socks5Config {
        /// Whether the settings were given.
        set: bool,
    },
    /// The proxy's port cannot be used.
    #[error("the SOCKS proxy cannot listen on {address} ({source}): choose another address or port")]
    Socks5Listener {
        /// Where it should listen.
        address: std::net::SocketAddr,
        /// The system's words.
        source: std::io::Error,
    },
    /// No exit fits the selector.
    #[error("the network lists no network requester for '{0}': name one by its address, or other countries")]
    NoNetworkRequester(String),
    /// The network lists no packet router.
    #[error("the network lists no IP packet router: name one by its address")]
    NoPacketRouter,
    /// A nym-api does not tell which routers there are.
    #[error("the network's nodes cannot be read: {0}")]
    GatewayDirectoryError(#[from] nym_api_requests::ClientError),
    /// A packet router has not answered a request for addresses.
    #[error("{}", End::NoAnswer)]
    IPRConnectResponseTimeout,
    /// It has refused.
    #[error("{}", End::Denied(.0.clone()))]
    ConnectDenied(ConnectFailureReason),
    /// It has fallen silent.
    #[error("{}", End::Silent)]
    IprSilent,
    /// It has ended the tunnel.
    #[error("the packet router has ended the tunnel: build a new one")]
    IprTunnelDisconnected,
    /// Its message is of another version.
    #[error("{0}")]
    IPRMessageVersionCheckFailed(String),
    /// The client below a tunnel has ended.
    #[error("the tunnel's client of the mixnet has ended: build a new tunnel")]
    IPRClientStreamClosed,
    /// A tunnel is used after its end.
    #[error("the tunnel has ended: build a new one")]
    IprStreamClientNotConnected,
    /// A second listener.
    #[error("this client has a listener already: it takes all streams")]
    ListenerAlreadyTaken,
    /// Nobody with this tag has written, or all that was given to answer with is used up or outdated.
    #[error("{}", engine::Error::UnknownSender(*.0))]
    UnknownSender(AnonymousSenderTag),
    /// More than recipients put together.
    #[error("a message has {most} bytes at most, not {got}: send it in parts")]
    MessageTooLong {
        /// Bytes of the message with its reply blocks.
        got: usize,
        /// Most bytes.
        most: usize,
    },
    /// A packet cannot be made or read.
    #[error(transparent)]
    Packet(#[from] PacketError),
    /// Something that this SDK does not do.
    #[error("{details}")]
    Unsupported {
        /// What, and what to do instead.
        details: String,
    },
}

impl From<engine::Error> for Error {
    fn from(error: engine::Error) -> Self {
        match error {
            engine::Error::UnknownGateway(gateway) => Self::UnknownGateway(gateway),
            engine::Error::UnknownSender(tag) => Self::UnknownSender(tag),
            engine::Error::MessageTooLong { got, most } => Self::MessageTooLong { got, most },
            engine::Error::Backlog(_) => Self::ClientCoreError(error),
            engine::Error::Packet(error) => Self::Packet(error),
        }
    }
}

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
