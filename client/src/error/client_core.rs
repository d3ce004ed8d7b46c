//! What can go wrong with the network, the choice of a gateway, or a message.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use nym_files::FileError;
use nym_ip_packet_requests::session::End;
use nym_network::NetworkError;
use nym_packets::PacketError;

use super::GatewayClientError;
use crate::mixnet::ed25519::Ed25519RecoveryError;
use crate::mixnet::topology::TopologyError;
use crate::mixnet::{AnonymousSenderTag, BadGateway, engine};

/// Why a client does not connect or send. What the published client can meet, too, comes first and has its variant there.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum ClientCoreError {
    /// The network's description has no address to ask for its nodes.
    #[error(
        "neither a nym-api nor a chain is configured: set `nym_api_urls` or `endpoints` in the network configuration"
    )]
    ListOfNymApisIsEmpty,
    /// Neither the chain nor a nym-api tells the network's nodes.
    #[error("cannot read the list of the network's nodes: {source}")]
    NymApiQueryFailure {
        /// What each has said.
        source: Box<nym_topology::TopologyError>,
    },
    /// The network's nodes cannot carry packets.
    #[error(transparent)]
    InsufficientNetworkTopology(#[from] TopologyError),
    /// No gateway takes clients.
    #[error("the network has no gateway for clients: wait for one with `with_wait_for_gateway(true)`")]
    NoGatewaysOnNetwork,
    /// TLS is forced, and no gateway that may be used announces a host name and a port for it.
    #[error("no gateway that this client may use offers TLS: request one that does, or leave out `force_tls`")]
    NoWssGateways,
    /// The same of the gateway that is requested.
    #[error("the gateway {gateway} offers no TLS: request one that does, or leave out `force_tls`")]
    UnsupportedWssProtocol {
        /// Its identity.
        gateway: String,
    },
    /// A gateway that the network does not have, or not any more.
    #[error("the network lists no gateway {0}: check it for typos, or wait until it is back")]
    NoGatewayWithId(String),
    /// What is requested is no gateway's name.
    #[error("the requested gateway is invalid: give its identity in base58")]
    UnableToCreatePublicKeyFromGatewayId(#[source] Ed25519RecoveryError),
    /// The gateway is not reached, refuses the client, or cannot be paid.
    #[error("{source} (gateway {gateway_id}){}", source.advice())]
    GatewayClientError {
        /// Its identity.
        gateway_id: String,
        /// Which of these.
        source: Box<GatewayClientError>,
    },
    /// The program's own transport does not take the client.
    #[error("the custom transport failed: {source}")]
    ErasedGatewayClientError {
        /// Its words.
        #[from]
        source: crate::ErasedGatewayError,
    },
    /// The store of registrations cannot be used.
    #[error("{source}")]
    GatewaysDetailsStoreError {
        /// Why not.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// Neither the program nor its environment says which network is meant.
    #[error(
        "no network is configured: call `network_details(…)` on the builder, or export the variables of the network's \
         env file, including CONFIGURED (for a localnet: `source localnet.env.sh`)"
    )]
    NoNetwork,
    /// The description of the network cannot be used.
    #[error(transparent)]
    Network(#[from] NetworkError),
    /// Text that leads to no client.
    #[error("'{text}' is not a valid address: {reason}")]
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
    /// Another client works with the same files.
    #[error("another client uses {}: stop it, or give this one another id or folder", .0.display())]
    StorageInUse(PathBuf),
    /// The program's provider gives no topology, or not in time.
    #[error("the custom provider returned no topology: wait for one with `with_wait_for_initial_topology(true)`")]
    NoTopologyProvided,
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The proxy's port cannot be used.
    #[error("the SOCKS proxy cannot listen on {address} ({source}): choose another address or port")]
    Socks5Listener {
        /// Where it should listen.
        address: std::net::SocketAddr,
        /// The system's words.
        source: std::io::Error,
    },
    /// No exit fits the selector.
    #[error("the network lists no network requester for '{0}': specify one by its address, or other countries")]
    NoNetworkRequester(String),
    /// It has fallen silent.
    #[error("{}", End::Silent)]
    IprSilent,
    /// Nobody with this tag has written, or all that was given to answer with is used up or outdated.
    #[error("{}", engine::Error::UnknownSender(*.0))]
    UnknownSender(AnonymousSenderTag),
    /// More than recipients put together.
    #[error("{}", engine::Error::MessageTooLong { got: *got, most: *most })]
    MessageTooLong {
        /// Bytes of the message with its reply blocks.
        got: usize,
        /// Most bytes.
        most: usize,
    },
    /// A packet cannot be made or read.
    #[error(transparent)]
    Packet(#[from] PacketError),
    /// No more answers can wait, and most of those that do are for this sender.
    #[error("{}", engine::Error::Backlog(*.0))]
    Backlog(AnonymousSenderTag),
}

/// As derived, except that `NoNetwork` includes its message: it is the first error that most programs `unwrap`.
impl fmt::Debug for ClientCoreError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        macro_rules! variants {
            ($($unit:ident),+; $($tuple:ident),+; $($named:ident { $($field:ident),+ }),+) => {
                match self {
                    Self::NoNetwork => formatter.debug_tuple("NoNetwork").field(&self.to_string()).finish(),
                    $(Self::$unit => formatter.write_str(stringify!($unit)),)+
                    $(Self::$tuple(value) => formatter.debug_tuple(stringify!($tuple)).field(value).finish(),)+
                    $(Self::$named { $($field),+ } => {
                        formatter.debug_struct(stringify!($named))$(.field(stringify!($field), $field))+.finish()
                    })+
                }
            };
        }
        variants! {
            ListOfNymApisIsEmpty, NoGatewaysOnNetwork, NoWssGateways, NoTopologyProvided, IprSilent;

            InsufficientNetworkTopology, NoGatewayWithId, UnableToCreatePublicKeyFromGatewayId, Network, StorageInUse, File,
            NoNetworkRequester, UnknownSender, Packet, Backlog;

            NymApiQueryFailure { source }, UnsupportedWssProtocol { gateway }, GatewayClientError { gateway_id, source },
            ErasedGatewayClientError { source }, GatewaysDetailsStoreError { source }, UnknownRecipient { text, reason },
            Deadline { stage, limit }, Socks5Listener { address, source }, MessageTooLong { got, most }
        }
    }
}

impl From<engine::Error> for ClientCoreError {
    fn from(error: engine::Error) -> Self {
        match error {
            engine::Error::UnknownGateway(gateway) => Self::NoGatewayWithId(gateway.to_string()),
            engine::Error::UnknownSender(tag) => Self::UnknownSender(tag),
            engine::Error::MessageTooLong { got, most } => Self::MessageTooLong { got, most },
            engine::Error::Backlog(tag) => Self::Backlog(tag),
            engine::Error::Packet(error) => Self::Packet(error),
        }
    }
}

impl From<nym_topology::TopologyError> for ClientCoreError {
    fn from(error: nym_topology::TopologyError) -> Self {
        match error {
            nym_topology::TopologyError::NoSource => Self::ListOfNymApisIsEmpty,
            error => Self::NymApiQueryFailure { source: Box::new(error) },
        }
    }
}

impl From<BadGateway> for ClientCoreError {
    fn from(error: BadGateway) -> Self {
        Self::GatewaysDetailsStoreError { source: Box::new(error) }
    }
}
