//! How a chain is set up.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use crate::chain::Mining;
use crate::clock::Nanos;
use crate::fork::Fork;
use crate::mnemonic::PUBLIC_MNEMONIC;
use crate::wasm::keeper::MAX_WASM;

/// The denominations that every account of the mnemonic gets.
pub const DENOMS: [&str; 2] = ["unym", "unyx"];

/// The settings of a chain. [`Config::default`] is a chain in memory on a free port of the loopback interface.
#[derive(Clone)]
pub struct Config {
    /// Chain id, 1 to 50 bytes. `None` is [`nym_network::LOCAL_CHAIN_ID`] for a new chain, and for one that is kept in
    /// the home the id that it has.
    pub chain_id: Option<String>,
    /// The words whose accounts are funded.
    pub mnemonic: String,
    /// How many accounts of the mnemonic are funded: at least 1, unless a state is loaded.
    pub accounts: u32,
    /// What each of them gets, in base units of `unym` and `unyx`.
    pub balance: u128,
    /// When blocks are produced.
    pub mining: Mining,
    /// Where the RPC listens; port 0 picks a free port.
    pub rpc: SocketAddr,
    /// The home folder; `None` keeps everything in memory.
    pub home: Option<PathBuf>,
    /// The genesis document of a node that a new chain begins with: what `nyxd export` writes, or a fresh node's
    /// `genesis.json`. Without a [`Config::chain_id`] its id goes on, too, unless it is a public network's; accounts of
    /// the mnemonic are funded on top of it.
    pub load_state: Option<PathBuf>,
    /// Contracts of a running chain that a new chain begins with, in place of [`Config::load_state`].
    pub fork: Option<Fork>,
    /// The base units that the last funded account sends to whoever asks at `/credit`; `None` is no faucet.
    pub faucet: Option<u128>,
    /// The time of the first block; `None` is now, or just after the time of a loaded state that is ahead.
    pub genesis_time: Option<Nanos>,
    /// Who else may call the control methods.
    pub controllers: Controllers,
    /// Bounds of what clients may ask for.
    pub limits: RpcLimits,
    /// The largest upload. Above wasmd's 819,200 bytes, the limits for a transaction and for a request body grow with it.
    pub wasm_limit: WasmLimit,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            chain_id: None,
            mnemonic: PUBLIC_MNEMONIC.into(),
            accounts: 10,
            balance: 1_000_000_000_000_000,
            mining: Mining::OnDemand,
            rpc: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            home: None,
            load_state: None,
            fork: None,
            faucet: None,
            genesis_time: None,
            controllers: Controllers::default(),
            limits: RpcLimits::default(),
            wasm_limit: WasmLimit::default(),
        }
    }
}

/// The largest wasm that can be uploaded, compressed or not. The default is nyxd's 1,638,400 bytes.
///
/// It is not stored in the home folder, and does not apply to code that is stored, loaded or forked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WasmLimit {
    bytes: usize,
    /// By how much transactions may grow. With the default limit they keep their size, as on nyxd, where large code is compressed.
    pub(crate) extra_bytes: usize,
}

impl WasmLimit {
    /// The highest limit, in bytes: 3 MiB.
    pub const HIGHEST: usize = 3 << 20;

    /// A limit of so many bytes; `None` for 0 and above [`Self::HIGHEST`].
    pub fn new(bytes: usize) -> Option<Self> {
        const WASMD_LIMIT: usize = 800 * 1024;
        (1..=Self::HIGHEST).contains(&bytes).then_some(Self { bytes, extra_bytes: bytes.saturating_sub(WASMD_LIMIT) })
    }

    /// The limit in bytes.
    pub fn bytes(self) -> usize {
        self.bytes
    }
}

impl Default for WasmLimit {
    fn default() -> Self {
        Self { bytes: MAX_WASM, extra_bytes: 0 }
    }
}

/// Who may call the control methods (`nyxlet_*`), beside programs on this machine and the web pages that it serves.
#[derive(Debug, Clone, Default)]
pub struct Controllers {
    /// Programs on other machines, and behind a proxy.
    pub remote: bool,
    /// Web pages of these origins.
    pub origins: Vec<url::Origin>,
}

/// Bounds of what clients may ask for.
#[derive(Debug, Clone)]
pub struct RpcLimits {
    /// The largest request body, in bytes. A CometBFT node takes 1,000,000 by default; contracts in development are
    /// larger.
    pub body_bytes: usize,
    /// The bytes of all request bodies that are read or answered at one time.
    pub bodies_in_flight: usize,
    /// The most requests in a batch. A CometBFT node takes 10 by default.
    pub batch: usize,
    /// The most connections at one time.
    pub connections: usize,
    /// The most subscriptions of one websocket.
    pub subscriptions: usize,
    /// The seconds in which a request must have arrived, and a client must have taken bytes that are written to it.
    pub client_seconds: u64,
    /// The seconds that `broadcast_tx_commit` waits for a block.
    pub commit_seconds: u64,
}

impl Default for RpcLimits {
    fn default() -> Self {
        Self {
            body_bytes: 4 << 20,
            bodies_in_flight: 64 << 20,
            batch: 1_000,
            connections: 900,
            subscriptions: 50,
            client_seconds: 10,
            commit_seconds: 10,
        }
    }
}
