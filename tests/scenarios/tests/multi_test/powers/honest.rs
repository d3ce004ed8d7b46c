//! What the adversary may block. Honest parties use the network between its moves, and each request has a time by which it must
//! have succeeded.

use std::time::Duration;

use cosmwasm_std::{Addr, CosmosMsg};
use nym_contract_scenarios::mixnet::nym;
use serde_json::json;

use super::Row;
use super::bounds::{Actor, DELAY, Verdict, ensure};
use super::counts::Trial;
use super::game::Game;
use super::network::{
    DAY, HONEST_NODES, LEAVERS, Network, STAKE, TICKETBOOK, account, leaver, list, number, operator, parse,
};

const PAUSE: u64 = 2 * DAY;
/// Signers try a waiting payout in every block, and at least this often.
const POLL: u64 = DAY / 4;

pub struct Honest {
    pub servers: Vec<Addr>,
    pub governors: Vec<Addr>,
    requests: Vec<Request>,
    leavers: u32,
}

struct Request {
    matter: Matter,
    due: u64,
}

enum Matter {
    Exit(Addr),
    Proposal(u64),
    /// With what its payment shows.
    Payout(u64, Trial),
}

impl Honest {
    pub fn new(servers: Vec<Addr>, governors: Vec<Addr>) -> Self {
        Self { servers, governors, requests: Vec::new(), leavers: 0 }
    }

    /// When they want a block.
    pub fn times(&self, now: u64) -> impl Iterator<Item = u64> {
        self.requests.iter().map(|request| request.due).chain(self.is_waiting_for_payout().then_some(now + POLL))
    }

    pub fn is_waiting_for_payout(&self) -> bool {
        self.requests.iter().any(|request| matches!(request.matter, Matter::Payout(..)))
    }
}

impl Game<'_> {
    /// A staker asks to leave and another arrives, a member makes a proposal, and a ticketbook is bought and redeemed.
    pub fn use_the_network(&mut self) -> Verdict {
        self.honest.leavers += 1;
        let index = self.honest.leavers;
        let now = self.network.now();
        assert!(index <= LEAVERS);
        // After the removal of its node, this may be queued or done already.
        let _ = self.network.call(&leaver(index), "mixnet", &json!({"undelegate": {"node_id": index}}));
        self.honest.requests.push(Request { matter: Matter::Exit(leaver(index)), due: now + DAY });
        self.check(Actor::Honest)?;

        if !self.bounds.governs && self.network.transition()["state"] == "in_progress" {
            let stake = self.network.message("mixnet", &json!({"delegate": {"node_id": 1}}), vec![nym(STAKE)]);
            ensure(self.network.would_accept(&account("buyer"), stake), || "a new stake is refused".to_owned())?;
            self.bounds.counts.add(Trial::Stake);
        }
        if !matches!(self.row, Row::Members(2..)) {
            let id = self.pass(&[self.network.message("multisig", &json!({"ensure_governable": {}}), vec![])])?;
            // It waits for the exits that were requested in its delay.
            self.honest.requests.push(Request { matter: Matter::Proposal(id), due: now + DELAY + DAY });
        }
        self.redeem_ticketbook(Trial::Payout)
    }

    fn redeem_ticketbook(&mut self, trial: Trial) -> Verdict {
        match self.network.buy(&account("buyer"), 1) {
            Ok(()) => self.bounds.counts.add(Trial::Deposit),
            Err(refusal) => return ensure(self.bounds.has_changed_settings, || format!("a deposit fails: {refusal}")),
        }
        self.check(Actor::Honest)?;
        let sender = self.honest.servers.last().cloned();
        self.lie_about_next_batch()?;
        let id = match self.network.request_payout(sender.as_ref(), &operator(1), TICKETBOOK) {
            Ok(id) => id,
            Err(_) if self.bounds.governs || self.network.now() < self.bounds.paused_until => return Ok(()),
            Err(refusal) => return Err(format!("a payout cannot be requested: {refusal}")),
        };
        let willing = self.willing_servers();
        let unwilling = Vec::from_iter(self.bounds.servers.iter().filter(|key| !willing.contains(key)).cloned());
        self.network.vote(&unwilling, id, "no");
        self.network.vote(&willing, id, "yes");
        self.check(Actor::Honest)?;
        if self.bounds.governs || willing.len() < 3 {
            return Ok(());
        }
        let before =
            self.bounds.proposals.passed().filter(|(other, proposal)| *other != id && !proposal.has_lost_votes);
        let ahead = before.filter_map(|(_, proposal)| Some(proposal.payout.as_ref()?.1)).sum();
        let trial = if self.row == Row::Provider && ahead > 0 { Trial::QueuedPayout } else { trial };
        // Whatever passes in the same block could come first.
        self.network.wait(1);
        let due = self.network.now() + longest_wait(ahead);
        self.honest.requests.push(Request { matter: Matter::Payout(id, trial), due });
        self.pass_time(0)
    }

    /// A stolen server is asked first, and requests the batch for itself. The gateway approves only the request that follows.
    fn lie_about_next_batch(&mut self) -> Verdict {
        let liar = self.bounds.servers.iter().find(|server| !self.honest.servers.contains(server)).cloned();
        let Some(liar) = liar.filter(|_| matches!(self.row, Row::Servers(1 | 2))) else { return Ok(()) };
        let batch = self.network.last_proposal() + 2;
        let _may_be_paused = self.network.request_batch(&liar, batch, &liar, TICKETBOOK);
        self.check(Actor::Adversary)
    }

    /// Does what honest parties do in each block, and checks the requests that have come due.
    pub fn follow_requests(&mut self) -> Verdict {
        self.pay_providers()?;
        let now = self.network.now();
        for request in std::mem::take(&mut self.honest.requests) {
            let is_due = request.due <= now;
            match &request.matter {
                Matter::Payout(id, trial) if self.bounds.executed.contains(id) => self.bounds.counts.add(*trial),
                _ if !is_due => self.honest.requests.push(request),
                Matter::Payout(id, _) => {
                    let was_robbed = self.row == Row::Servers(3) && self.bounds.is_drained();
                    ensure(was_robbed, || format!("the honest payout {id} has not been paid in time"))?;
                }
                Matter::Exit(owner) => {
                    self.network.complete_exits();
                    self.check(Actor::Honest)?;
                    ensure(self.network.balance(owner) >= STAKE, || format!("{owner} has not got its stake back"))?;
                    self.bounds.counts.add(Trial::Exit);
                }
                Matter::Proposal(id) => {
                    self.network.complete_exits();
                    let outcome = self.network.execute(&self.honest.governors[0], *id);
                    self.check(Actor::Honest)?;
                    ensure(self.bounds.executed.contains(id), || {
                        format!("the honest proposal {id} fails: {outcome:?}")
                    })?;
                    self.bounds.counts.add(Trial::Proposal);
                }
            }
        }
        Ok(())
    }

    /// Signers execute the payouts that they have voted for, and advance the queue if one of them has to wait.
    fn pay_providers(&mut self) -> Verdict {
        let signer = self.honest.servers[0].clone();
        let now = self.network.now();
        let followed = self.bounds.proposals.passed().filter(|(_, one)| one.is_honest && one.payout.is_some());
        let followed = followed.filter(|(_, one)| one.passed_at.is_some_and(|at| now < at + 16 * DAY));
        let mut is_waiting = false;
        for id in Vec::from_iter(followed.map(|(id, _)| id)) {
            match self.network.execute(&signer, id) {
                Ok(()) => self.check(Actor::Honest)?,
                Err(_) => is_waiting = true,
            }
        }
        while is_waiting && self.network.call(&signer, "multisig", &json!({"advance_payouts": {}})).is_ok() {
            self.check(Actor::Honest)?;
        }
        Ok(())
    }

    /// The members stop the payouts of stolen servers, but leave the servers in the group.
    pub fn pause_and_cancel(&mut self) -> Verdict {
        self.pause()?;
        let forged = self.bounds.proposals.passed().filter(|(_, one)| !one.is_honest && one.payout.is_some());
        let cancel = |(id, _)| self.network.message("multisig", &json!({"cancel": {"proposal_id": id}}), vec![]);
        let cancellations = Vec::from_iter(forged.map(cancel));
        cancellations.chunks(16).try_for_each(|messages| self.decide(messages))?;
        self.redeem_after_pause(!cancellations.is_empty())
    }

    /// The proposals of "If the master key has leaked" in `docs/governance.md`, each with the messages that `nym-cli` gives it.
    pub fn recover(&mut self) -> Verdict {
        self.pause()?;
        let has_backlog = self.bounds.proposals.passed().any(|(_, one)| !one.is_honest && one.payout.is_some());
        let leaked = self.network.generations()["in_service"]["epoch_id"].clone();
        for index in 0..self.row.servers() {
            self.replace_member(index)?;
            self.send_some(3)?;
        }
        let new_key = ["cancel_ceremony", "trigger_reset"];
        self.decide(&new_key.map(|step| self.network.message("dkg", &json!({step: {}}), vec![])))?;
        self.send_some(3)?;
        ensure(self.network.hold_ceremony(&self.honest.servers), || "the new key's ceremony does not end".to_owned())?;
        self.decide(&[self.network.message("dkg", &json!({"end_key_generation": {"epoch_id": leaked}}), vec![])])?;

        let generations = self.network.generations();
        let is_replaced =
            generations["in_service"]["resharing"] == false && generations["in_service"]["verified_keys"] == 4;
        ensure(is_replaced && list(&generations["outgoing"]).is_empty(), || {
            format!("the recovery leaves {generations}")
        })?;
        self.bounds.counts.add(Trial::Recovery);
        self.pause_for(0)?;
        self.redeem_after_pause(has_backlog)
    }

    fn replace_member(&mut self, index: usize) -> Verdict {
        let new = account(&format!("new server {index}"));
        let key = &self.honest.governors[index];
        let members = json!({"remove": [self.bounds.servers[0]], "add": [{"addr": new, "weight": 1}]});
        let mut messages = vec![
            self.network.message("group", &json!({"update_members": members}), vec![]),
            self.network.message("multisig", &json!({"set_governance_key": {"member": new, "key": key}}), vec![]),
        ];
        if self.network.generations()["ceremony"].is_null() {
            messages.push(self.network.message("dkg", &json!({"trigger_resharing": {}}), vec![]));
        }
        self.decide(&messages)?;
        self.bounds.servers.remove(0);
        self.honest.servers.push(new);
        // The manual says that what has passed with the old member's vote is void.
        self.bounds.proposals.live.values_mut().for_each(|proposal| proposal.has_lost_votes = true);
        self.honest.requests.retain(|request| matches!(request.matter, Matter::Exit(_)));
        self.network.wait(1);
        Ok(())
    }

    fn pause_for(&mut self, seconds: u64) -> Verdict {
        self.decide(&[self.network.message("ecash", &json!({"pause_payouts": {"duration_secs": seconds}}), vec![])])?;
        self.bounds.paused_until = self.network.now() + seconds;
        Ok(())
    }

    fn pause(&mut self) -> Verdict {
        self.pause_for(PAUSE)?;
        for request in self.honest.requests.iter_mut().filter(|request| matches!(request.matter, Matter::Payout(..))) {
            request.due += PAUSE;
        }
        self.send_some(3)?;
        // The limit has refilled by then.
        self.pass_time(PAUSE / 2)?;
        self.execute_all()
    }

    fn redeem_after_pause(&mut self, had_backlog: bool) -> Verdict {
        self.pass_time(self.bounds.paused_until - self.network.now())?;
        self.redeem_ticketbook(if had_backlog { Trial::PayoutAfterBacklog } else { Trial::Payout })
    }

    /// The adversary votes first, against it.
    fn pass(&mut self, messages: &[CosmosMsg]) -> Result<u64, String> {
        let proposed = self.network.propose(&self.honest.governors, messages);
        let id = proposed.map_err(|refusal| format!("honest members cannot propose: {refusal}"))?;
        self.network.vote(&self.adversary.keys, id, "no");
        self.network.vote(&self.honest.governors[1..], id, "yes");
        self.check(Actor::Honest).map(|()| id)
    }

    /// Passes an urgent proposal and executes it.
    fn decide(&mut self, messages: &[CosmosMsg]) -> Verdict {
        let id = self.pass(messages)?;
        let outcome = self.network.execute(&self.honest.governors[0], id);
        outcome.map_err(|refusal| format!("the honest proposal {id} fails: {refusal}"))?;
        self.check(Actor::Honest)
    }

    /// Every honest staker asks to leave, and has its stake a day later although no epoch ends.
    pub fn leave_all(&mut self) -> Verdict {
        let staker = account("staker");
        // Any of these may be queued or done already, after a removal.
        let _ = self.network.call(&staker, "vesting", &json!({"undelegate_from_mixnode": {"mix_id": 2}}));
        for node in 1..=HONEST_NODES {
            for owner in [&staker, &leaver(node)] {
                let _ = self.network.call(owner, "mixnet", &json!({"undelegate": {"node_id": node}}));
            }
            let _ = self.network.call(&operator(node), "mixnet", &json!({"unbond_nym_node": {}}));
        }
        self.check(Actor::Honest)?;
        self.send_some(4)?;
        self.pass_time(DAY)?;
        self.network.complete_exits();
        self.check(Actor::Honest)?;
        for owner in (1..=HONEST_NODES).flat_map(|node| [operator(node), leaver(node)]).chain([staker]) {
            let staked = self.bounds.facts.holdings.wealth[owner.as_str()] - self.network.balance(&owner);
            ensure(staked == vested(self.network, &owner), || format!("{owner} has not got all its stake back"))?;
        }
        self.bounds.counts.add(Trial::Exit);
        // A long queue of payouts may outlast this.
        while let Some(due) = self.honest.requests.iter().map(|request| request.due).max() {
            self.pass_time(due - self.network.now())?;
        }
        Ok(())
    }
}

/// The table's bound for a payout that passes behind so many tickets.
fn longest_wait(tickets: u128) -> u64 {
    let batches = f64::from(u32::try_from(tickets).unwrap()) / 10_000.0;
    let days = if batches <= 4.0 { 1.0 + batches } else { 5.0 + 4.0 * (batches / 4.0).ln() };
    Duration::from_secs(DAY).mul_f64(days).as_secs()
}

/// The coins in the vesting account of an owner.
fn vested(network: &Network, owner: &Addr) -> u128 {
    let accounts = network.entries("vesting", "acc");
    let Some((_, account)) = accounts.iter().find(|(key, _)| key == owner.as_bytes()) else { return 0 };
    let id = u32::try_from(number(&parse(account)["storage_key"])).unwrap();
    number(&network.stored("vesting", &[b"\0\x03blc".as_slice(), &id.to_be_bytes()].concat()))
}
