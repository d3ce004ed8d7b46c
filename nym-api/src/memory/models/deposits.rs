//! One deposit and two requests, across restores, resharings and changes of members.

use nym_api_requests::memory::DepositMemory;
use stateright::{Model, Property};

use super::{INTACT, poll, restored};
use crate::memory::inheritance::{Presented, Witnesses, judge};
use crate::memory::trust::{Event, Trust};
use crate::storage::{StoredRequest, list_entry};

const LIES: [DepositMemory; 5] = [
    DepositMemory::Unused,
    DepositMemory::Used,
    DepositMemory::Unknown,
    DepositMemory::Request([0; 32]),
    DepositMemory::Request([1; 32]),
];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Records {
    /// Whether they cover the deposit.
    is_covered: bool,
    /// Its request, which is `None` once that has expired.
    request: Option<Option<u8>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Signer {
    records: Records,
    /// As of the generation before. A newcomer's are those of the member that it has replaced.
    former: Records,
    /// Under the keys in service, whether it has noticed or not.
    is_restored: bool,
    trust: Trust,
    /// The requests for which the buyer has its share under the keys in service.
    signed: [bool; 2],
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    honest: Vec<Signer>,
    /// The requests that have bought a ticketbook.
    books: [bool; 2],
    was_requested: [bool; 2],
    has_first_expired: bool,
    /// Keys were replaced before their signers knew of the deposit. They then go on asking for older lists, which are not modelled.
    was_rushed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Sign {
        signer: usize,
        request: u8,
    },
    ExpireFirst,
    Restore {
        signer: usize,
        keeps_request: bool,
    },
    /// A loss that it shows is stored at once. The model of payouts has the steps between.
    Poll {
        signer: usize,
        answers: usize,
    },
    Reshare {
        replaced: Option<usize>,
    },
    /// The former signers from `answering` on are silent, or those before it if `is_reversed`.
    Inherit {
        signer: usize,
        answering: usize,
        is_reversed: bool,
        lie: DepositMemory,
        presented: Option<u8>,
    },
}

struct Deposits {
    members: usize,
    dishonest: usize,
    /// Signers that may be without their records at one time.
    losses: usize,
}

impl Records {
    fn stored(self) -> Option<StoredRequest> {
        self.request.map(|request| StoredRequest { request: request.map(|request| [request; 32]), answer: None })
    }

    fn entry(self) -> DepositMemory {
        list_entry(self.is_covered, self.stored().map(|stored| stored.request))
    }
}

impl Deposits {
    fn threshold(&self) -> usize {
        (2 * self.members).div_ceil(3)
    }

    fn lies(&self) -> &'static [DepositMemory] {
        if self.dishonest == 0 { &LIES[..1] } else { &LIES }
    }

    fn witnesses(&self) -> Witnesses {
        Witnesses::of(self.members, self.threshold(), false)
    }

    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        match action {
            Action::Sign { signer, request } => {
                let Signer { records, signed, trust, .. } = &mut state.honest[signer];
                let is_free = records.is_covered && records.stored().is_none_or(|stored| stored.admits([request; 32]));
                (trust.is_confirmed() && is_free && !(request == 0 && state.has_first_expired)).then_some(())?;
                (records.request, signed[usize::from(request)], state.was_requested[usize::from(request)]) =
                    (Some(Some(request)), true, true);
                let shares = state.honest.iter().filter(|signer| signer.signed[usize::from(request)]).count();
                state.books[usize::from(request)] |= shares + self.dishonest >= self.threshold();
            }
            Action::ExpireFirst => {
                state.has_first_expired = true;
                for records in state.honest.iter_mut().flat_map(|signer| [&mut signer.records, &mut signer.former]) {
                    records.request = records.request.map(|request| request.filter(|request| *request != 0));
                }
            }
            Action::Restore { signer, keeps_request } => {
                let signer = &mut state.honest[signer];
                // Until it notices, the backup passes for its latest records.
                let backup = Records { is_covered: true, request: signer.records.request.filter(|_| keeps_request) };
                *signer = Signer { records: backup, former: backup, is_restored: true, trust: restored(), ..*signer };
                let count = |lacks: fn(&&Signer) -> bool| state.honest.iter().filter(lacks).count();
                (count(|signer| signer.is_restored || !signer.former.is_covered) <= self.losses).then_some(())?;
            }
            Action::Poll { signer, answers } => {
                let unaware =
                    self.dishonest + state.honest.iter().filter(|other| other.is_restored).count().saturating_sub(1);
                let signer = &mut state.honest[signer];
                signer.trust = poll(signer.trust, self.witnesses(), answers, unaware, 0);
                if matches!(signer.trust, Trust::Outdated(_)) {
                    signer.trust = signer.trust.next(Event::Stored(0));
                    signer.records.is_covered = false;
                    signer.former = Records::default();
                }
            }
            Action::Reshare { replaced } => {
                replaced.is_none_or(|place| state.honest[place].trust.is_confirmed()).then_some(())?;
                let lacking = state.honest.iter().filter(|signer| !signer.records.is_covered || signer.is_restored);
                state.was_rushed |= lacking.count() > self.losses;
                for (place, signer) in state.honest.iter_mut().enumerate() {
                    let request = signer.records.request.filter(|_| replaced != Some(place));
                    let records = Records { is_covered: false, request };
                    *signer = if signer.trust.is_confirmed() {
                        // The time of a loss does not matter for deposits under new keys.
                        Signer {
                            records,
                            former: signer.records,
                            is_restored: false,
                            trust: INTACT,
                            signed: [false; 2],
                        }
                    } else {
                        Signer { signed: [false; 2], ..*signer }
                    };
                }
            }
            Action::Inherit { signer, answering, is_reversed, lie, presented } => {
                (!state.honest[signer].records.is_covered && !state.honest[signer].is_restored).then_some(())?;
                let confirmed = state.honest.iter().filter(|signer| signer.trust.is_confirmed());
                let mut lists: Vec<_> = confirmed.map(|signer| vec![signer.former.entry()]).collect();
                if is_reversed {
                    lists.reverse();
                }
                lists.truncate(answering);
                lists.extend(vec![vec![lie]; self.dishonest]);
                // Any silent ones may have been removed, but beside a liar only as many as the threshold spares.
                let removed = if self.dishonest == 0 { self.members } else { self.members - self.threshold() };
                let unsure = self.witnesses().unsure_among(removed.min(self.members - lists.len()));
                lists.resize(lists.len() + unsure, Vec::new());
                if let Some(request) = presented {
                    (!(request == 0 && state.has_first_expired)).then_some(())?;
                    state.was_requested[usize::from(request)] = true;
                }
                let presented = presented.map(|request| Presented { deposit: 0, request: [request; 32] });
                let inheritance = judge(&lists, 0, 1, self.witnesses(), true, presented);
                let records = &mut state.honest[signer].records;
                records.is_covered = inheritance.undecided.is_empty();
                records.request =
                    inheritance.used.get(&0).map(|request| request.map(|request| request[0])).or(records.request);
            }
        }
        Some(())
    }

    /// Whether all honest signers take the second request once they have heard each other, after the resharing that a restore causes.
    fn recovers(&self, mut state: State, lie: DepositMemory) -> bool {
        let (all, inherit) = (state.honest.len(), |state: &mut State| {
            for signer in 0..state.honest.len() {
                self.apply(
                    state,
                    Action::Inherit { signer, answering: usize::MAX, is_reversed: false, lie, presented: Some(1) },
                );
            }
        });
        for signer in 0..all {
            if !state.honest[signer].trust.is_confirmed() {
                self.apply(&mut state, Action::Poll { signer, answers: self.members - 1 });
            }
        }
        inherit(&mut state);
        self.apply(&mut state, Action::Reshare { replaced: None });
        inherit(&mut state);
        (0..all).all(|signer| self.apply(&mut state, Action::Sign { signer, request: 1 }).is_some())
    }
}

impl Model for Deposits {
    type Action = Action;
    type State = State;

    fn init_states(&self) -> Vec<State> {
        let records = Records { is_covered: true, request: None };
        let signer = Signer { records, former: records, is_restored: false, trust: INTACT, signed: [false; 2] };
        let honest = vec![signer; self.members - self.dishonest];
        vec![State {
            honest,
            books: [false; 2],
            was_requested: [false; 2],
            has_first_expired: false,
            was_rushed: false,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend([Action::ExpireFirst, Action::Reshare { replaced: None }]);
        for signer in
            (0..state.honest.len()).filter(|place| *place == 0 || state.honest[place - 1] != state.honest[*place])
        {
            actions.extend([0, 1].map(|request| Action::Sign { signer, request }));
            actions.extend([false, true].map(|keeps_request| Action::Restore { signer, keeps_request }));
            actions.push(Action::Reshare { replaced: Some(signer) });
            if !state.honest[signer].trust.is_confirmed() {
                actions.extend((0..self.members).map(|answers| Action::Poll { signer, answers }));
            }
            if state.honest[signer].records.is_covered || state.honest[signer].is_restored {
                continue;
            }
            for answering in self.threshold() - self.dishonest - 1..=state.honest.len() {
                for &lie in self.lies() {
                    for presented in [None, Some(0), Some(1)] {
                        let inherit = |is_reversed| Action::Inherit { signer, answering, is_reversed, lie, presented };
                        actions.push(inherit(false));
                        actions.extend((answering < state.honest.len()).then(|| inherit(true)));
                    }
                }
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
            Property::always("a deposit gives one ticketbook", |_, state: &State| state.books != [true; 2]),
            Property::always("a deposit's only request is signed after the faults", |model: &Self, state: &State| {
                state.was_requested[0]
                    || state.was_rushed
                    || model.lies().iter().all(|lie| model.recovers(state.clone(), *lie))
            }),
            Property::always("no honest signer takes an unused deposit for used", |_, state: &State| {
                state.was_requested != [false; 2] || state.honest.iter().all(|signer| signer.records.request.is_none())
            }),
            Property::sometimes("the second request buys it after the first was signed", |_, state: &State| {
                state.books[1] && state.honest.iter().any(|signer| signer.records.request == Some(Some(0)))
            }),
        ]
    }
}

#[test]
fn a_deposit_gives_one_ticketbook_and_its_only_request_is_signed() {
    for (members, dishonest, losses) in [(3, 0, 1), (4, 1, 0)] {
        crate::check_model(Deposits { members, dishonest, losses });
    }
}

#[test]
fn a_deposit_gives_one_ticketbook_after_two_losses_among_four_members() {
    crate::check_model(Deposits { members: 4, dishonest: 0, losses: 2 });
}
