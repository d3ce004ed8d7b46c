//! What can go wrong, what to do about it, and its exit code.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use nym_files::FileError;
use nym_files::settings::SettingsError;
use nym_network::NetworkError;
use nym_program::Exit;
use nym_ticketbooks::{ProxyError, TicketbookError};
use nym_topology::TopologyError;

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Usage(&'static str),
    #[error("no network is configured: pass its env file with -c, or --network mainnet")]
    NoNetwork,
    #[error("{what} cannot be used: {reason}")]
    Value { what: String, reason: String },
    #[error("there is no client in {}: create it with `init`, or run one without --id", .0.display())]
    NoClient(PathBuf),
    #[error("this client is not registered with {0}: use `add-gateway --set-active`")]
    NotRegistered(String),
    #[error("cannot listen on {address}: {reason}; choose another port, or 0 for any free port")]
    Listen { address: String, reason: io::Error },
    #[error("{0}; `nym-client diagnose` says where a connection fails")]
    Connection(nym_sdk::Error),
    #[error(
        "the exit has not answered within {0:?}: check that its address is a network requester's, not a packet router's or a proxy server's, or choose another exit"
    )]
    Silent(Duration),
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Client(nym_sdk::Error),
    #[error(transparent)]
    Network(#[from] NetworkError),
    #[error(transparent)]
    Topology(#[from] TopologyError),
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Tickets(Box<TicketbookError>),
    #[error(transparent)]
    Proxy(Box<ProxyError>),
    #[error(transparent)]
    System(#[from] io::Error),
}

impl Error {
    pub fn value(what: impl Into<String>, reason: impl std::fmt::Display) -> Self {
        Self::Value { what: what.into(), reason: reason.to_string() }
    }

    /// The client has given up on its gateway.
    pub fn ended() -> Self {
        Self::Client(nym_sdk::Error::MessageSendingFailure)
    }

    pub fn exit(&self) -> Exit {
        use nym_sdk::{ClientCoreError as Core, Error as Sdk};
        match self {
            Self::Usage(_) => Exit::Usage,
            Self::Proxy(error) => match **error {
                ProxyError::Unusable(_) => Exit::Input,
                ProxyError::Refused { status: 402, .. } => Exit::NotFound,
                ProxyError::Refused { status: ..429, .. } => Exit::Refused,
                _ => Exit::Node,
            },
            Self::NoNetwork
            | Self::Network(_)
            | Self::Client(Sdk::NoNymAPIUrl | Sdk::ClientCoreError(Core::ListOfNymApisIsEmpty)) => Exit::Network,
            Self::Client(Sdk::KeyStorageError { .. }) => Exit::Secret,
            Self::Connection(_) | Self::Topology(_) | Self::Silent(_) => Exit::Node,
            Self::Value { .. } | Self::Settings(_) | Self::File(_) | Self::Tickets(_) => Exit::Input,
            Self::Client(Sdk::ClientCoreError(Core::UnknownRecipient { .. })) => Exit::Input,
            Self::Client(Sdk::ClientCoreError(Core::File(error)))
                if error.source.kind() == io::ErrorKind::Unsupported =>
            {
                Exit::Input
            }
            Self::NoClient(_)
            | Self::NotRegistered(_)
            | Self::Client(Sdk::ClientCoreError(Core::NoGatewayWithId(_))) => Exit::NotFound,
            Self::Listen { .. } | Self::Failed(_) | Self::Client(_) | Self::System(_) => Exit::Other,
        }
    }
}

impl From<nym_sdk::Error> for Error {
    fn from(error: nym_sdk::Error) -> Self {
        use nym_sdk::ClientCoreError::{Deadline, GatewayClientError, InsufficientNetworkTopology, NymApiQueryFailure};
        let is_the_networks = match &error {
            nym_sdk::Error::ClientCoreError(GatewayClientError { source, .. }) => {
                !matches!(**source, nym_sdk::GatewayClientError::BandwidthControllerError(_))
            }
            nym_sdk::Error::ClientCoreError(
                Deadline { .. } | NymApiQueryFailure { .. } | InsufficientNetworkTopology(_),
            ) => true,
            _ => false,
        };
        if is_the_networks { Self::Connection(error) } else { Self::Client(error) }
    }
}

impl From<ProxyError> for Error {
    fn from(error: ProxyError) -> Self {
        Self::Proxy(Box::new(error))
    }
}

impl From<TicketbookError> for Error {
    fn from(error: TicketbookError) -> Self {
        Self::Tickets(Box::new(error))
    }
}
