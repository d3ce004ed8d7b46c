//! Undelegations, pledge reductions and unbondings that no epoch has executed in time.

use futures::TryStreamExt;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{EpochEventId, PendingEpochEventKind};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, SigningClient};

use super::moves;
use crate::output::say;
use crate::{CliError, Done};

/// Completes the overdue exits of `staker`, or of everybody, each in a transaction of its own.
pub(crate) async fn complete(mixnet: &Mixnet<SigningClient>, staker: Option<&AccountId>) -> Result<Done, CliError> {
    let queued = queued(mixnet, staker).await?;
    let (mut completed, mut refusal) = (Vec::new(), None);
    for &event_id in &queued {
        match mixnet.execute(&ExecuteMsg::CompleteExit { event_id }, Vec::new(), "completing an exit").await {
            Ok(sent) => completed.push(sent),
            Err(error) if error.is_refusal() => drop(refusal.get_or_insert(error)),
            Err(error) => return Err(error.into()),
        }
    }
    let Some(last) = completed.last() else {
        let whose = staker.map_or_else(String::new, |staker| format!(" of {staker}"));
        let (what, hint) = (
            format!("a queued undelegation, pledge reduction or unbonding{whose}"),
            "`nym-cli mixnet query pending-events` lists the queue",
        );
        return Err(refusal.map_or(CliError::NotFound { what, hint }, Into::into));
    };
    if refusal.is_some() {
        say("the contract has refused some requests: run this again to see when they can be completed");
    }
    Ok(Done::new(
        format!(
            "completed {} of {} queued undelegations, pledge reductions and unbondings",
            completed.len(),
            queued.len()
        ),
        last,
    ))
}

async fn queued(mixnet: &Mixnet<SigningClient>, staker: Option<&AccountId>) -> Result<Vec<EpochEventId>, CliError> {
    let node = match staker {
        Some(staker) => mixnet.owned_node(staker).await?.map(|node| node.bond_information.node_id),
        None => None,
    };
    let (mut events, mut exits) = (mixnet.pending_epoch_events(), Vec::new());
    while let Some(queued) = events.try_next().await? {
        let is_wanted = match queued.event.kind {
            PendingEpochEventKind::Undelegate { owner, .. } => {
                staker.is_none_or(|staker| owner.as_str() == staker.as_ref())
            }
            PendingEpochEventKind::UnbondNymNode { node_id }
            | PendingEpochEventKind::NymNodeDecreasePledge { node_id, .. } => staker.is_none() || node == Some(node_id),
            _ => false,
        };
        exits.extend(is_wanted.then_some(queued.id));
    }
    let moves = moves::pending(mixnet, staker).await?;
    exits.extend(moves.iter().filter(|queued| queued.to_node_id.is_none()).map(|queued| queued.event_id));
    exits.sort_unstable();
    Ok(exits)
}
