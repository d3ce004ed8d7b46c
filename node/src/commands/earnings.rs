//! `nym-node earnings`: what has become of the gateway's tickets.

use std::io::Write;
use std::time::Duration;

use cosmwasm_std::Coin;
use nym_node::Earnings;
use nym_program::Format;
use nyxd_client::{Config, Ledger, QueryClient};
use tokio::time::timeout;

use super::payment::Accounts;
use super::settings::Settings;

/// For the chain to tell the balance; after that the last known one is shown.
const BALANCE_TIMEOUT: Duration = Duration::from_secs(3);
const NOT_REWARDS: &str = "note: this is the income from clients' tickets only; `nym-cli mixnet query node OWNER` shows the \
     rewards for the node's roles";

pub(super) async fn show(settings: &Settings, output: Format) -> anyhow::Result<()> {
    let earnings = read(settings).await?;
    output.print(table(&earnings), &serde_json::to_value(&earnings)?);
    if output == Format::Text {
        let _closed = writeln!(std::io::stderr(), "{NOT_REWARDS}");
    }
    Ok(())
}

/// With the current balance if the chain answers.
pub(super) async fn read(settings: &Settings) -> anyhow::Result<Earnings> {
    let mut earnings = Earnings::read(&settings.files.path("clients.redb"))?;
    if earnings.account.is_empty()
        && (settings.modes.entry || settings.review.is_upstream)
        && let Accounts { own: Some(own), payee, .. } = Accounts::of(settings, None)?
    {
        earnings.account = own.to_string();
        earnings.payee = payee.unwrap_or(own).to_string();
    }
    match timeout(BALANCE_TIMEOUT, balance(settings, &earnings)).await {
        Ok(Some(balance)) => earnings.fee_balance = Some(balance),
        _ if earnings.fee_balance.is_some() => tracing::warn!("the chain does not answer: the balance may be old"),
        _ => {}
    }
    Ok(earnings)
}

async fn balance(settings: &Settings, earnings: &Earnings) -> Option<Coin> {
    let (account, urls) = (earnings.account.parse().ok()?, &settings.mixnet.nyxd_urls);
    let chain = QueryClient::connect_with_fallbacks(Config::new(urls.first()?.clone()), urls.clone()).ok()?;
    Ledger::balance(&chain, &account, denom(earnings)).await.ok()
}

fn denom(earnings: &Earnings) -> &str {
    earnings.fee_balance.as_ref().map_or("unym", |balance| &balance.denom)
}

fn table(earnings: &Earnings) -> String {
    let Earnings { taken, waiting, unconfirmed, requested, paid, lost, recovered, account, payee, .. } = earnings;
    if account.is_empty() && *taken == 0 {
        return "this node takes no tickets: that needs a gateway mode and --config-env-file".to_owned();
    }
    let counted = |total: &u64, parts: Vec<(&u64, String)>| {
        let parts: Vec<_> =
            parts.iter().filter(|(count, _)| **count > 0).map(|(count, name)| format!("{count} {name}")).collect();
        if parts.is_empty() { total.to_string() } else { format!("{total} ({})", parts.join(", ")) }
    };
    let losses = earnings.lost_by_reason.iter().map(|(reason, count)| (count, reason.replace('_', "-"))).collect();
    let mut rows = vec![
        ("taken", counted(taken, vec![(recovered, "recovered from the signers".into())])),
        ("waiting", counted(waiting, vec![(unconfirmed, "unconfirmed".into()), (requested, "requested".into())])),
        ("paid", paid.to_string()),
        ("lost", counted(lost, losses)),
        ("income", in_nym(&Coin::new(earnings.income, denom(earnings)))),
        ("payee", payee.clone()),
        ("own account", account.clone()),
        ("balance", earnings.fee_balance.as_ref().map_or_else(|| "unknown".to_owned(), in_nym)),
    ];
    let warnings = [delay(earnings), earnings.problem.clone(), earnings.payee_warning.clone()];
    rows.extend(warnings.into_iter().flatten().map(|warning| ("warning", nym_files::escape(&warning).into_owned())));
    rows.iter().map(|(name, value)| format!("{name:<12} {value}")).collect::<Vec<_>>().join("\n")
}

/// Says so if a ticket has missed its daily payout.
pub(super) fn delay(earnings: &Earnings) -> Option<String> {
    let (days, limit) = (earnings.oldest_waiting_days, nym_api_requests::payouts::PAYABLE_DAYS);
    (days > 2).then(|| format!("the oldest ticket has waited {days} days and is lost after {limit}"))
}

/// Other denominations stay in base units, because the node's settings do not have their exponent.
pub(super) fn in_nym(coin: &Coin) -> String {
    nyxd_client::display_amount(coin.amount, &coin.denom, &nym_network::ChainDetails::nyx())
}
