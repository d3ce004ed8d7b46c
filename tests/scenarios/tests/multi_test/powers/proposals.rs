//! The test's own books of the multisig's proposals: who stands behind each, when it passed, and how long it has to wait.

use std::collections::{BTreeMap, BTreeSet};

use cosmwasm_std::Binary;
use serde_json::Value;

use super::network::{Network, number, parse, prefix};
use super::permitted::{BY_SERVERS, BY_VOTE, URGENT};

/// The proposals that are open or have passed.
pub struct Proposals {
    pub live: BTreeMap<u64, Proposal>,
    /// How far the journal has been read.
    writes: usize,
    delay: u64,
}

#[derive(Clone)]
pub struct Proposal {
    /// Whether it was made by the rules, so that honest members vote for it.
    pub is_honest: bool,
    /// The contract's name and the message's, for each message.
    pub messages: Vec<String>,
    pub is_by_contract: bool,
    /// The payee and the tickets of a requested payout.
    pub payout: Option<(String, u128)>,
    pub passed_at: Option<u64>,
    /// A member has been replaced since it passed.
    pub has_lost_votes: bool,
    end_of_vote: u64,
    delay: u64,
}

/// The proposals that have ended since the last look.
#[derive(Default)]
pub struct Ended {
    pub executed: Vec<(u64, Proposal)>,
    pub rejected: Vec<Proposal>,
}

impl Proposals {
    pub fn new(network: &Network) -> Self {
        Self { live: BTreeMap::new(), writes: network.journal().writes(), delay: delay(network) }
    }

    pub fn follow(&mut self, network: &Network, is_honest: bool) -> Ended {
        let journal = network.journal();
        let map = prefix("proposals");
        let mut ended = Ended::default();
        let keys = journal.keys_since(std::mem::replace(&mut self.writes, journal.writes()));
        let ids = keys.filter_map(<[u8]>::split_last_chunk).filter(|(start, _)| start.ends_with(&map));
        for id in BTreeSet::from_iter(ids.map(|(_, id)| u64::from_be_bytes(*id))) {
            let stored = network.stored("multisig", &[map.as_slice(), &id.to_be_bytes()].concat());
            let known = self.live.remove(&id);
            let mut proposal = known.unwrap_or_else(|| Proposal::new(network, &stored, is_honest, self.delay));
            match stored["status"].as_str().unwrap() {
                "executed" => ended.executed.push((id, proposal)),
                "rejected" => ended.rejected.push(proposal),
                status => {
                    proposal.passed_at = proposal.passed_at.or((status == "passed").then(|| network.now()));
                    self.live.insert(id, proposal);
                }
            }
        }
        self.delay = delay(network);
        ended
    }

    pub fn passed(&self) -> impl Iterator<Item = (u64, &Proposal)> {
        self.live.iter().filter(|(_, proposal)| proposal.passed_at.is_some()).map(|(id, proposal)| (*id, proposal))
    }
}

impl Proposal {
    fn new(network: &Network, stored: &Value, is_honest: bool, delay: u64) -> Self {
        let contract = |address: &Value| network.contracts.iter().find(|(_, one)| address == one.as_str());
        let is_by_contract = stored["title"] != "Governance proposal";
        let (mut messages, mut payout) = (Vec::new(), None);
        for message in stored["msgs"].as_array().unwrap() {
            let call = &message["wasm"]["execute"];
            let Some((contract, _)) = contract(&call["contract_addr"]) else {
                messages.push("(no call)".to_owned());
                continue;
            };
            let message = parse(&Binary::from_base64(call["msg"].as_str().unwrap()).unwrap());
            let message = message["carry_out_admin_action"].get("action").unwrap_or(&message);
            // A message without fields can be a plain string.
            let variant = message.as_object().and_then(|message| message.iter().next());
            let (name, fields) =
                variant.map_or_else(|| (message.as_str().unwrap(), &Value::Null), |(name, fields)| (name, fields));
            messages.push(format!("{contract}.{name}"));
            if is_by_contract && name.starts_with("pay_for") {
                let payee = fields["payee"].as_str().or(fields["gw"].as_str()).unwrap();
                payout = Some((payee.to_owned(), number(&fields["n"])));
            }
        }
        let end_of_vote = (number(&stored["expires"]["at_time"]) / 1_000_000_000).try_into().unwrap();
        Self { is_honest, messages, is_by_contract, payout, passed_at: None, has_lost_votes: false, end_of_vote, delay }
    }

    pub fn has(&self, names: &[&str]) -> bool {
        self.messages.iter().any(|message| names.contains(&message.as_str()))
    }

    /// Whether the keys on the servers may decide it.
    pub fn is_automatic(&self) -> bool {
        self.is_by_contract && self.has(BY_SERVERS)
    }

    pub fn must_wait(&self) -> bool {
        let is_urgent =
            self.messages.iter().all(|name| URGENT.contains(&name.as_str()) || name.ends_with(".accept_admin"));
        !(is_urgent || self.is_automatic() || self.is_by_contract && self.has(BY_VOTE))
    }

    pub fn has_waited(&self, now: u64) -> bool {
        self.delay == 0 || now >= self.passed_at.unwrap_or(self.end_of_vote) + self.delay
    }
}

fn delay(network: &Network) -> u64 {
    network.stored("multisig", b"governance_rules")["delay_secs"].as_u64().unwrap()
}
