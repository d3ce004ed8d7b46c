//! One fork of the network's contracts, on which any account can act.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cosmrs::Any;
use cosmrs::proto::cosmos::base::v1beta1::Coin as ProtoCoin;
use cosmrs::proto::cosmwasm::wasm::v1::MsgExecuteContract;
use cosmrs::proto::traits::Message;
use cosmwasm_std::{Addr, Coin, Order, Record, Storage, from_json};
use nym_governance::founding::Addresses;
use nym_program::Exit;
use nyxd_client::MAX_TRANSACTION_GAS;
use nyxd_client::multisig::contract::state::{GOVERNANCE_KEYS, SCHEDULES};
use nyxlet::wasm::DEFAULT_QUERY_GAS_LIMIT;
use nyxlet::{Sandbox, store};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::refusal;
use crate::error::LocalnetError;

pub(super) const MIXNET: &str = "mixnet";
pub(super) const MULTISIG: &str = "multisig";
pub(super) const GROUP: &str = "group";
pub(super) const ECASH: &str = "ecash";
pub(super) const VESTING: &str = "vesting";

/// The gas of a user's message, which needs a thirtieth of it.
const USER_GAS: u64 = 10_000_000;
const BLOCK_SECS: u64 = 5;
/// Of a contract's refusal.
const MAX_REASON_CHARS: usize = 300;

/// A step's failure is a finding, and never a reason to stop.
pub(super) type Done<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The network's contracts by name.
pub(super) struct Contracts(BTreeMap<String, Contract>);

pub(super) struct Contract {
    pub(super) address: String,
    pub(super) bytes: Vec<u8>,
}

pub(super) struct Stage<'a> {
    pub(super) sandbox: Sandbox,
    pub(super) contracts: &'a Contracts,
    /// Beyond this gas nothing is executed. Another thread may lower it.
    pub(super) allowance: Arc<AtomicU64>,
    queries: Cell<u64>,
}

/// A contract's raw storage, for the types of its `state` module. That of a contract which the network lacks is empty.
pub(super) struct Stored<'a> {
    sandbox: &'a Sandbox,
    contract: Option<&'a Contract>,
}

impl Contracts {
    pub(super) fn new(addresses: Addresses) -> Result<Self, LocalnetError> {
        if let Some(name) = [MIXNET, MULTISIG, GROUP, ECASH].into_iter().find(|name| !addresses.contains_key(*name)) {
            return Err(refusal(
                Exit::Network,
                format!("the network names no {name} contract: pass its env file with -c"),
            ));
        }
        let contracts = addresses
            .into_iter()
            .map(|(name, address)| (name, Contract { address: address.to_string(), bytes: address.to_bytes() }));
        Ok(Self(contracts.collect()))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &Contract)> {
        self.0.iter().map(|(name, contract)| (name.as_str(), contract))
    }

    /// Empty if the network lacks it.
    pub(super) fn address(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |contract| &contract.address)
    }
}

impl<'a> Stage<'a> {
    pub(super) fn new(sandbox: Sandbox, contracts: &'a Contracts) -> Self {
        Self { sandbox, contracts, allowance: Arc::new(AtomicU64::new(u64::MAX)), queries: Cell::new(0) }
    }

    pub(super) fn branch(&self) -> Self {
        Self::new(self.sandbox.branch(), self.contracts)
    }

    /// A query counts with the most that it can use.
    pub(super) fn gas_used(&self) -> u64 {
        self.sandbox.gas_used() + self.queries.get() * DEFAULT_QUERY_GAS_LIMIT
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.gas_used() > self.allowance.load(Ordering::Relaxed)
    }

    /// In Unix seconds.
    pub(super) fn now(&self) -> u64 {
        self.sandbox.block().time_nanos / 1_000_000_000
    }

    /// Goes to this time, or at least to the next block.
    pub(super) fn wait_until(&mut self, time: u64) {
        let seconds = time.saturating_sub(self.now()).max(BLOCK_SECS);
        self.sandbox.advance(seconds / BLOCK_SECS, seconds);
    }

    pub(super) fn stored(&self, contract: &str) -> Stored<'_> {
        Stored { sandbox: &self.sandbox, contract: self.contracts.0.get(contract) }
    }

    pub(super) fn query<T: DeserializeOwned>(&self, contract: &str, question: &Value) -> Done<T> {
        self.queries.set(self.queries.get() + 1);
        let answer = self.sandbox.query(self.contracts.address(contract), question.to_string().into_bytes());
        Ok(from_json(answer.map_err(reason)?)?)
    }

    /// A user's message.
    pub(super) fn call(&mut self, sender: &Addr, contract: &str, message: &Value) -> Done {
        self.execute(&[self.message(sender, contract, message, None)], USER_GAS)
    }

    pub(super) fn pay(&mut self, sender: &Addr, contract: &str, message: &Value, coin: &Coin) -> Done {
        self.execute(&[self.message(sender, contract, message, Some(coin))], USER_GAS)
    }

    /// A message that may fill a block.
    pub(super) fn call_large(&mut self, sender: &Addr, contract: &str, message: &Value) -> Done {
        self.execute(&[self.message(sender, contract, message, None)], MAX_TRANSACTION_GAS)
    }

    pub(super) fn execute(&mut self, messages: &[Any], gas_limit: u64) -> Done {
        if self.is_exhausted() {
            return Err("the run has used up its gas".into());
        }
        Ok(self.sandbox.execute(messages, gas_limit).map_err(reason)?)
    }

    /// The quorum's voting members: at least one.
    pub(super) fn members(&self) -> Done<Vec<Addr>> {
        let mut members = Vec::new();
        for (address, weight) in self.stored(GROUP).entries::<u64>(cw4::MEMBERS_KEY)? {
            if weight > 0 {
                members.push(Addr::unchecked(String::from_utf8(address)?));
            }
        }
        if members.is_empty() { Err("the quorum has no member".into()) } else { Ok(members) }
    }

    /// The account that casts a member's manual votes.
    pub(super) fn governor(&self, member: Addr) -> Done<Addr> {
        Ok(GOVERNANCE_KEYS.may_load(&self.stored(MULTISIG), &member)?.unwrap_or(member))
    }

    /// Every member who still can votes yes. The execution shows whether that was enough.
    pub(super) fn vote(&mut self, proposal_id: u64) -> Done {
        for member in self.members()? {
            let vote = json!({"vote": {"proposal_id": proposal_id, "vote": "yes"}});
            let _has_voted = self.call(&self.governor(member)?, MULTISIG, &vote);
        }
        Ok(())
    }

    /// Lets a passed proposal's delay go by, with as many blocks as the multisig wants to see.
    pub(super) fn wait_out_delay(&mut self, proposal_id: u64) -> Done {
        if let Some(schedule) = SCHEDULES.may_load(&self.stored(MULTISIG), proposal_id)? {
            let seconds = schedule.window().map_or(0, |(from, _)| from.saturating_sub(self.now()));
            self.sandbox.advance(schedule.delay_secs / BLOCK_SECS, seconds);
        }
        Ok(())
    }

    pub(super) fn execute_proposal(&mut self, proposal_id: u64) -> Done {
        self.call_large(&self.members()?[0], MULTISIG, &json!({"execute": {"proposal_id": proposal_id}}))
    }

    fn message(&self, sender: &Addr, contract: &str, message: &Value, coin: Option<&Coin>) -> Any {
        let funds = coin.map(|coin| ProtoCoin { denom: coin.denom.clone(), amount: coin.amount.to_string() });
        let message = MsgExecuteContract {
            sender: sender.to_string(),
            contract: self.contracts.address(contract).to_owned(),
            msg: message.to_string().into_bytes(),
            funds: funds.into_iter().collect(),
        };
        Any { type_url: "/cosmwasm.wasm.v1.MsgExecuteContract".to_owned(), value: message.encode_to_vec() }
    }
}

impl Stored<'_> {
    /// The keys and values of a map whose type is not at hand.
    pub(super) fn entries<T: DeserializeOwned>(&self, namespace: &str) -> Done<Vec<(Vec<u8>, T)>> {
        let prefix = cosmwasm_std::storage_keys::to_length_prefixed(namespace.as_bytes());
        let entries = self.range(Some(&prefix), store::prefix_end(&prefix).as_deref(), Order::Ascending);
        entries.map(|(key, value)| Ok((key[prefix.len()..].to_vec(), from_json(value)?))).collect()
    }
}

impl Storage for Stored<'_> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.sandbox.stored(&self.contract?.bytes, key).map(Vec::from)
    }

    fn range<'a>(
        &'a self,
        start: Option<&[u8]>,
        end: Option<&[u8]>,
        order: Order,
    ) -> Box<dyn Iterator<Item = Record> + 'a> {
        let order = if order == Order::Ascending { store::Order::Ascending } else { store::Order::Descending };
        let entries = self.contract.map(|contract| self.sandbox.range(&contract.bytes, start, end, order));
        Box::new(entries.into_iter().flatten())
    }

    fn set(&mut self, _: &[u8], _: &[u8]) {
        unreachable!("it is only lent for reading")
    }

    fn remove(&mut self, _: &[u8]) {
        unreachable!("it is only lent for reading")
    }
}

fn reason(error: nyxlet::error::ExecError) -> String {
    nym_governance::with_dates(&nym_files::shorten(&error.to_string(), MAX_REASON_CHARS))
}
