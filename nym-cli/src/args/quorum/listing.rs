//! `quorum proposals`. What is pending leads every list.

use cw3::Status;
use futures::future::join_all;
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use nym_governance::{
    Governance, Pending, PendingProposal, ProposalDetails, ProposalState, Voters, one_line, standing,
};
use nyxd_client::ClientError;
use nyxd_client::mixnet::contract::constants::REMOVAL_PROPOSAL_TITLE;
use nyxd_client::multisig::Proposal;
use nyxd_client::multisig::contract::constants::GOVERNANCE_PROPOSAL_TITLE;
use serde_json::{Value, json};

use super::contracts;
use crate::Session;
use crate::args::Ran;
use crate::output::{Output, fit, say, shows_progress, table};

/// More pending proposals would push the first off the screen.
const MAX_LEADING: usize = 10;
const PARALLEL_ROWS: usize = 20;

pub(super) async fn pending(session: &Session) -> Ran {
    // Without the quorum's contracts, the list would look empty.
    contracts(session, session.queries()?)?;
    let governance = session.governance()?;
    let pending = governance.pending_with_votes().await;
    // A script must not take a chain that does not answer for one without proposals.
    if pending.time == 0 {
        session.queries()?.latest_block().await?;
    }
    let output = Output::of(&pending)?;
    Ok(output.with_text(fit::text(&with_present_values(&governance, pending).await.to_string())))
}

/// The latest proposals of every kind.
pub(super) async fn latest(session: &Session, limit: usize) -> Ran {
    let (governance, multisig) = (session.governance()?, contracts(session, session.queries()?)?.multisig);
    let read = async {
        let found: Vec<Proposal> = multisig.latest_proposals().take(limit).try_collect().await?;
        let rows = stream::iter(&found).map(|proposal| row(&governance, proposal));
        rows.buffered(PARALLEL_ROWS).try_collect::<(Vec<Value>, Vec<[String; 3]>)>().await
    };
    let ((entries, rows), pending) = tokio::try_join!(read, governance.pending_with_votes().map(Ok))?;
    let pending = with_warnings(&governance, pending).await;
    let table = table(&["Proposal", "Status", "Description"], rows);
    Output::list(&entries, format!("{}\n\nThe latest proposals:\n{table}", fit::text(&pending.text(MAX_LEADING))))
}

/// A proposal in JSON and in the table.
async fn row(governance: &Governance, proposal: &Proposal) -> Result<(Value, [String; 3]), ClientError> {
    let state = match proposal.status {
        Status::Executed => ProposalState::Executed,
        // Each of cw3's other statuses stands for several states.
        _ => governance.details(proposal.id, false).await?.state,
    };
    let actions = governance.actions(&proposal.msgs).await?;
    let mut matter = one_line(&actions);
    // The other descriptions are contracts' hashes and keys.
    let has_words = [GOVERNANCE_PROPOSAL_TITLE, REMOVAL_PROPOSAL_TITLE].contains(&proposal.title.as_str());
    if has_words && !proposal.description.is_empty() {
        matter = format!("{matter}; the proposer says {}", nym_files::quote(&proposal.description));
    }
    let mut entry = json!(proposal);
    (entry["actions"], entry["state"]) = (actions.into(), json!(state));
    if proposal.title == GOVERNANCE_PROPOSAL_TITLE {
        entry["pending"] = state.is_pending().into();
    }
    Ok((entry, [proposal.id.to_string(), state.to_string(), matter]))
}

/// Every governance proposal that is pending, however many there are, and the latest `finished` others.
pub(super) async fn governance(session: &Session, finished: usize) -> Ran {
    let governance = session.governance()?;
    let (found, pending) = tokio::try_join!(governance.recent(finished), governance.pending_with_votes().map(Ok))?;
    let pending = with_warnings(&governance, pending).await;
    let actions = stream::iter(&found).map(|details| governance.actions(&details.proposal.msgs));
    let actions: Vec<Vec<String>> = actions.buffered(PARALLEL_ROWS).try_collect().await?;
    let mut entries = Vec::new();
    let mut lines: Vec<String> = pending.proposals.iter().map(ToString::to_string).collect();
    for (details, actions) in found.iter().zip(actions) {
        let ProposalDetails { proposal, state, schedule, .. } = details;
        if !pending.proposals.iter().any(|listed| listed.voters == Voters::Quorum && listed.id == Some(proposal.id)) {
            lines.push(format!("proposal {}: {}\n  {}", proposal.id, standing(details), actions.join("\n  ")));
        }
        let mut entry = json!(proposal);
        (entry["actions"], entry["schedule"]) = (actions.into(), json!(schedule));
        (entry["state"], entry["pending"]) = (json!(state), state.is_pending().into());
        entries.push(entry);
    }
    let text = if lines.is_empty() { "No governance proposals".to_owned() } else { fit::text(&lines.join("\n")) };
    Output::list(&entries, text)
}

/// The lists in JSON have no place for the validators' proposals or for gaps, so these are warnings in every format. A script
/// is also warned of what reaches stakes, which the latest proposals may not include.
async fn with_warnings(governance: &Governance, pending: Pending) -> Pending {
    let warned = pending
        .proposals
        .iter()
        .filter(|proposal| proposal.voters == Voters::Validators || (proposal.reaches_stakes && !shows_progress()));
    for line in warned.map(PendingProposal::summary).chain(pending.gaps.iter().cloned()) {
        say(&format!("warning: {line}"));
    }
    with_present_values(governance, pending).await
}

/// For people, the actions of the leading proposals are followed by the values that they replace, and by what they block.
async fn with_present_values(governance: &Governance, mut pending: Pending) -> Pending {
    let all = &pending;
    let leading = all.proposals.iter().take(if shows_progress() { MAX_LEADING } else { 0 });
    let added = join_all(leading.map(|proposal| async move {
        let mut lines = match governance.effects(&proposal.messages).await {
            Ok(effects) => effects.lines(),
            Err(_) => vec!["the present values cannot be read".to_owned()],
        };
        lines.extend(governance.consequences_among(&proposal.messages, proposal.id, Some(all)).await);
        lines
    }))
    .await;
    for (proposal, lines) in pending.proposals.iter_mut().zip(added) {
        proposal.actions.extend(lines);
    }
    pending
}
