//! Epochs: the signers turn them, and the localnet checks each as anybody could.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use cosmwasm_std::{Addr, Decimal};
use nym_epochs::scores::Scores;
use nym_epochs::{
    Archive, Driver, EpochError, Evidence, Mixnet, Observer, Offers, Sheet, Step, Transition, Verdict, audit,
};
use nym_mixnet_contract::types::{EpochId, Holder, NodeId, Rewarders, Role};
use tokio::time::Instant;

use super::directory;
use crate::error::LocalnetError;
use crate::funds::{self, FEES};
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::words::nym;

/// Seconds that a signer waits for the one before it, and that it has for a transition: a localnet's epochs are short.
const STAGGER: u64 = 2;
const TERM: u64 = 15;
/// How long an epoch may take to turn.
const PATIENCE: Duration = Duration::from_secs(120);
/// The pause between two looks whether it has.
const LOOK: Duration = Duration::from_millis(150);

/// Who has which role.
pub type Roles = BTreeMap<NodeId, Role>;

/// Hands the epochs to the signers, which turn each as soon as its time is over; or to the account `rewarder`, in whose name
/// this process runs the same driver, and only when [`next_epoch`] is called.
///
/// # Errors
/// When the chain does not answer.
pub async fn appoint_rewarders(network: &Localnet, signers: bool) -> Result<(), LocalnetError> {
    if signers {
        network.admit_signers().await?;
        // A node that a signer has not heard of gets no role from it.
        directory::complete(network).await?;
    }
    let group = signers.then(|| Addr::unchecked(network.quorum.group.address().as_ref()));
    network.mixnet_of(network.accounts.admin("mixnet")).update_rewarders(own_rewarders(group)).await?;
    Ok(())
}

/// With the short waits of a localnet.
pub(crate) fn own_rewarders(group: Option<Addr>) -> Rewarders {
    Rewarders { group, stagger_secs: STAGGER, term_secs: TERM }
}

/// Lets the current epoch end, as a step of the walk.
///
/// # Errors
/// When nobody turns it.
pub async fn next_epoch(network: &Localnet) -> Result<Transition, LocalnetError> {
    let interval = network.mixnet.current_interval().await?.interval;
    network.chain.warp_to(interval.epoch_end_unix()).await?;
    let epoch = interval.current_epoch_absolute_id();
    network.steps.run(&format!("epoch {epoch}"), turned(network, epoch)).await
}

/// Waits until an epoch whose time is over has been turned, and recomputes its rewards and roles.
pub async fn turned(network: &Localnet, epoch: EpochId) -> Result<(Transition, Outcome), LocalnetError> {
    let (transition, audit) = if network.mixnet.rewarders().await?.group.is_some() {
        (recorded(network, epoch, None).await?, network.published().await?.audit(epoch).await?)
    } else {
        let (mut driver, mixnet, own) = own_driver(network).await?;
        let transition = recorded(network, epoch, Some(&mut driver)).await?;
        let audit = audit(&transition, &mixnet, network.queries(), own.as_ref(), None).await?;
        (transition, audit)
    };
    // A signer that was killed takes its sheet along.
    let is_excused = |account: &str| {
        network.signers.iter().any(|signer| signer.account.address.as_ref() == account && !signer.is_running())
    };
    let wrong = audit.findings.iter().filter(|finding| match finding.verdict {
        Verdict::Unchecked => false,
        Verdict::Unproven => !is_excused(&finding.rewarder),
        Verdict::Wrong | Verdict::Doubtful => true,
    });
    let wrong: Vec<_> = wrong.map(ToString::to_string).collect();
    let name = |account: &String| {
        let mut known = network.accounts.signers.iter().chain([&network.accounts.rewarder]);
        known.find(|known| known.address.as_ref() == account).map_or(account, |known| &known.role).clone()
    };
    let detail = format!(
        "{} paid {} nodes {}, assigned {} roles",
        audit.rewarders.iter().map(name).collect::<Vec<_>>().join(", then "),
        audit.rewards.len(),
        nym(rewards(&transition).values().sum::<Decimal>().to_uint_floor()),
        transition.roles().iter().map(|assignment| assignment.nodes.len()).sum::<usize>(),
    );
    Ok((transition, Outcome::of(&wrong, detail)))
}

/// How much each node has earned, in base units.
pub fn rewards(transition: &Transition) -> BTreeMap<NodeId, Decimal> {
    transition.rewards().map(|reward| (reward.node_id, reward.total())).collect()
}

/// Ends the current epoch as the account `rewarder`, taking over a transition that has begun. Returns the epoch's number.
pub(crate) async fn advance_as_rewarder(network: &Localnet) -> Result<EpochId, LocalnetError> {
    let rewarder = &network.accounts.rewarder.address;
    if network.chain.balance(rewarder).await? < FEES / 2 {
        funds::give(network, rewarder, FEES).await?;
    }
    let facts = network.mixnet.epoch_transition().await?;
    let allowed_from = facts.turns.first().map_or(facts.epoch_end, |turn| turn.from);
    network.chain.warp_to(allowed_from.cast_signed()).await?;
    let (mut driver, ..) = own_driver(network).await?;
    advanced(network, facts.epoch, Some(&mut driver)).await?;
    Ok(facts.epoch)
}

async fn own_driver(network: &Localnet) -> Result<(Driver, Mixnet, Arc<Own>), LocalnetError> {
    let own = Arc::new(Own { offers: directory::offers(network).await?, archive: Archive::at(network.path("epochs")) });
    let mixnet = Mixnet::new(Arc::new(network.client(&network.accounts.rewarder)), network.mixnet.address().clone());
    let driver = Driver::new(mixnet.clone(), Arc::new(network.queries().clone()), own.clone(), own.archive.clone());
    Ok((driver, mixnet, own))
}

async fn recorded(
    network: &Localnet,
    epoch: EpochId,
    driver: Option<&mut Driver>,
) -> Result<Transition, LocalnetError> {
    let deadline = Instant::now() + PATIENCE;
    advanced(network, epoch, driver).await?;
    loop {
        match Transition::read(network.queries(), network.mixnet.address(), epoch).await {
            // A node's index lags behind its state.
            Err(EpochError::NotRecorded(_)) if Instant::now() < deadline => tokio::time::sleep(LOOK).await,
            read => return Ok(read?),
        }
    }
}

async fn advanced(network: &Localnet, epoch: EpochId, mut driver: Option<&mut Driver>) -> Result<(), LocalnetError> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let facts = network.mixnet.epoch_transition().await?;
        if facts.epoch > epoch {
            return Ok(());
        } else if Instant::now() > deadline {
            return Err(LocalnetError::Epoch(format!(
                "epoch {epoch} is still {}: is any signer running?",
                facts.state
            )));
        } else if let Some(driver) = &mut driver
            && !matches!(driver.step().await?, Step::Waiting)
        {
            continue;
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// What the account `rewarder` knows. It has no reports, so nobody is measured.
struct Own {
    offers: Offers,
    archive: Archive,
}

impl Observer for Own {
    fn scores(&self, epoch: EpochId) -> Scores {
        Scores::compute(epoch, &[])
    }

    fn offers(&self) -> Offers {
        self.offers.clone()
    }
}

#[async_trait]
impl Evidence for Own {
    async fn sheet(&self, epoch: EpochId, holder: &Holder) -> Option<Sheet> {
        self.archive.sheet(epoch, &holder.sheet).await
    }

    async fn recompute(&self, epoch: EpochId, _: &Sheet) -> Result<Scores, String> {
        Ok(self.scores(epoch))
    }
}
