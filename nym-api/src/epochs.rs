//! The rewarder: it turns the epochs whose turn is its own, and audits them all (`docs/protocol/epochs.md`).
//!
//! The rules are those of [`nym_epochs`]. Here they get this member's scores and directory, its peers, a pace and metrics.

mod descriptions;
mod doctor;
mod history;
mod watch;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
pub use doctor::check;
use futures::StreamExt as _;
pub(crate) use history::ConfirmedHistory;
use nym_epochs::scores::Scores;
use nym_epochs::{Driver, Evidence, Mixnet, Observer, Offers, Sheet, Step, fetch_sheet, monitors_of};
use nym_io::supervisor;
use nyxd_client::Changes;
use nyxd_client::dkg::Dkg;
use nyxd_client::mixnet::contract::types::{EpochId, Holder};

use crate::metrics::EpochMetrics;
use crate::service::Roles;

/// After failures in a row a member rests for at most so many looks: a transaction that fails in its block costs a fee.
const LONGEST_REST: u32 = 10;
/// How long a member that has just started waits for its directory before it acts without one.
const DIRECTORY_PATIENCE: Duration = Duration::from_secs(300);
/// For all reports of one sheet.
const REPORTS_PATIENCE: Duration = Duration::from_secs(30);

/// One member of the rewarders.
#[derive(Debug)]
pub(crate) struct Rewarder {
    pub(crate) mixnet: Mixnet,
    pub(crate) history: ConfirmedHistory,
    pub(crate) dkg: Dkg,
    pub(crate) roles: Roles,
    pub(crate) metrics: EpochMetrics,
    /// The shortest time between two looks at the chain.
    pub(crate) look: Duration,
}

impl Rewarder {
    pub(crate) async fn drive(self: Arc<Self>, mut changes: Changes) {
        // Before the contract is deployed there is no epoch that this member could fail to advance.
        while self.mixnet.current_interval().await.is_err() {
            supervisor::sleep(self.look).await;
        }
        let directory = async {
            while self.roles.directory.snapshot().is_err() {
                supervisor::sleep(self.look).await;
            }
        };
        if tokio::time::timeout(DIRECTORY_PATIENCE, directory).await.is_err() {
            tracing::warn!(
                "the node directory is incomplete; this rewarder approves nothing, and advances epochs only if no other does"
            );
        }
        let history = Arc::new(self.history.clone());
        let mut driver = Driver::new(self.mixnet.clone(), history, self.clone(), self.roles.epochs.clone())
            .with_evidence(self.clone());
        let (mut failures, mut voter) = (0_u32, descriptions::Voter::default());
        loop {
            self.roles.context.fence.active().await;
            // First, so that the descriptions are approved before the roles are.
            voter.step(&self).await;
            let is_idle = voter.early_until.is_some() && driver.has_returned_in(voter.epoch);
            let step = if is_idle { Ok(Step::Waiting) } else { driver.step().await };
            failures = if step.is_ok() { 0 } else { failures.saturating_add(1) };
            match step {
                Ok(Step::Sent(sent)) => self.metrics.gas.inc_by(sent.gas_used),
                Ok(Step::Again) => {}
                Ok(Step::Waiting) => {
                    match voter.early_until {
                        Some(time) => changes.wake_at(time),
                        None => changes.wake_at_next_block(),
                    }
                    changes.wait(self.look).await;
                }
                Err(error) => {
                    self.metrics.failures.inc();
                    if failures.is_power_of_two() {
                        tracing::warn!(%error, failures, "cannot advance the epoch; retrying");
                    }
                    supervisor::sleep(self.look * failures.min(LONGEST_REST)).await;
                }
            }
        }
    }
}

impl Observer for Rewarder {
    fn scores(&self, epoch: EpochId) -> Scores {
        self.roles.scores.for_epoch(epoch)
    }

    fn scores_for(&self, sheet: &Sheet, holder: &Holder) -> Scores {
        self.roles.scores.known_at(sheet.epoch, &sheet.reports, i64::try_from(holder.since).unwrap_or(i64::MAX))
    }

    fn offers(&self) -> Offers {
        self.roles.directory.snapshot().map(|snapshot| snapshot.offers()).unwrap_or_default()
    }
}

#[async_trait]
impl Evidence for Rewarder {
    /// A copy is kept and served, so that its writer cannot take it back.
    async fn sheet(&self, epoch: EpochId, holder: &Holder) -> Option<Sheet> {
        let Roles { epochs: archive, directory, .. } = &self.roles;
        if let Some(sheet) = archive.sheet(epoch, &holder.sheet).await {
            return Some(sheet);
        }
        let sheet = fetch_sheet(&directory.peers(), epoch, &holder.sheet).await?;
        if let Err(error) = archive.keep_sheet(epoch, &sheet).await {
            tracing::warn!(%error, "cannot store another rewarder's reward inputs");
        }
        Some(sheet)
    }

    async fn recompute(&self, epoch: EpochId, sheet: &Sheet) -> Result<Scores, String> {
        let (board, mut failure) = (&self.roles.scores, String::new());
        let mut candidates = monitors_of(sheet, board.monitors(), &self.dkg, &self.mixnet);
        while let Some(monitors) = candidates.next().await {
            // A sheet that names many reports and serves them slowly must not keep later epochs from being audited.
            let scores = tokio::time::timeout(REPORTS_PATIENCE, board.recompute(epoch, &sheet.reports, &monitors));
            match scores.await.map_err(|_| "timed out fetching the reports listed in its reward inputs")? {
                Ok(scores) => return Ok(scores),
                Err(error) => failure = error.to_string(),
            }
        }
        Err(failure)
    }
}
