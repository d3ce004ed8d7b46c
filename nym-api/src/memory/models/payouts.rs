//! One ticket and two proposals to pay for it, across retention, wrong clocks, lying nodes, a restore and a change of members.

use std::collections::HashMap;

use nym_api_requests::payouts::{RETENTION_DAYS, TicketVerdict, is_payable};
use nym_ecash::EcashDay;
use nyxd_client::Block;
use nyxd_client::internals::TimeBounds;
use stateright::{Model, Property};

use crate::maintenance::first_kept_day;
use crate::memory::inheritance::{Tally, Witnesses};
use crate::memory::{complete_from, day_of};
use crate::storage::{Recorded, Terms};

/// Noon of the ticket's spend date. Days are counted from it.
const SPENT: i64 = 1_795_521_600;
/// A day on which the ticket is past its retention.
const LATER: u8 = 30;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Signer {
    /// The ticket is on record, and this proposal claims it.
    record: Option<Option<u8>>,
    /// The votes of its account.
    voted: [bool; 2],
    erased_before: Option<EcashDay>,
    is_restored: bool,
    is_newcomer: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    honest: Vec<Signer>,
    /// The member that the newcomer has replaced. It still answers.
    former: Option<Signer>,
    today: u8,
    is_first_decided: bool,
    paid: [bool; 2],
}

/// Each action of a signer comes with the day that its clock shows then.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Present { signer: usize, clock: u8 },
    Vote { signer: usize, clock: u8, proposal: u8 },
    Clean { signer: usize, clock: u8, block: u8 },
    Restore(usize),
    Replace(usize),
    DecideFirst,
    Wait,
}

struct Payouts {
    members: usize,
    dishonest: usize,
    restores: usize,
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
        complete_from(date(clock), self.is_restored.then_some(SPENT), None, self.erased_before) <= day
    }
}

impl Payouts {
    fn threshold(&self) -> usize {
        (2 * self.members).div_ceil(3)
    }

    /// What the signers of the ticket's generation answer. Their clocks are the asker's, or they would not answer at all.
    fn rule_out(&self, state: &State, clock: u8, since: EcashDay, other_than: Option<u8>) -> bool {
        let mut tally = Tally { denied: self.dishonest, ..Tally::default() };
        for signer in state.honest.iter().filter(|signer| !signer.is_newcomer).chain(&state.former) {
            match signer.record {
                Some(Some(proposal)) if Some(proposal) != other_than => tally.found += 1,
                Some(_) if other_than.is_none() => tally.denied += 1,
                _ if signer.is_complete_from(since, clock) => tally.denied += 1,
                _ => tally.unsure += 1,
            }
        }
        Witnesses::of(self.members, self.threshold(), false).rule_out(tally, true)
    }

    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        match action {
            Action::Present { signer, clock } => {
                let (own, earliest) = (state.honest[signer], date(0).first_spending_day().ok()?);
                let has_records = !own.is_newcomer && own.is_complete_from(earliest, clock);
                let is_new = own.record.is_none() && (has_records || self.rule_out(state, clock, earliest, None));
                state.honest[signer].record = Some((is_new && is_payable(date(0), date(clock))).then_some(None)?);
            }
            Action::Vote { signer, clock, proposal } => {
                let own = state.honest[signer];
                (proposal == 1 || !state.is_first_decided && !own.is_newcomer).then_some(())?;
                let today = day_of(bounds(clock, state.today).latest()).ok();
                let mut terms = Terms { proposal: Some(proposal.into()), today, ..Terms::default() };
                // It waits for the proposals that were open when it lost its votes. The second was, if its account has voted on it.
                let is_settled = if proposal == 0 { !own.voted[1] } else { state.is_first_decided };
                if is_settled && self.rule_out(state, clock, date(0), Some(proposal)) {
                    terms.confirmed.insert([0; 48]);
                }
                let predates_votes = own.is_restored || own.is_newcomer;
                let ticket = Recorded::in_model(date(0), own.record?.map(u64::from), predates_votes);
                (terms.verdict(&[0; 48], &HashMap::from([([0; 48], ticket)])) == TicketVerdict::Payable)
                    .then_some(())?;
                let (own, place) = (&mut state.honest[signer], usize::from(proposal));
                (own.record, own.voted[place]) = (Some(Some(proposal)), true);
                let votes = state.honest.iter().chain(&state.former).filter(|signer| signer.voted[place]).count();
                state.paid[place] |= votes + self.dishonest >= self.threshold();
            }
            Action::Clean { signer, clock, block } => {
                let now = bounds(clock, block);
                let (first, own) =
                    (first_kept_day(now, RETENTION_DAYS).filter(|first| *first > date(0))?, &mut state.honest[signer]);
                (own.record, own.erased_before) = (None, Some(first));
            }
            Action::Restore(signer) => {
                (state.honest.iter().chain(&state.former).filter(|signer| signer.is_restored).count() < self.restores)
                    .then_some(())?;
                state.honest[signer] =
                    Signer { record: None, erased_before: None, is_restored: true, ..state.honest[signer] };
            }
            // The second proposal is one of the new members.
            Action::Replace(_) if state.former.is_some() || state.honest.iter().any(|signer| signer.voted[1]) => {
                return None;
            }
            Action::Replace(signer) => {
                state.former = Some(std::mem::replace(
                    &mut state.honest[signer],
                    Signer { is_newcomer: true, ..Signer::default() },
                ));
            }
            Action::DecideFirst => {
                state.is_first_decided = true;
                for signer in state.honest.iter_mut().chain(&mut state.former).filter(|_| !state.paid[0]) {
                    (signer.record, signer.voted[0]) =
                        (signer.record.map(|claim| claim.filter(|proposal| *proposal != 0)), false);
                }
            }
            Action::Wait => state.today = LATER,
        }
        Some(())
    }
}

impl Model for Payouts {
    type Action = Action;
    type State = State;

    fn init_states(&self) -> Vec<State> {
        let honest = vec![Signer::default(); self.members - self.dishonest];
        vec![State { honest, former: None, today: 0, is_first_decided: false, paid: [false; 2] }]
    }

    /// Every clock may be wrong at any time. A node lies only to a signer whose clock is right.
    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend([Action::DecideFirst, Action::Wait]);
        for signer in
            (0..state.honest.len()).filter(|place| *place == 0 || state.honest[place - 1] != state.honest[*place])
        {
            actions.extend([Action::Restore(signer), Action::Replace(signer)]);
            for day in [0, LATER] {
                actions.extend([0, 1].map(|proposal| Action::Vote { signer, clock: day, proposal }));
                actions.push(Action::Present { signer, clock: day });
                actions.extend([(day, state.today), (state.today, day)].map(|(clock, block)| Action::Clean {
                    signer,
                    clock,
                    block,
                }));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action)?;
        next.honest.sort_unstable();
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("a ticket is paid once", |_, state: &State| state.paid != [true; 2]),
            Property::always("nothing is erased before its time", |_, state: &State| {
                state.today == LATER || state.honest.iter().all(|signer| signer.erased_before.is_none())
            }),
            Property::sometimes("a newcomer's vote pays for it", |_, state: &State| {
                state.paid[1] && state.honest.iter().any(|signer| signer.is_newcomer && signer.voted[1])
            }),
        ]
    }
}

#[test]
fn a_ticket_is_paid_once() {
    for (members, dishonest, restores) in [(3, 0, 1), (4, 1, 0), (4, 0, 2)] {
        crate::check_model(Payouts { members, dishonest, restores });
    }
}
