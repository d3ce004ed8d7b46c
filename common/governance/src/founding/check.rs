//! Whether a running network is safe and works. It needs no account.

mod chain;
pub(crate) mod contracts;
pub(crate) mod votes;

use nym_network::Network;
use nyxd_client::{ClientError, QueryClient};
use serde::Serialize;

use crate::founding::contracts::{Addresses, addresses_of};
use crate::founding::error::Result;
use crate::founding::genesis::Founding;

/// How a check came out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// As it should be.
    Ok,
    /// It works, with less margin than is wise.
    Warning,
    /// Money or service is at risk, or the check could not be made.
    Failed,
}

/// The result of one check.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// What was checked.
    pub check: &'static str,
    /// How it came out.
    pub verdict: Verdict,
    /// What was found, and what to do.
    pub detail: String,
}

/// Checks a network. With its founding, also that the contracts were deployed as planned.
///
/// # Errors
/// When the description is unusable. An endpoint that does not answer is a finding.
pub async fn check(network: &Network, founding: Option<&Founding>) -> Result<Vec<Finding>> {
    let checker = Checker { network, chain: QueryClient::from_network(network)?, addresses: addresses_of(network)? };
    let mut findings = vec![finding("RPC endpoints", checker.endpoints().await)];
    if findings[0].verdict == Verdict::Failed {
        return Ok(findings);
    }
    findings.push(finding("chain", checker.chain_rules().await));
    let code = finding("contracts", checker.code().await);
    let is_deployed = code.verdict != Verdict::Failed;
    findings.push(code);
    if !is_deployed {
        return Ok(findings);
    }
    if let Some(founding) = founding {
        findings.push(finding("founding", checker.founding(&founding.deployer()?, &founding.deployment()?).await));
    }
    findings.extend([
        finding("links", checker.links().await),
        finding("admins", checker.admins().await),
        finding("governance", checker.governance().await),
        finding("threshold", checker.threshold().await),
        finding("reward pool", checker.solvency().await),
        finding("payouts", checker.payouts().await),
        finding("shared key", checker.shared_key().await),
        finding("epochs", checker.epochs().await),
        finding("roles", checker.roles().await),
        finding("signers", checker.signers().await),
    ]);
    findings.extend(checker.votes().await.map(|checked| finding("chain votes", checked)));
    Ok(findings)
}

struct Checker<'a> {
    network: &'a Network,
    chain: QueryClient,
    addresses: Addresses,
}

type Checked = std::result::Result<Report, ClientError>;

#[derive(Default)]
struct Report {
    summary: String,
    failures: Vec<String>,
    warnings: Vec<String>,
}

impl Report {
    /// `summary` is shown if nothing is wrong.
    fn or(self, summary: impl Into<String>) -> Checked {
        Ok(Self { summary: summary.into(), ..self })
    }

    fn fail_if(&mut self, is_wrong: bool, text: impl Into<String>) {
        self.failures.extend(is_wrong.then(|| text.into()));
    }

    fn warn_if(&mut self, is_weak: bool, text: impl Into<String>) {
        self.warnings.extend(is_weak.then(|| text.into()));
    }
}

fn finding(check: &'static str, checked: Checked) -> Finding {
    let (verdict, detail) = match checked {
        Err(error) => (Verdict::Failed, error.to_string()),
        Ok(Report { failures, warnings, .. }) if !failures.is_empty() => {
            (Verdict::Failed, [failures, warnings].concat().join("; "))
        }
        Ok(Report { warnings, .. }) if !warnings.is_empty() => (Verdict::Warning, warnings.join("; ")),
        Ok(Report { summary, .. }) => (Verdict::Ok, summary),
    };
    Finding { check, verdict, detail }
}
