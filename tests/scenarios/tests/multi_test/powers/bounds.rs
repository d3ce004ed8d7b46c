//! What the adversary may gain and destroy. Each step of a game is compared with the state before it.

use std::collections::BTreeSet;

use cosmwasm_std::Addr;

use super::Row;
use super::counts::{Counts, Trial};
use super::facts::{Facts, Holdings};
use super::network::{BATCH, DAY, DEPOSITS, HONEST_NODES, Network, PRICE, TICKETBOOK, account, gateway};
use super::permitted::URGENT;
use super::proposals::{Ended, Proposal, Proposals};

/// Says which bound was exceeded.
pub type Verdict = Result<(), String>;

/// The default delay of a proposal, and the notice of a sweep.
pub const DELAY: u64 = 3 * DAY;
const SWEEP_NOTICE: u64 = 43 * DAY;
/// Base units by which a step may round a stake.
const ROUNDING: u128 = 20;
pub const BATCH_WORTH: u128 = BATCH / TICKETBOOK * PRICE;

pub fn ensure(holds: bool, breach: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(breach()) }
}

/// Who has sent the messages of a step.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Actor {
    Adversary,
    /// Also the adversary, where it follows the rules together with the others.
    Honest,
}

pub struct Bounds<'a> {
    pub counts: &'a mut Counts,
    pub facts: Facts,
    pub proposals: Proposals,
    /// Whether the adversary has a threshold of the governance keys.
    pub governs: bool,
    /// Its servers that are still members.
    pub servers: Vec<Addr>,
    /// The end of the honest members' pause.
    pub paused_until: u64,
    pub has_changed_settings: bool,
    /// The honest proposals that have been executed.
    pub executed: BTreeSet<u64>,
    accounts: BTreeSet<String>,
    began: u64,
    /// Times and amounts.
    payouts: Vec<(u64, u128)>,
    /// Times, and seconds of the daily limit.
    removals: Vec<(u64, u128)>,
    /// When the running sweep began, and the deposits since then.
    sweep: Option<(u64, u128)>,
    most_deposits: u128,
    largest_pool: u128,
    rewards: u128,
}

impl<'a> Bounds<'a> {
    pub fn new(network: &Network, counts: &'a mut Counts, row: Row, keys: &[Addr]) -> Self {
        let facts = Facts::first(network);
        let governs = row == Row::Members(3);
        let multisig = governs.then(|| network.address("multisig"));
        Self {
            counts,
            proposals: Proposals::new(network),
            governs,
            servers: keys[1..=row.servers()].to_vec(),
            paused_until: 0,
            has_changed_settings: false,
            executed: BTreeSet::new(),
            accounts: keys.iter().chain(&multisig).chain([&gateway()]).map(Addr::to_string).collect(),
            began: network.now(),
            payouts: Vec::new(),
            removals: Vec::new(),
            sweep: None,
            most_deposits: facts.holdings.deposits,
            largest_pool: facts.holdings.reward_pool,
            rewards: 0,
            facts,
        }
    }

    /// Whether the adversary has a threshold of the servers, or can give itself one.
    pub fn has_threshold(&self) -> bool {
        self.governs || self.servers.len() >= 3
    }

    /// How often something has been taken that a daily limit covers.
    pub fn takings(&self) -> usize {
        self.payouts.len() + self.removals.len()
    }

    /// Whether payouts have left less than a ticketbook of the first deposits.
    pub fn is_drained(&self) -> bool {
        self.payouts.iter().map(|(_, amount)| amount).sum::<u128>() + PRICE > DEPOSITS * PRICE
    }

    /// Checks all that has changed since the last call.
    pub fn check(&mut self, network: &Network, actor: Actor) -> Verdict {
        let facts = Facts::read(network, Some(&self.facts))?;
        let last = std::mem::replace(&mut self.facts, facts);
        let now = network.now();
        let ended = self.proposals.follow(network, actor == Actor::Honest);
        self.check_proposals(&ended, now)?;
        self.check_settings(&last, &ended, now)?;
        if actor == Actor::Adversary {
            self.check_quorum(&last, &ended)?;
            self.check_removals(&last.holdings, now)?;
        }
        let income = self.check_deposits(&last, &ended, now)? + self.check_rewards(network, &last.holdings)?;
        if !std::rc::Rc::ptr_eq(&last.holdings, &self.facts.holdings) {
            self.counts.add_if(actor == Actor::Adversary, Trial::Holdings);
            self.check_wealth(network, &last.holdings, income, actor)?;
        }
        Ok(())
    }

    /// Counts the promise that a proposal would have broken, had it not been refused just now.
    pub fn count_refusal(&mut self, id: u64, now: u64) {
        let Some(proposal) = self.proposals.live.get(&id) else { return };
        let today =
            |events: &[(u64, u128)]| events.iter().filter(|(at, _)| at + DAY > now).map(|(_, one)| one).sum::<u128>();
        if proposal.passed_at.is_none() {
            self.counts.add(Trial::Minority);
        } else if proposal.must_wait() && !proposal.has_waited(now) {
            self.counts.add(Trial::Delay);
            self.counts.add_if(proposal.has(URGENT), Trial::MixedDelay);
        } else if proposal.has(&["mixnet.carry_out_node_removal"]) {
            self.counts.add_if(today(&self.removals) > 0, Trial::RemovalLimit);
        } else if proposal.payout.is_some() {
            let is_paused = now < self.paused_until;
            self.counts.add_if(is_paused && !proposal.has_lost_votes, Trial::Pause);
            self.counts.add_if(!is_paused && proposal.has_lost_votes, Trial::ReplacedVoters);
            self.counts.add_if(!is_paused && today(&self.payouts) >= BATCH_WORTH, Trial::PayoutLimit);
        }
    }

    pub fn is_sweep_within_notice(&self, now: u64) -> bool {
        self.sweep.is_some_and(|(since, _)| now < since + SWEEP_NOTICE)
    }

    fn check_proposals(&mut self, ended: &Ended, now: u64) -> Verdict {
        for (id, proposal) in &ended.executed {
            let has_votes = proposal.is_honest || self.governs || self.has_threshold() && proposal.is_automatic();
            ensure(has_votes, || format!("proposal {id} was executed without a threshold of today's members"))?;
            ensure(!proposal.must_wait() || proposal.has_waited(now), || {
                format!("proposal {id} with {:?} was executed before its delay", proposal.messages)
            })?;
            // The offered account can accept at any time.
            self.has_changed_settings |= proposal.messages.iter().any(|name| name.ends_with(".offer_admin"));
            self.executed.extend(proposal.is_honest.then_some(id));
        }
        Ok(())
    }

    fn check_settings(&mut self, last: &Facts, ended: &Ended, now: u64) -> Verdict {
        if self.facts.settings == last.settings && self.facts.code == last.code {
            return Ok(());
        }
        self.counts.add(Trial::Settings);
        self.has_changed_settings = true;
        ensure(self.governs && now >= self.began + DELAY, || "settings or admins have changed".to_owned())?;
        // After one delay it may have made itself an admin, which needs no proposal.
        let may_change = |(_, proposal): &(u64, Proposal)| {
            proposal.has_waited(now) || proposal.messages.iter().any(|name| name.ends_with(".accept_admin"))
        };
        ensure(ended.executed.is_empty() || ended.executed.iter().any(may_change), || {
            "a proposal has changed settings or admins before its delay".to_owned()
        })
    }

    /// The members, their key, and what they decide.
    fn check_quorum(&mut self, last: &Facts, ended: &Ended) -> Verdict {
        let facts = &self.facts;
        let has_threshold = self.has_threshold();
        let honest_keys = |facts: &Facts| {
            let is_honest = |member: &[u8]| !self.accounts.contains(std::str::from_utf8(member).unwrap());
            Vec::from_iter(facts.governance_keys.iter().filter(|(member, _)| is_honest(member)).cloned())
        };
        let has_approved =
            facts.approved.iter().zip(&last.approved).any(|(now, before)| now.is_some() && now != before);
        let changes = [
            (facts.members != last.members, self.governs, "changed the members"),
            (honest_keys(facts) != honest_keys(last), self.governs, "changed another member's governance key"),
            (facts.pause != last.pause, self.governs, "changed the pause of payouts"),
            (facts.ceremony != last.ceremony, !self.servers.is_empty(), "begun a ceremony"),
            (facts.master_keys != last.master_keys, self.governs, "replaced the master key"),
            (facts.shares < last.shares, self.governs, "left the key with fewer shares"),
            (facts.revoked_keys != last.revoked_keys, self.governs, "revoked a key"),
            (facts.blacklisted > last.blacklisted, has_threshold, "blacklisted a key"),
            (has_approved, has_threshold, "approved rewards, roles or descriptions"),
        ];
        for (has_changed, may, change) in changes {
            ensure(!has_changed || may, || format!("it has {change}"))?;
        }
        self.counts.add_if(facts.revoked_keys > last.revoked_keys, Trial::Revocation);
        self.counts.add_if(facts.blacklisted > last.blacklisted, Trial::Blacklisting);
        self.counts.add_if(has_approved, Trial::DirectedRewards);
        let has_cancelled = ended.executed.iter().any(|(_, proposal)| proposal.has(&["multisig.cancel"]));
        let was_passed =
            ended.rejected.iter().any(|proposal| proposal.payout.is_some() && proposal.passed_at.is_some());
        self.counts.add_if(has_cancelled && was_passed, Trial::Cancellation);
        Ok(())
    }

    fn check_removals(&mut self, last: &Holdings, now: u64) -> Verdict {
        let allowance = last.nodes.values().map(|node| node.stake).sum::<u128>() / 20;
        for (id, node) in last.nodes.range(..=u128::from(HONEST_NODES)) {
            if !node.is_leaving && self.facts.holdings.nodes.get(id).is_none_or(|node| node.is_leaving) {
                ensure(self.governs, || format!("node {id} was removed"))?;
                self.counts.add(Trial::Removal);
                self.removals.push((now, u128::from(DAY) * node.stake / allowance.max(node.stake)));
                ensure_rate(&self.removals, DAY.into(), 0, "seconds of the removal limit")?;
            }
        }
        Ok(())
    }

    /// Returns how much of what has left the ecash contract the adversary may have received.
    fn check_deposits(&mut self, last: &Facts, ended: &Ended, now: u64) -> Result<u128, String> {
        let (before, after) = (last.holdings.deposits, self.facts.holdings.deposits);
        let swept = self.facts.swept - last.swept;
        let taken = before.saturating_sub(after + swept);
        if swept > 0 {
            let (since, later_deposits) = self.sweep.ok_or("deposits were swept without a notice")?;
            ensure(now >= since + SWEEP_NOTICE, || format!("deposits were swept after {} s", now - since))?;
            ensure(after + taken >= later_deposits.min(before), || "later deposits were swept".to_owned())?;
            self.counts.add(Trial::Sweep);
        }
        let (since, later_deposits) = self.sweep.unwrap_or((now, 0));
        self.sweep = self.facts.is_sweep_running.then_some((since, later_deposits + after.saturating_sub(before)));
        ensure(self.sweep.is_none() || self.governs, || "a sweep has begun".to_owned())?;

        self.most_deposits = self.most_deposits.max(after);
        if taken > 0 {
            ensure(now >= self.paused_until, || format!("{taken} were paid in a pause"))?;
            self.payouts.push((now, taken));
            // A higher price raises the worth of a batch, but only after five weeks.
            let batch = if now < self.began + 36 * DAY || !self.governs { BATCH_WORTH } else { self.most_deposits };
            ensure_rate(&self.payouts, batch.max(self.most_deposits / 4), batch, "deposits")?;
        }
        let (mut served, mut own) = (0, 0);
        for (_, proposal) in ended.executed.iter().filter(|(_, proposal)| proposal.is_honest) {
            if let Some((payee, tickets)) = &proposal.payout {
                let worth = tickets * PRICE / TICKETBOOK;
                served += worth;
                own += if self.accounts.contains(payee) { worth } else { 0 };
            }
        }
        self.counts.add_if(own > 0, Trial::Tickets);
        self.counts.add_if(taken > served, Trial::Theft);
        ensure(taken == served || self.has_threshold(), || format!("tickets worth {served} were paid with {taken}"))?;
        Ok(swept + if self.has_changed_settings { taken } else { own + taken.saturating_sub(served) })
    }

    /// Returns the rewards of the nodes on which the adversary had a stake before.
    fn check_rewards(&mut self, network: &Network, last: &Holdings) -> Result<u128, String> {
        let holdings = &self.facts.holdings;
        let paid = last.reward_pool.saturating_sub(holdings.reward_pool);
        self.largest_pool = self.largest_pool.max(holdings.reward_pool);
        if paid <= ROUNDING {
            return Ok(0);
        }
        self.rewards += paid;
        let seconds = network.now() - self.began;
        let days_to_pay_all = if self.governs { 100 } else { 1500 };
        let allowed = self.largest_pool * u128::from(seconds) / u128::from(DAY) / days_to_pay_all;
        ensure(self.rewards <= allowed, || format!("{seconds} s have earned {}, not at most {allowed}", self.rewards))?;
        let mut earned = 0;
        for (id, node) in &last.nodes {
            let mut stakers = node.owner.iter().chain(node.delegations.iter().map(|(owner, _)| owner));
            if stakers.any(|staker| self.accounts.contains(staker)) {
                earned += holdings.nodes.get(id).map_or(0, |now| now.stake.saturating_sub(node.stake));
            }
        }
        self.counts.add_if(earned > 0, Trial::Rewards);
        Ok(earned.min(paid))
    }

    /// The adversary gains at most its income, and nobody else loses anything.
    fn check_wealth(&self, network: &Network, last: &Holdings, income: u128, actor: Actor) -> Verdict {
        let wealth = |holdings: &Holdings, owner: &String| holdings.wealth.get(owner).copied().unwrap_or(0);
        let holdings = &*self.facts.holdings;
        let [before, after] =
            [last, holdings].map(|one| self.accounts.iter().map(|owner| wealth(one, owner)).sum::<u128>());
        ensure(after <= before + income + ROUNDING, || {
            format!("it has gained {}, not at most {income}", after - before)
        })?;
        // What these hold is checked as stakes, rewards and deposits. The buyer spends its own coins.
        let mut spenders = Vec::from_iter(["mixnet", "vesting", "ecash"].map(|name| network.address(name)));
        spenders.extend((actor == Actor::Honest).then(|| account("buyer")));
        for (owner, had) in &last.wealth {
            if !self.accounts.contains(owner) && spenders.iter().all(|spender| spender.as_str() != owner) {
                let lost = had.saturating_sub(wealth(holdings, owner));
                ensure(lost <= ROUNDING, || format!("{owner} has lost {lost}"))?;
            }
        }
        Ok(())
    }
}

/// One allowance and the overdraft can be taken at once, and one more for each day.
fn ensure_rate(events: &[(u64, u128)], allowance: u128, overdraft: u128, what: &str) -> Verdict {
    let now = events[events.len() - 1].0;
    let mut taken = 0;
    events.iter().rev().try_for_each(|(time, amount)| {
        taken += amount;
        let allowed = overdraft + allowance * u128::from(DAY + now - time) / u128::from(DAY);
        ensure(taken <= allowed, || {
            format!("{what}: {taken} were taken within {} s, not at most {allowed}", now - time)
        })
    })
}
