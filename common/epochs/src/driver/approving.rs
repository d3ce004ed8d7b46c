//! A rewarder's part in an epoch that needs a threshold of approvals (`docs/protocol/epochs.md` §2, §5).

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

use cosmwasm_std::Addr;
use nym_mixnet_contract::msg::{EpochApprovals, EpochProposal, ExecuteMsg};
use nym_mixnet_contract::types::{EpochId, EpochState, EpochTransition, Holder};

use super::{Driver, REQUESTS_AT_ONCE, REWARDS_AT_ONCE, Step};
use crate::audit::objection;
use crate::plan::Action;
use crate::{EpochError, Sheet};

/// Refusals of a proposal after which a member tolerates more difference in offers, if all have had their turn.
const STRICT_REVIEWS: u32 = 5;

/// What a driver remembers of the current epoch. It loses nothing but time if it forgets.
#[derive(Debug, Default)]
pub(super) struct Progress {
    epoch: EpochId,
    /// The stage that it saw last, and the block time at which it first did.
    seen: Option<(Discriminant<EpochState>, u64)>,
    /// How often it has refused each proposal, and the block time at which it looks again.
    refused: BTreeMap<Addr, (u32, u64)>,
    roles: Option<ExecuteMsg>,
    /// It has sent `advance_epoch`, and goes on without waiting for others.
    leads: bool,
}

impl Driver {
    pub(super) async fn step_with_approvals(
        &mut self,
        facts: &EpochTransition,
        approvals: &EpochApprovals,
        account: &str,
    ) -> Result<Step, EpochError> {
        let Some(rank) = facts.turns.iter().position(|turn| turn.rewarder.as_str() == account) else {
            return Ok(Step::Waiting);
        };
        if self.progress.epoch != facts.epoch {
            self.progress = Progress { epoch: facts.epoch, ..Progress::default() };
            (self.rewards_at_once, self.requests_at_once) = (REWARDS_AT_ONCE, REQUESTS_AT_ONCE);
        }
        // Progress within a stage buys no time: a proposer could pay one node at a time while all stakers wait.
        let stage = discriminant(&facts.state);
        let since = self.progress.seen.filter(|(seen, _)| *seen == stage).map_or(facts.now, |(_, since)| since);
        self.progress.seen = Some((stage, since));

        let approval = match (facts.state, &facts.holder) {
            (EpochState::InProgress, _) => self.approve_or_propose(facts, approvals, rank).await,
            (EpochState::RoleAssignment { .. }, Some(holder)) => self.approve_roles(facts.epoch, holder).await,
            _ => Ok(None),
        };
        let message = match approval {
            Ok(Some(message)) => message,
            // A member that cannot compute must still let the epoch go on.
            _ if self.may_advance(facts, approvals, rank, since).await? => {
                let is_paying = matches!(facts.state, EpochState::Rewarding { .. });
                let limit = if is_paying { self.rewards_at_once } else { self.requests_at_once };
                ExecuteMsg::AdvanceEpoch { epoch: facts.epoch, limit }
            }
            other => return other.map(|_| Step::Waiting),
        };
        self.send(facts, message).await
    }

    async fn send(&mut self, facts: &EpochTransition, message: ExecuteMsg) -> Result<Step, EpochError> {
        let (epoch, is_advance) = (facts.epoch, matches!(message, ExecuteMsg::AdvanceEpoch { .. }));
        let batch = match facts.state {
            EpochState::Rewarding { last_rewarded, .. } => Action::Reward { after: last_rewarded },
            EpochState::ReconcilingEvents => Action::Reconcile,
            _ => Action::Take,
        };
        match self.mixnet.execute(&message, Vec::new(), &format!("epoch {epoch}")).await {
            Ok(sent) => {
                if is_advance && facts.state == EpochState::InProgress {
                    tracing::warn!(epoch, "too few rewarders approved this epoch: its roles stay and its rewards wait");
                    if self.observer.offers().is_empty() {
                        tracing::warn!("this rewarder reaches no bonded node, so it approves no epoch");
                    }
                }
                tracing::info!(epoch, state = %facts.state, height = sent.height, "advancing the epoch");
                self.progress.leads |= is_advance;
                if matches!(message, ExecuteMsg::ApproveRoles { .. }) {
                    self.progress.roles = Some(message);
                }
                Ok(Step::Sent(Box::new(sent)))
            }
            Err(error) if self.has_moved_on(facts).await || self.shrink(batch, &error) => Ok(Step::Again),
            Err(error) => Err(error.into()),
        }
    }

    /// New proposals come first, then its own, then a second look at those that it has refused.
    async fn approve_or_propose(
        &mut self,
        facts: &EpochTransition,
        approvals: &EpochApprovals,
        rank: usize,
    ) -> Result<Option<ExecuteMsg>, EpochError> {
        let (offers, turn, epoch) = (self.observer.offers(), &facts.turns[rank], facts.epoch);
        // A member that reaches no node cannot judge.
        if offers.is_empty() {
            return Ok(None);
        }
        let may_propose =
            facts.now >= turn.from && approvals.proposals.iter().all(|other| other.proposer != turn.rewarder);
        let refusals =
            |proposal: &EpochProposal| self.progress.refused.get(&proposal.proposer).copied().unwrap_or_default();
        let open = approvals
            .proposals
            .iter()
            .filter(|other| other.epoch == epoch && !other.approvals.contains(&turn.rewarder));
        let due = open.map(|proposal| (refusals(proposal), proposal)).filter(|((_, from), _)| facts.now >= *from);
        if let Some(((count, _), proposal)) =
            due.min_by_key(|(refusals, _)| *refusals).filter(|((count, _), _)| *count == 0 || !may_propose)
        {
            let proposer = proposal.proposer.clone();
            let is_lenient = count >= STRICT_REVIEWS && facts.turns.iter().all(|turn| facts.now > turn.from);
            let Some(reason) =
                self.review(facts, proposal, is_lenient).await.unwrap_or_else(|error| Some(error.to_string()))
            else {
                return Ok(Some(ExecuteMsg::ApproveEpoch { epoch, proposer }));
            };
            if count == 0 {
                tracing::warn!(epoch, %proposer, reason, "not approving a rewarder's proposal");
            }
            self.progress.refused.insert(proposer, (count + 1, facts.now + (1 << count.min(5))));
        }
        if !may_propose {
            return Ok(None);
        }
        let sheet = self.write_sheet(facts, offers).await?;
        let performances = self.performances(&sheet).await?.into();
        Ok(Some(ExecuteMsg::ProposeEpoch { epoch, sheet: sheet.hash(), height: sheet.height, performances }))
    }

    /// Recomputes a proposal, and says what speaks against it. It keeps the inputs of one that it can approve.
    async fn review(
        &self,
        facts: &EpochTransition,
        proposal: &EpochProposal,
        is_lenient: bool,
    ) -> Result<Option<String>, EpochError> {
        let (rewarder, hash) = (proposal.proposer.clone(), proposal.sheet.clone());
        let holder = Holder { rewarder, since: facts.now, height: facts.height.max(proposal.height), sheet: hash };
        let stakes = self.history.stakes(self.mixnet.address(), proposal.height).await?;
        let own_scores = self.observer.scores(facts.epoch);
        let own = Sheet::new(proposal.height, &stakes, &own_scores, &self.observer.offers());
        let (sheet, scores) = match &self.evidence {
            _ if own.hash() == holder.sheet => (own, Ok(own_scores)),
            Some(evidence) if let Some(sheet) = evidence.sheet(facts.epoch, &holder).await => {
                let scores = evidence.recompute(facts.epoch, &sheet).await;
                (sheet, scores)
            }
            _ => return Ok(Some("no nym-api serves its reward inputs".into())),
        };
        let found = scores.map(|scores| {
            objection(facts.epoch, &holder, &sheet, &scores, &stakes, self.observer.as_ref(), is_lenient)
        });
        if let Ok(Some(reason)) | Err(reason) = found {
            return Ok(Some(reason));
        }
        if sheet.height != proposal.height || self.performances(&sheet).await? != proposal.performances.as_slice() {
            return Ok(Some("its performances are not those of its reward inputs".into()));
        }
        self.archive.keep_sheet(facts.epoch, &sheet).await?;
        Ok(None)
    }

    async fn performances(&self, sheet: &Sheet) -> Result<Vec<u8>, EpochError> {
        Ok(self
            .mixnet
            .work_factors()
            .await?
            .into_iter()
            .map(|(node_id, _)| sheet.paying(node_id).round_to_integer())
            .collect())
    }

    /// The roles that follow from the approved inputs, unless it has approved them already.
    async fn approve_roles(&self, epoch: EpochId, holder: &Holder) -> Result<Option<ExecuteMsg>, EpochError> {
        let sheet = match (self.archive.sheet(epoch, &holder.sheet).await, &self.evidence) {
            (None, Some(evidence)) => evidence.sheet(epoch, holder).await,
            (kept, _) => kept,
        };
        let Some(sheet) = sheet else { return Ok(None) };
        let sizes = self.mixnet.rewarding_params().await?.rewarded_set;
        let [roles, ..] = sheet.draws(&self.mixnet, self.history.as_ref(), holder, &sizes, u64::MAX).await?;
        let message = ExecuteMsg::ApproveRoles { epoch, roles, scores: sheet.score_table().into() };
        Ok(Some(message).filter(|message| self.progress.roles.as_ref() != Some(message)))
    }

    /// The proposer sends the steps that need no judgement, and the others take turns behind it. Before a member gives up on
    /// approvals it has waited a term itself: after a halt of the chain the deadline has passed for everybody.
    async fn may_advance(
        &self,
        facts: &EpochTransition,
        approvals: &EpochApprovals,
        rank: usize,
        since: u64,
    ) -> Result<bool, EpochError> {
        let is_proposer = facts.holder.as_ref().is_some_and(|holder| holder.rewarder == facts.turns[rank].rewarder);
        let gives_up = approvals.deadline > 0;
        if !gives_up && (is_proposer || self.progress.leads) || facts.now < approvals.deadline {
            return Ok(!gives_up);
        }
        let waits = self.mixnet.rewarders().await?;
        let from = if gives_up { approvals.deadline.max(since + waits.term_secs) } else { since + waits.stagger_secs };
        Ok(facts.now >= from + rank as u64 * waits.stagger_secs)
    }
}
