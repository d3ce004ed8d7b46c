//! Brings the epochs of a stopped network up to date, before its signers start.
//!
//! This needs the mixnet contract's admin, whoever that is by now. On a chain that the localnet does not run, it is left to the
//! signers once the admin is not the localnet's.

use futures::TryStreamExt;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{EpochId, EpochState, PendingEpochEventKind, Rewarders};
use nyxd_client::{AccountId, execute_contract};

use crate::error::LocalnetError;
use crate::home::Deployment;
use crate::network::Localnet;
use crate::program::{advance_as_rewarder, own_rewarders};
use crate::steps::Outcome;

/// Up to this many overdue epochs are advanced one by one.
const TOLERATED_EPOCHS: u64 = 2;

/// Completes an epoch transition, or an unbonding of the smoke test, that the last run left unfinished. Until then the contract
/// refuses changes to the nodes and their stake.
pub(crate) async fn finish_epoch(network: &Localnet) -> Result<(), LocalnetError> {
    let Some(admin) = admin(network).await? else { return Ok(()) };
    if let Some(normal) = network.record()?.normal_rewarders {
        restore_rewarders(network, &admin, normal).await?;
    }
    if network.mixnet.epoch_status().await?.state == EpochState::InProgress && !is_leaving(network).await? {
        return Ok(());
    }
    let step = async {
        let epoch = advance_without_signers(network, &admin).await?;
        Ok(((), Outcome::held(format!("completed epoch {epoch}"))))
    };
    network.steps.run("unfinished epoch", step).await
}

/// Extends the current epoch to the present and ends it; the contract would otherwise replay every missed epoch.
///
/// Setting the chain's clock back instead would break tickets, which clients date by the machine's clock.
pub(crate) async fn skip_missed_epochs(network: &Localnet) -> Result<(), LocalnetError> {
    let (Some(home), Some(admin)) = (&network.setup.home, admin(network).await?) else { return Ok(()) };
    let interval = network.mixnet.current_interval().await?.interval;
    let interrupted = Deployment::load(home)?.normal_epoch_secs;
    let normal = interrupted.unwrap_or(interval.epoch_length().as_secs()).max(1);
    let now = network.queries().latest_block().await?.time;
    let elapsed = now.saturating_sub(interval.epoch_start_unix().unsigned_abs());
    let missed = elapsed / normal;
    if missed <= TOLERATED_EPOCHS && interrupted.is_none() {
        return Ok(());
    }
    let set_length = async |epoch_duration_secs| {
        let epochs_in_interval = interval.epochs_in_interval();
        let update =
            ExecuteMsg::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs, force_immediately: true };
        send(network, &admin, &[update]).await
    };
    let step = async {
        Deployment::update(home, |deployment| deployment.normal_epoch_secs = Some(normal))?;
        set_length(elapsed.max(1)).await?;
        let epoch = advance_without_signers(network, &admin).await?;
        set_length(normal).await?;
        Deployment::update(home, |deployment| deployment.normal_epoch_secs = None)?;
        Ok(((), Outcome::held(format!("{missed} skipped: epoch {epoch} covers the downtime"))))
    };
    network.steps.run("missed epochs", step).await
}

/// The mixnet contract's admin, if the localnet can send for it.
async fn admin(network: &Localnet) -> Result<Option<AccountId>, LocalnetError> {
    let Some(admin) = network.mixnet.admin().await? else { return Ok(None) };
    let admin = network.queries().address(&admin)?;
    Ok(network.can_send_for(&admin).then_some(admin))
}

/// Whether the smoke test has asked for the last node's stake, and that has not come back yet.
async fn is_leaving(network: &Localnet) -> Result<bool, LocalnetError> {
    let Localnet { accounts, mixnet, .. } = network;
    if network.record()?.last_node_returns == Some(false) {
        return Ok(false);
    }
    let last = accounts.operators.len() - 1;
    let Some(node) = mixnet.owned_node(&accounts.operators[last].address).await? else { return Ok(false) };
    let (bond, delegator) = (node.bond_information, &accounts.delegators[last % accounts.delegators.len()]);
    let queued: Vec<_> = mixnet.pending_epoch_events().map_ok(|queued| queued.event.kind).try_collect().await?;
    Ok(queued.iter().any(|kind| {
        matches!(kind, PendingEpochEventKind::Undelegate { owner, node_id, .. }
            if *node_id == bond.node_id && owner.as_str() == delegator.address.as_ref())
    }))
}

/// Ends the current epoch as the account `rewarder`, and gives the epochs back to whoever had them. Returns the epoch's number.
async fn advance_without_signers(network: &Localnet, admin: &AccountId) -> Result<EpochId, LocalnetError> {
    let validator = network.mixnet.state().await?.rewarding_validator_address.into_string();
    let normal = (network.mixnet.rewarders().await?, validator);
    network.update_record(|record| record.normal_rewarders = Some(normal.clone()))?;
    appoint(network, admin, (own_rewarders(None), network.accounts.rewarder.address.to_string())).await?;
    let epoch = advance_as_rewarder(network).await?;
    restore_rewarders(network, admin, normal).await?;
    Ok(epoch)
}

async fn restore_rewarders(
    network: &Localnet,
    admin: &AccountId,
    normal: (Rewarders, String),
) -> Result<(), LocalnetError> {
    appoint(network, admin, normal).await?;
    network.update_record(|record| record.normal_rewarders = None)
}

async fn appoint(
    network: &Localnet,
    admin: &AccountId,
    (rewarders, address): (Rewarders, String),
) -> Result<(), LocalnetError> {
    let mut messages = vec![ExecuteMsg::UpdateRewarders(rewarders)];
    if network.mixnet.state().await?.rewarding_validator_address.as_str() != address {
        messages.push(ExecuteMsg::UpdateRewardingValidatorAddress { address });
    }
    send(network, admin, &messages).await
}

async fn send(network: &Localnet, admin: &AccountId, messages: &[ExecuteMsg]) -> Result<(), LocalnetError> {
    let messages = messages.iter().map(|message| execute_contract(admin, network.mixnet.address(), message, &[]));
    network.send_for(admin, messages.collect::<Result<_, _>>()?, "resuming the localnet").await
}
