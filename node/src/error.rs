//! Why a node does not start.

use std::net::SocketAddr;
use std::path::PathBuf;

use nym_api_requests::ClientError;
use nym_files::KeyFileError;

/// Why a node does not start.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// A port is taken or an address is not of this machine.
    #[error("cannot listen on {address} for {what}: {source}")]
    Listen {
        /// Who would connect there.
        what: &'static str,
        /// The address.
        address: SocketAddr,
        /// The system's words.
        source: std::io::Error,
    },
    /// Nobody could reach it.
    #[error("a node needs a public IP address")]
    NoPublicIp,
    /// Exits are clients of their node.
    #[error(
        "exits run in a gateway: pass --mode exit-gateway, or run a stand-alone exit with `nym-node \
         network-requester` or `nym-node ip-packet-router`"
    )]
    ExitWithoutGateway,
    /// It would refuse every destination.
    #[error(
        "an exit needs a policy, and this network has none: give --exit-policy FILE, --upstream-exit-policy-url URL or \
         --open-proxy"
    )]
    NoExitPolicy,
    /// Its authenticator is a client of the node.
    #[error("the VPN runs in a gateway: give --mode entry-gateway or exit-gateway, or leave out --wireguard-enabled")]
    VpnWithoutGateway,
    /// Nobody shall serve for nothing by mistake.
    #[error(
        "the VPN is paid with tickets: pass a network with an ecash contract in --config-env-file or --network, or \
         pass --wireguard-free"
    )]
    VpnWithoutTickets,
    /// No way to ask for the network's nodes.
    #[error(transparent)]
    Api(#[from] ClientError),
    /// The file of a gateway's clients.
    #[error("cannot open the gateway's client database {path}: {reason}")]
    Clients {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// Nobody tells of the network.
    #[error(transparent)]
    Topology(#[from] nym_topology::TopologyError),
    /// The system gives no thread.
    #[error("cannot start the packet delay thread: {0}")]
    Thread(std::io::Error),
    /// A key file.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// A key file with content that is no packet key.
    #[error("{path} is not a valid Sphinx key: {reason}; restore it from a backup, or remove it to generate a new one")]
    PacketKey {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
}

impl From<nym_files::FileError> for NodeError {
    fn from(error: nym_files::FileError) -> Self {
        Self::Key(error.into())
    }
}
