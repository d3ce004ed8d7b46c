//! When to try again, and whom to avoid: events and a time in, states and pauses out. Times count from any beginning on a
//! clock that never jumps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nym_io::backoff::doubled;
use nym_program::{Exit, sentence};
use rand::Rng;
use serde::{Deserialize, Serialize};

use crate::{Error, Kind};

const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// How long a gateway that has failed comes last.
const AVOIDED: Duration = Duration::from_secs(600);
/// A tunnel that has stood for so long was a success, however it ends.
const STEADY: Duration = Duration::from_secs(60);
/// For so long after that, its gateways are not blamed: it may be this machine's link, and others would cost tickets.
const GRACE: Duration = Duration::from_secs(60);
/// Exits that may fail behind one entry. It could let all fail but its accomplice; so could a single exit, with entries.
pub(crate) const MAX_EXITS: usize = 2;

/// Where a client stands. Only in `Connected` does anything of an application leave the machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum State {
    /// No tunnel is wanted.
    #[default]
    Disconnected,
    /// One is being made.
    Connecting {
        /// What it is at.
        step: Step,
        /// From 1.
        attempt: u32,
    },
    /// It stands.
    Connected {
        /// How long the attempt took.
        milliseconds: u64,
    },
    /// Somebody has failed; the next attempt follows.
    Waiting {
        /// Who and how.
        reason: String,
    },
    /// Attempts go on, but will fail until the person does something.
    Error {
        /// What.
        reason: String,
        /// As `docs/programs.md` has them.
        exit_code: u8,
    },
}

/// The steps of an attempt, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    /// Waiting for tickets that are on their way.
    AwaitingTickets,
    /// Reading the directory.
    Choosing,
    /// Telling keys to gateways, and paying.
    Registering,
    /// WireGuard's handshakes, and a first look at the balances.
    Handshaking,
}

/// What the end of an attempt says of its entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blame {
    /// It has failed, or this machine is offline.
    Silence,
    /// It has failed while the line worked.
    Fault,
}

/// The states of a client.
#[derive(Debug, Default)]
pub struct Machine {
    state: State,
    /// When the attempt began, or the tunnel.
    since: Duration,
    failures: u32,
    entry: String,
    failed_exits: BTreeSet<String>,
    blameless_until: Duration,
    failed: BTreeMap<String, (Duration, String)>,
    blame: Option<Blame>,
    /// Entries that may have failed only because this machine was offline.
    silent: BTreeSet<String>,
    /// Those of them that have got another try since the last steady tunnel.
    retried: BTreeSet<String>,
    has_answer: bool,
}

impl Machine {
    /// Where it stands.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The gateways that come last, each with the time and the kind of its failure.
    pub fn avoided(&self) -> &BTreeMap<String, (Duration, String)> {
        &self.failed
    }

    /// An attempt begins.
    pub fn begin(&mut self, now: Duration) {
        self.failed.retain(|_, (at, _)| now < *at + AVOIDED);
        (self.since, self.has_answer) = (now, false);
        self.reach(Step::Choosing);
    }

    /// It cannot go on before a purchase is finished.
    pub(crate) fn await_tickets(&mut self) {
        self.reach(Step::AwaitingTickets);
    }

    /// It has a pair with this entry.
    pub fn chosen(&mut self, entry: String) {
        if self.entry != entry {
            (self.entry, self.failed_exits) = (entry, BTreeSet::new());
        }
        self.reach(Step::Registering);
    }

    /// Both know the client.
    pub fn registered(&mut self) {
        self.reach(Step::Handshaking);
    }

    /// The tunnel to this exit stands.
    pub fn connected(&mut self, exit: &str, now: Duration) {
        self.failed.retain(|identity, _| identity != exit && *identity != self.entry);
        let milliseconds = now.saturating_sub(self.since).as_millis().try_into().unwrap_or(u64::MAX);
        (self.state, self.since) = (State::Connected { milliseconds }, now);
    }

    /// The attempt or the tunnel has ended. Returns the pause before the next: none, then up to 1, 2, 4 … 30 seconds.
    pub fn fail(&mut self, error: &Error, now: Duration, rng: &mut impl Rng) -> Duration {
        self.blame = None;
        if matches!(self.state, State::Connected { .. }) && now >= self.since + STEADY {
            // Gateways that have served well, and are paid, get another try.
            (self.failures, self.blameless_until) = (0, now + GRACE);
            self.retried.clear();
        } else if now >= self.blameless_until
            && let Error::Gateway { kind, identity, reason } | Error::Cheated { kind, identity, reason } = error
        {
            self.failed.insert(identity.clone(), (now, reason.clone()));
            self.failed_exits.extend((*kind == Kind::Exit).then(|| identity.clone()));
            if self.failed_exits.len() >= MAX_EXITS {
                self.failed.entry(self.entry.clone()).or_insert((now, "cannot reach any exit".to_owned())).0 = now;
            }
            let may_be_offline = matches!(error, Error::Gateway { .. }) && !self.retried.contains(identity);
            if *kind == Kind::Entry && may_be_offline {
                self.silent.insert(identity.clone());
                self.blame = Some(Blame::Silence);
            } else if *kind == Kind::Entry || self.failed_exits.len() >= MAX_EXITS {
                self.silent.remove(&self.entry);
                self.blame = Some(Blame::Fault);
            }
        }
        self.state = match (error.exit(), sentence(error)) {
            (Exit::Node, reason) => State::Waiting { reason },
            (exit, reason) => {
                self.failures = self.failures.max(1);
                State::Error { reason, exit_code: exit.number() }
            }
        };
        let pause =
            self.failures.checked_sub(1).map(|doublings| doubled(Duration::from_secs(1), doublings, LONGEST_PAUSE));
        self.failures = self.failures.saturating_add(1);
        pause.unwrap_or_default().mul_f64(rng.gen_range(0.75..=1.0))
    }

    /// What the last failure says of its entry, if anything.
    pub fn blame(&self) -> Option<Blame> {
        self.blame
    }

    /// The line works. The silent entries that are due are tried again at once, and their next failure is their own.
    pub fn retry_silent_entries(&mut self, is_due: impl Fn(&str) -> bool) {
        for entry in self.silent.extract_if(.., |entry| is_due(entry)) {
            self.failed.remove(&entry);
            self.retried.insert(entry);
            self.failures = 0;
        }
    }

    /// This machine has no link, so the last attempt says nothing about its entry.
    pub(crate) fn forget_silence(&mut self) {
        if self.silent.remove(&self.entry) {
            self.failed.remove(&self.entry);
        }
    }

    /// The entry of this attempt has answered, and is used.
    pub(crate) fn answered(&mut self) {
        self.has_answer = true;
    }

    pub(crate) fn has_answer(&self) -> bool {
        self.has_answer
    }

    /// That of the last attempt.
    pub(crate) fn entry(&self) -> &str {
        &self.entry
    }

    pub(crate) fn blameless_until(&self) -> Duration {
        self.blameless_until
    }

    /// The entry responds again after this machine was offline.
    pub(crate) fn end_outage(&mut self, now: Duration) {
        self.failed.remove(&self.entry);
        (self.failures, self.blameless_until) = (0, now + GRACE);
    }

    /// The person has changed something: pauses begin anew.
    pub fn retry(&mut self) {
        self.failures = 0;
    }

    fn reach(&mut self, step: Step) {
        self.state = State::Connecting { step, attempt: self.failures.saturating_add(1) };
    }
}
