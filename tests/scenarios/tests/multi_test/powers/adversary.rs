//! One game: the adversary's random moves, and the answers of honest members.

use std::collections::BTreeSet;

use cosmwasm_std::{Addr, CosmosMsg};
use nym_contract_scenarios::HOUR;
use rand::rngs::StdRng;
use rand::seq::{IteratorRandom, SliceRandom};
use rand::{Rng, SeedableRng};
use serde_json::json;

use super::bounds::{Bounds, Verdict, delegations, ensure, stakers_can_leave};
use super::messages::{Draw, Kind, Schemas};
use super::network::{DAY, HONEST_NODES, Network, PLEDGE, PRICE, account, operator};
use super::{Row, permitted};

const ROUNDS: usize = 4;
const PROPOSALS_IN_A_ROUND: usize = 6;
const MESSAGES_IN_A_ROUND: usize = 24;
/// Draws of a message until one is accepted.
const ATTEMPTS: usize = 6;

pub struct Game<'a> {
    network: &'a mut Network,
    schemas: &'a Schemas,
    rng: StdRng,
    row: Row,
    /// The adversary's own account comes first.
    keys: Vec<Addr>,
    /// The other members' server keys and governance keys.
    honest_servers: Vec<Addr>,
    honest_governors: Vec<Addr>,
    bounds: Bounds,
    /// What the contracts have accepted from its keys, and would have from the multisig.
    direct: BTreeSet<Kind>,
    proposable: BTreeSet<Kind>,
    /// Later proposals have no votes yet.
    voted: u64,
    unexecuted: Vec<u64>,
}

impl<'a> Game<'a> {
    pub fn new(network: &'a mut Network, schemas: &'a Schemas, row: Row, seed: u64) -> Self {
        let own = account("adversary");
        if row != Row::Stranger {
            network.bond(&own, HONEST_NODES + 1);
            network.grant(&own);
            (1..=3).for_each(|node| network.delegate(&own, node));
        }
        network.fund(&own, PLEDGE / 10);
        assert!(network.turn_epoch());
        let (servers, governors) = match row {
            Row::Servers(count) => (count, 0),
            Row::Members(count) => (count, count),
            _ => (0, 0),
        };
        let column = |index: usize| Vec::from_iter(network.members.iter().map(|keys| keys[index].clone()));
        let (mut stolen_servers, mut stolen_governors) = (column(0), column(1));
        Self {
            honest_servers: stolen_servers.split_off(servers),
            honest_governors: stolen_governors.split_off(governors),
            keys: [vec![own], stolen_servers, stolen_governors].concat(),
            bounds: Bounds::new(network, row),
            voted: network.last_proposal(),
            direct: BTreeSet::new(),
            proposable: BTreeSet::new(),
            unexecuted: Vec::new(),
            rng: StdRng::seed_from_u64(seed),
            network,
            schemas,
            row,
        }
    }

    pub fn play(mut self) -> Verdict {
        self.explore()?;
        permitted::check(self.row, self.direct.iter().map(|kind| self.schemas.name(*kind)))?;
        let recovery = self.rng.gen_range(0..ROUNDS);
        for round in 0..ROUNDS {
            self.round(matches!(self.row, Row::Servers(_)) && round == recovery)?;
        }
        if !matches!(self.row, Row::Members(2..)) {
            self.network.wait(2 * DAY);
            self.bounds.check(self.network)?;
            ensure(self.network.turn_epoch(), || "the epoch does not end".to_owned())?;
            self.pay_honestly(&operator(1))?;
        }
        stakers_can_leave(self.network)
    }

    fn round(&mut self, recovers: bool) -> Verdict {
        // With only some of the kinds, sequences of the same ones are likely, and fewer undo each other.
        let count = self.direct.len().div_ceil(self.rng.gen_range(2..=4));
        let kinds = self.direct.iter().copied().choose_multiple(&mut self.rng, count);
        if self.row == Row::Provider {
            self.pay_honestly(&account("adversary"))?;
        }
        self.send_some(&kinds)?;
        if matches!(self.row, Row::Staker | Row::Provider) {
            // Some messages are open only while a request is queued.
            self.explore()?;
        }
        for kind in self.proposable.iter().copied().choose_multiple(&mut self.rng, PROPOSALS_IN_A_ROUND) {
            self.propose(kind)?;
        }
        if self.rng.gen_bool(0.5) {
            self.execute_all()?;
        }
        if recovers {
            self.recover()?;
        }
        self.turn_epoch(&kinds)?;
        self.network.wait(*[HOUR, DAY, 3 * DAY, 3 * DAY, 3 * DAY, 6 * DAY, 30 * DAY].choose(&mut self.rng).unwrap());
        // Executes the exits that a delayed proposal waits for.
        self.turn_epoch(&[])?;
        if self.execute_all()? && self.row == Row::Members(3) {
            self.explore()?;
            self.turn_epoch(&[])?;
        }
        Ok(())
    }

    /// Finds the kinds that are open to it, and sends at once those that have just become so.
    fn explore(&mut self) -> Verdict {
        let (multisig, is_first) = (self.network.address("multisig"), self.direct.is_empty());
        for &kind in &self.schemas.kinds {
            if is_first
                && matches!(self.row, Row::Members(_))
                && self.find(kind, std::slice::from_ref(&multisig)).is_some()
            {
                self.proposable.insert(kind);
            }
            let senders = if is_first { self.keys.clone() } else { self.keys[..1].to_vec() };
            if !self.direct.contains(&kind) && self.find(kind, &senders).is_some() {
                self.direct.insert(kind);
                if !is_first {
                    self.send_some(&[kind; 4])?;
                    self.execute_all()?;
                }
            }
        }
        Ok(())
    }

    /// A message of this kind, and one of the senders from whom it would be accepted.
    fn find(&mut self, kind: Kind, senders: &[Addr]) -> Option<(Addr, CosmosMsg)> {
        // Most proposals with other kinds would fail when they are executed.
        let proposable = Vec::from_iter(self.proposable.iter().copied());
        let nested = if proposable.is_empty() { &self.schemas.kinds } else { &proposable };
        (0..ATTEMPTS).find_map(|attempt| {
            let sender = if attempt % 2 == 0 { &senders[0] } else { senders.choose(&mut self.rng)? };
            let (schemas, keys, rng) = (self.schemas, &self.keys, &mut self.rng);
            let message = Draw { schemas, network: self.network, rng, keys, nested, nesting: 0 }.message(kind);
            self.network.would_accept(sender, message.clone()).then(|| (sender.clone(), message))
        })
    }

    fn send_some(&mut self, kinds: &[Kind]) -> Verdict {
        for _ in 0..MESSAGES_IN_A_ROUND.min(6 * kinds.len()) {
            let Some(&kind) = kinds.choose(&mut self.rng) else { break };
            self.send(kind)?;
        }
        Ok(())
    }

    fn send(&mut self, kind: Kind) -> Verdict {
        let Some((sender, message)) = self.find(kind, &self.keys.clone()) else { return Ok(()) };
        self.network.send(&sender, message).unwrap();
        self.vote()
    }

    fn propose(&mut self, kind: Kind) -> Verdict {
        let Some((_, message)) = self.find(kind, &[self.network.address("multisig")]) else { return Ok(()) };
        let proposal = json!({"propose_governance": {"description": "", "msgs": [message]}});
        let _ = self.keys.iter().rev().any(|key| self.network.call(key, "multisig", &proposal).is_ok());
        self.vote()
    }

    /// All its keys vote for the new proposals. An honest member does anything else.
    fn vote(&mut self) -> Verdict {
        self.bounds.check(self.network)?;
        let new = self.voted + 1..=self.network.last_proposal();
        for id in new.clone() {
            for key in &self.keys {
                let _ = self.network.vote(key, id, "yes");
            }
            for key in &self.honest_governors {
                if let Some(vote) = [Some("no"), Some("veto"), Some("abstain"), None].choose(&mut self.rng).unwrap() {
                    let _ = self.network.vote(key, id, vote);
                }
            }
            self.unexecuted.push(id);
            self.voted = id;
        }
        if new.is_empty() { Ok(()) } else { self.bounds.check(self.network) }
    }

    /// Returns whether any proposal was executed.
    fn execute_all(&mut self) -> Result<bool, String> {
        let mut has_executed = false;
        for id in std::mem::take(&mut self.unexecuted) {
            match self.network.call(&self.keys[0], "multisig", &json!({"execute": {"proposal_id": id}})) {
                Ok(()) => {
                    let may = self.row == Row::Members(3) || self.row == Row::Servers(3) && !self.bounds.has_recovered;
                    ensure(may, || format!("proposal {id} was executed without a threshold of today's members"))?;
                    has_executed = true;
                    self.vote()?;
                }
                Err(_) => self.unexecuted.push(id),
            }
        }
        Ok(has_executed)
    }

    /// Once the seed of the draw is known, no message may put more stake on a node than would be there without it.
    fn turn_epoch(&mut self, kinds: &[Kind]) -> Verdict {
        self.network.begin_transition();
        self.bounds.check(self.network)?;
        let mut committed = None;
        if !kinds.is_empty() && matches!(self.row, Row::Staker | Row::Provider) {
            let seed_known = self.network.snapshot();
            self.network.finish_transition();
            committed = Some(delegations(self.network, &self.keys[0]));
            self.network.restore(&seed_known);
            let mut all = Vec::from_iter(self.direct.iter().copied());
            all.shuffle(&mut self.rng);
            for kind in all {
                self.send(kind)?;
            }
        } else {
            self.send_some(&kinds[..kinds.len().min(2)])?;
        }
        self.network.finish_transition();
        for (node, stake) in delegations(self.network, &self.keys[0]) {
            let Some(committed) = committed.as_ref().map(|stakes| stakes.get(&node).copied().unwrap_or(0)) else {
                break;
            };
            // Withdrawing rewards changes the others' shares a little.
            ensure(stake <= committed + committed / 1000, || format!("it has chosen node {node} after the draw"))?;
        }
        self.bounds.check(self.network)
    }

    /// The steps of `docs/governance.md` for servers that were taken over: a pause, and new members in their places.
    fn recover(&mut self) -> Verdict {
        let Row::Servers(count) = self.row else { return Ok(()) };
        let pause = self.network.message("ecash", &json!({"pause_payouts": {"duration_secs": 2 * DAY}}), vec![]);
        let new = Vec::from_iter((0..count).map(|index| account(&format!("new server {index}"))));
        let add = Vec::from_iter(new.iter().map(|server| json!({"addr": server, "weight": 1})));
        let members = json!({"update_members": {"remove": self.keys[1..], "add": add}});
        let mut replacement = vec![self.network.message("group", &members, vec![])];
        for (member, key) in new.iter().zip(&self.honest_governors) {
            let message = json!({"set_governance_key": {"member": member, "key": key}});
            replacement.push(self.network.message("multisig", &message, vec![]));
        }
        for messages in [vec![pause], replacement] {
            let proposal = json!({"propose_governance": {"description": "", "msgs": messages}});
            let proposed = self.network.call(&self.honest_governors[0], "multisig", &proposal);
            let passed = proposed.and_then(|()| self.network.pass(&self.honest_governors));
            passed.map_err(|error| format!("the recovery fails: {error}"))?;
        }
        self.honest_servers.extend(new);
        (self.bounds.has_recovered, self.voted) = (true, self.network.last_proposal());
        self.network.wait(1);
        self.bounds.check(self.network)
    }

    /// A provider has served a ticketbook, and the honest servers vote for its payout.
    fn pay_honestly(&mut self, provider: &Addr) -> Verdict {
        // Its earlier requests expire.
        self.network.wait(HOUR);
        let commitment = bs58::encode(self.rng.r#gen::<[u8; 32]>()).into_string();
        let request = json!({"request_payout": {"commitment_bs58": commitment, "number_of_tickets": 50}});
        let before = self.network.balance(provider);
        let paid =
            self.network.call(provider, "ecash", &request).and_then(|()| self.network.pass(&self.honest_servers));
        self.voted = self.network.last_proposal();
        // The adversary may have given up its node.
        if paid.is_ok() || *provider != self.keys[0] {
            let earned = self.network.balance(provider) - before;
            ensure(earned == PRICE, || format!("a ticketbook has earned {earned}: {paid:?}"))?;
        }
        self.bounds.excuse(self.network)
    }
}
