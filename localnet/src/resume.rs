//! Brings the epochs of a stopped network up to date, before its signers start.

use futures::TryStreamExt;
use nym_mixnet_contract::types::{EpochState, PendingEpochEventKind};

use crate::error::LocalnetError;
use crate::home::Deployment;
use crate::network::Localnet;
use crate::program::advance_without_signers;
use crate::steps::Outcome;

/// Up to this many overdue epochs are advanced one by one.
const TOLERATED_EPOCHS: u64 = 2;

/// Completes an epoch transition, or an unbonding of the smoke test, that the last run left unfinished. Until then the contract
/// refuses changes to the nodes and their stake.
pub async fn finish_epoch(network: &Localnet) -> Result<(), LocalnetError> {
    if network.mixnet.epoch_status().await?.state == EpochState::InProgress && !is_leaving(network).await? {
        return Ok(());
    }
    let step = async {
        let epoch = advance_without_signers(network).await?;
        Ok(((), Outcome::held(format!("completed epoch {epoch}"))))
    };
    network.steps.run("unfinished epoch", step).await
}

/// Whether one of the localnet's own operators or delegators has asked for its stake back.
async fn is_leaving(network: &Localnet) -> Result<bool, LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    let is_own =
        |owner: &str| accounts.operators.iter().chain(&accounts.delegators).any(|own| own.address.as_ref() == owner);
    let bonds: Vec<_> = mixnet.nodes().try_collect().await?;
    let queued: Vec<_> = mixnet.pending_epoch_events().map_ok(|queued| queued.event.kind).try_collect().await?;
    Ok(bonds.iter().any(|bond| bond.is_unbonding && is_own(bond.owner.as_str()))
        || queued
            .iter()
            .any(|kind| matches!(kind, PendingEpochEventKind::Undelegate { owner, .. } if is_own(owner.as_str()))))
}

/// Extends the current epoch to the present and ends it; the contract would otherwise replay every missed epoch.
///
/// Setting the chain's clock back instead would break tickets, which clients date by the machine's clock.
pub async fn skip_missed_epochs(network: &Localnet) -> Result<(), LocalnetError> {
    let Some(home) = &network.setup.home else { return Ok(()) };
    let interval = network.mixnet.current_interval().await?.interval;
    let interrupted = Deployment::load(home)?.normal_epoch_secs;
    let normal = interrupted.unwrap_or(interval.epoch_length().as_secs()).max(1);
    let now = network.queries().latest_block().await?.time;
    let elapsed = now.saturating_sub(interval.epoch_start_unix().unsigned_abs());
    let missed = elapsed / normal;
    if missed <= TOLERATED_EPOCHS && interrupted.is_none() {
        return Ok(());
    }
    let set_length = async |seconds| {
        let admin = network.mixnet_of(network.accounts.admin("mixnet"));
        admin.update_interval_config(interval.epochs_in_interval(), seconds, true).await
    };
    let step = async {
        Deployment::update(home, |deployment| deployment.normal_epoch_secs = Some(normal))?;
        set_length(elapsed.max(1)).await?;
        let epoch = advance_without_signers(network).await?;
        set_length(normal).await?;
        Deployment::update(home, |deployment| deployment.normal_epoch_secs = None)?;
        Ok(((), Outcome::held(format!("{missed} skipped: epoch {epoch} covers the downtime"))))
    };
    network.steps.run("missed epochs", step).await
}
