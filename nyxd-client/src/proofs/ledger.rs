//! Queries of the quorum's contracts with proofs. A chain proves storage, not answers, so the contract's query code runs here on
//! proved storage.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use cosmwasm_std::testing::MockApi;
use cosmwasm_std::{
    Addr, Binary, BlockInfo, Coin, ContractInfo, Deps, Empty, Env, Order, Querier, QuerierResult, QuerierWrapper,
    QueryRequest, Record, Storage, SystemResult, Timestamp, WasmQuery, from_json,
};
use nym_network::Network;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::{LightClient, ProofError, ProvedState};
use crate::{AccountId, Block, ClientError, Execution, Ledger, QueryClient, QuorumContracts, Terms, Transaction};

/// How long a verified header serves as the latest.
const STATE_VALIDITY: Duration = Duration::from_secs(1);
/// How long a proved answer needs no new proof while the node repeats it.
const ANSWER_VALIDITY: Duration = Duration::from_secs(600);
const MOST_ANSWERS: usize = 4096;
/// For the header that commits to the state which the node has answered from.
const NEXT_BLOCK_PATIENCE: Duration = Duration::from_secs(20);

type Hash = [u8; 32];
type QueryCode = fn(Deps<'_>, Env, &[u8]) -> Result<Binary, String>;

/// A ledger on which the answers of the ecash, DKG, group and multisig contracts are proved. All else goes to the inner ledger.
#[derive(Debug)]
pub struct Proven {
    inner: Arc<dyn Ledger>,
    node: QueryClient,
    light: LightClient,
    contracts: Arc<Contracts>,
    state: Mutex<Option<(Instant, Arc<ProvedState>)>>,
    /// By the hash of a query: that of its last proved answer, and when it was proved.
    answers: Mutex<HashMap<Hash, (Hash, Instant)>>,
}

#[derive(Debug)]
struct Contracts {
    /// By address: the query code, and its version. The second version has the same storage and answers, so its proofs bind too.
    code: HashMap<String, (QueryCode, [&'static str; 2])>,
    prefix: &'static str,
}

impl Proven {
    /// Reads through `node`, and sends through `inner`.
    ///
    /// # Errors
    /// As [`QuorumContracts::of`].
    pub fn new(
        inner: Arc<dyn Ledger>,
        node: QueryClient,
        mut light: LightClient,
        network: &Network,
    ) -> Result<Self, ClientError> {
        let QuorumContracts { ecash, dkg, group, multisig } = QuorumContracts::of(network, node.clone())?;
        let code: [(&AccountId, QueryCode); 4] = [
            (ecash.address(), |deps, env, query| run(nym_ecash_contract::contract::query, deps, env, query)),
            (dkg.address(), |deps, env, query| run(nym_dkg_contract::contract::query, deps, env, query)),
            (group.address(), |deps, env, query| run(nym_group_contract::contract::query, deps, env, query)),
            (multisig.address(), |deps, env, query| run(nym_multisig_contract::contract::query, deps, env, query)),
        ];
        // When a contract's storage or answers change, its own version stands twice.
        let versions = [
            [nym_ecash_contract::constants::CONTRACT_VERSION, "0.1.5"],
            [nym_dkg_contract::constants::CONTRACT_VERSION, "0.1.3"],
            [nym_group_contract::constants::CONTRACT_VERSION, "2.0.0+nym.0.1.2"],
            [nym_multisig_contract::constants::CONTRACT_VERSION, "2.0.0+nym.0.2.3"],
        ];
        let code = code
            .into_iter()
            .zip(versions)
            .map(|((address, code), version)| (address.to_string(), (code, version)))
            .collect();
        light.witnesses = node.single_clients();
        // The library's address checks want a static prefix.
        let contracts = Arc::new(Contracts { code, prefix: node.prefix().to_owned().leak() });
        Ok(Self { inner, node, light, contracts, state: Mutex::default(), answers: Mutex::default() })
    }

    async fn state(&self) -> Result<Arc<ProvedState>, ProofError> {
        let known = lock(&self.state).clone();
        if let Some((_, state)) = known.clone().filter(|(at, _)| at.elapsed() < STATE_VALIDITY) {
            return Ok(state);
        }
        let latest = self.light.latest_state(&self.node).await?;
        let same = known.map(|(_, state)| state).filter(|state| state.block() == latest.block());
        let state = same.unwrap_or_else(|| Arc::new(latest));
        *lock(&self.state) = Some((Instant::now(), state.clone()));
        Ok(state)
    }

    /// Repeats a read at the next endpoint for as long as proofs fail.
    async fn with_failover<T, Read>(&self, read: impl Fn() -> Read) -> Result<T, ClientError>
    where
        Read: Future<Output = Result<T, ProofError>>,
    {
        let (rpc, mut endpoints) = (self.node.rpc(), self.node.rpc().node_count());
        loop {
            endpoints -= 1;
            match read().await {
                Err(error @ (ProofError::Invalid(_) | ProofError::OtherChain { .. } | ProofError::Unavailable(_)))
                    if endpoints > 0 =>
                {
                    rpc.pass_over(rpc.url(), error);
                }
                result => return result.map_err(|error| error.at(&self.node)),
            }
        }
    }

    /// The node's answer only says whether anything has changed, and which block to wait for.
    async fn prove(&self, contract: &AccountId, query: Vec<u8>) -> Result<Vec<u8>, ProofError> {
        let ((claimed, height), is_confirmed) = match self.node.query_and_height(contract, query.clone()).await {
            // One endpoint's answer can be proved, but not its refusal.
            Err(error @ ClientError::Rpc { .. }) if self.node.rpc().confirms() => {
                (self.node.unconfirmed().query_and_height(contract, query.clone()).await.map_err(|_| error)?, false)
            }
            answer => (answer?, self.node.rpc().needs_two()),
        };
        let hash = |bytes: &[u8]| -> Hash { Sha256::digest(bytes).into() };
        let name = hash(&[contract.as_ref().as_bytes(), &query].concat());
        let is_known = |(answer, at): &(Hash, Instant)| *answer == hash(&claimed) && at.elapsed() < ANSWER_VALIDITY;
        if lock(&self.answers).get(&name).is_some_and(is_known) {
            return Ok(claimed);
        }
        let (end, mut state) = (Instant::now() + NEXT_BLOCK_PATIENCE, self.state().await?);
        let mut proved = self.evaluate(&state, contract, &query).await?;
        let differs = |proved: &Result<Vec<u8>, String>| proved.as_ref() != Ok(&claimed);
        // Between a signer's upgrade and the migration, this release's code may misread the storage, or answer in other JSON.
        let mismatch = if differs(&proved) { self.version_mismatch(&state, contract).await? } else { None };
        let is_compatible =
            |proved: &Result<Vec<u8>, String>| proved.as_ref().is_ok_and(|own| has_same_values(own, &claimed));
        if mismatch.is_some() && is_confirmed {
            return Ok(claimed);
        }
        if differs(&proved) && !(mismatch.is_some() && is_compatible(&proved)) && state.block().height <= height {
            while state.block().height <= height {
                if Instant::now() > end {
                    return Err(ProofError::Invalid(format!("no signed header follows its block {height}")));
                }
                tokio::time::sleep(STATE_VALIDITY / 4).await;
                state = self.state().await?;
            }
            proved = self.evaluate(&state, contract, &query).await?;
        }
        if let Some(mismatch) = mismatch.filter(|_| !is_compatible(&proved)) {
            return Err(mismatch);
        }
        let proved =
            proved.map_err(|reason| ProofError::Invalid(format!("on the proved state the query fails: {reason}")))?;
        let mut answers = lock(&self.answers);
        if answers.len() >= MOST_ANSWERS {
            answers.clear();
        }
        answers.insert(name, (hash(&proved), Instant::now()));
        Ok(proved)
    }

    /// The error to give if the proved version of a contract may store or answer otherwise than the code here.
    async fn version_mismatch(
        &self,
        state: &ProvedState,
        contract: &AccountId,
    ) -> Result<Option<ProofError>, ProofError> {
        let Some(&(_, [own, alike])) = self.contracts.code.get(contract.as_ref()) else { return Ok(None) };
        let info: Value = serde_json::from_slice(&state.stored(contract, b"contract_info").await?).unwrap_or_default();
        let found = info["version"].as_str().unwrap_or("unknown").to_owned();
        Ok((found != own && found != alike).then(|| ProofError::OtherVersion {
            contract: contract.to_string(),
            found,
            own,
        }))
    }

    /// The inner error is the contract's refusal.
    async fn evaluate(
        &self,
        state: &Arc<ProvedState>,
        contract: &AccountId,
        query: &[u8],
    ) -> Result<Result<Vec<u8>, String>, ProofError> {
        let (state, contracts, runtime) = (state.clone(), self.contracts.clone(), Handle::current());
        let (contract, query) = (contract.to_string(), query.to_vec());
        let evaluation = tokio::task::spawn_blocking(move || {
            let chain = Chain { state, contracts, runtime, failure: RefCell::default() };
            let answer = chain.query(&contract, &query);
            chain.failure.into_inner().map_or(Ok(answer.map(Vec::from)), Err)
        });
        evaluation.await.map_err(|error| ProofError::Invalid(error.to_string()))?
    }
}

#[async_trait]
impl Ledger for Proven {
    fn sender(&self) -> Option<&AccountId> {
        self.inner.sender()
    }

    fn prefix(&self) -> &str {
        self.inner.prefix()
    }

    fn mix_denom(&self) -> &str {
        self.inner.mix_denom()
    }

    /// The past is not proved.
    fn pinned(&self, height: u64) -> Option<Arc<dyn Ledger>> {
        self.inner.pinned(height)
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        Ok(self.with_failover(|| self.state()).await?.chain_id().to_owned())
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        Ok(self.with_failover(|| self.state()).await?.block())
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.inner.balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        if !self.contracts.code.contains_key(contract.as_ref()) {
            return self.inner.query(contract, question).await;
        }
        self.with_failover(|| self.prove(contract, question.clone())).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        if !self.contracts.code.contains_key(contract.as_ref()) {
            return self.inner.stored(contract, key).await;
        }
        self.with_failover(|| async { self.state().await?.stored(contract, key).await }).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        self.inner.execute(messages, memo, terms).await
    }
}

/// The chain as contract code sees it, on a thread that may block.
struct Chain {
    state: Arc<ProvedState>,
    contracts: Arc<Contracts>,
    runtime: Handle,
    /// Storage cannot report errors: after the first one it looks empty, and the answer is discarded.
    failure: RefCell<Option<ProofError>>,
}

struct ContractStorage<'a> {
    chain: &'a Chain,
    contract: AccountId,
}

impl Chain {
    fn query(&self, contract: &str, query: &[u8]) -> Result<Binary, String> {
        let (code, _) = self.contracts.code.get(contract).ok_or("it is not a contract of the quorum")?;
        let (Block { height, time }, chain_id) = (self.state.block(), self.state.chain_id().to_owned());
        let block = BlockInfo { height, time: Timestamp::from_seconds(time), chain_id };
        let env = Env { block, transaction: None, contract: ContractInfo { address: Addr::unchecked(contract) } };
        let (storage, api) = (self.storage(contract)?, MockApi::default().with_prefix(self.contracts.prefix));
        code(Deps { storage: &storage, api: &api, querier: QuerierWrapper::new(self) }, env, query)
    }

    fn storage(&self, contract: &str) -> Result<ContractStorage<'_>, String> {
        Ok(ContractStorage { chain: self, contract: contract.parse().map_err(|_| "it is no address")? })
    }

    fn wait<T>(&self, read: impl Future<Output = Result<T, ProofError>>) -> Option<T> {
        if self.failure.borrow().is_some() {
            return None;
        }
        self.runtime.block_on(read).map_err(|error| self.failure.replace(Some(error))).ok()
    }
}

impl Querier for Chain {
    fn raw_query(&self, request: &[u8]) -> QuerierResult {
        let answer = match from_json::<QueryRequest<Empty>>(request) {
            Ok(QueryRequest::Wasm(WasmQuery::Smart { contract_addr, msg })) => self.query(&contract_addr, &msg),
            Ok(QueryRequest::Wasm(WasmQuery::Raw { contract_addr, key })) => {
                self.storage(&contract_addr).map(|storage| storage.get(&key).unwrap_or_default().into())
            }
            _ => Err("only queries of contracts can be proved".to_owned()),
        };
        SystemResult::Ok(answer.into())
    }
}

impl Storage for ContractStorage<'_> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.chain.wait(self.chain.state.stored(&self.contract, key)).filter(|value| !value.is_empty())
    }

    fn range<'a>(
        &'a self,
        start: Option<&[u8]>,
        end: Option<&[u8]>,
        order: Order,
    ) -> Box<dyn Iterator<Item = Record> + 'a> {
        let (mut start, mut end) = (start.unwrap_or_default().to_vec(), end.map(<[u8]>::to_vec));
        Box::new(std::iter::from_fn(move || {
            let (key, value) =
                self.chain.wait(self.chain.state.first_in(&self.contract, (&start, end.as_deref()), order))??;
            match order {
                Order::Ascending => start = [key.as_slice(), &[0]].concat(),
                Order::Descending => end = Some(key.clone()),
            }
            Some((key, value))
        }))
    }

    // Queries get a shared reference, so they cannot write.
    fn set(&mut self, _: &[u8], _: &[u8]) {}

    fn remove(&mut self, _: &[u8]) {}
}

fn run<Query: DeserializeOwned, Error: ToString>(
    code: fn(Deps<'_>, Env, Query) -> Result<Binary, Error>,
    deps: Deps<'_>,
    env: Env,
    query: &[u8],
) -> Result<Binary, String> {
    code(deps, env, serde_json::from_slice(query).map_err(|error| error.to_string())?)
        .map_err(|error| error.to_string())
}

/// Whether two answers differ only by fields that one of them lacks.
fn has_same_values(one: &[u8], other: &[u8]) -> bool {
    fn compare(one: &Value, other: &Value) -> bool {
        match (one, other) {
            (Value::Object(one), Value::Object(other)) => {
                let (few, many) = if one.len() < other.len() { (one, other) } else { (other, one) };
                few.iter().all(|(key, value)| many.get(key).is_some_and(|other| compare(value, other)))
            }
            (Value::Array(one), Value::Array(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(one, other)| compare(one, other))
            }
            _ => one == other,
        }
    }
    matches!([one, other].map(serde_json::from_slice), [Ok(one), Ok(other)] if compare(&one, &other))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no holder of this lock panics")
}
