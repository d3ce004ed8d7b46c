//! One proposal in full: what it does, who has voted, and when it can be executed.

use std::collections::BTreeMap;

use nym_files::{escape, format_duration, format_time};
use nyxd_client::multisig::Proposal;
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::multisig::contract::state::Schedule;
use nyxd_client::{SigningClient, execute_contract};
use serde::Serialize;

use crate::units::with_dates;
use crate::{Governance, Members, ProposalDetails, ProposalState, Result, VoteCount, count};

/// What `nym-cli quorum show` prints.
#[derive(Serialize)]
pub struct Explanation {
    #[serde(flatten)]
    proposal: Proposal,
    state: ProposalState,
    actions: Vec<String>,
    reaches_stakes: bool,
    /// Old and new values and warnings, while the proposal can take effect.
    effects: Vec<String>,
    #[serde(flatten)]
    votes: VoteCount,
    yet_to_vote: Vec<String>,
    /// Members' self-declared names, by address.
    names: BTreeMap<String, String>,
    #[serde(skip)]
    members: Members,
    schedule: Option<Schedule>,
    standing: String,
    /// Why the multisig would not execute it: it lacks votes, or its time has come and something else prevents it.
    refusal: Option<String>,
}

impl Governance {
    /// Reads all that a voter needs to know of a proposal. The details must include the votes.
    pub async fn explain(&self, details: ProposalDetails) -> Result<Explanation> {
        let messages = if details.state.is_pending() { details.proposal.msgs.as_slice() } else { &[] };
        let (block, members, described, effects, consequences) = futures::join!(
            self.chain.latest_block(),
            Box::pin(self.members()),
            Box::pin(self.described(&details.proposal.msgs)),
            Box::pin(self.effects(messages)),
            Box::pin(self.consequences(messages, Some(details.proposal.id)))
        );
        let now = block?.time;
        let members = members?;
        let (actions, reaches_stakes) = described?;
        let effects = [effects?.lines(), consequences].concat();
        let mut refusal = members.shortfall(&details);
        let is_due = details.state == ProposalState::Passed && details.earliest.is_some_and(|from| from <= now);
        if is_due && refusal.is_none() {
            refusal = self.refusal(&details.proposal).await?;
        }
        let standing = standing(&details);
        let ProposalDetails { proposal, state, schedule, votes, .. } = details;
        let votes = votes.unwrap_or_default();
        let names = members.0.iter().filter_map(|member| Some((member.address.clone(), member.name.clone()?)));
        Ok(Explanation {
            yet_to_vote: if state == ProposalState::Open || !votes.passes {
                votes.can_vote.clone()
            } else {
                Vec::new()
            },
            names: names.collect(),
            proposal,
            state,
            actions,
            reaches_stakes,
            effects,
            votes,
            members,
            schedule,
            standing,
            refusal,
        })
    }

    /// Simulates the execution, which also depends on queued exits and on chain halts.
    async fn refusal(&self, proposal: &Proposal) -> Result<Option<String>> {
        let sender = self.chain.address(proposal.proposer.as_str())?;
        let execution = AnyExecuteMsg::Execute { proposal_id: proposal.id };
        let message = execute_contract(&sender, self.multisig()?.address(), &execution, &[])?;
        let client = SigningClient::previewing(self.chain.clone(), sender, None, drop)?;
        let error = client.simulate(vec![message], "").await.err();
        let failure = error.as_ref().and_then(|error| error.chain_failure());
        Ok(failure.and_then(|failure| failure.contract_words()).map(with_dates))
    }
}

impl std::fmt::Display for Explanation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { proposal, state, actions, votes, members, standing, .. } = self;
        writeln!(f, "proposal {} by {}: {standing}", proposal.id, members.label(proposal.proposer.as_str()))?;
        for action in actions.iter().chain(&self.effects) {
            writeln!(f, "  {action}")?;
        }
        if self.reaches_stakes && state.is_pending() {
            writeln!(f, "it can reach stakes")?;
        }
        let is_delayed = self.schedule.as_ref().is_some_and(|schedule| schedule.delay_secs > 0);
        if let Some(refusal) = &self.refusal {
            writeln!(f, "executing it now would fail: {}", escape(refusal))?;
        } else if is_delayed && *state == ProposalState::Passed {
            writeln!(f, "stakers who wait to leave, or a chain halt, can postpone the execution")?;
        }
        if !proposal.description.is_empty() {
            writeln!(f, "the proposer says: {}", escape(&proposal.description))?;
        }
        // Today's count says nothing about a proposal that is finished.
        if state.is_pending() {
            writeln!(f, "votes: {}", count(votes))?;
        }
        let label = |voter: &String| match members.weight(voter) {
            0 => format!("{voter} (no longer a member)"),
            _ => members.label(voter),
        };
        let list = |voters: &[String]| match voters {
            [] => "nobody".to_owned(),
            _ => voters.iter().map(label).collect::<Vec<_>>().join(", "),
        };
        write!(f, "yes: {}\nno: {}", list(&votes.yes), list(&votes.no))?;
        for (name, voters) in [("abstain", &votes.abstain), ("yet to vote", &self.yet_to_vote)] {
            if !voters.is_empty() {
                write!(f, "\n{name}: {}", list(voters))?;
            }
        }
        Ok(())
    }
}

/// The state, and when the proposal takes effect.
pub fn standing(details: &ProposalDetails) -> String {
    let is_blocked = details.votes.as_ref().is_some_and(|votes| !votes.passes);
    let window = details.earliest.zip(details.latest);
    let window = window.map(|(from, until)| format!("from {} to {}", format_time(from), format_time(until)));
    match (details.state, window, details.schedule) {
        (ProposalState::Passed, Some(window), _) if is_blocked => {
            format!("passed, but lacks votes today; with them it could be executed {window}")
        }
        (ProposalState::Passed, None, _) if is_blocked => "passed, but lacks votes today".to_owned(),
        (ProposalState::Passed, Some(window), _) => format!("passed, can be executed {window}"),
        (ProposalState::Expired, Some(_), _) => "expired: it passed, but was not executed".to_owned(),
        (ProposalState::Open, _, Some(Schedule { delay_secs, .. })) => {
            let end = details.voting_ends.map(|end| format!(" until {}", format_time(end)));
            format!("open{}, waits {} after it passes", end.unwrap_or_default(), format_duration(delay_secs))
        }
        (state, ..) => state.to_string(),
    }
}
