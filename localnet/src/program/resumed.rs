//! A start on a network that is set up already. Its users may have changed anything, so this repeats no setup, spends none of
//! their money, and waits only for what the localnet's own servers can bring about.

use std::time::Duration;

use cw4::Member;
use futures::TryStreamExt;
use nym_mixnet_contract::constants::NYM;
use tokio::time::Instant;

use super::{directory, next_epoch};
use crate::error::LocalnetError;
use crate::network::{Localnet, until};
use crate::steps::Outcome;
use crate::words;

/// The setup ends this many epochs.
const SETUP_EPOCHS: u32 = 2;
/// For signers to find each other and confirm their databases.
const SIGNERS_TIMEOUT: Duration = Duration::from_secs(60);

/// Whether an earlier run has completed the setup, whose last steps are two epochs and the first keys.
pub(crate) async fn is_set_up(network: &Localnet) -> Result<bool, LocalnetError> {
    if network.is_handed_over().await? {
        return Ok(true);
    }
    let epoch = network.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
    if epoch < SETUP_EPOCHS || network.signers.is_empty() {
        return Ok(epoch >= SETUP_EPOCHS);
    }
    let dkg = &network.quorum.dkg;
    Ok(dkg.in_service().await?.is_some() || dkg.current_epoch().await?.epoch_id > 0)
}

/// Admits the signers that a higher `--signers` has added. One that was removed has sent transactions, and stays out.
pub(crate) async fn admit_new_signers(network: &Localnet) -> Result<(), LocalnetError> {
    let (group, mut new) = (&network.quorum.group, Vec::new());
    for signer in &network.accounts.signers {
        if network.chain.sent_by(&signer.address).await? == 0 && group.member(&signer.address).await?.is_none() {
            new.push(Member { addr: signer.address.to_string(), weight: 1 });
        }
    }
    if !new.is_empty() && group.admin().await?.as_deref() == Some(network.accounts.admin("group").address.as_ref()) {
        network.group_admin().update_members(new, &[]).await?;
    }
    Ok(())
}

/// Waits until clients can use the network. What does not come about is a failed step, and the network goes on.
pub(crate) async fn await_service(network: &Localnet) -> Result<(), LocalnetError> {
    let has_signers = !network.signers.is_empty();
    if has_signers {
        network.steps.run("keys", signing(network)).await?;
        // A node that a signer has not heard of gets no role from it.
        directory::complete(network).await?;
    }
    // Clients learn the nodes' new ports from the descriptions that an epoch's end puts in force.
    for _ in 0..SETUP_EPOCHS {
        if !advances_epochs(network).await? || next_epoch(network).await.is_err() {
            break;
        }
    }
    if has_signers {
        network.steps.run("directory", directory::complete(network)).await?;
    }
    Ok(())
}

/// Whether two thirds of the rewarders run here and can pay their fees.
async fn advances_epochs(network: &Localnet) -> Result<bool, LocalnetError> {
    let Localnet { accounts, chain, mixnet, .. } = network;
    let turns = mixnet.epoch_transition().await?.turns;
    let has_group = mixnet.rewarders().await?.group.is_some();
    let own = if has_group { &accounts.signers[..] } else { std::slice::from_ref(&accounts.rewarder) };
    let mut able = 0;
    for account in own.iter().filter(|own| turns.iter().any(|turn| turn.rewarder.as_str() == own.address.as_ref())) {
        able += usize::from(chain.balance(&account.address).await? >= NYM);
    }
    Ok(able * 3 >= turns.len() * 2)
}

/// The members among the signers sign with their shares, if they are enough to confirm each other's databases.
async fn signing(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { quorum, signers, chain, .. } = network;
    let Some(keys) = quorum.dkg.in_service().await? else { return Ok(((), Outcome::held("none are in service"))) };
    let shares: Vec<_> = quorum.dkg.verification_keys(keys.epoch_id).try_collect().await?;
    let mut holders = Vec::new();
    for signer in signers {
        let address = &signer.account.address;
        let has_share = shares.iter().any(|share| share.verified && share.owner.as_str() == address.as_ref());
        // It may have to announce a new port.
        if has_share && quorum.group.member(address).await?.is_some() && chain.balance(address).await? >= NYM {
            holders.push(signer);
        }
    }
    let detail = format!("epoch {}, {} here, {} needed", keys.epoch_id, words::signers(holders.len()), keys.threshold);
    if (holders.len() as u64) < keys.threshold {
        return Ok(((), Outcome::held(format!("{detail}: too few to issue ticketbooks"))));
    }
    let (deadline, mut wrong) = (Instant::now() + SIGNERS_TIMEOUT, Vec::new());
    for signer in holders {
        // A ceremony that the last run began may replace these keys meanwhile.
        let serves = async || {
            let current = quorum.dkg.in_service().await?.map_or(keys.epoch_id, |current| current.epoch_id);
            Ok(current != keys.epoch_id || signer.serves_with(current).await)
        };
        if !until(deadline, serves).await? {
            wrong.push(format!("{} is not signing with the keys of DKG epoch {}", signer.name(), keys.epoch_id));
        }
    }
    Ok(((), Outcome::of(&wrong, detail)))
}
