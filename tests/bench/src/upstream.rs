//! Our signer beside upstream's in one quorum, on upstream's contracts and under the same requests.

#[path = "../../../localnet/tests/upstream/programs.rs"]
#[allow(dead_code, clippy::unwrap_used, reason = "shared with tests")]
mod programs;
#[path = "../../../localnet/tests/upstream/proxy.rs"]
#[allow(dead_code, clippy::unwrap_used, reason = "shared with tests")]
mod proxy;

use anyhow::{Result, ensure};
use programs::Program::{Ours, Upstream};
use programs::{MixedQuorum, until};
use test_support::process::peak_megabytes;

use crate::quorum::load::LoadTarget;
use crate::quorum::user::User;
use crate::row::Row;

const TICKETBOOKS: usize = 300;
const TICKETS: usize = 500;
const AT_A_TIME: usize = 16;
/// Requests of each kind before anything is counted.
const WARM_UP: usize = 50;

/// All rows.
pub async fn measure() -> Result<Vec<Row>> {
    ensure!(
        std::env::var_os("NYM_UPSTREAM").is_some(),
        "set NYM_UPSTREAM to a folder with upstream's nym-api and contracts"
    );
    let folder = tempfile::tempdir()?;
    let mut quorum = MixedQuorum::start(folder.path(), [Upstream, Ours, Ours, Ours]).await;
    tracing::info!("generating keys, which takes some minutes with upstream's signer");
    quorum.ceremony("initiate_dkg", 0).await;
    // After a restart, the peak memory is that of serving and not that of the ceremony.
    for signer in &mut quorum.signers[..2] {
        signer.start().await;
        until("it has its key", async || signer.api().partial_coin_indices_signatures(Some(0)).await.is_ok()).await;
    }
    let mut user = User::new(quorum.contracts(1), quorum.signers[1].api()).await?;
    let (requests, signers) = (user.requests(WARM_UP + TICKETBOOKS).await?, &quorum.signers[..3]);
    let targets: Vec<_> = signers.iter().map(|signer| LoadTarget::new(signer.url.as_str(), signer.pid())).collect();
    let mut signed = Vec::new();
    for target in &targets {
        target.load("blind-sign", &requests[..WARM_UP], 1).await?;
        signed.push(target.load("blind-sign", &requests[WARM_UP..], AT_A_TIME).await?);
    }
    let answers: Vec<_> = signers.iter().zip(&signed).map(|(signer, load)| (&signer.url, &load.answers[..])).collect();
    let (tickets, mut verified) = (user.tickets(WARM_UP + TICKETS, &answers, WARM_UP).await?, Vec::new());
    for target in &targets[..2] {
        target.load("verify-ecash-ticket", &tickets[..WARM_UP], 1).await?;
        verified.push(target.load("verify-ecash-ticket", &tickets[WARM_UP..], AT_A_TIME).await?);
    }
    let mut rows: Vec<_> = [("ticketbooks issued", &signed, 5.0), ("tickets verified", &verified, 9.0)]
        .map(|(work, loads, goal)| {
            Row::figure(work, loads[1].per_core(), "/s/core")
                .against_rate(Some(loads[0].per_core()))
                .at_least_times(goal)
        })
        .into();
    let (peer, ours) = (peak_megabytes(signers[0].pid())?, peak_megabytes(signers[1].pid())?);
    let memory = Row { peer: Some(peer), ratio: Some(peer / ours), ..Row::figure("peak resident memory", ours, "MB") };
    rows.push(memory.at_least_times(0.9));
    Ok(rows)
}
