//! The warning of pending governance that precedes a staker's own commands.

use std::time::Duration;

use nym_governance::Governance;

use crate::Session;
use crate::output::{progress, say};
use crate::session::installed_contracts;

const TIMEOUT: Duration = Duration::from_secs(4);
const MAX_PROPOSALS: usize = 3;

/// Prints the proposals that can reach stakes. It never fails: a network that is not named is the command's to report.
pub(crate) async fn warn_staker(session: &Session) {
    let (Ok(chain), Ok(network)) = (session.queries(), session.network_using(&[])) else { return };
    let pending = match Governance::new(chain, &network) {
        Ok(governance) => Some(governance.with_release(installed_contracts()).pending_within(TIMEOUT).await),
        Err(_) => None,
    };
    let proposals = Vec::from_iter(pending.iter().flat_map(|pending| pending.reaching_stakes()));
    for proposal in proposals.iter().take(MAX_PROPOSALS) {
        say(&format!("warning: {}; see `{}`", proposal.summary(), proposal.command()));
    }
    if proposals.len() > MAX_PROPOSALS {
        let more = proposals.len() - MAX_PROPOSALS;
        say(&format!("warning: {more} more can reach stakes; see `nym-cli quorum proposals`"));
    }
    if pending.as_ref().is_none_or(|pending| !pending.gaps.is_empty()) {
        progress("warning: not all pending proposals could be read; see `nym-cli quorum proposals`");
    }
}
