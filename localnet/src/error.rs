//! What can go wrong, said in one sentence that tells what to do.

use std::io;
use std::path::PathBuf;
use std::process::ExitStatus;

use nym_program::Exit;

/// Errors of a localnet.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocalnetError {
    /// A node that cannot be made to lose packets.
    #[error("node {0} is not bonded, or does not run in this process: only such nodes can be made to lose packets")]
    NotHere(u32),
    /// A contract's wasm is missing.
    #[error("{} is missing: pass the folder of the built contracts with --contracts (docs/install.md)", .file.display())]
    MissingContract {
        /// The file looked for.
        file: PathBuf,
    },
    /// A file could not be written.
    #[error("cannot write {}: {source}", .file.display())]
    Write {
        /// The file.
        file: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// A file could not be read.
    #[error("cannot read {}: {source}", .file.display())]
    Read {
        /// The file.
        file: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// The words are no mnemonic.
    #[error("the mnemonic is not valid ({0}): give 12 or 24 English BIP-39 words")]
    Mnemonic(#[from] bip39::Error),
    /// Too few nodes to fill every role.
    #[error("{0} nodes are too few: an entry, an exit and three mix layers need at least 5 (--nodes 5)")]
    TooFewNodes(u32),
    /// The chain did not start.
    #[error(transparent)]
    Chain(#[from] nyxlet::NyxletError),
    /// The chain's clock cannot be moved like this.
    #[error(transparent)]
    Clock(#[from] nyxlet::chain::ControlError),
    /// A query or a transaction failed.
    #[error(transparent)]
    Client(#[from] nyxd_client::ClientError),
    /// A node's key could not be written.
    #[error(transparent)]
    KeyFile(#[from] nym_files::FileError),
    /// A node did not start.
    #[error(transparent)]
    Node(#[from] nym_node::NodeError),
    /// A client of the mixnet has failed.
    #[error("mixnet client: {0}")]
    Mixnet(#[from] nym_sdk::Error),

    /// A tunnel cannot be built.
    #[error("mixnet tunnel: {0}")]
    Tunnel(#[from] smolmix::SmolmixError),

    /// The network's description names nobody who tells of its nodes.
    #[error(transparent)]
    Topology(#[from] nym_topology::TopologyError),
    /// The network's description could not be written.
    #[error(transparent)]
    Network(#[from] nym_network::NetworkError),
    /// A signer or the process of a node did not start.
    #[error("{name} failed to start: {reason}")]
    Start {
        /// Which one.
        name: String,
        /// Why.
        reason: String,
    },
    /// A task of a server in this process has ended or panicked.
    #[error("{name} {reason}")]
    Server {
        /// Which server.
        name: String,
        /// What has happened to which task.
        reason: String,
    },
    /// `localnet client` finds no network.
    #[error("no localnet answers at {signer} ({reason}): start one, or select yours with --env-file or --signer")]
    NotRunning {
        /// Who was asked.
        signer: String,
        /// What came of it.
        reason: String,
    },
    /// A program is missing or cannot be run.
    #[error("cannot run {}: {source}; install it next to localnet (docs/install.md); --nym-api sets the path of nym-api", .file.display())]
    Program {
        /// The program.
        file: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// A signer's API did not answer as it should.
    #[error(transparent)]
    SignerApi(#[from] nym_api_requests::ClientError),
    /// There are not that many ports.
    #[error("{count} ports starting at {first} exceed the port range: choose a lower --signer-port")]
    Ports {
        /// The first.
        first: u16,
        /// How many are needed.
        count: usize,
    },
    /// Somebody else listens there.
    #[error("signer port {0} is already in use: choose another --signer-port (0 picks free ones)")]
    PortTaken(u16),
    /// No port is free.
    #[error("cannot find a free port for a signer")]
    NoPort,
    /// A ticketbook could not be bought, kept or spent.
    #[error(transparent)]
    Ticketbook(#[from] nym_ticketbooks::TicketbookError),
    /// The client of the VPN cannot begin.
    #[error(transparent)]
    Vpn(#[from] nym_vpnc::Error),
    /// The credential proxy cannot start.
    #[error(transparent)]
    Proxy(#[from] nym_credential_proxy::Error),
    /// The e-cash scheme refuses something.
    #[error(transparent)]
    Ecash(#[from] nym_ecash::EcashError),
    /// The shares of the quorum's keys do not fit.
    #[error(transparent)]
    Keys(#[from] nym_api_requests::KeyGenerationError),
    /// The quorum is in a state that this localnet does not expect.
    #[error("quorum failure: {0}")]
    Quorum(String),
    /// A step was done, and the chain shows something else than it should.
    #[error("step '{name}' failed: {detail}")]
    Step {
        /// Its name.
        name: String,
        /// What the chain shows.
        detail: String,
    },
    /// A rehearsal cannot begin.
    #[error("{reason}")]
    Rehearsal {
        /// What the program ends with.
        exit: Exit,
        /// Why.
        reason: String,
    },
    /// Somebody stopped it before the walk was over.
    #[error("interrupted before all steps were complete")]
    Interrupted,
    /// An epoch cannot be turned or checked.
    #[error(transparent)]
    Transition(#[from] nym_epochs::EpochError),
    /// The epoch is in a state that this localnet does not expect.
    #[error("cannot advance the epoch: {0}")]
    Epoch(String),
    /// There are neither contracts nor sources to build them from.
    #[error(
        "no contracts are installed, and the sources that this program was built from are gone: \
         reinstall it (docs/install.md), or pass --contracts DIR"
    )]
    NoContracts,
    /// The contracts could not be built.
    #[error("building the contracts failed ({0}): fix the error above and retry, or pass --contracts DIR")]
    Build(ExitStatus),
    /// An installed or cached contract is damaged.
    #[error("{} does not match checksums.txt: reinstall, or delete its folder if it is in the cache", .file.display())]
    Checksum {
        /// The wasm file.
        file: PathBuf,
    },
    /// The home has a newer format, or its version file is unusable.
    #[error(transparent)]
    Home(nym_files::FileError),
    /// A deployed contract is newer than this program.
    #[error(
        "this network's {name} contract has version {deployed}, and this release supports up to {supported}: \
         install a newer release, or use another --home"
    )]
    NewerContract {
        /// Which contract.
        name: &'static str,
        /// Its version.
        deployed: String,
        /// The version of this release.
        supported: &'static str,
    },
}

impl LocalnetError {
    /// What the program ends with (`docs/programs.md`).
    pub fn exit(&self) -> Exit {
        match self {
            Self::NotHere(_) | Self::TooFewNodes(_) | Self::Ports { .. } => Exit::Usage,
            Self::Rehearsal { exit, .. } => *exit,
            Self::Network(_) => Exit::Network,
            Self::Mnemonic(_) => Exit::Secret,
            Self::NotRunning { .. } => Exit::Node,
            Self::MissingContract { .. }
            | Self::Write { .. }
            | Self::Read { .. }
            | Self::Program { .. }
            | Self::NoContracts
            | Self::Build(_)
            | Self::Checksum { .. }
            | Self::Home(_)
            | Self::NewerContract { .. } => Exit::Input,
            _ => Exit::Other,
        }
    }
}
