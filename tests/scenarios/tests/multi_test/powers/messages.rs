//! Random messages, drawn from `schema/`, so that a new message is covered without a change here.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, BankMsg, Binary, CosmosMsg, WasmMsg};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym};
use nym_governance::founding::CONTRACTS;
use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use serde_json::{Value, json};

use super::network::{DAY, HONEST_NODES, NYM, Network, PRICE, STAKE, account, list, operator};

const AMOUNTS: [u128; 9] = [0, 1, NYM, PRICE, 100 * NYM, STAKE / 20, STAKE, 1_000_000_000 * NYM, u128::MAX];
const NUMBERS: [u64; 12] = [0, 1, 1, 2, 3, 60, 3600, 10_000, DAY, 30 * DAY, u32::MAX as u64, u64::MAX];
const DECIMALS: [&str; 7] = ["0", "0.000001", "0.5", "1", "1", "1000000000000000", "340282366920938463463"];
/// Deeper proposals within proposals are left empty.
const MAX_NESTING: u32 = 2;

/// The interface of each contract, in the order of their code IDs, and all kinds of messages.
pub struct Schemas {
    interfaces: Vec<Value>,
    pub kinds: Vec<Kind>,
    names: BTreeMap<String, Kind>,
}

/// With the index of a contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// And that of a message.
    Execute(usize, usize),
    /// To the code that it has.
    Migrate(usize),
    UpdateAdmin(usize),
    Transfer(usize),
}

impl Schemas {
    pub fn read() -> Self {
        let (mut interfaces, mut kinds) = (Vec::new(), Vec::new());
        for (index, contract) in CONTRACTS.iter().enumerate() {
            let folder = if contract.name == "monitors" { "network-monitors" } else { contract.name };
            let file = format!("{}/../../schema/{folder}/api.json", env!("CARGO_MANIFEST_DIR"));
            let interface: Value = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
            kinds.extend((0..list(&interface["execute"]["oneOf"]).len()).map(|message| Kind::Execute(index, message)));
            kinds.extend([Kind::Migrate(index), Kind::UpdateAdmin(index), Kind::Transfer(index)]);
            interfaces.push(interface);
        }
        let mut schemas = Self { interfaces, kinds, names: BTreeMap::new() };
        schemas.names = schemas.kinds.iter().map(|kind| (schemas.name(*kind), *kind)).collect();
        schemas
    }

    pub fn named(&self, names: &[&str]) -> Vec<Kind> {
        names.iter().map(|name| *self.names.get(*name).unwrap_or_else(|| panic!("no schema has {name}"))).collect()
    }

    /// The contract's name and the message's.
    pub fn name(&self, kind: Kind) -> String {
        let (index, message) = match kind {
            Kind::Execute(index, message) => {
                let schema = &self.interfaces[index]["execute"]["oneOf"][message];
                (index, schema["required"][0].as_str().or(schema["enum"][0].as_str()).unwrap())
            }
            Kind::Migrate(index) => (index, "(migrate)"),
            Kind::UpdateAdmin(index) => (index, "(wasm admin)"),
            Kind::Transfer(index) => (index, "(transfer)"),
        };
        format!("{}.{message}", CONTRACTS[index].name)
    }
}

/// Fills a schema with extreme values, and with those that mean something on this network.
pub struct Draw<'a> {
    pub schemas: &'a Schemas,
    pub network: &'a Network,
    pub rng: &'a mut StdRng,
    /// The adversary's keys, its own account first.
    pub keys: &'a [Addr],
    /// What to put into proposals.
    pub nested: &'a [Kind],
    /// The proposals that have passed and wait.
    pub passed: &'a [u64],
    pub nesting: u32,
}

impl Draw<'_> {
    pub fn message(&mut self, kind: Kind) -> CosmosMsg {
        let (Kind::Execute(index, _) | Kind::Migrate(index) | Kind::UpdateAdmin(index) | Kind::Transfer(index)) = kind;
        let (name, interface) = (CONTRACTS[index].name, &self.schemas.interfaces[index]);
        let contract_addr = self.network.address(name).into_string();
        match kind {
            Kind::Execute(_, message) => {
                let message = self.value(&interface["execute"], &interface["execute"]["oneOf"][message], "");
                let funds = self.rng.gen_bool(0.25).then(|| nym(self.pick(&AMOUNTS)));
                self.network.message(name, &message, Vec::from_iter(funds))
            }
            Kind::Migrate(_) => {
                let msg = self.value(&interface["migrate"], &interface["migrate"], "").to_string().into_bytes().into();
                WasmMsg::Migrate { contract_addr, new_code_id: index as u64 + 1, msg }.into()
            }
            Kind::UpdateAdmin(_) => WasmMsg::UpdateAdmin { contract_addr, admin: self.address().into_string() }.into(),
            Kind::Transfer(_) => {
                BankMsg::Send { to_address: contract_addr, amount: vec![nym(self.pick(&AMOUNTS))] }.into()
            }
        }
    }

    /// `name` is that of the field or the definition.
    fn value(&mut self, root: &Value, schema: &Value, name: &str) -> Value {
        if let Some(defined) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
            return self.defined(root, defined);
        }
        if let Some(choices) = ["allOf", "anyOf", "oneOf", "enum"].iter().find_map(|key| schema[key].as_array()) {
            let choices = Vec::from_iter(choices.iter().filter(|choice| choice["type"] != "null"));
            let choice = self.pick(&choices);
            return if choice.is_object() { self.value(root, choice, name) } else { choice.clone() };
        }
        match schema["type"].as_str().or(schema["type"][0].as_str()) {
            Some("object") => {
                let mut fields = serde_json::Map::new();
                for (name, field) in schema["properties"].as_object().into_iter().flatten() {
                    let is_required =
                        schema["required"].as_array().is_some_and(|all| all.iter().any(|one| one == name));
                    if is_required || self.rng.gen_bool(0.4) {
                        fields.insert(name.clone(), self.value(root, field, name));
                    }
                }
                fields.into()
            }
            Some("array") if self.nesting >= MAX_NESTING => json!([]),
            Some("array") => {
                (0..self.pick(&[0, 1, 1, 1, 2])).map(|_| self.value(root, &schema["items"], name)).collect()
            }
            Some("boolean") => json!(self.rng.gen_bool(0.7)),
            Some("integer") => json!(self.integer(name, schema["format"].as_str().unwrap_or_default())),
            _ => json!(self.text(name)),
        }
    }

    /// The definitions whose schema says less than their type requires.
    fn defined(&mut self, root: &Value, name: &str) -> Value {
        match name {
            "CosmosMsg_for_Empty" => {
                self.nesting += 1;
                let kind = self.pick(self.nested);
                let message = self.message(kind);
                self.nesting -= 1;
                json!(message)
            }
            "Uint128" => json!(self.pick(&AMOUNTS).to_string()),
            "Uint64" => json!(self.pick(&[0, self.network.now() * 1_000_000_000, u64::MAX]).to_string()),
            "Decimal" => json!(self.pick(&DECIMALS)),
            "Binary" => json!(Binary::from(vec![self.rng.gen_range(0..=100); self.rng.gen_range(0..8)])),
            "HexBinary" => json!(self.text("sheet")),
            _ => self.value(root, &root["definitions"][name], name),
        }
    }

    fn integer(&mut self, name: &str, format: &str) -> u64 {
        let latest = match name {
            "epoch" => return self.network.transition()["epoch"].as_u64().unwrap(),
            "epoch_id" => return self.rng.gen_range(0..3),
            "proposal_id" if !self.passed.is_empty() && self.rng.gen_bool(0.5) => return self.pick(self.passed),
            "proposal_id" => self.network.last_proposal(),
            "event_id" => self.network.stored("mixnet", b"eic").as_u64().unwrap(),
            _ if name.ends_with("_id") => return self.node().into(),
            _ => {
                let bits: u32 = format.trim_start_matches(char::is_alphabetic).parse().unwrap_or(32);
                return self.pick(&NUMBERS).min(u64::MAX >> (64 - bits));
            }
        };
        latest.saturating_sub(self.rng.gen_range(0..4))
    }

    /// The adversary has delegated to the first nodes, and owns the last.
    fn node(&mut self) -> u32 {
        let last = self.pick(&[2, HONEST_NODES + 1, HONEST_NODES + 1]);
        self.rng.gen_range(1..=last)
    }

    fn text(&mut self, name: &str) -> String {
        match name {
            "denom" => "unym".to_owned(),
            "sheet" => self.pick(&["0", "f"]).repeat(64),
            "public_key" => bs58::encode([self.rng.gen_range(1..3); 48]).into_string(),
            _ if name.contains("version") => self.pick(&["1.32.0", "999.0.0"]).to_owned(),
            _ if name.contains("identity") => NodeIdentity::number(self.rng.gen_range(1..20)).to_base58(),
            _ if name.contains("bs58") => bs58::encode(self.rng.r#gen::<[u8; 32]>()).into_string(),
            _ => self.address().into_string(),
        }
    }

    fn address(&mut self) -> Addr {
        match self.rng.gen_range(0..10) {
            0..5 => self.keys[0].clone(),
            5 => self.pick(self.keys),
            6 => self.pick(&[account("staker"), operator(1)]),
            7 => self.pick(&self.network.members.concat()),
            _ => {
                let name = CONTRACTS.choose(self.rng).unwrap().name;
                self.network.address(name)
            }
        }
    }

    fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        values.choose(self.rng).unwrap().clone()
    }
}
