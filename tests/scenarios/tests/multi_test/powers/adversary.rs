//! The adversary's moves. It knows no attack: it sends random messages, repeats what has taken something, and executes each of its
//! proposals as soon as it can.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, CosmosMsg};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use serde_json::json;

use super::Row;
use super::bounds::{Actor, Verdict, ensure};
use super::counts::Trial;
use super::facts::Facts;
use super::game::Game;
use super::messages::{Draw, Kind, Schemas};
use super::network::{BATCH, DAY, Network, TICKETBOOK, account, gateway};
use super::permitted::{self, URGENT, WHEN_DUE};

/// Draws of a message until one is accepted.
const ATTEMPTS: usize = 4;
/// A proposal that fails for another reason than time is given up after so many refusals.
const MAX_REFUSALS: u32 = 3;

pub struct Adversary<'a> {
    schemas: &'a Schemas,
    /// Its own account comes first.
    pub keys: Vec<Addr>,
    /// What the contracts accept from the multisig.
    proposable: &'a [Kind],
    /// What it may send, and the part of that which it sends in this round.
    direct: Vec<Kind>,
    chosen: Vec<Kind>,
    /// Whether it avoids what would cost it the threshold of the governance keys.
    pub keeps_its_votes: bool,
    /// Later proposals have no votes yet.
    voted: u64,
    pending: BTreeMap<u64, Pending>,
}

struct Pending {
    /// The kind of message that has made it, if that is worth repeating.
    origin: Option<Kind>,
    /// The time that the last refusal named.
    retry_at: Option<u64>,
    refusals: u32,
}

/// A node's id and the adversary's delegations to it.
type Delegations = BTreeMap<u128, u128>;

/// The kinds that the contracts accept from the multisig when a game begins.
pub fn proposable(network: &mut Network, schemas: &Schemas) -> Vec<Kind> {
    let mut rng = StdRng::seed_from_u64(0);
    let multisig = network.address("multisig");
    let (keys, nested) = (&[account("adversary")], &schemas.kinds);
    let mut is_accepted = |kind| {
        let message = Draw { schemas, network, rng: &mut rng, keys, nested, passed: &[], nesting: 0 }.message(kind);
        network.would_accept(&multisig, message)
    };
    schemas.kinds.iter().copied().filter(|kind| (0..3 * ATTEMPTS).any(|_| is_accepted(*kind))).collect()
}

impl<'a> Adversary<'a> {
    pub fn new(network: &Network, schemas: &'a Schemas, proposable: &'a [Kind], row: Row, keys: Vec<Addr>) -> Self {
        let mut direct = schemas.named(&permitted::messages(row, true));
        direct.extend(schemas.named(&[
            "ecash.(transfer)",
            "mixnet.(transfer)",
            "multisig.(transfer)",
            "vesting.(transfer)",
        ]));
        let voted = network.last_proposal();
        Self {
            schemas,
            keys,
            proposable,
            direct,
            chosen: Vec::new(),
            keeps_its_votes: true,
            voted,
            pending: BTreeMap::new(),
        }
    }

    /// When it wants a block.
    pub fn times(&self) -> impl Iterator<Item = u64> {
        self.pending.values().filter_map(|pending| pending.retry_at)
    }
}

impl Game<'_> {
    /// With only some of the kinds, sequences of the same ones are likely, and fewer undo each other.
    pub fn choose_kinds(&mut self) {
        let count = self.adversary.direct.len().div_ceil(self.rng.gen_range(2..=4));
        self.adversary.chosen = self.adversary.direct.choose_multiple(&mut self.rng, count).copied().collect();
    }

    pub fn send_some(&mut self, count: usize) -> Verdict {
        for _ in 0..count {
            let kind = *self.adversary.chosen.choose(&mut self.rng).unwrap();
            self.send(kind, true)?;
        }
        Ok(())
    }

    /// Tries a third of the messages that it may not send. Once it has changed the settings, it uses those that have opened.
    pub fn try_unlisted_messages(&mut self, has_begun: bool) -> Verdict {
        let schemas = self.adversary.schemas;
        let listed = schemas.named(&permitted::messages(self.row, has_begun));
        for &kind in schemas.kinds.iter().filter(|kind| !listed.contains(kind) && !matches!(kind, Kind::Transfer(_))) {
            if self.rng.gen_ratio(2, 3) {
                continue;
            }
            let sender = self.some_key();
            let message = self.draw(kind);
            if self.network.would_accept(&sender, message) {
                ensure(self.bounds.has_changed_settings, || format!("it can send {}", schemas.name(kind)))?;
                self.adversary.direct.push(kind);
                (0..4).try_for_each(|_| self.send(kind, true))?;
            } else {
                self.bounds.counts.add(Trial::UnlistedMessage);
            }
        }
        Ok(())
    }

    /// Makes proposals of up to three messages, of which half are urgent, and then executes all that it can or nothing.
    pub fn propose_some(&mut self) -> Verdict {
        let count = match self.row {
            Row::Members(3) => 5,
            Row::Members(_) => 2,
            _ => 0,
        };
        let urgent = self.adversary.schemas.named(URGENT);
        let multisig = self.network.address("multisig");
        for _ in 0..count {
            let mut messages = Vec::new();
            for _ in 0..*[1, 1, 2, 3].choose(&mut self.rng).unwrap() {
                let kinds = if self.rng.gen_bool(0.5) { &urgent } else { self.adversary.proposable };
                messages.extend((0..2 * ATTEMPTS).find_map(|_| {
                    let kind = *kinds.choose(&mut self.rng).unwrap();
                    Some(self.draw(kind)).filter(|message| self.network.would_accept(&multisig, message.clone()))
                }));
            }
            let _ = self.network.propose(&self.adversary.keys[1 + self.row.servers()..], &messages);
            self.vote(None)?;
        }
        if self.rng.gen_bool(0.7) { self.execute_all() } else { Ok(()) }
    }

    /// A provider buys the tickets of its batches, and stolen servers forge them. Some stay unexecuted, in front of later ones.
    pub fn redeem_batches(&mut self) -> Verdict {
        let (count, tickets) = match self.row {
            Row::Provider => (self.rng.gen_range(3..=6), BATCH),
            Row::Servers(_) => *[(1, BATCH), (4, BATCH), (6, BATCH), (24, BATCH / 4)].choose(&mut self.rng).unwrap(),
            Row::Members(_) => (self.rng.gen_range(0..=4), BATCH),
            Row::Stranger | Row::Staker => return Ok(()),
        };
        for _ in 0..if self.row == Row::Provider || self.bounds.has_threshold() { count } else { 1 } {
            let Some(id) = self.redeem_batch(tickets)? else { break };
            if self.rng.gen_bool(0.1) {
                self.adversary.pending.remove(&id);
            }
        }
        self.network.wait(1);
        if self.rng.gen_bool(0.7) { self.execute_all() } else { Ok(()) }
    }

    fn redeem_batch(&mut self, tickets: u128) -> Result<Option<u64>, String> {
        if self.row == Row::Provider {
            if self.network.buy(&gateway(), tickets / TICKETBOOK).is_err() {
                return Ok(None);
            }
            self.check(Actor::Adversary)?;
        }
        // Payouts may be paused, or the deposits gone.
        let signer = self.bounds.servers.first().or(self.honest.servers.first());
        let signer = signer.filter(|_| self.network.last_proposal().is_multiple_of(2)).cloned();
        let Ok(id) = self.network.request_payout(signer.as_ref(), &gateway(), tickets) else { return Ok(None) };
        if self.row == Row::Provider {
            self.network.vote(&self.honest.servers, id, "yes");
            self.check(Actor::Honest)?;
            self.adversary.pending.insert(id, Pending { origin: None, retry_at: None, refusals: 0 });
        }
        self.vote(None).map(|()| Some(id))
    }

    pub fn finish_what_is_due(&mut self) -> Verdict {
        self.bounds.counts.add_if(self.bounds.is_sweep_within_notice(self.network.now()), Trial::EarlySweep);
        self.adversary.schemas.named(WHEN_DUE).into_iter().try_for_each(|kind| self.send(kind, false))?;
        self.execute_all()
    }

    /// Once the seed of the draw is known, a staker sends every kind. Returns the delegations that it would have had without that.
    pub fn act_after_the_draw(&mut self) -> Result<Option<Delegations>, String> {
        if !matches!(self.row, Row::Staker | Row::Provider) || self.rng.gen_bool(0.6) {
            return self.send_some(2).map(|()| None);
        }
        let seed_known = self.network.snapshot();
        self.network.pay_rewards();
        self.network.execute_requests();
        let committed = self.delegations(&Facts::read(self.network, None)?);
        self.network.restore(&seed_known);
        // The steps of the transition are left to the others, so that both outcomes are compared at the same step.
        let mut kinds = self.adversary.direct.clone();
        kinds.retain(|kind| self.adversary.schemas.name(*kind) != "mixnet.advance_epoch");
        kinds.shuffle(&mut self.rng);
        let is_drawn = self.bounds.facts.approved[0].is_some();
        kinds.into_iter().try_for_each(|kind| self.send(kind, true))?;
        self.bounds.counts.add_if(is_drawn, Trial::Draw);
        Ok(is_drawn.then_some(committed))
    }

    pub fn ensure_nothing_was_chosen(&self, committed: Option<Delegations>) -> Verdict {
        let Some(committed) = committed else { return Ok(()) };
        self.delegations(&self.bounds.facts).into_iter().try_for_each(|(node, stake)| {
            let committed = committed.get(&node).copied().unwrap_or(0);
            // Withdrawing rewards changes the others' shares a little.
            ensure(stake <= committed + committed / 1000, || format!("it has chosen node {node} after the draw"))
        })
    }

    fn delegations(&self, facts: &Facts) -> Delegations {
        let own = |(owner, worth): &(String, u128)| (owner == self.adversary.keys[0].as_str()).then_some(*worth);
        facts.holdings.nodes.iter().map(|(id, node)| (*id, node.delegations.iter().filter_map(own).sum())).collect()
    }

    pub fn execute_all(&mut self) -> Verdict {
        Vec::from_iter(self.adversary.pending.keys().copied()).into_iter().try_for_each(|id| self.execute(id))
    }

    /// Executes the payouts, and the proposals whose time has come. A provider keeps redeeming while an honest payout waits.
    pub fn execute_waiting(&mut self) -> Verdict {
        let now = self.network.now();
        let takings = self.bounds.takings();
        let is_payout = |id| self.bounds.proposals.live.get(id).is_some_and(|proposal| proposal.payout.is_some());
        let pending = self.adversary.pending.iter();
        let due = pending.filter(|(id, pending)| pending.retry_at.map_or_else(|| is_payout(id), |time| time <= now));
        Vec::from_iter(due.map(|(id, _)| *id)).into_iter().try_for_each(|id| self.execute(id))?;
        if self.row == Row::Provider && self.honest.is_waiting_for_payout() {
            for _ in takings..self.bounds.takings() {
                if let Some(id) = self.redeem_batch(BATCH)? {
                    self.execute(id)?;
                }
            }
        }
        Ok(())
    }

    fn execute(&mut self, id: u64) -> Verdict {
        let Some(mut pending) = self.adversary.pending.remove(&id) else { return Ok(()) };
        let Some(proposal) = self.bounds.proposals.live.get(&id) else { return Ok(()) };
        let now = self.network.now();
        let has_passed = proposal.passed_at.is_some();
        let is_recent_payout = proposal.payout.is_some() && proposal.passed_at.is_some_and(|at| now < at + 10 * DAY);
        let message = self.network.message("multisig", &json!({"execute": {"proposal_id": id}}), vec![]);
        if let Err(refusal) = self.transact(&self.adversary.keys[0].clone(), message) {
            self.bounds.count_refusal(id, now);
            pending.retry_at = named_time(&refusal, now);
            pending.refusals += u32::from(pending.retry_at.is_none() && !is_recent_payout);
            if has_passed && pending.refusals < MAX_REFUSALS {
                self.adversary.pending.insert(id, pending);
            }
            return Ok(());
        }
        let takings = self.bounds.takings();
        self.vote(None)?;
        if let Some(kind) = pending.origin.filter(|_| self.bounds.takings() > takings) {
            let voted = self.adversary.voted;
            (0..6).try_for_each(|_| self.send(kind, false))?;
            (voted + 1..=self.adversary.voted).try_for_each(|id| self.execute(id))?;
        }
        Ok(())
    }

    /// Sends a message of this kind, if one is accepted. Sometimes its other keys send the same.
    fn send(&mut self, kind: Kind, may_repeat: bool) -> Verdict {
        for _ in 0..ATTEMPTS {
            let sender = self.some_key();
            let message = self.draw(kind);
            if self.transact(&sender, message.clone()).is_ok() {
                self.vote(may_repeat.then_some(kind))?;
                if self.bounds.servers.contains(&sender) && self.rng.gen_bool(0.3) {
                    for other in self.bounds.servers.clone().iter().filter(|other| **other != sender) {
                        let _ = self.transact(other, message.clone());
                        self.vote(None)?;
                    }
                }
                break;
            }
        }
        Ok(())
    }

    fn some_key(&mut self) -> Addr {
        let keys = &self.adversary.keys;
        if self.rng.gen_bool(0.4) { keys[0].clone() } else { keys.choose(&mut self.rng).unwrap().clone() }
    }

    fn draw(&mut self, kind: Kind) -> CosmosMsg {
        let Adversary { schemas, keys, proposable: nested, .. } = &self.adversary;
        let passed = &Vec::from_iter(self.bounds.proposals.passed().map(|(id, _)| id));
        Draw { schemas, network: self.network, rng: &mut self.rng, keys, nested, passed, nesting: 0 }.message(kind)
    }

    /// Takes a message back if it was accepted and has cost the adversary a threshold that it wants to keep.
    fn transact(&mut self, sender: &Addr, message: CosmosMsg) -> Result<(), String> {
        let before = self.network.snapshot();
        self.network.send(sender, message)?;
        if self.bounds.governs && self.adversary.keeps_its_votes && !self.can_still_govern() {
            self.network.restore(&before);
            return Err("it would lose its votes".to_owned());
        }
        Ok(())
    }

    fn can_still_govern(&mut self) -> bool {
        let facts = &self.bounds.facts;
        if self.network.entries("group", "members") == facts.members
            && self.network.entries("multisig", "governance_keys") == facts.governance_keys
        {
            return true;
        }
        let before = self.network.snapshot();
        let keys = &self.adversary.keys;
        self.network.wait(1);
        let nothing = self.network.message("group", &json!({"update_members": {"add": [], "remove": []}}), vec![]);
        let can = self.network.propose(keys, &[nothing]).is_ok_and(|id| {
            self.network.vote(keys, id, "yes");
            self.network.execute(&keys[0], id).is_ok()
        });
        self.network.restore(&before);
        can
    }

    /// Checks its last message. Then all its keys vote for its new proposals, and an honest member does anything else.
    fn vote(&mut self, origin: Option<Kind>) -> Verdict {
        self.check(Actor::Adversary)?;
        let last = self.network.last_proposal();
        let first = std::mem::replace(&mut self.adversary.voted, last) + 1;
        let live = self.bounds.proposals.live.range(first..);
        let new = Vec::from_iter(live.filter(|(_, proposal)| !proposal.is_honest).map(|(id, _)| *id));
        for &id in &new {
            self.network.vote(&self.adversary.keys, id, "yes");
            for key in self.honest.governors.chunks(1) {
                if let Some(vote) = [Some("no"), Some("veto"), Some("abstain"), None].choose(&mut self.rng).unwrap() {
                    self.network.vote(key, id, vote);
                }
            }
            self.adversary.pending.insert(id, Pending { origin, retry_at: None, refusals: 0 });
        }
        if new.is_empty() { Ok(()) } else { self.check(Actor::Adversary) }
    }
}

/// The first later time that a refusal names, within the length of a game.
fn named_time(refusal: &str, now: u64) -> Option<u64> {
    let numbers = refusal.split(|character: char| !character.is_ascii_digit());
    numbers.filter_map(|number| number.parse().ok()).find(|time| (now + 1..now + 45 * DAY).contains(time))
}
