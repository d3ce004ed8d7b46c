//! The checks of a gateway's tickets and accounts.

use std::time::Duration;

use anyhow::Context as _;
use nym_api_requests::client::http_client;
use nym_api_requests::quorum::KeyGeneration;
use nym_net::Route;
use nym_node::Earnings;
use nym_program::Verdict;
use nym_server::doctor;
use nyxd_client::{QueryClient, QuorumContracts};

use super::{Checks, Node};
use crate::commands::earnings::{self, delay};

const SIGNER_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn check(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    earnings::read(&node.settings).await.map(|earnings| report(&earnings, checks))
}

/// A quorum that cannot act is only a warning, because the gateway's operator cannot mend it.
pub(super) async fn check_signers(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let Some(network) = &node.network else { return Ok(()) };
    let Ok(quorum) = QuorumContracts::of(network, QueryClient::from_network(network)?) else { return Ok(()) };
    let generation = KeyGeneration::in_service(&quorum.dkg).await?.context("the quorum has no key yet")?;
    let http = http_client(SIGNER_TIMEOUT, &Route::direct())?;
    let mut check = doctor::check_signers(&generation.readiness(&http).await, generation.threshold);
    if check.result == Verdict::Bad {
        check.result = Verdict::Doubtful;
    }
    checks.add(check);
    Ok(())
}

fn report(earnings: &Earnings, checks: &mut Checks) {
    let Earnings { taken, waiting, paid, lost, account, payee, .. } = earnings;
    if account.is_empty() {
        return;
    }
    let counts = format!("{taken} taken, {waiting} waiting, {paid} paid, {lost} lost");
    match (delay(earnings), &earnings.problem) {
        (Some(delay), Some(problem)) => checks.bad("tickets", format!("{counts}; {delay}: {problem}")),
        (Some(delay), None) => checks.bad("tickets", format!("{counts}; {delay}")),
        (None, Some(problem)) => checks.doubtful("tickets", format!("{counts}; {problem}")),
        (None, None) if lost * 100 > *taken => checks.doubtful("tickets", format!("{counts}: see `nym-node earnings`")),
        (None, None) => checks.good("tickets", counts),
    }
    match &earnings.payee_warning {
        Some(warning) => checks.doubtful("payee", warning),
        None if payee == account => checks.good("payee", format!("{payee}, whose key is on this machine; see --payee")),
        None => checks.good("payee", payee),
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::coin;
    use nym_program::Verdict::{Bad, Good};

    use super::*;

    #[test]
    fn old_tickets_fail_and_an_empty_account_does_not() {
        for (days, expected) in [(1, Good), (3, Bad)] {
            let (mut earnings, mut checks) = (Earnings::default(), Checks::default());
            (earnings.account, earnings.fee_balance) = ("n1own".to_owned(), Some(coin(0, "unym")));
            (earnings.waiting, earnings.oldest_waiting_days) = (5, days);
            report(&earnings, &mut checks);
            assert_eq!(checks.found.iter().map(|check| check.result).collect::<Vec<_>>(), [expected, Good]);
        }
    }
}
