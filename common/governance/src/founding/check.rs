//! Whether a running network is safe and works. It needs no account.

mod chain;
pub(crate) mod contracts;
pub(crate) mod votes;

use nym_network::Network;
use nym_program::{Check, Verdict};
use nyxd_client::{ClientError, QueryClient};

use crate::founding::contracts::{Addresses, addresses_of};
use crate::founding::error::Result;
use crate::founding::genesis::Founding;

/// Checks a network. With its founding, also that the contracts were deployed as planned.
///
/// # Errors
/// When the description is unusable. An endpoint that does not answer is a finding.
pub async fn check(network: &Network, founding: Option<&Founding>) -> Result<Vec<Check>> {
    let checker = Checker { network, chain: QueryClient::from_network(network)?, addresses: addresses_of(network)? };
    let mut findings = vec![finding("RPC endpoints", checker.endpoints().await)];
    if findings[0].result == Verdict::Bad {
        return Ok(findings);
    }
    findings.push(finding("chain", checker.chain_rules().await));
    let code = finding("contracts", checker.code().await);
    let is_deployed = code.result != Verdict::Bad;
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

fn finding(name: &'static str, checked: Checked) -> Check {
    match checked {
        Err(error) => Check::bad(name, error),
        Ok(Report { failures, warnings, .. }) if !failures.is_empty() => {
            Check::bad(name, [failures, warnings].concat().join("; "))
        }
        Ok(Report { warnings, .. }) if !warnings.is_empty() => Check::doubtful(name, warnings.join("; ")),
        Ok(Report { summary, .. }) => Check::good(name, summary),
    }
}
