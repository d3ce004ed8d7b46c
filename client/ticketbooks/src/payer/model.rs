//! Two clients of one store and two gateways, each honest or not. The store may be a copy, the signers may be down, and a client may
//! be killed after any action. From every state, a client that is left alone with an honest gateway must get to pay.

use stateright::{Checker as _, Model, Property};

use super::{
    Answer, Counts, End, Facts, Fate, MAX_REFUSALS, Offer, Reserved, Step, Stop, after_answer, before_payment,
};

/// Decisions that a client may need to pay: for a check, for each ticket that it finds reserved, and for two new ones.
const MAX_STEPS: usize = 8;

/// Broken rules can reserve tickets without end.
const MAX_DEPTH: usize = 20;

/// A reserved ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Ticket {
    gateway: usize,
    /// `None` once that client has ended.
    owner: Option<usize>,
    is_last: bool,
    is_old: bool,
    is_inherited: bool,
    /// The client does not know the rest. Another copy has spent it.
    is_spent: bool,
    /// The gateway has taken it from a client that has ended.
    is_taken: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Client {
    gateway: usize,
    was_checked: bool,
    /// It has sent its ticket, and waits for the answer.
    is_waiting: bool,
}

/// What no state may show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Violation {
    SharedPayment,
    AbandonedTicketIgnored,
    UncheckedCopy,
    NeedlessCheck,
    TooManyLost,
    OverBudget,
    LostToRefusal,
    NoProgress,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct State {
    /// The store, which a kill leaves.
    tickets: Vec<Ticket>,
    refusals: [u8; 2],
    is_copy: bool,
    clients: [Client; 2],
    /// The world.
    lies: [bool; 2],
    are_signers_down: bool,
    /// Another copy has spent more of the first tickets than a client would try.
    is_first_spent: bool,
    is_second_day: bool,
    /// The observer's count for each gateway: new tickets in a row that it has called spent today.
    lost: [u8; 2],
    /// Whether it has made a client give up a ticket by postponing, since it last accepted one today.
    has_postponed: [bool; 2],
    /// Of the last action.
    violation: Option<Violation>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Decide {
        client: usize,
        has_budget: bool,
        is_check_complete: bool,
    },
    Hear(usize, Answer),
    /// The client is killed, perhaps after the gateway has taken its ticket. Another one starts.
    Restart {
        client: usize,
        gateway: usize,
        is_taken: bool,
    },
    NextDay,
}

type Before = fn(Facts) -> Step;
type After = fn(Answer, Offer, u8) -> (Fate, u8);

#[derive(Clone, Copy)]
struct Rules {
    before: Before,
    after: After,
    /// Whether the driver can tell a living owner from one that has ended.
    has_locks: bool,
    /// The only violation that is looked for, or all.
    sought: Option<Violation>,
}

const PRODUCT: Rules = Rules { before: before_payment, after: after_answer, has_locks: true, sought: None };

impl State {
    fn require(&mut self, condition: bool, violation: Violation) {
        self.violation = self.violation.or((!condition).then_some(violation));
    }

    fn own(&self, client: usize) -> Option<usize> {
        self.tickets.iter().position(|ticket| ticket.owner == Some(client))
    }

    fn counts(&self, client: usize) -> Counts {
        match (self.is_copy, self.clients[client].was_checked) {
            (false, _) => Counts::Current,
            (true, false) => Counts::CheckDue,
            (true, true) => Counts::Unchecked,
        }
    }

    /// That of a gateway which is not busy.
    fn honest_answer(&self, client: usize) -> Option<Answer> {
        Some(match self.tickets[self.own(client)?] {
            Ticket { is_taken: true, .. } => Answer::Spent,
            Ticket { is_spent: true, .. } if self.are_signers_down => Answer::Postponed,
            Ticket { is_spent: true, .. } => Answer::Spent,
            _ => Answer::Accepted,
        })
    }
}

impl Rules {
    fn decide(self, state: &mut State, client: usize, has_budget: bool, is_check_complete: bool) {
        let gateway = state.clients[client].gateway;
        let is_free = |ticket: &Ticket| ticket.gateway == gateway && (ticket.owner.is_none() || !self.has_locks);
        let free = state.tickets.iter().position(is_free);
        let reserved = match (state.own(client), free) {
            (Some(_), _) => Reserved::Own { rejections: 0 },
            (None, Some(_)) => Reserved::Abandoned,
            (None, None) => Reserved::None,
        };
        let counts = state.counts(client);
        let refusals_elsewhere = &[state.refusals[1 - gateway]];
        match (self.before)(Facts {
            counts,
            reserved,
            refusals: state.refusals[gateway],
            refusals_elsewhere,
            has_budget,
        }) {
            Step::Check => {
                state.require(counts == Counts::CheckDue, Violation::NeedlessCheck);
                state.clients[client].was_checked = true;
                if is_check_complete && !state.are_signers_down {
                    state.is_copy = false;
                    state.is_first_spent = false;
                }
            }
            Step::TakeOver => {
                let ticket = &mut state.tickets[free.expect("there is one to take over")];
                ticket.is_inherited = true;
                let former = ticket.owner.replace(client);
                state.require(former.is_none(), Violation::SharedPayment);
            }
            Step::Repeat => state.clients[client].is_waiting = true,
            Step::Pay(end) => {
                state.require(counts != Counts::CheckDue, Violation::UncheckedCopy);
                state.require(reserved == Reserved::None, Violation::AbandonedTicketIgnored);
                state.require(state.lost[gateway] < MAX_REFUSALS, Violation::TooManyLost);
                state.require(
                    end == End::Last || counts == Counts::Current || !state.has_postponed[gateway],
                    Violation::TooManyLost,
                );
                state.require(has_budget, Violation::OverBudget);
                state.tickets.push(Ticket {
                    gateway,
                    owner: Some(client),
                    is_last: end == End::Last,
                    is_old: false,
                    is_inherited: false,
                    is_spent: end == End::First && state.is_first_spent,
                    is_taken: false,
                });
                state.clients[client].is_waiting = true;
            }
            Step::Stop(_) => {}
        }
    }

    fn hear(self, state: &mut State, client: usize, answer: Answer) {
        let position = state.own(client).expect("it has sent a ticket");
        let Ticket { gateway, is_last, is_old, is_inherited, .. } = state.tickets[position];
        let is_suspect = !is_last && state.counts(client) == Counts::Unchecked;
        let (fate, refusals) =
            (self.after)(answer, Offer { is_old, is_inherited, is_suspect }, state.refusals[gateway]);
        state.refusals[gateway] = refusals;
        state.clients[client].is_waiting = false;
        if fate == Fate::Reserved {
            return;
        }
        state.tickets.remove(position);
        match answer {
            Answer::Accepted => {
                state.lost[gateway] = 0;
                state.has_postponed[gateway] = false;
            }
            Answer::Spent if is_inherited || is_suspect => {}
            Answer::Spent => state.lost[gateway] = MAX_REFUSALS.min(state.lost[gateway] + 1),
            Answer::Postponed => {
                state.require(state.is_copy && !is_last, Violation::LostToRefusal);
                state.has_postponed[gateway] = true;
            }
            Answer::Refused => state.require(is_old, Violation::LostToRefusal),
        }
    }

    /// Whether the client's gateway, which is honest, accepts a ticket soon without any help from the other client.
    fn makes_progress(self, mut state: State, client: usize) -> bool {
        for _ in 0..MAX_STEPS {
            if state.clients[client].is_waiting {
                match state.honest_answer(client).expect("it has sent a ticket") {
                    Answer::Accepted => return true,
                    answer => self.hear(&mut state, client, answer),
                }
            }
            self.decide(&mut state, client, true, true);
        }
        false
    }

    fn violation_in(self, state: &State) -> Option<Violation> {
        let is_stuck =
            |client: usize| !state.lies[state.clients[client].gateway] && !self.makes_progress(state.clone(), client);
        // The driver would collect these facts for a third gateway.
        let third = Facts {
            counts: Counts::Current,
            reserved: Reserved::None,
            refusals: 0,
            refusals_elsewhere: &state.refusals,
            has_budget: true,
        };
        let is_drained = state.lost == [MAX_REFUSALS; 2] && (self.before)(third) != Step::Stop(Stop::Store);
        let is_sought = |violation: &Violation| self.sought.is_none_or(|sought| sought == *violation);
        let unsafe_state =
            state.violation.into_iter().chain(is_drained.then_some(Violation::TooManyLost)).find(is_sought);
        unsafe_state.or_else(|| Some(Violation::NoProgress).filter(|stuck| is_sought(stuck) && (0..2).any(is_stuck)))
    }

    fn leads_to(self, violation: Violation) -> bool {
        let checker = Self { sought: Some(violation), ..self }.checker().target_max_depth(MAX_DEPTH);
        !checker.spawn_bfs().join().discoveries().is_empty()
    }
}

impl Model for Rules {
    type Action = Action;
    type State = State;

    fn init_states(&self) -> Vec<State> {
        let liars = [[false, false], [true, false], [false, true], [true, true]];
        let originals = liars.map(|lies| State { lies, ..State::default() });
        let copy = |lies, are_signers_down| State {
            lies,
            are_signers_down,
            is_copy: true,
            is_first_spent: true,
            // Days are left to the originals, which keeps the search short.
            is_second_day: true,
            ..State::default()
        };
        [originals.as_slice(), &[copy(liars[0], false), copy(liars[1], true), copy(liars[2], true)]].concat()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        actions.extend((!state.is_second_day).then_some(Action::NextDay));
        for (client, Client { gateway, is_waiting, .. }) in state.clients.into_iter().enumerate() {
            let honest = state.honest_answer(client).filter(|_| is_waiting && !state.lies[gateway]);
            // The first client keeps to the first gateway. The other one joins it or not.
            for gateway in 0..=client {
                actions.push(Action::Restart { client, gateway, is_taken: false });
                actions.extend((honest == Some(Answer::Accepted)).then_some(Action::Restart {
                    client,
                    gateway,
                    is_taken: true,
                }));
            }
            if let Some(honest) = honest {
                actions.extend([honest, Answer::Postponed].map(|answer| Action::Hear(client, answer)));
            } else if is_waiting {
                let answers = [Answer::Accepted, Answer::Spent, Answer::Postponed, Answer::Refused];
                actions.extend(answers.map(|answer| Action::Hear(client, answer)));
            } else {
                let decide = |(has_budget, is_check_complete)| Action::Decide { client, has_budget, is_check_complete };
                actions.extend([(true, true), (false, false)].map(decide));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = State { violation: None, ..state.clone() };
        match action {
            Action::Decide { client, has_budget, is_check_complete } => {
                self.decide(&mut next, client, has_budget, is_check_complete);
            }
            Action::Hear(client, answer) => self.hear(&mut next, client, answer),
            Action::Restart { client, gateway, is_taken } => {
                for ticket in next.tickets.iter_mut().filter(|ticket| ticket.owner == Some(client)) {
                    *ticket =
                        Ticket { owner: None, is_inherited: false, is_taken: ticket.is_taken || is_taken, ..*ticket };
                }
                next.clients[client] = Client { gateway, ..Client::default() };
            }
            Action::NextDay => {
                next.tickets.iter_mut().for_each(|ticket| ticket.is_old = true);
                next = State { is_second_day: true, refusals: [0; 2], lost: [0; 2], has_postponed: [false; 2], ..next };
            }
        }
        next.tickets.sort_unstable();
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("no rule is violated", |rules: &Self, state| rules.violation_in(state).is_none())]
    }
}

#[test]
fn clients_share_no_payment_lose_few_tickets_and_always_get_to_pay_an_honest_gateway() {
    let checker = PRODUCT.checker().spawn_bfs().join();
    checker.assert_properties();
    assert!(checker.unique_state_count() > 10_000, "{} states", checker.unique_state_count());
}

#[test]
fn each_rule_before_a_payment_is_needed() {
    assert!(Rules { has_locks: false, ..PRODUCT }.leads_to(Violation::SharedPayment));
    let broken: [(Before, Violation); 8] = [
        (|facts| before_payment(Facts { counts: Counts::Current, ..facts }), Violation::UncheckedCopy),
        (|facts| before_payment(Facts { counts: Counts::CheckDue, ..facts }), Violation::NeedlessCheck),
        (|facts| before_payment(Facts { reserved: Reserved::None, ..facts }), Violation::AbandonedTicketIgnored),
        (|facts| before_payment(Facts { refusals: facts.refusals.min(1), ..facts }), Violation::TooManyLost),
        (|facts| before_payment(Facts { refusals_elsewhere: &[], ..facts }), Violation::TooManyLost),
        (|facts| before_payment(Facts { has_budget: true, ..facts }), Violation::OverBudget),
        // One count for all gateways.
        (
            |facts| before_payment(Facts { refusals: facts.refusals.max(facts.refusals_elsewhere[0]), ..facts }),
            Violation::NoProgress,
        ),
        (
            |facts| {
                Some(before_payment(facts))
                    .filter(|step| *step != Step::Pay(End::Last))
                    .unwrap_or(Step::Pay(End::First))
            },
            Violation::NoProgress,
        ),
    ];
    for (number, (before, expected)) in broken.into_iter().enumerate() {
        assert!(Rules { before, ..PRODUCT }.leads_to(expected), "rule {number}");
    }
}

#[test]
fn each_rule_after_an_answer_is_needed() {
    let broken: [(After, Violation); 5] = [
        (
            |answer, offer, count| after_answer(answer, Offer { is_suspect: false, ..offer }, count),
            Violation::NoProgress,
        ),
        (
            |answer, offer, count| after_answer(answer, Offer { is_inherited: false, ..offer }, count),
            Violation::NoProgress,
        ),
        (|answer, offer, count| after_answer(answer, Offer { is_old: true, ..offer }, count), Violation::LostToRefusal),
        (
            |answer, offer, count| after_answer(answer, Offer { is_suspect: true, ..offer }, count),
            Violation::LostToRefusal,
        ),
        (|answer, offer, count| after_answer(answer, offer, count.min(1)), Violation::TooManyLost),
    ];
    for (number, (after, expected)) in broken.into_iter().enumerate() {
        assert!(Rules { after, ..PRODUCT }.leads_to(expected), "rule {number}");
    }
}
