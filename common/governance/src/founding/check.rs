//! Whether a running network is safe and works. It needs no account.

mod chain;
pub(crate) mod contracts;
pub(crate) mod votes;

use futures::FutureExt as _;
use futures::future::join_all;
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
    let (rules, code) = futures::join!(checker.chain_rules(), checker.code());
    let code = finding("contracts", code);
    let is_deployed = code.result != Verdict::Bad;
    findings.extend([finding("chain", rules), code]);
    if !is_deployed {
        return Ok(findings);
    }
    let planned = match founding {
        Some(founding) => Some((founding.deployer()?, founding.deployment()?)),
        None => None,
    };
    let mut checks = Vec::new();
    if let Some((deployer, deployment)) = &planned {
        checks.push(("founding", checker.founding(deployer, deployment).boxed_local()));
    }
    checks.extend([
        ("links", checker.links().boxed_local()),
        ("admins", checker.admins().boxed_local()),
        ("governance", checker.governance().boxed_local()),
        ("threshold", checker.threshold().boxed_local()),
        ("reward pool", checker.solvency().boxed_local()),
        ("payouts", checker.payouts().boxed_local()),
        ("shared key", checker.shared_key().boxed_local()),
        ("epochs", checker.epochs().boxed_local()),
        ("roles", checker.roles().boxed_local()),
        ("signers", checker.signers().boxed_local()),
    ]);
    let (names, checks): (Vec<&'static str>, Vec<_>) = checks.into_iter().unzip();
    let (checked, votes) = futures::join!(join_all(checks), checker.votes());
    findings.extend(names.into_iter().zip(checked).map(|(name, checked)| finding(name, checked)));
    findings.extend(votes.map(|checked| finding("chain votes", checked)));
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
