//! A chain as an engine of scenarios: many of them can share it, each with accounts of its own. One rich account pays all
//! fees, signing beside the sender: what others hold is touched by messages only.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use cosmrs::Any;
use cosmrs::proto::cosmos::auth::v1beta1::{BaseAccount, QueryAccountRequest, QueryAccountResponse};
use cosmrs::proto::cosmos::bank::v1beta1::{QueryAllBalancesRequest, QueryBalanceRequest, QueryBalanceResponse};
use cosmrs::proto::cosmos::base::abci::v1beta1::TxMsgData;
use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{
    MsgInstantiateContractResponse, MsgStoreCodeResponse, QueryAllContractStateRequest, QueryAllContractStateResponse,
    QueryContractInfoRequest, QueryRawContractStateRequest, QueryRawContractStateResponse,
    QuerySmartContractStateRequest, QuerySmartContractStateResponse,
};
use cosmrs::proto::traits::{Message, Name};
use cosmwasm_std::{Addr, Attribute, Coin, Event, coin};
use nym_contract_scenarios::{CodeId, Contract, Engine, Executed, Refusal};

use crate::answers::{Answer, TxAnswer};
use crate::chain::{Chain, Delivery};
use crate::messages::{self, FEE, GAS};
use crate::recording::{Recorded, Step, hash};
use crate::signer::{EngineAccount, Numbered, sign};

const ACCOUNT: &str = "/cosmos.auth.v1beta1.Query/Account";
const BALANCE: &str = "/cosmos.bank.v1beta1.Query/Balance";
const ALL_BALANCES: &str = "/cosmos.bank.v1beta1.Query/AllBalances";
const SMART: &str = "/cosmwasm.wasm.v1.Query/SmartContractState";
const RAW: &str = "/cosmwasm.wasm.v1.Query/RawContractState";
const ALL_STATE: &str = "/cosmwasm.wasm.v1.Query/AllContractState";
const CONTRACT_INFO: &str = "/cosmwasm.wasm.v1.Query/ContractInfo";

/// The engine, and what the scenario that runs on it has done so far.
pub struct OnChain<C> {
    chain: C,
    contracts: PathBuf,
    /// The number of each stored code, by artefact.
    codes: BTreeMap<String, CodeId>,
    payer: EngineAccount,
    /// Account number and next sequence, by address.
    numbers: BTreeMap<String, (u64, u64)>,
    gas_used: i64,
    scenario: String,
    /// By address.
    accounts: BTreeMap<String, EngineAccount>,
    deployed: Vec<String>,
    steps: Vec<Step>,
}

/// A transaction that took effect.
struct Taken {
    height: u64,
    answer: TxAnswer,
    /// The answer to its message, encoded.
    response: Vec<u8>,
}

impl<C: Chain> OnChain<C> {
    /// An engine whose contracts lie in that folder; the account of the key pays for everything.
    #[must_use]
    pub fn new(chain: C, contracts: &Path, rich: &[u8; 32]) -> Self {
        Self {
            chain,
            contracts: contracts.to_owned(),
            codes: BTreeMap::new(),
            payer: EngineAccount::new(rich),
            numbers: BTreeMap::new(),
            gas_used: 0,
            scenario: String::new(),
            accounts: BTreeMap::new(),
            deployed: Vec::new(),
            steps: Vec::new(),
        }
    }

    /// The chain with everything that was done on it.
    #[must_use]
    pub fn into_chain(self) -> C {
        self.chain
    }

    /// The chain.
    #[must_use]
    pub fn chain(&self) -> &C {
        &self.chain
    }

    /// Gas that all transactions so far have used.
    #[must_use]
    pub fn gas_used(&self) -> u64 {
        self.gas_used.unsigned_abs()
    }

    /// Begins a scenario; none of its accounts has anything yet.
    pub fn begin(&mut self, scenario: &str) {
        scenario.clone_into(&mut self.scenario);
        self.accounts.clear();
        self.deployed.clear();
        self.steps.clear();
    }

    /// Everything that the scenario did. One that has not failed asks for all that it leaves behind first.
    #[must_use]
    pub fn finish(&mut self, failure: Option<String>) -> Recorded {
        let failure = failure.or_else(|| self.ask_for_what_is_left().err().map(|error| format!("{error:#}")));
        Recorded { scenario: self.scenario.clone(), steps: std::mem::take(&mut self.steps), failure }
    }

    /// The number of a contract's code, which is stored when it is first asked for.
    ///
    /// # Panics
    /// Its file is missing, or the chain refuses it.
    pub fn store_artefact(&mut self, artefact: &str) -> CodeId {
        if let Some(code) = self.codes.get(artefact) {
            return *code;
        }
        let path = self.contracts.join(artefact).with_extension("wasm");
        let wasm =
            fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}: run scripts/contracts first", path.display()));
        let sender = self.payer.address.to_string();
        let stored = self.deliver(&sender, &messages::store(sender.clone(), wasm));
        let stored = stored.unwrap_or_else(|refusal| panic!("{artefact}: {refusal}"));
        let answer = MsgStoreCodeResponse::decode(stored.response.as_slice());
        let code = answer.unwrap_or_else(|error| panic!("answer to stored code: {error}")).code_id;
        self.codes.insert(artefact.to_owned(), code);
        code
    }

    /// Sends a message as one transaction in one block.
    fn deliver<M: Message + Name>(&mut self, sender: &str, message: &M) -> Result<Taken, Refusal> {
        let message = Any { type_url: M::type_url(), value: message.encode_to_vec() };
        self.try_deliver(sender, message).unwrap_or_else(|error| panic!("{error:#}"))
    }

    /// The same for an encoded message; returns its refusal.
    pub(crate) fn refusal_of(&mut self, sender: &Addr, message: Any) -> Option<Refusal> {
        self.try_deliver(sender.as_str(), message).unwrap_or_else(|error| panic!("{error:#}")).err()
    }

    fn try_deliver(&mut self, sender: &str, message: Any) -> Result<Result<Taken, Refusal>> {
        let payer = self.payer.address.to_string();
        let mut addresses = vec![sender.to_owned()];
        if sender != payer {
            addresses.push(payer);
        }
        for address in &addresses {
            self.learn_numbers(address)?;
        }
        let signers: Vec<_> = addresses.iter().map(|address| self.numbered(address)).collect();
        let fee = cosmrs::Coin::new(FEE, "unym").map_err(|error| anyhow!("{error}"))?;
        let tx = sign(message, &signers, GAS, fee);

        let (last, _) = self.chain.tip();
        let answer = match self.chain.deliver(&tx)? {
            Delivery::Included(answer) => answer,
            Delivery::Refused(answer) => {
                let log = answer.log.clone();
                self.steps.push(Step::Refused { height: last, tx, answer });
                return Ok(Err(log));
            }
        };
        self.steps.push(Step::Tx(hash(&tx)));
        self.gas_used += answer.gas_used;
        for address in addresses {
            if let Some((_, sequence)) = self.numbers.get_mut(&address) {
                *sequence += 1;
            }
        }
        if answer.code != 0 {
            return Ok(Err(answer.log));
        }
        let mut responses = TxMsgData::decode(answer.data.as_slice())?.msg_responses;
        let response = responses.pop().context("every message has an answer")?.value;
        Ok(Ok(Taken { height: last + 1, answer, response }))
    }

    fn learn_numbers(&mut self, address: &str) -> Result<()> {
        if !self.numbers.contains_key(address) {
            let found = self.find_account(address)?.with_context(|| format!("{address} is not on the chain"))?;
            self.numbers.insert(address.to_owned(), (found.account_number, found.sequence));
        }
        Ok(())
    }

    fn numbered(&self, address: &str) -> Numbered<'_> {
        let signer = self.accounts.get(address).unwrap_or(&self.payer);
        let (account, sequence) = self.numbers.get(address).copied().unwrap_or_default();
        Numbered { signer, account, sequence }
    }

    fn find_account(&self, address: &str) -> Result<Option<BaseAccount>> {
        let request = QueryAccountRequest { address: address.to_owned() };
        let answer = self.chain.query(ACCOUNT, &request.encode_to_vec())?;
        if answer.code != 0 {
            return Ok(None);
        }
        let found = QueryAccountResponse::decode(answer.value.as_slice())?.account;
        Ok(found.map(|account| BaseAccount::decode(account.value.as_slice())).transpose()?)
    }

    /// A query that is compared.
    fn ask(&mut self, path: &'static str, request: &impl Message) -> Result<Answer> {
        let request = request.encode_to_vec();
        let answer = self.chain.query(path, &request)?;
        let (height, _) = self.chain.tip();
        self.steps.push(Step::Query { height, path, request, answer: answer.clone() });
        Ok(answer)
    }

    fn answered<T: Message + Default>(&mut self, path: &'static str, request: &impl Message) -> Result<T, Refusal> {
        let answer = self.ask(path, request).unwrap_or_else(|error| panic!("{error:#}"));
        if answer.code != 0 {
            return Err(answer.log);
        }
        Ok(T::decode(answer.value.as_slice()).unwrap_or_else(|error| panic!("{path}: {error}")))
    }

    /// Everything that the contracts store, and what everybody has.
    fn ask_for_what_is_left(&mut self) -> Result<()> {
        for contract in self.deployed.clone() {
            self.ask(CONTRACT_INFO, &QueryContractInfoRequest { address: contract.clone() })?;
            let mut key = Vec::new();
            loop {
                let pagination = Some(PageRequest { key, limit: 100, ..PageRequest::default() });
                let request = QueryAllContractStateRequest { address: contract.clone(), pagination };
                let answer = self.ask(ALL_STATE, &request)?;
                let page = QueryAllContractStateResponse::decode(answer.value.as_slice())?;
                key = page.pagination.map(|page| page.next_key).unwrap_or_default();
                if key.is_empty() {
                    break;
                }
            }
        }
        let addresses: Vec<String> =
            self.deployed.iter().chain(self.accounts.keys()).cloned().chain([self.payer.address.to_string()]).collect();
        for address in addresses {
            self.ask(ALL_BALANCES, &QueryAllBalancesRequest { address: address.clone(), ..Default::default() })?;
            self.ask(ACCOUNT, &QueryAccountRequest { address })?;
        }
        Ok(())
    }

    fn transfer(&mut self, from: &str, to: &str, coins: &[Coin]) {
        if let Err(refusal) = self.deliver(from, &messages::transfer(from, to, coins)) {
            panic!("{from} cannot send {coins:?}: {refusal}");
        }
    }
}

impl<C: Chain> Engine for OnChain<C> {
    fn account(&mut self, name: &str, funds: &[Coin]) -> Addr {
        let signer = EngineAccount::named(&format!("{}/{name}", self.scenario));
        let (address, payer) = (signer.address.to_string(), self.payer.address.to_string());
        let is_new = self.accounts.insert(address.clone(), signer).is_none();
        if !funds.is_empty() {
            self.transfer(&payer, &address, funds);
        } else if is_new {
            // An account begins with the first coin that it gets; this one is to have none.
            self.transfer(&payer, &address, &[coin(1, "unym")]);
            self.transfer(&address, &payer, &[coin(1, "unym")]);
        }
        Addr::unchecked(address)
    }

    fn store(&mut self, contract: Contract) -> CodeId {
        self.store_artefact(contract.artefact())
    }

    fn instantiate(
        &mut self,
        sender: &Addr,
        code: CodeId,
        message: &[u8],
        funds: &[Coin],
        admin: Option<&Addr>,
    ) -> Result<Addr, Refusal> {
        let message = messages::instantiate(sender, code, message, funds, admin);
        let made = self.deliver(sender.as_str(), &message)?;
        let answer = MsgInstantiateContractResponse::decode(made.response.as_slice())
            .unwrap_or_else(|error| panic!("answer of an instantiation: {error}"));
        self.deployed.push(answer.address.clone());
        Ok(Addr::unchecked(answer.address))
    }

    fn execute(&mut self, sender: &Addr, contract: &Addr, message: &[u8], funds: &[Coin]) -> Result<Executed, Refusal> {
        let message = messages::execute(sender, contract, message, funds);
        let Taken { height, answer, response } = self.deliver(sender.as_str(), &message)?;
        let data = messages::answered_data(&response).unwrap_or_else(|error| panic!("answer of an execution: {error}"));
        let events = answer.events.into_iter().map(|event| {
            let mut copy = Event::new(event.kind);
            copy.attributes = event.attributes.into_iter().map(|(key, value, _)| Attribute { key, value }).collect();
            copy
        });
        Ok(Executed { height, events: events.collect(), data })
    }

    fn migrate(&mut self, sender: &Addr, contract: &Addr, code: CodeId, message: &[u8]) -> Result<(), Refusal> {
        self.deliver(sender.as_str(), &messages::migrate(sender, contract, code, message)).map(|_| ())
    }

    fn query(&mut self, contract: &Addr, message: &[u8]) -> Result<Vec<u8>, Refusal> {
        let request = QuerySmartContractStateRequest { address: contract.to_string(), query_data: message.to_vec() };
        Ok(self.answered::<QuerySmartContractStateResponse>(SMART, &request)?.data)
    }

    fn query_raw(&mut self, contract: &Addr, key: &[u8]) -> Option<Vec<u8>> {
        let request = QueryRawContractStateRequest { address: contract.to_string(), query_data: key.to_vec() };
        let answer = self.answered::<QueryRawContractStateResponse>(RAW, &request);
        let value = answer.unwrap_or_else(|refusal| panic!("{contract}: {refusal}")).data;
        // Contracts cannot store empty values: an empty one is an absent one.
        Some(value).filter(|value| !value.is_empty())
    }

    fn send(&mut self, from: &Addr, to: &Addr, coins: &[Coin]) {
        self.transfer(from.as_str(), to.as_str(), coins);
    }

    fn balance(&mut self, address: &Addr, denom: &str) -> u128 {
        let request = QueryBalanceRequest { address: address.to_string(), denom: denom.to_owned() };
        let answer = self.answered::<QueryBalanceResponse>(BALANCE, &request);
        let held = answer.unwrap_or_else(|refusal| panic!("{address}: {refusal}")).balance.unwrap_or_default();
        held.amount.parse().unwrap_or_else(|error| panic!("{:?}: {error}", held.amount))
    }

    fn advance_time(&mut self, seconds: u64) {
        self.chain.pass(Duration::from_secs(seconds)).unwrap_or_else(|error| panic!("{error:#}"));
    }

    fn block_time(&mut self) -> u64 {
        self.chain.tip().1.seconds().unsigned_abs()
    }

    fn block_height(&mut self) -> u64 {
        self.chain.tip().0
    }
}
