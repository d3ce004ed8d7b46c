//! Scores of nodes: a pure function of the monitors' signed reports (`docs/scores.md`, `docs/protocol/scores.md`).
//!
//! The directory, the rewards, `score --explain` and the tests all call [`Scores::compute`]. Nothing here has a clock or a
//! socket, but for the typed client's questions. All arithmetic is in whole numbers and rounds down.

mod client;
mod control;
mod explanation;
mod history;
mod maintenance;
mod measurement;
mod report;
mod stress;
#[cfg(test)]
mod tests;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

pub use client::ScoresApi;
pub use control::{Finding, Misconduct, is_void};
pub use explanation::{Explanation, Observation, View};
pub use history::{DayPerformance, DayUptime, HistoricalPerformance, History};
pub use maintenance::{Maintenance, MaintenanceError};
pub use measurement::{Configuration, Count, Fault, GOOD_SCORE, Hundredths, Measurement};
use nym_contracts_common::Percent;
pub use report::{MonitorId, Monitors, Report, ReportBody, ReportEntry, ReportError, ReportHash};
use serde::{Deserialize, Serialize};
pub use stress::{KnownMonitor, StressBatch, StressResult};
pub use traffic::{Confidence, Loop, Traffic};

/// Epochs whose reports make a score.
pub const WINDOW: u32 = 24;

/// Epochs for which a monitor's last word says whether a node is down.
const DOWN_FOR: u32 = 6;
/// Nodes of the shortest route: a gateway and three layers.
const ROUTE: usize = 4;

/// The epochs whose reports count in `epoch`, given the newest one up to it that has any. When all monitors were away for a
/// whole window, what they knew last goes on counting.
pub fn window(epoch: u32, newest: Option<u32>) -> RangeInclusive<u32> {
    let last = newest.filter(|newest| epoch.saturating_sub(*newest) >= WINDOW).unwrap_or(epoch);
    last.saturating_sub(WINDOW - 1)..=last
}

/// The scores of all nodes in an epoch.
#[derive(Clone, Debug)]
pub struct Scores {
    epoch: u32,
    hashes: Vec<ReportHash>,
    /// The reports that count, the oldest first.
    counted: BTreeMap<MonitorId, Vec<Arc<Report>>>,
    nodes: BTreeMap<u32, NodeScore>,
    /// The median of all scores.
    typical: Option<Hundredths>,
    /// Monitors have reported for a whole window, and have seen no node work.
    is_all_void: bool,
    down: BTreeSet<u32>,
    findings: Vec<Finding>,
}

/// A score and its factors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeScore {
    /// Delivery times the configuration's score.
    pub score: Hundredths,
    /// The median over the monitors of each one's mean.
    pub delivery: Hundredths,
    /// The middle one of what the monitors saw last; null if the node described itself to too few.
    pub configuration: Option<Configuration>,
}

/// `/v1/scores/nodes`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ScoreList {
    /// Counted since the network began.
    pub epoch: u32,
    /// What the scores follow from.
    pub reports: Vec<ReportHash>,
    /// By node id. Nodes that are not measured are missing.
    pub nodes: BTreeMap<u32, NodeScore>,
}

/// What one monitor makes of one node.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    sum: u64,
    epochs: u64,
    configuration: Option<Configuration>,
}

impl Scores {
    /// The scores that follow from reports, in whatever order they come. Those outside of the [`window`] are ignored. The
    /// caller answers for their signers being monitors ([`Monitors::check`]).
    pub fn compute(epoch: u32, reports: &[Arc<Report>]) -> Self {
        let window = window(epoch, reports.iter().map(|report| report.epoch).filter(|of| *of <= epoch).max());
        let mut reports: Vec<_> = reports.iter().filter(|report| window.contains(&report.epoch)).cloned().collect();
        reports.sort_by_key(|report| report.entry());
        reports.dedup_by_key(|report| report.hash());
        let mut hashes: Vec<_> = reports.iter().map(|report| report.hash()).collect();
        hashes.sort();

        // A first report that is void says little; one whose predecessors have left the window ends a day of them.
        let is_all_void =
            reports.iter().all(|report| report.void) && reports.first().is_some_and(|first| first.previous.is_some());
        let mut findings = control::contradictions(&reports);
        let excluded: BTreeSet<_> = findings.iter().map(|finding| finding.monitor).collect();
        let mut counted = BTreeMap::<_, Vec<_>>::new();
        for report in reports.into_iter().filter(|report| !report.void && !excluded.contains(&report.monitor)) {
            counted.entry(report.monitor).or_default().push(report);
        }
        // First the mean over time, then the median over monitors: so each monitor has one vote, also one that reports for
        // epochs in which the others have not (yet).
        let votes: Vec<_> = counted.values().map(tallies).collect();
        let measured: BTreeSet<u32> = votes.iter().flat_map(BTreeMap::keys).copied().collect();
        let score = |node_id| {
            let of_node: Vec<_> = votes.iter().filter_map(|vote| vote.get(&node_id)).collect();
            Some((node_id, NodeScore::new(&of_node, votes.len())?))
        };
        let nodes: BTreeMap<_, _> = measured.into_iter().filter_map(score).collect();
        findings.extend(control::deviations(counted.keys().zip(&votes), &nodes));
        let typical = Hundredths::median(nodes.values().map(|node| node.score));
        let latest = counted.values().filter_map(|reports| reports.last());
        let recent = latest.filter(|report| epoch.saturating_sub(report.epoch) < DOWN_FOR);
        let is_down = |node_id: &u32| {
            let misses = |report: &&Arc<Report>| report.measurement(*node_id).is_some_and(Measurement::is_unreachable);
            2 * recent.clone().filter(misses).count() > counted.len()
        };
        let down: BTreeSet<_> = nodes.keys().copied().filter(is_down).collect();
        let down = if nodes.len() - down.len() < ROUTE { BTreeSet::new() } else { down };
        Self { epoch, hashes, counted, nodes, typical, is_all_void, down, findings }
    }

    /// The epoch that they are of.
    pub fn epoch(&self) -> u32 {
        self.epoch
    }

    /// The reports that they follow from, sorted.
    pub fn reports(&self) -> &[ReportHash] {
        &self.hashes
    }

    /// How many monitors have a vote.
    pub fn voters(&self) -> usize {
        self.counted.len()
    }

    /// The nodes that are measured.
    pub fn nodes(&self) -> &BTreeMap<u32, NodeScore> {
        &self.nodes
    }

    /// What a node is listed with. One that is not measured gets the median of the others. Before the first report all get 1:
    /// clients hide nodes below 0.50, and a new network would look empty.
    pub fn listing(&self, node_id: u32) -> Hundredths {
        let unmeasured = if self.is_all_void { Hundredths::ZERO } else { Hundredths::ONE };
        self.nodes.get(&node_id).map(|node| node.score).or(self.typical).unwrap_or(unmeasured)
    }

    /// Whether most monitors could not reach a node in their latest round. It then gets no role, whatever its mean still is.
    /// If too few nodes for a route would remain, none is down: the monitors may be at fault.
    pub fn is_down(&self, node_id: u32) -> bool {
        self.down.contains(&node_id)
    }

    /// What a node is paid by: what it is listed with.
    pub fn paying(&self, node_id: u32) -> Percent {
        self.listing(node_id).percent()
    }

    /// What a node is chosen by. One that is not measured comes last, unless nobody is measured.
    pub fn choosing(&self, node_id: u32) -> Percent {
        if self.nodes.is_empty() || self.nodes.contains_key(&node_id) { self.paying(node_id) } else { Percent::zero() }
    }

    /// What the reports themselves show against monitors.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// As they are served.
    pub fn list(&self) -> ScoreList {
        ScoreList { epoch: self.epoch, reports: self.hashes.clone(), nodes: self.nodes.clone() }
    }
}

impl Default for Scores {
    /// Nobody is measured.
    fn default() -> Self {
        Self::compute(0, &[])
    }
}

impl PartialEq for Scores {
    /// Everything else follows from the reports.
    fn eq(&self, other: &Self) -> bool {
        self.hashes == other.hashes
    }
}

impl NodeScore {
    /// `None` unless at least half of the `voters` have measured the node.
    fn new(tallies: &[&Tally], voters: usize) -> Option<Self> {
        let delivery = Hundredths::median(tallies.iter().map(|tally| tally.mean()))?;
        let mut configurations: Vec<_> = tallies.iter().map(|tally| tally.configuration).collect();
        configurations.sort();
        let configuration = configurations[configurations.len() / 2];
        let score = delivery.times(configuration.map_or(Hundredths::ZERO, |configuration| configuration.score));
        (2 * tallies.len() >= voters).then_some(Self { score, delivery, configuration })
    }
}

impl Tally {
    fn add(&mut self, measurement: &Measurement) {
        if let Some(value) = measurement.value() {
            self.sum += u64::from(value.get());
            self.epochs += 1;
        }
        self.configuration = measurement.configuration.or(self.configuration);
    }

    fn mean(&self) -> Hundredths {
        Hundredths::ratio(self.sum, 100 * self.epochs)
    }
}

/// The nodes that have a value in any of one monitor's reports, which come oldest first.
fn tallies<'r>(reports: impl IntoIterator<Item = &'r Arc<Report>>) -> BTreeMap<u32, Tally> {
    let mut tallies = BTreeMap::<u32, Tally>::new();
    for measurement in reports.into_iter().flat_map(|report| &report.nodes) {
        tallies.entry(measurement.node).or_default().add(measurement);
    }
    tallies.retain(|_, tally| tally.epochs > 0);
    tallies
}
