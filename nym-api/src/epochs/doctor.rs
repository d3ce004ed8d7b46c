//! Whether a member can do its part in turning epochs.

use std::sync::Arc;

use nym_epochs::{EpochError, History as _, Transition, mixnet_of};
use nym_files::format_duration;
use nym_network::Network;
use nym_program::{Check, Verdict};
use nyxd_client::{AccountId, QueryClient};

use crate::dkg::doctor::versions;

/// Seconds after its end at which an epoch is late, as the alert has it.
const LATE: u64 = 600;

/// Whether the account is a rewarder just if the role `is_enabled`, whether epochs are on time, and whether the node of the
/// chain knows the past. `None` in a network without nodes.
pub async fn check(chain: &QueryClient, network: &Network, account: &AccountId, is_enabled: bool) -> Option<Check> {
    network.details.contracts.mixnet_contract_address.as_ref()?;
    let found = examine(chain, network, account, is_enabled).await;
    let (result, detail) = found.unwrap_or_else(|error| (failure(is_enabled), error.to_string()));
    Some(Check::new("epochs", result, detail))
}

fn failure(is_enabled: bool) -> Verdict {
    if is_enabled { Verdict::Bad } else { Verdict::Doubtful }
}

async fn examine(
    chain: &QueryClient,
    network: &Network,
    account: &AccountId,
    is_enabled: bool,
) -> Result<(Verdict, String), EpochError> {
    let mixnet = mixnet_of(network, Arc::new(chain.clone()))?;
    let facts = match mixnet.epoch_transition().await {
        Ok(facts) => facts,
        Err(error)
            if error.chain_failure().is_some()
                && versions::MIXNET.is_outdated(chain, mixnet.address().as_ref()).await =>
        {
            let advice =
                "the mixnet contract is outdated and rejects the epoch query: migrate the contracts (docs/upgrade.md)";
            return Ok((failure(is_enabled), advice.into()));
        }
        Err(error) => return Err(error.into()),
    };
    let doubt = |detail: String| Ok((Verdict::Doubtful, detail));
    match (facts.turns.iter().any(|turn| turn.rewarder.as_str() == account.as_ref()), is_enabled) {
        (false, false) => return Ok((Verdict::Good, "advanced by other rewarders".into())),
        (true, false) => return doubt(format!("{account} is a rewarder and misses its turns: set rewarding.enabled")),
        (false, true) => {
            return doubt(format!(
                "{account} can verify epochs but not advance them: it has no vote in the group set by \
                 'update_rewarders'"
            ));
        }
        (true, true) => {}
    }
    chain.stakes(mixnet.address(), facts.height).await?;
    let late = facts.now.saturating_sub(facts.epoch_end);
    if late > LATE {
        let late = format_duration(late);
        return doubt(format!(
            "epoch {} should have ended {late} ago and is {}: see the log",
            facts.epoch, facts.state
        ));
    }
    if let Some(last) = facts.epoch.checked_sub(1)
        && let Err(error) = Transition::read(chain, mixnet.address(), last).await
    {
        return doubt(error.to_string());
    }
    match mixnet.epoch_approvals().await? {
        Some(approvals) if approvals.unpaid_epochs > 0 => {
            let (count, threshold) = (approvals.unpaid_epochs, approvals.threshold);
            return doubt(format!(
                "the last {count} epochs lacked {threshold} approvals, so rewards wait: see the members' logs"
            ));
        }
        Some(approvals) if !approvals.required && facts.turns.len() > 1 && facts.holder.is_none() => {
            return doubt(
                "each rewarder decides its epochs alone: the admin should send 'require_epoch_approvals'".into(),
            );
        }
        _ => {}
    }
    Ok((Verdict::Good, format!("one of {} rewarders; epoch {} is on time", facts.turns.len(), facts.epoch)))
}
