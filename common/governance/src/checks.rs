//! The lines of `doctor` and `network check` about pending proposals and a pause of payouts.

use std::time::Duration;

use futures::future::BoxFuture;
use nym_files::format_time;
use nym_program::{Check, Verdict};
use nyxd_client::ecash::Ecash;
use tokio::time::timeout;

use crate::{ContractKind, Governance, Pending, relative};

/// The others are counted in one more line.
const MAX_LISTED: usize = 10;
const PAUSE_TIMEOUT: Duration = Duration::from_secs(10);

impl Governance {
    /// A warning for each pending proposal and for a pause, and `unknown` for what cannot be read. None is a failure, because the
    /// reader's server works regardless. It ends within 20 seconds.
    pub fn checks(&self) -> BoxFuture<'_, Vec<Check>> {
        Box::pin(async move {
            let (mut pending, pause) = futures::join!(self.pending(), self.check_pause());
            if self.address(ContractKind::Multisig).is_none() {
                pending.gaps.push("the quorum's are not checked, because the network names no multisig".to_owned());
            }
            judge(pending).into_iter().chain(pause).collect()
        })
    }

    /// `None` unless payouts are paused, or may be.
    async fn check_pause(&self) -> Option<Check> {
        let ecash: Ecash = self.contract(ContractKind::Ecash).ok()?;
        let read = async {
            let Some(pause) = ecash.payout_pause().await? else { return Ok(None) };
            let now = self.chain.latest_block().await?.time;
            crate::Result::<_>::Ok((now < pause.until).then_some((pause.until, now)))
        };
        let (result, detail) = match timeout(PAUSE_TIMEOUT, read).await {
            Ok(Ok(paused)) => {
                let (until, now) = paused?;
                let end = format!("{} ({})", format_time(until), relative(until, now));
                (Verdict::Doubtful, format!("payouts are paused until {end}, so gateways wait for their money"))
            }
            Ok(Err(error)) => (Verdict::Unknown, format!("cannot read whether payouts are paused: {error}")),
            Err(_) => (Verdict::Unknown, "the RPC node does not say whether payouts are paused".to_owned()),
        };
        Some(Check::new("pause", result, detail))
    }
}

fn judge(mut pending: Pending) -> Vec<Check> {
    let check = |result, detail: String| Check::new("proposals", result, detail);
    let gaps = std::mem::take(&mut pending.gaps);
    let mut checks = Vec::from_iter(pending.lines(MAX_LISTED).into_iter().map(|line| check(Verdict::Doubtful, line)));
    for (check, proposal) in checks.iter_mut().zip(&pending.proposals).take(MAX_LISTED) {
        check.detail = format!("{}; see `{}`", check.detail, proposal.command());
    }
    checks.extend(gaps.into_iter().map(|gap| check(Verdict::Unknown, gap)));
    if checks.is_empty() {
        checks.push(check(Verdict::Good, "none is pending".to_owned()));
    }
    checks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PendingProposal;

    #[test]
    fn only_a_whole_and_empty_list_is_ok_and_no_list_fails() {
        let results = |proposals: usize, gaps: usize| {
            let (proposals, gaps) = (vec![PendingProposal::default(); proposals], vec!["unread".to_owned(); gaps]);
            Vec::from_iter(judge(Pending { time: 1, proposals, gaps }).into_iter().map(|check| check.result))
        };
        assert_eq!(results(0, 0), [Verdict::Good]);
        assert_eq!(results(0, 1), [Verdict::Unknown]);
        assert_eq!(results(1, 1), [Verdict::Doubtful, Verdict::Unknown]);
        assert_eq!(results(500, 0), [Verdict::Doubtful; 11]);
    }
}
