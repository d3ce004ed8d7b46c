//! A fork that only its own process drives.

use std::sync::Arc;

use bytes::Bytes;
use cosmos_sdk_proto::Any;
use prost::Message;

use super::Fetched;
use crate::address;
use crate::app::{BlockInfo, Context, ExecMode, Genesis, Module, Router, TxContracts};
use crate::app_state::{AppState, LoadedBalance};
use crate::error::{ExecError, ExecResult};
use crate::gas::GasMeter;
use crate::modules::auth::Auth;
use crate::modules::bank::{self, Bank, Coin};
use crate::store::{Db, Layers, Order, StoreKey, prefix_end};
use crate::wasm::keeper::plain;
use crate::wasm::service::proto::{CodeInfo, ContractInfo};
use crate::wasm::service::proto_query::{QueryContractStateRequest, QueryContractStateResponse};
use crate::wasm::vm::engine::Engine;
use crate::wasm::{Wasm, keys};

const IN_MEMORY: &str = "state in memory can be read";

/// Contracts and the bank, without blocks, fees, signatures or a port. It has the ID of the chain that it copies, because nothing
/// that it takes is valid there. Any account can send, and only the copied contracts begin with coins.
pub struct Sandbox {
    router: Arc<Router>,
    layers: Layers,
    block: Arc<BlockInfo>,
    gas_used: u64,
}

impl Sandbox {
    pub(super) fn new(engine: Engine, fetched: Fetched) -> ExecResult<Self> {
        let Fetched { chain_id, height, time, state } = fetched;
        let time_nanos = time.0.unsigned_abs();
        let modules: Vec<Box<dyn Module>> = vec![Box::new(Auth), Box::new(Bank), Box::new(Wasm::with_engine(engine))];
        let sandbox = Self {
            router: Arc::new(Router::new(modules)),
            layers: Layers::new(Db::memory().snapshot()?),
            block: Arc::new(BlockInfo { chain_id: chain_id.clone(), height, time_nanos, proposer: Vec::new() }),
            gas_used: 0,
        };
        let state = Some(Arc::new(state));
        let genesis = Genesis { chain_id, time_nanos, initial_height: height + 1, accounts: Vec::new(), state };
        let ctx = sandbox.context(ExecMode::Deliver);
        sandbox.router.modules().try_for_each(|module| module.init_genesis(&ctx, &genesis))?;
        Ok(sandbox)
    }

    /// A copy that goes its own way. It is cheap, and has used no gas.
    #[must_use]
    pub fn branch(&self) -> Self {
        Self { router: self.router.clone(), layers: self.layers.fork(), block: self.block.clone(), gas_used: 0 }
    }

    /// The block in which messages are executed.
    pub fn block(&self) -> &BlockInfo {
        &self.block
    }

    /// The gas of all its executions, failed ones included.
    pub fn gas_used(&self) -> u64 {
        self.gas_used
    }

    /// Moves on to a later block.
    pub fn advance(&mut self, blocks: u64, seconds: u64) {
        let block = Arc::make_mut(&mut self.block);
        block.height = block.height.saturating_add(blocks);
        block.time_nanos = block.time_nanos.saturating_add(seconds.saturating_mul(1_000_000_000));
    }

    /// Executes all of the messages or none, as one transaction would.
    ///
    /// # Errors
    /// Why one has failed.
    pub fn execute(&mut self, messages: &[Any], gas_limit: u64) -> ExecResult<()> {
        let ctx = Context {
            gas: GasMeter::new(gas_limit),
            tx_counter: Some(0),
            tx_hash: Some(rand::random()),
            tx_contracts: Some(TxContracts::default()),
            ..self.context(ExecMode::Deliver)
        };
        let result =
            ctx.atomically(|ctx| messages.iter().try_for_each(|msg| ctx.router.handle_msg(ctx, msg).map(drop)));
        self.gas_used = self.gas_used.saturating_add(ctx.gas.consumed_to_limit());
        result
    }

    /// Asks a contract, with a node's usual limit of gas. Question and answer are JSON.
    ///
    /// # Errors
    /// Why it does not answer.
    pub fn query(&self, contract: &str, question: Vec<u8>) -> ExecResult<Vec<u8>> {
        const PATH: &str = "/cosmwasm.wasm.v1.Query/SmartContractState";
        let request = QueryContractStateRequest { address: contract.to_owned(), query_data: question };
        let ctx = Context { layers: self.layers.fork(), ..self.context(ExecMode::Query) };
        let answer = self.router.query(&ctx, PATH, &request.encode_to_vec()).expect("the wasm module is there")?;
        let answer = QueryContractStateResponse::decode(answer.as_slice());
        Ok(answer.map_err(|error| ExecError::Panic(error.to_string()))?.data)
    }

    /// Makes `coin` what an account holds of its denom.
    ///
    /// # Errors
    /// The address is none that can hold it.
    pub fn set_balance(&mut self, account: &str, coin: &Coin) -> ExecResult<()> {
        bank::overwrite_balance(&self.context(ExecMode::Deliver), &address::decode(account).map_err(plain)?, coin)
    }

    /// What everybody holds.
    pub fn balances(&self) -> Vec<LoadedBalance> {
        let mut state = AppState::default();
        Bank.export(&self.context(ExecMode::Query), &mut state).expect(IN_MEMORY);
        state.bank.balances
    }

    /// What the chain stores of a contract, and the checksum of its code.
    pub fn contract(&self, contract: &[u8]) -> Option<(ContractInfo, Vec<u8>)> {
        let info = ContractInfo::decode(self.get(&keys::contract(contract))?).ok()?;
        let code = CodeInfo::decode(self.get(&keys::code(info.code_id))?).ok()?;
        Some((info, code.code_hash))
    }

    /// The value of a key in a contract's storage.
    pub fn stored(&self, contract: &[u8], key: &[u8]) -> Option<Bytes> {
        self.get(&[&keys::contract_store(contract), key].concat())
    }

    /// A contract's entries from `start` (inclusive) to `end` (exclusive).
    pub fn range(
        &self,
        contract: &[u8],
        start: Option<&[u8]>,
        end: Option<&[u8]>,
        order: Order,
    ) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> + use<> {
        let prefix = keys::contract_store(contract);
        let start = [&prefix, start.unwrap_or_default()].concat();
        let end = end.map_or_else(|| prefix_end(&prefix), |end| Some([&prefix, end].concat()));
        let entries = self.layers.range(StoreKey::Wasm, Some(&start), end.as_deref(), order).expect(IN_MEMORY);
        entries
            .map(|entry| entry.expect(IN_MEMORY))
            .map(move |(key, value)| (key[prefix.len()..].to_vec(), value.to_vec()))
    }

    /// The keys that a contract has set or removed since [`Self::branch`] made this copy.
    pub fn written(&self, contract: &[u8]) -> Vec<Vec<u8>> {
        let prefix = keys::contract_store(contract);
        self.layers.written(StoreKey::Wasm, &prefix).iter().map(|key| key[prefix.len()..].to_vec()).collect()
    }

    fn get(&self, key: &[u8]) -> Option<Bytes> {
        self.layers.get(StoreKey::Wasm, key).expect(IN_MEMORY)
    }

    fn context(&self, mode: ExecMode) -> Context {
        Context::new(self.block.clone(), mode, self.layers.clone(), self.router.clone())
    }
}
