//! The fast way to the internet: curl gets a page through two hops of WireGuard, each of which is paid with a ticket.
//! The tickets come from the credential proxy, for a voucher.

use std::net::Ipv4Addr;
use std::time::Duration;

use nym_credential_proxy::Service;
use nym_vpnc::gateways::{Choice, Wish};
use nym_vpnc::{Account, Home, HopStatus, Kind, ProxySettings, Settings, State, Status, Vpn, ticket_type};
use tokio::process::Command;
use tokio::time::{Instant, timeout};

use super::fetch::{PAGE, WebServer};
use crate::error::LocalnetError;
use crate::network::{Localnet, until};
use crate::steps::Outcome;

/// For the tunnel, the page and the payout.
const PATIENCE: Duration = Duration::from_secs(60);
/// Gateways are paid out once a day, and this one has just been: no payout disturbs the steps that count balances.
const ENTRY: usize = super::bandwidth::GATEWAY;
/// This one's payout is waited for.
const EXIT: usize = 3;

/// The exit gets its ticket's worth from the deposits, unless it was paid less than a day ago, in an earlier run.
pub async fn vpn(network: &Localnet, proxy: &Service, was_paid: bool) -> Result<((), Outcome), LocalnetError> {
    let account = Box::pin(buy(network, proxy)).await?;
    let deposits = async || network.chain.balance(network.quorum.ecash.address()).await;
    let before = deposits().await?;
    let [entry, exit] = [ENTRY, EXIT].map(|node| Wish::Id(bs58::encode(network.nodes[node].identity()).into_string()));
    let settings = Settings {
        gateways: Choice { entry, exit, allow_related: false },
        proxy: ProxySettings { enabled: true, listen: (Ipv4Addr::LOCALHOST, 0).into() },
        ticket_bytes: network.setup.vpn_ticket_bytes,
        ..Settings::default()
    };
    let vpn = Vpn::start(account, settings).await?;
    let fetched = timeout(PATIENCE, fetch(&vpn)).await;
    let status = vpn.status().borrow().to_string();
    vpn.disconnect().await;

    let Ok(outcome) = fetched else { return Ok(((), Outcome::broken(format!("no response: {status}")))) };
    let outcome = outcome?;
    if outcome.ok && !was_paid && !until(Instant::now() + PATIENCE, || async { Ok(deposits().await? < before) }).await?
    {
        return Ok(((), Outcome::broken("the exit is not paid for its ticket")));
    }
    Ok(((), outcome))
}

/// A new person with an empty wallet, and tickets for both hops.
async fn buy(network: &Localnet, proxy: &Service) -> Result<Account, LocalnetError> {
    let home = Home::open(&network.path("ticketbooks/vpn"))?.with_own_entries();
    Account::forget(&home, true).await?;
    let account = Account::open(home, network.details()?.into()).await?;
    let (credit, voucher) = (account.use_proxy(proxy.url()).await?, proxy.create_voucher(2).await?);
    credit.redeem_voucher(&voucher).await.map_err(nym_vpnc::Error::from)?;
    for kind in account.wallet.types_to_buy(&[Kind::Entry, Kind::Exit].map(ticket_type)).await? {
        account.buy(kind, 1, &mut |step| tracing::debug!(%step, "ticketbook")).await?;
    }
    Ok(account)
}

async fn fetch(vpn: &Vpn) -> Result<Outcome, LocalnetError> {
    let (mut news, server) = (vpn.status(), WebServer::start().await?);
    let is_settled = |status: &Status| matches!(status.state, State::Connected { .. } | State::Error { .. });
    let status = news.wait_for(is_settled).await.map(|status| status.clone()).unwrap_or_default();
    let Status {
        state: State::Connected { milliseconds },
        proxy: Some(proxy),
        entry: Some(entry),
        exit: Some(exit),
        ..
    } = &status
    else {
        return Ok(Outcome::broken(status.to_string()));
    };
    let mut curl = Command::new("curl");
    curl.args(["-qisS", "--noproxy", "", "--proxy", &format!("socks5h://{proxy}")]).kill_on_drop(true);
    let got = curl.arg(format!("http://localhost:{}/", server.address.port())).output().await;
    let got = got.map_err(|error| LocalnetError::Start { name: "curl".into(), reason: error.to_string() })?;

    let mut wrong = Vec::new();
    if got.stdout != PAGE {
        wrong.push(format!("the request failed: {}", String::from_utf8_lossy(&got.stderr).trim()));
    }
    let unpaid = [entry, exit].into_iter().filter(|hop| hop.tickets == 0);
    wrong.extend(unpaid.map(|HopStatus { identity, .. }| format!("{identity} received no ticket")));
    Ok(Outcome::of(&wrong, format!("curl through two hops paid by voucher, up in {milliseconds} ms")))
}
