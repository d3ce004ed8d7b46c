//! The validators' votes, which can replace any contract without the quorum.

use std::time::Duration;

use cosmrs::proto::cosmos::gov::v1 as gov;
use cosmwasm_std::Decimal;
use humantime::format_duration;
use nyxd_client::internals::{ChainProposal, is_nyxlet, query_module};
use nyxd_client::multisig::Multisig;
use nyxd_client::{ClientError, QueryClient};

use super::{Checked, Checker, Report};

const REMEDY: &str = "the validators must change the voting rules (docs/validator.md, \"Change the voting rules\")";

impl Checker<'_> {
    /// `None` on `nyxlet`, which has no validators' votes.
    pub(super) async fn votes(&self) -> Option<Checked> {
        if is_nyxlet(&self.chain).await.unwrap_or(false) { None } else { Some(self.voting_rules().await) }
    }

    async fn voting_rules(&self) -> Checked {
        let multisig: Multisig = self.contract("multisig");
        let delay = multisig.rules().await?.map_or(0, |rules| rules.delay_secs);
        let powers = self.chain.voting_powers(self.chain.height().await?).await?;
        let mut report = judge(&params(&self.chain).await?, delay, &Vec::from_iter(powers.into_values()))?;
        match ChainProposal::open(&self.chain).await {
            Ok(open) => report.warnings.extend(open.iter().map(ToString::to_string)),
            Err(error) => report.warnings.push(format!("the open votes cannot be read: {error}")),
        }
        Ok(report)
    }
}

/// Seconds of the validators' fastest vote; `None` if the chain does not tell, like `nyxlet`.
#[cfg(feature = "internals")]
pub async fn shortest_vote(chain: &QueryClient) -> Option<u64> {
    params(chain).await.ok().map(|params| shortest_period(&params)).filter(|seconds| *seconds > 0)
}

async fn params(chain: &QueryClient) -> Result<gov::Params, ClientError> {
    let request = gov::QueryParamsRequest { params_type: "tallying".to_owned() };
    let answer: gov::QueryParamsResponse = query_module(chain, "/cosmos.gov.v1.Query/Params", &request).await?;
    Ok(answer.params.unwrap_or_default())
}

fn shortest_period(params: &gov::Params) -> u64 {
    let periods = [params.voting_period, params.expedited_voting_period];
    periods.into_iter().flatten().map(|period| period.seconds.unsigned_abs()).min().unwrap_or(0)
}

fn judge(params: &gov::Params, delay_secs: u64, powers: &[u64]) -> Checked {
    let (mut report, quorum) = (Report::default(), params.quorum.parse::<Decimal>().unwrap_or_default());
    let shortest = shortest_period(params);
    let [vote, delay] = [shortest, delay_secs].map(|seconds| format_duration(Duration::from_secs(seconds)));
    report.fail_if(
        quorum < Decimal::permille(666),
        format!("a vote counts with {quorum} of the stake, so a minority can replace the contracts while the others are absent"),
    );
    report.fail_if(
        shortest < delay_secs,
        format!("a vote can end after {vote}, but stakers are promised {delay} to leave"),
    );
    let threshold = params.threshold.parse::<Decimal>().unwrap_or_default();
    report
        .fail_if(threshold < Decimal::permille(666), format!("a share of {threshold} of the votes passes a proposal"));
    report.fail_if(!report.failures.is_empty(), REMEDY);
    let total: u128 = powers.iter().copied().map(u128::from).sum();
    let largest = u128::from(powers.iter().copied().max().unwrap_or(0));
    report.warn_if(
        3 * largest >= total,
        format!("one validator has {}% of the voting power, and can halt the chain", 100 * largest / total.max(1)),
    );
    report.or(format!("two thirds of the stake must take part in a vote, which takes at least {vote}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    const DAY: u64 = 86_400;

    #[test]
    fn a_low_turnout_and_a_fast_vote_fail_and_a_large_validator_is_named() {
        let judged = |quorum: &str, expedited_days: u64, powers: &[u64]| {
            let period = |days: u64| Duration::from_secs(days * DAY).try_into().ok();
            let params = gov::Params {
                quorum: quorum.to_owned(),
                threshold: quorum.to_owned(),
                voting_period: period(4),
                expedited_voting_period: period(expedited_days),
                ..Default::default()
            };
            let report = judge(&params, 3 * DAY, powers).unwrap();
            (report.failures.join("; "), report.warnings.join("; "))
        };
        assert_eq!(judged("0.666666666000000000", 3, &[10; 4]), (String::new(), String::new()));
        assert!(judged("0.334000000000000000", 3, &[10; 4]).0.contains("0.334 of the stake"));
        assert!(judged("0.5", 3, &[10; 4]).0.contains("0.5 of the votes"));
        assert!(judged("0.667", 1, &[10; 4]).0.contains("after 1day"));
        assert!(judged("0.667", 3, &[11, 10, 10]).1.contains("35%"));
    }
}
