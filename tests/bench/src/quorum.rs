//! What the quorum promises, measured on whole localnets: a nyxlet, its contracts, and signers that are `nym-api`
//! processes of their own.

mod disk;
pub mod load;
pub mod user;

use anyhow::{Context, Result};
use localnet::{LocalSigner, Localnet, Process, Setup};
use nym_api::Config;
use nym_api_requests::ecash::VerifyEcashTicketBody;
use nym_ecash::CredentialSpendingData;
use user::User;

use crate::Options;
use crate::row::{Goal, Row, median_round};

/// Ticketbooks that are bought, each with its own deposit.
const TICKETBOOKS: usize = 1500;
/// Tickets that are verified one at a time.
const TICKETS: usize = 1500;
const AT_A_TIME: usize = 64;
/// Turns of the signer with many tickets at a time, and of the library with the same tickets.
const ROUNDS: usize = 7;
const TICKETS_PER_ROUND: usize = 5 * AT_A_TIME;
/// Requests before anything is counted.
const WARM_UP: usize = 50;

/// All rows.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut memory: f64 = 0.0;
    let mut rows = Vec::new();
    for signers in [4, 16] {
        let network = start(options, signers).await?;
        rows.push(Row::figure(
            format!("ceremony of {signers} signers, from their group to keys in service"),
            network.steps().iter().filter(|step| step.name == "ceremony").map(|step| step.seconds).sum(),
            "s",
        ));
        if signers == 4 {
            rows.push(Row::figure(
                "the steps of a localnet's start, 4 signers",
                network.steps().iter().map(|step| step.seconds).sum(),
                "s",
            ));
        }
        memory = memory.max(peak_megabytes(&network));
        network.discard().await?;
    }
    let network = lone_signer(options).await?;
    let (rates, payment) = per_core(&network).await?;
    memory = memory.max(peak_megabytes(&network));
    network.discard().await?;
    rows.extend(rates.into_iter().chain(disk::measure(payment).await?));
    rows.push(Row::new("memory of a signer's process, highest of all runs", memory, "MB", Goal::Below(200.0)));
    Ok(rows)
}

/// Only what a signer does per core.
pub async fn measure_signer(options: &Options) -> Result<Vec<Row>> {
    let network = lone_signer(options).await?;
    let (mut rows, payment) = per_core(&network).await?;
    network.discard().await?;
    rows.extend(disk::measure(payment).await?);
    Ok(rows)
}

async fn start(options: &Options, signers: u16) -> Result<Localnet> {
    let (contracts, nym_api) = (options.contracts.clone(), Some(options.programs.join("nym-api")));
    Ok(localnet::walked(
        Setup { signers, processes: true, nodes_in_process: true, nym_api, contracts, ..Setup::default() },
        false,
    )
    .await?)
}

/// Its signer looks at the chain as often as an operator's does. At a localnet's pace that would be a twentieth of what is counted.
async fn lone_signer(options: &Options) -> Result<Localnet> {
    let mut network = start(options, 1).await?;
    let signer = network.signer(1);
    signer.stop().await;
    signer.configure(|config| {
        let usual = Config::in_folder("usual", &signer.home);
        config.ecash_signer.debug = usual.ecash_signer.debug;
        config.rewarding.debug = usual.rewarding.debug;
    })?;
    signer.start().await?;
    network.await_keys(0).await?;
    Ok(network)
}

/// The most memory that a signer's process has had, in millions of bytes.
#[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
fn peak_megabytes(network: &Localnet) -> f64 {
    let kibibytes = network.signers.iter().filter_map(LocalSigner::process).filter_map(Process::peak_memory).max();
    kibibytes.unwrap_or_default() as f64 * 1024.0 / 1e6
}

/// What one signer does per second of its own processor time, user and system: neither the chain that it asks nor the
/// client that loads it enters, but everything else that the process does meanwhile. Also returns one of the payments.
async fn per_core(network: &Localnet) -> Result<(Vec<Row>, CredentialSpendingData)> {
    let signer = &network.signers[0];
    let signer = load::LoadTarget::new(signer.url().as_str(), signer.pid().context("the signer has ended")?);
    let mut user = User::new(network.quorum_of(&network.accounts.users[0]), network.signers[0].api().clone()).await?;
    let requests = user.requests(WARM_UP + TICKETBOOKS).await?;
    signer.load("blind-sign?keeps_request=true", &requests[..WARM_UP], 8).await?;
    let signed = signer.load("blind-sign?keeps_request=true", &requests[WARM_UP..], 16).await?;
    let count = TICKETS + ROUNDS * TICKETS_PER_ROUND;
    let tickets = user.tickets(count, &[(network.signers[0].url(), &signed.answers)], WARM_UP).await?;
    let (single, together) = tickets.split_at(TICKETS);
    // One connection: no ticket ever waits together with another.
    let alone = signer.load("verify-ecash-ticket", single, 1).await?;
    let key = user.master_key().await?;
    // A key builds its tables after some uses, and the signer's has them by now.
    User::bare_rates(&key, &single[..WARM_UP], 1)?;
    let mut rounds = [Vec::new(), Vec::new()];
    for tickets in together.chunks(TICKETS_PER_ROUND) {
        let batched = signer.load("verify-ecash-ticket", tickets, AT_A_TIME).await?.per_core();
        for (rounds, library) in rounds.iter_mut().zip(User::bare_rates(&key, tickets, AT_A_TIME)?) {
            rounds.push([batched, library]);
        }
    }
    let [bare, with_decoding] = rounds.map(median_round);
    let against = |work: &str, [ours, peer]: [f64; 2]| Row::figure(work, ours, "/s/core").against_rate(Some(peer));
    let row = |work: &str, load: &load::Load| Row::figure(work, load.per_core(), "/s/core");
    let rows = vec![
        row("blind-sign, HTTP, deposit and blacklist asked of a nyxlet", &signed),
        row("ticket verified, HTTP, one at a time", &alone),
        against("the same, many at a time; peer: verifying alone", bare),
        against("the same; peer: decoding the points and verifying", with_decoding).at_least_times(0.9),
    ];
    Ok((rows, serde_json::from_slice::<VerifyEcashTicketBody>(&single[0])?.credential))
}
