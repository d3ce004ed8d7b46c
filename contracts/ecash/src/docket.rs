//! Proposals of this contract that are not over, so that signers need not search the multisig for them
//! (`docs/protocol/quorum-contracts.md` §15.1).
//!
//! Nobody tells the contract when one was voted down or has expired. Every new proposal therefore looks at some old ones,
//! which keeps the list at about three halves of what is open.

use cosmwasm_std::{Deps, DepsMut, Env, Order, StdResult};
use cw_storage_plus::Bound;
use cw3::Status;
use nym_contracts_common::page_limit;
use nym_contracts_common::quorum::is_alive;

use crate::constants::{EXAMINED_PER_PAGE, SWEPT_PER_PROPOSAL, pages};
use crate::msg::PagedOpenProposalsResponse;
use crate::proposals::status;
use crate::state::{OPEN_PROPOSALS, PAID_COMMITMENTS, RecordedProposal, SWEPT_TO};
use crate::types::{OpenProposal, ProposalId, ProposalKind};

/// Enters a proposal that the multisig has made, and strikes out some that are over.
pub(crate) fn enter(deps: DepsMut, env: &Env, proposal_id: ProposalId, recorded: &RecordedProposal) -> StdResult<()> {
    let after = SWEPT_TO.may_load(deps.storage)?.unwrap_or_default();
    let looked_at = entries(deps.as_ref(), Some(after), SWEPT_PER_PROPOSAL)?;
    // From the beginning again after the last one.
    let last = if looked_at.len() < SWEPT_PER_PROPOSAL { None } else { looked_at.last().map(|(id, _)| *id) };
    SWEPT_TO.save(deps.storage, &last.unwrap_or_default())?;
    for (id, old) in looked_at {
        if open_status(deps.as_ref(), env, id, &old).is_none() {
            OPEN_PROPOSALS.remove(deps.storage, id);
        }
    }
    OPEN_PROPOSALS.save(deps.storage, proposal_id, recorded)
}

/// A page of proposals that are not over.
pub(crate) fn page(
    deps: Deps,
    env: &Env,
    limit: Option<u32>,
    start_after: Option<ProposalId>,
    kinds: &[ProposalKind],
) -> StdResult<PagedOpenProposalsResponse> {
    let (default, maximum) = pages::PROPOSALS;
    let limit = page_limit(limit, default, maximum);
    let (mut proposals, mut start_next_after) = (Vec::new(), None);
    let examined = entries(deps, start_after, EXAMINED_PER_PAGE)?;
    let is_last = examined.len() < EXAMINED_PER_PAGE;
    for (proposal_id, recorded) in examined {
        if proposals.len() == limit {
            return Ok(PagedOpenProposalsResponse { proposals, start_next_after });
        }
        start_next_after = Some(proposal_id);
        if (kinds.is_empty() || kinds.contains(&recorded.kind))
            && let Some(status) = open_status(deps, env, proposal_id, &recorded)
        {
            let (kind, passed) = (recorded.kind, status == Status::Passed);
            proposals.push(OpenProposal { proposal_id, kind, passed });
        }
    }
    Ok(PagedOpenProposalsResponse { proposals, start_next_after: start_next_after.filter(|_| !is_last) })
}

fn entries(
    deps: Deps,
    start_after: Option<ProposalId>,
    limit: usize,
) -> StdResult<Vec<(ProposalId, RecordedProposal)>> {
    let start = start_after.map(Bound::exclusive);
    OPEN_PROPOSALS.range(deps.storage, start, None, Order::Ascending).take(limit).collect()
}

/// The status of a proposal that can still have an effect; `None` when it is over. A payment whose tickets were paid for
/// already cannot be made, even if it has passed. One that the multisig does not know must not stop all others.
fn open_status(deps: Deps, env: &Env, proposal_id: ProposalId, recorded: &RecordedProposal) -> Option<Status> {
    if recorded.commitment.as_ref().is_some_and(|tickets| PAID_COMMITMENTS.has(deps.storage, tickets)) {
        return None;
    }
    status(deps, env, proposal_id).ok().filter(|&status| is_alive(status))
}
