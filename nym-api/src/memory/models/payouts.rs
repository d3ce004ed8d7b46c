//! Two payments with one ticket and two proposals to pay for it, across retention, wrong clocks, lying nodes, restores, silent
//! signers and changes of members.

use std::collections::HashMap;

use nym_api_requests::payouts::{TicketVerdict, is_payable};
use nym_ecash::EcashDay;
use nyxd_client::{Block, TimeBounds};
use stateright::{Checker as _, Model, Property};

use super::{INTACT, poll, restored};
use crate::maintenance::first_kept_day;
use crate::memory::inheritance::{Tally, Witnesses};
use crate::memory::trust::{Event, Trust};
use crate::memory::{complete_from, day_of};
use crate::storage::{Recorded, Terms};

/// Noon of the first payment's spend date. Days are counted from it.
const SPENT: i64 = 1_795_521_600;
/// The spend dates of the payments: the first and the last day of a ticketbook.
const PAYMENTS: [u8; 2] = [0, 6];
/// The last day on which the second payment can be paid, and the last on which the first must be kept, as the protocol states them.
const LAST_PAYABLE: u8 = 20;
const LAST_KEPT: u8 = 21;
const DAYS: [u8; 4] = [0, LAST_PAYABLE, LAST_KEPT, LAST_KEPT + 1];
const PAID_ONCE: &str = "a ticket is paid once";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Record {
    spent: u8,
    /// The proposal that claims it.
    claim: Option<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Signer {
    record: Option<Record>,
    /// The votes of its account.
    voted: [bool; 2],
    erased_before: Option<EcashDay>,
    trust: Trust,
    /// Whether it has noticed or not.
    is_restored: bool,
    /// The day on which a newcomer joined.
    joined: Option<u8>,
}

const FOUNDER: Signer =
    Signer { record: None, voted: [false; 2], erased_before: None, trust: INTACT, is_restored: false, joined: None };

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    honest: Vec<Signer>,
    /// The members that newcomers have replaced.
    former: Vec<Signer>,
    today: u8,
    is_first_decided: bool,
    paid: [bool; 2],
}

/// Each action of a signer comes with the day that its clock shows then.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Present { signer: usize, clock: u8, spent: u8 },
    Vote { signer: usize, clock: u8, proposal: u8 },
    Clean { signer: usize, clock: u8, block: u8 },
    Restore(usize),
    Poll { signer: usize, answers: usize },
    StoreLoss(usize),
    Replace(usize),
    DecideFirst,
    Wait,
}

struct Payouts {
    members: usize,
    dishonest: usize,
    restores: usize,
    replacements: usize,
    /// Whether replaced members are gone for good. Otherwise they answer or not, like all others.
    are_former_dead: bool,
}

fn time(day: u8) -> i64 {
    SPENT + i64::from(day) * 86_400
}

fn date(day: u8) -> EcashDay {
    day_of(time(day)).expect("it is a date of this century")
}

fn bounds(clock: u8, block: u8) -> TimeBounds {
    TimeBounds::new(time(clock), Block { height: 0, time: time(block).unsigned_abs() })
}

impl Signer {
    fn is_complete_from(self, day: EcashDay, clock: u8) -> bool {
        complete_from(date(clock), self.trust.lost_at(), None, self.erased_before) <= day
    }
}

impl State {
    fn all(&self) -> impl Iterator<Item = &Signer> {
        self.honest.iter().chain(&self.former)
    }
}

impl Payouts {
    fn threshold(&self) -> usize {
        (2 * self.members).div_ceil(3)
    }

    fn witnesses(&self) -> Witnesses {
        Witnesses::of(self.members, self.threshold(), false)
    }

    /// Whether a generation rules out a conflict since a day, for some choice of who is silent. That is the first one, unless it was
    /// replaced before that day. `conflicts` is `None` for a record that says nothing. The others' clocks are the asker's, or they
    /// would not answer at all.
    fn rule_out(&self, state: &State, clock: u8, since: EcashDay, conflicts: impl Fn(Record) -> Option<bool>) -> bool {
        let asks_first = state.honest.iter().filter_map(|signer| signer.joined).any(|day| date(day) >= since);
        let members = state.honest.iter().filter(|signer| signer.joined.is_none() || !asks_first);
        let former = state.former.iter().filter(|_| asks_first);
        let asked: Vec<_> = members.map(|signer| (signer, false)).chain(former.map(|signer| (signer, true))).collect();
        (0..1_u32 << asked.len()).any(|silent| {
            let mut tally = Tally { denied: self.dishonest, ..Tally::default() };
            let mut gone = 0;
            for (place, &(signer, is_removed)) in asked.iter().enumerate() {
                if silent >> place & 1 == 1 || !signer.trust.is_confirmed() || is_removed && self.are_former_dead {
                    gone += usize::from(is_removed);
                    continue;
                }
                match signer.record.and_then(&conflicts) {
                    Some(true) => tally.found += 1,
                    None if !signer.is_complete_from(since, clock) => tally.unsure += 1,
                    _ => tally.denied += 1,
                }
            }
            tally.unsure += self.witnesses().unsure_among(gone);
            self.witnesses().rule_out(tally, true)
        })
    }

    fn present(&self, state: &mut State, signer: usize, clock: u8, spent: u8) -> Option<()> {
        let own = state.honest[signer];
        own.trust.is_confirmed().then_some(())?;
        (own.record.is_none() && spent <= state.today && is_payable(date(spent), date(clock))).then_some(())?;
        let earliest = date(spent).first_spending_day().ok()?;
        let has_records = own.joined.is_none() && own.is_complete_from(earliest, clock);
        let conflicts = |record: Record| Some(record.spent != spent || record.claim.is_some());
        (has_records || self.rule_out(state, clock, earliest, conflicts)).then_some(())?;
        state.honest[signer].record = Some(Record { spent, claim: None });
        Some(())
    }

    fn vote(&self, state: &mut State, signer: usize, clock: u8, proposal: u8) -> Option<()> {
        let own = state.honest[signer];
        let Record { spent, claim } = own.record.filter(|_| own.trust.is_confirmed())?;
        (proposal == 1 || !state.is_first_decided && own.joined.is_none()).then_some(())?;
        let today = day_of(bounds(clock, state.today).latest()).ok();
        let mut terms = Terms { proposal: Some(proposal.into()), today, ..Terms::default() };
        let predates_votes = own.trust.lost_at().max(own.joined.map(time)) >= Some(time(spent));
        // It waits for the proposals that were open when it lost its votes. The second was, if its account has voted on it.
        let is_settled = if proposal == 0 { !own.voted[1] } else { state.is_first_decided };
        let conflicts = |record: Record| record.claim.filter(|claim| *claim != proposal).map(|_| true);
        if predates_votes && is_settled && self.rule_out(state, clock, date(spent), conflicts) {
            terms.confirmed.insert([0; 48]);
        }
        let ticket = Recorded::in_model(date(spent), claim.map(u64::from), predates_votes);
        (terms.verdict(&[0; 48], &HashMap::from([([0; 48], ticket)])) == TicketVerdict::Payable).then_some(())?;
        let place = usize::from(proposal);
        state.honest[signer].record = Some(Record { spent, claim: Some(proposal) });
        state.honest[signer].voted[place] = true;
        let votes = state.all().filter(|signer| signer.voted[place]).count();
        state.paid[place] |= votes + self.dishonest >= self.threshold();
        Some(())
    }

    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let restores = state.all().filter(|signer| signer.is_restored).count();
        let has_votes = [0, 1].map(|proposal| state.all().any(|signer| signer.voted[proposal]));
        match action {
            Action::Present { signer, clock, spent } => self.present(state, signer, clock, spent)?,
            Action::Vote { signer, clock, proposal } => self.vote(state, signer, clock, proposal)?,
            Action::Clean { signer, clock, block } => {
                // An operator has set the shortest retention.
                let first = first_kept_day(bounds(clock, block), 0).filter(|first| *first > date(0))?;
                let own = &mut state.honest[signer];
                own.record = own.record.filter(|record| date(record.spent) >= first);
                own.erased_before = Some(first);
            }
            Action::Restore(signer) => {
                (restores < self.restores).then_some(())?;
                let own = &mut state.honest[signer];
                *own = Signer { record: None, erased_before: None, trust: restored(), is_restored: true, ..*own };
            }
            Action::Poll { signer, answers } => {
                let own = &mut state.honest[signer];
                own.trust =
                    poll(own.trust, self.witnesses(), answers, self.dishonest + restores - 1, time(state.today));
            }
            Action::StoreLoss(signer) => {
                let own = &mut state.honest[signer];
                matches!(own.trust, Trust::Outdated(_)).then_some(())?;
                own.trust = own.trust.next(Event::Stored(time(state.today)));
            }
            Action::Replace(signer) => {
                // The second proposal is one of the last members.
                (state.former.len() < self.replacements && !has_votes[1]).then_some(())?;
                state.honest[signer].joined.is_none().then_some(())?;
                state.former.push(state.honest[signer]);
                state.honest[signer] = Signer { joined: Some(state.today), ..FOUNDER };
            }
            Action::DecideFirst => {
                state.is_first_decided = true;
                for signer in state.honest.iter_mut().chain(&mut state.former).filter(|_| !state.paid[0]) {
                    signer.voted[0] = false;
                    if let Some(record) = &mut signer.record {
                        record.claim = record.claim.filter(|proposal| *proposal != 0);
                    }
                }
            }
            Action::Wait => {
                // Votes are taken for an hour, not for days.
                ((!has_votes[0] || state.is_first_decided) && (!has_votes[1] || state.paid[1])).then_some(())?;
                // After the last payable day only the erasure is left, which depends neither on restores nor on newcomers.
                (state.today < LAST_PAYABLE || restores == 0 && state.former.is_empty()).then_some(())?;
                state.today = DAYS.into_iter().find(|day| *day > state.today)?;
            }
        }
        Some(())
    }
}

impl Model for Payouts {
    type Action = Action;
    type State = State;

    fn init_states(&self) -> Vec<State> {
        let honest = vec![FOUNDER; self.members - self.dishonest];
        vec![State { honest, former: Vec::new(), today: 0, is_first_decided: false, paid: [false; 2] }]
    }

    /// Every clock may be wrong at any time. A node lies only to a signer whose clock is right.
    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend([Action::DecideFirst, Action::Wait]);
        for signer in
            (0..state.honest.len()).filter(|place| *place == 0 || state.honest[place - 1] != state.honest[*place])
        {
            for day in DAYS {
                actions.extend([0, 1].map(|proposal| Action::Vote { signer, clock: day, proposal }));
                let clean = |(clock, block)| Action::Clean { signer, clock, block };
                actions.extend([(day, state.today), (state.today, day)].map(clean));
            }
            // Nothing is payable any more, so only the votes that must be refused and the erasure are tried.
            if state.today > LAST_PAYABLE {
                continue;
            }
            for clock in DAYS {
                actions.extend(PAYMENTS.map(|spent| Action::Present { signer, clock, spent }));
            }
            actions.extend([Action::Restore(signer), Action::Replace(signer)]);
            if !state.honest[signer].trust.is_confirmed() {
                actions.extend((0..self.members).map(|answers| Action::Poll { signer, answers }));
                actions.push(Action::StoreLoss(signer));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action)?;
        next.honest.sort_unstable();
        next.former.sort_unstable();
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(PAID_ONCE, |_, state: &State| state.paid != [true; 2]),
            Property::always("nothing is erased before its time", |_, state: &State| {
                state.today > LAST_KEPT || state.all().all(|signer| signer.erased_before.is_none())
            }),
            Property::sometimes("it is erased in time", |_, state: &State| {
                state.all().any(|signer| signer.erased_before.is_some())
            }),
            Property::sometimes("the later payment is paid on its last day", |_, state: &State| {
                let record = Record { spent: PAYMENTS[1], claim: Some(1) };
                state.paid[1] && state.honest.iter().all(|signer| signer.record == Some(record))
            }),
            Property::sometimes("all newcomers vote for it, and it is paid", |model: &Self, state: &State| {
                let voters = state.honest.iter().filter(|signer| signer.joined.is_some() && signer.voted[1]);
                state.paid[1] && voters.count() == model.replacements
            }),
        ]
    }
}

#[test]
fn a_ticket_is_paid_once() {
    for (members, dishonest, restores, replacements) in [(3, 0, 1, 1), (4, 1, 0, 1), (4, 0, 0, 2)] {
        crate::check_model(Payouts { members, dishonest, restores, replacements, are_former_dead: false });
    }
}

#[test]
fn a_ticket_is_paid_once_after_two_restores_among_four_members() {
    crate::check_model(Payouts { members: 4, dishonest: 0, restores: 2, replacements: 1, are_former_dead: false });
}

#[test]
fn a_ticket_is_paid_after_two_of_four_members_have_died() {
    crate::check_model(Payouts { members: 4, dishonest: 0, restores: 0, replacements: 2, are_former_dead: true });
}

/// The limit that `docs/security.md` states: beside a liar, silent removed members count as losses.
#[test]
fn a_liar_is_paid_twice_if_two_of_four_members_are_removed_and_silent() {
    let model = Payouts { members: 4, dishonest: 1, restores: 0, replacements: 2, are_former_dead: true };
    model.checker().spawn_bfs().join().assert_any_discovery(PAID_ONCE);
}
