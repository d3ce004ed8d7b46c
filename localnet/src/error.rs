//! What can go wrong, said in one sentence that tells what to do.

use std::io;
use std::path::PathBuf;

use nym_program::Exit;

/// Errors of a localnet.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocalnetError {
    /// A node that cannot be made to lose packets.
    #[error("node {0} is not bonded, or does not run in this process: only such nodes can be made to lose packets")]
    NotHere(u32),
    /// A contract's wasm is missing.
    #[error("{} is missing: run scripts/contracts first, or name the folder of the built contracts with --contracts", .file.display())]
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
    KeyFile(#[from] nym_keyfiles::FileError),
    /// A node did not start.
    #[error(transparent)]
    Node(#[from] nym_node::NodeError),
    /// A client of the mixnet has failed.
    #[error("a client of the mixnet: {0}")]
    Mixnet(#[from] nym_sdk::Error),

    /// A tunnel cannot be built.
    #[error("a tunnel through the mixnet: {0}")]
    Tunnel(#[from] smolmix::SmolmixError),

    /// The network's description names nobody who tells of its nodes.
    #[error(transparent)]
    Topology(#[from] nym_topology::TopologyError),
    /// The network's description could not be written.
    #[error(transparent)]
    Network(#[from] nym_network::NetworkError),
    /// A signer or the process of a node did not start.
    #[error("{name} does not start: {reason}")]
    Start {
        /// Which one.
        name: String,
        /// Why.
        reason: String,
    },
    /// `localnet client` finds no network.
    #[error("no localnet answers at {signer} ({reason}): start one, or name yours with --env-file or --signer")]
    NotRunning {
        /// Who was asked.
        signer: String,
        /// What came of it.
        reason: String,
    },
    /// A program is missing or cannot be run.
    #[error("cannot run {}: {source}; build it (cargo build --release --bins), or name the signers' program with --nym-api", .file.display())]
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
    #[error("there are no {count} ports from {first} on: choose a lower --signer-port")]
    Ports {
        /// The first.
        first: u16,
        /// How many are needed.
        count: usize,
    },
    /// Somebody else listens there.
    #[error("port {0} is taken, and a signer was to have it: choose another --signer-port (0 picks free ones)")]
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
    /// The e-cash scheme refuses something.
    #[error(transparent)]
    Ecash(#[from] nym_ecash::EcashError),
    /// The shares of the quorum's keys do not fit.
    #[error(transparent)]
    Keys(#[from] nym_api_requests::KeyGenerationError),
    /// The quorum is in a state that this localnet does not expect.
    #[error("the quorum does not work: {0}")]
    Quorum(String),
    /// A step was done, and the chain shows something else than it should.
    #[error("the step '{name}' did not hold: {detail}")]
    Step {
        /// Its name.
        name: String,
        /// What the chain shows.
        detail: String,
    },
    /// Somebody stopped it before the walk was over.
    #[error("stopped before every step was done")]
    Interrupted,
    /// An epoch cannot be turned or checked.
    #[error(transparent)]
    Transition(#[from] nym_epochs::EpochError),
    /// The epoch is in a state that this localnet does not expect.
    #[error("the epoch cannot be turned: {0}")]
    Epoch(String),
}

impl LocalnetError {
    /// What the program ends with (`docs/programs.md`).
    pub fn exit(&self) -> Exit {
        match self {
            Self::NotHere(_) | Self::TooFewNodes(_) | Self::Ports { .. } => Exit::Usage,
            Self::Network(_) => Exit::Network,
            Self::Mnemonic(_) => Exit::Secret,
            Self::NotRunning { .. } => Exit::Node,
            Self::MissingContract { .. } | Self::Write { .. } | Self::Read { .. } | Self::Program { .. } => Exit::Input,
            _ => Exit::Other,
        }
    }
}
