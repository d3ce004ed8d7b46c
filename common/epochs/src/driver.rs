//! One rewarder: it reads where the transition stands, and sends one bounded transaction. The chain holds all progress, so a
//! driver can be stopped anywhere (`docs/protocol/epochs.md` §5).

mod approving;
mod returning;

use std::fmt;
use std::sync::Arc;

use futures::future::BoxFuture;
use nym_api_requests::directory::SupportedRoles;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{EpochId, EpochState, EpochTransition, Holder, NodeId, NodeRewardingParameters, Role};
use nyxd_client::{ChainFailure, ClientError, Ledger as _, Transaction};

use crate::plan::{Action, Own, next_action};
use crate::scores::Scores;
use crate::{Archive, EpochError, Evidence, History, Mixnet, Offers, Sheet};

/// Queued requests that one transaction executes, if the gas allows it.
const REQUESTS_AT_ONCE: u32 = 1000;
/// Rewards in one transaction, if the gas allows it.
const REWARDS_AT_ONCE: u32 = 250;
/// Blocks for which a sheet is used again, so that attempts that fail do not fill the disk.
const SHEET_BLOCKS: u64 = 50;

/// What a rewarder knows of the nodes. No question waits: an epoch turns whether or not anything was measured.
pub trait Observer: Send + Sync {
    /// The scores at the end of an epoch, from the reports that are at hand.
    fn scores(&self, epoch: EpochId) -> Scores;

    /// Those that the holder of a sheet should have had: without reports that came too late for it.
    fn scores_for(&self, sheet: &Sheet, _holder: &Holder) -> Scores {
        self.scores(sheet.epoch)
    }

    /// The nodes that have described themselves, and what they offer.
    fn offers(&self) -> Offers;
}

/// What came of a look at the chain.
#[derive(Debug)]
pub enum Step {
    /// A transaction took effect: look again at once.
    Sent(Box<Transaction>),
    /// The gas did not suffice, or the transition has moved on meanwhile: look again at once.
    Again,
    /// There is nothing to do for this rewarder now.
    Waiting,
}

/// Turns epochs in the name of its ledger's account.
pub struct Driver {
    mixnet: Mixnet,
    history: Arc<dyn History>,
    observer: Arc<dyn Observer>,
    archive: Archive,
    evidence: Option<Arc<dyn Evidence>>,
    progress: approving::Progress,
    returns: returning::Returns,
    /// The sheet that it has written last.
    draft: Option<Sheet>,
    /// How many go into one transaction. Users wait until a transition is over, so it is as many as fit.
    rewards_at_once: u32,
    requests_at_once: u32,
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").field("archive", &self.archive).finish_non_exhaustive()
    }
}

impl Driver {
    /// A driver that keeps its sheets in `archive`.
    pub fn new(mixnet: Mixnet, history: Arc<dyn History>, observer: Arc<dyn Observer>, archive: Archive) -> Self {
        let (rewards_at_once, requests_at_once) = (REWARDS_AT_ONCE, REQUESTS_AT_ONCE);
        let (evidence, progress) = (None, approving::Progress::default());
        let returns = returning::Returns::default();
        Self {
            mixnet,
            history,
            observer,
            archive,
            evidence,
            progress,
            returns,
            draft: None,
            rewards_at_once,
            requests_at_once,
        }
    }

    /// Lets it fetch the reward inputs of other members. Without that it approves only proposals that equal its own view.
    #[must_use]
    pub fn with_evidence(self, evidence: Arc<dyn Evidence>) -> Self {
        Self { evidence: Some(evidence), ..self }
    }

    /// Does what is to be done next, in at most one transaction.
    ///
    /// # Errors
    /// When the chain does not answer or refuses, or the sheet cannot be written. The next call tries again.
    pub async fn step(&mut self) -> Result<Step, EpochError> {
        self.step_boxed().await
    }

    /// Boxed, so that it is not compiled again in each crate that awaits it.
    fn step_boxed(&mut self) -> BoxFuture<'_, Result<Step, EpochError>> {
        Box::pin(async move {
            let facts = self.mixnet.epoch_transition().await?;
            let account = self.mixnet.ledger().sender().map(ToString::to_string).unwrap_or_default();
            if facts.now < facts.epoch_end && facts.state == EpochState::InProgress {
                return Ok(self.return_delegations(&facts, &account).await);
            }
            if let Some(approvals) = self.mixnet.epoch_approvals().await?.filter(|approvals| approvals.required) {
                return self.step_with_approvals(&facts, &approvals, &account).await;
            }
            let holder = facts.holder.as_ref().filter(|holder| holder.rewarder.as_str() == account);
            let held = match holder {
                Some(holder) => self.archive.sheet(facts.epoch, &holder.sheet).await.map(|sheet| (holder, sheet)),
                None => None,
            };
            let offers = self.observer.offers();
            let own = Own { account: &account, holds: held.is_some(), sees_nodes: !offers.is_empty() };
            let Some(action) = next_action(&facts, own) else { return Ok(Step::Waiting) };

            let (hash, messages) = match (action, &held) {
                (Action::Reward { after }, Some((holder, sheet))) => {
                    (holder.sheet.clone(), self.rewards(sheet, after).await?)
                }
                (Action::Reconcile, Some((holder, _))) => (
                    holder.sheet.clone(),
                    vec![ExecuteMsg::ReconcileEpochEvents { limit: Some(self.requests_at_once) }],
                ),
                (Action::Assign, Some((holder, sheet))) => (holder.sheet.clone(), self.roles(sheet, holder).await?),
                (Action::Take, _) | (_, None) => {
                    let sheet = self.write_sheet(&facts, offers).await?.hash();
                    (sheet.clone(), vec![ExecuteMsg::TakeEpochTransition { epoch: facts.epoch, sheet }])
                }
            };
            let messages: Vec<_> = messages.into_iter().map(|message| (message, Vec::new())).collect();
            match self.mixnet.execute_many(&messages, &format!("epoch {} by sheet {hash}", facts.epoch)).await {
                Ok(sent) => {
                    tracing::info!(epoch = facts.epoch, ?action, height = sent.height, "advancing the epoch");
                    if action == Action::Assign {
                        (self.rewards_at_once, self.requests_at_once) = (REWARDS_AT_ONCE, REQUESTS_AT_ONCE);
                    }
                    Ok(Step::Sent(Box::new(sent)))
                }
                Err(error) if self.shrink(action, &error) || self.has_moved_on(&facts).await => Ok(Step::Again),
                Err(error) => Err(error.into()),
            }
        })
    }

    /// Puts a sheet on disk. A successor writes its own: that of a predecessor that failed deserves no trust.
    async fn write_sheet(&mut self, facts: &EpochTransition, mut offers: Offers) -> Result<Sheet, EpochError> {
        let is_fresh = |draft: &Sheet| draft.epoch == facts.epoch && facts.height < draft.height + SHEET_BLOCKS;
        let sheet = if let Some(draft) = self.draft.take().filter(is_fresh) {
            draft
        } else {
            if offers.is_empty() {
                tracing::warn!(
                    "no node has served a self-description: assuming that nodes still offer their current roles"
                );
                let roles = self.mixnet.rewarded_set().await?.roles();
                offers = roles.into_iter().map(|(node_id, role)| (node_id, offer_of(role))).collect();
            }
            let stakes = self.history.stakes(self.mixnet.address(), facts.height).await?;
            Sheet::new(facts.height, &stakes, &self.observer.scores(facts.epoch), &offers)
        };
        self.archive.keep_sheet(facts.epoch, &sheet).await?;
        Ok(self.draft.insert(sheet).clone())
    }

    async fn rewards(&self, sheet: &Sheet, after: NodeId) -> Result<Vec<ExecuteMsg>, EpochError> {
        let due = self.mixnet.work_factors().await?.into_iter().filter(|(node_id, _)| *node_id > after);
        let reward = |(node_id, work_factor)| {
            let params = NodeRewardingParameters { performance: sheet.paying(node_id), work_factor };
            ExecuteMsg::RewardNode { node_id, params }
        };
        Ok(due.take(usize::try_from(self.rewards_at_once).unwrap_or(usize::MAX)).map(reward).collect())
    }

    async fn roles(&self, sheet: &Sheet, holder: &Holder) -> Result<Vec<ExecuteMsg>, EpochError> {
        // Sizes that waited for the end of the epoch are in force now.
        let sizes = self.mixnet.rewarding_params().await?.rewarded_set;
        let [roles, ..] = sheet.draws(&self.mixnet, self.history.as_ref(), holder, &sizes, u64::MAX).await?;
        Ok(roles.into_iter().map(|assignment| ExecuteMsg::AssignRoles { assignment }).collect())
    }

    /// Halves a batch for which the gas did not suffice, and says whether it did.
    fn shrink(&mut self, action: Action, error: &ClientError) -> bool {
        let size = match action {
            Action::Reward { .. } => &mut self.rewards_at_once,
            Action::Reconcile => &mut self.requests_at_once,
            Action::Take | Action::Assign => return false,
        };
        let shrinks = *size > 1 && error.chain_failure().is_some_and(ChainFailure::is_out_of_gas);
        if shrinks {
            *size /= 2;
        }
        shrinks
    }

    /// Losing a race is no failure.
    async fn has_moved_on(&self, before: &EpochTransition) -> bool {
        let now = self.mixnet.epoch_transition().await;
        now.is_ok_and(|now| (now.epoch, now.state, &now.holder) != (before.epoch, before.state, &before.holder))
    }
}

fn offer_of(role: Role) -> SupportedRoles {
    let exit = role == Role::ExitGateway;
    let mixnode = matches!(role, Role::Layer1 | Role::Layer2 | Role::Layer3);
    SupportedRoles { mixnode, entry: role == Role::EntryGateway, exit_nr: exit, exit_ipr: exit }
}
