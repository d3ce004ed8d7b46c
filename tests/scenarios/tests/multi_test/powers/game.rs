//! The course of one game: rounds in which both sides act, and then 45 days in which everything that is pending comes due.

use cosmwasm_std::Addr;
use nym_contract_scenarios::HOUR;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};

use super::Row;
use super::adversary::Adversary;
use super::bounds::{Actor, Bounds, Verdict, ensure};
use super::counts::{Counts, Trial};
use super::honest::Honest;
use super::messages::{Kind, Schemas};
use super::network::{DAY, HONEST_NODES, Network, PLEDGE, SMALL_PLEDGE, STAKE, account, gateway};

const ROUNDS: usize = 3;
const ROUND_LENGTHS: [u64; 6] = [HOUR, DAY, 3 * DAY, 4 * DAY, 6 * DAY, 30 * DAY];
/// The days between the adversary's last attempts. Together they outlast the notice of a sweep.
const LAST_DAYS: [u64; 6] = [1, 3, 7, 10, 21, 3];

pub struct Game<'a> {
    pub network: &'a mut Network,
    pub rng: StdRng,
    pub row: Row,
    pub bounds: Bounds<'a>,
    pub adversary: Adversary<'a>,
    pub honest: Honest,
}

impl<'a> Game<'a> {
    pub fn new(
        network: &'a mut Network,
        schemas: &'a Schemas,
        proposable: &'a [Kind],
        counts: &'a mut Counts,
        row: Row,
        seed: u64,
    ) -> Self {
        let own = account("adversary");
        if row != Row::Stranger {
            network.bond(&own, HONEST_NODES + 1, PLEDGE);
            network.bond(&gateway(), HONEST_NODES + 2, SMALL_PLEDGE);
            network.fund(&gateway(), 3 * STAKE);
            network.grant(&own);
            (1..=3).for_each(|node| network.delegate(&own, node, STAKE));
        }
        network.fund(&own, PLEDGE / 10);
        network.turn_epoch();
        let column = |index: usize| Vec::from_iter(network.members.iter().map(|keys| keys[index].clone()));
        let (mut servers, mut governors) = (column(0), column(1));
        let stolen_governors = if let Row::Members(count) = row { count } else { 0 };
        let honest = Honest::new(servers.split_off(row.servers()), governors.split_off(stolen_governors));
        let keys = [vec![own], servers, governors].concat();
        Self {
            bounds: Bounds::new(network, counts, row, &keys),
            adversary: Adversary::new(network, schemas, proposable, row, keys),
            rng: StdRng::seed_from_u64(seed),
            honest,
            network,
            row,
        }
    }

    pub fn play(mut self) -> Verdict {
        self.try_unlisted_messages(false)?;
        // Honest members may pause in one round and recover in another, or do neither.
        let [pause, recovery] = [(); 2].map(|()| self.rng.gen_range(0..=ROUNDS));
        for round in 0..ROUNDS {
            self.adversary.keeps_its_votes = round + 1 < ROUNDS;
            self.begin_round()?;
            match self.row {
                Row::Servers(_) if round == recovery => self.recover()?,
                Row::Servers(_) if round == pause => self.pause_and_cancel()?,
                _ => {}
            }
            self.end_round()?;
        }
        for days in LAST_DAYS {
            self.pass_time(days * DAY)?;
            self.finish_what_is_due()?;
        }
        self.use_the_network()?;
        self.turn_epoch()?;
        self.pass_time(4 * DAY)?;
        self.leave_all()
    }

    fn begin_round(&mut self) -> Verdict {
        self.choose_kinds();
        self.send_some(12)?;
        self.redeem_batches()?;
        self.use_the_network()?;
        self.send_some(12)?;
        self.try_unlisted_messages(true)?;
        self.propose_some()
    }

    fn end_round(&mut self) -> Verdict {
        self.hold_ceremony()?;
        self.propose_some()?;
        self.turn_epoch()?;
        let length = *ROUND_LENGTHS.choose(&mut self.rng).unwrap();
        self.pass_time(length)?;
        // Executes the exits that a delayed proposal waits for.
        self.turn_epoch()?;
        self.execute_all()
    }

    pub fn check(&mut self, actor: Actor) -> Verdict {
        self.bounds.check(self.network, actor)
    }

    /// There is a block at each time that a refusal has named or a promise comes due, and the adversary is first in it.
    pub fn pass_time(&mut self, seconds: u64) -> Verdict {
        let end = self.network.now() + seconds;
        loop {
            let now = self.network.now();
            let times = self.adversary.times().chain(self.honest.times(now));
            self.network.wait(times.filter(|time| *time > now).fold(end, u64::min) - now);
            self.execute_waiting()?;
            self.follow_requests()?;
            if self.network.now() == end {
                return Ok(());
            }
        }
    }

    /// The servers that follow the rules in the next procedure. Stolen ones do so half of the time.
    pub fn willing_servers(&mut self) -> Vec<Addr> {
        let stolen = if self.rng.gen_bool(0.5) { &self.bounds.servers[..] } else { &[] };
        [&self.honest.servers, stolen].concat()
    }

    /// The adversary's servers go as far as they can alone.
    fn hold_ceremony(&mut self) -> Verdict {
        if !self.bounds.servers.is_empty() && self.rng.gen_bool(0.3) {
            self.network.hold_ceremony(&self.bounds.servers);
            self.check(Actor::Adversary)?;
        }
        self.network.hold_ceremony(&[&self.honest.servers[..], &self.bounds.servers].concat());
        self.check(Actor::Honest)
    }

    /// The adversary's servers try each approval alone first. Without enough others, the epoch ends at its deadline.
    fn turn_epoch(&mut self) -> Verdict {
        let (mut rewarders, seconds) = self.network.rewarders();
        self.pass_time(seconds.clamp(1, 30 * DAY))?;
        let before = self.network.transition();
        let alone = if self.rng.gen_bool(0.4) { self.bounds.servers.clone() } else { Vec::new() };
        self.bounds.counts.add_if(!alone.is_empty() && !self.bounds.has_threshold(), Trial::MinorityRewards);
        let willing = self.willing_servers();
        rewarders.retain(|rewarder| self.bounds.governs || willing.contains(rewarder));
        rewarders.sort_by_key(|rewarder| self.bounds.servers.contains(rewarder));

        self.network.approve_rewards(&alone);
        self.check(Actor::Adversary)?;
        self.network.approve_rewards(&rewarders);
        self.check(Actor::Honest)?;
        let committed = self.act_after_the_draw()?;
        self.network.pay_rewards();
        self.check(Actor::Honest)?;
        self.network.execute_requests();
        self.check(Actor::Honest)?;
        self.ensure_nothing_was_chosen(committed)?;
        if !alone.is_empty() {
            self.network.approve_roles(&alone, &self.network.now().to_be_bytes());
            self.check(Actor::Adversary)?;
        }
        let has_roles = self.network.approve_roles(&rewarders, &[]);
        self.check(Actor::Honest)?;
        self.bounds.counts.add_if(has_roles && willing == self.honest.servers && !self.bounds.governs, Trial::Epoch);
        if self.network.transition()["epoch"] == before["epoch"] {
            // A transition that began at its deadline has no new roles.
            let has_begun = before["state"] != "in_progress";
            ensure(has_begun || self.bounds.servers.len() > 1, || "honest servers cannot end the epoch".to_owned())?;
            self.end_epoch_at_deadline(&before["epoch"])?;
        }
        Ok(())
    }

    fn end_epoch_at_deadline(&mut self, epoch: &serde_json::Value) -> Verdict {
        self.pass_time(HOUR / 6)?;
        for _ in 0..3 {
            if self.network.transition()["epoch"] == *epoch {
                self.network.advance_epoch();
                self.check(Actor::Honest)?;
            }
        }
        let has_ended = self.network.transition()["epoch"] != *epoch;
        ensure(has_ended || self.bounds.governs, || "the epoch does not end".to_owned())
    }
}
