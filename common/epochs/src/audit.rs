//! Repeats a transition, and names who has done otherwise (`docs/protocol/epochs.md` §6).

mod result;

use std::collections::BTreeSet;

use async_trait::async_trait;
use cosmwasm_std::Decimal;
use futures::future::BoxFuture;
use nym_api_requests::directory::SupportedRoles;
use nym_mixnet_contract::rewards::{ArithmeticError, RewardDistribution};
use nym_mixnet_contract::types::{EpochId, Holder, NodeId, Performance};
pub use result::{Audit, Finding, Paid, Verdict};

use crate::scores::Scores;
use crate::{EpochError, History, Mixnet, Observer, Offers, Reward, Sheet, Stakes, Term, Transition};

/// Blocks by which a sheet may be older than its term. An older one could name a state that nobody has any more.
const OLDEST_SHEET: u64 = 1000;
/// No driver's is older. Who names an earlier state answers for it if that is pruned.
const USUAL_SHEET: u64 = 60;
/// By how much a score may differ from a member's own: more than one epoch of 24 makes, whose reports may still be under way.
const SCORE_TOLERANCE: Decimal = Decimal::percent(5);
/// Of so many parts of a role's weight, one may have answered one member and not the other.
const ONE_IN: u64 = 10;
const LENIENT_ONE_IN: u64 = 3;
/// Cases that a finding spells out.
const CASES: usize = 5;

/// Where an auditor gets what is not on the chain. Hashes on the chain vouch for all of it, so any source will do.
#[async_trait]
pub trait Evidence: Send + Sync {
    /// The sheet that a holder has committed to.
    async fn sheet(&self, epoch: EpochId, holder: &Holder) -> Option<Sheet>;

    /// The scores that follow from exactly the reports of a sheet, or why they cannot be had.
    async fn recompute(&self, epoch: EpochId, sheet: &Sheet) -> Result<Scores, String>;
}

/// Checks every reward and every role of a transition. A member of the quorum passes its `own` view of the nodes as well: only
/// that shows what a sheet has left out.
///
/// # Errors
/// When the chain does not answer. What is wrong with the transition is no error but a [`Finding`].
pub async fn audit(
    transition: &Transition,
    mixnet: &Mixnet,
    history: &dyn History,
    evidence: &dyn Evidence,
    own: Option<&dyn Observer>,
) -> Result<Audit, EpochError> {
    audit_boxed(transition, mixnet, history, evidence, own).await
}

/// Boxed, so that it is not compiled again in each crate that awaits it.
fn audit_boxed<'a>(
    transition: &'a Transition,
    mixnet: &'a Mixnet,
    history: &'a dyn History,
    evidence: &'a dyn Evidence,
    own: Option<&'a dyn Observer>,
) -> BoxFuture<'a, Result<Audit, EpochError>> {
    Box::pin(async move {
        let epoch = transition.epoch;
        let mut audit = Audit { epoch, ..Audit::default() };
        for term in &transition.terms {
            audit.rewarders.push(term.holder.rewarder.to_string());
            audit.sheets.push(term.holder.sheet.clone());
            if term.rewards.is_empty() && term.roles.is_empty() {
                continue;
            }
            let mut check = Check { term, audit: &mut audit };
            let sheet = evidence.sheet(epoch, &term.holder).await;
            let scores = match &sheet {
                Some(sheet) => evidence.recompute(epoch, sheet).await,
                None => Err(format!("no nym-api serves its reward inputs {}", term.holder.sheet)),
            };
            let scores = scores.map_err(|reason| check.find(Verdict::Unproven, [reason])).ok();
            check.rewards(sheet.as_ref(), scores.as_ref())?;
            let Some(sheet) = &sheet else { continue };
            if let Some(scores) = &scores {
                check.scores(sheet, scores);
            }
            check.stakes(sheet, mixnet, history).await?;
            check.roles(sheet, mixnet, history).await?;
            if let Some(own) = own {
                check.omissions(sheet, own);
            }
        }
        Ok(audit)
    })
}

/// Checks what one node got in a term, and nothing else.
pub(crate) fn audit_reward(
    mut term: Term,
    node_id: NodeId,
    sheet: &Sheet,
    scores: &Scores,
) -> Result<Audit, ArithmeticError> {
    term.rewards.retain(|reward| reward.node_id == node_id);
    let mut audit = Audit { epoch: scores.epoch(), ..Audit::default() };
    Check { term: &term, audit: &mut audit }.rewards(Some(sheet), Some(scores))?;
    Ok(audit)
}

/// Why a member must not approve a sheet, given the `scores` of its reports and the `stakes` of its block. It `is_lenient` about
/// offers once no proposal has won: a node can tell each member something else.
pub(crate) fn objection(
    epoch: EpochId,
    holder: &Holder,
    sheet: &Sheet,
    scores: &Scores,
    stakes: &Stakes,
    own: &dyn Observer,
    is_lenient: bool,
) -> Option<String> {
    if sheet.epoch != epoch || stakes.epoch != epoch || holder.height.saturating_sub(sheet.height) > OLDEST_SHEET {
        return Some(untimely(sheet));
    }
    let (seen, offers) = (own.scores_for(sheet, holder), own.offers());
    let mut cases = wrong_scores(sheet, scores)
        .chain(wrong_stakes(sheet, stakes))
        .chain(omitted_reports(sheet, &seen))
        .chain(other_offers(sheet, &seen, &offers, if is_lenient { LENIENT_ONE_IN } else { ONE_IN }));
    cases.next()
}

/// The checks of one term.
struct Check<'a> {
    term: &'a Term,
    audit: &'a mut Audit,
}

impl Check<'_> {
    /// Each node got what the formula gives for its score: by the reports, or by the sheet where they are missing.
    fn rewards(&mut self, sheet: Option<&Sheet>, scores: Option<&Scores>) -> Result<(), ArithmeticError> {
        let mut wrong = Vec::new();
        for reward in &self.term.rewards {
            let (node_id, performance) = (reward.node_id, reward.given.performance);
            let score = match (sheet, scores) {
                (Some(sheet), Some(scores)) if sheet.nodes.contains_key(&node_id) => scores.paying(node_id),
                (Some(sheet), _) => sheet.paying(node_id),
                (None, _) => performance,
            };
            let due = self.due(reward, score)?;
            let (operator, delegates) =
                reward.earned.as_ref().map(|got| (got.operator, got.delegates)).unwrap_or_default();
            if performance != score {
                wrong.push(format!(
                    "node {node_id} was paid for performance {}, but its score is {}",
                    performance.value(),
                    score.value()
                ));
            } else if due.is_some_and(|due| due != RewardDistribution { operator, delegates }) {
                wrong.push(format!("the reward of node {node_id} does not match the reward formula"));
            }
            let recomputed = due.map(|due| due.operator.saturating_add(due.delegates));
            self.audit.rewards.push(Paid { node_id, performance, operator, delegates, recomputed });
        }
        self.find(Verdict::Wrong, wrong);
        Ok(())
    }

    /// `None` for a node that got nothing: its stake is not on record.
    fn due(&self, reward: &Reward, score: Performance) -> Result<Option<RewardDistribution>, ArithmeticError> {
        let Some(earned) = &reward.earned else { return Ok(None) };
        let whole = earned.before.epoch_reward(&self.term.params, score, reward.given.work_factor)?;
        earned.before.divide(whole, score, self.term.epochs_in_interval).map(Some)
    }

    /// The sheet's scores follow from the reports that it names.
    fn scores(&mut self, sheet: &Sheet, scores: &Scores) {
        self.find(Verdict::Wrong, wrong_scores(sheet, scores));
    }

    /// The sheet has all nodes, with the stake that they had.
    async fn stakes(&mut self, sheet: &Sheet, mixnet: &Mixnet, history: &dyn History) -> Result<(), EpochError> {
        let (taken, height, epoch) = (self.term.holder.height, sheet.height, self.audit.epoch);
        let untimely = [untimely(sheet)];
        if sheet.epoch != epoch || !(taken.saturating_sub(OLDEST_SHEET).max(1)..=taken).contains(&height) {
            self.find(Verdict::Wrong, untimely);
            return Ok(());
        }
        match history.stakes(mixnet.address(), height).await {
            Ok(stakes) if stakes.epoch != epoch => self.find(Verdict::Wrong, untimely),
            Ok(stakes) => self.find(Verdict::Wrong, wrong_stakes(sheet, &stakes)),
            Err(EpochError::Chain(error)) if error.chain_failure().is_some() => {
                let verdict = if taken - height > USUAL_SHEET { Verdict::Unproven } else { Verdict::Unchecked };
                self.find(verdict, [format!("the RPC node has pruned the stakes of block {height}")]);
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// The roles are those that sheet and seed give.
    async fn roles(&mut self, sheet: &Sheet, mixnet: &Mixnet, history: &dyn History) -> Result<(), EpochError> {
        let Some((height, sizes)) = &self.term.assigned else { return Ok(()) };
        let [drawn, earlier @ ..] = sheet.draws(mixnet, history, &self.term.holder, sizes, *height).await?;
        let drawn = earlier.into_iter().find(|earlier| earlier.starts_with(&self.term.roles)).unwrap_or(drawn);
        let wrong = self.term.roles.iter().zip(&drawn).filter(|(given, drawn)| given != drawn);
        self.find(
            Verdict::Wrong,
            wrong.map(|(given, _)| format!("the role {} was not assigned to the nodes that were drawn", given.role)),
        );
        Ok(())
    }

    /// A sheet can be true in all that it says, and leave out reports or what nodes offer. Nobody can prove that its writer knew
    /// of them.
    fn omissions(&mut self, sheet: &Sheet, own: &dyn Observer) {
        let (scores, offers) = (own.scores_for(sheet, &self.term.holder), own.offers());
        self.find(Verdict::Doubtful, omitted_reports(sheet, &scores));
        // A single node may have changed since.
        let cases = other_offers(sheet, &scores, &offers, ONE_IN);
        self.find(Verdict::Doubtful, if cases.len() > 1 { cases } else { Vec::new() });
    }

    /// One finding for all these cases, if there are any.
    fn find(&mut self, verdict: Verdict, cases: impl IntoIterator<Item = String>) {
        let mut cases = cases.into_iter().fuse();
        let mut told: Vec<String> = cases.by_ref().take(CASES).collect();
        told.extend(Some(cases.count()).filter(|more| *more > 0).map(|more| format!("and {more} more")));
        if !told.is_empty() {
            let rewarder = self.term.holder.rewarder.to_string();
            self.audit.findings.push(Finding { rewarder, verdict, detail: told.join("; ") });
        }
    }
}

fn untimely(sheet: &Sheet) -> String {
    format!("its reward inputs are from block {}, not from the end of this epoch", sheet.height)
}

fn wrong_scores(sheet: &Sheet, scores: &Scores) -> impl Iterator<Item = String> {
    let wrong = differing(sheet, scores, Decimal::zero());
    wrong.map(|node_id| format!("the score of node {node_id} does not follow from its reports"))
}

fn wrong_stakes<'a>(sheet: &'a Sheet, stakes: &'a Stakes) -> impl Iterator<Item = String> + 'a {
    let said = |node_id| sheet.nodes.get(node_id).map(|row| &row.saturation);
    let invented = sheet.nodes.keys().filter(|node_id| !stakes.saturation.contains_key(node_id));
    let other = stakes.saturation.keys().filter(move |node_id| said(*node_id) != stakes.saturation.get(node_id));
    other.chain(invented).map(|node_id| format!("the stake of node {node_id} is not that of block {}", sheet.height))
}

/// `scores` follow from the reports that the sheet's writer should have had.
fn omitted_reports(sheet: &Sheet, scores: &Scores) -> impl Iterator<Item = String> {
    let left_out = scores.reports().iter().filter(|report| !sheet.reports.contains(report)).count();
    let changed = differing(sheet, scores, SCORE_TOLERANCE).filter(move |_| left_out > 0);
    changed
        .map(move |node_id| format!("the score of node {node_id} changes when {left_out} omitted reports are included"))
}

/// The nodes whose offers differ, if they have more than `one_in` so many parts of the weight in the draw of some role. By
/// weight, because bonds without stake or score cost next to nothing.
fn other_offers(sheet: &Sheet, scores: &Scores, offers: &Offers, one_in: u64) -> Vec<String> {
    let roles: [fn(SupportedRoles) -> bool; 3] =
        [|offer| offer.mixnode, |offer| offer.entry, |offer| offer.exit_nr && offer.exit_ipr];
    let mut cases = BTreeSet::new();
    for can in roles {
        let (mut all, mut disputed, mut nodes) = (Decimal::zero(), Decimal::zero(), Vec::new());
        for (&node_id, offer) in offers {
            let Some(row) = sheet.nodes.get(&node_id) else { continue };
            let (said, seen) = (row.offers.is_some_and(can), can(*offer) && !scores.is_down(node_id));
            // Nodes without weight are drawn as well, if there are no others.
            let weight = row.candidate(node_id, *offer).weight().clamp(Decimal::raw(1), Decimal::one());
            all += if said || seen { weight } else { Decimal::zero() };
            if said != seen {
                disputed += weight;
                nodes.push(node_id);
            }
        }
        if disputed * Decimal::from_ratio(one_in, 1_u64) > all {
            cases.extend(nodes);
        }
    }
    cases
        .into_iter()
        .map(|node_id| format!("node {node_id} offers different roles than the reward inputs list"))
        .collect()
}

/// The nodes of which a sheet has other scores.
fn differing(sheet: &Sheet, scores: &Scores, tolerance: Decimal) -> impl Iterator<Item = NodeId> {
    let differs = move |one: Performance, other: Performance| one.value().abs_diff(other.value()) > tolerance;
    sheet.nodes.iter().filter_map(move |(&node_id, row)| {
        (differs(row.paying, scores.paying(node_id)) || differs(row.choosing, scores.choosing(node_id)))
            .then_some(node_id)
    })
}
