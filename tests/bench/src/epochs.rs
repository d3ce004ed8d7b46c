//! How long the quorum takes to turn an epoch, and what that costs.

mod scores;

use anyhow::{Context, Result, ensure};
use localnet::{Localnet, Setup};
use nym_epochs::History as _;
use nym_mixnet_contract::events::epoch_record;

use crate::Options;
use crate::row::{Goal, Row};

/// As many as the live network has places for.
const NODES: u32 = 240;

/// All rows about epochs and scores.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut rows = turning(options).await?;
    rows.extend(scores::measure(options).await?);
    Ok(rows)
}

/// From the end of an epoch's time until an outsider has recomputed it, with seven members.
async fn turning(options: &Options) -> Result<Vec<Row>> {
    let contracts = options.contracts.clone();
    let mut network =
        Localnet::deploy(Setup { nodes: Some(NODES), signers: 7, warp: true, contracts, ..Setup::default() }).await?;
    network.start_signers().await?;
    localnet::appoint_rewarders(&network, true).await?;
    // The first has nothing to reward.
    localnet::next_epoch(&network).await?;
    let turned = localnet::next_epoch(&network).await?;
    let step = network.steps().pop().context("an epoch is a step")?;
    ensure!(step.ok && u32::try_from(turned.rewards().count())? == NODES, "{}", step.detail);

    let (chain, mixnet) = (network.queries(), network.mixnet.address());
    let mut sent = chain.transactions(mixnet, &format!("wasm-{}", epoch_record(turned.epoch))).await?;
    sent.extend(chain.transactions(mixnet, "wasm-v2_reconcile_pending_events").await?.pop());
    let gas = u32::try_from(sent.iter().map(|sent| sent.gas_used).sum::<u64>())?;
    network.discard().await?;
    Ok(vec![
        Row::new("epoch of 240 nodes, 7 members, turned and audited", step.seconds, "s", Goal::Below(3.0)),
        Row::new("gas of that epoch", f64::from(gas) / 1e6, "M", Goal::Below(20.0)),
    ])
}
