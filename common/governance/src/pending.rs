//! The proposals that can still take effect, most urgent first.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use cosmwasm_std::CosmosMsg;
use futures::future::BoxFuture;
use nym_files::{escape, format_duration, format_time};
use nyxd_client::multisig::contract::constants::MAX_LEADING_PER_PROPOSER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Governance, VoteCount, count};

/// For each of the two steps that read the quorum's proposals. The validators' are read meanwhile.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// The characters of a one-line effect, which its actions share.
const EFFECT_CHARS: usize = 400;
/// Each action keeps enough to name its contract and its kind, so that none can push another out.
const MIN_ACTION_CHARS: usize = 70;

/// Who decides on a proposal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Voters {
    /// The members of the multisig.
    #[default]
    Quorum,
    /// The chain's validators.
    Validators,
}

/// How far a proposal is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The vote is running.
    #[default]
    Open,
    /// It needs no further vote, and has not taken effect.
    Passed,
}

impl fmt::Display for Voters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(if *self == Self::Quorum { "quorum" } else { "validators" })
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(if *self == Self::Open { "open" } else { "passed" })
    }
}

/// A proposal that can still take effect. Times are the chain's, in Unix seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingProposal {
    /// Who decides.
    pub voters: Voters,
    /// Its number among theirs. A scheduled upgrade of the chain has none.
    pub id: Option<u64>,
    /// Unique and stable, like `proposal 7` or `chain proposal 3`.
    pub name: String,
    /// How far it is.
    pub state: State,
    /// What its messages do. Control characters are escaped, but markup is not.
    pub actions: Vec<String>,
    /// It can move stake, change what stake earns or when it can leave, or change who can do so. Unknown messages can.
    pub reaches_stakes: bool,
    /// The end of the vote.
    pub voting_ends: Option<u64>,
    /// When it passed.
    pub passed_at: Option<u64>,
    /// How long it waits after passing.
    pub delay_secs: u64,
    /// When it can take effect at the earliest. That of an open proposal of the quorum assumes that it passes now.
    pub earliest: Option<u64>,
    /// When a passed proposal lapses.
    pub latest: Option<u64>,
    /// The account that made it, if that is known.
    pub proposer: String,
    /// The proposer's text, unescaped. It is no evidence of what the proposal does.
    pub description: String,
    /// Today's count, for the quorum's proposals in [`Governance::pending_with_votes`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub votes: Option<VoteCount>,
    /// What a proposal of the quorum sends.
    #[serde(skip)]
    pub messages: Vec<CosmosMsg>,
}

impl PendingProposal {
    /// One line without the proposer's text. It changes only when the proposal does.
    pub fn summary(&self) -> String {
        let state = if self.state == State::Open { "is open" } else { "has passed" };
        let stakes = if self.reaches_stakes { " and can reach stakes" } else { "" };
        let time = match (self.voters, self.state, self.earliest) {
            (Voters::Quorum, State::Open, _) if self.delay_secs == 0 => ", as soon as it passes".to_owned(),
            (Voters::Quorum, State::Open, _) => format!(", {} after it passes", format_duration(self.delay_secs)),
            (.., Some(earliest)) => format!(", from {}", format_time(earliest)),
            (.., None) => String::new(),
        };
        let verb = if self.reaches_stakes || time.is_empty() { "" } else { " and can take effect" };
        format!("{} {state}{stakes}{verb}{time}: {}", self.name, self.effect())
    }

    /// Whether it has passed, and its votes were read and do not reach today's threshold.
    pub fn is_blocked(&self) -> bool {
        self.state == State::Passed && self.votes.as_ref().is_some_and(|votes| !votes.passes)
    }

    /// The beginning of every action, in one line.
    pub fn effect(&self) -> String {
        one_line(&self.actions)
    }

    /// The command that shows all of it.
    pub fn command(&self) -> String {
        match (self.voters, self.id) {
            (Voters::Quorum, Some(id)) => format!("nym-cli quorum show {id}"),
            (Voters::Validators, Some(id)) => format!("nyxd query gov proposal {id}"),
            (_, None) => "nyxd query upgrade plan".to_owned(),
        }
    }

    /// `turn` is the number of its proposer's open proposals that come before it.
    fn rank(&self, turn: usize) -> impl Ord + use<> {
        let is_open = self.state == State::Open;
        (turn >= MAX_LEADING_PER_PROPOSER, !self.reaches_stakes, is_open, turn, self.earliest, self.id)
    }
}

/// The beginning of every action, in one line.
pub fn one_line(actions: &[String]) -> String {
    let limit = (EFFECT_CHARS / actions.len().max(1)).max(MIN_ACTION_CHARS);
    let cut = |action: &String| match action.char_indices().nth(limit) {
        Some((end, _)) => format!("{}…", &action[..end]),
        None => action.clone(),
    };
    actions.iter().map(cut).collect::<Vec<_>>().join("; ")
}

impl fmt::Display for PendingProposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.state)?;
        match (self.state, self.voting_ends, self.earliest.zip(self.latest)) {
            (State::Open, Some(end), _) => write!(f, " until {}", format_time(end))?,
            (State::Passed, ..) if self.is_blocked() => write!(f, ", but lacks votes today")?,
            (State::Passed, _, Some((from, until))) => {
                write!(f, ", can be executed from {} to {}", format_time(from), format_time(until))?;
            }
            _ => {}
        }
        match (self.voters, self.state) {
            (Voters::Quorum, State::Open) => write!(f, ", waits {} after it passes", format_duration(self.delay_secs))?,
            (Voters::Validators, State::Open) => write!(f, ", takes effect then if the validators pass it")?,
            (_, State::Passed) => {}
        }
        if self.reaches_stakes {
            write!(f, "; it CAN REACH STAKES")?;
        }
        self.actions.iter().try_for_each(|action| write!(f, "\n  {action}"))?;
        if !self.description.is_empty() {
            write!(f, "\n  the proposer says: {}", escape(&nym_files::shorten(&self.description, 200)))?;
        }
        if let Some(votes) = &self.votes {
            write!(f, "\n  votes: {}", count(votes))?;
        }
        write!(f, "\n  details: {}", self.command())
    }
}

/// All that the quorum and the validators have pending.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pending {
    /// The chain's time when it was read, in Unix seconds; 0 if the chain did not answer.
    pub time: u64,
    /// In the order of [`Self::sort`].
    pub proposals: Vec<PendingProposal>,
    /// What could not be read, was left out or is out of date. The list is complete only if this is empty.
    pub gaps: Vec<String>,
}

impl Governance {
    /// Lists the open proposals, and the passed ones that have been neither executed nor cancelled and are not too old. The work
    /// is bounded, does not grow with the number of payouts or finished proposals, and ends within 20 seconds.
    pub fn pending(&self) -> BoxFuture<'_, Pending> {
        self.read_pending(STEP_TIMEOUT, 2 * STEP_TIMEOUT, false)
    }

    /// The same, with the votes on the quorum's proposals.
    pub fn pending_with_votes(&self) -> BoxFuture<'_, Pending> {
        self.read_pending(STEP_TIMEOUT, 2 * STEP_TIMEOUT, true)
    }

    /// As [`Self::pending`], giving up on a silent chain after `timeout`, and on a slow one after twice that. What was read by then is kept.
    pub fn pending_within(&self, timeout: Duration) -> BoxFuture<'_, Pending> {
        self.read_pending(timeout, timeout, false)
    }

    fn read_pending(
        &self,
        step_timeout: Duration,
        validators_timeout: Duration,
        with_votes: bool,
    ) -> BoxFuture<'_, Pending> {
        Box::pin(async move {
            let (mut pending, of_validators) = futures::join!(
                self.pending_in_quorum(step_timeout, with_votes),
                self.pending_on_chain(validators_timeout)
            );
            pending.proposals.extend(of_validators.proposals);
            pending.gaps.extend(of_validators.gaps);
            pending.sort();
            pending
        })
    }
}

impl Pending {
    /// Puts those that reach stakes first, and among equals the passed ones, and then the earliest. With open ones the proposers take
    /// turns, and what one has beyond its first few comes last, so that a flood pushes no other proposal out of a short list.
    pub fn sort(&mut self) {
        self.proposals.sort_by_key(|proposal| proposal.rank(0));
        let mut counts = BTreeMap::<String, usize>::new();
        let with_turn = |proposal: PendingProposal| {
            if proposal.state == State::Passed {
                return (0, proposal);
            }
            let turn = counts.entry(proposal.proposer.clone()).and_modify(|turn| *turn += 1).or_default();
            (*turn, proposal)
        };
        let mut ranked = Vec::from_iter(self.proposals.drain(..).map(with_turn));
        ranked.sort_by_key(|(turn, proposal)| proposal.rank(*turn));
        self.proposals.extend(ranked.into_iter().map(|(_, proposal)| proposal));
    }

    /// Those that concern stakers.
    pub fn reaching_stakes(&self) -> impl Iterator<Item = &PendingProposal> {
        self.proposals.iter().filter(|proposal| proposal.reaches_stakes)
    }

    /// The first `max` summaries, the number of the others, and the gaps. Empty only if nothing is pending.
    pub fn lines(&self, max: usize) -> Vec<String> {
        self.listed(self.proposals.iter(), max, PendingProposal::summary)
    }

    /// As [`Self::lines`], with every action in full.
    pub fn text(&self, max: usize) -> String {
        let blocks = self.listed(self.proposals.iter(), max, ToString::to_string);
        if blocks.is_empty() { "No governance proposal is pending".to_owned() } else { blocks.join("\n") }
    }

    fn listed<'a>(
        &self,
        mut proposals: impl Iterator<Item = &'a PendingProposal>,
        max: usize,
        show: fn(&PendingProposal) -> String,
    ) -> Vec<String> {
        let mut lines: Vec<String> = proposals.by_ref().take(max).map(show).collect();
        match proposals.count() {
            0 => {}
            more => lines.push(format!("and {more} more: `nym-cli quorum proposals --pending` lists all")),
        }
        lines.extend(self.gaps.iter().cloned());
        lines
    }

    /// Notes that something cannot be read.
    pub(crate) fn unreadable(&mut self, what: &str, reason: impl fmt::Display) {
        let reason = reason.to_string();
        self.gaps.push(format!("{what} cannot be read: {}", escape(&nym_files::shorten(&reason, 300))));
    }
}

impl fmt::Display for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(usize::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::{PendingProposal, State};

    #[test]
    fn no_message_or_text_pushes_an_action_out_of_the_summary() {
        let mut actions = vec![format!("multisig: cancel a proposal ({})", "é".repeat(500)); 15];
        actions.push("mixnet: offer its administration to an account (admin: n1x)".to_owned());
        let summary = PendingProposal {
            name: "proposal 7".to_owned(),
            state: State::Passed,
            reaches_stakes: true,
            earliest: Some(86_400),
            description: "Routine upkeep".to_owned(),
            actions,
            ..PendingProposal::default()
        }
        .summary();
        assert!(summary.starts_with("proposal 7 has passed and can reach stakes, from 1970-01-02T00:00:00Z: "));
        assert!(summary.ends_with("; mixnet: offer its administration to an account (admin: n1x)"));
        assert!(summary.chars().count() < 1300 && !summary.contains("Routine"), "{summary}");
    }
}
