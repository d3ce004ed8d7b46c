//! Starting and stopping a whole chain inside a process.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use nym_network::{KnownNetwork, LOCAL_CHAIN_ID, warning_of_live_id};
use tokio::runtime::Runtime;
use tokio::sync::watch;

use crate::app::{App, AppOptions, GenesisAccount};
use crate::app_state::NodeGenesis;
use crate::chain::{Chain, ChainError, Limits, Production, Start, record};
use crate::clock::Nanos;
use crate::config::{Config, DENOMS};
use crate::genesis_doc::GenesisDoc;
use crate::mnemonic::{DerivedAccount, MAX_ACCOUNTS, MnemonicError, derive_accounts};
use crate::rpc::{self, Faucet, RpcStartError};
use crate::store::{Db, StoreError};
use crate::wasm::Wasm;
use crate::wasm::vm::engine::Engine;

/// Why a chain does not start. Each text is one sentence that says what to do.
#[derive(Debug, thiserror::Error)]
pub enum NyxletError {
    /// The chain id is empty or too long.
    #[error("a chain id has 1 to 50 bytes, {0:?} has {n}; choose another one", n = .0.len())]
    ChainId(String),
    /// A fork takes signed transactions, which must not be valid on the chain that it copies.
    #[error("what is signed for a fork with the id {0:?} could be replayed on that chain; choose another --chain-id")]
    IdOfOriginal(String),
    /// No accounts, or too many.
    #[error("{0} accounts cannot be funded; choose 1 to {MAX_ACCOUNTS}")]
    AccountCount(u32),
    /// The words.
    #[error(transparent)]
    Mnemonic(#[from] MnemonicError),
    /// The balances add up to more than the supply can hold.
    #[error(
        "{accounts} accounts with {balance} base units each exceed the largest supply of 128 bits; lower one of the two"
    )]
    Balance {
        /// How many accounts.
        accounts: u32,
        /// What each should get.
        balance: u128,
    },
    /// The state to begin with.
    #[error("the state in {file} cannot be loaded: {reason}")]
    LoadState {
        /// The file.
        file: String,
        /// What is wrong.
        reason: String,
    },
    /// The contracts to begin with.
    #[error("the contracts cannot be fetched: {0}")]
    Fork(String),
    /// The database.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The application.
    #[error(transparent)]
    App(#[from] crate::app::AppError),
    /// The virtual machine for contracts.
    #[error("the contract engine cannot use its folder: {0}; choose another --home or give it write permission")]
    Engine(String),
    /// The chain.
    #[error(transparent)]
    Chain(#[from] ChainError),
    /// The RPC.
    #[error(transparent)]
    Rpc(#[from] RpcStartError),
    /// The system gives no threads.
    #[error("cannot start the threads of the RPC server: {0}; free resources and start again")]
    Runtime(std::io::Error),
}

/// The embedded chain.
pub struct Nyxlet;

impl Nyxlet {
    /// Starts a chain and its RPC on threads of their own; returns when both answer. Needs no async runtime, and may be
    /// called inside of one.
    ///
    /// # Errors
    /// [`NyxletError`].
    pub fn start(mut config: Config) -> Result<Handle, NyxletError> {
        let extra_bytes = config.wasm_limit.extra_bytes;
        // A simulation carries its transaction in hex.
        config.limits.body_bytes = config.limits.body_bytes.saturating_add(2 * extra_bytes);
        let mut loaded = config.load_state.as_deref().map(load_state).transpose()?;
        let mut chain_id = id_of_new_chain(&config, loaded.as_ref());
        if chain_id.is_empty() || chain_id.len() > 50 {
            return Err(NyxletError::ChainId(chain_id));
        }
        if config.accounts == 0 && (loaded.is_none() || config.faucet.is_some()) || config.accounts > MAX_ACCOUNTS {
            return Err(NyxletError::AccountCount(config.accounts));
        }
        if config.balance.checked_mul(u128::from(config.accounts)).is_none() {
            return Err(NyxletError::Balance { accounts: config.accounts, balance: config.balance });
        }
        let accounts = derive_accounts(&config.mnemonic, config.accounts)?;
        // The port first: a busy one is the commonest mistake, and must not leave a half-made home behind.
        let listener = rpc::bind(config.rpc)?;
        let address = listener
            .local_addr()
            .map_err(|error| RpcStartError::Address { address: config.rpc, reason: error.to_string() })?;

        let db = match &config.home {
            Some(home) => Db::open(home)?,
            None => Db::memory(),
        };
        if let Some(fork) = &config.fork {
            match record::load_genesis(&db.snapshot()?)? {
                Some(_) => tracing::warn!("resuming the chain in the home folder: no contract is fetched"),
                None => {
                    let advice = "check --fork-url and the other --fork options, and that the node keeps this height";
                    let forked =
                        fork.genesis(&accounts).map_err(|why| NyxletError::Fork(format!("{why}; {advice}")))?;
                    if forked.chain_id == chain_id {
                        if config.chain_id.is_some() {
                            return Err(NyxletError::IdOfOriginal(chain_id));
                        }
                        chain_id.push_str("-fork");
                    }
                    loaded = Some(forked);
                }
            }
        }
        let app = App::open(db.clone(), app_options(&config)?)?;
        let (chain, production) = Chain::start(Start {
            db,
            app,
            genesis: genesis(&config, chain_id, &accounts, loaded),
            id_is_given: config.chain_id.is_some(),
            home: config.home.clone(),
            mining: config.mining,
            limits: Limits { tx_bytes: Limits::default().tx_bytes + extra_bytes, ..Limits::default() },
        })?;
        if let Some(warning) = warning_of_live_id(&chain.genesis().chain_id) {
            tracing::warn!("{warning}");
        }
        if config.controllers.remote {
            tracing::warn!("whoever reaches {address} can spend from every account and erase blocks");
        }

        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .max_blocking_threads(16)
            .thread_name("rpc")
            .enable_all()
            .build()
            .map_err(NyxletError::Runtime)?;
        let (stop, stopped) = watch::channel(false);
        let faucet = config.faucet.zip(accounts.last()).map(|(amount, payer)| Faucet::new(payer.clone(), amount));
        runtime.spawn(rpc::serve(listener, address, chain.clone(), config.limits, config.controllers, faucet, stopped));
        Ok(Handle { accounts, address, chain: Some(chain), stop, runtime: Some(runtime), production: Some(production) })
    }
}

fn app_options(config: &Config) -> Result<AppOptions, NyxletError> {
    let mut engine = match &config.home {
        Some(home) => Engine::open(&home.join("wasm")),
        None => Engine::in_memory(),
    }
    .map_err(|error| NyxletError::Engine(error.to_string()))?;
    engine.max_wasm = config.wasm_limit.bytes();
    Ok(AppOptions { modules: vec![Box::new(Wasm::with_engine(engine))], ..AppOptions::default() })
}

fn load_state(file: &Path) -> Result<NodeGenesis, NyxletError> {
    let failed = |reason: &dyn std::fmt::Display| NyxletError::LoadState {
        file: file.display().to_string(),
        reason: reason.to_string(),
    };
    let text = nym_files::Kind::ChainState.read_text(file);
    let mut text = text.map_err(|error| failed(&format!("{error}; check the path after --load-state")))?;
    // A state is public and large, so it is not zeroized.
    NodeGenesis::from_json(std::mem::take(&mut *text).as_bytes()).map_err(|error| failed(&error))
}

/// Accounts of a loaded state have the numbers that they have where it comes from, so with the id of a public network
/// what they sign would be valid there. Only whoever asks for such an id gets it.
fn id_of_new_chain(config: &Config, loaded: Option<&NodeGenesis>) -> String {
    if let Some(given) = &config.chain_id {
        return given.clone();
    }
    match loaded {
        Some(loaded) if KnownNetwork::of_chain(&loaded.chain_id).is_none() => loaded.chain_id.clone(),
        _ => LOCAL_CHAIN_ID.to_owned(),
    }
}

fn genesis(config: &Config, chain_id: String, accounts: &[DerivedAccount], loaded: Option<NodeGenesis>) -> GenesisDoc {
    let coins = || DENOMS.iter().map(|denom| ((*denom).to_owned(), config.balance)).collect();
    // The contracts of a chain that was warped must not see time go back.
    let earliest = loaded.as_ref().map(|loaded| loaded.genesis_time.after(Duration::from_nanos(1))).unwrap_or_default();
    GenesisDoc {
        chain_id,
        genesis_time: config.genesis_time.unwrap_or_else(|| Nanos::wall().max(earliest)),
        initial_height: loaded.as_ref().map_or(1, |loaded| loaded.initial_height),
        accounts: accounts
            .iter()
            .map(|account| GenesisAccount { address: account.address.clone(), coins: coins() })
            .collect(),
        validator: None,
        loaded: loaded.map(|genesis| genesis.loaded),
    }
}

/// A running chain. Dropping it stops the chain, after the block that is being produced, and frees port and home.
pub struct Handle {
    accounts: Vec<DerivedAccount>,
    address: SocketAddr,
    chain: Option<Chain>,
    stop: watch::Sender<bool>,
    runtime: Option<Runtime>,
    production: Option<Production>,
}

impl Handle {
    /// Where the RPC listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The RPC's URL: `http://127.0.0.1:26657`.
    pub fn rpc_url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The websocket's URL: `ws://127.0.0.1:26657/websocket`.
    pub fn websocket_url(&self) -> String {
        format!("ws://{}/websocket", self.address)
    }

    /// The accounts of the mnemonic. A new chain has funded them, and the first has account number 0.
    pub fn accounts(&self) -> &[DerivedAccount] {
        &self.accounts
    }

    /// The chain itself, without going through the RPC.
    pub fn chain(&self) -> &Chain {
        self.chain.as_ref().expect("the chain is there until the handle is dropped")
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // The server may be gone already.
        let _ = self.stop.send(true);
        self.production = None;
        self.chain = None;
        if let Some(runtime) = self.runtime.take() {
            // A runtime may not be shut down on a thread of another one, where a handle of a test lives: use a fresh
            // thread. Waiting for it means that the database is closed when the drop returns.
            let shut_down = std::thread::spawn(move || runtime.shutdown_timeout(Duration::from_secs(5)));
            let _ = shut_down.join();
        }
    }
}
