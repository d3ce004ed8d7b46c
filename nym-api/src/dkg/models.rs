//! Exhaustive checks of key shares across ceremonies, absences, restores and stale reads, and of two copies of one signer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nym_dkg_contract::{holders_after_repair, threshold_among};
use stateright::{Model, Property};

use super::Record;
use super::facts::{Dealer, Facts, Phase};
use super::machine::{Elapsed, Holdings, Planner, Turns};
use super::repair::Situation;
use super::step::Step;
use crate::fence::{Responder, Standing, TAKEOVER_DELAY};

/// The keys in service are always of this epoch, and a ceremony is of the next.
const EPOCH: u64 = 1;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
struct Member {
    is_down: bool,
    holds_share: bool,
    /// Of the running ceremony.
    has_decryption_key: bool,
    is_registered: bool,
    /// Since it has registered.
    is_restored: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Quorum {
    members: Vec<Member>,
    /// The shares that the chain lists, and their threshold.
    keys: (u32, u64),
    /// Whether a member has begun the ceremony that runs.
    ceremony: Option<bool>,
    was_weakened_by_member: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Event {
    GoDownOrUp(usize),
    /// `is_stale`: its node answers from before the ceremony.
    Pass {
        member: usize,
        is_stale: bool,
    },
    Restore {
        member: usize,
        has_share_backup: bool,
    },
    AdminReshares,
    /// Those that are up complete the ceremony, as far as they can.
    Finish,
}

struct Shares(usize);

impl Quorum {
    fn count(&self, holds: impl Fn(&Member) -> bool) -> u32 {
        self.members.iter().map(|member| u32::from(holds(member))).sum()
    }

    fn begin(&mut self, ceremony: Option<bool>) {
        self.ceremony = ceremony;
        for member in &mut self.members {
            *member = Member { is_down: member.is_down, holds_share: member.holds_share, ..Member::default() };
        }
    }

    fn pass(&mut self, place: usize, is_stale: bool) {
        let (member, is_running) = (&mut self.members[place], self.ceremony.is_some() && !is_stale);
        let own = Dealer { address: "own".into(), announce_address: "here".into(), ..Dealer::default() };
        let facts = Facts {
            epoch: EPOCH + u64::from(is_running),
            phase: if is_running { Phase::Registration } else { Phase::InProgress },
            members: [own.address.clone()].into(),
            dealers: BTreeMap::from_iter((is_running && member.is_registered).then_some((1, own))),
            ..Facts::default()
        };
        let is_ended = facts.last_ended_epoch() > Some(EPOCH);
        let holdings = Holdings {
            record: &Record::new(facts.epoch),
            encryption_key: member.has_decryption_key.then_some("key"),
            dealings: None,
            signing_key: false,
            base_key: member.holds_share,
            judged: &BTreeSet::new(),
            leftovers: member.has_decryption_key && is_ended,
        };
        let planner = Planner { address: "own", announce_address: "here", turns: Turns { stagger: Duration::ZERO } };
        match planner.plan(&facts, &holdings, &Elapsed::default()).steps.first() {
            Some(Step::CreateEncryptionKey) => member.has_decryption_key = true,
            Some(Step::Register) => (member.is_registered, member.is_restored) = (true, false),
            Some(Step::TidyUp) => member.has_decryption_key = false,
            _ => {}
        }
        let situation = Situation {
            is_member: true,
            is_settled: !is_running,
            holds_share: member.holds_share,
            has_lost_records: false,
        };
        if situation.needs_resharing() && self.ceremony.is_none() {
            self.begin(Some(true));
        }
    }

    fn finish(&mut self, is_repair: bool) {
        let receives = |member: &Member| member.is_registered && !member.is_down && member.has_decryption_key;
        let (dealers, holders, (listed, threshold)) =
            (self.count(|member| member.is_registered), self.count(receives), self.keys);
        let dealings = self.count(|member| member.is_registered && !member.is_down && member.holds_share);
        let new_threshold = threshold_among(dealers, self.members.len());
        let needed = if is_repair {
            holders_after_repair(dealers, self.members.len(), listed, threshold)
        } else {
            new_threshold
        };
        if u64::from(dealings) >= threshold && u64::from(holders) >= needed {
            let has_fewer_spare = u64::from(holders) - new_threshold < u64::from(listed) - threshold;
            self.was_weakened_by_member |= is_repair && (holders < listed || has_fewer_spare);
            self.keys = (holders, new_threshold);
            self.members.iter_mut().for_each(|member| member.holds_share = receives(member));
        }
        self.begin(None);
    }

    /// Whether every member holds a share after two ceremonies without faults, and without the admin.
    fn recovers(mut self) -> bool {
        self.members.iter_mut().for_each(|member| member.is_down = false);
        for _ceremony in 0..2 {
            for place in (0..3 * self.members.len()).map(|pass| pass % self.members.len()).collect::<Vec<_>>() {
                self.pass(place, false);
            }
            if let Some(is_repair) = self.ceremony {
                self.finish(is_repair);
            }
        }
        self.members.iter().all(|member| member.holds_share)
    }
}

impl Model for Shares {
    type Action = Event;
    type State = Quorum;

    fn init_states(&self) -> Vec<Quorum> {
        let (members, all) = (
            vec![Member { holds_share: true, ..Member::default() }; self.0],
            self.0.try_into().expect("there are few"),
        );
        vec![Quorum {
            members,
            keys: (all, threshold_among(all, self.0)),
            ceremony: None,
            was_weakened_by_member: false,
        }]
    }

    fn actions(&self, quorum: &Quorum, events: &mut Vec<Event>) {
        events.extend([Event::AdminReshares, Event::Finish]);
        for member in (0..self.0).filter(|place| *place == 0 || quorum.members[place - 1] != quorum.members[*place]) {
            events.push(Event::GoDownOrUp(member));
            events.extend([false, true].map(|is_stale| Event::Pass { member, is_stale }));
            events.extend([false, true].map(|has_share_backup| Event::Restore { member, has_share_backup }));
        }
    }

    fn next_state(&self, quorum: &Quorum, event: Event) -> Option<Quorum> {
        let mut next = quorum.clone();
        match event {
            Event::GoDownOrUp(member) => next.members[member].is_down ^= true,
            Event::Pass { member, .. } if next.members[member].is_down => return None,
            Event::Pass { member, is_stale } => next.pass(member, is_stale),
            Event::Restore { member, has_share_backup } => {
                (has_share_backup || u64::from(next.count(|member| member.holds_share)) > next.keys.1).then_some(())?;
                let member = &mut next.members[member];
                member.holds_share &= has_share_backup;
                (member.has_decryption_key, member.is_restored) = (false, member.is_registered);
            }
            Event::AdminReshares => next.begin(Some(false)),
            Event::Finish => next.finish(quorum.ceremony?),
        }
        next.members.sort_unstable();
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("the master key is kept", |_, quorum: &Quorum| {
                u64::from(quorum.count(|member| member.holds_share)) >= quorum.keys.1
            }),
            Property::always("no key of a running ceremony is erased", |_, quorum: &Quorum| {
                quorum
                    .members
                    .iter()
                    .all(|member| !member.is_registered || member.has_decryption_key || member.is_restored)
            }),
            Property::always("no member weakens the key", |_, quorum: &Quorum| !quorum.was_weakened_by_member),
            Property::always("every member holds a share after the faults", |_, quorum: &Quorum| {
                quorum.clone().recovers()
            }),
            Property::sometimes("the admin leaves a member out", |_, quorum: &Quorum| {
                (quorum.keys.0 as usize) < quorum.members.len()
            }),
        ]
    }
}

#[test]
fn shares_survive_and_come_back() {
    [3, 4].into_iter().for_each(|members| crate::check_model(Shares(members)));
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Pair {
    /// `None` while a process does not run.
    standings: [Option<Standing>; 2],
    /// The process whose address is on the chain.
    announced: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Turn {
    StartOrStop(usize),
    /// `has_waited`: the takeover delay has passed since its last sign of the other.
    Check {
        process: usize,
        is_reached: bool,
        has_waited: bool,
    },
}

/// Two processes of one signer, each with an address of its own.
struct Copies;

impl Pair {
    fn check(&mut self, process: usize, is_reached: bool, has_waited: bool) {
        let responder = match self.standings[self.announced].filter(|_| is_reached) {
            None => Responder::Nobody,
            Some(_) if self.announced == process => Responder::ThisProcess,
            Some(_) => Responder::OtherProcess,
        };
        let now = if has_waited { TAKEOVER_DELAY } else { Duration::ZERO };
        self.standings[process] =
            self.standings[process].map(|standing| match standing.next(responder, self.announced == process, now) {
                Standing::Fenced { .. } => Standing::Fenced { seen_at: Duration::ZERO },
                standing => standing,
            });
        if self.standings[process].is_some_and(Standing::is_active) {
            self.announced = process;
        }
    }
}

impl Model for Copies {
    type Action = Turn;
    type State = Pair;

    fn init_states(&self) -> Vec<Pair> {
        vec![Pair { standings: [Some(Standing::Starting), None], announced: 0 }]
    }

    fn actions(&self, _: &Pair, turns: &mut Vec<Turn>) {
        for process in [0, 1] {
            turns.push(Turn::StartOrStop(process));
            for is_reached in [false, true] {
                turns.extend([false, true].map(|has_waited| Turn::Check { process, is_reached, has_waited }));
            }
        }
    }

    fn next_state(&self, pair: &Pair, turn: Turn) -> Option<Pair> {
        let mut next = pair.clone();
        match turn {
            Turn::StartOrStop(process) => {
                next.standings[process] = next.standings[process].xor(Some(Standing::Starting))
            }
            Turn::Check { process, is_reached, has_waited } => next.check(process, is_reached, has_waited),
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("once the network works, the announced process alone is active", |_, pair: &Pair| {
                let mut settled = pair.clone();
                [0, 1, 0, 1].into_iter().for_each(|process| settled.check(process, true, true));
                let is_active = |process: usize| settled.standings[process].is_some_and(Standing::is_active);
                let has_moved = pair.standings[pair.announced].is_some() && settled.announced != pair.announced;
                pair.standings == [None; 2]
                    || is_active(settled.announced) && !is_active(1 - settled.announced) && !has_moved
            }),
            Property::sometimes("the copy takes over", |_, pair: &Pair| pair.announced == 1),
        ]
    }
}

#[test]
fn one_of_two_copies_is_active() {
    crate::check_model(Copies);
}
