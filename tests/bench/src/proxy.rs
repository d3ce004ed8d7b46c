//! A ticketbook through a credential proxy that has deposits in stock, against one from the signers for a deposit that is paid.

use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::try_join_all;
use localnet::{Account, Localnet, Setup, free_port};
use nym_ecash::TicketType::V1MixnetEntry;
use nym_ticketbooks::CredentialProxy;
use nyxd_client::AccountKey;
use tokio::process::Command;

use crate::Options;
use crate::row::{Goal, Row, median};

const ROUNDS: usize = 11;
const BUYERS: usize = 100;
const TOKEN: &str = "the-token-of-the-benchmark";

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let network =
        Localnet::start(Setup { contracts: options.contracts.clone(), nodes: Some(0), warp: true, ..Setup::default() })
            .await?;
    let (port, stock, http) =
        (free_port()?.to_string(), ROUNDS + BUYERS, reqwest::Client::builder().no_proxy().build()?);
    let (url, mut proxy) =
        (format!("http://127.0.0.1:{port}"), Command::new(options.programs.join("nym-credential-proxy")));
    // The limit keeps it from buying more while it is measured.
    let limit = network.quorum.ecash.default_deposit().await?.amount.u128() * stock as u128 / 1_000_000;
    proxy.args(["run", "--log", "error", "--port", &port, "--http-auth-token", TOKEN]);
    proxy.args([format!("--deposits-buffer-size={stock}"), format!("--daily-limit={limit}")]);
    proxy.arg("-c").arg(network.env_file()).arg("--folder").arg(network.path("proxy"));
    proxy.env("NYM_CREDENTIAL_PROXY_MNEMONIC", network.accounts.master.mnemonic.to_string());
    let proxy = proxy.stdout(Stdio::null()).kill_on_drop(true).spawn()?;
    let metrics = async || http.get(format!("{url}/metrics")).bearer_auth(TOKEN).send().await?.text().await;
    let stocking = async {
        while !metrics().await.is_ok_and(|metrics| metrics.contains(&format!("deposits {stock}\n"))) {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(300), stocking).await.context("the proxy has not filled its stock")?;

    let buyer = async |number: usize, books: usize| {
        let account = Account::derive(&network.accounts.master.mnemonic, &format!("buyer-{number}"))?;
        let payment = serde_json::json!({"paymentId": account.role, "account": account.address, "books": books});
        http.post(format!("{url}/api/v1/credit"))
            .bearer_auth(TOKEN)
            .body(payment.to_string())
            .send()
            .await?
            .error_for_status()?;
        anyhow::Ok(CredentialProxy::new(&url, AccountKey::from_mnemonic(&account.mnemonic.to_string(), 0, "n")?)?)
    };
    let (user, account) = (network.user(&network.accounts.users[0], "direct").await?, buyer(BUYERS, ROUNDS).await?);
    let (mut direct, mut proxied) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let paid = user.buyer.deposit(&user.key, V1MixnetEntry, &mut drop).await?;
        let began = Instant::now();
        user.buyer.issue_pending(&paid, &mut drop).await?;
        direct.push(began.elapsed().as_secs_f64() * 1000.0);
        let began = Instant::now();
        user.buyer.order(&account, V1MixnetEntry).await?;
        proxied.push(began.elapsed().as_secs_f64() * 1000.0);
    }
    let accounts = try_join_all((0..BUYERS).map(|number| buyer(number, 1))).await?;
    let began = Instant::now();
    try_join_all(accounts.iter().map(|account| user.buyer.order(account, V1MixnetEntry))).await?;
    let (seconds, megabytes) =
        (began.elapsed().as_secs_f64(), test_support::process::peak_megabytes(proxy.id().context("it has ended")?)?);
    drop(proxy);
    network.discard().await?;
    let (direct, proxied) = (median(direct), median(proxied));
    Ok(vec![
        Row::figure("a ticketbook from the signers", direct, "ms"),
        Row::figure("a ticketbook through the proxy", proxied, "ms"),
        Row::new("the second, of the first", proxied / direct, "times", Goal::Below(1.5)),
        Row::figure(format!("{BUYERS} buyers at once"), seconds, "s"),
        Row::new("the proxy's peak memory", megabytes, "MB", Goal::Below(150.0)),
    ])
}
