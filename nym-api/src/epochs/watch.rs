//! Whether epochs are on time, and whether they were turned as they should.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use nym_epochs::{EpochError, Finding, Transition, Verdict, audit};
use nym_io::backoff::doubled;
use nym_io::supervisor;
use nyxd_client::Changes;
use nyxd_client::mixnet::contract::types::EpochId;

use super::Rewarder;

/// Epochs that a member looks back: it audits those that it has missed, and its metrics show what it found in them.
const WATCHED: u32 = 24;
/// The rest between two attempts at an audit doubles so many times.
const DOUBLINGS: u32 = 8;

/// How far the audit of an epoch has come.
#[derive(Default)]
struct Progress {
    findings: Option<Vec<Finding>>,
    attempts: u32,
    rests_until: Option<Instant>,
}

impl Progress {
    /// A sheet that was missing may turn up: its writer may have been down.
    fn is_due(&self) -> bool {
        let is_open = |findings: &Vec<Finding>| findings.iter().any(|finding| finding.verdict == Verdict::Unproven);
        self.findings.as_ref().is_none_or(is_open) && self.rests_until.is_none_or(|end| end <= Instant::now())
    }
}

impl Rewarder {
    /// One audit at each look, the latest epoch first.
    pub(crate) async fn watch(self: std::sync::Arc<Self>, mut changes: Changes) {
        let mut watched = BTreeMap::<EpochId, Progress>::new();
        loop {
            supervisor::sleep(self.look).await;
            if !changes.take() && !watched.values().any(Progress::is_due) {
                continue;
            }
            // The driver tells of a chain that is silent.
            let Ok(facts) = self.mixnet.epoch_transition().await else {
                changes.retry();
                continue;
            };
            changes.wake_at(facts.epoch_end);
            self.metrics.current.set(facts.epoch.into());
            self.metrics.overdue.set(i64::try_from(facts.now.saturating_sub(facts.epoch_end)).unwrap_or(i64::MAX));

            if watched.keys().next_back().copied() != facts.epoch.checked_sub(1)
                && let Ok(Some(approvals)) = self.mixnet.epoch_approvals().await
            {
                self.metrics.unpaid.set(approvals.unpaid_epochs.into());
            }

            let epochs = facts.epoch.saturating_sub(WATCHED)..facts.epoch;
            let known = watched.keys().next_back().copied();
            watched.retain(|epoch, _| epochs.contains(epoch));
            for epoch in epochs {
                if let std::collections::btree_map::Entry::Vacant(entry) = watched.entry(epoch) {
                    let findings = self.roles.epochs.audit(epoch).await.map(|audit| audit.findings);
                    entry.insert(Progress { findings, ..Progress::default() });
                }
            }
            let mut is_changed = known != facts.epoch.checked_sub(1);
            if let Some((&epoch, progress)) = watched.iter_mut().rev().find(|(_, progress)| progress.is_due()) {
                // A node's index lags behind its state, so the first failure means nothing.
                if let (Err(error), 1) = (self.audit(epoch, progress).await, progress.attempts) {
                    tracing::warn!(epoch, %error, "an epoch cannot be audited yet");
                }
                progress.attempts += 1;
                progress.rests_until =
                    Some(Instant::now() + doubled(self.look, progress.attempts.min(DOUBLINGS), Duration::MAX));
                is_changed = true;
            }
            if is_changed {
                self.show(&watched);
            }
        }
    }

    async fn audit(&self, epoch: EpochId, progress: &mut Progress) -> Result<(), EpochError> {
        let transition = Transition::read(&self.history, self.mixnet.address(), epoch).await?;
        let audit = audit(&transition, &self.mixnet, &self.history, self, Some(self)).await?;
        let told = progress.findings.replace(audit.findings.clone()).unwrap_or_default();
        for Finding { rewarder, verdict, detail } in audit.findings.iter().filter(|finding| !told.contains(finding)) {
            match verdict {
                Verdict::Wrong => tracing::error!(epoch, rewarder, detail, "a rewarder advanced an epoch incorrectly"),
                Verdict::Doubtful => {
                    tracing::warn!(epoch, rewarder, detail, "a rewarder's view of the nodes differs from ours")
                }
                Verdict::Unproven | Verdict::Unchecked => {
                    tracing::info!(epoch, rewarder, detail, "an audit is incomplete")
                }
            }
        }
        Ok(self.roles.epochs.keep_audit(&audit).await?)
    }

    fn show(&self, watched: &BTreeMap<EpochId, Progress>) {
        self.metrics.unaudited.set(watched.values().map(|progress| i64::from(progress.findings.is_none())).sum());
        self.metrics.findings.reset();
        for finding in watched.values().flat_map(|progress| progress.findings.iter().flatten()) {
            self.metrics.findings.with_label_values(&[finding.rewarder.as_str(), finding.verdict.name()]).inc();
        }
    }
}
