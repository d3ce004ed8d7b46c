//! The contracts as `nym-cli network deploy` creates them, with stakes and deposits, and what honest parties do there.

use std::collections::BTreeMap;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::SystemTime;

use cosmrs::proto::cosmos::bank::v1beta1::MsgSend;
use cosmrs::proto::cosmwasm::wasm::v1::{MsgExecuteContract, MsgInstantiateContract2, MsgUpdateAdmin};
use cosmrs::{AccountId, Any};
use cosmwasm_std::testing::MockStorage;
use cosmwasm_std::{Addr, Api, BankMsg, Binary, BlockInfo, Coin, CosmosMsg, Order, Storage, WasmMsg, coin};
use cw_multi_test::error::AnyResult;
use cw_multi_test::{
    AddressGenerator, App, AppBuilder, BankKeeper, BankSudo, ContractWrapper, MockApiBech32, SudoMsg, WasmKeeper,
};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym, usual_costs};
use nym_contract_scenarios::{HOUR, MultiTest};
use nym_founding::{CONTRACTS, Draft, Founding, Home, Join, Plan, Roles, addresses_of};
use nyxd_client::AccountKey;
use serde::Serialize;
use serde_json::{Value, json};

pub const DAY: u64 = 24 * HOUR;
pub const NYM: u128 = 1_000_000;
/// Nodes 1 to 5 are honest. Their pledges saturate them, so that they earn all that the settings allow.
pub const HONEST_NODES: u32 = 5;
pub const PLEDGE: u128 = 15_000_000 * NYM;
/// Each delegation, and each vesting account.
pub const STAKE: u128 = 100_000 * NYM;
pub const PRICE: u128 = 75 * NYM;
/// A quarter of them is more than 10,000 tickets.
const DEPOSITS: usize = 1200;

pub struct Network {
    app: App<BankKeeper, MockApiBech32>,
    pub contracts: BTreeMap<String, Addr>,
    /// Each founding member's server key and governance key.
    pub members: Vec<[Addr; 2]>,
    history: Vec<String>,
}

pub struct Snapshot {
    entries: Vec<(Vec<u8>, Vec<u8>)>,
    block: BlockInfo,
    history: usize,
}

pub fn account(name: &str) -> Addr {
    MultiTest::address(name)
}

pub fn operator(node: u32) -> Addr {
    account(&format!("operator {node}"))
}

/// A number, or the whole part of one in a string.
pub fn number(value: &Value) -> u128 {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    text.split('.').next().unwrap().parse().unwrap_or_else(|_| panic!("{value} is no number"))
}

pub fn list(value: &Value) -> Vec<Value> {
    value.as_array().cloned().unwrap_or_default()
}

impl Network {
    pub fn found() -> Self {
        let (founding, members) = default_founding();
        let contracts = addresses_of(&founding.network().unwrap()).unwrap();
        let contracts: BTreeMap<_, _> = contracts.into_iter().map(|(name, id)| (name, Addr::unchecked(id))).collect();
        let keeper = WasmKeeper::new().with_address_generator(Planned(contracts.clone()));
        let mut app = AppBuilder::new().with_api(MockApiBech32::new("n")).with_wasm(keeper).build(|_, _, _| {});
        macro_rules! code {
            ($package:ident, $execute:ident, $query:ident $(, $reply:ident)?) => {{
                use $package::contract;
                let code = ContractWrapper::new(contract::$execute, contract::instantiate, contract::$query);
                app.store_code(Box::new(code.with_migrate(contract::migrate)$(.with_reply(contract::$reply))?))
            }};
        }
        for contract in &CONTRACTS {
            match contract.name {
                "mixnet" => code!(nym_mixnet_contract, execute_any, query_any, reply),
                "vesting" => code!(nym_vesting_contract, execute, query),
                "monitors" => code!(nym_network_monitors_contract, execute, query),
                "names" => code!(nym_name_service, execute, query),
                "services" => code!(nym_service_provider_directory, execute, query),
                "group" => code!(nym_group_contract, execute, query),
                "multisig" => code!(nym_multisig_contract, execute_any, query),
                "ecash" => code!(nym_ecash_contract, execute_any, query_any, reply),
                "dkg" => code!(nym_dkg_contract, execute, query, reply),
                other => panic!("the contract {other} is missing here"),
            };
        }
        let mut network = Self { app, contracts, members, history: Vec::new() };
        let deployer = Addr::unchecked(founding.deployer().unwrap());
        network.fund(&deployer, 250_000_000 * NYM);
        for message in nym_founding::internals::deployment(&founding).unwrap() {
            network.send(&deployer, decode(&message)).unwrap();
            // The deployer votes as a member of the block before.
            network.app.update_block(|block| block.height += 1);
        }
        network.populate();
        network.history.clear();
        network
    }

    fn populate(&mut self) {
        let (buyer, staker) = (account("buyer"), account("staker"));
        (1..=HONEST_NODES).for_each(|node| self.bond(&operator(node), node));
        self.grant(&staker);
        self.delegate(&staker, 1);
        let deposit = json!({"deposit_ticket_book_funds": {"identity_key": NodeIdentity::number(1).to_base58()}});
        for _ in 0..DEPOSITS {
            self.pay(&buyer, "ecash", &deposit, PRICE);
        }
        assert!(self.turn_epoch());
    }

    pub fn bond(&mut self, owner: &Addr, node: u32) {
        let identity = NodeIdentity::number(node.try_into().unwrap());
        let (node, costs) = (identity.node(), usual_costs());
        let signature = identity.sign_bond(0, owner, &nym(PLEDGE), &node, &costs);
        let bond = json!({"bond_nym_node": {"node": node, "cost_params": costs, "owner_signature": signature}});
        self.pay(owner, "mixnet", &bond, PLEDGE);
    }

    pub fn delegate(&mut self, owner: &Addr, node: u32) {
        self.pay(owner, "mixnet", &json!({"delegate": {"node_id": node}}), STAKE);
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

    /// The value of a storage key, or null.
    pub fn stored(&self, contract: &str, key: &[u8]) -> Value {
        let bytes = self.app.wrap().query_wasm_raw(&self.contracts[contract], key).unwrap();
        bytes.map_or(Value::Null, |bytes| serde_json::from_slice(&bytes).unwrap())
    }

    pub fn wasm_admin(&self, contract: &str) -> Option<Addr> {
        self.app.contract_data(&self.contracts[contract]).unwrap().admin
    }

    pub fn message(&self, contract: &str, message: &impl Serialize, funds: Vec<Coin>) -> CosmosMsg {
        let msg = serde_json::to_vec(message).unwrap().into();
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
    fn transact(&mut self, sender: &Addr, messages: Vec<CosmosMsg>) -> Result<(), String> {
        match catch_unwind(AssertUnwindSafe(|| self.app.execute_multi(sender.clone(), messages))) {
            Ok(result) => result.map(drop).map_err(|error| error.root_cause().to_string()),
            Err(_) => Err("the contract panics".to_owned()),
        }
    }

    pub fn snapshot(&self) -> Snapshot {
        let entries = self.app.storage().range(None, None, Order::Ascending).collect();
        Snapshot { entries, block: self.app.block_info(), history: self.history.len() }
    }

    pub fn restore(&mut self, snapshot: &Snapshot) {
        let mut storage = MockStorage::new();
        snapshot.entries.iter().for_each(|(key, value)| storage.set(key, value));
        *self.app.storage_mut() = storage;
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

    pub fn vote(&mut self, voter: &Addr, proposal_id: u64, vote: &str) -> Result<(), String> {
        self.call(voter, "multisig", &json!({"vote": {"proposal_id": proposal_id, "vote": vote}}))
    }

    /// The voters pass the latest proposal, and it is executed.
    pub fn pass(&mut self, voters: &[Addr]) -> Result<(), String> {
        let proposal_id = self.last_proposal();
        voters.iter().for_each(|voter| drop(self.vote(voter, proposal_id, "yes")));
        self.call(&voters[0], "multisig", &json!({"execute": {"proposal_id": proposal_id}}))
    }

    pub fn transition(&self) -> Value {
        self.query("mixnet", &json!({"get_epoch_transition": {}}))
    }

    /// Returns whether the epoch has ended.
    pub fn turn_epoch(&mut self) -> bool {
        self.begin_transition();
        self.finish_transition()
    }

    /// Whoever the rewarders are, they give all nodes the full score. This fixes the seed of the draw.
    pub fn begin_transition(&mut self) {
        let transition = self.transition();
        let (epoch, turns) = (&transition["epoch"], list(&transition["turns"]));
        let first = Addr::unchecked(turns[0]["rewarder"].as_str().unwrap());
        self.wait(turns[0]["from"].as_u64().unwrap().saturating_sub(self.now()).clamp(1, 30 * DAY));
        let (sheet, due) = ("0".repeat(64), list(&self.query("mixnet", &json!({"get_work_factors": {}}))));
        let performances = Binary::from(vec![100; due.len()]);
        let proposal = json!({"epoch": epoch, "sheet": sheet, "height": 1, "performances": performances});
        let _ = self.call(&first, "mixnet", &json!({"propose_epoch": proposal}));
        self.as_each_rewarder(&json!({"approve_epoch": {"epoch": epoch, "proposer": first}}));
        let _ = self.call(&first, "mixnet", &json!({"take_epoch_transition": {"epoch": epoch, "sheet": sheet}}));
    }

    /// Sends the steps of a transition with approvals, and those of one without. Returns whether the epoch has ended.
    pub fn finish_transition(&mut self) -> bool {
        let transition = self.transition();
        let Some(holder) = transition["holder"]["rewarder"].as_str().map(Addr::unchecked) else { return false };
        let epoch = &transition["epoch"];
        for due in list(&self.query("mixnet", &json!({"get_work_factors": {}}))) {
            let reward = json!({"node_id": due[0], "params": {"performance": "1", "work_factor": due[1]}});
            if self.call(&holder, "mixnet", &json!({"reward_node": reward})).is_err() {
                break;
            }
        }
        let advance = json!({"advance_epoch": {"epoch": epoch, "limit": 1000}});
        for step in [&advance, &advance, &json!({"reconcile_epoch_events": {}})] {
            let _ = self.call(&holder, "mixnet", step);
        }
        let bonds = list(&self.query("mixnet", &json!({"get_nym_node_bonds_paged": {}}))["nodes"]);
        let mut nodes = bonds.iter().map(|bond| &bond["node_id"]);
        let roles = ["xg", "eg", "l1", "l2", "l3", "stb"]
            .map(|role| json!({"role": role, "nodes": Vec::from_iter(nodes.next())}));
        self.as_each_rewarder(&json!({"approve_roles": {"epoch": epoch, "roles": roles, "scores": ""}}));
        let _ = roles
            .iter()
            .try_for_each(|role| self.call(&holder, "mixnet", &json!({"assign_roles": {"assignment": role}})));
        self.transition()["epoch"] != *epoch
    }

    fn as_each_rewarder(&mut self, message: &Value) {
        for turn in list(&self.transition()["turns"]) {
            let _ = self.call(&Addr::unchecked(turn["rewarder"].as_str().unwrap()), "mixnet", message);
        }
    }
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
