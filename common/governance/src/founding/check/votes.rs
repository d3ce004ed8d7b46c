//! The validators' votes, which can replace any contract without the quorum.

use cosmrs::proto::cosmos::gov::v1 as gov;
use nym_files::format_duration;
use nyxd_client::multisig::Multisig;
use nyxd_client::{ChainProposal, ClientError, QueryClient};
use semver::Version;

use super::{Checked, Checker, Report};

const REMEDY: &str = "the validators must change the voting rules (docs/validator.md, \"Change the voting rules\")";
/// The first `nyxd` on which only Yes counts, and is compared with all bonded stake.
const TWO_THIRDS_SINCE: Version = Version::new(0, 1, 3);
/// The first `nyxd` that cannot fork over a query, and refuses ambiguous contract messages.
const PATCHED_SINCE: Version = Version::new(0, 1, 4);

impl Checker<'_> {
    /// `None` on `nyxlet`, which has no validators' votes.
    pub(super) async fn votes(&self) -> Option<Checked> {
        if self.chain.is_nyxlet().await.unwrap_or(false) { None } else { Some(self.voting_rules().await) }
    }

    async fn voting_rules(&self) -> Checked {
        let multisig: Multisig = self.contract("multisig");
        let powers = async { self.chain.voting_powers(self.chain.height().await?).await };
        let (rules, powers, application, params, open) = futures::join!(
            multisig.rules(),
            powers,
            self.chain.application(),
            params(&self.chain),
            ChainProposal::open(&self.chain)
        );
        let delay = rules?.map_or(0, |rules| rules.delay_secs);
        let mut report = judge(&application?.version, &params?, delay, &Vec::from_iter(powers?.into_values()))?;
        match open {
            Ok(open) => report.warnings.extend(open.iter().map(ToString::to_string)),
            Err(error) => report.warnings.push(format!("the open votes cannot be read: {error}")),
        }
        Ok(report)
    }
}

/// Seconds of the validators' fastest vote; `None` if the chain does not tell, like `nyxlet`.
pub async fn shortest_vote(chain: &QueryClient) -> Option<u64> {
    params(chain).await.ok().map(|params| shortest_period(&params)).filter(|seconds| *seconds > 0)
}

async fn params(chain: &QueryClient) -> Result<gov::Params, ClientError> {
    let request = gov::QueryParamsRequest { params_type: "tallying".to_owned() };
    let answer: gov::QueryParamsResponse = chain.service("/cosmos.gov.v1.Query/Params", &request).await?;
    Ok(answer.params.unwrap_or_default())
}

fn shortest_period(params: &gov::Params) -> u64 {
    let periods = [params.voting_period, params.expedited_voting_period];
    periods.into_iter().flatten().map(|period| period.seconds.unsigned_abs()).min().unwrap_or(0)
}

fn judge(version: &str, params: &gov::Params, delay_secs: u64, powers: &[u64]) -> Checked {
    let (mut report, shortest) = (Report::default(), shortest_period(params));
    let [vote, delay] = [shortest, delay_secs].map(format_duration);
    let is_before = |first: Version| !Version::parse(version).is_ok_and(|version| version >= first);
    report.fail_if(
        is_before(TWO_THIRDS_SINCE),
        format!(
            "on nyxd {} a No or an abstention helps a proposal, so half of the stake or less can replace the contracts: upgrade \
             the chain (docs/upgrade.md), and until then do not vote on what you oppose",
            nym_files::quote(version)
        ),
    );
    report.warn_if(
        is_before(PATCHED_SINCE),
        format!("nyxd before {PATCHED_SINCE} has known security faults: upgrade the chain (docs/upgrade.md)"),
    );
    report.fail_if(
        shortest < delay_secs,
        format!("a vote can end after {vote}, but stakers are promised {delay} to leave: {REMEDY}"),
    );
    let total: u128 = powers.iter().copied().map(u128::from).sum();
    let largest = u128::from(powers.iter().copied().max().unwrap_or(0));
    report.warn_if(
        3 * largest >= total,
        format!("one validator has {}% of the voting power, and can halt the chain", 100 * largest / total.max(1)),
    );
    report.or(format!("a vote needs Yes from more than two thirds of the stake, and takes at least {vote}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    const DAY: u64 = 86_400;

    #[test]
    fn an_older_tally_and_a_fast_vote_fail_and_a_large_validator_is_named() {
        let judged = |version: &str, expedited_days: u64, powers: &[u64]| {
            let period = |days: u64| std::time::Duration::from_secs(days * DAY).try_into().ok();
            let params = gov::Params {
                voting_period: period(4),
                expedited_voting_period: period(expedited_days),
                ..Default::default()
            };
            let report = judge(version, &params, 3 * DAY, powers).unwrap();
            (report.failures.join("; "), report.warnings.join("; "))
        };
        assert_eq!(judged("0.1.4", 3, &[10; 4]), (String::new(), String::new()));
        let (failures, warnings) = judged("0.1.3", 3, &[10; 4]);
        assert!(failures.is_empty() && warnings.contains("known security faults"), "{failures}; {warnings}");
        for older in ["0.1.2", ""] {
            assert!(judged(older, 3, &[10; 4]).0.contains("upgrade the chain"));
        }
        assert!(judged("0.2.0", 1, &[10; 4]).0.contains("after 1day"));
        assert!(judged("0.1.3", 3, &[11, 10, 10]).1.contains("35%"));
    }
}
