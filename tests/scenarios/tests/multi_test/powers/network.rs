//! The contracts as `nym-cli network deploy` creates them, with a key in service, stakes and deposits.

use std::collections::BTreeMap;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::SystemTime;

use cosmrs::proto::cosmos::bank::v1beta1::MsgSend;
use cosmrs::proto::cosmwasm::wasm::v1::{MsgExecuteContract, MsgInstantiateContract2, MsgUpdateAdmin};
use cosmrs::{AccountId, Any};
use cosmwasm_std::{Addr, Api, BankMsg, BlockInfo, Coin, CosmosMsg, Order, Record, Storage, WasmMsg, coin};
use cw_multi_test::error::AnyResult;
use cw_multi_test::{
    AddressGenerator, App, AppBuilder, BankKeeper, BankSudo, ContractWrapper, MockApiBech32, SudoMsg, WasmKeeper,
};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::{HOUR, MultiTest};
use nym_governance::founding::{CONTRACTS, Draft, Founding, Home, Join, Plan, Roles, addresses_of};
use nyxd_client::AccountKey;
use serde_json::{Value, json};

use super::journal::Journal;

pub const DAY: u64 = 24 * HOUR;
pub const NYM: u128 = 1_000_000;
/// The pledges of nodes 1 to 4 saturate them, so that they earn all that the settings allow.
pub const LARGE_NODES: u32 = 4;
/// The other honest nodes have the smallest pledge, and delegations of over half of a day's removals.
pub const HONEST_NODES: u32 = 7;
pub const SMALL_PLEDGE: u128 = 100 * NYM;
const LARGE_DELEGATION: u128 = 3_000_000 * NYM;
/// Delegators who ask for their stake back while the adversary acts.
pub const LEAVERS: u32 = HONEST_NODES;
pub const PLEDGE: u128 = 15_000_000 * NYM;
/// Each other delegation, and each vesting account.
pub const STAKE: u128 = 100_000 * NYM;
pub const PRICE: u128 = 75 * NYM;
/// The tickets of a ticketbook, and of the largest batch that signers vote for.
pub const TICKETBOOK: u128 = 50;
pub const BATCH: u128 = 10_000;
/// A quarter of them is more than a batch.
pub const DEPOSITS: u128 = 1200;

pub struct Network {
    app: App<BankKeeper, MockApiBech32, Journal>,
    pub contracts: BTreeMap<String, Addr>,
    /// Each founding member's server key and governance key.
    pub members: Vec<[Addr; 2]>,
    history: Vec<String>,
}

/// A state to return to. Returning makes the later snapshots invalid.
pub struct Snapshot {
    writes: usize,
    block: BlockInfo,
    history: usize,
}

pub fn account(name: &str) -> Addr {
    MultiTest::address(name)
}

pub fn operator(node: u32) -> Addr {
    account(&format!("operator {node}"))
}

/// The adversary's provider. It sends no random messages, so it keeps its node and its coins.
pub fn gateway() -> Addr {
    account("gateway")
}

pub fn leaver(index: u32) -> Addr {
    account(&format!("leaver {index}"))
}

/// `FromStr` is compiled with the optimisations of `serde_json`, and the generic functions are not.
pub fn parse(bytes: &[u8]) -> Value {
    std::str::from_utf8(bytes).unwrap().parse().unwrap()
}

/// A number, or the whole part of one in a string.
pub fn number(value: &Value) -> u128 {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    text.split('.').next().unwrap().parse().unwrap_or_else(|_| panic!("{value} is no number"))
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Network {
    pub fn found() -> Self {
        let (founding, members) = default_founding();
        let contracts = addresses_of(&founding.network().unwrap()).unwrap();
        let contracts: BTreeMap<_, _> = contracts.into_iter().map(|(name, id)| (name, Addr::unchecked(id))).collect();
        let keeper = WasmKeeper::new().with_address_generator(Planned(contracts.clone()));
        let builder = AppBuilder::new().with_api(MockApiBech32::new("n")).with_storage(Journal::default());
        let mut app = builder.with_wasm(keeper).build(|_, _, _| {});
        macro_rules! code {
            ($package:ident, $execute:ident, $query:ident $(, $reply:ident)?) => {{
                use $package::contract;
                let code = ContractWrapper::new(contract::$execute, contract::instantiate, contract::$query);
                app.store_code(Box::new(code.with_migrate(contract::migrate)$(.with_reply(contract::$reply))?))
            }};
        }
        for contract in &CONTRACTS {
            match contract.name {
                "mixnet" => code!(nym_mixnet_contract, execute, query, reply),
                "vesting" => code!(nym_vesting_contract, execute, query),
                "monitors" => code!(nym_network_monitors_contract, execute, query),
                "names" => code!(nym_name_service, execute, query),
                "services" => code!(nym_service_provider_directory, execute, query),
                "group" => code!(nym_group_contract, execute, query),
                "multisig" => code!(nym_multisig_contract, execute_any, query, reply),
                "ecash" => code!(nym_ecash_contract, execute, query, reply),
                "dkg" => code!(nym_dkg_contract, execute, query, reply),
                other => panic!("the contract {other} is missing here"),
            };
        }
        let mut network = Self { app, contracts, members, history: Vec::new() };
        let deployer = Addr::unchecked(founding.deployer().unwrap());
        network.fund(&deployer, 250_000_000 * NYM);
        for message in nym_governance::founding::deployment(&founding).unwrap() {
            network.send(&deployer, decode(&message)).unwrap();
            // The deployer votes as a member of the block before.
            network.app.update_block(|block| block.height += 1);
        }
        network.populate();
        network.history.clear();
        network
    }

    fn populate(&mut self) {
        let servers = Vec::from_iter(self.members.iter().map(|[server, _]| server.clone()));
        assert!(self.hold_ceremony(&servers));
        let staker = account("staker");
        (1..=LARGE_NODES).for_each(|node| self.bond(&operator(node), node, PLEDGE));
        for node in LARGE_NODES + 1..=HONEST_NODES {
            self.bond(&operator(node), node, SMALL_PLEDGE);
            self.delegate(&staker, node, LARGE_DELEGATION);
        }
        self.grant(&staker);
        self.delegate(&staker, 1, STAKE);
        (1..=LEAVERS).for_each(|index| self.delegate(&leaver(index), index, STAKE));
        self.fund(&account("buyer"), DEPOSITS * PRICE + 2 * STAKE);
        self.buy(&account("buyer"), DEPOSITS).unwrap();
        self.turn_epoch();
    }

    pub fn bond(&mut self, owner: &Addr, node: u32, pledge: u128) {
        let identity = NodeIdentity::number(node.try_into().unwrap());
        let (node, costs) = (identity.node(), usual_costs());
        let signature = identity.sign_bond(0, owner, &nym(pledge), &node, &costs);
        let bond = json!({"bond_nym_node": {"node": node, "cost_params": costs, "owner_signature": signature}});
        self.pay(owner, "mixnet", &bond, pledge);
    }

    pub fn delegate(&mut self, owner: &Addr, node: u32, amount: u128) {
        self.pay(owner, "mixnet", &json!({"delegate": {"node_id": node}}), amount);
    }

    /// Gives the owner a vesting account, a tenth of which is delegated to node 2.
    pub fn grant(&mut self, owner: &Addr) {
        self.pay(&self.address("multisig"), "vesting", &json!({"create_account": {"owner_address": owner}}), STAKE);
        self.call(owner, "vesting", &json!({"delegate_to_mixnode": {"mix_id": 2, "amount": nym(STAKE / 10)}})).unwrap();
    }

    pub fn address(&self, contract: &str) -> Addr {
        self.contracts[contract].clone()
    }

    pub fn now(&self) -> u64 {
        self.app.block_info().time.seconds()
    }

    pub fn wait(&mut self, seconds: u64) {
        self.history.push(format!("{seconds} s pass"));
        self.app.update_block(|block| {
            (block.time, block.height) = (block.time.plus_seconds(seconds), block.height + 1 + seconds / 5);
        });
    }

    pub fn fund(&mut self, to: &Addr, amount: u128) {
        self.app.sudo(SudoMsg::Bank(BankSudo::Mint { to_address: to.to_string(), amount: vec![nym(amount)] })).unwrap();
    }

    pub fn balance(&self, of: &Addr) -> u128 {
        self.app.wrap().query_balance(of, "unym").unwrap().amount.u128()
    }

    pub fn query(&self, contract: &str, question: &Value) -> Value {
        let answer = self.app.wrap().query_wasm_smart(&self.contracts[contract], question);
        answer.unwrap_or_else(|error| panic!("{}\n{contract} does not answer {question}: {error}", self.history()))
    }

    pub fn raw(&self, contract: &str, key: &[u8]) -> Option<Vec<u8>> {
        self.app.contract_storage(&self.contracts[contract]).get(key)
    }

    /// The value of a storage key, or null.
    pub fn stored(&self, contract: &str, key: &[u8]) -> Value {
        self.raw(contract, key).map_or(Value::Null, |bytes| parse(&bytes))
    }

    /// The entries of a contract's map.
    pub fn entries(&self, contract: &str, map: &str) -> Vec<Record> {
        entries(&*self.app.contract_storage(&self.contracts[contract]), map)
    }

    /// The entries of a map of the chain itself.
    pub fn chain_entries(&self, module: &str, map: &str) -> Vec<Record> {
        entries(&*self.app.prefixed_storage(module.as_bytes()), map)
    }

    pub fn journal(&self) -> &Journal {
        self.app.storage()
    }

    pub fn message(&self, contract: &str, message: &Value, funds: Vec<Coin>) -> CosmosMsg {
        let msg = message.to_string().into_bytes().into();
        WasmMsg::Execute { contract_addr: self.contracts[contract].to_string(), msg, funds }.into()
    }

    pub fn send(&mut self, sender: &Addr, message: CosmosMsg) -> Result<(), String> {
        self.transact(sender, vec![message.clone()])?;
        let text = match message {
            CosmosMsg::Wasm(message) => format!("{message:?}"),
            other => format!("{other:?}"),
        };
        self.history.push(format!("{sender}: {text}"));
        Ok(())
    }

    pub fn call(&mut self, sender: &Addr, contract: &str, message: &Value) -> Result<(), String> {
        self.send(sender, self.message(contract, message, vec![]))
    }

    /// Notes what is too long for the history.
    pub fn note(&mut self, text: String) {
        self.history.push(text);
    }

    fn pay(&mut self, sender: &Addr, contract: &str, message: &Value, amount: u128) {
        self.fund(sender, amount);
        self.send(sender, self.message(contract, message, vec![nym(amount)])).unwrap();
    }

    /// Whether a message would be accepted now. A second one that always fails undoes it.
    pub fn would_accept(&mut self, sender: &Addr, message: CosmosMsg) -> bool {
        let undo = self.message("group", &json!({"undo_the_simulation": {}}), vec![]);
        self.transact(sender, vec![message, undo]).is_err_and(|error| error.contains("undo_the_simulation"))
    }

    /// On a chain, a contract's panic only fails the transaction.
    pub fn transact(&mut self, sender: &Addr, messages: Vec<CosmosMsg>) -> Result<(), String> {
        match catch_unwind(AssertUnwindSafe(|| self.app.execute_multi(sender.clone(), messages))) {
            Ok(result) => result.map(drop).map_err(|error| error.root_cause().to_string()),
            Err(_) => Err("the contract panics".to_owned()),
        }
    }

    pub fn snapshot(&self) -> Snapshot {
        Snapshot { writes: self.journal().writes(), block: self.app.block_info(), history: self.history.len() }
    }

    pub fn restore(&mut self, snapshot: &Snapshot) {
        self.app.storage_mut().undo_since(snapshot.writes);
        self.app.set_block(snapshot.block.clone());
        self.history.truncate(snapshot.history);
    }

    /// The accepted messages, with names for the contracts.
    pub fn history(&self) -> String {
        let name = |text: String, (name, address): (&String, &Addr)| text.replace(address.as_str(), name);
        self.contracts.iter().fold(self.history.join("\n"), name)
    }

    pub fn last_proposal(&self) -> u64 {
        self.stored("multisig", b"proposal_count").as_u64().unwrap()
    }
}

/// What precedes each key of a map.
pub fn prefix(map: &str) -> Vec<u8> {
    [&u16::try_from(map.len()).unwrap().to_be_bytes(), map.as_bytes()].concat()
}

fn entries(storage: &dyn Storage, map: &str) -> Vec<Record> {
    let (start, mut end) = (prefix(map), prefix(map));
    *end.last_mut().unwrap() += 1;
    let entries = storage.range(Some(&start), Some(&end), Order::Ascending);
    entries.map(|(key, value)| (key[start.len()..].to_vec(), value)).collect()
}

/// Gives the contracts the addresses of the plan, in place of `instantiate2`.
struct Planned(BTreeMap<String, Addr>);

impl AddressGenerator for Planned {
    fn contract_address(&self, _: &dyn Api, _: &mut dyn Storage, code_id: u64, _: u64) -> AnyResult<Addr> {
        Ok(self.0[CONTRACTS[usize::try_from(code_id)? - 1].name].clone())
    }
}

fn default_founding() -> (Founding, Vec<[Addr; 2]>) {
    let folder = tempfile::tempdir().unwrap();
    let key = |index: u32| AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), index, "n").unwrap();
    for contract in &CONTRACTS {
        fs::write(folder.path().join(contract.file), format!("\0asm{}", contract.name)).unwrap();
    }
    let (draft, file) = (Draft::new("powers", key(0).address().clone()), folder.path().join("plan.toml"));
    fs::write(&file, draft.write(folder.path(), SystemTime::UNIX_EPOCH).unwrap()).unwrap();
    let (plan, mut members) = (Plan::read(&file).unwrap(), Vec::new());
    let joins = (1..=draft.nodes).map(|index| {
        let (own, mut roles) = (key(index), Roles::default());
        roles.node = true;
        if index <= draft.signers {
            let (governance_key, host) = (account(&format!("governance key {index}")), format!("o{index}.example"));
            roles.signer = format!("https://{host}/").parse().ok();
            roles.rpc.clone_from(&roles.signer);
            roles.validator = Some((host, Home::new(folder.path().join(index.to_string()))));
            roles.governance_key = governance_key.as_str().parse::<AccountId>().ok();
            members.push([Addr::unchecked(own.address().clone()), governance_key]);
        }
        Join::new(&plan, &format!("o{index}"), roles, &own).unwrap()
    });
    (Founding::new(plan.clone(), joins.collect()).unwrap(), members)
}

fn decode(message: &Any) -> CosmosMsg {
    if let Ok(MsgInstantiateContract2 { admin, code_id, label, msg, .. }) = message.to_msg() {
        WasmMsg::Instantiate { admin: Some(admin), code_id, label, msg: msg.into(), funds: vec![] }.into()
    } else if let Ok(MsgExecuteContract { contract, msg, .. }) = message.to_msg() {
        WasmMsg::Execute { contract_addr: contract, msg: msg.into(), funds: vec![] }.into()
    } else if let Ok(MsgUpdateAdmin { contract, new_admin, .. }) = message.to_msg() {
        WasmMsg::UpdateAdmin { contract_addr: contract, admin: new_admin }.into()
    } else {
        let MsgSend { to_address, amount, .. } = message.to_msg().unwrap();
        BankMsg::Send { to_address, amount: vec![coin(amount[0].amount.parse().unwrap(), &amount[0].denom)] }.into()
    }
}
