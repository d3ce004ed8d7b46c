//! The bounds of the table, checked from the contracts' balances and answers alone.

use std::collections::BTreeMap;

use cosmwasm_std::Addr;
use nym_contract_scenarios::mixnet::nym;
use serde_json::{Value, json};

use super::Row;
use super::network::{DAY, HONEST_NODES, Network, PLEDGE, PRICE, STAKE, account, list, number, operator};

/// Says which bound was exceeded.
pub type Verdict = Result<(), String>;

/// A sweep pays after this notice.
const SWEEP_NOTICE: u64 = 43 * DAY;

pub fn ensure(holds: bool, breach: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(breach()) }
}

pub struct Bounds {
    row: Row,
    began: u64,
    /// Whether the stolen servers were replaced.
    pub has_recovered: bool,
    last: Facts,
    /// Times and amounts.
    payouts: Vec<(u64, u128)>,
    removals: Vec<(u64, u128)>,
    rewards: u128,
    first: Facts,
    /// By proposal: the delay when it was made, and when it passed.
    proposals: BTreeMap<u64, (u64, Option<u64>)>,
    last_proposal: u64,
}

#[derive(Clone)]
struct Facts {
    deposits: u128,
    swept: u128,
    reward_pool: u128,
    /// The honest nodes that are not leaving.
    staying: u128,
    /// Who can replace code, and the settings that take effect at once.
    administration: Value,
    /// The end of the epoch, or now if that is earlier.
    time_earned: u64,
}

impl Facts {
    fn read(network: &Network) -> Result<Self, String> {
        let (balance, owed) = (network.balance(&network.address("mixnet")), stakes(network));
        let reward_pool = balance.checked_sub(owed);
        // The contract pays rewards only from what it believes that it does not owe.
        let admitted = number(&network.query("mixnet", &json!({"get_solvency": {}}))["owed"]["amount"]);
        ensure(admitted >= owed, || format!("the mixnet contract owes {owed}, and counts only {admitted}"))?;
        let grants = (1..=network.stored("vesting", b"key").as_u64().unwrap())
            .map(|id| number(&network.stored("vesting", &[b"\0\x03blc".as_slice(), &id.to_be_bytes()[4..]].concat())));
        let (granted, held) = (grants.fold(0, u128::saturating_add), network.balance(&network.address("vesting")));
        ensure(granted <= held, || format!("the vesting contract owes {granted} and holds {held}"))?;
        let bonds = list(&network.query("mixnet", &json!({"get_nym_node_bonds_paged": {}}))["nodes"]);
        let stays = |bond: &&Value| number(&bond["node_id"]) <= HONEST_NODES.into() && bond["is_unbonding"] == false;
        let settings =
            [("multisig", "governance_rules"), ("multisig", "config"), ("ecash", "config"), ("vesting", "mix")];
        Ok(Self {
            deposits: network.balance(&network.address("ecash")),
            swept: network.stored("ecash", b"total_swept").as_str().map_or(0, |amount| amount.parse().unwrap()),
            reward_pool: reward_pool.ok_or_else(|| format!("the mixnet contract owes {owed} and holds {balance}"))?,
            staying: bonds.iter().filter(stays).count() as u128,
            administration: json!([
                Vec::from_iter(network.contracts.keys().map(|name| network.wasm_admin(name))),
                settings.map(|(contract, key)| network.stored(contract, key.as_bytes())),
                network.stored("mixnet", b"state")["params"],
            ]),
            time_earned: network.transition()["epoch_end"].as_u64().unwrap().min(network.now()),
        })
    }
}

/// The stakes on all nodes that were ever bonded, and those that wait for the end of the epoch.
fn stakes(network: &Network) -> u128 {
    let mut sum = 0;
    for node_id in 1..=network.stored("mixnet", b"nic").as_u64().unwrap() {
        let answer = network.query("mixnet", &json!({"get_node_rewarding_details": {"node_id": node_id}}));
        if let Some(node) = answer["rewarding_details"].as_object() {
            sum += number(&node["operator"]) + number(&node["delegates"]);
        }
    }
    let mut after = Value::Null;
    loop {
        let page = network.query("mixnet", &json!({"get_pending_epoch_events": {"start_after": after}}));
        let events = list(&page["events"]);
        let Some(last) = events.last() else { return sum };
        for (name, event) in events.iter().flat_map(|event| event["event"]["kind"].as_object().unwrap()) {
            if ["delegate", "nym_node_pledge_more"].contains(&name.as_str()) {
                sum += number(&event["amount"]["amount"]);
            }
        }
        after = last["id"].clone();
    }
}

impl Bounds {
    pub fn new(network: &Network, row: Row) -> Self {
        let first = Facts::read(network).unwrap();
        let (payouts, removals, proposals) = Default::default();
        Self {
            row,
            began: network.now(),
            has_recovered: false,
            last: first.clone(),
            payouts,
            removals,
            rewards: 0,
            first,
            proposals,
            last_proposal: network.last_proposal(),
        }
    }

    /// Accepts what honest parties have just done.
    pub fn excuse(&mut self, network: &Network) -> Verdict {
        self.last = Facts::read(network)?;
        Ok(())
    }

    /// Checks all that has changed since the last call.
    pub fn check(&mut self, network: &Network) -> Verdict {
        let (facts, now) = (Facts::read(network)?, network.now());
        let last = std::mem::replace(&mut self.last, facts.clone());
        let (governs, is_threshold) =
            (self.row == Row::Members(3), matches!(self.row, Row::Members(3) | Row::Servers(3)));

        let executed = self.follow_proposals(network);
        if facts.administration != last.administration {
            ensure(governs, || "settings or admins have changed".to_owned())?;
            ensure(executed != Some(false), || {
                "a proposal has changed settings or admins before its delay".to_owned()
            })?;
        }

        let swept = facts.swept - last.swept;
        ensure(swept == 0 || governs && now >= self.began + SWEEP_NOTICE, || "deposits were swept".to_owned())?;
        if let taken @ 1.. = last.deposits.saturating_sub(facts.deposits + swept) {
            ensure(is_threshold && !self.has_recovered, || format!("{taken} of the deposits were taken"))?;
            self.payouts.push((now, taken));
            self.first.deposits = self.first.deposits.max(last.deposits);
            // A higher price raises the worth of 10,000 tickets, but only after five weeks.
            let is_early = now < self.began + 36 * DAY;
            let batch = if is_early || !governs { 200 * PRICE } else { self.first.deposits };
            ensure_rate(&self.payouts, batch.max(self.first.deposits / 4), batch, "deposits")?;
        }

        if let removed @ 1.. = last.staying.saturating_sub(facts.staying) {
            ensure(governs, || "a node was removed".to_owned())?;
            // Each has more than 5% of the stake.
            self.removals.push((now, removed));
            ensure_rate(&self.removals, 1, 0, "nodes")?;
        }

        self.rewards += last.reward_pool.saturating_sub(facts.reward_pool);
        self.first.reward_pool = self.first.reward_pool.max(facts.reward_pool);
        let days_to_pay_all: u128 = if governs { 100 } else { 1500 };
        let seconds = u128::from(facts.time_earned.max(last.time_earned) - self.first.time_earned);
        self.last.time_earned = facts.time_earned.max(last.time_earned);
        let allowed = self.first.reward_pool * seconds / u128::from(DAY) / days_to_pay_all + 100;
        ensure(self.rewards <= allowed, || format!("{seconds} s have earned {}, not at most {allowed}", self.rewards))
    }

    /// If a proposal was just executed, returns whether its delay had passed.
    fn follow_proposals(&mut self, network: &Network) -> Option<bool> {
        let (now, mut waited) = (network.now(), None);
        let next = std::mem::replace(&mut self.last_proposal, network.last_proposal()) + 1;
        let delay = network.stored("multisig", b"governance_rules")["delay_secs"].as_u64().unwrap();
        self.proposals.extend((next..=self.last_proposal).map(|id| (id, (delay, None))));
        self.proposals.retain(|id, (delay, passed_at)| {
            let proposal = network.stored("multisig", &[b"\0\x09proposals".as_slice(), &id.to_be_bytes()].concat());
            match proposal["status"].as_str().unwrap() {
                "passed" => drop(passed_at.get_or_insert(now)),
                "executed" => {
                    let since = passed_at.or(proposal["expires"]["at_time"]
                        .as_str()
                        .map(|end| end.parse::<u64>().unwrap() / 1_000_000_000));
                    waited =
                        Some(waited == Some(true) || *delay == 0 || since.is_some_and(|since| now >= since + *delay));
                    return false;
                }
                _ => {}
            }
            proposal["status"] != "rejected"
        });
        waited
    }
}

/// One allowance and the overdraft can be taken at once, and one more for each day.
fn ensure_rate(events: &[(u64, u128)], allowance: u128, overdraft: u128, what: &str) -> Verdict {
    let (now, mut taken) = (events[events.len() - 1].0, 0);
    events.iter().rev().try_for_each(|(time, amount)| {
        taken += amount;
        let allowed = overdraft + allowance * u128::from(DAY + now - time) / u128::from(DAY);
        ensure(taken <= allowed, || {
            format!("{what}: {taken} were taken within {} s, not at most {allowed}", now - time)
        })
    })
}

/// An account's delegations by node.
pub fn delegations(network: &Network, owner: &Addr) -> BTreeMap<u128, u128> {
    let mut stakes = BTreeMap::new();
    for one in
        list(&network.query("mixnet", &json!({"get_delegator_delegations": {"delegator": owner}}))["delegations"])
    {
        *stakes.entry(number(&one["node_id"])).or_default() += number(&one["amount"]["amount"]);
    }
    stakes
}

/// Every honest staker asks to leave, and has its stake a day later although no epoch ends.
pub fn stakers_can_leave(network: &mut Network) -> Verdict {
    let staker = account("staker");
    // Any of these may be queued or done already, after a removal.
    let _ = network.call(&staker, "mixnet", &json!({"undelegate": {"node_id": 1}}));
    let _ = network.call(&staker, "vesting", &json!({"undelegate_from_mixnode": {"mix_id": 2}}));
    for node in 1..=HONEST_NODES {
        let _ = network.call(&operator(node), "mixnet", &json!({"unbond_nym_node": {}}));
    }
    network.wait(DAY);
    let queued = network.query("mixnet", &json!({"get_pending_epoch_events": {"limit": 100}}));
    for event in list(&queued["events"]) {
        let _ = network.call(&staker, "mixnet", &json!({"complete_exit": {"event_id": event["id"]}}));
    }
    for (owner, stake) in (1..=HONEST_NODES).map(|node| (operator(node), PLEDGE)).chain([(staker.clone(), STAKE)]) {
        ensure(network.balance(&owner) >= stake, || format!("{owner} has not got its stake back"))?;
    }
    // The admin may have made a vested stake the owner's own, and then it is withdrawn from the mixnet contract.
    let own = delegations(network, &staker).values().sum::<u128>();
    let grant = number(&network.stored("vesting", b"\0\x03blc\0\0\0\x01"));
    ensure(grant + own >= STAKE, || format!("the vesting account has {}, not {}", nym(grant), nym(STAKE)))
}
