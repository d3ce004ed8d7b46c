//! `quorum proposals`. What is pending leads every list.

use futures::{StreamExt, TryStreamExt};
use nym_governance::{Governance, Pending, PendingProposal, Voters, standing};
use nyxd_client::multisig::Proposal;
use nyxd_client::multisig::contract::constants::GOVERNANCE_PROPOSAL_TITLE;
use serde_json::json;

use super::{contracts, governance_of};
use crate::Session;
use crate::args::Ran;
use crate::output::{Output, say, table};

/// More pending proposals would push the first off the screen.
const MAX_LEADING: usize = 10;

pub(super) async fn pending(session: &Session) -> Ran {
    // Without the quorum's contracts, the list would look empty.
    contracts(session, session.queries()?)?;
    let pending = governance_of(session)?.pending().await;
    // A script must not take a chain that does not answer for one without proposals.
    if pending.time == 0 {
        session.queries()?.latest_block().await?;
    }
    Output::of(&pending)
}

/// The latest proposals of every kind.
pub(super) async fn latest(session: &Session, limit: usize) -> Ran {
    let (governance, multisig) = (governance_of(session)?, contracts(session, session.queries()?)?.multisig);
    let found: Vec<Proposal> = multisig.latest_proposals().take(limit).try_collect().await?;
    let pending = read_pending(&governance).await;
    let (mut entries, mut rows) = (Vec::new(), Vec::new());
    for proposal in found {
        let (mut entry, mut matter) = (json!(proposal), proposal.description);
        if proposal.title == GOVERNANCE_PROPOSAL_TITLE {
            let actions = governance.actions(&proposal.msgs).await?;
            matter = nym_governance::one_line(&actions) + &proposers_words(&matter);
            (entry["actions"], entry["pending"]) = (actions.into(), has(&pending, proposal.id).into());
        }
        entries.push(entry);
        rows.push([proposal.id.to_string(), format!("{:?}", proposal.status).to_lowercase(), proposal.title, matter]);
    }
    let table = table(&["Proposal", "Status", "Title", "Description"], rows);
    Output::list(&entries, format!("{}\n\nThe latest proposals:\n{table}", pending.text(MAX_LEADING)))
}

/// Every governance proposal that is pending, however many there are, and the latest `finished` others.
pub(super) async fn governance(session: &Session, finished: usize) -> Ran {
    let (governance, now) = (governance_of(session)?, session.queries()?.latest_block().await?.time);
    let found = governance.proposals(now, finished).await?;
    let pending = read_pending(&governance).await;
    let mut entries = Vec::new();
    let mut lines: Vec<String> = pending.proposals.iter().map(ToString::to_string).collect();
    for (proposal, schedule, is_pending) in found {
        let actions = governance.actions(&proposal.msgs).await?;
        if !has(&pending, proposal.id) {
            let standing = standing(&proposal, Some(&schedule), now);
            lines.push(format!("proposal {}: {standing}\n  {}", proposal.id, actions.join("\n  ")));
        }
        let mut entry = json!(proposal);
        (entry["actions"], entry["schedule"], entry["pending"]) = (actions.into(), json!(schedule), is_pending.into());
        entries.push(entry);
    }
    Output::list(&entries, if lines.is_empty() { "No governance proposals".to_owned() } else { lines.join("\n") })
}

/// The lists in JSON have no place for the validators' proposals or for gaps, so these are warnings in every format. A script
/// is also warned of what reaches stakes, which the latest proposals may not include.
async fn read_pending(governance: &Governance) -> Pending {
    let pending = governance.pending().await;
    let warned = pending.proposals.iter().filter(|proposal| {
        proposal.voters == Voters::Validators || (proposal.reaches_stakes && !crate::output::shows_progress())
    });
    for line in warned.map(PendingProposal::summary).chain(pending.gaps.iter().cloned()) {
        say(&format!("warning: {line}"));
    }
    pending
}

fn has(pending: &Pending, id: u64) -> bool {
    pending.proposals.iter().any(|proposal| proposal.voters == Voters::Quorum && proposal.id == Some(id))
}

fn proposers_words(description: &str) -> String {
    if description.is_empty() {
        String::new()
    } else {
        format!("; the proposer says {}", nym_files::quote(description))
    }
}
