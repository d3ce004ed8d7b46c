//! What the checks read from the chain: balances and stored records, and none of the contracts' own sums.

use std::collections::BTreeMap;
use std::rc::Rc;

use cosmwasm_std::{Decimal, Record, Uint128};
use serde_json::{Value, json};

use super::bounds::ensure;
use super::network::{Network, list, number, parse};

/// Admins, links between the contracts, prices, rules, and who directs the rewards.
const SETTINGS: [(&str, &str); 19] = [
    ("multisig", "governance_rules"),
    ("multisig", "config"),
    ("multisig", "mixnet"),
    ("group", "admin"),
    ("ecash", "contract_admin"),
    ("ecash", "multisig"),
    ("ecash", "config"),
    ("ecash", "payout_restriction"),
    ("dkg", "dkg-admin"),
    ("dkg", "state"),
    ("dkg", "ceremony_rules"),
    ("mixnet", "admin"),
    ("mixnet", "state"),
    ("mixnet", "multisig"),
    ("mixnet", "rewarders"),
    ("mixnet", "approvals_required"),
    ("vesting", "adm"),
    ("vesting", "mix"),
    ("monitors", "contract-admin"),
];
/// What only a threshold of the rewarders may write: approved rewards, the scores of approved roles, and descriptions.
const APPROVED: [&str; 3] = ["holder", "directory_scores", "next_descriptions"];

#[derive(Clone)]
pub struct Facts {
    pub holdings: Rc<Holdings>,
    pub settings: Vec<Option<Vec<u8>>>,
    /// The code and the wasm admin of each contract.
    pub code: Vec<Record>,
    pub members: Vec<Record>,
    pub governance_keys: Vec<Record>,
    pub approved: [Option<Vec<u8>>; 3],
    /// The number of the latest ceremony.
    pub ceremony: Option<Vec<u8>>,
    pub master_keys: usize,
    pub revoked_keys: usize,
    /// The shares of the latest key.
    pub shares: u128,
    pub blacklisted: usize,
    pub pause: Option<Vec<u8>>,
    pub is_sweep_running: bool,
    pub swept: u128,
}

/// Who owns what.
#[derive(Default)]
pub struct Holdings {
    /// What this was computed from.
    records: Vec<Vec<Record>>,
    /// By account: coins, pledges and delegations with their rewards, queued stakes, and vesting accounts.
    pub wealth: BTreeMap<String, u128>,
    pub nodes: BTreeMap<u128, Node>,
    pub deposits: u128,
    pub reward_pool: u128,
}

pub struct Node {
    pub stake: u128,
    /// Unless it has left.
    pub owner: Option<String>,
    pub is_leaving: bool,
    pub delegations: Vec<(String, u128)>,
}

impl Facts {
    /// A misspelt key would never change.
    pub fn first(network: &Network) -> Self {
        let facts = Self::read(network, None).unwrap();
        for (value, name) in facts.settings.iter().zip(SETTINGS) {
            assert!(value.is_some(), "nothing is stored as {name:?}");
        }
        let lists = [&facts.code, &facts.members, &facts.governance_keys];
        assert!(lists.into_iter().chain(&facts.holdings.records[..4]).all(|records| !records.is_empty()));
        facts
    }

    pub fn read(network: &Network, last: Option<&Self>) -> Result<Self, String> {
        let values = |contract, map| network.entries(contract, map).into_iter().map(|(_, value)| parse(&value));
        let generations = Vec::from_iter(values("dkg", "key_generations"));
        Ok(Self {
            holdings: Holdings::read(network, last.map(|last| &last.holdings))?,
            settings: SETTINGS.iter().map(|(contract, key)| network.raw(contract, key.as_bytes())).collect(),
            code: network.chain_entries("wasm", "contracts"),
            members: network.entries("group", "members"),
            governance_keys: network.entries("multisig", "governance_keys"),
            approved: APPROVED.map(|key| network.raw("mixnet", key.as_bytes())),
            ceremony: network.raw("dkg", b"last_epoch_id"),
            master_keys: generations.iter().filter(|keys| keys["resharing"] == false).count(),
            revoked_keys: generations.iter().filter(|keys| !keys["ended_at"].is_null()).count(),
            shares: number(&generations[generations.len() - 1]["progress"]["verified_keys"]),
            blacklisted: values("ecash", "blacklist").filter(|entry| !entry["finalized_at_height"].is_null()).count(),
            pause: network.raw("ecash", b"payout_pause"),
            is_sweep_running: network.raw("ecash", b"sweep").is_some(),
            swept: network.raw("ecash", b"total_swept").map_or(0, |amount| number(&parse(&amount))),
        })
    }
}

impl Holdings {
    /// Fails if a contract holds less than it owes.
    fn read(network: &Network, last: Option<&Rc<Self>>) -> Result<Rc<Self>, String> {
        let maps = [
            ("mixnet", "nn"),
            ("mixnet", "mnr"),
            ("mixnet", "dl"),
            ("vesting", "acc"),
            ("vesting", "blc"),
            ("mixnet", "pee"),
        ];
        let mut records = Vec::from_iter(maps.map(|(contract, map)| network.entries(contract, map)));
        records.push(network.chain_entries("bank", "balances"));
        if let Some(last) = last.filter(|last| last.records == records) {
            return Ok(Rc::clone(last));
        }
        let [bonds, rewarding, delegations, accounts, grants, queue, balances] = &records[..] else { unreachable!() };
        let mut holdings = Self::default();
        for (owner, coins) in balances {
            let amount = list(&parse(coins)).first().map_or(0, |coin| number(&coin["amount"]));
            holdings.wealth.insert(String::from_utf8(owner.clone()).unwrap(), amount);
        }
        let [staked, vesting, deposits] = ["mixnet", "vesting", "ecash"]
            .map(|name| holdings.wealth.get(network.contracts[name].as_str()).copied().unwrap_or(0));

        let owed =
            holdings.add_stakes(&by_number(bonds), &by_number(rewarding), delegations) + holdings.add_queue(queue);
        ensure(owed <= staked, || format!("the mixnet contract owes {owed} and holds {staked}"))?;
        // The contract pays rewards only from what it believes that it does not owe.
        let admitted = number(&network.query("mixnet", &json!({"get_solvency": {}}))["owed"]["amount"]);
        ensure(admitted >= owed, || format!("the mixnet contract owes {owed}, and counts only {admitted}"))?;

        let grants = by_number(grants);
        for account in accounts.iter().map(|(_, account)| parse(account)) {
            holdings.add(&account["owner_address"], grants.get(&number(&account["storage_key"])).map_or(0, number));
        }
        let granted = grants.values().map(number).fold(0, u128::saturating_add);
        ensure(granted <= vesting, || format!("the vesting contract owes {granted} and holds {vesting}"))?;
        Ok(Rc::new(Self { records, deposits, reward_pool: staked - owed, ..holdings }))
    }

    /// Returns the stakes on all nodes that were ever bonded.
    fn add_stakes(
        &mut self,
        bonds: &BTreeMap<u128, Value>,
        rewarding: &BTreeMap<u128, Value>,
        delegations: &[Record],
    ) -> u128 {
        for (id, node) in rewarding {
            let bond = bonds.get(id).unwrap_or(&Value::Null);
            let pledge = number(&node["operator"]);
            let owner = bond["owner"].as_str().map(str::to_owned);
            if owner.is_some() {
                self.add(&bond["owner"], pledge);
            }
            let stake = pledge + number(&node["delegates"]);
            let is_leaving = bond["is_unbonding"] != false;
            self.nodes.insert(*id, Node { stake, owner, is_leaving, delegations: Vec::new() });
        }
        let decimal = |value: &Value| value.as_str().unwrap().parse::<Decimal>().unwrap();
        for delegation in delegations.iter().map(|(_, delegation)| parse(delegation)) {
            let id = number(&delegation["node_id"]);
            let owner = &delegation["owner"];
            let unit = decimal(&rewarding[&id]["unit_delegation"]);
            let [now, then] = [&rewarding[&id]["total_unit_reward"], &delegation["cumulative_reward_ratio"]]
                .map(|reward| (unit + decimal(reward)).atomics());
            let worth = Uint128::new(number(&delegation["amount"]["amount"])).multiply_ratio(now, then).u128();
            self.add(owner, worth);
            self.nodes.get_mut(&id).unwrap().delegations.push((owner.as_str().unwrap().to_owned(), worth));
        }
        self.nodes.values().map(|node| node.stake).sum()
    }

    /// Returns the stakes that wait for the end of the epoch.
    fn add_queue(&mut self, queue: &[Record]) -> u128 {
        let mut sum = 0;
        for event in queue.iter().map(|(_, event)| parse(event)) {
            let (name, event) = event["kind"].as_object().unwrap().iter().next().unwrap();
            let owner = match name.as_str() {
                "delegate" => event["owner"].clone(),
                "nym_node_pledge_more" => json!(self.nodes[&number(&event["node_id"])].owner),
                _ => continue,
            };
            self.add(&owner, number(&event["amount"]["amount"]));
            sum += number(&event["amount"]["amount"]);
        }
        sum
    }

    fn add(&mut self, owner: &Value, amount: u128) {
        *self.wealth.entry(owner.as_str().unwrap().to_owned()).or_default() += amount;
    }
}

fn by_number(records: &[Record]) -> BTreeMap<u128, Value> {
    let id = |key: &[u8]| u32::from_be_bytes(key.try_into().unwrap()).into();
    records.iter().map(|(key, value)| (id(key), parse(value))).collect()
}
