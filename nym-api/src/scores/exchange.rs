//! Copying reports from the other members. Each offers all that it has, so a monitor that tells two members different things
//! is found out, and one that has lost its disk gets its own reports back.

use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::{ClientError, NymApiClient};
use nym_epochs::scores::{Misconduct, MonitorId, Monitors, Report, ReportEntry, ReportHash, ScoresApi as _, WINDOW};
use tokio::time::timeout;

use super::{Scoreboard, digest};

/// For all that is asked of one member at a time; the rest comes next time.
const PATIENCE: Duration = Duration::from_secs(15);

impl Scoreboard {
    /// Asks every other member once. False if it is not known yet whom, or about which epoch.
    pub(crate) async fn exchange(&self) -> bool {
        let peers = self.peers();
        for (peer, api) in &peers {
            let Some(epoch) = self.epoch() else { return false };
            if let Ok(Err(error)) = timeout(PATIENCE, self.copy_from(*peer, api, epoch)).await {
                tracing::debug!(%error, "cannot fetch a quorum member's reports");
            }
        }
        !peers.is_empty()
    }

    /// One report that is said to count in an epoch, from whoever has it.
    pub(super) async fn fetch(&self, hash: ReportHash, epoch: u32, monitors: &Monitors) -> Option<Arc<Report>> {
        for (_, api) in self.peers() {
            if let Ok(report) = api.report(hash, monitors).await
                && report.epoch <= epoch
            {
                self.take(report.clone(), epoch).await;
                return Some(report);
            }
        }
        None
    }

    async fn copy_from(&self, peer: Option<MonitorId>, api: &NymApiClient, epoch: u32) -> Result<(), ClientError> {
        let (monitors, own) = (self.monitors(), self.index(epoch));
        // Older ones count only while there are no newer ones.
        let oldest = own.last().map_or(0, |newest| newest.epoch.saturating_sub(WINDOW));
        let (path, query) = (format!("v1/scores/epochs/{epoch}"), [("unless", digest(&own))]);
        for entry in api.get_json::<Vec<ReportEntry>>(&path, &query).await? {
            tokio::task::consume_budget().await;
            if entry.epoch < oldest || !monitors.contains(entry.monitor) || !self.archive.wants(&entry) {
                continue;
            }
            match api.report(entry.hash, &monitors).await {
                Ok(report) if report.entry() == entry && entry.epoch <= epoch => self.take(report, epoch).await,
                Ok(_) | Err(ClientError::Decode { .. }) => {
                    if let Some(peer) = peer {
                        self.name(peer, Misconduct::Invention { epoch: entry.epoch }, epoch);
                    }
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        self.complete.lock().extend(peer.map(|peer| (peer, epoch)));
        Ok(())
    }

    /// A late report counts all the same, or members would disagree by when they saw it. It changes only its monitor's own vote.
    async fn take(&self, report: Arc<Report>, epoch: u32) {
        // Only if the monitor has answered without it: this service may have been away itself.
        let asked_in = self.complete.lock().get(&report.monitor).copied();
        if asked_in.is_some_and(|asked_in| (2..WINDOW).contains(&asked_in.saturating_sub(report.epoch))) {
            self.name(report.monitor, Misconduct::Late { epoch: report.epoch }, epoch);
        }
        if let Err(error) = self.keep(report).await {
            tracing::error!(%error, "cannot store a report");
        }
    }

    fn name(&self, monitor: MonitorId, misconduct: Misconduct, epoch: u32) {
        if self.witnessed.lock().insert((monitor, misconduct.kind()), (misconduct, epoch)).is_none() {
            tracing::warn!(%monitor, "a monitor {misconduct}");
        }
    }

    /// Anybody can announce another's identity, in order to misbehave under it. So one that two members have names neither.
    fn peers(&self) -> Vec<(Option<MonitorId>, NymApiClient)> {
        let Some(generation) = self.context.generations.in_service() else { return Vec::new() };
        let others = generation.public.signers.iter().filter(|signer| !self.context.is_this(signer));
        let is_unique =
            |key: &_| generation.public.signers.iter().filter(|signer| signer.identity == Some(*key)).count() == 1;
        others
            .map(|signer| (signer.identity.filter(is_unique).map(MonitorId), self.context.peer(&signer.api)))
            .collect()
    }
}
