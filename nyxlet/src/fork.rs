//! Contracts of a running chain as the beginning of this one: code, storage, history and balance, all of one height.
//! The node is believed: only the code is checked, against its checksum.

mod node;
mod sandbox;

use std::collections::BTreeSet;
use std::sync::mpsc::{self, Sender};
use std::time::Duration;

use cosmos_sdk_proto::cosmos::bank::v1beta1::QueryAllBalancesResponse;
use futures::{StreamExt as _, TryStreamExt as _};
use url::Url;

use self::node::Node;
pub use self::sandbox::Sandbox;
use crate::address;
use crate::app_state::{
    AppState, AuthState, BankState, LoadedAccount, LoadedBalance, LoadedCode, LoadedContract, NodeGenesis, WasmState,
};
use crate::clock::Nanos;
use crate::mnemonic::DerivedAccount;
use crate::modules::{auth, bank};
use crate::nyxlet::NyxletError;
use crate::wasm::keys;
use crate::wasm::service::proto::{AccessConfig, AccessType, CodeInfo, Params};
use crate::wasm::service::proto_query::{
    QueryAllContractStateResponse, QueryCodeRequest, QueryCodeResponse, QueryContractHistoryResponse,
    QueryContractInfoRequest, QueryContractInfoResponse, QueryPinnedCodesResponse,
};
use crate::wasm::vm::engine::Engine;

/// How long everything together may take.
const PATIENCE: Duration = Duration::from_secs(3_600);
/// New contracts are numbered from far above the other chain's, whose numbers are in the addresses taken over.
const FIRST_INSTANCE: u64 = 1 << 40;
/// Contracts whose storage is read at a time. Each has one request under way, so a public node delays us and refuses nothing.
const CONTRACTS_AT_ONCE: usize = 4;
/// Between two reports of progress.
const REPORT_EVERY: Duration = Duration::from_secs(3);

/// Which contracts, and from where.
#[derive(Debug, Clone)]
pub struct Fork {
    /// The JSON-RPC of a node of any wasmd chain.
    pub url: Url,
    /// Addresses as they are there. Here they have the same bytes, behind the prefix `n`.
    pub contracts: BTreeSet<String>,
    /// Codes to fetch beside those of the contracts, such as that of a proposed migration.
    pub codes: BTreeSet<u64>,
    /// The block after which the state is read; `None` is the latest.
    pub height: Option<u64>,
}

/// What a node has given.
pub(crate) struct Fetched {
    pub(crate) chain_id: String,
    pub(crate) height: u64,
    pub(crate) time: Nanos,
    pub(crate) state: AppState,
}

impl Fork {
    /// The contracts under the chain's own ID, where no transaction is taken. Progress is logged.
    ///
    /// # Errors
    /// [`NyxletError::Fork`], or [`NyxletError::Engine`].
    pub fn sandbox(&self) -> Result<Sandbox, NyxletError> {
        let engine = Engine::in_memory().map_err(|error| NyxletError::Engine(error.to_string()))?;
        let (compile, codes) = mpsc::channel::<Vec<u8>>();
        let fetched = std::thread::scope(|scope| {
            // Compiled while the storage is read. Bad code is refused when the state is loaded.
            scope.spawn(|| codes.into_iter().for_each(|wasm| drop(engine.store_code(&wasm, u64::MAX, true))));
            self.fetch(&[], Some(compile)).inspect(|_| tracing::info!("compiling the code"))
        });
        let fetched = fetched.map_err(NyxletError::Fork)?;
        Sandbox::new(engine, fetched).map_err(|error| NyxletError::Fork(error.to_string()))
    }

    /// The beginning of a chain on which `funded` have the first account numbers, or what is wrong. It has the other chain's ID.
    pub(crate) fn genesis(&self, funded: &[DerivedAccount]) -> Result<NodeGenesis, String> {
        let Fetched { chain_id, height, time, state } = self.fetch(funded, None)?;
        let loaded = state.into_loaded().map_err(|error| format!("a contract's history is not valid JSON: {error}"))?;
        Ok(NodeGenesis { chain_id, genesis_time: time, initial_height: height + 1, loaded })
    }

    fn fetch(&self, funded: &[DerivedAccount], compile: Option<Sender<Vec<u8>>>) -> Result<Fetched, String> {
        let work = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let in_time = async { tokio::time::timeout(PATIENCE, self.read(funded, compile)).await };
            let fetched = runtime.map_err(|error| error.to_string())?.block_on(in_time);
            fetched.map_err(|_| "it takes more than an hour; choose a nearer node")?
        };
        // The caller may be inside of another runtime.
        std::thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    async fn read(&self, funded: &[DerivedAccount], compile: Option<Sender<Vec<u8>>>) -> Result<Fetched, String> {
        let node = Node::at(self.url.clone(), self.height).await?;
        let (chain_id, time) = node.header().await?;
        tracing::info!("reading {} contracts at height {}", self.contracts.len(), node.height);
        let (mut contracts, mut balances) = (Vec::new(), Vec::new());
        for address in &self.contracts {
            contracts.push(contract(&node, address).await?);
            balances.push(balance(&node, address).await?);
        }
        let in_use = contracts.iter().map(|contract| contract.info.code_id);
        let codes = codes(&node, in_use.chain(self.codes.iter().copied()).collect()).await?;
        if let Some(compile) = compile {
            codes.iter().for_each(|code| drop(compile.send(code.wasm.clone())));
        }
        let next_code = codes.last().map_or(1, |code| code.id.saturating_add(1));
        tokio::select! {
            read = storage(&node, &self.contracts, &mut contracts) => read?,
            () = report_progress(&node) => {}
        }
        tracing::info!("read {}", node.progress());

        let owners = funded.iter().map(|one| &one.address).chain(contracts.iter().map(|one| &one.address)).cloned();
        let account =
            |(address, number)| LoadedAccount { address, number, sequence: 0, public_key: None, module: None };
        let metadata = bank::default_metadata();
        let state = AppState {
            auth: AuthState { params: auth::default_params(), accounts: owners.zip(0..).map(account).collect() },
            bank: BankState { default_send_enabled: true, balances, metadata, ..BankState::default() },
            wasm: Some(WasmState {
                params: Params {
                    code_upload_access: AccessConfig::everybody(),
                    instantiate_default_permission: AccessType::Everybody.into(),
                },
                codes,
                contracts,
                sequences: vec![(keys::last_code_id(), next_code), (keys::last_contract_id(), FIRST_INSTANCE)],
            }),
            bonds: Vec::new(),
        };
        Ok(Fetched { chain_id, height: node.height, time, state })
    }
}

/// Never ends.
async fn report_progress(node: &Node) {
    loop {
        tokio::time::sleep(REPORT_EVERY).await;
        tracing::info!("{} so far", node.progress());
    }
}

/// Without its storage.
async fn contract(node: &Node, there: &str) -> Result<LoadedContract, String> {
    let address = local(there)?;
    if address != there {
        tracing::warn!("{there} is {address} here; addresses in its storage keep their prefix and match no sender");
    }
    let request = QueryContractInfoRequest { address: there.into() };
    let answer: QueryContractInfoResponse = node.ask("/cosmwasm.wasm.v1.Query/ContractInfo", &request).await?;
    let mut info = answer.contract_info;
    info.creator = local(&info.creator)?;
    if !info.admin.is_empty() {
        info.admin = local(&info.admin)?;
    }
    let entries = |page: QueryContractHistoryResponse| (page.entries, page.pagination);
    let mut history = node.list("/cosmwasm.wasm.v1.Query/ContractHistory", there, entries).await?;
    // A contract that came with a genesis was sent nothing.
    history.iter_mut().filter(|entry| entry.msg.is_empty()).for_each(|entry| entry.msg = b"null".to_vec());
    Ok(LoadedContract { address, info, state: Vec::new(), history })
}

async fn storage(node: &Node, there: &BTreeSet<String>, contracts: &mut [LoadedContract]) -> Result<(), String> {
    let reads = there.iter().zip(contracts).map(|(there, contract)| async move {
        let models = |page: QueryAllContractStateResponse| (page.models, page.pagination);
        let state = node.list("/cosmwasm.wasm.v1.Query/AllContractState", there, models).await?;
        contract.state = state.into_iter().map(|model| (model.key, model.value)).collect();
        Ok::<(), String>(())
    });
    futures::stream::iter(reads).buffer_unordered(CONTRACTS_AT_ONCE).try_collect().await
}

async fn balance(node: &Node, there: &str) -> Result<LoadedBalance, String> {
    let balances = |page: QueryAllBalancesResponse| (page.balances, page.pagination);
    let coins = node.list("/cosmos.bank.v1beta1.Query/AllBalances", there, balances).await?;
    // Anybody can send a contract any amount of a token of their own.
    let coins = coins.into_iter().filter_map(|coin| {
        let amount = coin.amount.parse().inspect_err(|_| tracing::warn!("{:?} exceeds 128 bits: left out", coin.denom));
        Some((coin.denom, amount.ok()?))
    });
    Ok(LoadedBalance { address: local(there)?, coins: coins.collect() })
}

async fn codes(node: &Node, ids: BTreeSet<u64>) -> Result<Vec<LoadedCode>, String> {
    // Calls of a pinned code cost less gas.
    let code_ids = |page: QueryPinnedCodesResponse| (page.code_ids, page.pagination);
    let pinned = node.list("/cosmwasm.wasm.v1.Query/PinnedCodes", "", code_ids).await?;
    let mut codes = Vec::new();
    for id in ids {
        let code: QueryCodeResponse =
            node.ask("/cosmwasm.wasm.v1.Query/Code", &QueryCodeRequest { code_id: id }).await?;
        let info = code.code_info.ok_or_else(|| format!("the node lacks code {id}"))?;
        let mut instantiate_config = info.instantiate_permission;
        for allowed in &mut instantiate_config.addresses {
            *allowed = local(allowed)?;
        }
        let info = CodeInfo { code_hash: info.data_hash, creator: local(&info.creator)?, instantiate_config };
        codes.push(LoadedCode { id, info, wasm: code.data, pinned: pinned.contains(&id) });
    }
    Ok(codes)
}

/// An address of any chain, with this chain's prefix.
fn local(there: &str) -> Result<String, String> {
    let bytes =
        address::bech32::decode(there).ok().map(|(_, bytes)| bytes).filter(|bytes| address::check(bytes).is_ok());
    bytes.map(|bytes| address::encode(&bytes)).ok_or_else(|| format!("{there:?} is not a valid address"))
}
