//! Whether the history keeps up with the chain.

use nym_history::{Coverage, read_block};
use nym_program::{Check, Verdict};
use nym_server::doctor::Checks;

use super::Api;

pub(super) const ROUTE: &str = "v1/history/status";
/// With so many failed updates in a row, the history counts as stalled.
const MAX_FAILURES: u64 = 3;

pub(super) async fn check(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let (coverage, failures) = tokio::join!(api.ask::<Coverage>(ROUTE), api.metric("nym_api_history_failures"));
    let Some(coverage) = coverage else {
        checks.bad("history", "the server does not give its status: read its log, or restart it if the role is new");
        return Ok(());
    };
    // The results of the latest block may not be stored yet.
    let executed = api.chain.latest_block().await?.height.saturating_sub(1).max(1).cast_signed();
    let next = match coverage.height {
        0 => executed,
        stored => (stored + 1).max(api.options.history.start_height.into()).min(executed),
    };
    match read_block(&api.chain, next).await {
        Ok(_) => checks.add(judge(&coverage, failures)),
        Err(error) => {
            checks.bad("history", format!("{error}; use an RPC node that keeps all blocks and their results"))
        }
    }
    Ok(())
}

/// `failures` is `None` if the metrics do not answer.
fn judge(coverage: &Coverage, failures: Option<u64>) -> Check {
    let found = format!("it has reached block {}", coverage.height);
    let (result, detail) = match (failures, coverage.gaps.first()) {
        (Some(count @ MAX_FAILURES..), _) => {
            (Verdict::Bad, format!("{found}, and {count} updates have failed: read the log"))
        }
        _ if coverage.checked_height.is_none() => {
            (Verdict::Doubtful, format!("{found}, and serves no statements until it has read all blocks"))
        }
        (_, Some(gap)) => {
            let lacking = format!("blocks {} to {}", gap.from_height + 1, gap.to_height);
            (
                Verdict::Doubtful,
                format!(
                    "{found}, but lacks {lacking}: it reads them when an RPC node has them, start_height allows it, and up to twice \
                     the history's size is free on its disk"
                ),
            )
        }
        (None, None) => {
            (Verdict::Unknown, format!("{found}; its metrics, which tell whether it advances, do not answer"))
        }
        (Some(_), None) => (Verdict::Good, found),
    };
    Check::new("history", result, detail)
}

#[cfg(test)]
mod tests {
    use nym_history::Gap;

    use super::*;

    #[test]
    fn a_history_is_good_only_if_it_is_whole_and_advances() {
        let gap = Gap { from_height: 29, from_time: 0, to_height: 40, to_time: 0 };
        for (checked_height, gaps, failures, result, words) in [
            (Some(50), vec![], Some(0), Verdict::Good, "block 50"),
            (Some(50), vec![], Some(3), Verdict::Bad, "3 updates have failed"),
            (Some(50), vec![], None, Verdict::Unknown, "do not answer"),
            (Some(50), vec![gap], Some(0), Verdict::Doubtful, "blocks 30 to 40"),
            (None, vec![], Some(0), Verdict::Doubtful, "serves no statements"),
        ] {
            let check = judge(&Coverage { height: 50, checked_height, gaps, ..Coverage::default() }, failures);
            assert!(check.result == result && check.detail.contains(words), "{check:?}");
        }
    }
}
