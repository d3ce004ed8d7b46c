//! Contracts of a running chain as the beginning of this one: code, storage, history and balance, all of one height.
//! The node is believed: only the code is checked, against its checksum.

mod node;

use std::collections::BTreeSet;
use std::time::Duration;

use cosmos_sdk_proto::cosmos::bank::v1beta1::QueryAllBalancesResponse;
use url::Url;

use self::node::Node;
use crate::address;
use crate::app_state::{
    AppState, AuthState, BankState, LoadedAccount, LoadedBalance, LoadedCode, LoadedContract, NodeGenesis, WasmState,
};
use crate::mnemonic::DerivedAccount;
use crate::modules::{auth, bank};
use crate::wasm::keys;
use crate::wasm::service::proto::{AccessConfig, AccessType, CodeInfo, Params};
use crate::wasm::service::proto_query::{
    QueryAllContractStateResponse, QueryCodeRequest, QueryCodeResponse, QueryContractHistoryResponse,
    QueryContractInfoRequest, QueryContractInfoResponse, QueryPinnedCodesResponse,
};

/// How long everything together may take.
const PATIENCE: Duration = Duration::from_secs(3_600);
/// New contracts are numbered from far above the other chain's, whose numbers are in the addresses taken over.
const FIRST_INSTANCE: u64 = 1 << 40;

/// Which contracts, and from where.
#[derive(Debug, Clone)]
pub struct Fork {
    /// The JSON-RPC of a node of any wasmd chain.
    pub url: Url,
    /// Addresses as they are there. Here they have the same bytes, behind the prefix `n`.
    pub contracts: BTreeSet<String>,
    /// The block after which the state is read; `None` is the latest.
    pub height: Option<u64>,
}

impl Fork {
    /// The beginning of a chain on which `funded` have the first account numbers, or what is wrong.
    pub(crate) fn fetch(&self, funded: &[DerivedAccount]) -> Result<NodeGenesis, String> {
        let work = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let in_time = async { tokio::time::timeout(PATIENCE, self.genesis(funded)).await };
            let fetched = runtime.map_err(|error| error.to_string())?.block_on(in_time);
            fetched.map_err(|_| "it takes more than an hour; choose a nearer node")?
        };
        // The caller may be inside of another runtime.
        std::thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    async fn genesis(&self, funded: &[DerivedAccount]) -> Result<NodeGenesis, String> {
        let mut node = Node::at(self.url.clone(), self.height).await?;
        let time = node.block_time().await?;
        let (mut contracts, mut balances) = (Vec::new(), Vec::new());
        for address in &self.contracts {
            contracts.push(contract(&mut node, address).await?);
            balances.push(balance(&mut node, address).await?);
        }
        let codes = codes(&mut node, contracts.iter().map(|contract| contract.info.code_id).collect()).await?;
        let next_code = codes.last().map_or(1, |code| code.id.saturating_add(1));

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
        let loaded = state.into_loaded().map_err(|error| format!("a contract's history is not valid JSON: {error}"))?;
        let chain_id = nym_network::LOCAL_CHAIN_ID.into();
        Ok(NodeGenesis { chain_id, genesis_time: time, initial_height: node.height + 1, loaded })
    }
}

async fn contract(node: &mut Node, there: &str) -> Result<LoadedContract, String> {
    let address = local(there)?;
    tracing::info!(height = node.height, "reading {there}");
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
    let models = |page: QueryAllContractStateResponse| (page.models, page.pagination);
    let state = node.list("/cosmwasm.wasm.v1.Query/AllContractState", there, models).await?;
    let state = state.into_iter().map(|model| (model.key, model.value)).collect();
    Ok(LoadedContract { address, info, state, history })
}

async fn balance(node: &mut Node, there: &str) -> Result<LoadedBalance, String> {
    let balances = |page: QueryAllBalancesResponse| (page.balances, page.pagination);
    let coins = node.list("/cosmos.bank.v1beta1.Query/AllBalances", there, balances).await?;
    // Anybody can send a contract any amount of a token of their own.
    let coins = coins.into_iter().filter_map(|coin| {
        let amount = coin.amount.parse().inspect_err(|_| tracing::warn!("{:?} exceeds 128 bits: left out", coin.denom));
        Some((coin.denom, amount.ok()?))
    });
    Ok(LoadedBalance { address: local(there)?, coins: coins.collect() })
}

async fn codes(node: &mut Node, ids: BTreeSet<u64>) -> Result<Vec<LoadedCode>, String> {
    // Calls of a pinned code cost less gas.
    let code_ids = |page: QueryPinnedCodesResponse| (page.code_ids, page.pagination);
    let pinned = node.list("/cosmwasm.wasm.v1.Query/PinnedCodes", "", code_ids).await?;
    let mut codes = Vec::new();
    for id in ids {
        let code: QueryCodeResponse =
            node.ask("/cosmwasm.wasm.v1.Query/Code", &QueryCodeRequest { code_id: id }).await?;
        let info = code.code_info.ok_or_else(|| format!("the node lacks code {id}; choose another --fork-url"))?;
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
    bytes
        .map(|bytes| address::encode(&bytes))
        .ok_or_else(|| format!("{there:?} is not a valid address; check --fork-contract"))
}
