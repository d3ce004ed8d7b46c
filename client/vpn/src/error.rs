//! What can go wrong, what to do about it, and its exit code.

use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use nym_program::Exit;
use nym_ticketbooks::{ProxyError, TicketbookError};

use crate::Kind;

/// With this crate's error.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why there is no tunnel, or a command cannot be done.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each has its sentence")]
pub enum Error {
    #[error("the {kind} {identity} {reason}")]
    Gateway { kind: Kind, identity: String, reason: String },
    #[error("the {kind} {identity} {reason}; it gets no more tickets")]
    Cheated { kind: Kind, identity: String, reason: String },
    #[error("{0}")]
    NoGateway(String),
    #[error(
        "entry and exit {0}, and would know both who you are and where you go: choose others with `nym-vpnc gateway set`"
    )]
    Related(nym_topology::Relation),
    #[error("there is no ticket for the {0}: buy some with `nym-vpnc account obtain-ticketbooks`")]
    NoTickets(Kind),
    #[error("{}", nym_ticketbooks::on_their_way(*.ready_by))]
    TicketsOnTheirWay { ready_by: i64 },
    #[error("there is no account to pay with: store a mnemonic with `nym-vpnc account set`")]
    NoAccount,
    #[error(
        "an account is stored already: use another --folder, or remove this account and its tickets with \
         `nym-vpnc account forget`"
    )]
    HasAccount,
    #[error("tickets, unfinished purchases or credit would be lost: see `nym-vpnc account summary`, or add --yes")]
    Valuable,
    #[error("a client is running in {}: stop it first with `nym-vpnc disconnect`", .0.display())]
    InUse(PathBuf),
    #[error("cannot listen on {address}: {reason}; choose another with `nym-vpnc socks5 enable --listen ADDRESS`")]
    Listen { address: SocketAddr, reason: io::Error },
    #[error("{what} cannot be used: {reason}")]
    Value { what: String, reason: String },
    #[error("no network is configured: pass its env file with -c, or --network mainnet")]
    NoNetwork,
    /// What the running client has said of its own failure.
    #[error("{reason}")]
    Reported { reason: String, exit_code: u8 },
    #[error(transparent)]
    Words(Box<nyxd_client::ClientError>),
    #[error(transparent)]
    Chain(Box<nyxd_client::ClientError>),
    #[error(transparent)]
    Tickets(Box<TicketbookError>),
    #[error(transparent)]
    Topology(Box<nym_topology::TopologyError>),
    #[error(transparent)]
    Network(#[from] nym_network::NetworkError),
    #[error(transparent)]
    Settings(#[from] nym_files::settings::SettingsError),
    #[error(transparent)]
    File(#[from] nym_files::FileError),
    #[error(transparent)]
    System(#[from] io::Error),
}

impl Error {
    /// Something that was given cannot be used.
    pub fn value(what: impl Display, reason: impl Display) -> Self {
        Self::Value { what: what.to_string(), reason: reason.to_string() }
    }

    /// A failure that has no variant of its own.
    pub(crate) fn because(exit: Exit, reason: impl Display) -> Self {
        Self::Reported { reason: reason.to_string(), exit_code: exit.number() }
    }

    /// As `docs/programs.md` has them. With [`Exit::Node`] it may pass by itself.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Gateway { .. } | Self::Cheated { .. } | Self::Chain(_) | Self::Topology(_) => Exit::Node,
            Self::TicketsOnTheirWay { .. } => Exit::Node,
            Self::NoGateway(_) | Self::NoTickets(_) => Exit::NotFound,
            Self::NoAccount | Self::Words(_) => Exit::Secret,
            Self::NoNetwork | Self::Network(_) => Exit::Network,
            Self::Related(_) | Self::Value { .. } | Self::Settings(_) | Self::File(_) => Exit::Input,
            Self::HasAccount | Self::Valuable | Self::InUse(_) | Self::Listen { .. } | Self::System(_) => Exit::Other,
            Self::Tickets(error) => of_purchase(error),
            Self::Reported { exit_code, .. } => [
                Exit::Usage,
                Exit::Network,
                Exit::Secret,
                Exit::Node,
                Exit::Refused,
                Exit::Failed,
                Exit::Unknown,
                Exit::Input,
                Exit::NotFound,
            ]
            .into_iter()
            .find(|exit| exit.number() == *exit_code)
            .unwrap_or(Exit::Other),
        }
    }
}

fn of_purchase(error: &TicketbookError) -> Exit {
    use TicketbookError as E;
    match error {
        E::Chain(nyxd_client::ClientError::NoAccount { .. }) => Exit::Refused,
        E::Chain(error) => match error.chain_failure() {
            Some(failure) if failure.stage == nyxd_client::Stage::Delivery => Exit::Failed,
            Some(_) => Exit::Refused,
            None => Exit::Node,
        },
        E::Blacklisted | E::TakenOver => Exit::Refused,
        E::NeedsAccount => Exit::Secret,
        E::NotHeld { .. } | E::Dropped => Exit::Unknown,
        E::NoKeys | E::BrokenGeneration(_) | E::Unavailable { .. } => Exit::Node,
        E::DepositUncertain { .. } | E::AfterDeposit { .. } | E::DepositShort { .. } | E::NotEnoughShares { .. } => {
            Exit::Unknown
        }
        _ => Exit::Input,
    }
}

impl From<TicketbookError> for Error {
    fn from(error: TicketbookError) -> Self {
        Self::Tickets(Box::new(error))
    }
}

impl From<nyxd_client::ClientError> for Error {
    fn from(error: nyxd_client::ClientError) -> Self {
        Self::Chain(Box::new(error))
    }
}

impl From<nym_topology::TopologyError> for Error {
    fn from(error: nym_topology::TopologyError) -> Self {
        Self::Topology(Box::new(error))
    }
}

impl From<ProxyError> for Error {
    fn from(error: ProxyError) -> Self {
        let exit = match error {
            ProxyError::Ticketbook(error) => return error.into(),
            ProxyError::Unusable(_) => Exit::Input,
            ProxyError::Refused { status: 402, .. } => {
                let advice =
                    "the account has no credit at its credential proxy: add some with `nym-vpnc account voucher`";
                return Self::because(Exit::NotFound, advice);
            }
            ProxyError::Refused { status: ..429, .. } => Exit::Refused,
            _ => Exit::Node,
        };
        Self::because(exit, error)
    }
}
