//! How long the quorum takes to turn an epoch, and what that costs.

mod scores;

use anyhow::{Context, Result, ensure};
use futures::TryStreamExt as _;
use localnet::{Localnet, Setup};
use nym_mixnet_contract::types::Rewarders;

use crate::Options;
use crate::row::{Goal, Row};

/// As many as the live network has places for.
const NODES: u32 = 240;

/// All rows about epochs and scores.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let network = seven_members(options).await?;
    let (seconds, gas) = turn(&network).await?;
    network.discard().await?;
    let mut rows = vec![
        Row::figure("epoch of 240 nodes, 7 members, turned and audited", seconds, "s"),
        Row::new("gas of that epoch, with its approvals", gas, "M", Goal::Below(25.0)),
    ];
    rows.extend(scores::measure(options).await?);
    Ok(rows)
}

/// A network with a full rewarded set, whose epochs seven members turn.
pub async fn seven_members(options: &Options) -> Result<Localnet> {
    let contracts = options.contracts.clone();
    let mut network =
        Localnet::deploy(Setup { nodes: Some(NODES), signers: 7, warp: true, contracts, ..Setup::default() }).await?;
    network.start_signers().await?;
    localnet::appoint_rewarders(&network, true).await?;
    // A busy machine must not let a deadline pass.
    let rewarders = Rewarders { term_secs: 600, ..network.mixnet.rewarders().await? };
    network.mixnet_of(network.accounts.admin("mixnet")).update_rewarders(rewarders).await?;
    // The first has nothing to reward.
    localnet::next_epoch(&network).await?;
    Ok(network)
}

/// Seconds from the end of an epoch's time until an outsider has recomputed it, and the millions of gas of all transactions in
/// that time. Approvals have no event, and those that come too late fail and still cost gas.
pub async fn turn(network: &Localnet) -> Result<(f64, f64)> {
    let before = network.queries().latest_block().await?.height;
    let turned = localnet::next_epoch(network).await?;
    let step = network.steps().pop().context("an epoch is a step")?;
    ensure!(step.ok && u32::try_from(turned.rewards().count())? == NODES, "{}", step.detail);
    let sent: Vec<_> = network.queries().search_transactions(&format!("tx.height>{before}")).try_collect().await?;
    ensure!(!sent.is_empty(), "the chain finds no transaction of the epoch");
    let gas = u32::try_from(sent.iter().map(|sent| sent.gas_used).sum::<u64>())?;
    Ok((step.seconds, f64::from(gas) / 1e6))
}
