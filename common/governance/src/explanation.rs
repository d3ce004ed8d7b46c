//! One proposal in full: what it does, who has voted, and when it can be executed.

use std::collections::BTreeMap;

use cw_utils::Expiration;
use cw3::Status;
use nym_contracts_common::quorum::is_alive;
use nym_files::{escape, format_duration, format_time};
use nyxd_client::multisig::Proposal;
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::multisig::contract::state::Schedule;
use nyxd_client::{AccountId, SigningClient, execute_contract};
use serde::Serialize;

use crate::members::labelled;
use crate::quorum::window;
use crate::units::with_dates;
use crate::{Governance, Result, Tally};

/// What `nym-cli quorum show` prints.
#[derive(Serialize)]
pub struct Explanation {
    #[serde(flatten)]
    proposal: Proposal,
    actions: Vec<String>,
    reaches_stakes: bool,
    /// Old and new values and warnings, while the proposal can take effect.
    effects: Vec<String>,
    #[serde(flatten)]
    tally: Tally,
    /// Members' self-declared names, by address.
    names: BTreeMap<String, String>,
    schedule: Option<Schedule>,
    standing: String,
    /// Why the multisig would not execute it now, although its time has come.
    refusal: Option<String>,
}

impl Governance {
    /// Reads all that a voter needs to know of a proposal.
    pub async fn explain(&self, proposal: Proposal) -> Result<Explanation> {
        let multisig = self.multisig()?;
        let (schedule, now) = (multisig.schedule(proposal.id).await?, self.chain.latest_block().await?.time);
        let window = schedule.as_ref().and_then(|schedule| window(&proposal, schedule));
        let is_due =
            proposal.status == Status::Passed && window.is_some_and(|(from, until)| (from..=until).contains(&now));
        let messages = if is_alive(proposal.status) { proposal.msgs.as_slice() } else { &[] };
        let (actions, reaches_stakes) = self.described(&proposal.msgs).await?;
        let members = self.members().await?;
        let mut tally = self.tally_among(proposal.id, &members).await?;
        if proposal.status != Status::Open {
            tally.yet_to_vote.clear();
        }
        Ok(Explanation {
            effects: self.effects(messages).await?.lines(),
            refusal: if is_due { self.refusal(multisig.address(), &proposal).await? } else { None },
            standing: standing(&proposal, schedule.as_ref(), now),
            names: members.0.into_iter().filter_map(|member| Some((member.address, member.name?))).collect(),
            actions,
            reaches_stakes,
            tally,
            schedule,
            proposal,
        })
    }

    /// Simulates the execution, which also depends on queued exits, on chain halts and on the current members.
    async fn refusal(&self, multisig: &AccountId, proposal: &Proposal) -> Result<Option<String>> {
        let sender = self.chain.address(proposal.proposer.as_str())?;
        let message = execute_contract(&sender, multisig, &AnyExecuteMsg::Execute { proposal_id: proposal.id }, &[])?;
        let client = SigningClient::previewing(self.chain.clone(), sender, None, drop)?;
        let error = client.simulate(vec![message], "").await.err();
        let failure = error.as_ref().and_then(|error| error.chain_failure());
        Ok(failure.and_then(|failure| failure.contract_words()).map(with_dates))
    }
}

impl std::fmt::Display for Explanation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { proposal, actions, tally, standing, .. } = self;
        let label = |address: &str| labelled(address, self.names.get(address).map(String::as_str));
        writeln!(f, "proposal {} by {}: {standing}", proposal.id, label(proposal.proposer.as_str()))?;
        for action in actions.iter().chain(&self.effects) {
            writeln!(f, "  {action}")?;
        }
        if self.reaches_stakes && is_alive(proposal.status) {
            writeln!(f, "it can reach stakes")?;
        }
        let is_delayed = self.schedule.as_ref().is_some_and(|schedule| schedule.delay_secs > 0);
        if let Some(refusal) = &self.refusal {
            writeln!(f, "executing it now would fail: {}", escape(refusal))?;
        } else if is_delayed && proposal.status == Status::Passed {
            writeln!(f, "queued exits or a chain halt can postpone the execution")?;
        }
        if !proposal.description.is_empty() {
            writeln!(f, "the proposer says: {}", escape(&proposal.description))?;
        }
        let list = |voters: &[String]| match voters {
            [] => "nobody".to_owned(),
            _ => voters.iter().map(|voter| label(voter)).collect::<Vec<_>>().join(", "),
        };
        writeln!(f, "votes: {} yes of {}, {} needed", tally.yes_weight, tally.total_weight, tally.needed)?;
        write!(f, "yes: {}\nno: {}", list(&tally.yes), list(&tally.no))?;
        for (name, voters) in [("abstain", &tally.abstain), ("yet to vote", &tally.yet_to_vote)] {
            if !voters.is_empty() {
                write!(f, "\n{name}: {}", list(voters))?;
            }
        }
        Ok(())
    }
}

/// The status at the chain's time `now`, and when the proposal takes effect.
pub fn standing(proposal: &Proposal, schedule: Option<&Schedule>, now: u64) -> String {
    let status = format!("{:?}", proposal.status).to_lowercase();
    match (proposal.status, schedule, schedule.and_then(|schedule| window(proposal, schedule))) {
        (Status::Rejected, _, Some(_)) => "cancelled".to_owned(),
        (Status::Passed, _, Some((_, until))) if until < now => "passed, but was not executed in time".to_owned(),
        (Status::Passed, _, Some((from, until))) => {
            format!("passed, can be executed from {} to {}", format_time(from), format_time(until))
        }
        (Status::Open, Some(Schedule { delay_secs, .. }), _) => {
            let end = match proposal.expires {
                Expiration::AtTime(end) => format!(" until {}", format_time(end.seconds())),
                _ => String::new(),
            };
            format!("open{end}, waits {} after it passes", format_duration(*delay_secs))
        }
        _ => status,
    }
}
