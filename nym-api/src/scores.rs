//! The scoreboard: the reports of all monitors, and the scores that follow from them (`docs/protocol/scores.md`).
//!
//! Every nym-api has one, also if it does not measure. The arithmetic is [`nym_epochs::scores`].

mod archive;
mod exchange;
mod kept;
mod stress;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use archive::Archive;
use ed25519_dalek::VerifyingKey;
use kept::Kept;
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_epochs::scores::{
    DayUptime, Finding, Hundredths, Maintenance, MaintenanceError, Misconduct, MonitorId, Monitors, Report,
    ReportEntry, ReportHash, Scores, WINDOW,
};
use nym_files::FileError;
use nym_io::disk::blocking;
use nyxd_client::machine_time;
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
pub(crate) use stress::StressTests;

use crate::config::Config;
use crate::context::Context;
use crate::directory::Directory;
use crate::error::{ApiError, ApiResult};
use crate::metrics::{self, Metrics};
use crate::shutdown::Shutdown;

/// Days of which the last scores are kept.
const DAYS: usize = 30;
/// Seconds in which a report reaches every member that works.
const SPREAD: i64 = 300;

/// Score and delivery, by date and node.
pub(crate) type Days = BTreeMap<String, BTreeMap<u32, [Hundredths; 2]>>;
/// By monitor and kind.
type Witnessed = BTreeMap<(MonitorId, &'static str), (Misconduct, u32)>;

/// Reports and scores.
#[derive(Debug)]
pub(crate) struct Scoreboard {
    context: Arc<Context>,
    directory: Arc<Directory>,
    /// This service, if it measures without being a signer. Its reports then count in its own lists, and nowhere else.
    outsider: Option<MonitorId>,
    metrics: metrics::Scores,
    archive: Arc<Archive>,
    days: Kept<Days>,
    /// By node.
    maintenance: Kept<BTreeMap<u32, Vec<Maintenance>>>,
    /// For each member, the last epoch in which all that it offered was fetched.
    complete: Mutex<BTreeMap<MonitorId, u32>>,
    /// What no report shows and this service has seen itself, the latest of each kind, with the epoch in which it did.
    witnessed: Mutex<Witnessed>,
}

/// No member hands out a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no member of the quorum has a valid report {0}")]
pub(crate) struct MissingReport(pub(crate) ReportHash);

impl Scoreboard {
    /// Restores what is on disk, and tells the directory. Damaged files are named in the log and left out.
    pub(crate) fn open(context: Arc<Context>, directory: Arc<Directory>, metrics: &Metrics, config: &Config) -> Self {
        let (folder, is_outsider) =
            (config.scores_folder(), config.network_monitor.enabled && !config.ecash_signer.enabled);
        let board = Self {
            outsider: is_outsider.then(|| MonitorId(context.identity.verifying_key().to_bytes())),
            context,
            directory,
            metrics: metrics.scores.clone(),
            archive: Arc::new(Archive::open(folder.join("reports"))),
            days: Kept::open(folder.join("days.json")),
            maintenance: Kept::open(folder.join("maintenance.json")),
            complete: Mutex::default(),
            witnessed: Mutex::default(),
        };
        let newest = board.archive.index(u32::MAX, &board.listed_monitors()).last().map_or(0, |entry| entry.epoch);
        board.directory.set_scores(Arc::new(Scores::compute(newest, &board.listed_reports(newest))));
        board
    }

    /// Asks the other members every `exchange_rate`, or after `retry_pause` if that was incomplete, until the end.
    pub(crate) async fn keep_exchanging(
        self: Arc<Self>,
        exchange_rate: Duration,
        retry_pause: Duration,
        shutdown: Shutdown,
    ) {
        while shutdown.sleep(if self.exchange().await { exchange_rate } else { retry_pause }).await {}
    }

    /// Keeps the scores up to date until the end.
    pub(crate) async fn keep_current(self: Arc<Self>, interval: Duration, shutdown: Shutdown) {
        let mut known = Vec::new();
        while shutdown.sleep(interval).await {
            self.refresh(&mut known).await;
        }
    }

    /// The scores of an epoch, from the reports that are here now.
    pub(crate) fn for_epoch(&self, epoch: u32) -> Scores {
        Scores::compute(epoch, &self.reports(epoch))
    }

    /// The scores of an epoch from the reports that somebody else has used.
    ///
    /// # Errors
    /// [`MissingReport`].
    pub(crate) async fn recompute(
        &self,
        epoch: u32,
        hashes: &[ReportHash],
        monitors: &Monitors,
    ) -> Result<Scores, MissingReport> {
        let mut reports = Vec::new();
        for hash in hashes {
            let archive = self.archive.clone();
            let wanted = *hash;
            let report =
                match blocking(move || archive.report(wanted)).await.filter(|report| monitors.check(report).is_ok()) {
                    Some(report) => report,
                    None => self.fetch(*hash, epoch, monitors).await.ok_or(MissingReport(*hash))?,
                };
            report.join(&mut reports).map_err(|_| MissingReport(*hash))?;
            tokio::task::yield_now().await;
        }
        Ok(Scores::compute(epoch, &reports))
    }

    /// The scores that somebody who has `used` some reports at a time, in Unix seconds, should have had. A report that came later
    /// says nothing against it: its monitor may have waited for that moment.
    pub(crate) fn known_at(&self, epoch: u32, used: &[ReportHash], time: i64) -> Scores {
        let mut reports = self.reports(epoch);
        reports.retain(|report| used.contains(&report.hash()) || self.archive.had_at(report.hash(), time - SPREAD));
        Scores::compute(epoch, &reports)
    }

    /// The reports that count in an epoch, the oldest first.
    pub(crate) fn index(&self, epoch: u32) -> Vec<ReportEntry> {
        self.archive.index(epoch, &self.monitors())
    }

    /// The same with their content.
    pub(crate) fn reports(&self, epoch: u32) -> Vec<Arc<Report>> {
        self.reports_of(epoch, &self.monitors())
    }

    /// The reports that this service's lists follow.
    pub(crate) fn listed_reports(&self, epoch: u32) -> Vec<Arc<Report>> {
        self.reports_of(epoch, &self.listed_monitors())
    }

    /// Their monitors.
    pub(crate) fn listed_monitors(&self) -> Monitors {
        self.outsider.into_iter().fold(self.monitors(), Monitors::with)
    }

    fn reports_of(&self, epoch: u32, monitors: &Monitors) -> Vec<Arc<Report>> {
        let reports =
            self.archive.index(epoch, monitors).into_iter().filter_map(|entry| self.archive.report(entry.hash));
        reports.filter(|report| monitors.check(report).is_ok()).collect()
    }

    /// The file of a report.
    pub(crate) async fn file(&self, hash: ReportHash) -> Option<Vec<u8>> {
        let file = self.archive.file(hash)?;
        blocking(move || std::fs::read(file).ok()).await
    }

    /// A monitor's last report.
    pub(crate) fn last_of(&self, monitor: MonitorId) -> Option<ReportEntry> {
        self.archive.last_of(monitor)
    }

    /// Takes a report. Nobody sees it before it is on disk: a monitor that forgot its own would contradict itself.
    ///
    /// # Errors
    /// Of the disk.
    pub(crate) async fn keep(&self, report: Arc<Report>) -> Result<(), FileError> {
        let archive = self.archive.clone();
        blocking(move || archive.insert(report)).await
    }

    /// The signers in service, by the identities that they have now: whoever changes its identity gets no second vote.
    pub(crate) fn monitors(&self) -> Monitors {
        let mixnet = self.directory.mixnet().map_or("", |mixnet| mixnet.address().as_ref());
        Monitors::of(self.context.generations.in_service().iter().map(|generation| &generation.public), mixnet)
    }

    /// All that is held against monitors.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let mut findings = self.directory.scores().findings().to_vec();
        findings.extend(
            self.witnessed.lock().iter().map(|(&(monitor, _), &(misconduct, _))| Finding { monitor, misconduct }),
        );
        findings
    }

    /// A node's last score and delivery of each day, the oldest first.
    pub(crate) fn days(&self, node_id: u32) -> Vec<(String, [Hundredths; 2])> {
        self.days.get().iter().filter_map(|(date, nodes)| Some((date.clone(), *nodes.get(&node_id)?))).collect()
    }

    /// The same for all nodes.
    pub(crate) fn all_days(&self) -> Arc<Days> {
        self.days.get()
    }

    /// Only the delivery, as upstream's routes have it.
    pub(crate) fn uptimes(&self, node_id: u32) -> Vec<DayUptime> {
        self.days(node_id).into_iter().map(|(date, [_, delivery])| DayUptime { date, uptime: delivery.get() }).collect()
    }

    /// Grants a node's maintenance.
    ///
    /// # Errors
    /// For nodes that are not bonded, what others have signed, and what [`Maintenance::grant`] refuses.
    pub(crate) async fn announce(&self, signed: &SignedMessage<Maintenance>) -> ApiResult<()> {
        let identity = bs58::encode(signed.body.maintenance_of).into_string();
        let snapshot = self.directory.snapshot()?;
        let Some(bond) = snapshot.registry().bond_of(&identity) else {
            return Err(ApiError::refused(ErrorCode::UnknownNode, "no node is bonded with this identity"));
        };
        if !VerifyingKey::from_bytes(&signed.body.maintenance_of).is_ok_and(|key| signed.is_signed_by(&key)) {
            return Err(ApiError::refused(ErrorCode::NodeSignature, "the request is not signed by the node"));
        }
        let granted = self.maintenance.change(|granted| {
            granted.retain(|node_id, _| snapshot.registry().node(*node_id).is_some());
            // Nodes go by their machines' clocks, whatever the chain's says.
            signed.body.grant(granted.entry(bond.node_id).or_default(), machine_time())
        });
        granted.await.map_err(|error| {
            let code = match error {
                MaintenanceError::Length => ErrorCode::Malformed,
                MaintenanceError::Time => ErrorCode::DateOutOfRange,
                MaintenanceError::TooOften => ErrorCode::TooSoon,
            };
            ApiError::refused(code, error.to_string())
        })
    }

    /// Whether a node may be away now.
    pub(crate) fn is_in_maintenance(&self, node_id: u32) -> bool {
        self.maintenance.get().get(&node_id).into_iter().flatten().any(|granted| granted.covers(machine_time()))
    }

    /// The epoch that the directory is in.
    fn epoch(&self) -> Option<u32> {
        Some(self.directory.snapshot().ok()?.registry().interval.current_epoch_absolute_id())
    }

    /// Computes the scores anew if the epoch has changed, or the reports are no longer the `known` ones.
    async fn refresh(&self, known: &mut Vec<ReportEntry>) {
        let Some(epoch) = self.epoch() else { return };
        let (index, before) = (self.archive.index(epoch, &self.listed_monitors()), self.directory.scores());
        if before.epoch() != epoch || index != *known {
            *known = index;
            let scores = Arc::new(Scores::compute(epoch, &self.listed_reports(epoch)));
            for Finding { monitor, misconduct } in
                scores.findings().iter().filter(|found| !before.findings().contains(found))
            {
                tracing::warn!(%monitor, "a monitor {misconduct}");
            }
            self.note_day(&scores).await;
            self.directory.set_scores(scores);
            self.witnessed.lock().retain(|_, (_, seen)| epoch.saturating_sub(*seen) < WINDOW);
            let archive = self.archive.clone();
            blocking(move || archive.prune(epoch)).await;
        }
        let (scores, findings) = (self.directory.scores(), self.findings());
        let count = |number: usize| i64::try_from(number).unwrap_or(i64::MAX);
        self.metrics.nodes.set(count(scores.nodes().len()));
        self.metrics.voters.set(count(scores.voters()));
        for kind in Misconduct::KINDS {
            let named = findings.iter().filter(|found| found.misconduct.kind() == kind).count();
            self.metrics.findings.with_label_values(&[kind]).set(count(named));
        }
    }

    async fn note_day(&self, scores: &Scores) {
        if !scores.nodes().is_empty()
            && let Ok(today) = self.context.today().await
        {
            let nodes = scores.nodes().iter().map(|(node_id, node)| (*node_id, [node.score, node.delivery])).collect();
            let note = |days: &mut Days| {
                days.insert(today.to_string(), nodes);
                while days.len() > DAYS {
                    days.pop_first();
                }
            };
            self.days.change(note).await;
        }
    }
}

/// What two members compare instead of their indices.
pub(crate) fn digest(index: &[ReportEntry]) -> String {
    hex::encode(index.iter().fold(Sha256::new(), |digest, entry| digest.chain_update(entry.hash.0)).finalize())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn released_history_maintenance_and_stress_tests_open() {
        let days = Kept::<Days>::open(crate::released("signer/data/scores/days.json")).get();
        assert_eq!(days["2026-12-27"][&6].map(Hundredths::get), [100, 100]);
        let maintenance = Kept::<BTreeMap<u32, Vec<Maintenance>>>::open(crate::released("scores/maintenance.json"));
        assert!(maintenance.get().values().flatten().map(|announced| announced.minutes).eq([7]));
        assert_eq!(StressTests::open(&crate::released("scores")).of(1).map(Hundredths::get), Some(75));
    }
}
